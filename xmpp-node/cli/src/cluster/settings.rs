//! `xmpp cluster limits` and `xmpp cluster contacts`: settings of the whole cluster that change while it runs.

use bytesize::ByteSize;
use clap::Args;
use xmpp_node_api::admin::{Contacts, LimitChange, Request, Response};
use xmpp_node_client::admin::AdminClient;

use crate::{Answer, Failure, Output};

#[derive(Debug, Args)]
pub(crate) struct LimitArguments {
    /// Maximum number of stanzas queued per session.
    #[arg(long, value_name = "COUNT")]
    session_queue_stanzas: Option<usize>,
    /// Maximum queue size per session, such as 32MiB.
    #[arg(long, value_name = "SIZE")]
    session_queue_bytes: Option<ByteSize>,
    /// Maximum total size of all session queues.
    #[arg(long, value_name = "SIZE")]
    state_bytes: Option<ByteSize>,
    /// Storage budget of a module, such as roster=1GiB or roster=default.
    #[arg(long, value_name = "MODULE=SIZE", value_parser = budget)]
    budget: Vec<(String, Option<u64>)>,
}

#[derive(Debug, Args)]
pub(crate) struct ContactArguments {
    /// Set the contact addresses of one type, such as admin=mailto:admin@example.test. An empty value removes them.
    #[arg(long, value_name = "PURPOSE=URI", value_parser = pair)]
    set: Vec<(String, String)>,
}

pub(super) async fn limits(
    client: &AdminClient,
    wanted: LimitArguments,
    output: Output,
) -> Result<Answer, Failure> {
    let bytes = |size: ByteSize| size.0 as usize;
    let change = LimitChange {
        session_queue_stanzas: wanted.session_queue_stanzas,
        session_queue_bytes: wanted.session_queue_bytes.map(bytes),
        state_bytes: wanted.state_bytes.map(bytes),
        budgets: wanted.budget.into_iter().collect(),
    };
    let is_change = change != LimitChange::default();
    show(
        client,
        if is_change {
            Request::SetLimits(change)
        } else {
            Request::ShowLimits {}
        },
        output,
    )
    .await
}

pub(super) async fn contacts(
    client: &AdminClient,
    wanted: ContactArguments,
    output: Output,
) -> Result<Answer, Failure> {
    let mut addresses = Contacts::new();
    for (purpose, uri) in wanted.set {
        addresses
            .entry(purpose)
            .or_default()
            .extend(Some(uri).filter(|it| !it.is_empty()));
    }
    let is_change = !addresses.is_empty();
    show(
        client,
        if is_change {
            Request::SetContacts { addresses }
        } else {
            Request::ShowContacts {}
        },
        output,
    )
    .await
}

async fn show(client: &AdminClient, request: Request, output: Output) -> Result<Answer, Failure> {
    let response = client.call(&request).await?;
    let rows = match &response {
        Response::Limits(limits) => {
            let queues = [
                (
                    "session_queue_stanzas",
                    limits.session_queue_stanzas.to_string(),
                ),
                (
                    "session_queue_bytes",
                    ByteSize(limits.session_queue_bytes).to_string(),
                ),
                ("state_bytes", ByteSize(limits.state_bytes).to_string()),
            ];
            let budgets = limits.budgets.iter().map(|(module, it)| {
                (
                    format!("budget {module}"),
                    format!("{} of {}", ByteSize(it.used), ByteSize(it.limit)),
                )
            });
            queues
                .map(|(name, value)| (name.to_owned(), value))
                .into_iter()
                .chain(budgets)
                .collect()
        }
        Response::Contacts(all) if !all.is_empty() => all
            .iter()
            .map(|(purpose, uris)| (purpose.clone(), uris.join(" ")))
            .collect(),
        _ => vec![("contact addresses".to_owned(), "none".to_owned())],
    };
    Answer::of(output, &response, || {
        rows.iter()
            .map(|(name, value)| format!("{name:22}: {value}\n"))
            .collect()
    })
}

fn pair(text: &str) -> Result<(String, String), String> {
    let (name, value) = text.split_once('=').ok_or("must be NAME=VALUE")?;
    Ok((name.to_owned(), value.to_owned()))
}

fn budget(text: &str) -> Result<(String, Option<u64>), String> {
    let (module, size) = pair(text)?;
    let size = (size != "default")
        .then(|| size.parse::<ByteSize>())
        .transpose()?;
    Ok((module, size.map(|it| it.0)))
}
