//! The types of conditions that need special treatment.

/// The types that stay as they are after a failed reconciliation.
pub(super) const KEPT: [&str; 10] = [
    "Conflict",
    "Degraded",
    "CertificatesReady",
    "BridgesReady",
    "UsersReady",
    "VolumesReady",
    "DnsPublished",
    "MembersSpread",
    "CapacityAvailable",
    "UpdateAvailable",
];

/// Types that are there only if the spec asks for what they are about.
pub(super) const ON_REQUEST: &[&str] = &[
    "ApplicationsReady",
    "BackupsReady",
    "BackupsVerified",
    "ErasurePending",
    "GroupsReady",
    "Isolated",
    "JitsiConnected",
    "Restored",
    "RoomsReady",
    "RouteReady",
    "StoreReady",
    "WebReady",
];
