//! Decides how the operator removes what the spec no longer has, and reports what is going to be
//! erased. Pure.
//!
//! An edit alone destroys nothing. The members take a removed user, room service or domain, and
//! what lies beyond a shorter retention, out of service, and keep its data for the grace period.
//! While their level has no grace period, the operator holds the erasure back.

use xmpp_node_api::admin::{ErasureStatus, ErasureTarget, Request};
use xmpp_node_api::shell::word;
use xmpp_rules::Level;

use crate::crd::XmppClusterSpec;
use crate::model::Verdict;
use crate::model::grace::{DEFAULT_GRACE_SECONDS, Grace};
use crate::model::names::Names;

/// The level of a cluster from which it has grace periods.
pub const LEVEL: u16 = Level::ERASURE.0;
/// The level of a cluster from which it can disable users.
pub const DISABLING_LEVEL: u16 = Level::ACCOUNTS.0;
/// The type of the condition.
pub const CONDITION: &str = "ErasurePending";
/// The maximum number of targets that the condition names.
const MAX_NAMED_TARGETS: usize = 8;

/// What decides how something is removed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Policy {
    /// The level of the cluster.
    pub level: u16,
    /// The grace period.
    pub grace_seconds: u64,
}

/// How something is removed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Method {
    /// By this request, which schedules its erasure.
    Schedule(Request),
    /// By the request that erases it at once: the spec asks for no grace period, and the level
    /// cannot schedule.
    Immediate,
    /// Not before the level has risen.
    HoldBack,
}

impl Policy {
    /// The policy of a spec at this level.
    pub fn new(spec: &XmppClusterSpec, level: u16) -> Self {
        Self {
            level,
            grace_seconds: Grace::of(spec).seconds,
        }
    }

    /// This policy with at least the default grace period. It applies to what a restore has brought
    /// back, which may be why it was made.
    #[must_use]
    pub fn cautious(self) -> Self {
        Self {
            grace_seconds: self.grace_seconds.max(DEFAULT_GRACE_SECONDS),
            ..self
        }
    }

    /// How a target is removed.
    pub fn method(self, target: ErasureTarget) -> Method {
        match (self.level >= LEVEL, self.grace_seconds) {
            (true, grace_seconds) => Method::Schedule(Request::ScheduleErasure {
                targets: vec![target],
                grace_seconds,
            }),
            (false, 0) => Method::Immediate,
            (false, _) => Method::HoldBack,
        }
    }
}

/// The request that puts a target back into service.
pub fn cancel(target: ErasureTarget) -> Request {
    let targets = vec![target];
    Request::CancelErasure { targets }
}

/// *Pure.* The condition of a cluster at this level, with the erasures that are `pending` there and
/// those that the operator holds back.
pub fn condition(
    names: &Names,
    level: u16,
    pending: Option<&ErasureStatus>,
    held_back: &[ErasureTarget],
) -> Verdict {
    let (holds, reason, message) = match pending {
        Some(pending) => (true, "ErasureScheduled", scheduled(names, pending)),
        None if held_back.is_empty() => {
            (false, "NothingPending", "no erasure is pending".to_owned())
        }
        None => (true, "ErasureHeldBack", waiting(level, held_back)),
    };
    Verdict {
        kind: CONDITION,
        holds: Some(holds),
        reason: reason.to_owned(),
        message,
    }
}

fn scheduled(names: &Names, pending: &ErasureStatus) -> String {
    let each = pending.next.iter();
    let each = each.map(|it| format!("{} at {}", it.target.described(), it.due));
    let count = usize::try_from(pending.count).unwrap_or(usize::MAX);
    let first = pending.next.first().map(|it| it.target.to_string());

    // Nothing shows whether the users of a mistyped domain have stored anything, so they wait too.
    let mut targets = pending.next.iter().map(|it| &it.target);
    let typo = if targets.any(|it| matches!(it, ErasureTarget::Domain { .. })) {
        ". A mistyped domain and its users need no action"
    } else {
        ""
    };
    format!(
        "disabled and scheduled for erasure: {}. To keep the data, revert the edit. To erase the \
         first item now, run `kubectl exec -it -n {} {} -- xmpp erasure now {}`; `kubectl xmpp \
         erasure list` shows all items{typo}",
        some_of(each, count),
        word(&names.namespace),
        word(names.pod(0)),
        word(first.unwrap_or_default())
    )
}

fn waiting(level: u16, held_back: &[ErasureTarget]) -> String {
    let each = held_back.iter().map(ErasureTarget::described);
    let users = if level >= DISABLING_LEVEL {
        "are disabled"
    } else {
        "have had their passwords removed"
    };
    format!(
        "removed from the spec, but not erased: {}. The grace period requires cluster level {LEVEL} (release \
         0.4.0), but the cluster is at level {level}. Until the level is raised, removed users {users}, and \
         all other data remains available. To erase the data now, set spec.erasureGracePeriodSeconds to 0",
        some_of(each, held_back.len())
    )
}

/// The first of `count` items, and the number of the others.
pub(crate) fn some_of(items: impl Iterator<Item = String>, count: usize) -> String {
    let named: Vec<String> = items.take(MAX_NAMED_TARGETS).collect();
    match count.saturating_sub(named.len()) {
        0 => named.join(", "),
        more => format!("{} and {more} more", named.join(", ")),
    }
}
