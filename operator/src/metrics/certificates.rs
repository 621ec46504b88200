//! The gauges of the certificates in a cluster's status.
//!
//! An alert compares them with the time, so it fires even if reconciliations fail.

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
use crate::model::cluster::Cluster;

/// The series, by the namespace and name of their cluster.
#[derive(Clone, Debug, Default)]
pub struct CertificateMetrics(Arc<Mutex<BTreeMap<(String, String), Series>>>);

#[derive(Debug)]
struct Series {
    uid: String,
    /// By the name of the certificate.
    values: BTreeMap<String, [i64; GAUGES.len()]>,
}

const GAUGES: [(&str, &str); 2] = [
    (
        "certificate_expiry_timestamp_seconds",
        "Unix time at which the first certificate of a chain expires.",
    ),
    (
        "certificate_warning_timestamp_seconds",
        "Unix time by which a chain should have been renewed.",
    ),
];

impl CertificateMetrics {
    /// Sets the series of a cluster.
    pub fn observe(&self, cluster: &Cluster, status: &XmppClusterStatus) {
        let seconds = |time: &str| time.parse().ok().map(Timestamp::as_second);
        let values = status.certificates.iter().filter_map(|it| {
            // The encoder does not escape.
            let name = it.name.replace(['"', '\\', '\n'], "");
            Some((name, [seconds(&it.not_after)?, seconds(&it.warn_after)?]))
        });

        let names = &cluster.names;
        let key = (names.namespace.clone(), names.cluster.clone());
        let series = Series {
            uid: cluster.uid.clone(),
            values: values.collect(),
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

impl Collector for CertificateMetrics {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let clusters = self.0.lock();
        for (index, (name, help)) in GAUGES.into_iter().enumerate() {
            let mut family = encoder.encode_descriptor(name, help, None, MetricType::Gauge)?;
            for ((namespace, cluster), series) in clusters.iter() {
                for (certificate, values) in &series.values {
                    let labels = [
                        ("xmpp_namespace", namespace.as_str()),
                        ("xmpp_cluster", cluster.as_str()),
                        ("certificate", certificate.as_str()),
                    ];
                    ConstGauge::new(values[index]).encode(family.encode_family(&labels)?)?;
                }
            }
        }
        Ok(())
    }
}
