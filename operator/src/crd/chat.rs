//! The part of the spec that concerns chat: history, PEP, files, push, and the database of the
//! store.

use std::collections::BTreeMap;

use kube::KubeSchema;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;
use xmpp_rules::switch::Switch;

use super::domains::OBJECT;
use super::{CaRef, ClientsSpec, IngressSpec, S3Spec, WebSocketSpec, XmppClusterSpec};

/// The chat services. All except the web client and publish-subscribe are enabled by default.
#[skip_serializing_none]
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct ChatSpec {
    /// Archives direct messages and room messages (XEP-0313). Default true.
    pub archive: Option<bool>,
    /// Retention period of archived messages, in days. By default, messages are kept indefinitely.
    #[schemars(range(min = 1, max = 36_500))]
    pub archive_days: Option<i32>,
    /// Lets `archiveDays` also end undelivered offline messages. Requires cluster level 9. Default
    /// true.
    pub expire_offline: Option<bool>,
    /// Retention periods of up to 100 single rooms, 1 to 36500 days, by name or address. Requires
    /// cluster level 9.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(extend("maxProperties" = 100))]
    pub room_archive_days: BTreeMap<String, i32>,
    /// Rooms in which only owners and admins may send messages, by name or address. Requires
    /// cluster level 9.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 100), inner(length(min = 1, max = 1023)))]
    pub read_only_rooms: Vec<String>,
    /// Read-only rooms in which all occupants may react to messages with emojis, by name or
    /// address. Requires cluster level 10.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 100), inner(length(min = 1, max = 1023)))]
    pub read_only_reaction_rooms: Vec<String>,
    /// Daily quota per user for archived messages and other stored data. Applies when `archive` is
    /// true. Default `100Mi`.
    #[serde(default)]
    #[serde(deserialize_with = "super::forms::optional_text")]
    #[schemars(schema_with = "super::forms::optional_bytes")]
    pub archive_daily_size: Option<String>,
    /// Enables PEP (XEP-0163), which OMEMO, avatars, vCards and bookmarks require. Default true.
    pub pep: Option<bool>,
    /// Clients may register for push notifications (XEP-0357). Default true.
    pub push: Option<bool>,
    /// Seconds during which a disconnected client with a push registration can resume its session,
    /// and stays in its rooms. With 0, the usual timeout applies. Requires cluster level 6.
    /// Default 259200 (72 hours), unless `detachTimeoutSeconds` is set in `spec.clients` or
    /// `spec.limits`.
    #[schemars(range(min = 0, max = 2_592_000))]
    pub push_timeout_seconds: Option<i32>,
    /// Users may change their own passwords (XEP-0077). Default true.
    pub password_change: Option<bool>,
    /// Serves the web client under `/chat/` on the HTTPS port, so that people can chat in a
    /// browser. The members' image must contain it. Requires cluster level 7. Default false.
    pub web_client: Option<bool>,
    /// The name that invitations and the web client show. Requires cluster level 7. Default: the
    /// domain.
    #[schemars(length(min = 1, max = 100))]
    pub organization: Option<String>,
    /// Serves publish-subscribe (XEP-0060) at `pubsub.<domain>` for each domain. Switching it off
    /// keeps its nodes. Requires cluster level 8. Default false.
    pub pubsub: Option<bool>,
    /// Addresses and domains that may create publish-subscribe nodes, at most 100. Default: a
    /// domain's registered users and bridges.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(
        length(max = 100),
        inner(length(min = 1, max = 1023), regex(pattern = r"[@.]"))
    )]
    pub pubsub_creators: Vec<String>,
    /// File uploads (XEP-0363).
    pub upload: Option<UploadSpec>,
    /// Stores chat data, such as the message archive, in PostgreSQL. If you add, change or remove
    /// this field, the data is migrated while the cluster keeps running. Default: SQLite on
    /// each member's volume.
    pub postgresql: Option<PostgresqlSpec>,
}

impl ChatSpec {
    /// The name of the field that lists the rooms with a switch, and those rooms.
    pub fn rooms_with(&self, switch: Switch) -> (&'static str, &[String]) {
        match switch {
            Switch::ReadOnly => ("readOnlyRooms", &self.read_only_rooms),
            Switch::ReadOnlyReactions => ("readOnlyReactionRooms", &self.read_only_reaction_rooms),
        }
    }
}

/// File upload settings.
#[skip_serializing_none]
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[x_kube(
    validation = Rule::new("!has(self.s3) || has(self.s3.credentialsRef)").message("upload.s3 needs credentialsRef: a workload identity has temporary credentials, and presigned URLs would expire with them"),
    validation = Rule::new("!has(self.s3) || !has(self.s3.env)").message("upload.s3 cannot have env: that field applies only to backup Jobs")
)]
pub struct UploadSpec {
    /// Users may upload files. Default true.
    pub enabled: Option<bool>,
    /// Public URL of the HTTPS port, such as `https://chat.example.test`. Files are served under
    /// `/upload`. Default: `https://<host>`, using the host of the Ingress or HTTPRoute in
    /// `clients.webSocket`.
    #[schemars(length(min = 1, max = 512), regex(pattern = r"^https?://[^\s@?#]+$"))]
    pub url: Option<String>,
    /// Maximum file size, such as `5Mi`. Default `64Mi`, or `1Gi` if `s3` is set.
    #[serde(default)]
    #[serde(deserialize_with = "super::forms::optional_text")]
    #[schemars(schema_with = "super::forms::optional_bytes")]
    pub file_size: Option<String>,
    /// Maximum amount of data that one user may upload per day. Default: ten times the maximum
    /// file size.
    #[serde(default)]
    #[serde(deserialize_with = "super::forms::optional_text")]
    #[schemars(schema_with = "super::forms::optional_bytes")]
    pub daily_size: Option<String>,
    /// Maximum total size of all files. The default is 40% of a member's volume with SQLite, `4Gi`
    /// if `postgresql` is set, and unlimited if `s3` is set.
    #[serde(default)]
    #[serde(deserialize_with = "super::forms::optional_text")]
    #[schemars(schema_with = "super::forms::optional_bytes")]
    pub total_size: Option<String>,
    /// Retention period of uploaded files, in days. By default, they last as long as archived
    /// messages, but at least 30 days.
    #[schemars(range(min = 1, max = 36_500))]
    pub days: Option<i32>,
    /// An S3 bucket for uploaded files. Both members and clients must be able to reach it.
    /// `credentialsRef` is required, and `env` is not supported. By default, files are kept in
    /// the store (SQLite or PostgreSQL).
    pub s3: Option<S3Spec>,
}

/// A PostgreSQL database.
#[skip_serializing_none]
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct PostgresqlSpec {
    /// Name of a Secret that contains the connection URL. With CloudNativePG, use the Secret
    /// `<database cluster>-app`. The operator never changes the Secret.
    #[schemars(length(min = 1, max = 253), regex(pattern = OBJECT))]
    pub secret_name: String,
    /// The Secret key whose value is the connection URL. Default `uri`.
    #[schemars(length(min = 1, max = 253), regex(pattern = r"^[-._a-zA-Z0-9]+$"))]
    pub key: Option<String>,
    /// The CA used to verify the database server's certificate. With CloudNativePG, use the Secret
    /// `<database cluster>-ca`.
    pub ca: Option<CaRef>,
}

impl XmppClusterSpec {
    /// The settings of files, if the spec asks for files.
    pub fn upload(&self) -> Option<UploadSpec> {
        let asked = self.chat.as_ref()?.upload.clone().unwrap_or_default();
        (asked.enabled != Some(false)).then_some(asked)
    }

    /// The URL for files, if the spec asks for files and tells how clients reach the members.
    pub fn upload_url(&self) -> Option<String> {
        let asked = self.upload()?;
        let port = self.web_socket()?;
        let of_ingress = port.ingress.as_ref().map(|it| &it.host);
        let host = of_ingress.or_else(|| port.http_route.as_ref().map(|it| &it.host));
        asked.url.or_else(|| {
            Some(format!(
                "https://{}",
                host?.as_ref().unwrap_or(&self.domain)
            ))
        })
    }

    /// Whether the spec asks for the web client.
    pub fn has_web_client(&self) -> bool {
        self.chat.as_ref().and_then(|it| it.web_client) == Some(true)
    }

    /// The creators of nodes, if the spec asks for the publish-subscribe service.
    pub fn pubsub_creators(&self) -> Option<&Vec<String>> {
        let chat = self.chat.as_ref()?;
        (chat.pubsub == Some(true)).then_some(&chat.pubsub_creators)
    }

    /// The database, if it is not the members' own.
    pub fn postgresql(&self) -> Option<&PostgresqlSpec> {
        self.chat.as_ref()?.postgresql.as_ref()
    }

    /// Fills in what chat needs and the spec leaves out: clients, the port for browsers, and for
    /// files or the web client an Ingress.
    pub fn complete_for_chat(&mut self) {
        if self.chat.is_none() {
            return;
        }
        let needs_url = self
            .upload()
            .map_or_else(|| self.has_web_client(), |it| it.url.is_none());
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
