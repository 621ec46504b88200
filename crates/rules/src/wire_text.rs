//! Reasons for refusing imported data, which the command line recognises in the answer of a node.
//!
//! Released programs write and match these phrases, so never reword one. The others are in
//! `xmpp_node_api::wire_text`, on which this crate does not depend.

#![expect(missing_docs, reason = "each phrase describes itself")]

pub use xmpp_protocol::wire_text::{SCRAM_ITERATIONS, SCRAM_KEY_LENGTH, SCRAM_SALT_LENGTH};

pub const INVALID_ARCHIVE_PREFERENCES: &str =
    "the preferences of an archive need a default, and may have 1000 valid addresses";
pub const BLOCKLIST_TOO_LARGE: &str = "a user may block 1000 addresses of 128 KiB together";
pub const TOO_MANY_AFFILIATIONS: &str =
    "a room may have 1000 affiliations of 128 KiB together: remove some, and export again";
pub const SUBJECT_TOO_LARGE: &str = "the subject of a room may have 16 KiB";
pub const TOO_MANY_ITEMS: &str = "a node may have 2000 items";
pub const ITEM_TOO_LARGE: &str = "a bookmark, or the metadata of an avatar, may have 16 KiB";
pub const ROSTER_TOO_LARGE: &str = "a roster may have 1000 contacts and 128 KiB";
pub const TOO_MANY_GROUPS: &str = "a user may be in 16 shared groups";
pub const INVALID_GROUP_NAME: &str = "the name of a user or a group may have 1023 bytes and no control characters, and that of a group must not be empty";
