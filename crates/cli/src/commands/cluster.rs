//! `xmpp cluster`: the cluster and its members.
//!
//! For a node with a directory of its own, see [`crate::home`], requests that must wait are kept
//! for its next start.

pub(super) mod catching_up;
pub(super) mod join;
mod keepalived;
mod level;
mod recover;
pub(crate) mod settings;
mod skip;
mod takeover;
mod trust;

use std::path::PathBuf;
use std::time::Duration;

use aws_lc_rs::rand::{SecureRandom, SystemRandom};
use clap::Subcommand;
use tokio::time::{sleep, timeout};
use xmpp_node_api::address::HostPort;
use xmpp_node_api::admin::{Member, Request};

use self::level::LevelCommand;
use crate::dns_records;
use crate::home::cluster_file::ClusterFile;
use crate::home::{Home, process};
use crate::target::Target;
use crate::{Answer, Failure, Output, done, lifecycle, managed};
use data_encoding::HEXLOWER;
use xmpp_admin::connection::AdminClient;
use xmpp_admin::progress::with_wait_notice;
use xmpp_admin::text::{self, peer_text};

/// The longest wait for a removed node to notice its removal, which takes about a second.
const NOTICE_TIMEOUT: Duration = Duration::from_secs(10);
const POLL_INTERVAL: Duration = Duration::from_millis(50);

#[derive(Debug, Subcommand)]
pub(super) enum ClusterCommand {
    /// Show the state and members of the cluster. Without a quorum, show this node's last known
    /// state.
    #[command(visible_aliases = ["show", "list"])]
    Status,
    /// Print the DNS records that clients, bridges and browsers need to find the members.
    Dns,
    /// Give this node a floating address, and print the configuration with which keepalived moves
    /// it to a healthy member.
    Keepalived(keepalived::KeepalivedArguments),
    /// Enable clustering on a stopped node. When started, the node waits for `cluster initialize`
    /// or `cluster join`.
    Enable,
    /// Disable clustering on a stopped node. When started, the node runs standalone, without
    /// resilience.
    Disable,
    /// Set the certificate bundle used to authenticate other nodes.
    Trust {
        /// PEM file with the certificates of all nodes.
        bundle: PathBuf,
    },
    /// Make all members present this member's certificate to clients, so that a failover needs no
    /// new trust.
    ShareCertificate,
    /// Create a cluster with this empty node as its first member. On a stopped node, this takes
    /// effect at the next start.
    Initialize {
        /// ID of the new cluster [default: a random ID].
        #[arg(long)]
        id: Option<String>,
    },
    /// Join this empty node to a cluster.
    Join {
        /// Address of a member of the cluster.
        #[arg(value_name = "HOST[:PORT]", value_parser = peer_address)]
        address: HostPort,
        /// Join even if that deletes this node's users, rooms and queued stanzas.
        #[arg(long)]
        discard: bool,
    },
    /// Reconnect this node to the other members after all their addresses have changed.
    Reach {
        /// New address of a member. One address can be enough, because members exchange their
        /// addresses.
        #[arg(value_name = "HOST[:PORT]", value_parser = peer_address, required = true)]
        addresses: Vec<HostPort>,
    },
    /// Rebuild the cluster from this member after a majority of the members is permanently lost.
    Recover {
        /// Skip the confirmation prompt.
        #[arg(long)]
        yes: bool,
        /// Recover from this member even if another member has newer data. The newer data is lost.
        #[arg(long)]
        discard: bool,
    },
    /// Declare that this restored cluster replaces its original. Until then, it calls no other
    /// server, hook or ACME CA, writes nothing to the bucket, and resumes no request.
    TakeOver {
        /// Skip the confirmation prompt.
        #[arg(long)]
        yes: bool,
    },
    /// Drop work of the original that this restored cluster would continue after `take-over`.
    DropHeld {
        /// What to drop.
        work: takeover::Work,
    },
    /// Resume a halted cluster by skipping the failed step of the replicated log.
    Skip(skip::SkipArguments),
    /// Remove a node from the cluster.
    Remove {
        /// Name of the node [default: this node, after a confirmation in a terminal].
        name: Option<String>,
    },
    /// Show or raise the cluster's feature level, and show the release of each member.
    Level {
        #[command(subcommand)]
        command: Option<LevelCommand>,
    },
    /// Show or change the expected number of users, the queue limits and the budgets of modules.
    Limits(settings::LimitArguments),
    /// Show or change the contact addresses that the server publishes to users.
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
            | Self::DropHeld { .. }
            | Self::Skip(_)
            | Self::TransferLeader { .. } => {}
            Self::Reach { .. } => managed::refuse_with(
                "members find each other by their pod names; the conditions of the XmppCluster say what they wait for",
            )?,
            Self::TakeOver { .. } => managed::refuse_with(
                "the operator does this unless the cluster is isolated: see the condition Isolated",
            )?,
            Self::Dns => managed::refuse_with(
                "set spec.expose, and read the DNS records from status.dns.zone",
            )?,
            Self::Keepalived(_) => managed::refuse_with(
                "on Kubernetes, the Services of spec.expose provide the stable addresses",
            )?,
            Self::Trust { .. } => managed::refuse_with(
                "the operator issues the certificates that members use to authenticate each other; for the server certificate, change spec.tls",
            )?,
            Self::ShareCertificate => {
                managed::refuse_with("all members already present the certificate of spec.tls")?
            }
            _ => managed::refuse("spec.replicas")?,
        }
        let client = &target.client()?;
        match self {
            Self::Dns => dns_records::show(client, output).await,
            Self::Keepalived(arguments) => arguments.execute(target, client, output).await,
            Self::Enable => clustered(&target.home()?, true, output),
            Self::Disable => clustered(&target.home()?, false, output),
            Self::Trust { bundle } => trust::trust(&target.home()?, &bundle, output),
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
                let text = "the members are connected again, and the other members will learn their new addresses";
                done(client, output, &Request::Reach { addresses }, text).await
            }
            Self::Recover { yes, discard } => recover::recover(client, yes, discard, output).await,
            Self::TakeOver { yes } => takeover::take_over(client, yes, output).await,
            Self::DropHeld { work } => takeover::drop_held(client, work, output).await,
            Self::Skip(arguments) => arguments.execute(&target.home()?, client, output).await,
            Self::Remove { name } => {
                let (itself, name) = match name {
                    Some(name) => (false, name),
                    None => (true, client.status().await?.name),
                };
                if itself && crate::confirm::is_interactive() {
                    let warning = format!("This node, {name}, will leave the cluster");
                    crate::prompt::confirmed(&warning, &name, "the node's name")?;
                }
                let text = format!("removed {name} from the cluster");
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
            Self::ShareCertificate => {
                let text = "the members share one certificate from the cluster's CA";
                done(client, output, &Request::ShareCertificate {}, text).await
            }
            Self::TransferLeader { to } => {
                let to = to.map(Member::Name);
                done(
                    client,
                    output,
                    &Request::TransferLeader { to },
                    "transferred leadership to another node",
                )
                .await
            }
        }
    }
}

/// Waits until the removed node has emptied its state, so that it may join again with the next
/// command. It is removed in any case.
async fn noticed(client: &AdminClient) {
    let empty = async || {
        let status = client.status().await;
        status.is_ok_and(|status| status.cluster_id.is_none())
    };
    let work = async {
        while !empty().await {
            sleep(POLL_INTERVAL).await;
        }
    };
    let _ = timeout(
        NOTICE_TIMEOUT,
        with_wait_notice("waiting for the node to leave the cluster", work),
    )
    .await;
}

/// Runs `xmpp cluster enable` and `xmpp cluster disable`.
fn clustered(home: &Home, on: bool, output: Output) -> Result<Answer, Failure> {
    let mut file = ClusterFile::read(home)?;
    if file.clustered != on {
        if process::holder(home)?.is_some() {
            return Err(Failure::refused(
                "this setting cannot be changed while the node is running",
                "run `xmpp disable`, then try again",
            ));
        }
        let cluster = home.cluster_id();
        if let Some(cluster) = cluster.filter(|cluster| !on && file.alone.as_ref() != Some(cluster))
        {
            return Err(Failure::refused(
                format!("the node is a member of cluster {cluster}"),
                "save the queued stanzas with `xmpp rescue <file>`, then run `xmpp cluster remove` while the node is running, or erase the node with `xmpp reset`",
            ));
        }
        file.clustered = on;
        file.initialize = None;
        file.save(home)?;
    }
    let text = match (on, home.cluster_id()) {
        (true, None) => {
            "clustering is enabled; next, run `xmpp cluster initialize` on the first node, and `xmpp enable` and `xmpp cluster join <address>` on the others"
        }
        (true, Some(_)) => "clustering is enabled",
        (false, _) => {
            "clustering is disabled; `xmpp enable` starts the node standalone, without resilience"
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
                format!("the node is already a member of cluster {cluster}"),
                "to start over, save the queued stanzas with `xmpp rescue <file>`, then run `xmpp reset`",
            ));
        }
        (Some(cluster), Some(wanted)) if wanted != cluster => {
            return Err(Failure::refused(
                format!(
                    "the node has run standalone as cluster {cluster}, and a cluster ID cannot be changed"
                ),
                "omit --id to keep the node's data; to start over, save the queued stanzas with `xmpp rescue <file>`, then run `xmpp reset`",
            ));
        }
        (Some(cluster), _) => cluster,
    };
    let request = Request::Initialize {
        cluster_id: id.clone(),
    };
    if let Some(error) = request.validation_error() {
        return Err(Failure::Usage(error.to_string()));
    }
    if process::holder(home)?.is_none() {
        file.initialize = Some(id);
        file.save(home)?;
        return Answer::of(output, &file, || {
            "Success: the cluster will be initialized when you run `xmpp enable`\n".to_owned()
        });
    }
    let given = lifecycle::found(home, &mut file, id.clone(), client).await?;
    Answer::of(output, &file, || {
        format!("Success: cluster {id} is initialized, with {given} previously added bridge(s)\n")
    })
}

pub(super) fn peer_address(text: &str) -> Result<HostPort, String> {
    HostPort::parse_or_port(text, PEER_PORT).map_err(|error| error.to_string())
}

pub(super) fn random_id() -> Result<String, Failure> {
    let mut bytes = [0; 8];
    let filled = SystemRandom::new().fill(&mut bytes);
    filled.map_err(|_| Failure::Local("the system's random number generator failed".to_owned()))?;
    Ok(HEXLOWER.encode(&bytes))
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
