//! Elects the replica of the operator that acts: the holder of a Lease. The other replicas wait to
//! take over.
//!
//! A replica considers a Lease expired once it has seen it unchanged for [`LEASE_LIFETIME`]; it
//! never compares the clocks of two machines. A holder that cannot renew its Lease ends its
//! process. Two replicas may therefore act at the same time, but only for a moment. Every
//! destructive request names the unique id of its object, so that this does no harm.
//!
//! `kube` has no leader election. The crates that add one (`kube-lease-manager`,
//! `kube-leader-election`, `kubert`) compare the holder's `renewTime` with their own clock, so a
//! replica whose clock is ahead would take a Lease that is still held.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::bail;
use jiff::Timestamp;
use k8s_openapi::api::coordination::v1::{Lease, LeaseSpec};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::MicroTime;
use kube::Api;
use kube::api::PostParams;
use tokio::time::{Instant, sleep};
use tracing::{info, warn};

/// Time without a renewal after which another replica may take the Lease.
const LEASE_LIFETIME: Duration = Duration::from_secs(15);
/// Time without a renewal after which the holder ends its process: shorter than [`LEASE_LIFETIME`],
/// so that it stops before another starts.
const RENEWAL_TIMEOUT: Duration = Duration::from_secs(10);
/// Time between two attempts to take or renew the Lease.
const RETRY_INTERVAL: Duration = Duration::from_secs(2);

/// The Lease, and the name of this replica.
#[derive(Clone)]
pub struct Election {
    api: Api<Lease>,
    name: String,
    me: String,
    labels: BTreeMap<String, String>,
}

/// What to do with a Lease.
#[derive(Debug, PartialEq, Eq)]
enum Decision {
    /// Take or renew it. The number counts the changes of holder so far.
    Write(i32),
    /// Another replica holds it.
    Leave,
}

/// Decides about a Lease that this replica has seen unchanged for the time `unchanged`.
fn decide(lease: Option<&LeaseSpec>, me: &str, unchanged: Duration) -> Decision {
    let Some(lease) = lease else {
        return Decision::Write(0);
    };
    let transitions = lease.lease_transitions.unwrap_or(0);
    match lease.holder_identity.as_deref().unwrap_or_default() {
        "" => Decision::Write(transitions.saturating_add(1)),
        holder if holder == me => Decision::Write(transitions),
        _ if unchanged >= LEASE_LIFETIME => Decision::Write(transitions.saturating_add(1)),
        _ => Decision::Leave,
    }
}

impl Election {
    /// An election by the Lease of that name.
    pub const fn new(api: Api<Lease>, name: String, me: String) -> Self {
        Self {
            api,
            name,
            me,
            labels: BTreeMap::new(),
        }
    }

    /// Gives the Lease these labels.
    pub fn with_labels(self, labels: BTreeMap<String, String>) -> Self {
        Self { labels, ..self }
    }

    /// Waits until this replica holds the Lease.
    pub async fn win(&self) {
        let mut seen: Option<(Option<String>, Instant)> = None;
        loop {
            match self.api.get_opt(&self.name).await {
                Ok(found) => {
                    let version = found
                        .as_ref()
                        .and_then(|lease| lease.metadata.resource_version.clone());
                    let since = match &seen {
                        Some((known, since)) if *known == version => *since,
                        _ => seen.insert((version, Instant::now())).1,
                    };
                    match self.write(found, since.elapsed()).await {
                        Ok(true) => {
                            info!(
                                lease = self.name,
                                "this replica acquired the Lease and is now active"
                            );
                            return;
                        }
                        Ok(false) => {}
                        Err(error) => warn!(%error, "cannot acquire the Lease"),
                    }
                }
                Err(error) => warn!(%error, "the Lease cannot be read"),
            }
            sleep(RETRY_INTERVAL).await;
        }
    }

    /// Renews the Lease until that fails.
    ///
    /// # Errors
    /// The Lease was lost, so the process must end.
    pub async fn keep(&self) -> anyhow::Result<()> {
        let mut renewed = Instant::now();
        loop {
            sleep(RETRY_INTERVAL).await;
            let began = Instant::now();
            let renew = async {
                let found = self.api.get_opt(&self.name).await?;
                self.write(found, Duration::ZERO).await
            };
            // Other replicas count from the last renewal, however long this attempt takes.
            match tokio::time::timeout_at(renewed + RENEWAL_TIMEOUT, renew).await {
                Ok(Ok(true)) => renewed = began,
                Ok(Ok(false)) => bail!("another replica acquired the Lease {}", self.name),
                Ok(Err(error)) => warn!(%error, "the Lease was not renewed"),
                Err(_) => warn!("the Lease was not renewed in time"),
            }
            if renewed.elapsed() >= RENEWAL_TIMEOUT {
                bail!(
                    "the Lease {} could not be renewed for {} s",
                    self.name,
                    RENEWAL_TIMEOUT.as_secs()
                );
            }
        }
    }

    /// Gives the Lease up, so that another replica need not wait until it expires.
    pub async fn release(&self) {
        let Ok(Some(mut lease)) = self.api.get_opt(&self.name).await else {
            return;
        };
        let spec = lease.spec.get_or_insert_default();
        if spec.holder_identity.as_deref() == Some(&self.me) {
            spec.holder_identity = Some(String::new());
            let released = self
                .api
                .replace(&self.name, &PostParams::default(), &lease)
                .await;
            info!(ok = released.is_ok(), "released the Lease");
        }
    }

    /// Takes or renews the Lease if that is due, and returns whether this replica holds it now. The
    /// request names the version that was read, so it fails if another replica wrote in the
    /// meantime.
    async fn write(&self, found: Option<Lease>, unchanged: Duration) -> Result<bool, kube::Error> {
        let spec = found.as_ref().and_then(|lease| lease.spec.as_ref());
        let Decision::Write(transitions) = decide(spec, &self.me, unchanged) else {
            return Ok(false);
        };
        let now = MicroTime(Timestamp::now());
        let held = spec.filter(|spec| spec.holder_identity.as_deref() == Some(&self.me));
        let acquired = held.and_then(|spec| spec.acquire_time.clone());

        // What others have added stays, since a policy may require it.
        let mut metadata = found
            .as_ref()
            .map(|it| it.metadata.clone())
            .unwrap_or_default();
        metadata.name = Some(self.name.clone());
        metadata
            .labels
            .get_or_insert_default()
            .extend(self.labels.clone());

        let lease = Lease {
            metadata,
            spec: Some(LeaseSpec {
                holder_identity: Some(self.me.clone()),
                lease_duration_seconds: i32::try_from(LEASE_LIFETIME.as_secs()).ok(),
                lease_transitions: Some(transitions),
                acquire_time: acquired.or_else(|| Some(now.clone())),
                renew_time: Some(now),
                ..LeaseSpec::default()
            }),
        };
        let params = PostParams::default();
        let written = match found {
            None => self.api.create(&params, &lease).await,
            Some(_) => self.api.replace(&self.name, &params, &lease).await,
        };
        match written {
            Ok(_) => Ok(true),
            Err(kube::Error::Api(status)) if status.is_conflict() || status.is_already_exists() => {
                Ok(false)
            }
            Err(error) => Err(error),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_holder_that_gets_no_answer_ends_before_another_replica_may_act() {
        let silent = axum::Router::new().fallback(async || std::future::pending::<()>().await);
        let api = Api::namespaced(kube::Client::new(silent, "x"), "x");
        let election = Election::new(api, "lease".to_owned(), "me".to_owned());
        let start = Instant::now();
        election.keep().await.expect_err("it is lost");
        assert!(start.elapsed() < LEASE_LIFETIME, "{:?}", start.elapsed());
    }

    fn held(by: &str) -> LeaseSpec {
        LeaseSpec {
            holder_identity: Some(by.to_owned()),
            lease_transitions: Some(3),
            ..LeaseSpec::default()
        }
    }

    #[test]
    fn a_lease_is_taken_only_when_free_ours_or_long_unchanged() {
        let soon = Duration::from_secs(14);
        assert_eq!(decide(None, "a", soon), Decision::Write(0));
        assert_eq!(
            decide(Some(&held("")), "a", Duration::ZERO),
            Decision::Write(4)
        );
        assert_eq!(
            decide(Some(&held("a")), "a", Duration::ZERO),
            Decision::Write(3)
        );
        assert_eq!(decide(Some(&held("b")), "a", soon), Decision::Leave);
        assert_eq!(
            decide(Some(&held("b")), "a", LEASE_LIFETIME),
            Decision::Write(4)
        );
    }
}
