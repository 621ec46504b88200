//! Adapts exported records to ejabberd's importer.
//!
//! That importer stops at a room, ignores PEP and archives, knows no disabled users, and expects
//! SCRAM keys to be encoded in Base64 twice.

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use xmpp_node_api::admin::Secret;
use xmpp_node_api::admin::transfer::{RecordData, ScramKeys, UserData};

use crate::{Label, Notes, RecordKind, pubsub};

const LOCKED: &str = "users who are disabled or have no password get credentials that match no password: set one with \
     `ejabberdctl change_password`";
const ONLY_SHA_256: &str = "users have only SCRAM-SHA-256 credentials, which ejabberd offers only with `auth_scram_hash: sha256`";

/// Changes a record of a user, or of a room if `is_room`, and reports what ejabberd will lack.
/// Returns whether the writer needs it.
pub(super) fn adapt(owner: &str, is_room: bool, data: &mut RecordData, notes: &mut Notes) -> bool {
    let mut skip = |kind: Label, count: usize| {
        let reason = kind.with_reason("not supported by ejabberd's importer");
        (0..count).for_each(|_| notes.add(reason.clone(), owner));
    };
    match data {
        RecordData::Room(_) => skip(RecordKind::Rooms.into(), 1),
        RecordData::Archive(all) => skip(RecordKind::ArchivedMessages.into(), all.len()),
        RecordData::ArchivePreferences(_) => skip(RecordKind::ArchivePreferences.into(), 1),
        RecordData::Node(node) if pubsub::is_service(owner) => {
            skip(RecordKind::PubsubNodes.into(), node.roles.iter().len());
            skip(RecordKind::PubsubItems.into(), node.items.len());
        }
        // The writer takes the photo of the vCard from them.
        RecordData::Node(node) => {
            skip(RecordKind::PepItems.into(), node.items.len());
            return true;
        }
        RecordData::User(user) => {
            skip("shared group memberships".into(), user.groups.len());
            let pending = user.lifecycle.iter().filter_map(|it| it.grace_seconds);
            skip("pending erasures".into(), pending.count());
            *user = account(owner, user, notes);
            return true;
        }
        RecordData::Contacts(all) => {
            let pending = all.iter().filter(|it| it.pending_out).count();
            skip("outgoing subscription requests".into(), pending);
            return true;
        }
        RecordData::Blocked(_)
        | RecordData::Private(_)
        | RecordData::Vcard(_)
        | RecordData::Waiting(_) => return !is_room,
    }
    false
}

/// ejabberd reads one set of keys, and offers SCRAM-SHA-1 by default.
fn account(owner: &str, user: &UserData, notes: &mut Notes) -> UserData {
    let mut account = UserData::default();
    match (user.disabled, &user.scram_sha_1, &user.scram_sha_256) {
        (false, Some(keys), _) => account.scram_sha_1 = Some(encoded_again(keys)),
        (false, None, Some(keys)) => {
            notes.add(ONLY_SHA_256, owner);
            account.scram_sha_256 = Some(encoded_again(keys));
        }
        // Without keys, the user would get an empty password. Nobody can find a `ClientKey` whose
        // hash is zero.
        _ => {
            notes.add(LOCKED, owner);
            let zero = BASE64_STANDARD.encode([0; 20]);
            account.scram_sha_1 = Some(encoded_again(&ScramKeys {
                iterations: 4096,
                salt: zero.clone(),
                stored_key: Secret::new(zero.clone()),
                server_key: Secret::new(zero),
            }));
        }
    }
    account
}

fn encoded_again(keys: &ScramKeys) -> ScramKeys {
    ScramKeys {
        iterations: keys.iterations,
        salt: BASE64_STANDARD.encode(&keys.salt),
        stored_key: Secret::new(BASE64_STANDARD.encode(keys.stored_key.expose())),
        server_key: Secret::new(BASE64_STANDARD.encode(keys.server_key.expose())),
    }
}
