//! The window and the bucket of one sender.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, OnceLock};
use std::time::Duration;

use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::{Instant, sleep};
use xmpp_core::router::Router;
use xmpp_core::stanza::{Kind, Stanza};

use super::cost::{Cost, Estimate, WIDE_WINDOW, WINDOW, is_for_server};
use super::rate::Rate;
use super::{Shared, lock};
use crate::runtime::token_bucket::TokenBucket;

/// See the module documentation.
#[derive(Debug)]
pub(crate) struct Account {
    pub(super) class: Class,
    /// The account of a guest's address, or of all remote domains.
    origin: Option<Arc<Self>>,
    shared: Arc<Shared>,
    window: Arc<Semaphore>,
    /// Its one query of the store. Most senders never need it.
    query: OnceLock<Arc<Semaphore>>,
    /// Whether the last command left a debt. Busy programs look only at this.
    in_debt: AtomicBool,
    usage: Mutex<Usage>,
}

#[derive(Debug)]
struct Usage {
    bucket: TokenBucket,
    /// Recent CPU time. That of a guest is recorded at its origin.
    used: Duration,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Class {
    User,
    /// An anonymous user from this origin.
    Guest(u64),
    /// A bridge, one of Jitsi's accounts, or an owner of all rooms. It acts for many people, so it pays only for [`Cost::excess`].
    Program,
    /// All guests from one address, which may be a whole company's.
    Origin,
    /// A remote domain with its subdomains. It acts for many people, but is not trusted, so it pays for all of its work.
    Remote,
    /// All remote domains.
    AllRemote,
}

impl Class {
    const fn rate(self) -> Rate {
        let (one_in, burst) = match self {
            Self::User => (100, 50),
            Self::Origin => (8, 25),
            Self::Guest(_) => (1000, 10),
            Self::Program => (10, 200),
            Self::Remote => (8, 200),
            Self::AllRemote => (3, 1000),
        };
        Rate {
            one_in,
            burst: Duration::from_millis(burst),
            max_debt: Duration::from_secs(30),
        }
    }

    const fn window(self) -> u32 {
        match self {
            Self::Program | Self::Remote => WIDE_WINDOW,
            Self::AllRemote => 2 * WIDE_WINDOW,
            Self::User | Self::Guest(_) | Self::Origin => WINDOW,
        }
    }
}

impl Account {
    pub(super) fn new(class: Class, origin: Option<Arc<Self>>, shared: Arc<Shared>) -> Self {
        Self {
            class,
            origin,
            shared,
            window: Arc::new(Semaphore::new(class.window() as usize)),
            query: OnceLock::new(),
            in_debt: AtomicBool::new(false),
            usage: Mutex::new(Usage {
                bucket: TokenBucket::full(Instant::now()),
                used: Duration::ZERO,
            }),
        }
    }

    /// What a stanza of this sender may cost; `None` if it never waits.
    pub(crate) fn estimate(
        &self,
        router: &Router,
        stanza: &Stanza,
        fan_out: usize,
    ) -> Option<Estimate> {
        let is_free = self.is_program()
            && !self.in_debt.load(Ordering::Relaxed)
            && !(stanza.kind == Kind::Iq && is_for_server(router, stanza));
        (!is_free).then(|| Estimate::of(router, stanza, fan_out))
    }

    /// Windows grow with the `round_trip` between the members, or the distance would limit the throughput.
    pub(crate) fn claim(self: &Arc<Self>, estimate: Estimate, round_trip: Duration) -> Claim {
        let distance = self.shared.distance.observe(round_trip);
        Claim {
            account: Arc::clone(self),
            estimate,
            is_throttled: !self.wait(estimate).is_zero(),
            part: (estimate.micros / distance).min(self.class.window()),
        }
    }

    /// Pays for a command that this node has proposed, or `other_node`.
    pub(crate) fn charge(&self, cost: Cost, other_node: Option<u64>, now: Instant) {
        let in_debt = self.pay(cost, now);
        // The slow lane bounds a throttled remote domain. It must not get all others throttled.
        let origin = self.origin.as_ref().filter(|_| self.is_guest() || !in_debt);
        if origin.is_some_and(|it| it.pay(cost, now)) || in_debt {
            self.shared.lane.charge(cost.total(), other_node, now);
        }
    }

    /// Waits until the sender may query the store. The first permit is kept until the answer is proposed. The second, which
    /// guests, remote domains and throttled senders get, is kept until it is applied. So few answers are under way when their cost becomes known.
    pub(crate) async fn query_turn(&self) -> [Option<OwnedSemaphorePermit>; 2] {
        let query = match self.is_guest() {
            true => &self.shared.guest_query,
            false => self.queries(1),
        };
        loop {
            if let Some(lane) = self.throttle(Estimate::REQUEST).await {
                return [None, Some(lane)];
            }
            let place = Arc::clone(query).acquire_owned().await.ok();
            if self.wait(Estimate::REQUEST).is_zero() {
                return match &self.origin {
                    Some(_) if self.is_guest() => [None, place],
                    Some(all) => {
                        let shared = Arc::clone(all.queries(REMOTE_QUERIES));
                        [place, shared.acquire_owned().await.ok()]
                    }
                    None => [place, None],
                };
            }
        }
    }

    fn queries(&self, most: usize) -> &Arc<Semaphore> {
        self.query.get_or_init(|| Arc::new(Semaphore::new(most)))
    }

    fn is_guest(&self) -> bool {
        matches!(self.class, Class::Guest(_))
    }

    /// The window that it shares with all guests, or with all remote domains.
    fn common_window(&self) -> Option<&Arc<Semaphore>> {
        match self.is_guest() {
            true => Some(&self.shared.guests),
            false => self.origin.as_ref().map(|it| &it.window),
        }
    }

    pub(crate) fn is_program(&self) -> bool {
        self.class == Class::Program
    }

    /// If the sender is throttled, waits for its turn in the slow lane, or until its bucket has refilled.
    async fn throttle(&self, estimate: Estimate) -> Option<OwnedSemaphorePermit> {
        if self.wait(estimate).is_zero() {
            return None;
        }
        let refilled = async {
            // Other sessions may add to the debt meanwhile.
            while let Some(wait) = Some(self.wait(estimate)).filter(|it| !it.is_zero()) {
                sleep(wait).await;
            }
        };
        let micros = if estimate.is_request {
            WINDOW
        } else {
            estimate.micros
        };
        tokio::select! {
            biased;
            permit = self.shared.lane.enter(micros, self.origin.is_some()) => permit,
            () = refilled => None,
        }
    }

    pub(super) fn used(&self) -> Duration {
        lock(&self.usage).used
    }

    /// Reduces the recorded time. Returns whether the account is still worth keeping.
    pub(super) fn decay(&self, factor: f64, now: Instant) -> bool {
        let mut usage = lock(&self.usage);
        usage.used = usage.used.mul_f64(factor);
        usage.used > NOTABLE || usage.bucket.full_at() > now
    }

    /// Returns whether the bucket is in debt afterwards.
    fn pay(&self, cost: Cost, now: Instant) -> bool {
        let (work, shown) = match self.class {
            Class::User | Class::Origin | Class::Remote => (cost.total(), cost.time),
            Class::Guest(_) | Class::AllRemote => (cost.total(), Duration::ZERO),
            Class::Program => (cost.excess(), cost.time),
        };
        let (mut usage, rate) = (lock(&self.usage), self.class.rate());
        usage.used += shown;
        rate.charge(&mut usage.bucket, work, now);
        let in_debt = !rate.wait(&usage.bucket, Duration::ZERO, now).is_zero();
        self.in_debt.store(in_debt, Ordering::Relaxed);
        in_debt
    }

    /// How long it takes until the sender can afford a stanza.
    fn wait(&self, estimate: Estimate) -> Duration {
        let work = Duration::from_micros(estimate.micros.into());
        let bucket = lock(&self.usage).bucket;
        let own = self.class.rate().wait(&bucket, work, Instant::now());
        self.origin
            .as_ref()
            .map_or(own, |it| own.max(it.wait(estimate)))
    }
}

/// What a stanza needs before it is proposed.
pub(crate) struct Claim {
    account: Arc<Account>,
    estimate: Estimate,
    is_throttled: bool,
    /// Its part of the windows.
    part: u32,
}

impl Claim {
    pub(crate) fn is_throttled(&self) -> bool {
        self.is_throttled
    }

    /// The permits, if they are free and the sender is not throttled.
    pub(crate) fn try_acquire(&self) -> Option<Permits> {
        if self.is_throttled {
            return None;
        }
        let take = |window| {
            Arc::<Semaphore>::clone(window)
                .try_acquire_many_owned(self.part)
                .ok()
        };
        let mut permits = Permits::from(take(&self.account.window)?);
        if let Some(common) = self.account.common_window() {
            permits.extend([take(common)?]);
        }
        Some(permits)
    }

    /// Waits for the permits, and for the turn in a `room`. The common window comes last, so that nobody holds it while waiting.
    pub(crate) async fn acquire<F: Future<Output = Option<OwnedSemaphorePermit>>>(
        self,
        room: impl Fn() -> F,
    ) -> Permits {
        let take = |window| Arc::<Semaphore>::clone(window).acquire_many_owned(self.part);
        let own = take(&self.account.window).await.ok();
        loop {
            let lane = self.account.throttle(self.estimate).await;
            let room = room().await;
            let common = match self.account.common_window().filter(|_| lane.is_none()) {
                Some(window) => take(window).await.ok(),
                None => None,
            };
            // The bucket may have been emptied during these waits.
            if lane.is_some() || self.account.wait(self.estimate).is_zero() {
                return Permits([own, lane, room, common].into_iter().flatten().collect());
            }
        }
    }
}

/// Parts of windows, which are kept until their command is applied. There is one permit for each window.
#[derive(Debug, Default)]
pub(crate) struct Permits(Vec<OwnedSemaphorePermit>);

impl Permits {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn merge(&mut self, other: Self) {
        match self.is_empty() {
            true => *self = other,
            false => self.extend(other.0),
        }
    }
}

impl From<OwnedSemaphorePermit> for Permits {
    fn from(permit: OwnedSemaphorePermit) -> Self {
        Self(vec![permit])
    }
}

impl Extend<OwnedSemaphorePermit> for Permits {
    fn extend<T: IntoIterator<Item = OwnedSemaphorePermit>>(&mut self, permits: T) {
        for new in permits {
            match self
                .0
                .iter_mut()
                .find(|it| Arc::ptr_eq(it.semaphore(), new.semaphore()))
            {
                Some(held) => held.merge(new),
                None => self.0.push(new),
            }
        }
    }
}

/// The queries of the store that all remote domains may have under way.
const REMOTE_QUERIES: usize = 4;
/// An idle sender with less recent CPU time is forgotten.
const NOTABLE: Duration = Duration::from_millis(1);
