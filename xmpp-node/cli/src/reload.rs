//! `xmpp reload` makes a node read its certificates again, and says which changed settings need a restart.

use xmpp_node_api::admin::{Reloaded, Request, Response};
use xmpp_node_client::admin::AdminClient;

use crate::{Answer, Failure, Output};

pub(crate) async fn reload(client: &AdminClient, output: Output) -> Result<Answer, Failure> {
    let response = client.call(&Request::Reload {}).await?;
    Answer::of(output, &response, || match &response {
        Response::Reloaded(Reloaded {
            unknown: Some(fault),
            ..
        }) => format!(
            "Warning: certificates are up to date, but this release would not start again: {fault}\nFix: mend the configuration file before a restart\n"
        ),
        Response::Reloaded(reloaded) => format!(
            "Warning: certificates are up to date, but these changed settings are not in force: {}\n\
             Fix: restart the node, for example by `xmpp disable` and `xmpp enable`; restart one member at a time\n",
            reloaded.need_restart.join(", ")
        ),
        _ => "Success: certificates are up to date\n".to_owned(),
    })
}
