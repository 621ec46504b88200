//! `xmpp user rename`.

use clap::Args;
use xmpp_admin::connection::AdminClient;
use xmpp_node_api::admin::Request;

use super::{details, typed_user};
use crate::commands::abuse::Consent;
use crate::{Answer, Failure, Output, access, done, prompt};

#[derive(Debug, Args)]
pub(crate) struct Rename {
    /// Name or address of the user.
    #[arg(value_parser = typed_user)]
    name: String,
    /// New name, in the same domain.
    #[arg(value_parser = typed_user)]
    new_name: String,
    #[command(flatten)]
    consent: Consent,
}

impl Rename {
    pub(super) async fn execute(
        self,
        client: &AdminClient,
        output: Output,
    ) -> Result<Answer, Failure> {
        let name = self.name;
        let new_name = self.new_name;
        let old = details(client, &name).await?.jid;
        let new = match old.split_once('@') {
            Some((_, domain)) if !new_name.contains('@') => format!("{new_name}@{domain}"),
            _ => new_name.clone(),
        };
        let request = Request::RenameUser { name, new_name };
        if self.consent.is_needed() {
            let more = access::preview(client, &request).await?;
            let warning = format!(
                "The sessions of {old} will end, and each device must log in again as {new}{more}"
            );
            prompt::confirmed(&warning, "rename", "--yes")?;
        }
        let text = format!(
            "renamed {old} to {new}, and ended the user's sessions; each device must log in with the new address. Tell the user, because apps only ask for the password again"
        );
        done(client, output, &request, &text).await
    }
}
