//! Keeps each name with its namespace across a restore, although the claims are then recreated in
//! any order, and possibly late. Pure.

use jiff::{SignedDuration, Timestamp};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;

use super::{Claims, Holder, Holders, RESERVED};
use crate::crd::{XmppBridge, XmppClusterSpec};
use crate::model::Problem;

/// How long a restored bridge keeps its access without a claim. The claim may also have been
/// deleted since the backup, so the wait must end.
const UNCLAIMED_GRACE: SignedDuration = SignedDuration::from_hours(24);

impl Holders {
    /// Adds the holders that the data records. A name that has changed hands since stays with its
    /// new holder. `lost_at` is the present time if Kubernetes has lost this record, and so perhaps
    /// the claims.
    pub(crate) fn merge(&mut self, stored: Self, lost_at: Option<Timestamp>) {
        self.had_claims |= stored.had_claims;
        self.unknown.extend(stored.unknown);

        for (name, mut holder) in stored.names {
            if let Some(present) = self.names.get_mut(&name) {
                // The bridge in the data has another holder's secret and queue.
                if present.namespace != holder.namespace {
                    present.generation = None;
                }
                continue;
            }

            let is_in_use = holder.namespace.is_some() && holder.unused_since.is_none();
            holder.awaited_since = lost_at.filter(|_| is_in_use).map(Time);
            // A claim that was lost has not given its name up.
            holder.ends_with_claim &= lost_at.is_none();
            self.names.insert(name, holder);
        }
    }

    /// The claims that have not returned since a restore, as `<namespace>/<name>`.
    pub(crate) fn awaited(&self) -> Vec<String> {
        let all = self.names.iter();
        all.filter(|(_, it)| it.awaited_since.is_some())
            .filter_map(|(name, it)| Some(format!("{}/{name}", it.namespace.as_ref()?)))
            .collect()
    }

    /// Gives each restored name of unknown holder to the only claim that still has its Secret.
    pub(crate) fn recognize(&mut self, claims: &Claims, has_secret: impl Fn(&XmppBridge) -> bool) {
        for name in &self.unknown {
            let all = claims.all.iter();
            let mut former = all.filter(|it| it.key().1 == name && has_secret(it));
            // A claim without a rival goes through the usual checks.
            let is_contested = claims.all.iter().filter(|it| it.key().1 == name).count() > 1;
            if let (Some(claim), None, true) = (former.next(), former.next(), is_contested) {
                self.names.entry(name.clone()).or_insert_with(|| Holder {
                    namespace: Some(claim.key().0.to_owned()),
                    ..Holder::default()
                });
            }
        }
    }

    /// Refuses a restored name of unknown holder that several namespaces claim. The age of
    /// recreated claims says nothing about who had it.
    pub(super) fn contested(
        &self,
        spec: &XmppClusterSpec,
        claims: &Claims,
        claim: &XmppBridge,
    ) -> Option<Problem> {
        let (namespace, name) = claim.key();
        let is_open = self.unknown.contains(name) && !self.names.contains_key(name);
        if !is_open || spec.assignee(name).is_some() {
            return None;
        }

        let mut all = claims.all.iter().map(XmppBridge::key);
        let (other, _) =
            all.find(|it| it.1 == name && it.0 != namespace && spec.allows_bridges_of(it.0))?;
        let message = format!(
            "namespace {other} also claims the name {name}, and the restored backup does not record \
             who held it: ask the cluster's owner to assign it in spec.bridgeResources.assignments"
        );
        Some(Problem::new(RESERVED, message))
    }
}

impl Holder {
    /// Whether the claim is still expected to return. The wait ends early if the spec rules it out.
    pub(super) fn keeps_waiting(
        &mut self,
        name: &str,
        spec: &XmppClusterSpec,
        now: Timestamp,
    ) -> bool {
        let Some((since, namespace)) = self.awaited_since.as_ref().zip(self.namespace.as_ref())
        else {
            return false;
        };

        // A selector cannot match a namespace that has not been recreated yet.
        let mut resources = spec.bridge_resources.iter();
        let is_allowed = spec.allows_bridges_of(namespace)
            || resources.any(|it| it.namespace_selector.is_some());
        let is_own = spec
            .assignee(name)
            .map_or(!self.of_spec, |it| it == namespace);

        let waits = is_allowed && is_own && now.duration_since(since.0) < UNCLAIMED_GRACE;
        if !waits {
            self.awaited_since = None;
        }
        waits
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;

    #[test]
    fn the_wait_for_a_claim_ends_after_a_day_or_by_the_spec() {
        let allowed = json!({ "allowedNamespaces": ["a"] });
        let assigned = json!({
            "allowedNamespaces": ["a", "b"],
            "assignments": [{ "name": "x", "namespace": "b" }],
        });
        let selected = json!({ "namespaceSelector": { "matchLabels": { "chat": "yes" } } });

        for (resources, hours, has_access) in [
            (&allowed, 23, true),
            (&allowed, 24, false),
            (&selected, 1, true),
            (&assigned, 1, false),
            (&json!(null), 1, false),
        ] {
            let stored = json!({ "names": { "x": { "namespace": "a", "endsWithClaim": true } } });
            let mut holders = Holders::default();
            let start = Timestamp::UNIX_EPOCH;
            holders.merge(from_value(stored).expect("a record"), Some(start));

            let spec = json!({ "domain": "example.test", "bridgeResources": resources });
            let now = start + SignedDuration::from_hours(hours);
            holders.decide(&from_value(spec).expect("a spec"), &Claims::default(), now);
            let is_in_use = holders.names["x"].unused_since.is_none();
            assert_eq!(is_in_use, has_access, "{resources} after {hours} hours");
        }
    }
}
