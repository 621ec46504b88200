//! Notices an operator that has stopped, although the status that it left looks good.

use jiff::{SignedDuration, Timestamp};
use kube::ResourceExt as _;
use xmpp_doctor::Severity;

use super::Finding;
use crate::crd::XmppCluster;

/// The finding for a spec whose last edit no operator has observed for a minute.
pub(super) fn finding(resource: &XmppCluster, now: Timestamp) -> Option<Finding> {
    let observed = resource.status.as_ref()?.observed_generation?;
    let generation = resource.metadata.generation?;
    let writes = resource.managed_fields().iter();
    let written = writes.filter_map(|it| Some(it.time.as_ref()?.0)).max()?;

    let is_late = now.duration_since(written) > SignedDuration::from_mins(1);
    (observed < generation && is_late).then(|| Finding {
        code: "not_observed".to_owned(),
        severity: Severity::Fault,
        what: "no operator has processed the last edit, so the status is out of date".to_owned(),
        object: format!("XmppCluster {}", resource.name_any()),
        evidence: vec![format!(
            "the status describes generation {observed} of {generation}"
        )],
        fix: "check that the operator is running".to_owned(),
        since: None,
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_an_edit_that_stays_unobserved_is_a_fault() {
        for (observed, seconds, is_fault) in [(2, 90, false), (1, 30, false), (1, 90, true)] {
            let writes = json!([{ "time": "1970-01-01T00:00:00Z" }]);
            let resource = serde_json::from_value(json!({
                "metadata": { "generation": 2, "managedFields": writes },
                "spec": { "domain": "a.test" },
                "status": { "observedGeneration": observed },
            }));
            let now = Timestamp::from_second(seconds).expect("a time");
            assert_eq!(
                finding(&resource.expect("a resource"), now).is_some(),
                is_fault
            );
        }
    }
}
