//! The addresses of an LDAP server, and the order in which they are tried.
//!
//! The name of an Active Directory domain has an address for each domain controller, and some of
//! them may be unreachable from a node.
//!
//! Bounds: [`MAX_ADDRESSES`] addresses of a name are used.

use std::collections::HashMap;
use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::net::lookup_host;
use tokio::time::{Instant, timeout};
use xmpp_node_api::admin::DirectoryFault;

use super::faults;

/// One URL of the settings.
pub(super) struct Server {
    pub(super) url: String,
    history: Mutex<History>,
}

#[derive(Default)]
struct History {
    /// The last answer of the resolver.
    resolved: Vec<SocketAddr>,
    /// When the server was last given up.
    given_up: Option<Instant>,
    /// The address that has answered last, until it fails.
    preferred: Option<SocketAddr>,
    /// When each address has last failed.
    failed: HashMap<SocketAddr, Instant>,
}

impl Server {
    pub(super) fn new(url: &str) -> Self {
        Self {
            url: url.to_owned(),
            history: Mutex::default(),
        }
    }

    /// The servers in the order of their last failures, beginning with those that have never
    /// failed.
    pub(super) fn in_order(all: &[Self]) -> Vec<&Self> {
        let mut all: Vec<_> = all.iter().collect();
        all.sort_by_cached_key(|it| it.history.lock().given_up);
        all
    }

    /// Resolves the host name. The most promising address is the first.
    pub(super) async fn addresses(&self) -> Result<Vec<SocketAddr>, DirectoryFault> {
        let authority = host_and_port(&self.url);
        self.resolve(async { lookup_host(authority).await.map(Iterator::collect) })
            .await
    }

    /// Domain controllers are also name servers, so a silent one slows down each lookup. Then the
    /// last answer stays in use.
    async fn resolve(
        &self,
        lookup: impl Future<Output = io::Result<Vec<SocketAddr>>>,
    ) -> Result<Vec<SocketAddr>, DirectoryFault> {
        let works = self.history.lock().preferred.is_some();
        let found = match timeout(
            if works {
                QUICK_LOOKUP_TIMEOUT
            } else {
                LOOKUP_TIMEOUT
            },
            lookup,
        )
        .await
        {
            Ok(Ok(found)) => {
                self.history.lock().resolved.clone_from(&found);
                found
            }
            Ok(Err(error)) => return Err(faults::unresolved(&self.url, &error.to_string())),
            Err(_) => self.history.lock().resolved.clone(),
        };
        if found.is_empty() {
            return Err(faults::unresolved(&self.url, "no name server has answered"));
        }
        Ok(self.order(found))
    }

    fn order(&self, mut addresses: Vec<SocketAddr>) -> Vec<SocketAddr> {
        let mut history = self.history.lock();
        history.failed.retain(|it, _| addresses.contains(it));
        history.preferred.take_if(|it| !addresses.contains(it));
        addresses.sort_by_key(|it| {
            (
                history.preferred != Some(*it),
                history.failed.get(it).copied(),
            )
        });
        addresses.truncate(MAX_ADDRESSES);
        addresses
    }

    /// Records the outcome of a call. If the server has several addresses, a fault then names the
    /// one that has failed.
    pub(super) fn record<T>(
        &self,
        address: SocketAddr,
        all: &[SocketAddr],
        outcome: Result<T, DirectoryFault>,
    ) -> Result<T, DirectoryFault> {
        let mut history = self.history.lock();
        if outcome.is_ok() {
            history.preferred.get_or_insert(address);
        } else {
            history.preferred.take_if(|it| *it == address);
            history.failed.insert(address, Instant::now());
        }
        outcome.map_err(|mut fault| {
            if all.len() > 1 {
                fault.what = format!("{} (address {})", fault.what, address.ip());
            }
            fault
        })
    }

    /// Lets later calls begin with the other servers.
    pub(super) fn give_up(&self) {
        self.history.lock().given_up = Some(Instant::now());
    }
}

fn host_and_port(url: &str) -> String {
    let (scheme, rest) = url.split_once("://").unwrap_or(("ldap", url));
    let authority = rest.trim_end_matches(['/', ':']);
    if authority.contains(':') && !authority.ends_with(']') {
        authority.to_owned()
    } else {
        format!("{authority}:{}", if scheme == "ldaps" { 636 } else { 389 })
    }
}

const MAX_ADDRESSES: usize = 32;
/// Longer than the 5 s after which a resolver asks its second name server.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(7);
/// The timeout of a lookup while a known address works.
const QUICK_LOOKUP_TIMEOUT: Duration = Duration::from_secs(1);

#[cfg(test)]
mod tests {
    use std::future::{pending, ready};

    use super::*;

    #[test]
    fn the_scheme_gives_the_default_port() {
        for (url, expected) in [
            ("ldap://a.test", "a.test:389"),
            ("ldaps://a.test/", "a.test:636"),
            ("ldaps://a.test:3269/", "a.test:3269"),
            ("ldap://[::1]", "[::1]:389"),
            ("ldap://[::1]:10", "[::1]:10"),
        ] {
            assert_eq!(host_and_port(url), expected);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_silent_name_server_delays_only_the_first_call() {
        let server = Server::new("ldap://a.test");
        let address = SocketAddr::from(([192, 0, 2, 1], 389));
        assert!(server.resolve(pending()).await.is_err());
        let slow = async {
            tokio::time::sleep(Duration::from_secs(5)).await;
            Ok(vec![address])
        };
        assert_eq!(server.resolve(slow).await, Ok(vec![address]));
        assert_eq!(server.record(address, &[address], Ok(())), Ok(()));
        let began = Instant::now();
        assert_eq!(server.resolve(pending()).await, Ok(vec![address]));
        assert!(began.elapsed() < Duration::from_secs(2));
        let removed = ready(Err(io::ErrorKind::NotFound.into()));
        assert!(server.resolve(removed).await.is_err());
    }

    #[tokio::test(start_paused = true)]
    async fn the_address_that_answers_stays_first_and_the_latest_failure_is_last() {
        let all @ [one, two, three] = [1, 2, 3].map(|it| SocketAddr::from(([192, 0, 2, it], 389)));
        let server = Server::new("ldap://a.test");
        let fail = |address| server.record::<()>(address, &all, Err(faults::silent(&server.url)));

        let fault = fail(one).expect_err("a fault");
        assert_eq!(fault.what, "ldap://a.test timed out (address 192.0.2.1)");
        assert_eq!(server.order(all.to_vec()), [two, three, one]);
        assert_eq!(server.record(three, &all, Ok(())), Ok(()));
        assert_eq!(server.order(all.to_vec()), [three, two, one]);
        tokio::time::advance(Duration::from_secs(1)).await;
        assert!(fail(three).is_err());
        assert_eq!(server.order(all.to_vec()), [two, one, three]);
    }
}
