//! The gauge of conditions: one series for each condition of each `XmppCluster` and `XmppBridge`.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, ObjectMeta};
use parking_lot::Mutex;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric as _};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::gauge::ConstGauge;

use crate::crd::XmppBridge;
use crate::model::condition::Subject;

/// The series, by their resource.
#[derive(Clone, Debug, Default)]
pub struct ConditionMetrics(Arc<Mutex<BTreeMap<Key, Series>>>);

/// Kind, namespace and name.
type Key = (Subject, String, String);

#[derive(Debug)]
struct Series {
    uid: String,
    /// The namespace of the cluster, whose controller maintains the series.
    home: String,
    /// Type, status, reason and effect.
    conditions: Vec<[String; 4]>,
}

impl ConditionMetrics {
    /// Sets the series of a cluster.
    pub fn observe(&self, meta: &ObjectMeta, conditions: &[Condition]) {
        let home = meta.namespace.as_deref().unwrap_or_default();
        let (key, series) = entry(Subject::Cluster, meta, home, conditions);
        self.0.lock().insert(key, series);
    }

    /// Forgets the clusters of a namespace, or of all, except those with these unique ids, and
    /// replaces the series of the bridges that refer to that namespace.
    pub fn refresh(
        &self,
        namespace: Option<&str>,
        uids: &BTreeSet<String>,
        bridges: &[Arc<XmppBridge>],
    ) {
        let is_ours = |home: &str| namespace.is_none_or(|it| it == home);
        let bridges = bridges.iter().filter_map(|it| {
            let home = it.cluster().0;
            let conditions = &it.status.as_ref()?.conditions;
            is_ours(home).then(|| entry(Subject::Bridge, &it.metadata, home, conditions))
        });

        let mut all = self.0.lock();
        all.retain(|_, it| !is_ours(&it.home) || uids.contains(&it.uid));
        all.extend(bridges);
    }
}

fn entry(subject: Subject, meta: &ObjectMeta, home: &str, all: &[Condition]) -> (Key, Series) {
    // The encoder does not escape, and others may be allowed to write the status of a bridge.
    let word =
        |text: &str| -> String { text.chars().filter(char::is_ascii_alphanumeric).collect() };
    let labels = |it: &Condition| {
        let effect = subject.effect(it).name();
        [it.type_.as_str(), &it.status, &it.reason, effect].map(word)
    };

    let namespace = meta.namespace.clone().unwrap_or_default();
    let name = meta.name.clone().unwrap_or_default();
    let series = Series {
        uid: meta.uid.clone().unwrap_or_default(),
        home: home.to_owned(),
        conditions: all.iter().map(labels).collect(),
    };
    ((subject, namespace, name), series)
}

impl Collector for ConditionMetrics {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let help = "1 for each current condition of an XmppCluster or XmppBridge.";
        let mut family = encoder.encode_descriptor("condition", help, None, MetricType::Gauge)?;

        let all = self.0.lock();
        for ((subject, namespace, name), series) in all.iter() {
            for [kind, status, reason, effect] in &series.conditions {
                // Prometheus sets `namespace` to that of the operator.
                let labels = [
                    ("kind", subject.name()),
                    ("xmpp_namespace", namespace.as_str()),
                    ("name", name.as_str()),
                    ("type", kind.as_str()),
                    ("status", status.as_str()),
                    ("reason", reason.as_str()),
                    ("effect", effect.as_str()),
                ];
                ConstGauge::new(1_i64).encode(family.encode_family(&labels)?)?;
            }
        }
        Ok(())
    }
}
