//! Gives the operator access to the Secrets of a selected namespace while that has `XmppBridge`s.
//!
//! RBAC cannot select namespaces by labels. So the operator may bind one ClusterRole, and an
//! admission policy of the chart confines that to the selected namespaces.

use std::collections::BTreeMap;
use std::pin::pin;
use std::sync::Arc;

use futures::{FutureExt as _, StreamExt as _};
use k8s_openapi::Resource as _;
use k8s_openapi::api::core::v1::Namespace;
use k8s_openapi::api::rbac::v1::{ClusterRole, RoleBinding, RoleRef, Subject};
use kube::api::ObjectMeta;
use kube::runtime::WatchStreamExt as _;
use kube::runtime::reflector::{ObjectRef, Store, store};
use kube::runtime::watcher::watcher;
use kube::{Api, Client, ResourceExt as _};
use tokio::task::JoinHandle;
use tokio::time::sleep;
use tracing::warn;

use super::{Changes, named, paced, watch_secrets};
use crate::api::{Access, BridgeScope, NewEvent, Object};
use crate::controller::{WAITING_INTERVAL, metadata_api};
use crate::crd::XmppBridge;
use crate::model::names::MANAGER;

/// The ClusterRole that the operator binds to its own ServiceAccount.
pub struct BridgeRole {
    /// Name of the ClusterRole, and of each RoleBinding.
    pub name: String,
    /// Name of the ServiceAccount.
    pub account: String,
    /// Namespace of the ServiceAccount.
    pub namespace: String,
    /// The owner's labels for each RoleBinding.
    pub labels: BTreeMap<String, String>,
}

/// Keeps a RoleBinding and a watch of Secrets in each namespace that needs them.
pub(super) struct Binder {
    pub(super) client: Client,
    pub(super) access: Access,
    pub(super) scope: BridgeScope,
    pub(super) role: BridgeRole,
    pub(super) bridges: Store<XmppBridge>,
    pub(super) namespaces: Store<Namespace>,
    pub(super) changes: Changes,
}

/// The `XmppBridge`s of each selected namespace that has any.
type Served = BTreeMap<String, Vec<Arc<XmppBridge>>>;

impl Binder {
    pub(super) async fn run(self) {
        // With empty caches, all RoleBindings would look unused. Waiting fails only if the watch
        // that fills a cache has ended, and these watches run as long as the operator.
        let _ = self.bridges.wait_until_ready().await;
        let _ = self.namespaces.wait_until_ready().await;

        let (bindings, writer) = store();
        let api = Api::<RoleBinding>::all(self.client.clone());
        let mut events = pin!(paced(watcher(api, named(&self.role.name))).reflect(writer));
        let mut changes = self.changes.subscribe();
        let mut watches = BTreeMap::new();
        loop {
            tokio::select! {
                event = events.next() => {
                    if let Some(Err(error)) = event {
                        warn!(%error, "cannot watch the operator's RoleBindings");
                    }
                }
                _ = changes.recv() => {}
                () = sleep(WAITING_INTERVAL) => {}
            }

            // One round serves all changes so far.
            while let Some(Some(_)) = events.next().now_or_never() {}
            changes = changes.resubscribe();

            if bindings.wait_until_ready().now_or_never().is_some() {
                let served = self.served();
                self.unbind(&served, &bindings).await;
                self.bind(&served, &bindings).await;
                self.watch(&served, &mut watches);
            }
        }
    }

    fn served(&self) -> Served {
        let mut served = Served::new();
        for bridge in self.bridges.state() {
            let namespace = bridge.key().0.to_owned();
            served.entry(namespace).or_default().push(bridge);
        }

        served.retain(|name, _| {
            self.namespaces
                .get(&ObjectRef::new(name))
                .is_some_and(|it| {
                    it.metadata.deletion_timestamp.is_none()
                        && self.scope.includes(name, it.labels())
                })
        });
        served
    }

    /// Deletes the RoleBindings that are not needed, or are for a former ServiceAccount.
    async fn unbind(&self, served: &Served, bindings: &Store<RoleBinding>) {
        for found in bindings.state() {
            let namespace = found.namespace().unwrap_or_default();
            let is_own = found
                .subjects
                .as_ref()
                .is_some_and(|it| it.contains(&self.role.subject()));
            if is_own && served.contains_key(&namespace) {
                continue;
            }

            let uid = found.uid().unwrap_or_default();
            let deleted = self
                .access
                .delete(RoleBinding::KIND, &namespace, &self.role.name, &uid)
                .await;
            if let Some(error) = deleted.err().filter(|it| !it.is_race()) {
                warn!(namespace, %error, "cannot give up the access to Secrets");
            }
        }
    }

    async fn bind(&self, served: &Served, bindings: &Store<RoleBinding>) {
        for (namespace, bridges) in served {
            if bindings
                .get(&ObjectRef::new(&self.role.name).within(namespace))
                .is_some()
            {
                continue;
            }
            let created = self.access.create(&self.role.binding(namespace)).await;
            let Some(error) = created.err().filter(|it| !it.is_race()) else {
                continue;
            };

            warn!(namespace, %error, "cannot get access to the Secrets of XmppBridges");
            if let Some(bridge) = bridges.first() {
                let event = NewEvent {
                    warning: true,
                    reason: "RoleNotBound".to_owned(),
                    subject: String::new(),
                    note: error.to_string(),
                };
                self.access.publish(&**bridge, event).await;
            }
        }
    }

    /// A watch that has started triggers a reconciliation, which can then read the Secrets.
    fn watch(&self, served: &Served, watches: &mut BTreeMap<String, JoinHandle<()>>) {
        watches.retain(|namespace, task| {
            let is_served = served.contains_key(namespace);
            if !is_served {
                task.abort();
            }
            is_served
        });

        for namespace in served.keys() {
            watches.entry(namespace.clone()).or_insert_with(|| {
                let api = metadata_api(&self.client, Some(namespace));
                tokio::spawn(watch_secrets(
                    api,
                    self.bridges.clone(),
                    self.changes.clone(),
                ))
            });
        }
    }
}

impl BridgeRole {
    fn binding(&self, namespace: &str) -> Object {
        let mut labels = self.labels.clone();
        labels.insert(
            "app.kubernetes.io/managed-by".to_owned(),
            MANAGER.to_owned(),
        );

        Object::new(&RoleBinding {
            metadata: ObjectMeta {
                name: Some(self.name.clone()),
                namespace: Some(namespace.to_owned()),
                labels: Some(labels),
                ..ObjectMeta::default()
            },
            role_ref: RoleRef {
                kind: ClusterRole::KIND.to_owned(),
                name: self.name.clone(),
                ..RoleRef::default()
            },
            subjects: Some(vec![self.subject()]),
        })
    }

    fn subject(&self) -> Subject {
        Subject {
            api_group: None,
            kind: "ServiceAccount".to_owned(),
            name: self.account.clone(),
            namespace: Some(self.namespace.clone()),
        }
    }
}
