//! The users of a server under measurement, and their contacts.
//!
//! All users have one password and one salt. So their keys are derived once, and no server computes
//! PBKDF2 for them.

pub(crate) mod backup;

use std::num::NonZeroU32;

use aws_lc_rs::{digest, hmac, pbkdf2};
use xmpp_tests::crowd::{PASSWORD, USERS};

/// Users with numbers from 0, each of whom shares presence with equally many others.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Population {
    pub(crate) users: usize,
    /// An even number below that of the users.
    pub(crate) contacts: usize,
    /// Whether they have a publish-subscribe service.
    pub(crate) has_pubsub: bool,
}

impl Population {
    /// Few users without contacts.
    pub(crate) const USUAL: Self = Self::new(USERS, 0);

    /// Too few users get fewer contacts.
    pub(crate) const fn new(users: usize, contacts: usize) -> Self {
        let max = users.saturating_sub(1);
        let contacts = if contacts < max { contacts } else { max };
        Self {
            users,
            contacts: contacts / 2 * 2,
            has_pubsub: false,
        }
    }

    /// The distances from a user to the contacts, in a ring of all users. They reach all around it,
    /// so that contacts do not log in at the same moment.
    pub(crate) fn distances(self) -> impl Iterator<Item = usize> {
        let step = self.users / (self.contacts + 1);
        (1..=self.contacts / 2).flat_map(move |steps| [steps * step, self.users - steps * step])
    }

    pub(crate) fn contacts_of(self, user: usize) -> impl Iterator<Item = usize> {
        self.distances()
            .map(move |distance| (user + distance) % self.users)
    }
}

/// `StoredKey` and `ServerKey` of SCRAM-SHA-256 (RFC 5802, 3).
pub(crate) fn keys() -> [Vec<u8>; 2] {
    let (mut salted, algorithm) = ([0; 32], pbkdf2::PBKDF2_HMAC_SHA256);
    let password = PASSWORD.as_bytes();
    pbkdf2::derive(algorithm, ITERATIONS, SALT, password, &mut salted);
    let sign = |text| hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, &salted), text);
    let stored = digest::digest(&digest::SHA256, sign(b"Client Key").as_ref());
    [stored.as_ref(), sign(b"Server Key").as_ref()].map(<[u8]>::to_vec)
}

pub(crate) const SALT: &[u8; 16] = b"one salt for all";
pub(crate) const ITERATIONS: NonZeroU32 = NonZeroU32::new(4096).expect("not zero");

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn contacts_are_distinct_others_and_mutual() {
        for (users, contacts) in [(1, 0), (2, 0), (3, 2), (16, 14), (51, 50), (204, 50)] {
            let all = Population::new(users, 50);
            for user in 0..users {
                let mine: BTreeSet<_> = all.contacts_of(user).collect();
                assert!(mine.len() == contacts && !mine.contains(&user), "{all:?}");
                let knows_me = |other: &usize| all.contacts_of(*other).any(|it| it == user);
                assert!(mine.iter().all(knows_me), "{all:?}");
            }
        }
    }
}
