//! The invitations that this node has made, and the wrong ones that it was shown.
//!
//! Invitations are in memory only, as hashes, so a restart ends them. Those that have expired or
//! were revoked stay, so that the refusal can say why.
//!
//! Bounds: the last [`MAX_KEPT_INVITATIONS`] invitations. After [`FREE_ATTEMPTS`] wrong ones an
//! address must wait, first a second and at most a minute; [`MAX_SOURCES`] addresses are
//! remembered.

use std::collections::VecDeque;
use std::hash::BuildHasher as _;
use std::net::IpAddr;
use std::time::Duration;

use aws_lc_rs::digest::{Digest, SHA256, digest};
use subtle::ConstantTimeEq as _;
use xmpp_net::expiring::{Expires, Table};
use xmpp_node_api::admin::{AdminError, ErrorCode, Secret};
use xmpp_node_api::time::Timestamp;
use xmpp_protocol::backoff;

use crate::system::RandomState;

/// See the module documentation.
#[derive(Debug, Default)]
pub struct Register {
    made: VecDeque<Made>,
    wrong: Table<Wrong, MAX_SOURCES>,
    hasher: RandomState,
}

#[derive(Debug)]
struct Made {
    hash: Digest,
    /// A node can leave its cluster and join another one without a restart.
    cluster: String,
    expires: Timestamp,
    is_revoked: bool,
}

#[derive(Debug, Default)]
struct Wrong {
    count: u32,
    last_ms: u64,
}

/// Why an invitation is not accepted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum InvitationError {
    /// No invitation has this secret.
    #[error(
        "the invitation is unknown: it was copied incorrectly, or the member that created it has restarted"
    )]
    Unknown,
    /// The invitation expired at this time.
    #[error("the invitation expired at {} UTC", .0.shown())]
    Expired(Timestamp),
    /// An administrator revoked the invitation.
    #[error("the invitation was revoked")]
    Revoked,
    /// The address has sent too many wrong secrets.
    #[error("too many invalid invitations from this address")]
    Throttled {
        /// How long the address must wait.
        seconds: u64,
    },
}

impl Register {
    /// Records an invitation.
    pub fn add(&mut self, secret: &Secret, cluster: &str, expires: Timestamp) {
        if self.made.len() == MAX_KEPT_INVITATIONS {
            self.made.pop_front();
        }
        self.made.push_back(Made {
            hash: hash(secret),
            cluster: cluster.to_owned(),
            expires,
            is_revoked: false,
        });
    }

    /// Ends all invitations, and returns how many were valid.
    pub fn revoke(&mut self, now: Timestamp) -> u32 {
        let mut count = 0;
        for made in &mut self.made {
            if !made.is_revoked && now < made.expires {
                made.is_revoked = true;
                count += 1;
            }
        }
        count
    }

    /// Whether a host at the address `from` may join `cluster`.
    pub fn admit(
        &mut self,
        secret: &Secret,
        cluster: &str,
        from: IpAddr,
        now: Timestamp,
    ) -> Result<(), InvitationError> {
        let source = self.hasher.hash_one(from);
        let now_ms = now.unix_ms();
        if let Some(wrong) = self.wrong.get(source) {
            let passed = Duration::from_millis(now_ms.abs_diff(wrong.last_ms));
            let doublings = wrong.count.checked_sub(FREE_ATTEMPTS);
            let wait = doublings.map(|it| backoff::delay(FIRST_WAIT, MAX_WAIT, it));
            if let Some(wait) = wait.filter(|wait| passed < *wait) {
                let seconds = wait.as_secs() - passed.as_secs();
                return Err(InvitationError::Throttled { seconds });
            }
        }
        let shown = hash(secret);
        let is_shown = |it: &&Made| bool::from(it.hash.as_ref().ct_eq(shown.as_ref()));
        let found = self.made.iter().find(is_shown);
        match found.filter(|it| it.cluster == cluster) {
            Some(made) if made.is_revoked => Err(InvitationError::Revoked),
            Some(made) if made.expires <= now => Err(InvitationError::Expired(made.expires)),
            Some(_) => {
                self.wrong.remove(source);
                Ok(())
            }
            None => {
                let wrong = self.wrong.entry(source, Wrong::default());
                wrong.count = wrong.count.saturating_add(1);
                wrong.last_ms = now_ms;
                Err(InvitationError::Unknown)
            }
        }
    }
}

impl Expires for Wrong {
    fn expires(&self) -> impl Ord {
        self.last_ms
    }
}

impl From<InvitationError> for AdminError {
    fn from(refusal: InvitationError) -> Self {
        let fix = match refusal {
            InvitationError::Throttled { seconds } => format!("try again in {seconds} s"),
            _ => "create a new invitation with `xmpp invite` on any member".to_owned(),
        };
        Self::new(ErrorCode::Forbidden, refusal.to_string()).with_fix(fix)
    }
}

fn hash(secret: &Secret) -> Digest {
    digest(&SHA256, secret.expose().as_bytes())
}

const MAX_KEPT_INVITATIONS: usize = 64;
const MAX_SOURCES: usize = 1_024;
const FREE_ATTEMPTS: u32 = 5;
const FIRST_WAIT: Duration = Duration::from_secs(1);
const MAX_WAIT: Duration = Duration::from_secs(60);

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;

    use super::*;

    const fn at(seconds: u64) -> Timestamp {
        Timestamp::from_unix_ms(seconds * 1_000)
    }

    fn secret(text: &str) -> Secret {
        Secret::new(text.to_owned())
    }

    fn host(number: u8) -> IpAddr {
        Ipv4Addr::new(192, 0, 2, number).into()
    }

    #[test]
    fn an_invitation_admits_hosts_to_its_cluster_until_it_expires_or_is_revoked() {
        let mut register = Register::default();
        register.add(&secret("old"), "ours", at(10));
        register.add(&secret("revoked"), "ours", at(100));
        assert_eq!((register.revoke(at(20)), register.revoke(at(20))), (1, 0));
        register.add(&secret("valid"), "ours", at(100));
        for (shown, cluster, now, expected) in [
            ("valid", "ours", 30, Ok(())),
            ("valid", "ours", 99, Ok(())),
            ("valid", "ours", 100, Err(InvitationError::Expired(at(100)))),
            ("valid", "another", 30, Err(InvitationError::Unknown)),
            ("old", "ours", 30, Err(InvitationError::Expired(at(10)))),
            ("revoked", "ours", 30, Err(InvitationError::Revoked)),
            ("vali", "ours", 30, Err(InvitationError::Unknown)),
            ("", "ours", 30, Err(InvitationError::Unknown)),
        ] {
            let found = register.admit(&secret(shown), cluster, host(1), at(now));
            assert_eq!(found, expected, "{shown} for {cluster} at {now}");
        }
    }

    #[test]
    fn after_five_wrong_invitations_only_their_address_must_wait() {
        let mut register = Register::default();
        register.add(&secret("valid"), "ours", at(100));
        let mut show = |text, from, now| register.admit(&secret(text), "ours", host(from), at(now));
        for _ in 0..5 {
            assert_eq!(show("wrong", 1, 0), Err(InvitationError::Unknown));
        }
        assert_eq!(
            show("valid", 1, 0),
            Err(InvitationError::Throttled { seconds: 1 })
        );
        assert_eq!(show("valid", 2, 0), Ok(()));
        assert_eq!(show("wrong", 1, 1), Err(InvitationError::Unknown));
        assert_eq!(
            show("valid", 1, 1),
            Err(InvitationError::Throttled { seconds: 2 })
        );
        assert_eq!(show("valid", 1, 3), Ok(()));
    }

    #[test]
    fn only_the_last_invitations_are_kept() {
        let mut register = Register::default();
        for number in 0..=MAX_KEPT_INVITATIONS {
            register.add(&secret(&number.to_string()), "ours", at(100));
        }
        let mut show = |text| register.admit(&secret(text), "ours", host(1), at(0));
        assert_eq!(
            (show("0"), show("1")),
            (Err(InvitationError::Unknown), Ok(()))
        );
    }
}
