//! The gauges of backups and certificates, taken from each cluster's status.
//!
//! An alert compares their dates with the time, so it fires even if reconciliations fail.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;

use jiff::Timestamp;
use parking_lot::Mutex;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric as _};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::gauge::ConstGauge;

use crate::crd::XmppClusterStatus;
use crate::crd::status::CertificateStatus;
use crate::model::cluster::Cluster;

/// The series, by the namespace and name of their cluster.
#[derive(Clone, Debug, Default)]
pub struct StatusMetrics(Arc<Mutex<BTreeMap<(String, String), Series>>>);

#[derive(Debug)]
struct Series {
    uid: String,
    values: [Samples; GAUGES.len()],
}

/// The values of a gauge, by the name of their certificate if they have one.
type Samples = BTreeMap<Option<String>, i64>;

enum Source {
    Cluster(fn(&XmppClusterStatus) -> Option<i64>),
    Certificate(fn(&CertificateStatus) -> Option<i64>),
}

const GAUGES: [(&str, &str, Source); 6] = [
    (
        "backup_last_success_timestamp_seconds",
        "Unix time of the last successful backup.",
        Source::Cluster(|it| seconds(it.backup.as_ref()?.last_success_time.as_ref()?)),
    ),
    (
        "backup_deadline_timestamp_seconds",
        "Unix time by which the next backup must succeed.",
        Source::Cluster(|it| seconds(it.backup.as_ref()?.deadline.as_ref()?)),
    ),
    (
        "backup_failing",
        "1 while the condition BackupsReady is false.",
        Source::Cluster(|it| is_false(it, "BackupsReady")),
    ),
    (
        "backup_verification_failing",
        "1 while the condition BackupsVerified is false.",
        Source::Cluster(|it| is_false(it, "BackupsVerified")),
    ),
    (
        "certificate_expiry_timestamp_seconds",
        "Unix time at which the first certificate of a chain expires.",
        Source::Certificate(|it| seconds(&it.not_after)),
    ),
    (
        "certificate_warning_timestamp_seconds",
        "Unix time by which a chain should have been renewed.",
        Source::Certificate(|it| seconds(&it.warn_after)),
    ),
];

impl Source {
    fn samples(&self, status: &XmppClusterStatus) -> Samples {
        match self {
            Self::Cluster(value) => value(status).map(|it| (None, it)).into_iter().collect(),
            Self::Certificate(value) => {
                let samples = status.certificates.iter().filter_map(|it| {
                    // The encoder does not escape.
                    let name = it.name.replace(['"', '\\', '\n'], "");
                    Some((Some(name), value(it)?))
                });
                samples.collect()
            }
        }
    }
}

impl StatusMetrics {
    /// Sets the series of a cluster.
    pub fn observe(&self, cluster: &Cluster, status: &XmppClusterStatus) {
        let key = (
            cluster.names.namespace.clone(),
            cluster.names.cluster.clone(),
        );
        let series = Series {
            uid: cluster.uid.clone(),
            values: GAUGES.map(|(.., source)| source.samples(status)),
        };
        self.0.lock().insert(key, series);
    }

    /// Forgets the clusters of a namespace, or of all, except those with these unique ids.
    pub fn keep_only(&self, namespace: Option<&str>, uids: &BTreeSet<String>) {
        self.0.lock().retain(|key, series| {
            namespace.is_some_and(|it| it != key.0) || uids.contains(&series.uid)
        });
    }
}

impl Collector for StatusMetrics {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let clusters = self.0.lock();
        for (index, (name, help, _)) in GAUGES.into_iter().enumerate() {
            let mut family = encoder.encode_descriptor(name, help, None, MetricType::Gauge)?;
            for ((namespace, cluster), series) in clusters.iter() {
                for (certificate, value) in &series.values[index] {
                    // Prometheus sets `namespace` to that of the operator.
                    let mut labels = vec![
                        ("xmpp_namespace", namespace.as_str()),
                        ("xmpp_cluster", cluster.as_str()),
                    ];
                    labels.extend(certificate.as_deref().map(|it| ("certificate", it)));
                    ConstGauge::new(*value).encode(family.encode_family(&labels)?)?;
                }
            }
        }
        Ok(())
    }
}

fn seconds(time: &str) -> Option<i64> {
    time.parse().ok().map(Timestamp::as_second)
}

fn is_false(status: &XmppClusterStatus, kind: &str) -> Option<i64> {
    let condition = status.conditions.iter().find(|it| it.type_ == kind)?;
    Some((condition.status == "False").into())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::build::tests::cluster;
    use crate::metrics::Metrics;

    #[test]
    fn a_cluster_has_its_series_until_it_is_deleted() {
        let metrics = Metrics::default();
        let mut status = XmppClusterStatus::default();
        status.backup.get_or_insert_default().deadline = Some("1970-01-01T00:01:00Z".to_owned());
        status.certificates.push(CertificateStatus {
            name: "ca".to_owned(),
            not_after: "1970-01-01T00:02:00Z".to_owned(),
            ..CertificateStatus::default()
        });
        metrics.status.observe(&cluster("small"), &status);

        let lines = [
            r#"xmpp_operator_backup_deadline_timestamp_seconds{xmpp_namespace="calls",xmpp_cluster="xmpp"} 60"#,
            r#"xmpp_operator_certificate_expiry_timestamp_seconds{xmpp_namespace="calls",xmpp_cluster="xmpp",certificate="ca"} 120"#,
        ];
        for (emptied, is_left) in [("other", true), ("calls", false)] {
            metrics.status.keep_only(Some(emptied), &BTreeSet::new());
            let text = metrics.text();
            assert_eq!(lines.map(|it| text.contains(it)), [is_left; 2], "{text}");
        }
    }
}
