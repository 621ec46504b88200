//! Compares the PersistentVolumeClaims with the spec. Pure.
//!
//! What counts is the capacity of a claim, not an earlier spec: a size or class that never took
//! effect can be corrected. No decision here deletes a volume. Only claims that never had one are
//! replaced.

use k8s_openapi::api::core::v1::PersistentVolumeClaimSpec;

use crate::api::{Object, quantity};
use crate::build::{ClaimTemplate, metadata};
use crate::crd::XmppClusterSpec;
use crate::model::Problem;
use crate::model::cluster::Cluster;

/// What the spec asks of a claim.
#[derive(Clone, Copy, Debug)]
pub struct Desired<'a> {
    /// The field of the spec that has `size` and `storageClassName`.
    pub field: &'static str,
    /// The size.
    pub size: &'a str,
    /// The size is not a default.
    pub is_explicit: bool,
    /// The storage class, if the spec names one.
    pub class: Option<&'a str>,
}

impl<'a> Desired<'a> {
    /// The volume of a member.
    pub fn of_members(spec: &'a XmppClusterSpec) -> Self {
        let storage = spec.storage.as_ref();
        Self {
            field: "spec.storage",
            size: spec.volume_size(),
            is_explicit: storage.is_some_and(|it| it.size.is_some()),
            class: storage.and_then(|it| it.storage_class_name.as_deref()),
        }
    }

    /// The volume for backups, if the operator creates it.
    pub fn of_backups(spec: &'a XmppClusterSpec) -> Option<Self> {
        let volume = spec.backup.as_ref()?.volume.as_ref()?;
        Some(Self {
            field: "spec.backup.volume",
            size: volume.size.as_deref()?,
            is_explicit: true,
            class: volume.storage_class_name.as_deref(),
        })
    }

    /// Whether the claim should request this size: its volume is smaller, and it requests less, or
    /// more than it has got.
    pub fn resizes(&self, claim: &Object) -> bool {
        let size = quantity(self.size);
        capacity(claim).is_some_and(|has| quantity(has) < size) && quantity(request(claim)) != size
    }

    /// Whether the claim names another storage class.
    pub fn has_other_class(&self, claim: &Object) -> bool {
        self.class.is_some() && class(claim) != self.class
    }

    /// Why the volume of a claim does not have this size.
    pub fn size_problem(&self, claim: &Object) -> Option<Problem> {
        let Self { field, size, .. } = self;
        let name = claim.name();
        let has = capacity(claim)?;
        let asked = request(claim);

        if quantity(has) < quantity(size) {
            let conditions = claim.claim_status().and_then(|it| it.conditions.as_ref());
            let mut detail = conditions.into_iter().flatten();
            let detail = detail.find_map(|it| it.message.as_deref().filter(|it| !it.is_empty()));
            let detail = detail.unwrap_or("its volume is being expanded");
            let message =
                format!("claim {name} has a capacity of {has}, but {size} is requested: {detail}");
            return Some(Problem::new("VolumeGrowing", message));
        }

        if quantity(asked) > quantity(has) {
            let message = format!(
                "claim {name} has a capacity of {has} and still requests {asked}: Kubernetes requires a lowered request to stay \
                 above the capacity, so set {field}.size to slightly more than {has}"
            );
            return Some(Problem::new("VolumeGrowing", message));
        }

        // A provisioner may give more than was requested.
        (self.is_explicit && quantity(size) < quantity(asked)).then(|| {
            let message = format!(
                "claim {name} has a capacity of {has}, but {field}.size is {size}: volumes cannot shrink, so set the size to {asked}"
            );
            Problem::new("VolumeLarger", message)
        })
    }
}

/// *Pure.* The template for new claims of members.
pub fn template(cluster: &Cluster, claims: &[Object]) -> ClaimTemplate {
    ClaimTemplate {
        size: new_size(&cluster.spec, claims),
        class: Desired::of_members(&cluster.spec).class.map(str::to_owned),
        // `objects` reports invalid metadata.
        metadata: metadata::of_claims(cluster).unwrap_or_default(),
    }
}

/// *Pure.* The size of new claims of members. A new volume is never smaller than an existing
/// one, whose store it has to hold.
///
/// `expectedUsers` sizes only the first volumes of a cluster. Volumes cannot shrink, so a mistyped
/// number could not be reverted.
pub fn new_size(spec: &XmppClusterSpec, claims: &[Object]) -> String {
    let desired = Desired::of_members(spec);
    let granted = claims.iter().filter_map(|claim| {
        let sizes = [request(claim), capacity(claim)?];
        sizes.into_iter().min_by_key(|it| quantity(it))
    });
    let granted = granted.max_by_key(|it| quantity(it));

    let first = spec.recommended_volume().filter(|_| !desired.is_explicit);
    let sizes = granted
        .or(first.as_deref())
        .into_iter()
        .chain([desired.size]);
    let size = sizes.max_by_key(|it| quantity(it));
    size.unwrap_or(desired.size).to_owned()
}

/// *Pure.* The spec with the capacity of the smallest volume as `storage.size`, if a member has a
/// volume.
pub fn with_real_size(spec: &XmppClusterSpec, claims: &[Object]) -> XmppClusterSpec {
    let mut spec = spec.clone();
    let capacities = claims.iter().filter_map(capacity);
    if let Some(smallest) = capacities.min_by_key(|it| quantity(it)) {
        spec.storage.get_or_insert_default().size = Some(smallest.to_owned());
    }
    spec
}

/// *Pure.* Whether a claim has never had a volume, and would get an empty one.
pub fn is_blank(claim: &Object) -> bool {
    // A blank claim may be deleted, so an unreadable one must not count as blank.
    let has_source = claim.claim_spec().is_none_or(|spec| {
        spec.volume_name.is_some()
            || spec.selector.is_some()
            || spec.data_source.is_some()
            || spec.data_source_ref.is_some()
    });
    phase(claim) == Some("Pending") && !claim.is_terminating() && !has_source
}

/// The phase of a claim: `Pending`, `Bound` or `Lost`.
pub fn phase(claim: &Object) -> Option<&str> {
    claim.claim_status()?.phase.as_deref()
}

/// The capacity of a claim that has a volume.
pub fn capacity(claim: &Object) -> Option<&str> {
    let size = &claim.claim_status()?.capacity.as_ref()?.get("storage")?.0;
    (phase(claim) == Some("Bound") && quantity(size).is_some()).then_some(size)
}

/// The size that a claim requests.
pub fn request(claim: &Object) -> &str {
    claim
        .claim_spec()
        .and_then(requested_size)
        .unwrap_or_default()
}

/// The size in the spec of a claim or of its template.
pub fn requested_size(spec: &PersistentVolumeClaimSpec) -> Option<&str> {
    let requests = spec.resources.as_ref()?.requests.as_ref()?;
    Some(&requests.get("storage")?.0)
}

/// The storage class of a claim.
pub fn class(claim: &Object) -> Option<&str> {
    claim.claim_spec()?.storage_class_name.as_deref()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::build::tests::cluster;

    fn claim(asked: &str, has: &str) -> Object {
        Object::of_kind(
            "PersistentVolumeClaim",
            json!({
                "metadata": { "name": "data-xmpp-0" },
                "spec": { "resources": { "requests": { "storage": asked } } },
                "status": { "phase": "Bound", "capacity": { "storage": has } },
            }),
        )
    }

    fn spec(size: Option<&str>) -> XmppClusterSpec {
        let mut spec = cluster("small").spec;
        spec.storage.get_or_insert_default().size = size.map(str::to_owned);
        spec
    }

    #[test]
    fn a_size_is_compared_with_the_capacity() {
        // The spec, the request and the capacity; then whether the request changes, the problem,
        // and the size of a new claim.
        for (size, asked, has, resizes, problem, new) in [
            (Some("2Gi"), "2Gi", "2048Mi", false, "", "2Gi"),
            (Some("2Gi"), "1Gi", "1Gi", true, "VolumeGrowing", "2Gi"),
            (Some("2Gi"), "2Gi", "1Gi", false, "VolumeGrowing", "2Gi"),
            (Some("20Gi"), "20Ti", "1Gi", true, "VolumeGrowing", "20Gi"),
            (Some("1Gi"), "20Ti", "1Gi", false, "VolumeGrowing", "1Gi"),
            (Some("2Gi"), "1Gi", "10Gi", false, "", "2Gi"),
            (Some("1Gi"), "9Gi", "10Gi", false, "VolumeLarger", "9Gi"),
            (None, "10Gi", "10Gi", false, "", "10Gi"),
        ] {
            let (spec, claim) = (spec(size), claim(asked, has));
            let desired = Desired::of_members(&spec);
            let found = (
                desired.resizes(&claim),
                desired.size_problem(&claim).unwrap_or_default().reason,
                &*new_size(&spec, &[claim]),
            );
            assert_eq!(found, (resizes, problem, new), "{size:?} {asked} {has}");
        }
    }

    #[test]
    fn the_expected_users_size_only_the_first_volumes() {
        let mut sized = spec(None);
        (sized.chat, sized.expected_users) = (Some(Default::default()), Some(20_000));
        assert_eq!(new_size(&sized, &[]), "394Gi");
        for has in ["10Gi", "394Gi", "1Ti"] {
            let (claim, desired) = (claim(has, has), Desired::of_members(&sized));
            assert!(!desired.resizes(&claim) && desired.size_problem(&claim).is_none());
            assert_eq!(new_size(&sized, &[claim]), has);
        }
        sized.storage = spec(Some("2Gi")).storage;
        assert_eq!(new_size(&sized, &[]), "2Gi");
    }

    #[test]
    fn the_smallest_volume_limits_what_members_can_store() {
        let claims = [claim("20Ti", "2Gi"), claim("20Ti", "1Gi")];
        let real = |claims| with_real_size(&spec(Some("20Ti")), claims);
        assert_eq!(real(&claims).volume_size(), "1Gi");
        assert_eq!(real(&[]).volume_size(), "20Ti");
    }

    #[test]
    fn a_claim_that_may_get_data_is_not_blank() {
        let mut claim = claim("1Gi", "1Gi");
        assert!(!is_blank(&claim));
        claim.edit(|it| it["status"] = json!({ "phase": "Pending" }));
        assert!(is_blank(&claim));
        claim.edit(|it| it["spec"]["dataSource"] = json!({ "kind": "VolumeSnapshot" }));
        assert!(!is_blank(&claim));
    }
}
