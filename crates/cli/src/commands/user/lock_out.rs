//! `xmpp user lock-out`.

use std::path::PathBuf;

use clap::Args;
use xmpp_admin::connection::AdminClient;
use xmpp_node_api::admin::Request;
use xmpp_node_api::shell::word;

use super::{details, new_password, typed_user};
use crate::commands::abuse::Consent;
use crate::{Answer, Failure, Output, done, prompt};

#[derive(Debug, Args)]
pub(crate) struct LockOut {
    /// Name or address of the user.
    #[arg(value_parser = typed_user)]
    name: String,
    /// File with the new password, or `-` for standard input [default: a prompt, or standard
    /// input].
    #[arg(long, value_name = "FILE")]
    password_file: Option<PathBuf>,
    /// Disable the user instead of setting a password. This is the default for directory users.
    #[arg(long, conflicts_with = "password_file")]
    disable: bool,
    #[command(flatten)]
    consent: Consent,
}

impl LockOut {
    pub(super) async fn execute(
        self,
        client: &AdminClient,
        output: Output,
    ) -> Result<Answer, Failure> {
        let name = self.name;
        let file = self.password_file.as_deref();
        let user = details(client, &name).await?;
        let disables = self.disable || (user.directory && file.is_none());
        let effect = match (disables, user.directory) {
            (false, _) => "only the new password works".to_owned(),
            (true, false) => {
                format!(
                    "the user is disabled. Set a new password before you run `xmpp user enable {name}`",
                    name = word(&name)
                )
            }
            (true, true) => format!(
                "the user is disabled. Replace the user's credentials in the directory before you run `xmpp user enable {name}`",
                name = word(&name)
            ),
        };
        if self.consent.is_needed() {
            let warning = format!(
                "All devices of {name} lose their sessions and push registrations, and {effect}"
            );
            prompt::confirmed(&warning, "lock", "--yes")?;
        }
        let password = (!disables).then(|| new_password(file)).transpose()?;
        let text = format!("ended all sessions and push registrations of {name}; {effect}");
        done(
            client,
            output,
            &Request::LockOutUser { name, password },
            &text,
        )
        .await
    }
}
