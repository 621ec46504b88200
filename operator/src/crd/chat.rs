//! The part of the spec that concerns chat: history, PEP, files, push, and the database of the store.

use kube::KubeSchema;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::domains::OBJECT;
use super::{CaRef, ClientsSpec, IngressSpec, S3Spec, WebSocketSpec, XmppClusterSpec};

/// A quantity of bytes.
const SIZE: &str = r"^[0-9]+(\.[0-9]+)?(Ki|Mi|Gi|Ti|k|M|G|T)?$";

/// The services for chat. Each is on by default.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct ChatSpec {
    /// Messages of users and rooms are archived (XEP-0313). Default true.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub archive: Option<bool>,
    /// Days after which archived messages are erased. Default: they stay.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 36_500))]
    pub archive_days: Option<i32>,
    /// What one user may save in a day while messages are archived. Default `100Mi`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 32), regex(pattern = SIZE))]
    pub archive_daily_size: Option<String>,
    /// Users have PEP (XEP-0163), and with it OMEMO, avatars, vCards and bookmarks. Default true.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pep: Option<bool>,
    /// Clients may register for push notifications (XEP-0357). Default true.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub push: Option<bool>,
    /// Users may change their own passwords (XEP-0077). Default true.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub password_change: Option<bool>,
    /// The upload of files (XEP-0363).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub upload: Option<UploadSpec>,
    /// Keeps the store in PostgreSQL. Adding, changing or removing this field moves the store while the cluster runs. Default: SQLite on
    /// the volume of each member.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub postgresql: Option<PostgresqlSpec>,
}

/// The upload of files.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[x_kube(
    validation = Rule::new("!has(self.s3) || has(self.s3.credentialsRef)").message("upload.s3 needs credentialsRef: a workload identity has temporary credentials, and presigned URLs would expire with them"),
    validation = Rule::new("!has(self.s3) || !has(self.s3.env)").message("upload.s3 cannot have env, which is only for the Jobs of backups")
)]
pub struct UploadSpec {
    /// Users may upload files. Default true.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub enabled: Option<bool>,
    /// URL at which clients reach the port for browsers, such as `https://chat.example.test`. Files are below `/upload`. Default:
    /// `https://` and the host of the Ingress or HTTPRoute of `clients.webSocket`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 512), regex(pattern = r"^https?://[^\s@?#]+$"))]
    pub url: Option<String>,
    /// The largest file, such as `5Mi`. Default `10Mi`, with `s3` `1Gi`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 32), regex(pattern = SIZE))]
    pub file_size: Option<String>,
    /// What one user may upload in a day. Default: ten of the largest files.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 32), regex(pattern = SIZE))]
    pub daily_size: Option<String>,
    /// What all files may take together. Default: two fifths of a member's volume; `4Gi` with `postgresql`; no limit with `s3`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 32), regex(pattern = SIZE))]
    pub total_size: Option<String>,
    /// Days after which files are erased. Default 30.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 36_500))]
    pub days: Option<i32>,
    /// A bucket for the files, which members and clients must both reach. It needs `credentialsRef`, and has no `env`. Default:
    /// they are in the store.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub s3: Option<S3Spec>,
}

/// The former name of the bucket for files.
pub type UploadS3Spec = S3Spec;

/// A database of PostgreSQL.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct PostgresqlSpec {
    /// Name of a Secret with the connection URL, such as the `<cluster>-app` of CloudNativePG. The operator never changes it.
    #[schemars(length(min = 1, max = 253), regex(pattern = OBJECT))]
    pub secret_name: String,
    /// Key of the URL in that Secret. Default `uri`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253), regex(pattern = r"^[-._a-zA-Z0-9]+$"))]
    pub key: Option<String>,
    /// The CA of the server's certificate, such as the Secret `<cluster>-ca` of CloudNativePG.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ca: Option<CaRef>,
}

impl XmppClusterSpec {
    /// The settings of files, if the spec asks for files.
    #[must_use]
    pub fn upload(&self) -> Option<UploadSpec> {
        let asked = self.chat.as_ref()?.upload.clone().unwrap_or_default();
        (asked.enabled != Some(false)).then_some(asked)
    }

    /// The URL for files, if the spec asks for files and tells how clients reach the members.
    #[must_use]
    pub fn upload_url(&self) -> Option<String> {
        let (asked, port) = (self.upload()?, self.web_socket()?);
        let of_ingress = port.ingress.as_ref().map(|it| &it.host);
        let host = of_ingress.or_else(|| port.http_route.as_ref().map(|it| &it.host));
        asked.url.or_else(|| {
            Some(format!(
                "https://{}",
                host?.as_ref().unwrap_or(&self.domain)
            ))
        })
    }

    /// The database, if it is not the members' own.
    #[must_use]
    pub fn postgresql(&self) -> Option<&PostgresqlSpec> {
        self.chat.as_ref()?.postgresql.as_ref()
    }

    /// Fills in what chat needs and the spec leaves out: clients, the port for browsers, and for files an Ingress.
    pub fn complete_for_chat(&mut self) {
        if self.chat.is_none() {
            return;
        }
        let needs_url = self.upload().is_some_and(|it| it.url.is_none());
        let clients = self.clients.get_or_insert_with(ClientsSpec::default);
        clients.enabled = true;
        clients.web_socket.get_or_insert_with(|| WebSocketSpec {
            enabled: true,
            ingress: needs_url.then(IngressSpec::default),
            ..WebSocketSpec::default()
        });
    }

    /// The CA of the bucket for files.
    pub(super) fn upload_ca(&self) -> Option<&CaRef> {
        let upload = self.chat.as_ref()?.upload.as_ref();
        upload
            .filter(|it| it.enabled != Some(false))?
            .s3
            .as_ref()?
            .ca
            .as_ref()
    }

    /// The Secrets of the database and of the bucket.
    pub(super) fn given_for_chat(&self) -> impl Iterator<Item = String> {
        let bucket = self.upload().and_then(|it| it.s3);
        let database = self.postgresql().map(|it| it.secret_name.clone());
        database
            .into_iter()
            .chain(bucket.map(|it| it.credentials_ref.name))
    }
}
