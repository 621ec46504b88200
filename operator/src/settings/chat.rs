//! Turns `spec.chat`, with the Secrets that it names, into requests to the leader. Pure.
//!
//! All of it is checked before anything is sent. Messages name field, Secret and key, and never the
//! content of a Secret.

mod store;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use xmpp_node_api::admin::{Chat, Request, Upload, UploadBucket};
use xmpp_node_api::status::StoreBackend;
use xmpp_rules::file_retention::FOLLOW_ARCHIVE;
use xmpp_rules::switch::Switch;

pub use self::store::{lasting_store_problem, store_condition};
use super::sources::{self, value};
use crate::api::quantity;
use crate::build::Destinations;
use crate::crd::{ChatSpec, PostgresqlSpec, S3Spec, UploadSpec, XmppClusterSpec};
use crate::keyring::Secrets;
use crate::model::Problem;

/// The smallest volume that has space for a store, in bytes.
const MIN_VOLUME_BYTES: u64 = 512 << 20;
/// The most ports, and the most namespaces, of former databases and buckets that stay open.
const MAX_FORMER_ENDPOINTS: usize = 8;

/// The requests for `spec.chat`. Both may be repeated.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Desired {
    /// The request that puts the store into `backend`.
    pub database: Request,
    /// The database.
    pub backend: StoreBackend,
    /// The services.
    pub chat: Chat,
}

/// What the operator has noted of chat in the record of the cluster. It has no secrets.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Record {
    /// The operator has switched chat on, and so switches it off when the field goes.
    pub is_on: bool,
    /// The operator has set the push timeout, and so restores the default when the field goes.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub has_push_timeout: bool,
    /// The operator has set the web client and the name of the organisation.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub has_web_client: bool,
    /// The operator has set the publish-subscribe service.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub has_pubsub: bool,
    /// The retention of files in the spec, when the operator last applied it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub file_days: Option<u32>,
    /// The rooms whose retention the operator has set.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub rooms: BTreeSet<String>,
    /// The rooms that the operator has made read-only.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub read_only_rooms: BTreeSet<String>,
    /// The rooms in which the operator has allowed reactions while they are read-only.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub read_only_reaction_rooms: BTreeSet<String>,
    /// The ports that members may still need, whatever the spec says now: they read and then empty
    /// a database that the store leaves.
    pub ports: BTreeSet<u16>,
    /// The namespaces of Services that members may still need, whatever the spec says now.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub namespaces: BTreeSet<String>,
}

impl Record {
    /// The rooms in which the operator has turned a switch on.
    pub const fn rooms_with(&mut self, switch: Switch) -> &mut BTreeSet<String> {
        match switch {
            Switch::ReadOnly => &mut self.read_only_rooms,
            Switch::ReadOnlyReactions => &mut self.read_only_reaction_rooms,
        }
    }

    /// Adds these destinations, and keeps a bounded number of the former ones.
    pub fn add(&mut self, desired: &Destinations) {
        self.ports = with_former(&desired.ports, &self.ports);
        self.namespaces = with_former(&desired.namespaces, &self.namespaces);
    }
}

fn with_former<T: Clone + Ord>(desired: &BTreeSet<T>, noted: &BTreeSet<T>) -> BTreeSet<T> {
    let former = noted.difference(desired).take(MAX_FORMER_ENDPOINTS);
    former.chain(desired).cloned().collect()
}

/// *Pure.* The requests, if the spec has the field.
///
/// # Errors
/// A Secret or a setting cannot be used.
pub fn desired(spec: &XmppClusterSpec, secrets: &Secrets) -> Result<Option<Desired>, Problem> {
    let Some(asked) = &spec.chat else {
        return Ok(None);
    };

    let (database, backend) = match &asked.postgresql {
        Some(asked) => postgresql(asked, secrets)?,
        None => (
            Request::MoveStore {
                postgresql: None,
                ca: None,
            },
            StoreBackend::Sqlite,
        ),
    };
    if backend == StoreBackend::Sqlite && volume_bytes(spec) < MIN_VOLUME_BYTES {
        let message = "spec.storage.size: chat needs at least 512Mi, because 256Mi is reserved for the Raft log";
        return Err(Problem::new("VolumeTooSmall", message));
    }

    let chat = services(spec, asked, secrets)?;
    if let Some(problem) = Request::SetChat(Box::new(chat.clone())).validation_error() {
        return Err(Problem::new(
            "InvalidSpec",
            format!("spec.chat.{}: {}", field_of(&problem.key), problem.reason),
        ));
    }

    Ok(Some(Desired {
        database,
        backend,
        chat,
    }))
}

/// *Pure.* No service. What is stored is still erased when it is due.
pub const fn off(actual: &Chat) -> Chat {
    Chat {
        archive: false,
        archive_days: actual.archive_days,
        expire_offline: None,
        archive_daily_bytes: actual.archive_daily_bytes,
        pep: false,
        upload: None,
        push: false,
        password_change: false,
    }
}

/// *Pure.* The bytes of a member's volume.
pub fn volume_bytes(spec: &XmppClusterSpec) -> u64 {
    bytes(spec.volume_size())
}

fn bytes(size: &str) -> u64 {
    // The API server accepts only quantities.
    quantity(size).map_or(0, |thousandths| {
        u64::try_from(thousandths / 1000).unwrap_or(u64::MAX)
    })
}

fn services(spec: &XmppClusterSpec, asked: &ChatSpec, secrets: &Secrets) -> Result<Chat, Problem> {
    let files = spec.upload().zip(spec.upload_url());
    Ok(Chat {
        archive: asked.archive.unwrap_or(true),
        archive_days: asked.archive_days.map(i32::unsigned_abs),
        expire_offline: asked.expire_offline,
        archive_daily_bytes: asked.archive_daily_size.as_deref().map(bytes),
        pep: asked.pep.unwrap_or(true),
        upload: files
            .map(|(asked, url)| upload(spec, &asked, url, secrets))
            .transpose()?,
        push: asked.push.unwrap_or(true),
        password_change: asked.password_change.unwrap_or(true),
    })
}

fn upload(
    spec: &XmppClusterSpec,
    asked: &UploadSpec,
    url: String,
    secrets: &Secrets,
) -> Result<Upload, Problem> {
    let volume = (asked.s3.is_none() && spec.postgresql().is_none()).then(|| volume_bytes(spec));
    let total = asked.total_size.as_deref().map(bytes);
    if total
        .zip(volume)
        .is_some_and(|(total, volume)| total >= volume)
    {
        let size = spec.volume_size();
        return Err(Problem::new(
            "InvalidSpec",
            format!(
                "spec.chat.upload.totalSize: each member stores all files, but its volume is only {size}: \
                 raise spec.storage.size, or use an S3 bucket"
            ),
        ));
    }

    Ok(Upload {
        url,
        file_bytes: asked.file_size.as_deref().map(bytes),
        daily_bytes: asked.daily_size.as_deref().map(bytes),
        total_bytes: total.or_else(|| Some(volume? / 5 * 2)),
        days: asked.days.map_or(FOLLOW_ARCHIVE, i32::unsigned_abs),
        bucket: asked
            .s3
            .as_ref()
            .map(|it| bucket(it, secrets))
            .transpose()?,
    })
}

fn bucket(asked: &S3Spec, secrets: &Secrets) -> Result<UploadBucket, Problem> {
    let [id, key] = S3Spec::CREDENTIALS.map(|key| {
        value(
            "spec.chat.upload.s3.credentialsRef",
            secrets,
            &asked.credentials_ref.name,
            key,
        )
    });
    let ca = asked
        .ca
        .as_ref()
        .map(|ca| sources::ca("spec.chat.upload.s3.ca", ca, secrets));

    let region = asked.region.as_deref().unwrap_or("us-east-1");
    Ok(UploadBucket {
        endpoint: asked
            .endpoint
            .clone()
            .unwrap_or_else(|| format!("https://s3.{region}.amazonaws.com")),
        prefix: asked.prefix.clone(),
        ca: ca.transpose()?,
        name: asked.bucket.clone(),
        region: asked.region.clone(),
        access_key_id: id?.expose().to_owned(),
        secret_access_key: key?,
    })
}

fn postgresql(
    asked: &PostgresqlSpec,
    secrets: &Secrets,
) -> Result<(Request, StoreBackend), Problem> {
    let at = "spec.chat.postgresql";
    let name = &asked.secret_name;
    let key = asked.key.as_deref().unwrap_or("uri");
    let url = value(&format!("{at}.secretName"), secrets, name, key)?;
    let ca = asked
        .ca
        .as_ref()
        .map(|ca| sources::ca(&format!("{at}.ca"), ca, secrets));

    let request = Request::MoveStore {
        postgresql: Some(url),
        ca: ca.transpose()?,
    };

    match request.validation_error() {
        Some(problem) if problem.key == "ca" => Err(Problem::new(
            "CaUnreadable",
            format!("{at}.ca: {}", problem.reason),
        )),
        Some(problem) => Err(Problem::new(
            "SecretIncomplete",
            format!("{at}.secretName: Secret {name}: {key} {}", problem.reason),
        )),
        None => Ok((request, StoreBackend::Postgresql)),
    }
}

/// The field of the spec that corresponds to a field of the request.
fn field_of(key: &str) -> String {
    let key = key
        .replace("_bytes", "_size")
        .replace("bucket.name", "s3.bucket")
        .replace("bucket.", "s3.");
    let key = key
        .replace("secret_access_key", "credentials_ref")
        .replace("access_key_id", "credentials_ref");
    crate::settings::domains::field_of(&key)
}
