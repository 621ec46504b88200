//! `xmpp cluster limits` and `xmpp cluster contacts`: settings of the whole cluster that change
//! while it runs.

use bytesize::ByteSize;
use clap::Args;
use serde::Serialize;
use xmpp_admin::connection::AdminClient;
use xmpp_node_api::admin::{ClusterLimits, Contacts, LimitChange, Request, Response, call};
use xmpp_node_api::config::validate_expected_users;
use xmpp_node_api::status::SizeStatus;
use xmpp_rules::size::Size;

use crate::{Answer, Failure, Output, managed};

#[derive(Debug, Args)]
pub(crate) struct LimitArguments {
    /// Expected number of users, or "default" for 10000. It determines the defaults of all limits
    /// and budgets.
    #[arg(long, value_name = "COUNT", value_parser = expected_users_or_default, conflicts_with_all = ["session_queue_stanzas", "session_queue_bytes", "state_bytes", "budget"])]
    expected_users: Option<ExpectedUsers>,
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

/// `None` is the default.
#[derive(Clone, Copy, Debug)]
struct ExpectedUsers(Option<u32>);

/// The output of `xmpp cluster limits`.
#[derive(Serialize)]
struct Shown {
    #[serde(flatten)]
    limits: ClusterLimits,
    #[serde(skip_serializing_if = "Option::is_none")]
    size: Option<SizeStatus>,
}

#[derive(Debug, Args)]
pub(crate) struct ContactArguments {
    /// Set the contact addresses of one type, such as admin=mailto:admin@example.test. An empty
    /// value removes them.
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
    let limits = match wanted.expected_users {
        Some(ExpectedUsers(expected_users)) => {
            managed::refuse("spec.expectedUsers")?;
            client.request(call::SetSize { expected_users }).await?
        }
        None if change == LimitChange::default() => client.request(call::ShowLimits {}).await?,
        None => client.request(call::SetLimits(change)).await?,
    };
    let size = client.status().await?.size;
    let shown = Shown { limits, size };
    Answer::of(output, &shown, || table(&shown.rows()))
}

impl Shown {
    fn rows(&self) -> Vec<(String, String)> {
        let mut rows = Vec::new();
        let limits = &self.limits;
        let mut add = |name: &str, value: String| rows.push((name.to_owned(), value));
        if let Some(size) = self.size {
            let users = size.expected_users.map(|it| it.to_string());
            add(
                "expected_users",
                users.unwrap_or_else(|| format!("{} (default)", Size::DEFAULT_USERS)),
            );
            add("users", format!("{} of {}", size.users, size.max_users));
            let capacity = size.room_capacity.unwrap_or(size.max_rooms);
            add("rooms", capacity.to_string());
            add("client_rooms", size.max_rooms.to_string());
            add(
                "connections",
                format!("{} on this node", size.max_connections),
            );
        }
        add(
            "session_queue_stanzas",
            limits.session_queue_stanzas.to_string(),
        );
        add(
            "session_queue_bytes",
            ByteSize(limits.session_queue_bytes).to_string(),
        );
        add("state_bytes", ByteSize(limits.state_bytes).to_string());
        for (module, it) in &limits.budgets {
            add(
                &format!("budget {module}"),
                format!("{} of {}", ByteSize(it.used), ByteSize(it.limit)),
            );
        }
        rows
    }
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
    let request = match addresses.is_empty() {
        true => Request::ShowContacts {},
        false => Request::SetContacts { addresses },
    };
    let response = client.call(&request).await?;
    let rows = match &response {
        Response::Contacts(all) if !all.is_empty() => all
            .iter()
            .map(|(purpose, uris)| (purpose.clone(), uris.join(" ")))
            .collect(),
        _ => vec![("contact addresses".to_owned(), "none".to_owned())],
    };
    Answer::of(output, &response, || table(&rows))
}

fn table(rows: &[(String, String)]) -> String {
    rows.iter()
        .map(|(name, value)| format!("{name:22}: {value}\n"))
        .collect()
}

/// Reads an expected number of users.
pub(crate) fn expected_users(text: &str) -> Result<u32, &'static str> {
    let users = text.parse().unwrap_or(0);
    validate_expected_users(users).map_or(Ok(users), Err)
}

fn expected_users_or_default(text: &str) -> Result<ExpectedUsers, &'static str> {
    let users = (text != "default").then(|| expected_users(text));
    users.transpose().map(ExpectedUsers)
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
