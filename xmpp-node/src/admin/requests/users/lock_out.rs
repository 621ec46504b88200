//! The request `lock_out_user`.

use xmpp_core::modules::abuse::Command;
use xmpp_core::router::ConfigureError;
use xmpp_node_api::admin::{AdminError, Secret};
use xmpp_node_api::shell::word;

use super::lists::{show_user, unknown_user};
use super::{holder_of, sealed_credentials};
use crate::admin::requests::rooms::normalised;
use crate::admin::requests::state::ProposalError::Refused;
use crate::admin::requests::state::Writer;

pub(crate) async fn lock_out_user(
    state: &Writer,
    name: &str,
    password: Option<Secret>,
) -> Result<(), AdminError> {
    let user = normalised("name", &show_user(state, name).await?.jid)?;
    // A directory would admit the device again, also if the user is not tied to it at present.
    let has_only_passwords = state
        .served(user.domain())
        .is_none_or(|it| it.directory.is_none() && it.settings.passwords);
    let credentials = match password {
        Some(password) if has_only_passwords => {
            if holder_of(state, user.as_str(), &password).await.is_some() {
                let text =
                    "password: is the present one, with which every device could log in again";
                return Err(AdminError::invalid(text).with_fix("choose another password"));
            }
            Some(sealed_credentials(state, user.as_str(), &password).await?)
        }
        Some(_) => {
            let text = format!(
                "password: changing the password cannot lock out a user of {}, because the domain uses a directory or \
                 has password login disabled",
                user.domain()
            );
            return Err(AdminError::conflict(text).with_fix(format!(
                "disable the user with `xmpp user lock-out {name} --disable`, replace the credentials, then enable the user again", name = word(name)
            )));
        }
        None => None,
    };
    let command = Command::LockOut(user, credentials).into();
    match state.propose(&command).await {
        Err(Refused(ConfigureError::Unknown)) => Err(unknown_user(state, name).await),
        other => Ok(other?),
    }
}
