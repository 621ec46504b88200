//! Proposes commands that need a cluster level, and explains a level that is too low. The commands
//! for the request of an application are charged to it.

use xmpp_core::modules::applications;
use xmpp_core::router::{Command, ConfigureError, Level};
use xmpp_node_api::admin::{AdminError, ErrorCode};
use xmpp_replication::consensus::ConsensusError;

use super::bridges::not_initialized;
use super::failure;
use super::trial::Trial;
use crate::node::Node;

tokio::task_local! {
    /// The application whose request is being fulfilled. Handlers do not pass it on, so none can
    /// forget to.
    pub(in crate::admin) static PAYER: Option<String>;
}

impl Node {
    /// Proposes a command, for a request that has no words of its own for any refusal.
    pub(super) async fn apply_at_level(
        &self,
        command: &Command<'_>,
        needed: Level,
    ) -> Result<(), AdminError> {
        let done = self.configure_at_level(command, needed).await;
        done.map_err(|error| self.level_failure(error, needed))
    }

    /// Proposes a command that exists from the level `needed` on.
    pub(super) async fn configure_at_level(
        &self,
        command: &Command<'_>,
        needed: Level,
    ) -> Result<(), ConsensusError> {
        // A member of an older release could not read the command in the log.
        let level = self.streams.applied.router().level();
        if level < needed {
            return Err(ConsensusError::Refused(ConfigureError::LevelTooLow));
        }

        if let Some(trial) = Trial::current() {
            return trial.configure(command).await;
        }

        let payer = PAYER.try_with(Clone::clone).ok().flatten();
        match (payer, command) {
            (Some(name), Command::Module(command)) if level >= Level::APPLICATION_SHARES => {
                let command = command.clone();
                let charged = applications::Command::OnBehalf { name, command };
                self.consensus.configure(&charged.into()).await
            }
            _ => self.consensus.configure(command).await,
        }
    }

    /// The answer to a request that needs the level `needed`, and whose command has failed.
    pub(super) fn level_failure(&self, error: ConsensusError, needed: Level) -> AdminError {
        if self.consensus.members().is_empty() {
            return not_initialized();
        }
        match error {
            ConsensusError::Refused(ConfigureError::LevelTooLow) => {
                let level = self.streams.applied.router().level();
                let text = match needed {
                    Level::ROOMS => format!(
                        "chat rooms require cluster feature level {needed}, but the cluster is \
                         at level {level}"
                    ),
                    _ => format!(
                        "this request requires cluster feature level {needed}, but the cluster \
                         is at level {level}"
                    ),
                };
                AdminError::new(ErrorCode::Conflict, text)
                    .with_fix("check `xmpp cluster level`, then run `xmpp cluster level raise`")
            }
            error => failure(self, error),
        }
    }
}
