//! `xmpp chat`: switches history, PEP, files, push and the change of passwords on and off.

mod options;
mod push_timeout;
mod shown;

use std::net::SocketAddr;

use clap::Subcommand;
use serde_json::json;
use xmpp_admin::connection::AdminClient;
use xmpp_admin::progress::say;
use xmpp_node_api::admin::{Chat, ErasureTarget, PubsubChange, Request, Upload, UploadState, call};
use xmpp_node_api::status::NodeStatus;
use xmpp_rules::Level;
use xmpp_rules::file_retention::{self, FOLLOW_ARCHIVE, FOREVER};

use self::options::Options;
pub(super) use self::options::{Setting, days};
use self::shown::Shown;
use crate::commands::{pubsub, room};
use crate::configuring::success;
use crate::confirm::{Erasure, InScripts, current_settings};
use crate::home::Home;
use crate::home::node_file::NodeFile;
use crate::target::Target;
use crate::{Answer, Failure, Output, kept, level, managed};

#[derive(Debug, Subcommand)]
pub(super) enum ChatCommand {
    /// Enable chat for the whole cluster.
    ///
    /// The first run enables all services except the web client and publish-subscribe. After
    /// `xmpp chat disable`, this command restores the services that were enabled before. Omitted
    /// options keep their current values.
    Enable(Box<Options>),
    /// Show the enabled services and any missing configuration.
    Show,
    /// Change the chat settings while chat is enabled. Omitted options keep their values.
    Set(Box<Options>),
    /// Disable all chat services. Settings and stored data are kept.
    Disable,
    /// Show or set how long the session of a sleeping phone remains resumable.
    PushTimeout(push_timeout::PushTimeout),
    /// Configure this node's HTTPS port for file uploads and browsers. Run this command on every
    /// member.
    Listen {
        /// HTTPS port number. The port uses the same IP address as the client port [default: the
        /// current port, or 5443].
        #[arg(value_parser = clap::value_parser!(u16).range(1..))]
        port: Option<u16>,
    },
}

impl ChatCommand {
    pub(super) async fn execute(self, target: &Target, output: Output) -> Result<Answer, Failure> {
        let must_be_enabled = matches!(self, Self::Set(_));
        let options = match self {
            Self::Listen { port } => {
                managed::refuse("spec.clients.webSocket")?;
                return listen(&target.home()?, port, output);
            }
            Self::PushTimeout(command) => return command.execute(target, output).await,
            Self::Show => return show(&target.client()?, "", output).await,
            Self::Enable(options) | Self::Set(options) => Some(options),
            Self::Disable => None,
        };
        managed::refuse("spec.chat")?;
        let client = target.client()?.with_current_reads(true);
        let status = client.status().await?;
        require_level(&status, "chat")?;
        let level = Level(status.level.unwrap_or_default().current);
        let before = settings(&client).await?;
        let pubsub = pubsub::settings(&client).await?;
        // Publish-subscribe may be the only service that is meant to be on.
        let is_off = options::is_off(&before) && !(must_be_enabled && pubsub.enabled);
        if must_be_enabled && is_off {
            return Err(Failure::refused(
                "chat is disabled",
                managed::either(
                    "run `xmpp chat enable` with the same options",
                    "set spec.chat of XmppCluster <cluster>",
                ),
            ));
        }
        let web_client = options.as_ref().map_or(Ok(None), |it| it.web_client())?;
        let pubsub_change = match &options {
            Some(options) => options.pubsub(is_off && pubsub.paused),
            None => PubsubChange {
                enabled: pubsub.enabled.then_some(false),
                paused: Some(true),
                creators: None,
            },
        };

        // Lower levels cannot store that somebody has chosen the days of their default.
        let is_retention_temporary = level < Level::FILES_FOLLOW_ARCHIVE
            && options.as_ref().and_then(|it| it.file_days())
                == Some(file_retention::EARLIER_DEFAULT_DAYS);

        let (wanted, kept, text) = match options {
            Some(options) => {
                let upload = upload_state(&client).await?.settings;
                let yes = options.yes;
                let restored = match is_off {
                    true => current_settings(&client, None).await?.disabled_chat,
                    false => None,
                };
                let start = restored.unwrap_or_else(|| before.clone());
                let mut wanted = match !is_off || pubsub.paused {
                    true => options.changes_to(start, upload.clone())?,
                    false => options.applied_to(start, upload.clone())?,
                };
                if wanted.expire_offline == Some(true) {
                    level::require(&client, "--expire-offline", Level::ROOM_RETENTION).await?;
                }
                if options.file_days() == Some(FOLLOW_ARCHIVE) {
                    level::require(&client, "--file-days default", Level::FILES_FOLLOW_ARCHIVE)
                        .await?;
                }
                if let Some(files) = wanted.upload.as_mut().filter(|it| it.own_days().is_none())
                    && level < Level::FILES_FOLLOW_ARCHIVE
                {
                    files.days = file_retention::EARLIER_DEFAULT_DAYS;
                }

                // The node names the invalid field, so there is nothing to confirm.
                let is_invalid = Request::SetChat(wanted.clone().into())
                    .validation_error()
                    .is_some();
                let targets = shortened(&before, upload.as_ref(), &wanted);
                let what: Vec<String> = targets.iter().map(ErasureTarget::described).collect();
                let erasure = Erasure {
                    warning: format!(
                        "The shorter retention period deletes {}",
                        what.join(" and ")
                    ),
                    targets: &targets,
                    rooms: &[],
                    word: "erase",
                    in_scripts: InScripts::Proceeds,
                };
                erasure.confirm(&client, yes || is_invalid).await?;

                let returned = wanted.upload.as_ref().filter(|_| before.upload.is_none());
                let kept = returned.and_then(|it| options.kept(it));
                (wanted, kept, "Success: updated the chat services\n")
            }
            None => (
                options::all_off(&before),
                None,
                "Success: disabled chat; settings and stored data are kept\n",
            ),
        };

        // This comes first, so that nothing changes if the service's address is taken.
        if pubsub_change.enabled.is_some() || pubsub_change.creators.is_some() {
            crate::access::change(&client, &Request::SetPubsub(pubsub_change)).await?;
        }
        client.call(&Request::SetChat(Box::new(wanted))).await?;
        kept::warn(kept);
        if is_retention_temporary {
            say(format_args!(
                "Warning: when the cluster reaches level {}, files last as long as archived messages\n\
                 Fix: repeat this command at that level, or choose another number of days\n",
                Level::FILES_FOLLOW_ARCHIVE
            ));
        }
        if let Some(request) = web_client {
            client.call(&request).await?;
        }
        show(&client, text, output).await
    }
}

/// Refuses a node whose cluster cannot have a store yet.
pub(super) fn require_level(status: &NodeStatus, what: &str) -> Result<(), Failure> {
    let needed = Level::STORE.0;
    match status.level.clone().unwrap_or_default() {
        _ if status.cluster_id.is_none() => Err(Failure::refused(
            format!("{} is not in a cluster yet", status.name),
            managed::either(
                "run `xmpp cluster initialize` or `xmpp cluster join <host>`",
                "`kubectl xmpp plan <cluster>` shows the operator's next step, or why it is \
                 waiting",
            ),
        )),
        level if level.current >= needed => Ok(()),
        level => Err(Failure::refused(
            format!(
                "{what} requires cluster feature level {needed}, but the cluster is at level {}",
                level.current
            ),
            match level.blocked_by.is_empty() {
                true => "run `xmpp cluster level raise`; members cannot be downgraded afterwards"
                    .to_owned(),
                false => format!(
                    "upgrade all members ({}), then run `xmpp cluster level raise`",
                    level.blocked_by.join("; ")
                ),
            },
        )),
    }
}

async fn settings(client: &AdminClient) -> Result<Chat, Failure> {
    Ok(*client.request(call::ShowChat {}).await?)
}

/// The settings of uploads, also if these are disabled.
async fn upload_state(client: &AdminClient) -> Result<UploadState, Failure> {
    Ok(*client.request(call::ShowUpload {}).await?)
}

/// The retentions that become shorter.
fn shortened(before: &Chat, upload: Option<&Upload>, wanted: &Chat) -> Vec<ErasureTarget> {
    let archive = wanted
        .archive_days
        .filter(|days| before.archive_days.is_none_or(|old| *days < old));
    let file_days = |files: &Upload, chat: &Chat| {
        (files.own_days()).unwrap_or_else(|| file_retention::following(chat.archive_days))
    };
    let kept = upload.map_or(FOREVER, |it| file_days(it, before));
    let files = wanted.upload.as_ref().or(upload);
    let files = files
        .map(|it| file_days(it, wanted))
        .filter(|it| *it < kept);
    let begins_expiry = wanted.expire_offline == Some(true) && before.expire_offline != Some(true);
    let offline = begins_expiry && wanted.archive_days.is_some();
    let targets = [
        archive.map(|days| ErasureTarget::Archive { days }),
        offline.then_some(ErasureTarget::OfflineMessages {}),
        files.map(|days| ErasureTarget::Files { days }),
    ];
    targets.into_iter().flatten().collect()
}

/// Prints what the node says, which may be less than was asked for.
async fn show(client: &AdminClient, heading: &str, output: Output) -> Result<Answer, Failure> {
    let status = client.status().await?;
    require_level(&status, "chat")?;
    let chat = settings(client).await?;
    let upload = upload_state(client).await?;
    let rooms = room::services(client).await?;
    let pending = room::pending_erasures(client).await?;
    let pubsub = pubsub::settings(client).await?;
    let shown = Shown::new(chat, upload, pubsub, &status, &rooms, &pending);
    Answer::of(output, &shown, || format!("{heading}{}", shown.text()))
}

fn listen(home: &Home, port: Option<u16>, output: Output) -> Result<Answer, Failure> {
    let unset = || {
        Failure::refused(
            "no client port is configured",
            managed::either(
                "run `xmpp domain <domain>`, then `xmpp listen <interface>`",
                "set spec.clients.enabled of XmppCluster <cluster> to true",
            ),
        )
    };
    let mut file = NodeFile::open(home)?.ok_or_else(unset)?;
    let clients = file
        .text("clients", "listen")
        .and_then(|it| it.parse::<SocketAddr>().ok());
    let present = file
        .text("clients", "websocket_listen")
        .and_then(|it| it.parse::<SocketAddr>().ok());
    let port = port.or_else(|| present.map(|it| it.port())).unwrap_or(5443);
    let address = SocketAddr::new(clients.ok_or_else(unset)?.ip(), port);
    file.set("clients", "websocket_listen", address.to_string());
    file.save()?;
    Answer::of(output, &json!({ "websocket_listen": address }), || {
        success(
            home,
            &format!("the HTTPS port is {address}; configure it on every member"),
        )
    })
}
