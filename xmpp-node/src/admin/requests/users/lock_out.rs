//! The request `lock_out_user`.

use xmpp_core::modules::abuse::Command;
use xmpp_core::router::{ConfigureError, Level};
use xmpp_node_api::admin::{AdminError, ErrorCode, Secret};
use xmpp_node_api::shell::word;
use xmpp_replication::consensus::ConsensusError;

use crate::admin::requests::rooms::normalised;
use crate::node::Node;

impl Node {
    pub(in crate::admin::requests) async fn lock_out_user(
        &self,
        name: &str,
        password: Option<Secret>,
    ) -> Result<(), AdminError> {
        let user = normalised("name", &self.show_user(name).await?.jid)?;
        // A directory would admit the device again, also if the user is not tied to it at present.
        let has_only_passwords = self
            .served(user.domain())
            .is_none_or(|it| it.directory.is_none() && it.settings.passwords);
        let credentials = match password {
            Some(password) if has_only_passwords => {
                Some(self.sealed_credentials(user.as_str(), &password).await?)
            }
            Some(_) => {
                let text = format!(
                    "password: changing the password cannot lock out a user of {}, because the domain uses a directory or \
                     has password login disabled",
                    user.domain()
                );
                return Err(AdminError::new(ErrorCode::Conflict, text).with_fix(format!(
                    "disable the user with `xmpp user lock-out {name} --disable`, replace the credentials, then enable the user again", name = word(name)
                )));
            }
            None => None,
        };
        match self
            .configure_at_level(&Command::LockOut(user, credentials).into(), Level::ABUSE)
            .await
        {
            Err(ConsensusError::Refused(ConfigureError::Unknown)) => {
                Err(self.unknown_user(name).await)
            }
            other => other.map_err(|error| self.level_failure(error, Level::ABUSE)),
        }
    }
}
