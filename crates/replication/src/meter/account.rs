//! The window and the bucket of one sender.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::{Instant, sleep_until};
use xmpp_base::runtime::token_bucket::TokenBucket;
use xmpp_core::router::Router;
use xmpp_core::stanza::{Kind, Stanza};

use super::Shared;
use super::claim::{Claim, ShareStatus};
use super::cost::{Cost, Estimate, WIDE_WINDOW, WINDOW, is_for_server};
use super::rate::{Rate, next_round};

/// See the module documentation.
#[derive(Debug)]
pub struct Account {
    pub(super) class: Class,
    /// The account of a guest's address, or of all remote domains.
    origin: Option<Arc<Self>>,
    pub(super) shared: Arc<Shared>,
    pub(super) window: Arc<Semaphore>,
    /// The sender's one query of the store. Most senders never need it.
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
    /// The cost of its recent stanzas. It rises at once, and falls slowly.
    per_stanza: Duration,
}

/// What is left in a bucket.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Balance {
    Ample,
    /// Less than half.
    Low,
    Debt,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Class {
    User,
    /// An anonymous user from this origin.
    Guest(u64),
    /// A bridge, one of Jitsi's accounts, or an owner of all rooms. It acts for many people, so it
    /// pays only for [`Cost::excess`].
    Program,
    /// All guests from one address, which may be a whole company's.
    Origin,
    /// A remote domain with its subdomains. It acts for many people, but is not trusted, so it pays
    /// for all of its work.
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
                per_stanza: Duration::ZERO,
            }),
        }
    }

    /// What a stanza of this sender may cost; `None` if it never waits.
    pub fn estimate(&self, router: &Router, stanza: &Stanza, fan_out: usize) -> Option<Estimate> {
        let is_free = self.is_program()
            && !self.in_debt.load(Ordering::Relaxed)
            && !(stanza.kind == Kind::Iq && is_for_server(router, stanza));
        (!is_free).then(|| Estimate::of(router, stanza, fan_out))
    }

    /// Windows grow with the `round_trip` between the members, or the distance would limit the
    /// throughput.
    pub fn claim(self: &Arc<Self>, estimate: Estimate, round_trip: Duration) -> Claim {
        let distance = self.shared.distance.observe(round_trip);
        Claim {
            account: Arc::clone(self),
            estimate,
            share_status: self.share_status(estimate, distance),
            part: (estimate.micros / distance).min(self.class.window()),
        }
    }

    fn share_status(&self, estimate: Estimate, distance: u32) -> ShareStatus {
        if self.wait(estimate).is_zero() {
            return ShareStatus::WithinShare;
        }
        let measured = self.usage.lock().per_stanza;
        if !self.may_borrow() || !self.shared.demand.lends(measured, Instant::now()) {
            return ShareStatus::Throttled;
        }

        // All borrowers together have the window of a program, if their stanzas have proved cheap.
        let estimated = estimate.micros / (WIDE_WINDOW / WINDOW);
        let measured = u32::try_from(measured.as_micros()).unwrap_or(u32::MAX);
        ShareStatus::Borrowing(estimated.max(measured).div_ceil(distance))
    }

    /// Anybody can be a guest or a remote domain, so those never get more than the slow lane.
    fn may_borrow(&self) -> bool {
        matches!(self.class, Class::User | Class::Program)
    }

    /// Pays for a command that this node has proposed, or `other_node`.
    pub fn charge(&self, cost: Cost, other_node: Option<u64>, now: Instant) {
        let Shared { lane, demand, .. } = &*self.shared;
        let balance = self.pay(cost, now);

        // A busy user is in and out of debt, and must not take the idle capacity from itself.
        if balance == Balance::Ample || !self.may_borrow() {
            demand.reserve(cost.total(), now);
        } else if demand.lends(cost.per_stanza(), now) {
            return;
        }

        // The slow lane bounds a throttled remote domain. It must not get all others throttled.
        let in_debt = balance == Balance::Debt;
        let origin = self.origin.as_ref().filter(|_| self.is_guest() || !in_debt);
        if origin.is_some_and(|it| it.pay(cost, now) == Balance::Debt) || in_debt {
            lane.charge(cost.total(), other_node, now);
        }
    }

    /// Waits until the sender may query the store. The first permit is kept until the answer is
    /// proposed. The second, which guests, remote domains and throttled senders get, is kept
    /// until it is applied. So few answers are under way when their cost becomes known.
    pub async fn query_turn(&self) -> [Option<OwnedSemaphorePermit>; 2] {
        let query = if self.is_guest() {
            &self.shared.guest_query
        } else {
            self.queries(1)
        };

        loop {
            if let Some(lane) = self.throttle(Estimate::REQUEST, WINDOW, 0).await {
                return [None, Some(lane)];
            }
            let permit = Arc::clone(query).acquire_owned().await.ok();
            // The bucket may have been emptied during this wait.
            if self.wait(Estimate::REQUEST).is_zero() {
                return match &self.origin {
                    Some(_) if self.is_guest() => [None, permit],
                    Some(all) => {
                        let shared = Arc::clone(all.queries(MAX_REMOTE_QUERIES));
                        [permit, shared.acquire_owned().await.ok()]
                    }
                    None => [permit, None],
                };
            }
        }
    }

    fn queries(&self, max: usize) -> &Arc<Semaphore> {
        self.query.get_or_init(|| Arc::new(Semaphore::new(max)))
    }

    fn is_guest(&self) -> bool {
        matches!(self.class, Class::Guest(_))
    }

    /// The window that it shares with all guests, or with all remote domains.
    pub(super) fn common_window(&self) -> Option<&Arc<Semaphore>> {
        if self.is_guest() {
            Some(&self.shared.guests)
        } else {
            self.origin.as_ref().map(|it| &it.window)
        }
    }

    /// Whether the sender is a program, not a person.
    pub fn is_program(&self) -> bool {
        self.class == Class::Program
    }

    /// If the sender is throttled, waits for a `part` of the slow lane, or until its bucket has
    /// refilled.
    pub(super) async fn throttle(
        &self,
        estimate: Estimate,
        part: u32,
        line: usize,
    ) -> Option<OwnedSemaphorePermit> {
        if self.wait(estimate).is_zero() {
            return None;
        }
        let refilled = async {
            // Other sessions may add to the debt meanwhile.
            while let Some(wait) = Some(self.wait(estimate)).filter(|it| !it.is_zero()) {
                sleep_until(next_round(Instant::now() + wait)).await;
            }
        };
        let line = self.origin.is_some().then_some(line);
        tokio::select! {
            biased;
            permit = self.shared.lane.enter(part, line) => permit,
            () = refilled => None,
        }
    }

    pub(super) fn used(&self) -> Duration {
        self.usage.lock().used
    }

    /// Reduces the recorded time. Returns whether the account is still worth keeping.
    pub(super) fn decay(&self, factor: f64, now: Instant) -> bool {
        let mut usage = self.usage.lock();
        usage.used = usage.used.mul_f64(factor);
        usage.used > NOTABLE_CPU_TIME || usage.bucket.full_at() > now
    }

    fn pay(&self, cost: Cost, now: Instant) -> Balance {
        let (work, shown) = match self.class {
            Class::User | Class::Origin | Class::Remote => (cost.total(), cost.time),
            Class::Guest(_) | Class::AllRemote => (cost.total(), Duration::ZERO),
            Class::Program => (cost.excess(), cost.time),
        };
        let mut usage = self.usage.lock();
        let rate = self.class.rate();
        usage.used += shown;
        rate.charge(&mut usage.bucket, work, now);

        let has = |work| rate.wait(&usage.bucket, work, now).is_zero();
        let balance = if has(rate.burst / 2) {
            Balance::Ample
        } else if has(Duration::ZERO) {
            Balance::Low
        } else {
            Balance::Debt
        };
        if balance != Balance::Ample {
            usage.per_stanza = cost.per_stanza().max(usage.per_stanza * 7 / 8);
        }
        self.in_debt
            .store(balance == Balance::Debt, Ordering::Relaxed);
        balance
    }

    /// How long it takes until the sender can afford a stanza.
    pub(super) fn wait(&self, estimate: Estimate) -> Duration {
        let work = Duration::from_micros(estimate.micros.into());
        let bucket = self.usage.lock().bucket;
        let own = self.class.rate().wait(&bucket, work, Instant::now());
        self.origin
            .as_ref()
            .map_or(own, |it| own.max(it.wait(estimate)))
    }
}

/// The queries of the store that all remote domains may have under way.
const MAX_REMOTE_QUERIES: usize = 4;
/// An idle sender with less recent CPU time is forgotten.
const NOTABLE_CPU_TIME: Duration = Duration::from_millis(1);
