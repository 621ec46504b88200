//! The Secret of an `XmppBridge`, in the form of servicebinding.io. Pure, but for a new secret.
//!
//! With a `secretRef`, its key `secret` is a copy, so that a pod mounts the same Secret either way.
//! The generated value is set aside for the grace period, and a revert restores it.

use std::collections::BTreeMap;

use jiff::Timestamp;
use k8s_openapi::ByteString;
use k8s_openapi::api::core::v1::Secret;
use kube::api::ObjectMeta;
use kube::{Resource as _, ResourceExt as _};
use xmpp_net::secret::new_secret;
use xmpp_node_api::shell::word;

use super::template::merge_metadata;
use crate::api::Object;
use crate::crd::{DeletionPolicy, XmppBridge};
use crate::keyring::{self, Data, KeyError, Secrets};
use crate::model::cluster::Cluster;
use crate::model::grace::Grace;
use crate::model::names::{self, MANAGER, NOT_PRUNED, XMPP_BRIDGE};

/// What the Secret of an `XmppBridge` is built from.
pub struct Binding<'a> {
    /// The resource.
    pub bridge: &'a XmppBridge,
    /// The bridge's Secret, if that exists.
    pub found: Option<&'a Object>,
    /// The content of the Secret in its `secretRef`, if that exists and has the label.
    pub given: Option<Data>,
    /// The secret that moves here from `spec.bridges`, or from a restored backup.
    pub moved: Option<Vec<u8>>,
}

impl Binding<'_> {
    /// The Secret, and the interpretations of the bridge's secret.
    ///
    /// # Errors
    /// A message that names the field, its problem and the remedy.
    pub fn build(
        &self,
        cluster: &Cluster,
        secrets: &Secrets,
        now: Timestamp,
    ) -> Result<(Object, Vec<String>), String> {
        let (_, name) = self.bridge.key();
        let mut data = keyring::binding(cluster, name, keyring::trust(cluster, secrets).as_deref());
        // A certificate of the same CA may come without `ca.crt`, and the bridge still needs it.
        if !data.contains_key(CA) {
            let kept = self.held(CA);
            let kept = kept.filter(|ca| !keyring::is_other_ca(cluster, secrets, ca, now));
            data.extend(kept.map(|ca| (CA.to_owned(), ca)));
        }

        let mut secret = Secret {
            metadata: self.metadata(),
            type_: Some("servicebinding.io/xmpp-component".to_owned()),
            ..Secret::default()
        };

        let copied_since = self.found.and_then(|it| it.annotation(COPIED_SINCE));
        let own = self.held(copied_since.map_or(SECRET, |_| SET_ASIDE));
        let own = self.moved.clone().or(own);
        let value = match (self.given_value()?, own) {
            (Some(given), own) => {
                let since = copied_since.and_then(|it| it.parse().ok()).unwrap_or(now);
                let own = own.filter(|_| !Grace::of(&cluster.spec).has_ended(since, now));
                data.extend(own.map(|it| (SET_ASIDE.to_owned(), it)));
                secret
                    .annotations_mut()
                    .insert(COPIED_SINCE.to_owned(), format!("{since:.0}"));
                given
            }
            (None, Some(own)) => own,
            (None, None) => {
                let new = new_secret().map_err(|_| KeyError::Random.to_string())?;
                new.expose().into()
            }
        };
        data.insert(SECRET.to_owned(), value);
        let interpretations =
            keyring::interpretations(&format!("Secret {}", secret.name_any()), &data, SECRET)?;

        let data = data
            .into_iter()
            .map(|(key, value)| (key, ByteString(value)));
        secret.data = Some(data.collect());

        let template = self.bridge.spec.secret_template.as_ref();
        let template = template.and_then(|it| it.metadata.as_ref());
        merge_metadata(&mut secret.metadata, template, "secretTemplate")
            .map_err(|error| error.to_string())?;
        super::metadata::add_common(cluster, &mut secret.metadata);
        Ok((Object::new(&secret), interpretations))
    }

    fn held(&self, key: &str) -> Option<Vec<u8>> {
        Some(self.found?.secret_data()?.get(key)?.0.clone())
    }

    fn given_value(&self) -> Result<Option<Vec<u8>>, String> {
        let Some(given) = &self.bridge.spec.secret_ref else {
            return Ok(None);
        };

        let at = format!("secretRef: Secret {}", given.name);
        let (namespace, name) = self.bridge.key();
        let Some(data) = &self.given else {
            return Err(format!(
                "{at} does not exist, or is not labelled for this bridge: create it, and run \
                 `kubectl label secret -n {namespace} {} {XMPP_BRIDGE}={name}`",
                word(&given.name),
                name = word(name)
            ));
        };

        let key = given.key.as_deref().unwrap_or(SECRET);
        keyring::interpretations(&at, data, key)?;
        Ok(data.get(key).cloned())
    }

    fn metadata(&self) -> ObjectMeta {
        let (namespace, name) = self.bridge.key();
        let owned = |(key, value): (&str, &str)| (key.to_owned(), value.to_owned());
        let labels = [
            ("app.kubernetes.io/name", "xmpp-bridge"),
            ("app.kubernetes.io/managed-by", MANAGER),
            (XMPP_BRIDGE, name),
        ];
        let owner = match self.bridge.spec.deletion_policy {
            DeletionPolicy::Retain => None,
            DeletionPolicy::Delete => self.bridge.owner_ref(&()),
        };

        ObjectMeta {
            name: Some(names::binding(name)),
            namespace: Some(namespace.to_owned()),
            // With the id, a write cannot bring back a Secret that has just been deleted.
            uid: self.found.and_then(|it| it.meta().uid.clone()),
            labels: Some(labels.map(owned).into()),
            annotations: Some(BTreeMap::from([owned(NOT_PRUNED)])),
            owner_references: owner.map(|it| vec![it]),
            ..ObjectMeta::default()
        }
    }
}

const CA: &str = "ca.crt";
const SECRET: &str = "secret";
/// Key of the generated secret while `secret` is a copy.
const SET_ASIDE: &str = "generated-secret";
/// Annotation: since when `secret` has been a copy.
const COPIED_SINCE: &str = "xmppcluster.dev/copied-since";
