//! `xmpp user link`.

use clap::Args;
use xmpp_admin::connection::AdminClient;
use xmpp_node_api::admin::{DisabledBy, Request};
use xmpp_node_api::shell::word;

use super::{details, typed_user};
use crate::{Answer, Failure, Output};

#[derive(Debug, Args)]
pub(crate) struct Link {
    /// Names or addresses of the users. The command stops at the first one that cannot be linked.
    #[arg(value_name = "NAME", required = true, value_parser = typed_user)]
    names: Vec<String>,
}

impl Link {
    pub(super) async fn execute(
        self,
        client: &AdminClient,
        output: Output,
    ) -> Result<Answer, Failure> {
        let mut response = None;
        let mut lines = Vec::new();
        for name in self.names {
            let note = match details(client, &name).await?.disabled {
                Some(DisabledBy::Administrator) => {
                    format!(
                        "; the user stays disabled until you run `xmpp user enable {name}`",
                        name = word(&name)
                    )
                }
                Some(DisabledBy::Directory) | None => String::new(),
            };
            lines.push(format!(
                "Success: linked {name} to the person who has this name in the directory{note}\n"
            ));
            response = Some(client.call(&Request::LinkUser { name }).await?);
        }
        Answer::of(output, &response, || lines.concat())
    }
}
