//! The limits that follow from the upload settings.
//!
//! The state has the limits as numbers, and the settings as they were given in sealed form. If the
//! numbers come from other defaults, the leader replaces them.

use std::time::Duration;

use tokio::time::sleep;
use xmpp_core::modules::upload::{Command, DEFAULT_QUOTA, Limits, Settings, uploads};
use xmpp_core::router::Level;
use xmpp_node_api::admin::Upload;
use xmpp_node_api::status::NodeRole;

use super::Files;
use super::bucket::unseal;

/// The limits for these settings, with the defaults of this level.
pub(crate) fn limits_of(given: &Upload, level: Level) -> Limits {
    let follows_size = given.total_bytes.is_none() && level >= Level::UPLOAD_SIZED_QUOTA;
    Limits {
        file_bytes: given.file_limit(),
        daily_bytes: given.daily_limit(),
        total_bytes: match given.total_limit() {
            Some(_) if follows_size => DEFAULT_QUOTA,
            limit => limit.unwrap_or(u64::MAX),
        },
    }
}

impl Files {
    /// Keeps the limits that were not given at their defaults, whenever this node leads.
    pub(super) async fn follow_defaults(&self) {
        let mut applied = self.context.applied.index();
        while applied.changed().await.is_ok() {
            if let Some(update) = self.limit_update() {
                let request = self.context.proposals.propose(&update.into());
                self.context.applied.wait_for(request).await;
            }
            sleep(CHECK_INTERVAL).await;
        }
    }

    /// The command that this node must propose, if it leads and the limits are outdated.
    fn limit_update(&self) -> Option<Command> {
        let (level, settings): (Level, Settings) = {
            let router = self.context.applied.router();
            (router.level(), uploads(&router).settings()?.clone())
        };
        let is_leader = self.consensus.leadership().borrow().role == NodeRole::Leader;
        if !is_leader || level < Level::UPLOAD_DEFAULTS {
            return None;
        }

        let limits = limits_of(&unseal(&self.context, &settings.sealed)?, level);
        (limits != settings.limits()).then_some(Command::UpdateLimits(settings.sealed, limits))
    }
}

/// The least time between two checks.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_given_limit_stays_even_if_it_was_once_the_default() {
        let unset = limits_of(&Upload::default(), Level::NEWEST);
        assert_eq!(unset.file_bytes, 64 << 20);
        assert_eq!(unset.total_bytes, DEFAULT_QUOTA);

        let given = Upload {
            file_bytes: Some(10 << 20),
            total_bytes: Some(4 << 30),
            ..Upload::default()
        };
        let expected = Limits {
            file_bytes: 10 << 20,
            daily_bytes: 100 << 20,
            total_bytes: 4 << 30,
        };
        assert_eq!(limits_of(&given, Level::NEWEST), expected);
    }
}
