//! The Secrets of a cluster: which ones are created once, and which ones are renewed.
//!
//! | Secret | Written | Contains |
//! |---|---|---|
//! | `<cluster>-internal-ca` | once | the CA of the peer and admin ports |
//! | `<cluster>-public-ca` | once, unless `tls.secretRef` is set | the CA of the certificate for bridges and clients |
//! | `<cluster>-node-certificates` | renewed after two thirds of 90 days | each member's internal certificate |
//! | `<cluster>-certificate` | likewise; with `tls.secretRef` it is a copy of the last good certificate there | the certificates for bridges and clients, see `served` and `rollover` |
//! | `<cluster>-backup-certificate` | likewise, if the resource has `backup` or `restoreFrom` | the certificate by which Jobs ask members for backups |
//! | `<cluster>-client-keys` | when one of them changes | a copy of the last good keys for `clients.token` and `clients.relays` |
//! | `<cluster>-user-record` | created with a field `usersFrom`, updated with each change of a user | the operator's record of users, see `users` |
//! | `<cluster>-restored-secrets` | during a restore, and deleted afterwards | how far lost Secrets are filled from the backup, see `restored` |
//! | `<cluster>-app-<name>` | once, except for its URLs and CA | the credentials of an application, see `applications` |
//! | `<cluster>-bridge-<name>` | once, unless the bridge has a `secretRef` | everything that a bridge needs to connect, in the form of servicebinding.io |
//!
//! A Secret that is written once is created and never applied, so that no mistake in reading can
//! overwrite it. A CA that cannot be read is an error, and never a reason to make another one.
//! Members read only these Secrets, not those that the resource names: a faulty or deleted Secret
//! of the administrator's disturbs no member. The content of a Secret is never logged.
//!
//! **There is no Secret with the sealing key**, by which members encrypt bridges' secrets. The
//! first member makes the key when the cluster is initialised, and hands it over to each member
//! that joins. A copy in a Secret would serve no purpose, and the loss of that Secret could make
//! the bridges' secrets unreadable. The operator records nothing but the cluster's id, and if that
//! record is lost, the members' volumes restore it.

use std::collections::BTreeMap;

use aws_lc_rs::rand::{SecureRandom as _, SystemRandom};
use jiff::Timestamp;
use k8s_openapi::ByteString;
use k8s_openapi::api::core::v1::Secret;
use kube::api::ObjectMeta;
use xmpp_net::identity::{PeerIdentity, Role};
use xmpp_net::issue::{Authority, Facts, Pair};
use xmpp_net::secret::new_secret;
use xmpp_net::tls::Caller;

use crate::api::Object;
use crate::model::cluster::Cluster;
use crate::model::names::BRIDGE;

/// Content of a Secret.
pub type Data = BTreeMap<String, Vec<u8>>;

/// Validity of a CA. It is longer than the life of a cluster's hardware, as a CA can be replaced
/// only by hand.
const CA_DAYS: i64 = 3650;
/// Validity of all other certificates. The operator renews them after two thirds, so members can do
/// without it for a month.
const LEAF_DAYS: i64 = 90;
/// Validity of the operator's own certificate, which is made anew in each reconciliation. Today
/// counts as the first day, however little is left of it.
const CALLER_DAYS: i64 = 2;

/// Why keys or certificates are not available.
#[derive(Debug, thiserror::Error)]
pub enum KeyError {
    /// A CA is damaged. Another one would be no help: members would refuse each other.
    #[error(
        "Secret {0}: does not contain a valid CA (ca.crt, ca.key): restore the Secret. To create a new CA instead, delete the \
         Secret"
    )]
    Damaged(String),
    /// A certificate cannot be made.
    #[error("cannot create a certificate: {0}")]
    Issue(#[from] rcgen::Error),
    /// The operator cannot use its own certificate.
    #[error("the operator's certificate cannot be used: {0}")]
    Tls(#[from] rustls::Error),
    /// The system gave no random numbers.
    #[error("the system's random number generator failed")]
    Random,
}

/// The certificate authorities of a cluster.
#[derive(Debug)]
pub struct Keyring {
    internal: Authority,
    public: Option<Authority>,
    /// The internal CAs in the members' Secret, in PEM.
    members_trust: String,
    /// Empty until the members have been asked.
    pub(crate) fleet: Fleet,
}

/// Secrets that are written once and do not exist yet: they are to be created, never applied.
///
/// # Errors
/// [`KeyError`].
pub fn missing(
    cluster: &Cluster,
    secrets: &Secrets,
    now: Timestamp,
) -> Result<Vec<Object>, KeyError> {
    let mut made = Vec::new();
    let names = &cluster.names;
    let mut trust = trust(cluster, secrets);
    let mut authorities = vec![(names.internal_ca(), "internal")];
    if cluster.spec.tls_secret().is_none() {
        authorities.push((names.public_ca(), "public"));
    }
    for (name, kind) in authorities {
        if !secrets.own.contains_key(&name) {
            let title = format!("{} {kind} CA", names.cluster);
            let pair = Authority::create(&title, now, CA_DAYS)?;
            let data = pair_data(&pair, "ca.crt", "ca.key");
            made.push(secret(cluster.retained_meta(&name), "Opaque", &data));
            if kind == "public" {
                // Pods of bridges mount their Secret as soon as it is there.
                trust = trust.or(Some(pair.certificate));
            }
        }
    }
    if cluster.spec.manages_users() && !secrets.own.contains_key(&names.user_record()) {
        made.push(users::new_record(cluster)?);
    }
    for bridge in &cluster.spec.bridges {
        let name = names.bridge(&bridge.name);
        if bridge.secret_ref.is_none() && !secrets.own.contains_key(&name) {
            let mut data = binding(cluster, &bridge.name, trust.as_deref());
            let new = new_secret().map_err(|_| KeyError::Random)?;
            data.insert("secret".to_owned(), new.expose().into());
            made.push(bridge_secret(cluster, &bridge.name, &data));
        }
    }
    for asked in &cluster.spec.applications {
        if !secrets.own.contains_key(&names.application(&asked.name)) {
            let trust = application_trust(cluster, secrets, trust.as_deref());
            made.push(applications::generated(cluster, asked, trust.as_deref())?);
        }
    }
    Ok(made)
}

impl Keyring {
    /// Reads the authorities, whose Secrets must exist.
    ///
    /// # Errors
    /// [`KeyError::Damaged`].
    pub fn load(cluster: &Cluster, secrets: &Secrets) -> Result<Self, KeyError> {
        let load = |name: String| {
            let found = secrets.own.get(&name);
            let pair = found.and_then(|data| {
                Some(Pair {
                    certificate: text(data, "ca.crt")?.to_owned(),
                    key: text(data, "ca.key")?.to_owned(),
                })
            });
            let loaded = pair.and_then(|pair| Authority::load(&pair).ok());
            loaded.ok_or(KeyError::Damaged(name))
        };
        let public = match cluster.spec.tls_secret() {
            Some(_) => None,
            None if restored::awaits_ca(cluster, secrets) => None,
            None => Some(load(cluster.names.public_ca())?),
        };
        let of_members = secrets.own.get(&cluster.names.node_certificates());
        // Damaged text must not stay in `ca.crt`, where members would fail to load it.
        let members_trust = of_members.and_then(|it| text(it, "ca.crt"));
        let members_trust = members_trust.filter(|it| Facts::read(it).is_some());
        Ok(Self {
            members_trust: members_trust.unwrap_or_default().to_owned(),
            fleet: Fleet::default(),
            internal: load(cluster.names.internal_ca())?,
            public,
        })
    }

    /// The operator's identity towards members, for one reconciliation.
    ///
    /// # Errors
    /// [`KeyError::Issue`], [`KeyError::Tls`].
    pub fn caller(&self, now: Timestamp) -> Result<Caller, KeyError> {
        let pair = self.caller_pair(now)?;
        Ok(Caller::new(&pair, &self.internal_cas())?)
    }

    fn caller_pair(&self, now: Timestamp) -> Result<Pair, KeyError> {
        let operator = PeerIdentity {
            role: Role::Operator,
            name: "operator".to_owned(),
        };
        Ok(self.internal.issue_role(&operator, now, CALLER_DAYS)?)
    }

    /// Secrets that are to be applied: with certificates that are missing, due for renewal or of
    /// another CA, or with changed details for bridges. Certificates that are still good are
    /// kept byte for byte.
    ///
    /// # Errors
    /// [`KeyError::Issue`].
    pub fn renewed(
        &self,
        cluster: &Cluster,
        secrets: &Secrets,
        now: Timestamp,
    ) -> Result<Vec<Object>, KeyError> {
        let mut written = Vec::new();
        let names = &cluster.names;
        let node_data = self.node_certificates(cluster, secrets, now)?;
        if secrets.own.get(&names.node_certificates()) != Some(&node_data) {
            let meta = cluster.owned_meta(&names.node_certificates());
            written.push(secret(meta, "Opaque", &node_data));
        }
        if cluster.spec.uses_backups() {
            written.extend(self.backup_certificate(cluster, secrets, &node_data, now)?);
        }
        written.extend(browsers::client_keys_secret(cluster, secrets));
        let data = self.served(cluster, secrets, now)?;
        if !data.is_empty() && secrets.own.get(&names.certificate()) != Some(&data) {
            let meta = cluster.owned_meta(&names.certificate());
            written.push(secret(meta, "kubernetes.io/tls", &data));
        }
        for bridge in &cluster.spec.bridges {
            let Some(found) = secrets.own.get(&names.bridge(&bridge.name)) else {
                continue;
            };
            let desired = binding(cluster, &bridge.name, trust(cluster, secrets).as_deref());
            let same = desired
                .iter()
                .all(|(key, value)| found.get(key) == Some(value));
            if !same && bridge.secret_ref.is_none() {
                // The key `secret` is left out: it was written at creation, under another field
                // manager, and stays.
                written.push(bridge_secret(cluster, &bridge.name, &desired));
            }
        }
        Ok(written)
    }
}

/// Everything that a bridge needs to connect, except its secret.
pub(crate) fn binding(cluster: &Cluster, bridge: &str, trust: Option<&str>) -> Data {
    let mut data: Data = [
        ("type", "xmpp-component"),
        ("provider", "xmpp-operator"),
        ("name", bridge),
        ("domain", &cluster.spec.domain),
        ("srv", &cluster.names.srv()),
    ]
    .into_iter()
    .map(|(key, value)| (key.to_owned(), value.as_bytes().to_vec()))
    .collect();
    if let Some(trust) = trust {
        data.insert("ca.crt".to_owned(), trust.as_bytes().to_vec());
    }
    data
}

fn bridge_secret(cluster: &Cluster, bridge: &str, data: &Data) -> Object {
    // Bridges outside Kubernetes have a copy, which must still be right if the resource is created
    // anew.
    let mut meta = cluster.retained_meta(&cluster.names.bridge(bridge));
    let labels = meta.labels.get_or_insert_default();
    labels.insert(BRIDGE.to_owned(), bridge.to_owned());
    secret(meta, "servicebinding.io/xmpp-component", data)
}

fn secret(metadata: ObjectMeta, type_: &str, data: &Data) -> Object {
    let mut bytes = BTreeMap::new();
    for (key, value) in data {
        bytes.insert(key.clone(), ByteString(value.clone()));
    }

    Object::new(&Secret {
        metadata,
        type_: Some(type_.to_owned()),
        data: Some(bytes),
        ..Default::default()
    })
}

fn pair_data(pair: &Pair, certificate: &str, key: &str) -> Data {
    Data::from([
        (
            certificate.to_owned(),
            pair.certificate.clone().into_bytes(),
        ),
        (key.to_owned(), pair.key.clone().into_bytes()),
    ])
}

fn text<'a>(data: &'a Data, key: &str) -> Option<&'a str> {
    std::str::from_utf8(data.get(key)?).ok()
}

/// PEM as UTF-8, which a ConfigMap needs. Of a file in another encoding, the characters of ASCII
/// remain, and with them all blocks.
fn pem_text(bytes: &[u8]) -> String {
    match str::from_utf8(bytes) {
        Ok(text) if !text.contains('\0') => text.to_owned(),
        _ => {
            let ascii = bytes.iter().filter(|byte| matches!(byte, 1..0x80));
            ascii.copied().map(char::from).collect()
        }
    }
}

fn is_good(certificate: &[u8], now: Timestamp) -> bool {
    let facts = Facts::read(certificate);
    facts.is_some_and(|facts| !facts.is_due(now) && now >= facts.not_before)
}

/// A new id for a cluster, of 16 hexadecimal digits.
///
/// # Errors
/// [`KeyError::Random`].
pub fn cluster_id() -> Result<String, KeyError> {
    let mut bytes = [0; 8];
    SystemRandom::new()
        .fill(&mut bytes)
        .map_err(|_| KeyError::Random)?;
    Ok(format!("{:016x}", u64::from_be_bytes(bytes)))
}

pub(crate) mod applications;
mod backups;
mod browsers;
mod cas;
mod chain;
mod fleet;
mod given;
mod internal;
pub mod jitsi_chart;
pub(crate) mod restored;
mod rollover;
mod secrets;
mod served;
mod survey;
#[cfg(test)]
mod tests;
mod users;

pub(crate) use self::browsers::content;
pub use self::browsers::{ClientKeys, client_keys, relay_file, token_file};
pub use self::cas::{Ca, Cas, ca_problem, cas, read_ca};
pub(crate) use self::fleet::{Fleet, Loaded};
pub(crate) use self::given::interpretations;
pub use self::given::{
    NOT_ISSUED, UNREADABLE, certificate_problem, desired_secret, domain_certificate, is_other_ca,
    secret_name,
};
pub use self::rollover::trust;
pub(crate) use self::rollover::{Rollover, application_trust, bridge_trust};
pub use self::secrets::Secrets;
pub(crate) use self::secrets::{data_of, set_key};
pub use self::survey::Survey;
pub(crate) use self::users::StoredUsers;
pub use self::users::{DesiredUsers, desired_users, needs_user_record, record_secret, user_record};
