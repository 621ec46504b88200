//! `xmpp cluster`: the cluster and its members.
//!
//! For a node with a directory of its own, see [`super::home`], requests that must wait are kept for its next start.

mod settings;
mod skip;

use std::path::PathBuf;
use std::time::Duration;

use clap::Subcommand;
use ring::rand::{SecureRandom, SystemRandom};
use tokio::time::{sleep, timeout};
use xmpp_node_api::address::HostPort;
use xmpp_node_api::admin::{Member, Request};

use super::home::cluster_file::ClusterFile;
use super::home::{Home, process};
use super::host::records;
use super::level::{self, LevelCommand};
use super::target::Target;
use super::{Answer, Failure, Output, done, enable, join, managed, recover, setup};
use xmpp_node_client::admin::AdminClient;
use xmpp_node_client::progress::told;
use xmpp_node_client::text::{self, peer_text};

/// The longest wait for a removed node to notice its removal, which takes about a second.
const NOTICE: Duration = Duration::from_secs(10);
const LOOK: Duration = Duration::from_millis(50);

#[derive(Debug, Subcommand)]
pub(super) enum ClusterCommand {
    /// Show the state of the cluster, or what this node knows of it if the quorum is lost.
    #[command(visible_aliases = ["show", "list"])]
    Status,
    /// Print the DNS records that lead clients, bridges and browsers to all members.
    Dns,
    /// Make the disabled node wait for `cluster initialize` or `cluster join` when it starts.
    Enable,
    /// Make the disabled node a cluster of its own when it starts, without resilience.
    Disable,
    /// Trust other nodes by the certificates in a PEM file.
    Trust {
        /// File with the certificate of each node.
        bundle: PathBuf,
    },
    /// Begin a new cluster with this empty node. A disabled node does it at its next start.
    Initialize {
        /// Id of the new cluster [default: a random id].
        #[arg(long)]
        id: Option<String>,
    },
    /// Make this empty node join a cluster.
    Join {
        /// Address of a member of the cluster.
        #[arg(value_name = "HOST[:PORT]", value_parser = peer_address)]
        address: HostPort,
        /// Join even if the users, rooms and waiting stanzas of this node are lost.
        #[arg(long)]
        discard: bool,
    },
    /// Tell this node where other members are now, after all of them have moved.
    Reach {
        /// Address of a member; one may be enough, since members tell each other.
        #[arg(value_name = "HOST[:PORT]", value_parser = peer_address, required = true)]
        addresses: Vec<HostPort>,
    },
    /// Go on with this member alone, after a majority was lost for good.
    Recover {
        /// Do not ask for confirmation.
        #[arg(long)]
        yes: bool,
        /// Go on with this member even if another one knows more, which is lost then.
        #[arg(long)]
        discard: bool,
    },
    /// Continue without a step of the log that has halted the cluster.
    Skip(skip::SkipArguments),
    /// Remove a node from the cluster.
    Remove {
        /// Name of the node [default: this node].
        name: Option<String>,
    },
    /// Show the level of the cluster and the releases of its members, or raise the level.
    Level {
        #[command(subcommand)]
        command: Option<LevelCommand>,
    },
    /// Show or change the limits of queues, and the budgets of what modules store.
    Limits(settings::LimitArguments),
    /// Show or change the addresses at which users reach those who run the service.
    Contacts(settings::ContactArguments),
    /// Transfer leadership to another node.
    TransferLeader {
        /// Name of the next leader [default: the node with the longest log].
        #[arg(long, value_name = "NAME")]
        to: Option<String>,
    },
}

impl ClusterCommand {
    pub(super) async fn execute(self, target: &Target, output: Output) -> Result<Answer, Failure> {
        match &self {
            Self::Status
            | Self::Level { .. }
            | Self::Limits(_)
            | Self::Contacts(_)
            | Self::Recover { .. }
            | Self::Skip(_)
            | Self::TransferLeader { .. } => {}
            Self::Dns => managed::refuse_with(
                "set spec.expose, and read the DNS records from status.dns.zone",
            )?,
            Self::Trust { .. } => managed::refuse_with(
                "the operator issues the certificates between members; for the server certificate, change spec.tls",
            )?,
            _ => managed::refuse("spec.replicas")?,
        }
        let client = &target.client()?;
        match self {
            Self::Dns => records::show(client, output).await,
            Self::Enable => clustered(&target.home()?, true, output),
            Self::Disable => clustered(&target.home()?, false, output),
            Self::Trust { bundle } => setup::trust(&target.home()?, &bundle, output),
            Self::Status => {
                let status = client.status().await?;
                let found = status.leader.is_none() || status.quorum_lost_since().is_some();
                let members = || {
                    status
                        .peers
                        .iter()
                        .map(|peer| format!("Member             : {}\n", peer_text(peer)))
                };
                let answer = Answer::of(output, &status, || match output {
                    Output::Wide => text::cluster_status(&status) + &members().collect::<String>(),
                    _ => text::cluster_status(&status),
                })?;
                Ok(Answer { found, ..answer })
            }
            Self::Initialize { id } => {
                if let Some(home) = target.set_up() {
                    return initialize(&home, client, id, output).await;
                }
                let cluster_id = id.map_or_else(random_id, Ok)?;
                let text = format!("cluster {cluster_id} is initialized");
                done(client, output, &Request::Initialize { cluster_id }, &text).await
            }
            Self::Join { address, discard } => match target.set_up() {
                Some(home) => join::join(&home, address, discard, output).await,
                None => join::through(client, address, Vec::new(), output).await,
            },
            Self::Reach { addresses } => {
                let text = "the members have met, and tell the others";
                done(client, output, &Request::Reach { addresses }, text).await
            }
            Self::Recover { yes, discard } => recover::recover(client, yes, discard, output).await,
            Self::Skip(arguments) => arguments.execute(&target.home()?, client, output).await,
            Self::Remove { name } => {
                let (itself, name) = match name {
                    Some(name) => (false, name),
                    None => (true, client.status().await?.name),
                };
                let text = format!("{name} is out of the cluster");
                let member = Member::Name(name);
                let answer = done(client, output, &Request::RemoveMember { member }, &text).await?;
                if itself {
                    noticed(client).await;
                }
                Ok(answer)
            }
            Self::Level { command: None } => level::show(client, output).await,
            Self::Level {
                command: Some(LevelCommand::Raise { yes }),
            } => level::raise(client, yes, output).await,
            Self::Limits(wanted) => settings::limits(client, wanted, output).await,
            Self::Contacts(wanted) => settings::contacts(client, wanted, output).await,
            Self::TransferLeader { to } => {
                let to = to.map(Member::Name);
                done(
                    client,
                    output,
                    &Request::TransferLeader { to },
                    "another node leads",
                )
                .await
            }
        }
    }
}

/// Waits until the removed node has emptied its state, so that it may join again with the next command. It is removed
/// in any case.
async fn noticed(client: &AdminClient) {
    let empty = async || {
        let status = client.status().await;
        status.is_ok_and(|status| status.cluster_id.is_none())
    };
    let work = async {
        while !empty().await {
            sleep(LOOK).await;
        }
    };
    let _ = timeout(
        NOTICE,
        told("waiting until it has forgotten the cluster", work),
    )
    .await;
}

/// Runs `xmpp cluster enable` and `xmpp cluster disable`.
fn clustered(home: &Home, on: bool, output: Output) -> Result<Answer, Failure> {
    let mut file = ClusterFile::read(home)?;
    if file.clustered != on {
        if process::holder(home)?.is_some() {
            return Err(Failure::refused(
                "the node is enabled, and would not notice",
                "xmpp disable, then again",
            ));
        }
        let cluster = home.cluster_id();
        if let Some(cluster) = cluster.filter(|cluster| !on && file.alone.as_ref() != Some(cluster))
        {
            return Err(Failure::refused(
                format!("the node is a member of cluster {cluster}"),
                "xmpp rescue <file> saves its stanzas, then xmpp cluster remove takes it out while it is enabled; xmpp reset makes it a new node",
            ));
        }
        file.clustered = on;
        file.initialize = None;
        file.save(home)?;
    }
    let text = match (on, home.cluster_id()) {
        (true, None) => {
            "the cluster is enabled; next: xmpp cluster initialize on the first node, xmpp enable and xmpp cluster join <address> on the others"
        }
        (true, Some(_)) => "the cluster is enabled",
        (false, _) => {
            "the cluster is disabled: with xmpp enable the node is alone, without resilience"
        }
    };
    Answer::of(output, &file, || format!("Success: {text}\n"))
}

/// Runs `xmpp cluster initialize` for a node with a directory of its own.
async fn initialize(
    home: &Home,
    client: &AdminClient,
    id: Option<String>,
    output: Output,
) -> Result<Answer, Failure> {
    let mut file = ClusterFile::read_enabled(home)?;
    let id = match (home.cluster_id(), id) {
        (None, wanted) => wanted.map_or_else(random_id, Ok)?,
        (Some(cluster), _) if file.alone.as_ref() != Some(&cluster) => {
            return Err(Failure::refused(
                format!("the node is a member of cluster {cluster} already"),
                "xmpp rescue <file> saves its stanzas, then xmpp reset makes it a new node",
            ));
        }
        (Some(cluster), Some(wanted)) if wanted != cluster => {
            return Err(Failure::refused(
                format!(
                    "the node was alone until now, as cluster {cluster}, and a cluster keeps its id"
                ),
                "without --id it goes on with what it has; xmpp rescue <file> saves its stanzas, then xmpp reset makes it a new node",
            ));
        }
        (Some(cluster), _) => cluster,
    };
    let request = Request::Initialize {
        cluster_id: id.clone(),
    };
    if let Some(fault) = request.fault() {
        return Err(Failure::Usage(fault.to_string()));
    }
    if process::holder(home)?.is_none() {
        file.initialize = Some(id);
        file.save(home)?;
        return Answer::of(output, &file, || {
            "Success: the cluster begins with this node at the next xmpp enable\n".to_owned()
        });
    }
    let given = enable::found(home, &mut file, id.clone(), client).await?;
    Answer::of(output, &file, || {
        format!("Success: cluster {id} is initialized, with {given} bridge(s) that were kept\n")
    })
}

pub(super) fn peer_address(text: &str) -> Result<HostPort, String> {
    HostPort::parse_or_port(text, PEER_PORT).map_err(|error| error.to_string())
}

pub(super) fn random_id() -> Result<String, Failure> {
    let mut bytes = [0; 8];
    let filled = SystemRandom::new().fill(&mut bytes);
    filled.map_err(|_| Failure::Local("the system gives no random numbers".to_owned()))?;
    Ok(bytes.iter().map(|byte| format!("{byte:02x}")).collect())
}

const PEER_PORT: u16 = 7222;

#[cfg(test)]
mod tests {
    use xmpp_node::admin::test_control::status;

    use super::*;

    #[test]
    fn the_list_of_peers_has_ports_that_there_are() {
        let mut status = status();
        let serves = status.serves.as_mut().expect("the sample serves both");
        serves.client = None;
        serves.component.set_port(5275);
        assert!(text::cluster_status(&status).contains("198.51.100.32:5275\n"));
        status.peers[0].served_port = Some(6222);
        let told = format!("{}:6222", status.peers[0].address.host());
        assert!(text::cluster_status(&status).contains(&told));
        // On one host, the members tell each other apart by their ports.
        status.address = status.address.with_port(7301);
        assert!(text::cluster_status(&status).contains("198.51.100.32:7301\n"));
    }
}
