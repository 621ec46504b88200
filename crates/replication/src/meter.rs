//! Measures the work that each sender causes, and slows down those who cause too much. Nothing is
//! refused, and `apply` decides nothing by these measurements: a node only reads the sender's
//! streams later.
//!
//! A *sender* is a user with all sessions, a bridge, or a remote domain with its subdomains. Every
//! node applies all commands, so it knows each sender's work in the whole cluster, in whichever
//! module that happens.
//!
//! - The cost of a stanza is known only after it is applied. So a *window* bounds the
//!   [estimated](cost) work that a sender has in flight.
//! - The measured cost is taken from the sender's token bucket. A sender whose bucket is empty is
//!   *throttled*.
//! - Throttled senders take turns in the slow [lane], which has a quarter of a thread.
//! - Users and programs may exceed that quarter while others have no [demand].
//! - Streams that parse or write large stanzas take turns too ([bulk]).
//!
//! Bounds: one [`Account`] for each local sender, and for each sender that was recently active.

mod account;
mod bulk;
mod claim;
mod cost;
mod demand;
mod distance;
mod lane;
mod rate;
#[cfg(test)]
mod tests;

use std::borrow::Cow;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::Semaphore;
use tokio::time::Instant;
use xmpp_base::system::HashMap;
use xmpp_core::modules::{federation, jitsi};
use xmpp_core::router::{Router, Session, SessionId};

pub use account::Account;
use account::Class;
pub use bulk::Bulk;
pub use bulk::LARGE_STANZA_BYTES;
pub use claim::{Claim, Permits};
pub use cost::{Cost, Estimate};
use demand::Demand;
use distance::Distance;
use lane::Lane;

/// See the module documentation.
#[derive(Debug)]
pub struct Meter {
    shared: Arc<Shared>,
    accounts: Mutex<Accounts>,
    /// Spaces out the large stanzas of all senders.
    pub bulk: Bulk,
}

/// What all accounts of a node use.
#[derive(Debug)]
struct Shared {
    lane: Lane,
    demand: Demand,
    distance: Distance,
    /// The window of all guests that are not throttled. Anybody can have hundreds of them.
    guests: Arc<Semaphore>,
    /// The one query of the store that all these guests share.
    guest_query: Arc<Semaphore>,
}

#[derive(Debug)]
struct Accounts {
    senders: HashMap<Box<str>, Arc<Account>>,
    /// By the address of guests, so that a new login does not clear a debt.
    origins: HashMap<u64, Arc<Account>>,
    /// All remote domains together.
    remote: Option<Arc<Account>>,
    swept: Instant,
}

impl Default for Meter {
    fn default() -> Self {
        Self {
            shared: Arc::new(Shared {
                lane: Lane::new(),
                demand: Demand::new(),
                distance: Distance::new(),
                guests: Arc::new(Semaphore::new(cost::GUEST_WINDOW as usize)),
                guest_query: Arc::new(Semaphore::new(1)),
            }),
            bulk: Bulk::default(),
            accounts: Mutex::new(Accounts {
                senders: HashMap::default(),
                origins: HashMap::default(),
                remote: None,
                swept: Instant::now(),
            }),
        }
    }
}

impl Meter {
    /// The senders with the most CPU time in `apply`, highest first: bare JIDs, domains of bridges,
    /// and `guests` for all of those. Times halve every five minutes.
    pub fn top(&self, count: usize) -> Vec<(String, Duration)> {
        self.sweep(Instant::now());
        let accounts = self.accounts.lock();
        let guests = accounts.origins.values().map(|it| it.used()).sum();
        let named = accounts
            .senders
            .iter()
            .map(|(name, it)| (&**name, it.used()));
        let mut all: Vec<_> = named
            .chain([("guests", guests)])
            .filter(|(_, used)| !used.is_zero())
            .collect();
        all.sort_unstable_by_key(|(name, used)| (std::cmp::Reverse(*used), *name));
        all.into_iter()
            .take(count)
            .map(|(name, used)| (name.to_owned(), used))
            .collect()
    }

    /// The account for a new stream of this bare JID, bridge or [remote
    /// party](federation::party_name). The sender's role may have changed since its last stream.
    pub fn open(&self, router: &Router, sender: &str) -> Arc<Account> {
        self.open_as(sender, class_of(router, sender))
    }

    /// The account of a session's sender, if the session exists.
    pub fn account(&self, router: &Router, session: SessionId) -> Option<Arc<Account>> {
        let sender = match session {
            SessionId::NONE => Cow::Borrowed(APPLICATIONS),
            _ => sender_of(router.session(session)?),
        };
        Some(self.named(router, &sender))
    }

    /// The account with this name, which is opened if necessary.
    pub(crate) fn named(&self, router: &Router, sender: &str) -> Arc<Account> {
        let known = self.accounts.lock().senders.get(sender).cloned();
        known.unwrap_or_else(|| self.open(router, sender))
    }

    /// Lends no capacity while the stores are behind. Others would wait for their queries, and a
    /// full journal refuses messages.
    pub(crate) fn observe_journal(&self, used: u64, limit: u64, now: Instant) {
        if used > limit / 4 {
            self.shared.demand.reserve_all(now);
        }
    }

    /// Lets the recorded times decay, and forgets idle senders. It does so at most once in
    /// [`SWEEP_INTERVAL`].
    pub(crate) fn sweep(&self, now: Instant) {
        let mut accounts = self.accounts.lock();
        let passed = now - accounts.swept;
        if passed < SWEEP_INTERVAL {
            return;
        }
        accounts.swept = now;
        self.shared.distance.relax();
        let factor = 0.5_f64.powf(passed.div_duration_f64(HALF_LIFE));
        let keep = |it: &Arc<Account>| it.decay(factor, now) || Arc::strong_count(it) > 1;
        accounts.senders.retain(|_, it| keep(it));
        accounts.origins.retain(|_, it| keep(it));
    }

    fn open_as(&self, sender: &str, class: Class) -> Arc<Account> {
        let mut accounts = self.accounts.lock();
        if let Some(known) = accounts.senders.get(sender).filter(|it| it.class == class) {
            return Arc::clone(known);
        }

        let new = |class, origin| Arc::new(Account::new(class, origin, Arc::clone(&self.shared)));
        let origin = match class {
            Class::Guest(origin) => {
                let entry = accounts.origins.entry(origin);
                Some(Arc::clone(
                    entry.or_insert_with(|| new(Class::Origin, None)),
                ))
            }
            Class::Remote => {
                let all = &mut accounts.remote;
                Some(Arc::clone(
                    all.get_or_insert_with(|| new(Class::AllRemote, None)),
                ))
            }
            Class::User | Class::Program | Class::Origin | Class::AllRemote => None,
        };

        let account = new(class, origin);
        accounts.senders.insert(sender.into(), Arc::clone(&account));
        account
    }
}

/// The name of a session's account.
pub fn sender_of(session: &Session) -> Cow<'_, str> {
    match session.route() {
        Some(_) => federation::party_name(session.name.as_str()).into(),
        None => session.name.bare_str().into(),
    }
}

fn class_of(router: &Router, sender: &str) -> Class {
    if sender.starts_with("*.") && !sender.contains('@') {
        return Class::Remote;
    }
    let jitsi = jitsi::site(router).into_iter().flat_map(|it| &it.accounts);
    let mut programs = jitsi.chain(router.room_services().flat_map(|it| &it.owners));
    if !sender.contains('@') || programs.any(|it| it == sender) {
        return Class::Program;
    }
    let guest = router.user(sender).and_then(|it| it.temporary.as_ref());
    guest.map_or(Class::User, |it| Class::Guest(it.origin))
}

/// The account of all messages without a session.
const APPLICATIONS: &str = "(applications)";
const HALF_LIFE: Duration = Duration::from_secs(300);
const SWEEP_INTERVAL: Duration = Duration::from_secs(30);
