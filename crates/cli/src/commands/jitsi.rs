//! `xmpp jitsi`: puts the cluster in the place of Jitsi Meet's Prosody, and shows its conferences.

mod proxy;
mod setup;
mod shown;

use std::net::IpAddr;

use clap::Subcommand;
use xmpp_admin::connection::AdminClient;
use xmpp_node_api::admin::{
    ErasureTarget, JitsiDetails, JitsiFeatures, JitsiStatus, Request, call,
};

use crate::commands::room;
use crate::confirm::{Erasure, InScripts};
use crate::target::Target;
use crate::{Answer, Failure, Output, done, managed};

#[derive(Debug, Subcommand)]
pub(super) enum JitsiCommand {
    /// Configure this node's ports for Jitsi. Run this command on every member.
    Listen(proxy::Listen),
    /// Create or update the domains, room services and accounts for Jitsi Meet.
    #[command(visible_aliases = ["add", "set"])]
    Setup(Box<setup::Setup>),
    /// Print the HAProxy configuration that connects Jitsi to the cluster.
    Haproxy {
        /// Address that HAProxy listens on [default: all addresses].
        #[arg(long, value_name = "ADDRESS")]
        bind: Option<IpAddr>,
    },
    /// Show the status of jicofo and the videobridges, and the number of participants.
    #[command(visible_alias = "status")]
    Show,
    /// List the conferences, or the participants of one conference.
    #[command(visible_alias = "conferences")]
    List {
        /// Conference name from its URL (`room` or `tenant/room`), or its XMPP address.
        name: Option<String>,
    },
    /// End all conferences, and remove the domains, room services and accounts created by `setup`.
    Remove {
        /// Skip the confirmation prompt.
        #[arg(long)]
        yes: bool,
    },
}

impl JitsiCommand {
    pub(super) async fn execute(self, target: &Target, output: Output) -> Result<Answer, Failure> {
        match self {
            Self::Listen(listen) => {
                managed::refuse("spec.jitsi")?;
                listen.execute(&target.home()?, output)
            }
            Self::Setup(setup) => setup.execute(target, output).await,
            Self::Haproxy { bind } => {
                proxy::haproxy(&target.client()?.status().await?, bind, output)
            }
            Self::Show => shown::status(&details(&target.client()?).await?, output),
            Self::List { name } => {
                shown::conferences(&details(&target.client()?).await?, name.as_deref(), output)
            }
            Self::Remove { yes } => {
                managed::refuse("spec.jitsi")?;
                let client = target.client()?;
                let status = details(&client).await?.status;
                if let Some(status) = status.as_ref().filter(|_| !yes) {
                    let warning = format!(
                        "The domains and accounts of Jitsi at {} will be removed. Active conferences will end. Conferences: {}, participants: {}",
                        status.domain, status.conferences, status.participants
                    );
                    let erasure = Erasure {
                        warning,
                        targets: &owned(&client, status).await?,
                        rooms: &[],
                        word: "remove",
                        in_scripts: InScripts::NeedsYes,
                    };
                    erasure.confirm(&client, yes).await?;
                }
                let text = match status {
                    Some(_) => "removed Jitsi Meet; domains that contain your own users are kept",
                    None => "Jitsi Meet was not set up",
                };
                done(&client, output, &Request::RemoveJitsi {}, text).await
            }
        }
    }
}

/// The accounts of jicofo and the videobridges, and the room services that jicofo owns.
async fn owned(client: &AdminClient, status: &JitsiStatus) -> Result<Vec<ErasureTarget>, Failure> {
    let services = room::services(client).await?.services.into_iter();
    let services = services
        .filter(|it| it.owners.contains(&status.focus))
        .map(|it| ErasureTarget::RoomService { domain: it.domain });
    let accounts = [&status.focus, &status.videobridge_user]
        .map(|name| ErasureTarget::User { name: name.clone() });
    Ok(services.chain(accounts).collect())
}

async fn details(client: &AdminClient) -> Result<JitsiDetails, Failure> {
    Ok(*client.request(call::ShowJitsi {}).await?)
}

/// Each feature by the name that `--with` takes, and whether it is on.
fn switches(features: &JitsiFeatures) -> Vec<(String, bool)> {
    let mut all = features.switches();
    all.extend(features.options());
    all.sort_unstable();
    let all = all.into_iter();
    all.map(|(name, is_on)| (name.replace('_', "-"), is_on))
        .collect()
}

/// The features that are on, or those that are off.
fn enabled(features: &JitsiFeatures, on: bool) -> String {
    let names = switches(features)
        .into_iter()
        .filter(|(_, is)| *is == on)
        .map(|(name, _)| name);
    let max = features
        .max_participants
        .filter(|_| on)
        .map(|max| format!("at most {max} participants"));
    names.chain(max).collect::<Vec<_>>().join(", ")
}
