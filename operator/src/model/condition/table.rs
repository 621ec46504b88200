//! Every type of condition, and the effect of each of its reasons.
//!
//! A new type needs a row here, in `tests/monitoring/conditions.txt` and in
//! `docs/reference/conditions.md`. A new reason needs one only if its effect is not that of its
//! type.

use jiff::SignedDuration;

use super::Effect::{
    self, Blocked, BlockedAtRest, Failing, Fine, Notice, Unready, Warning, Working,
};
use super::Subject;

/// One type of condition.
#[derive(Clone, Copy, Debug)]
pub struct Row {
    /// The type.
    pub name: &'static str,
    /// Every cluster has it, whatever its spec asks for.
    pub is_permanent: bool,
    /// The condition concerns an optional service without which the cluster is not `Ready`, unless
    /// its effect is only a warning.
    pub is_service: bool,
    /// The doctor calls its problems warnings, until they stall the cluster.
    pub is_minor: bool,
    /// The status that reports a problem.
    pub bad: &'static str,
    /// The effect of the status `bad`.
    usual: Effect,
    /// The effects of particular statuses and reasons.
    pub exceptions: &'static [Exception],
}

/// A status, a reason, and their effect.
pub type Exception = (&'static str, &'static str, Effect);

/// The effect of a refusal that only an edit can end.
const REFUSED: Effect = Blocked(SignedDuration::ZERO);
/// A second attempt tells a refusal from a race.
const RETRIED: Effect = Blocked(SignedDuration::from_secs(10));
/// Tools apply objects in any order, and some Secrets are written by other controllers.
const AWAITED: Effect = Blocked(SignedDuration::from_secs(60));
/// An ACME challenge by DNS takes minutes.
const ISSUED: Effect = Blocked(SignedDuration::from_mins(10));
/// After an update, kubelets may still be pulling images and refreshing Secrets.
const ROLLED_OUT: Effect = BlockedAtRest(SignedDuration::from_mins(5));

/// Reason of `Degraded` while members that start have no Node or no leader yet.
pub const STARTING: &str = "Starting";
/// Reason of `Degraded` if the members are well, but the cluster is stalled.
pub const SPEC_NOT_APPLIED: &str = "SpecNotApplied";
/// Reason of `Reconciled` if an update of the pods has failed, or is refused.
pub const UPDATE_FAILED: &str = "UpdateFailed";
/// Reason of `Reconciled` if the pods of an update would lack an object.
pub const UPDATE_WAITS: &str = "UpdateWaits";
/// Reason of a scheduled Job that is overdue because the cluster was hibernated.
pub const CATCHING_UP: &str = "CatchingUp";

/// Whether this reason of `Reconciled` is about an update of the pods.
pub fn is_about_update(reason: &str) -> bool {
    [UPDATE_FAILED, UPDATE_WAITS].contains(&reason)
}

/// The exceptions of all types that say whether a part of the spec is applied.
pub const COMMON: &[Exception] = &[
    ("False", "InvalidSpec", REFUSED),
    ("False", "Unreadable", REFUSED),
    ("False", "FieldsPruned", REFUSED),
    ("False", "Invalid", RETRIED),
    ("False", "Refused", RETRIED),
    ("False", "WaitsForLevel", ROLLED_OUT),
    ("False", "DirectoryUnavailable", Warning),
    ("False", "KeysUnavailable", Warning),
    ("False", "RemovedUserListed", Warning),
    ("Unknown", "Changing", Working),
    ("Unknown", "NoQuorum", Working),
];

const CLUSTER: &[Row] = &[
    of("Healthy", Fine),
    of("Reconciling", Fine),
    of("Stalled", Fine),
    of("Ready", Unready).permanent().minor().except(&[
        ("False", "Hibernated", Fine),
        ("False", "StoreFilling", Working),
    ]),
    of("Available", Unready)
        .permanent()
        .except(&[("False", "Hibernated", Fine)]),
    of("Progressing", Working).if_true().permanent(),
    of("Degraded", Failing).if_true().permanent().except(&[
        ("False", STARTING, Working),
        // The cause has its own condition.
        ("True", SPEC_NOT_APPLIED, Fine),
        // The operator waits for a decision of the owner.
        ("True", "AllVolumesEmpty", AWAITED),
        ("True", "ForeignVolume", AWAITED),
        ("True", "MajorityLost", AWAITED),
        ("True", "RestoredCopy", AWAITED),
        ("True", "RestoreFailed", AWAITED),
        ("True", "StateDiffers", AWAITED),
    ]),
    applied("Reconciled").permanent().except(&[
        ("False", "ImageTooOld", REFUSED),
        ("False", "OtherDomain", REFUSED),
        ("False", UPDATE_FAILED, REFUSED),
        ("False", UPDATE_WAITS, AWAITED),
        ("False", "NeedsUpdate", ROLLED_OUT),
        ("False", "Paused", Unready),
    ]),
    applied("CertificatesReady").permanent().except(&[
        ("False", "NotIssued", ISSUED),
        ("True", "CaOutOfDate", Warning),
        ("True", "ExpiresSoon", Warning),
        ("True", "ReplacingCa", Notice),
        ("True", "CertificateUntrusted", Warning),
    ]),
    // A program that connects with a wrong secret must not fail the cluster's deployment.
    of("BridgesReady", Warning)
        .permanent()
        .except(&[("False", "BridgeFaulty", AWAITED)]),
    // Nor must a team that deletes its namespace.
    applied("BridgeResourcesReady")
        .minor()
        .except(&[("False", "NamespaceUnreadable", Warning)]),
    applied("UsersReady").permanent(),
    // `Degraded` reports a member that lacks its volume.
    of("VolumesReady", Warning).permanent().minor().except(&[
        ("False", "VolumeLarger", RETRIED),
        ("False", "VolumeNotGrown", AWAITED),
        ("False", "StorageClassDiffers", ROLLED_OUT),
    ]),
    of("CapacityAvailable", Warning).permanent().minor(),
    of("MembersSpread", Warning).permanent().minor(),
    of("DnsPublished", Warning).permanent().minor(),
    of("Conflict", Warning).if_true().permanent().minor(),
    of("UpdateAvailable", Fine).permanent(),
    of("ErasurePending", Warning)
        .if_true()
        .minor()
        .except(&[("True", "ErasureScheduled", Notice)]),
    of("Isolated", Warning).if_true(),
    applied("LimitsReady")
        .service()
        .minor()
        .except(&[("False", "MemoryLimitLow", Warning)]),
    applied("FederationReady").service().except(&[
        ("False", "CertificateWrongName", ROLLED_OUT),
        ("False", "PortClosed", ROLLED_OUT),
    ]),
    applied("ChatReady").service(),
    applied("DomainsReady").service(),
    applied("RoomServicesReady").service(),
    applied("JitsiReady").service(),
    applied("JitsiProxyReady").service().except(&[
        ("False", "NoProxy", ROLLED_OUT),
        ("False", "NodesWithoutProxy", Warning),
    ]),
    // Jitsi's pods may be deployed only after the cluster is healthy.
    of("JitsiConnected", Warning),
    applied("RoomsReady"),
    applied("RouteReady"),
    applied("ApplicationsReady")
        .minor()
        .except(&[("Unknown", "Waiting", Working)]),
    applied("GroupsReady")
        .minor()
        .except(&[("True", "DuplicateGroups", Warning)]),
    applied("WebReady").minor(),
    of("StoreReady", Failing).except(&[
        ("False", "StoreFilling", Fine),
        ("False", "StoreSlow", Warning),
    ]),
    applied("BackupsReady").except(&[
        ("False", "BackupFailed", Failing),
        ("False", "BackupOverdue", Failing),
        ("False", "JobNotStarted", Failing),
        ("False", "Isolated", Warning),
        ("False", CATCHING_UP, Notice),
    ]),
    applied("BackupsVerified").except(&[
        ("False", "VerificationFailed", Failing),
        ("False", "VerificationOverdue", Failing),
        ("False", "JobNotStarted", Failing),
        ("False", CATCHING_UP, Notice),
    ]),
    applied("Restored").except(&[
        ("False", "CannotGoBack", RETRIED),
        ("False", "HasData", Notice),
        ("Unknown", "GoingBack", Working),
    ]),
    of("RecordsRestored", Warning)
        .minor()
        .except(&[("Unknown", "Importing", Working)]),
    of("SecretsRestored", Warning)
        .minor()
        .except(&[("Unknown", "Waiting", Working)]),
];

const BRIDGE: &[Row] = &[
    of("Healthy", Fine),
    of("Reconciling", Fine),
    of("Stalled", Fine),
    applied("Ready").except(&[
        ("False", "NameReserved", RETRIED),
        ("False", "NameTaken", RETRIED),
        ("False", "TooManyBridges", RETRIED),
        ("False", "SecretRevoked", Working),
        // A bridge cannot tell whether its cluster is being updated.
        ("False", "WaitsForLevel", Working),
        ("Unknown", "ClusterUnavailable", Working),
    ]),
    // The bridge's pods may be deployed only after its `XmppBridge` is healthy.
    of("Connected", Warning).except(&[("False", "NotConnected", Notice)]),
];

/// All types of a kind of resource.
pub const fn rows(subject: Subject) -> &'static [Row] {
    match subject {
        Subject::Cluster => CLUSTER,
        Subject::Bridge => BRIDGE,
    }
}

/// The row of a type. A type of a later release has no name, and is a problem if it is false.
pub fn row(subject: Subject, kind: &str) -> Row {
    let found = rows(subject).iter().find(|it| it.name == kind);
    found.copied().unwrap_or(const { applied("") })
}

/// Whether a notice with this reason asks nothing of the owner.
pub fn ends_by_itself(reason: &str) -> bool {
    matches!(reason, CATCHING_UP | "ReplacingCa")
}

/// A type that has this effect if it is false.
const fn of(name: &'static str, usual: Effect) -> Row {
    Row {
        name,
        is_permanent: false,
        is_service: false,
        is_minor: false,
        bad: "False",
        usual,
        exceptions: &[],
    }
}

/// A type that says whether a part of the spec is applied.
const fn applied(name: &'static str) -> Row {
    of(name, AWAITED)
}

impl Row {
    /// The effect of a status and reason.
    pub fn effect(&self, status: &str, reason: &str) -> Effect {
        let common = COMMON.iter().filter(|_| self.usual == AWAITED);
        let mut exceptions = self.exceptions.iter().chain(common);

        match exceptions.find(|it| it.0 == status && it.1 == reason) {
            Some((.., effect)) => *effect,
            None if status == self.bad => self.usual,
            None => Fine,
        }
    }

    const fn if_true(mut self) -> Self {
        self.bad = "True";
        self
    }

    const fn permanent(mut self) -> Self {
        self.is_permanent = true;
        self
    }

    const fn service(mut self) -> Self {
        self.is_service = true;
        self
    }

    const fn minor(mut self) -> Self {
        self.is_minor = true;
        self
    }

    const fn except(mut self, exceptions: &'static [Exception]) -> Self {
        self.exceptions = exceptions;
        self
    }
}
