//! The sessions of logged-in users. Each has a random token in a cookie, of which only the digest
//! is kept.
//!
//! A session ends after 12 hours, by logging out, when the password or the role changes, or with
//! the process. There are at most 64; a new one replaces the one that would end first.

use std::collections::HashMap;
use std::time::{Duration, Instant};
use xmpp_node_api::admin_pages::MAX_SESSIONS;

use aws_lc_rs::digest::{SHA256, digest};
use aws_lc_rs::rand::{SecureRandom as _, SystemRandom};
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD as BASE64;
use parking_lot::Mutex;
use subtle::ConstantTimeEq as _;

use crate::passwords::{Passwords, Proof, Role};

/// The sessions.
#[derive(Debug, Default)]
pub(crate) struct Sessions {
    sessions: Mutex<HashMap<[u8; 32], Session>>,
}

#[derive(Clone, Debug)]
struct Session {
    proof: Proof,
    csrf: String,
    until: Instant,
}

/// A logged-in user, as a page needs it.
#[derive(Clone, Debug)]
pub struct Visitor {
    name: String,
    role: Role,
    csrf: String,
    key: [u8; 32],
}

impl Visitor {
    /// The user's name.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// What the user may do.
    pub const fn role(&self) -> Role {
        self.role
    }

    /// The token that each form of the visitor has in its field `csrf`.
    pub fn csrf(&self) -> &str {
        &self.csrf
    }

    /// Whether the token of a form is right, compared in constant time.
    pub(crate) fn sent(&self, csrf: &str) -> bool {
        self.csrf.as_bytes().ct_eq(csrf.as_bytes()).into()
    }
}

impl Sessions {
    /// Begins a session and returns its token; `None` if the system gives no random numbers.
    pub(crate) fn begin(&self, proof: Proof, now: Instant) -> Option<String> {
        let token = random()?;
        let csrf = random()?;
        let mut sessions = self.sessions.lock();
        sessions.retain(|_, session| session.until > now);
        if sessions.len() >= MAX_SESSIONS {
            let first = sessions.iter().min_by_key(|(_, session)| session.until);
            if let Some(first) = first.map(|(key, _)| *key) {
                sessions.remove(&first);
            }
        }
        let until = now + LIFETIME;
        sessions.insert(key(&token), Session { proof, csrf, until });
        Some(token)
    }

    /// The visitor with this token.
    pub(crate) fn visitor(
        &self,
        token: &str,
        passwords: &Passwords,
        now: Instant,
    ) -> Option<Visitor> {
        let key = key(token);
        self.find_valid(key, passwords, now)
    }

    /// Whether the visitor's session is still valid.
    pub(crate) fn holds(&self, visitor: &Visitor, passwords: &Passwords, now: Instant) -> bool {
        self.find_valid(visitor.key, passwords, now).is_some()
    }

    pub(crate) fn end(&self, visitor: &Visitor) {
        self.sessions.lock().remove(&visitor.key);
    }

    pub(crate) fn count(&self) -> usize {
        let now = Instant::now();
        self.sessions
            .lock()
            .values()
            .filter(|session| session.until > now)
            .count()
    }

    fn find_valid(&self, key: [u8; 32], passwords: &Passwords, now: Instant) -> Option<Visitor> {
        let session = self.sessions.lock().get(&key).cloned()?;
        if session.until <= now || !passwords.holds(&session.proof) {
            self.sessions.lock().remove(&key);
            return None;
        }
        Some(Visitor {
            name: session.proof.name().to_owned(),
            role: session.proof.role(),
            csrf: session.csrf,
            key,
        })
    }
}

/// The digest of a token, so that the time of a search reveals nothing about valid tokens.
fn key(token: &str) -> [u8; 32] {
    let mut key = [0; 32];
    key.copy_from_slice(digest(&SHA256, token.as_bytes()).as_ref());
    key
}

/// 256 random bits in base64.
pub(crate) fn random() -> Option<String> {
    let mut bytes = [0; 32];
    SystemRandom::new().fill(&mut bytes).ok()?;
    Some(BASE64.encode(bytes))
}

/// How long a session lasts.
pub const LIFETIME: Duration = Duration::from_secs(12 * 3600);

#[cfg(test)]
mod tests {
    use super::*;
    use crate::passwords;

    #[tokio::test]
    async fn a_session_ends_in_time_by_leaving_and_for_want_of_room() {
        let dir = tempfile::tempdir().expect("a directory");
        let path = dir.path().join("passwords");
        passwords::set(&path, "ann", "correct horse").expect("written");
        let passwords = Passwords::new(path.clone());
        let proof = passwords
            .prove("ann", "correct horse".to_owned())
            .await
            .expect("right");
        let (sessions, now) = (Sessions::default(), Instant::now());
        let begin = |now| sessions.begin(proof.clone(), now).expect("randomness");
        let token = begin(now);
        let visitor = sessions
            .visitor(&token, &passwords, now)
            .expect("it is there");
        assert!(visitor.sent(visitor.csrf()) && !visitor.sent("") && !visitor.sent(&token));
        assert!(sessions.visitor("", &passwords, now).is_none());
        assert!(
            sessions
                .visitor(&token, &passwords, now + LIFETIME)
                .is_none()
        );
        assert!(!sessions.holds(&visitor, &passwords, now));

        let token = begin(now);
        for later in 1..=MAX_SESSIONS as u64 {
            begin(now + Duration::from_millis(later));
        }
        assert_eq!(sessions.count(), MAX_SESSIONS);
        assert!(
            sessions.visitor(&token, &passwords, now).is_none(),
            "the oldest gave way"
        );

        let token = begin(now);
        let visitor = sessions
            .visitor(&token, &passwords, now)
            .expect("it is there");
        sessions.end(&visitor);
        assert!(sessions.visitor(&token, &passwords, now).is_none());

        let token = begin(now);
        passwords::remove(&path, "ann").expect("written");
        assert!(
            sessions.visitor(&token, &passwords, now).is_none(),
            "its line is gone"
        );
    }
}
