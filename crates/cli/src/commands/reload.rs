//! `xmpp reload` makes a node read its certificates again, and says which changed settings need a
//! restart or have no effect.

use xmpp_admin::connection::AdminClient;
use xmpp_node_api::admin::{Reloaded, Request, Response};

use crate::{Answer, Failure, Output, managed};

pub(crate) async fn reload(client: &AdminClient, output: Output) -> Result<Answer, Failure> {
    let response = client.call(&Request::Reload {}).await?;
    Answer::of(output, &response, || match &response {
        Response::Reloaded(reloaded) => warnings(reloaded),
        _ => "Success: certificates are up to date\n".to_owned(),
    })
}

fn warnings(reloaded: &Reloaded) -> String {
    if let Some(fault) = &reloaded.unknown {
        return format!(
            "Warning: certificates are up to date, but with this release and configuration the node would not start again: {fault}\nFix: {}\n",
            managed::either(
                "correct the configuration file before the next restart",
                "correct spec.config of XmppCluster <cluster> before the next restart"
            )
        );
    }
    let is_overridden = |key: &str| {
        let mut below = reloaded
            .overridden
            .iter()
            .filter_map(|it| key.strip_prefix(&it.key));
        below.any(|rest| rest.is_empty() || rest.starts_with('.'))
    };
    let changed = reloaded.need_restart.iter().map(String::as_str);
    let need_restart: Vec<&str> = changed.filter(|it| !is_overridden(it)).collect();
    let first = match need_restart.is_empty() {
        true => "Success: certificates are up to date\n".to_owned(),
        false => format!(
            "Warning: certificates are up to date, but these changed settings require a restart: {}\nFix: {}\n",
            need_restart.join(", "),
            managed::either(
                "restart the node with `xmpp disable` and `xmpp enable`, one member at a time",
                "the operator restarts one pod at a time: `kubectl xmpp plan <cluster>` shows the \
                 operator's next step, or why it is waiting"
            )
        ),
    };
    let overridden = reloaded.overridden.iter().map(|it| {
        format!(
            "Warning: {it}; restarting the node does not apply the file's value\nFix: {}\n",
            it.fix
        )
    });
    std::iter::once(first).chain(overridden).collect()
}
