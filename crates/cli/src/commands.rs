//! The commands of `xmpp`. Each has the module of its name, and `overview` runs if none is given.

mod abuse;
mod acme;
mod announce;
mod app;
mod backup;
mod callbridge;
mod certs;
mod chat;
mod cluster;
mod completions;
mod data;
mod demo;
mod disable;
mod doctor;
mod domain;
mod enable;
mod erasure;
mod federation;
mod group;
pub(super) mod import;
mod init;
mod invite;
mod jitsi;
mod join;
mod listen;
mod man;
mod overview;
mod pubsub;
mod reload;
mod rescue;
mod reset;
mod restore;
mod room;
mod status;
mod store;
mod support_bundle;
mod user;
mod web;

use std::path::PathBuf;

use clap::{Parser, Subcommand};
use clap_complete::Shell;
use xmpp_demo::DemoCommand;

use self::abuse::AbuseCommand;
use self::acme::AcmeCommand;
use self::announce::AnnounceCommand;
use self::app::AppCommand;
use self::backup::BackupCommand;
use self::callbridge::CallbridgeCommand;
use self::certs::CertsCommand;
use self::chat::ChatCommand;
use self::cluster::ClusterCommand;
use self::data::DataCommand;
use self::doctor::DoctorCommand;
use self::domain::DomainCommand;
use self::erasure::ErasureCommand;
use self::federation::FederationCommand;
use self::group::GroupCommand;
use self::import::ImportCommand;
use self::init::InitCommand;
use self::invite::InviteCommand;
use self::jitsi::JitsiCommand;
use self::join::JoinCommand;
use self::listen::ListenCommand;
use self::rescue::RescueCommand;
use self::reset::ResetCommand;
use self::restore::RestoreCommand;
use self::room::RoomCommand;
use self::store::StoreCommand;
use self::support_bundle::BundleCommand;
use self::user::UserCommand;
use self::web::WebCommand;
use crate::target::Target;
use crate::{Answer, Failure, Output, managed};

/// Manage XMPP nodes and their cluster.
#[derive(Debug, Parser)]
#[command(name = "xmpp", version = xmpp_node_api::version::VERSION, disable_help_subcommand = true)]
#[command(
    after_help = "Without a command, xmpp prints the node's settings. Run `xmpp <command> --help` for more examples.\n\nExit codes: 0 success; 1 a problem was found or the request was rejected; 2 invalid usage; 3 the node is unreachable."
)]
pub struct Cli {
    #[command(flatten)]
    target: Target,
    /// Output format.
    #[arg(short, long, global = true, value_enum, default_value = "text")]
    pub(super) output: Output,
    /// Without a command, prints the settings of the node.
    #[command(subcommand)]
    command: Option<Command>,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Create a cluster on this host, with certificates and chat.
    Init(InitCommand),
    /// Join this host to a cluster with an invitation.
    Join(JoinCommand),
    /// Create or revoke invitations for additional hosts.
    Invite(InviteCommand),
    /// Manage XMPP domains and their login methods.
    Domain(DomainCommand),
    /// Set the network interface that the node listens on.
    Listen(ListenCommand),
    /// Set the node's TLS key and certificate.
    Certs(CertsCommand),
    /// Get and renew certificates from a CA such as Let's Encrypt.
    #[command(subcommand)]
    Acme(AcmeCommand),
    /// Check the configuration and start the node.
    Enable,
    /// Stop the node. Warns if the cluster would lose its quorum.
    Disable {
        /// Skip the confirmation prompt after that warning.
        #[arg(long)]
        yes: bool,
    },
    /// Delete node configuration and data; keep keys and certificates.
    Reset(ResetCommand),
    /// Manage the cluster and its members.
    #[command(subcommand)]
    Cluster(ClusterCommand),
    /// Manage the Call Bridges (components) and their secrets.
    #[command(subcommand, alias = "bridge")]
    Callbridge(CallbridgeCommand),
    /// Manage users and their passwords.
    #[command(subcommand)]
    User(UserCommand),
    /// Manage groups, whose members share contacts and rooms.
    #[command(subcommand)]
    Group(GroupCommand),
    /// Manage chat rooms.
    #[command(subcommand)]
    Room(RoomCommand),
    /// Manage publish-subscribe nodes, and publish to them.
    #[command(subcommand)]
    Pubsub(pubsub::PubsubCommand),
    /// Send a message to all users.
    Announce(AnnounceCommand),
    /// Manage applications: API tokens, incoming hooks and webhooks.
    #[command(subcommand)]
    App(AppCommand),
    /// Manage message history, OMEMO, avatars, file uploads and push.
    #[command(subcommand)]
    Chat(ChatCommand),
    /// Connect to other XMPP servers, and block their domains.
    #[command(subcommand)]
    Federation(FederationCommand),
    /// Show the message and file store, or change its database.
    #[command(subcommand)]
    Store(StoreCommand),
    /// List, cancel or complete pending data erasures.
    #[command(subcommand)]
    Erasure(ErasureCommand),
    /// Find top resource consumers; delete messages, files or rooms.
    #[command(subcommand)]
    Abuse(AbuseCommand),
    /// Import data from Prosody or ejabberd, or export it.
    #[command(subcommand)]
    Data(DataCommand),
    /// Use the cluster as the XMPP server for Jitsi Meet.
    #[command(subcommand)]
    Jitsi(JitsiCommand),
    /// Manage the accounts for the web pages.
    #[command(subcommand)]
    Web(WebCommand),
    /// Create, list and inspect encrypted backups.
    Backup(BackupCommand),
    /// Create a cluster from a backup on this empty node.
    Restore(RestoreCommand),
    /// Save the queued stanzas of a running or stopped node to a file.
    Rescue(RescueCommand),
    /// Print the status of a node.
    Status,
    /// Reload certificates and keys; list changes that need a restart.
    Reload,
    /// Diagnose problems in the deployment and suggest fixes.
    Doctor(DoctorCommand),
    /// Run a local demo cluster that shows failover.
    Demo(DemoCommand),
    /// Collect status, logs and settings for support, without secrets.
    SupportBundle(BundleCommand),
    /// Convert a list of Call Bridges to a manifest or script.
    Import(ImportCommand),
    /// Print the completion script for a shell.
    Completions {
        /// Shell to generate the script for.
        shell: Shell,
    },
    /// Write the manual pages into a directory.
    #[command(hide = true)]
    Man {
        /// Output directory.
        dir: PathBuf,
    },
}

impl Cli {
    /// The demo runs three bridges and a DNS server, other commands send one request.
    pub(super) const fn needs_threads(&self) -> bool {
        matches!(self.command, Some(Command::Demo(_)))
    }

    pub(super) async fn execute(self) -> Result<Answer, Failure> {
        let output = self.output;
        let target = &self.target;
        // The directory of the node, unless an operator manages it.
        let home = |field| managed::refuse(field).and_then(|()| target.home());
        let Some(command) = self.command else {
            return overview::overview(target, output).await;
        };
        match command {
            Command::Init(command) => command.execute(&home("spec.replicas")?, output).await,
            Command::Join(command) => command.execute(&home("spec.replicas")?, output).await,
            Command::Invite(command) => {
                managed::refuse("spec.replicas")?;
                command.execute(&target.client()?, output).await
            }
            Command::Domain(command) => command.execute(target, output).await,
            Command::Listen(command) => command.execute(&home("spec.expose")?, output),
            Command::Certs(command) => command.execute(&home("spec.tls")?, output),
            Command::Acme(command) => command.execute(&target.client()?, output).await,
            Command::Enable => enable::enable(&home("spec.hibernated")?, output).await,
            Command::Disable { yes } => {
                disable::disable(&home("spec.hibernated")?, yes, output).await
            }
            Command::Reset(command) => command.execute(&home("spec.replicas")?, output).await,
            Command::Man { dir } => man::write(&dir),
            Command::Completions { shell } => Ok(completions::script(shell)),
            Command::Cluster(command) => command.execute(target, output).await,
            Command::Callbridge(command) => command.execute(target, output).await,
            Command::User(command) => command.execute(&self.target.client()?, output).await,
            Command::Group(command) => command.execute(&self.target.client()?, output).await,
            Command::Room(command) => command.execute(&self.target.client()?, output).await,
            Command::Pubsub(command) => command.execute(&target.client()?, output).await,
            Command::Announce(command) => command.execute(&target.client()?, output).await,
            Command::App(command) => command.execute(&target.client()?, output).await,
            Command::Chat(command) => command.execute(target, output).await,
            Command::Federation(command) => command.execute(&target.client()?, output).await,
            Command::Erasure(command) => command.execute(&target.client()?, output).await,
            Command::Abuse(command) => command.execute(&target.client()?, output).await,
            Command::Store(command) => command.execute(&target.client()?, output).await,
            Command::Data(command) => command.execute(&target.client()?, output).await,
            Command::Jitsi(command) => command.execute(target, output).await,
            Command::Backup(command) => command.execute(target, output).await,
            Command::Restore(command) => command.execute(target, output).await,
            Command::Rescue(command) => command.execute(&target.home()?, output),
            Command::Web(command) => command.execute(&self.target, output).await,
            Command::Demo(command) => demo::execute(command, output).await,
            Command::Doctor(command) => command.execute(&self.target, output).await,
            Command::Import(command) => command.execute().map_err(Failure::of_import),
            Command::SupportBundle(command) => command.execute(&self.target, output).await,
            Command::Status => status::status(&target.client_of_any_release()?, output).await,
            Command::Reload => reload::reload(&self.target.client()?, output).await,
        }
    }
}
