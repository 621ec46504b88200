//! Checks a password that a client sent as it is (PLAIN). This costs a PBKDF2, so it runs on a
//! separate thread, where it delays no other stream.
//!
//! Bounds: a node compares [`AT_ONCE`] passwords at a time, so an attacker who tries many keeps only a part of one core
//! busy. The next ones wait, each as long as its stream may take to authenticate.

use std::sync::Arc;

use tokio::sync::Semaphore;
use tokio::task::spawn_blocking;
use xmpp_core::scram::Password;
use xmpp_core::stream::FoundUser;

use crate::passwords::prepared;

/// Passwords that a node compares at the same time.
pub const AT_ONCE: usize = 2;

/// The generation of the credentials, if this is the password for them. `places` are those of the node.
pub(super) async fn compare(
    found: FoundUser,
    password: Password,
    places: Arc<Semaphore>,
) -> Option<u32> {
    let place = places.acquire_owned().await.ok()?;
    let compare = move || {
        let _place = place;
        // There are keys for a user that does not exist, too, so the comparison takes as long.
        let prepared = prepared(password.expose()).unwrap_or_default();
        let right = found.credentials.matches(&prepared) && !prepared.is_empty();
        found.generation.filter(|_| right)
    };
    spawn_blocking(compare).await.ok().flatten()
}
