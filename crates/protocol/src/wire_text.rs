//! Reasons for refusing imported credentials, which the command line recognises in the answer of a
//! node. Released programs write and match these phrases, so never reword one.

#![expect(missing_docs, reason = "each phrase describes itself")]

pub const SCRAM_KEY_LENGTH: &str = "a key of SCRAM has not the length of its hash";
pub const SCRAM_SALT_LENGTH: &str = "the salt of SCRAM must have 1 to 256 bytes";
pub const SCRAM_ITERATIONS: &str = "the iterations of SCRAM must be 1 to 1000000";
