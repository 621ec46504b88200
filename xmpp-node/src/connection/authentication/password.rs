//! Checks a password that a client sent as it is (PLAIN). This costs a PBKDF2, so it is a job for [`crate::workers`].

use xmpp_core::scram::Password;
use xmpp_core::stream::FoundUser;

use crate::passwords::prepared;

/// The generation of the credentials, if this is the password for them.
pub(super) fn compare(found: &FoundUser, password: &Password) -> Option<u32> {
    // There are keys for a user that does not exist, too, so the comparison takes as long.
    let prepared = prepared(password.expose()).unwrap_or_default();
    let right = found.credentials.matches(&prepared) && !prepared.is_empty();
    found.generation.filter(|_| right)
}
