//! Notices that another program keeps changing what the operator applies: an admission webhook, a
//! person's script, or a second operator.
//!
//! A change by others is undone at once. If it comes back, the operator tries again after ever
//! longer pauses, goes on with all other steps meanwhile, and reports the field and who changes it.
//! What platforms usually rewrite at admission, such as images, is [accepted](drift()).
//!
//! If two operators serve a cluster, one of them defers to the other: it applies only the
//! StatefulSet, by whose annotation they notice each other, and takes no step.

use std::collections::BTreeMap;
use std::time::Duration;

use tokio::time::Instant;
use xmpp_protocol::backoff;

use crate::api::{Object, drift, hash};
use crate::model::Conflict;
use crate::model::cluster::Cluster;
use crate::model::names::{MANAGER, OPERATOR};

/// Number of equal writes of an object after which its content counts as disputed.
const DISPUTED_WRITES: u32 = 3;
/// Longest pause between two equal writes.
const MAX_PAUSE: Duration = Duration::from_secs(300);
/// Time without a need to write after which a dispute is over. It is longer than the longest pause.
const DISPUTE_TIMEOUT: Duration = Duration::from_secs(600);
/// The pause in a dispute with another operator. It is short, so that silence soon shows that the
/// other one was uninstalled.
const OPERATOR_PAUSE: Duration = Duration::from_secs(10);
/// Time after which a dispute with another operator is over.
const OPERATOR_TIMEOUT: Duration = Duration::from_secs(60);

/// Whether this operator leaves the cluster to another one that serves it too: to the one whose
/// name comes first.
pub(in crate::reconcile) fn defers_to_other_operator(
    cluster: &Cluster,
    conflicts: &[Conflict],
) -> bool {
    let mut others = conflicts.iter().filter_map(|one| one.operator.as_ref());
    others.any(|other| *other < cluster.settings.operator)
}

/// The last writes of a cluster's objects, by kind and name. Their number is bounded by that of the
/// objects.
#[derive(Debug, Default)]
pub(in crate::reconcile) struct Writes(BTreeMap<(String, String), Write>);

/// Equal writes of one object.
#[derive(Debug)]
struct Write {
    /// The hash of what was written.
    hash: String,
    tries: u32,
    /// The time of the last one.
    at: Instant,
    conflict: Option<Conflict>,
}

impl Writes {
    /// Notes that an object is to be written, as it is not as wanted. Returns `false` if that must
    /// wait, because the previous writes were undone.
    pub(super) fn may_write(
        &mut self,
        desired: &Object,
        found: Option<&Object>,
        now: Instant,
    ) -> bool {
        let key = key(desired);
        let hash = hash(&desired.to_json());
        let before = self.0.remove(&key);
        let before = before.filter(|write| write.hash == hash && write.is_recent(now));
        let (tries, at) = before
            .as_ref()
            .map_or((0, now), |write| (write.tries, write.at));
        let due = before.as_ref().is_none_or(|it| now - at >= it.pause());

        // Before the first write, the object differs because the spec has changed.
        let conflict = found
            .filter(|_| before.is_some())
            .and_then(|found| conflict(desired, found))
            .or_else(|| before?.conflict);

        let write = Write {
            hash,
            tries: tries + u32::from(due),
            at: if due { now } else { at },
            conflict,
        };
        self.0.insert(key, write);
        due
    }

    /// Forgets the writes of an object.
    pub(in crate::reconcile) fn forget(&mut self, object: &Object) {
        self.0.remove(&key(object));
    }

    /// The present conflicts.
    pub(in crate::reconcile) fn conflicts(&self, now: Instant) -> Vec<Conflict> {
        let disputed = self
            .0
            .values()
            .filter(|write| write.tries >= DISPUTED_WRITES && write.is_recent(now));
        disputed
            .filter_map(|write| write.conflict.clone())
            .collect()
    }
}

fn key(object: &Object) -> (String, String) {
    (object.kind().to_owned(), object.name().to_owned())
}

impl Write {
    /// The pause before the next equal write.
    fn pause(&self) -> Duration {
        match self.tries {
            0..DISPUTED_WRITES => Duration::ZERO,
            _ if self.is_against_operator() => OPERATOR_PAUSE,
            tries => backoff::delay(Duration::from_secs(1), MAX_PAUSE, tries),
        }
    }

    fn is_recent(&self, now: Instant) -> bool {
        match self.is_against_operator() {
            true => now - self.at < OPERATOR_TIMEOUT,
            false => now - self.at < DISPUTE_TIMEOUT,
        }
    }

    fn is_against_operator(&self) -> bool {
        let conflict = self.conflict.as_ref();
        conflict.is_some_and(|it| it.operator.is_some())
    }
}

/// Who has changed an object, if it is not as wanted.
fn conflict(desired: &Object, found: &Object) -> Option<Conflict> {
    let kind = desired.kind();
    if let Some(ours) = desired.annotation(OPERATOR)
        && let Some(theirs) = found.annotation(OPERATOR)
        && ours != theirs
    {
        // Both operators report the same text, so that neither corrects the other's.
        let mut both = [ours, theirs];
        both.sort();
        let message = format!(
            "{kind} {}: two operators ({}) manage this cluster: uninstall one of them, or change the namespaces \
             that it watches (Helm value watchNamespaces)",
            found.name(),
            both.join(" and ")
        );
        return Some(Conflict {
            message,
            operator: Some(theirs.to_owned()),
        });
    }

    let field = drift(&desired.to_json(), found)?;
    let by = match field.manager(found.meta(), MANAGER) {
        Some(manager) => format!("the field manager {manager}"),
        None => "an admission webhook or a policy of the API server".to_owned(),
    };
    Some(Conflict {
        message: format!(
            "{kind} {}: {by} keeps changing {field}, which the operator sets: configure that program to ignore this object",
            found.name()
        ),
        operator: None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn set(grace: i32) -> Object {
        Object::from_json(
            json!({ "kind": "StatefulSet", "metadata": { "name": "xmpp" }, "spec": { "grace": grace } }),
        )
    }

    #[tokio::test(start_paused = true)]
    async fn a_change_is_undone_at_once_and_one_that_comes_back_ever_later() {
        let (mut writes, found) = (Writes::default(), set(60));
        let start = Instant::now();
        let mut times = Vec::new();
        for second in 0..3600 {
            let now = start + Duration::from_secs(second);
            if writes.may_write(&set(30), Some(&found), now) {
                times.push(second);
            }
        }
        assert_eq!(times[..5], [0, 1, 2, 10, 26]);
        assert!(times.len() < 20, "{times:?}");
        let now = start + Duration::from_secs(3600);
        let told = writes.conflicts(now);
        assert_eq!(told.len(), 1);
        assert!(told[0].message.contains("spec.grace"), "{told:?}");
        assert_eq!(writes.conflicts(now + DISPUTE_TIMEOUT), []);
        // What the owner wants now is written at once.
        assert!(writes.may_write(&set(31), Some(&found), now));
        assert_eq!(writes.conflicts(now), []);
    }

    #[tokio::test(start_paused = true)]
    async fn two_operators_say_the_same_of_each_other() {
        let by = |operator: &str| {
            let mut set = set(30);
            set.annotate(OPERATOR, operator);
            set
        };
        let told = |me: &str, other: &str| {
            let mut writes = Writes::default();
            for _ in 0..DISPUTED_WRITES {
                writes.may_write(&by(me), Some(&by(other)), Instant::now());
            }
            let later = Instant::now() + Duration::from_secs(60);
            assert_eq!(writes.conflicts(later), [], "the other one is gone");
            writes.conflicts(Instant::now()).pop().expect("a conflict")
        };
        let (one, two) = (told("a/x", "b/x"), told("b/x", "a/x"));
        assert_eq!(one.message, two.message);
        let mut cluster = crate::build::tests::cluster("small");
        for (me, conflict, expected) in [("a/x", &one, false), ("b/x", &two, true)] {
            cluster.settings.operator = me.to_owned();
            assert_eq!(
                defers_to_other_operator(&cluster, std::slice::from_ref(conflict)),
                expected
            );
        }
        assert_eq!(
            (one.operator.as_deref(), two.operator.as_deref()),
            (Some("b/x"), Some("a/x"))
        );
    }
}
