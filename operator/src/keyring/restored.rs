//! The Secret `<cluster>-restored-secrets`, which tracks how generated Secrets are filled from a
//! restore. Pure, but for new keys.
//!
//! It is created only if a cluster with `restoreFrom` has lost its record or all its Secrets. At
//! any other time, a missing Secret was deleted in order to rotate it, and gets a new value.

use std::collections::{BTreeMap, BTreeSet};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use jiff::Timestamp;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use xmpp_net::issue::{Authority, Facts, Pair};
use xmpp_node_api::admin::{Certificate, Secret};

use super::{Data, KeyError, LEAF_DAYS, Secrets, is_good, pair_data, secret};
use crate::api::{Object, to_json};
use crate::model::cluster::Cluster;
use crate::model::names::{APPLICATION, BRIDGE};

/// The content of the Secret.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) enum Stage {
    Awaited(Awaited),
    Filled(Filled),
}

/// No Secret for bridges, applications or clients is generated until the cluster has data.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Awaited {
    /// The Secrets that were not lost. They are never filled, even if they are deleted meanwhile.
    pub(crate) survivors: BTreeSet<String>,
    /// The ID of the cluster that had run before. If it returns, nothing was restored.
    pub(crate) former_id: Option<String>,
}

/// The Secrets in the cluster's namespace exist.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Filled {
    /// Since when the Secrets exist, in Unix seconds.
    pub(crate) since: i64,
    /// Why the cluster has a new CA, if it has.
    pub(crate) new_ca: Option<String>,
    /// The serial number of the [`placeholder`], while a member may still present it.
    pub(crate) placeholder: Option<String>,
    /// The first member may still have the CA's key.
    pub(crate) member_has_ca: bool,
    /// The secrets that wait for their `XmppBridge`s, by the name of the bridge.
    pub(crate) unclaimed: BTreeMap<String, Unclaimed>,
}

/// The restored secret of a bridge that a namespace holds.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Unclaimed {
    pub(crate) namespace: String,
    pub(crate) secret: Secret,
}

impl Stage {
    pub(crate) fn read(cluster: &Cluster, secrets: &Secrets) -> Option<Self> {
        let data = secrets.own.get(&cluster.names.restored_secrets())?;
        serde_json::from_slice(data.get(KEY)?).ok()
    }

    /// The Secret outlasts the resource, which its owner may recreate after a failed restore.
    pub(crate) fn secret(&self, cluster: &Cluster) -> Object {
        let meta = cluster.retained_meta(&cluster.names.restored_secrets());
        let data = Data::from([(KEY.to_owned(), to_json(self).to_string().into_bytes())]);
        secret(meta, "Opaque", &data)
    }

    /// The merge patch that gives the Secret this content.
    pub(crate) fn patch(&self) -> Value {
        json!({ "data": { KEY: STANDARD.encode(to_json(self).to_string()) } })
    }
}

/// Whether missing Secrets wait for a restore.
pub(crate) fn is_awaited(cluster: &Cluster, secrets: &Secrets) -> bool {
    matches!(Stage::read(cluster, secrets), Some(Stage::Awaited(_)))
}

/// Whether the CA for bridges and clients is among the Secrets that wait for a restore.
pub(crate) fn awaits_ca(cluster: &Cluster, secrets: &Secrets) -> bool {
    cluster.spec.tls_secret().is_none()
        && !secrets.own.contains_key(&cluster.names.public_ca())
        && is_awaited(cluster, secrets)
}

/// Whether a backup can have the content of this generated Secret.
pub(crate) fn is_restorable(cluster: &Cluster, secret: &Object) -> bool {
    secret.name() == cluster.names.public_ca()
        || secret.label(BRIDGE).is_some()
        || secret.label(APPLICATION).is_some()
}

/// A certificate that lets members start before the CA is restored. Its issuer is discarded, so
/// nobody can come to trust it.
pub(super) fn placeholder(
    cluster: &Cluster,
    secrets: &Secrets,
    now: Timestamp,
) -> Result<Data, KeyError> {
    let found = secrets.own.get(&cluster.names.certificate());
    let is_usable = |data: &&Data| data.get("tls.crt").is_some_and(|it| is_good(it, now));
    if let Some(found) = found.filter(is_usable) {
        return Ok(found.clone());
    }

    let issuer = Authority::create("placeholder during a restore", now, LEAF_DAYS)?;
    let names = cluster.spec.certificate_names();
    let pair = Authority::load(&issuer)?.issue_server(&names, &[], now, LEAF_DAYS)?;
    Ok(pair_data(&pair, "tls.crt", "tls.key"))
}

/// The serial number of the members' certificate, if that is the [`placeholder`].
pub(crate) fn placeholder_serial(cluster: &Cluster, secrets: &Secrets) -> Option<String> {
    let found = secrets.own.get(&cluster.names.certificate())?;
    if cluster.spec.tls_secret().is_some() || found.contains_key("ca.crt") {
        return None;
    }
    Some(Facts::read(found.get("tls.crt")?)?.serial)
}

/// The Secret with the CA of a backup, or why there is none.
pub(crate) fn ca_secret(
    cluster: &Cluster,
    ca: Option<&Certificate>,
    now: Timestamp,
) -> Result<Object, &'static str> {
    let ca = ca.ok_or("the first member has no CA from the backup")?;
    let pair = Pair {
        certificate: ca.chain.clone(),
        key: ca.key.expose().to_owned(),
    };

    let facts = Facts::read(&pair.certificate).filter(|_| Authority::load(&pair).is_ok());
    let facts = facts.ok_or("the CA in the backup cannot be read")?;
    if facts.not_after <= now {
        return Err("the CA in the backup has expired");
    }

    let meta = cluster.retained_meta(&cluster.names.public_ca());
    Ok(secret(
        meta,
        "Opaque",
        &pair_data(&pair, "ca.crt", "ca.key"),
    ))
}

const KEY: &str = "state";
