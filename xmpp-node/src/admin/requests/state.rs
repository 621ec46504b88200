//! What a handler gets to read the replicated state ([`Reader`]) and to change it ([`Writer`]).
//!
//! Both types stand for the applied state, or in a preview for a clone of it ([`Trial`]). So a
//! handler need not know whether it is only previewed.

use std::ops::Deref;
use std::sync::Arc;

use parking_lot::RwLockReadGuard;
use tokio::sync::watch;
use xmpp_base::runtime::managed;
use xmpp_base::security::sealing::SealingKey;
use xmpp_core::modules::applications;
use xmpp_core::router::{Command, ConfigureError, Level, Leveled as _, Router};
use xmpp_node_api::admin::{AdminError, ErrorCode};
use xmpp_replication::consensus::types::Member;
use xmpp_replication::consensus::{Consensus, ConsensusError};

use super::membership::{failure, refusal};
use super::trial::Trial;
use crate::auth::directory::{Directory, Users};
use crate::auth::domains::{Domains, Served};
use crate::connection::StreamContext;
use crate::node::Node;

tokio::task_local! {
    /// The application that is charged for the commands of the present request.
    pub(in crate::admin) static PAYER: Option<String>;
}

/// Reads the replicated state, including its sealed parts.
#[derive(Clone)]
pub(crate) struct Reader {
    streams: Arc<StreamContext>,
    consensus: Arc<Consensus>,
    trial: Option<Trial>,
}

impl Reader {
    /// Locks the router. Hold the guard briefly, and call nothing that locks it
    /// again: a second lock would wait behind the next command, which waits for the first.
    pub(super) fn router(&self) -> RwLockReadGuard<'_, Router> {
        match &self.trial {
            Some(trial) => trial.router(),
            None => self.streams.applied.router(),
        }
    }

    /// A clone of the router as it is now.
    pub(super) fn fork(&self) -> Trial {
        let router = self.router().clone();
        Trial::new(router, *self.index().borrow(), self.now())
    }

    /// Whether the request is only previewed.
    pub(super) fn is_trial(&self) -> bool {
        self.trial.is_some()
    }

    /// The index of the last applied log entry.
    pub(super) fn index(&self) -> watch::Receiver<u64> {
        self.streams.applied.index()
    }

    /// The time of the log, in Unix milliseconds.
    pub(super) fn now(&self) -> u64 {
        self.streams.applied.now()
    }

    pub(super) fn members(&self) -> Vec<(u64, Member)> {
        self.consensus.members()
    }

    /// The domain of names without one. Unlike the router, this knows it without a cluster too.
    pub(super) fn first_domain(&self) -> &str {
        &self.streams.server.domain
    }

    /// The localpart and the domain of a user's name or address.
    pub(super) fn split_name<'a>(&'a self, name: &'a str) -> (&'a str, &'a str) {
        let parts = name.split_once('@');
        parts.unwrap_or_else(|| (name, self.first_domain()))
    }

    /// Opens the sealed settings of the domains.
    pub(super) fn domains(&self) -> &Domains {
        &self.streams.domains
    }

    /// The domain of this name, if users can be there.
    pub(super) fn served(&self, name: &str) -> Option<Arc<Served>> {
        self.domains().get(&self.router(), name)
    }

    pub(super) fn max_users(&self) -> u32 {
        self.domains().max_users(&self.router())
    }

    pub(super) fn sealing_key(&self) -> Result<Arc<SealingKey>, AdminError> {
        self.streams.sealing.load_full().ok_or_else(not_initialized)
    }

    pub(super) fn require_cluster(&self) -> Result<(), AdminError> {
        match self.members().is_empty() {
            true => Err(not_initialized()),
            false => Ok(()),
        }
    }

    /// Fails below a level. [`Writer::propose`] does that for each command. Handlers call this for
    /// what a command does not tell, such as sealed settings, or before the first of several steps.
    pub(super) fn require_level(&self, needed: Level) -> Result<(), AdminError> {
        let level = self.router().level();
        if level >= needed {
            return Ok(());
        }

        self.require_cluster()?;
        let subject = match needed {
            Level::ROOMS => "chat rooms require",
            _ => "this request requires",
        };
        let text = format!(
            "{subject} cluster feature level {needed}, but the cluster is at level {level}"
        );
        Err(AdminError::conflict(text)
            .with_fix("check `xmpp cluster level`, then run `xmpp cluster level raise`"))
    }
}

/// A [`Reader`] that also proposes commands.
pub(crate) struct Writer(Reader);

impl Writer {
    pub(super) fn new(node: &Node) -> Self {
        Self(Reader {
            streams: Arc::clone(&node.streams),
            consensus: Arc::clone(&node.consensus),
            trial: None,
        })
    }

    /// A writer whose commands go to a clone of the router instead of the log.
    pub(super) fn on_trial(&self) -> Self {
        Self(Reader {
            trial: Some(self.fork()),
            ..self.0.clone()
        })
    }

    /// Proposes a command, and waits for the router's decision.
    pub(super) async fn propose(&self, command: &Command<'_>) -> Result<(), ProposalError> {
        // The log may hold only what every release of this level can read.
        self.require_level(command.level())
            .map_err(ProposalError::Failed)?;

        self.submit(command).await.map_err(|error| match error {
            ConsensusError::Refused(ConfigureError::Fenced) => ProposalError::Failed(fenced_off()),
            ConsensusError::Refused(error) => ProposalError::Refused(error),
            error => ProposalError::Failed(failure(&self.consensus, error)),
        })
    }

    /// Proposes a command that has nothing to do if its object is gone, such as a removal.
    pub(super) async fn propose_unless_gone(
        &self,
        command: &Command<'_>,
    ) -> Result<(), AdminError> {
        match self.propose(command).await {
            Err(ProposalError::Refused(ConfigureError::Unknown)) => Ok(()),
            other => Ok(other?),
        }
    }

    async fn submit(&self, command: &Command<'_>) -> Result<(), ConsensusError> {
        if let Some(trial) = self.trial.clone() {
            return trial.configure(command).await;
        }

        let has_shares = self.router().level() >= Level::APPLICATION_SHARES;
        let payer = PAYER.try_with(Clone::clone).ok().flatten();
        match (payer, command) {
            (Some(name), Command::Module(command)) if has_shares => {
                let command = command.clone();
                let charged = applications::Command::OnBehalf { name, command };
                self.consensus.configure(&charged.into()).await
            }
            _ => self.consensus.configure(command).await,
        }
    }

    /// The users that `directory` manages. Their changes go to the log even in a preview.
    pub(super) fn directory_users<'a>(&'a self, directory: &'a Directory) -> Users<'a> {
        self.streams.users(directory)
    }
}

impl Deref for Writer {
    type Target = Reader;

    fn deref(&self) -> &Reader {
        &self.0
    }
}

/// Why a command has had no effect, or no known one.
pub(super) enum ProposalError {
    /// The router has refused it. Handlers explain the refusals that they expect.
    Refused(ConfigureError),
    /// The cluster's level is too low for it, it was too late, or no decision has arrived.
    Failed(AdminError),
}

impl From<ProposalError> for AdminError {
    fn from(error: ProposalError) -> Self {
        match error {
            ProposalError::Refused(error) => refusal(error),
            ProposalError::Failed(error) => error,
        }
    }
}

fn fenced_off() -> AdminError {
    let text = "this node has lost contact with the cluster, which has refused its late change";
    AdminError::new(ErrorCode::Unavailable, text)
        .with_fix("repeat the request if it is still wanted")
}

pub(super) fn not_initialized() -> AdminError {
    AdminError::new(
        ErrorCode::NotInitialized,
        "this node is not in a cluster yet",
    )
    .with_fix(managed::either(
        "run `xmpp cluster initialize` on the first node, and `xmpp cluster join <address>` on the \
         others",
        "`kubectl xmpp plan <cluster>` shows the operator's next step, or why it is waiting",
    ))
}
