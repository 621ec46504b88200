//! Reads one cluster for all commands: the resource, its objects, and the status that each member
//! reports.
//!
//! The result has the operator's own types [`Observed`] and [`View`], but contains no Secrets.
//! `unseen` lists everything that could not be read.

use std::collections::BTreeMap;

use futures::future::join_all;
use jiff::Timestamp;
use k8s_openapi::api::events::v1::Event;
use xmpp_node_api::status::NodeStatus;

use super::access::Access;
use super::failure::Failure;
use crate::api::seen_event;
use crate::crd::{Gap, XmppCluster};
use crate::members::view::{View, judge};
use crate::model::cluster::{Cluster, Settings};
use crate::observe::Observed;
use crate::plan::copies;
use crate::plan::origin::origin;

/// One cluster, as far as the plugin's user may see it.
pub(super) struct Picture {
    pub(super) resource: XmppCluster,
    pub(super) cluster: Cluster,
    pub(super) observed: Observed,
    pub(super) events: Vec<Event>,
    /// The status of each running member by the name of its pod, or why there is none.
    pub(super) members: BTreeMap<String, Result<NodeStatus, Failure>>,
    /// Requests that failed, so that their objects are missing here.
    pub(super) unseen: Vec<Failure>,
    pub(super) now: Timestamp,
}

impl Picture {
    /// Reads the cluster of that name. The name may be left out if the namespace has only one
    /// cluster.
    pub(super) async fn fetch(access: &Access, name: Option<&str>) -> Result<Self, Failure> {
        let mut resource = access.cluster(name).await?;
        resource.status = resource.status.filter(|status| !status.is_placeholder());
        let cluster = Cluster::new(&resource, &unknown_settings());
        let names = &cluster.names;
        let labels = names.selector_text();
        let record = names.record();
        let (pods, set, record, claims, events) = tokio::join!(
            access.pods(&labels),
            access.find("StatefulSet", names.cluster()),
            access.find("ConfigMap", &record),
            access.list("PersistentVolumeClaim", &labels),
            access.events(),
        );
        let mut unseen = Vec::from_iter(resource.spec.gap.as_ref().map(missing_fields));
        let mut observed = Observed {
            pods: seen(pods, &mut unseen)?,
            claims: seen(claims, &mut unseen)?,
            ..Observed::default()
        };
        let found = [("StatefulSet", set), ("ConfigMap", record)];
        for (kind, found) in found {
            if let Some(object) = seen(found, &mut unseen)? {
                let key = (kind.to_owned(), object.name().to_owned());
                observed.objects.insert(key, object);
            }
        }
        let now = Timestamp::now();
        let events = seen(events, &mut unseen)?;
        observed.explain(&cluster, now, |kind, name| {
            let about = events.iter().filter(|event| {
                let about = event.regarding.as_ref();
                about.is_some_and(|about| {
                    about.kind.as_deref() == Some(kind) && about.name.as_deref() == Some(name)
                })
            });
            about.cloned().filter_map(seen_event).collect()
        });
        let ask = async |(pod, _): (String, String)| {
            let status = access.ask::<NodeStatus>(&pod, &["status"]).await;
            (pod, status)
        };
        let members = join_all(observed.addresses().into_iter().map(ask)).await;
        let members: BTreeMap<_, _> = members.into_iter().collect();
        let mut told = false;
        for closed in members.values().filter_map(closed) {
            // A missing permission affects all members alike, and is reported once.
            if !(told && closed.is_forbidden()) {
                unseen.push(closed.clone());
            }
            told |= closed.is_forbidden();
        }

        let cluster = cluster.with_origin(origin(&resource, &cluster, &observed));
        Ok(Self {
            resource,
            cluster,
            observed,
            events,
            members,
            unseen,
            now,
        })
    }

    /// The operator's view of the cluster. A member that could not be asked for lack of permission
    /// does not count as silent.
    pub(super) fn view(&self) -> View {
        let answers = self.members.iter().map(|(pod, answer)| {
            let answer = answer.clone().map_err(|failure| failure.message);
            (pod.clone(), answer)
        });
        let answers = answers.collect();
        let mut view = judge(&self.cluster, &self.observed, &answers, self.now);
        view.copy_waits = copies::obstacle(&self.cluster, &self.observed, &view);
        for pod in &mut view.pods {
            let silent = pod
                .diagnosis
                .as_ref()
                .is_some_and(|diagnosis| diagnosis.reason == "NotAnswering");
            let not_asked = self.members.get(&pod.name).and_then(closed).is_some();
            if silent && not_asked {
                pod.diagnosis = None;
            }
        }
        view
    }

    /// `XmppCluster xmpp in namespace calls`.
    pub(super) fn title(&self) -> String {
        let names = &self.cluster.names;
        format!(
            "XmppCluster {} in namespace {}",
            names.cluster, names.namespace
        )
    }

    /// A condition of the resource: status, reason and message.
    pub(super) fn condition(&self, kind: &str) -> Option<(&str, &str, &str)> {
        let mut all = self
            .resource
            .status
            .iter()
            .flat_map(|status| &status.conditions);
        let found = all.find(|one| one.type_ == kind)?;
        Some((&found.status, &found.reason, &found.message))
    }
}

/// The operator may be of another release, so its conditions need not mention these fields.
fn missing_fields(gap: &Gap) -> Failure {
    let fix = if gap.reason == Gap::PRUNED {
        "an older CRD has pruned these fields: install the newer one, and apply the manifest again"
    } else {
        "use the plugin and the operator of the release that has installed the CRD"
    };
    Failure::refused(gap.fields.clone(), fix)
}

/// Takes the result of a request. A failure is noted in `unseen`, unless the API server does not
/// answer at all.
fn seen<T: Default>(found: Result<T, Failure>, unseen: &mut Vec<Failure>) -> Result<T, Failure> {
    match found {
        Err(failure) if failure.is_unreachable() => Err(failure),
        Err(failure) => {
            unseen.push(failure);
            Ok(T::default())
        }
        Ok(found) => Ok(found),
    }
}

/// Why a member could not be asked, if the cause is not the member itself.
fn closed(said: &Result<NodeStatus, Failure>) -> Option<&Failure> {
    said.as_ref()
        .err()
        .filter(|failure| failure.is_of_the_way())
}

/// The operator's settings, which the plugin does not know. None of its commands depends on them.
pub(super) fn unknown_settings() -> Settings {
    Settings {
        image: String::new(),
        zone: "cluster.local".to_owned(),
        namespace: String::new(),
        assigns_users: false,
        proxy_image: None,
        reads_nodes: false,
        operator: String::new(),
    }
}
