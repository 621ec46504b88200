//! What `xmpp chat` prints: the services that are on, and what people still lack to chat.

use bytesize::ByteSize;
use serde::Serialize;
use xmpp_admin::text::store_text;
use xmpp_doctor::status::apps::push_findings;
use xmpp_doctor::{Platform, setup};
use xmpp_node_api::admin::{Chat, Pubsub, Rooms, Upload, UploadLimits, UploadState};
use xmpp_node_api::status::{NodeStatus, WebClientStatus};
use xmpp_rules::file_retention;
use xmpp_rules::limits::DEFAULT_DAILY_BYTES;

use super::options::is_off;
use crate::commands::room;
use crate::managed;

#[derive(Debug, Serialize)]
pub(super) struct Shown {
    #[serde(flatten)]
    chat: Chat,
    /// The settings of uploads while they are disabled.
    #[serde(skip_serializing_if = "Option::is_none")]
    disabled_upload: Option<Upload>,
    limits: Limits,
    #[serde(skip_serializing_if = "Option::is_none")]
    web_client: Option<WebClientStatus>,
    /// Absent while all its settings have their defaults.
    #[serde(skip_serializing_if = "Option::is_none")]
    pubsub: Option<Pubsub>,
    /// The domains of rooms.
    rooms: Vec<String>,
    #[serde(skip)]
    store: Option<String>,
    /// Why public apps get no notifications although push is on, with the fix.
    #[serde(skip)]
    push_gap: Option<String>,
    /// What is missing, each with its fix.
    missing: Vec<String>,
}

/// The limits in force, with defaults applied.
#[derive(Debug, Serialize)]
struct Limits {
    archive_daily_bytes: u64,
    upload: Option<UploadLimits>,
}

impl Shown {
    pub(super) fn new(
        chat: Chat,
        upload: UploadState,
        pubsub: Pubsub,
        status: &NodeStatus,
        rooms: &Rooms,
        pending_erasures: &str,
    ) -> Self {
        let disabled_upload = upload.settings.filter(|_| chat.upload.is_none());
        let limits = Limits {
            archive_daily_bytes: chat.archive_daily_bytes.unwrap_or(DEFAULT_DAILY_BYTES),
            upload: upload.limits,
        };

        let rooms: Vec<String> = rooms.services.iter().map(|it| it.domain.clone()).collect();
        let platform = Platform::current();
        let missing = match is_off(&chat) && !pubsub.enabled {
            true => vec![format!(
                "all chat services: {}",
                managed::either(
                    "run `xmpp chat enable`",
                    "set spec.chat of XmppCluster <cluster>"
                )
            )],
            false => {
                let mut missing = missing(&chat, disabled_upload.as_ref(), status);
                missing.extend(pending_erasures.lines().map(|it| format!("rooms: {it}")));
                if rooms.is_empty() && pending_erasures.is_empty() {
                    missing.push(format!("rooms: {}", room::serve_advice()));
                }
                let refused = push_findings(status).into_iter().map(|it| it.on(&platform));
                missing.extend(refused.map(|it| format!("push: {}: {}", it.what, it.fix)));
                missing
            }
        };

        let push_gap = setup::push(status);
        Self {
            chat,
            disabled_upload,
            limits,
            web_client: web_client_of(status).cloned(),
            pubsub: (pubsub != Pubsub::default()).then_some(pubsub),
            rooms,
            store: status.store.as_ref().map(store_text),
            push_gap: push_gap.map(|it| format!("{}: {}", it.effect, it.fix.on(&platform))),
            missing,
        }
    }

    pub(super) fn text(&self) -> String {
        let switch = |is_on, text: &str| if is_on { text } else { "off" }.to_owned();
        let kept = self.chat.archive_days.map_or_else(
            || "on, messages are kept forever".to_owned(),
            |days| format!("on, messages are kept for {}", self::days(days)),
        );
        let quota = ByteSize(self.limits.archive_daily_bytes);
        let enabled = self.chat.upload.as_ref();
        let enabled = enabled.map(|it| upload(it, &self.chat, self.limits.upload));
        let disabled = self.disabled_upload.as_ref().map_or_else(
            || "off".to_owned(),
            |it| {
                format!(
                    "off, stored files are kept {}",
                    file_retention(it, &self.chat)
                )
            },
        );
        let push = self
            .push_gap
            .as_ref()
            .map_or_else(|| "on".to_owned(), |it| format!("on, but {it}"));
        let rows = [
            (
                "Archive",
                switch(
                    self.chat.archive,
                    &format!("{kept}, {quota} per user per day"),
                ),
            ),
            (
                "PEP",
                switch(
                    self.chat.pep,
                    "on, for OMEMO, avatars, vCards and bookmarks",
                ),
            ),
            ("Upload", enabled.unwrap_or(disabled)),
            ("Push", switch(self.chat.push, &push)),
            ("Password change", switch(self.chat.password_change, "on")),
            (
                "Rooms",
                switch(!self.rooms.is_empty(), &self.rooms.join(", ")),
            ),
        ];
        let rows = rows
            .into_iter()
            .chain(offline(&self.chat).map(|it| ("Offline", it)))
            .chain([("Pubsub", pubsub(&self.pubsub.clone().unwrap_or_default()))])
            .chain(self.web_client.iter().flat_map(web_client));
        let store = self.store.iter().map(|it| ("Store", it.clone()));
        let missing = self.missing.iter().map(|it| ("Missing", it.clone()));
        let rows = rows.chain(store).chain(missing);
        rows.map(|(label, value)| format!("{label:<15}: {value}\n"))
            .collect()
    }
}

/// A node knows only its own ports.
fn missing(chat: &Chat, disabled_upload: Option<&Upload>, status: &NodeStatus) -> Vec<String> {
    let name = &status.name;
    let serves = status.serves.as_ref();
    let has_clients = serves.is_some_and(|it| it.client.or(it.client_direct).is_some());
    let websocket = status.web_apps.as_ref().and_then(|it| it.websocket);
    let has_http = websocket.or_else(|| serves?.http).is_some();
    let who = if chat.upload.is_some() {
        "file uploads and browsers"
    } else {
        "browsers"
    };
    let files = match disabled_upload.is_some_and(|it| !it.url.is_empty()) {
        true => managed::either(
            "run `xmpp chat enable --with upload` to enable uploads with the previous settings",
            "set spec.chat.upload.enabled of XmppCluster <cluster> to true",
        ),
        false => managed::either(
            "run `xmpp chat enable --upload-url URL` with the public URL of the HTTPS port",
            "set spec.chat.upload.url of XmppCluster <cluster> to the public URL of the HTTPS \
             port, and check that spec.chat.upload.enabled is not false",
        ),
    };
    let clients = managed::either(
        "set clients.listen in node.toml, and restart the node",
        "set spec.clients.enabled of XmppCluster <cluster> to true",
    );
    let https = managed::either(
        "run `xmpp chat listen` on every member, and restart each",
        "set spec.clients.webSocket.enabled of XmppCluster <cluster> to true",
    );
    [
        (!has_clients && !has_http)
            .then(|| format!("a client port on {name} is not configured: {clients}")),
        (!has_http)
            .then(|| format!("the HTTPS port for {who} on {name} is not configured: {https}")),
        chat.upload.is_none().then(|| format!("files: {files}")),
        web_client_of(status)
            .filter(|it| it.is_missing())
            .map(|client| {
                let fix = setup::install_web_client().on(&Platform::current());
                let gap = setup::web_client_gap(client);
                format!("on {name}, the web client is {gap}: {fix}")
            }),
    ]
    .into_iter()
    .flatten()
    .collect()
}

/// What the retention does with offline messages, if there is one or it would end them.
fn offline(chat: &Chat) -> Option<String> {
    match (chat.archive_days, chat.expire_offline == Some(true)) {
        (None, false) => None,
        (None, true) => Some("messages will expire with the archive's, which never do".to_owned()),
        (Some(kept), true) => Some(format!("messages expire after {}", days(kept))),
        (Some(_), false) => Some(format!(
            "undelivered messages are kept beyond the retention period; {} ends them too",
            managed::either(
                "`xmpp chat set --expire-offline`",
                "spec.chat.expireOffline"
            )
        )),
    }
}

fn pubsub(settings: &Pubsub) -> String {
    let services = settings.services.join(", ");
    match (settings.enabled, settings.creators.join(", ").as_str()) {
        (false, _) => "off".to_owned(),
        (true, "") => format!("on, at {services}"),
        (true, creators) => format!("on, at {services}; only {creators} may create nodes"),
    }
}

fn web_client_of(status: &NodeStatus) -> Option<&WebClientStatus> {
    status.web_apps.as_ref()?.client.as_ref()
}

/// The rows about the web client and the organisation.
fn web_client(client: &WebClientStatus) -> Vec<(&'static str, String)> {
    let state = match (client.enabled, &client.version) {
        (false, _) => "off".to_owned(),
        (true, None) => format!("on, but {}", setup::web_client_gap(client)),
        (true, Some(version)) => format!(
            "on, at {} ({version}, {} OMEMO)",
            client.url.as_deref().unwrap_or("/chat/ on the HTTPS port"),
            if client.omemo { "with" } else { "without" }
        ),
    };

    let mut rows = vec![("Web client", state)];
    if client.enabled {
        rows.extend(client.without_client_id.iter().map(|domain| {
            let text = format!("off for {domain}, whose OpenID Connect settings lack a client ID");
            ("Single sign-on", text)
        }));
    }
    rows.extend(client.organization.clone().map(|it| ("Organization", it)));
    rows
}

fn upload(upload: &Upload, chat: &Chat, in_force: Option<UploadLimits>) -> String {
    let place = upload.bucket.as_ref().map_or_else(
        || "the store".to_owned(),
        |it| {
            let folder = it
                .prefix
                .as_ref()
                .map(|it| format!("/{it}"))
                .unwrap_or_default();
            format!("the S3 bucket {}{folder} at {}", it.name, it.endpoint)
        },
    );
    let limits = match in_force {
        Some(it) => [Some(it.file_bytes), Some(it.daily_bytes), it.total_bytes],
        None => [upload.file_bytes, upload.daily_bytes, upload.total_bytes],
    };
    let limits: String = limits
        .into_iter()
        .zip(["per file", "per user per day", "in total"])
        .filter_map(|(bytes, what)| Some(format!(", {} {what}", ByteSize(bytes?))))
        .collect();
    format!(
        "on, at {}/upload; files are kept in {place} {}{limits}",
        upload.url.trim_end_matches('/'),
        file_retention(upload, chat)
    )
}

fn file_retention(upload: &Upload, chat: &Chat) -> String {
    match (
        upload.own_days(),
        file_retention::following(chat.archive_days),
    ) {
        (Some(own), _) => format!("for {}", days(own)),
        (None, file_retention::FOREVER) => "as long as messages".to_owned(),
        (None, following) => format!(
            "as long as messages, and for {} without one",
            days(following)
        ),
    }
}

fn days(days: u32) -> String {
    format!("{days} day{}", if days == 1 { "" } else { "s" })
}
