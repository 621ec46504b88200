//! `xmpp user list` and `xmpp user show`.

use clap::{Args, ValueEnum};
use serde::Serialize;
use xmpp_admin::connection::AdminClient;
use xmpp_node_api::admin::{
    DisabledBy, KnownDevice, MAX_PAGE, Only, Search, User, UserDetails, call,
};

use crate::terminal::inline;
use crate::{Answer, Failure, Output, typed_name};

#[derive(Debug, Args)]
pub(crate) struct List {
    /// List only users whose address, display name or groups contain this text.
    text: Option<String>,
    /// List only the users of this domain.
    #[arg(long, value_parser = typed_name)]
    domain: Option<String>,
    /// List only users in this state.
    #[arg(long, value_name = "STATE")]
    only: Option<State>,
    /// Print one line per user, with the state and the nodes that the user is connected to.
    #[arg(long)]
    table: bool,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum State {
    /// Users with a session.
    Online,
    /// Users whose login is disabled.
    Disabled,
}

/// A user in JSON: the fields of [`User`], and further ones only where they say something.
#[derive(Serialize)]
struct Listed<'a> {
    #[serde(flatten)]
    user: User,
    #[serde(skip_serializing_if = "str::is_empty")]
    display_name: &'a str,
    #[serde(skip_serializing_if = "Option::is_none")]
    disabled: Option<DisabledBy>,
}

impl List {
    pub(super) async fn execute(
        self,
        client: &AdminClient,
        output: Output,
    ) -> Result<Answer, Failure> {
        let search = Search {
            text: self.text.unwrap_or_default(),
            domain: self.domain,
            only: self.only.map(|it| match it {
                State::Online => Only::Online,
                State::Disabled => Only::Disabled,
            }),
            ..Search::default()
        };
        let users = find(client, search).await?;
        if users.is_empty() {
            crate::commands::status::require_cluster(&client.status().await?)?;
        }
        let listed = users.iter().map(|it| Listed {
            user: it.into(),
            display_name: &it.display_name,
            disabled: it.disabled,
        });
        Answer::of(output, &listed.collect::<Vec<_>>(), || match self.table {
            true => table(users.iter().map(row)),
            false => users.iter().map(|it| block(&it.into())).collect(),
        })
    }
}

/// All pages of a search.
pub(crate) async fn find(
    client: &AdminClient,
    mut search: Search,
) -> Result<Vec<UserDetails>, Failure> {
    let mut users = Vec::new();
    search.limit = Some(MAX_PAGE);
    loop {
        let page = client.request(call::FindUsers(search.clone())).await?;
        users.extend(page.users);
        search.after = page.next;
        if search.after.is_none() {
            return Ok(users);
        }
    }
}

pub(crate) async fn details(client: &AdminClient, name: &str) -> Result<UserDetails, Failure> {
    Ok(*client
        .request(call::ShowUser {
            name: name.to_owned(),
        })
        .await?)
}

/// Fails unless the user exists.
pub(super) async fn require(client: &AdminClient, name: &str) -> Result<(), Failure> {
    details(client, name).await.map(drop)
}

/// Scripts read these lines, so they stay as the releases print them.
fn block(user: &User) -> String {
    format!(
        "***\nUser      : {}\nAddress   : {}\nResources : {}\nWaiting   : {}\n",
        user.name,
        user.jid,
        user.resources.join(", "),
        user.waiting
    )
}

type Row = [String; 4];

fn row(user: &UserDetails) -> Row {
    let devices = user.devices.iter().map(|it| match &it.node {
        Some(node) => format!("{} at {node}", it.resource),
        None => format!("{} (disconnected, resumable)", it.resource),
    });
    let state = match user.disabled {
        Some(_) => "disabled",
        None => presence(user.devices.len()),
    };
    [
        user.jid.clone(),
        state.to_owned(),
        user.waiting.to_string(),
        devices.collect::<Vec<_>>().join(", "),
    ]
}

const fn presence(sessions: usize) -> &'static str {
    if sessions == 0 { "offline" } else { "online" }
}

/// One line for each user. A very long address moves only its own line out of the columns.
fn table(rows: impl Iterator<Item = Row>) -> String {
    let heading = ["USER", "STATE", "WAITING", "DEVICES"].map(str::to_owned);
    let rows: Vec<Row> = [heading].into_iter().chain(rows).collect();
    let width = rows
        .iter()
        .map(|row| row[0].chars().count())
        .filter(|it| *it <= 48)
        .max()
        .unwrap_or_default();
    let line = |[user, state, waiting, devices]: &Row| {
        let line = format!("{user:<width$}  {state:<8}  {waiting:>7}  {devices}");
        inline(line.trim_end()) + "\n"
    };
    rows.iter().map(line).collect()
}

pub(super) fn render(user: &UserDetails) -> String {
    let erased = user
        .erasure_due
        .map(|due| format!("due at {} UTC", due.shown()));
    let state = match user.disabled {
        Some(_) => format!("disabled {}", user.described_reasons()),
        None => presence(user.devices.len()).to_owned(),
    };
    let last_seen = user.last_seen.map(|it| format!("{} UTC", it.shown()));
    let log_in = match (user.directory, user.keys.as_slice()) {
        (true, _) => "directory".to_owned(),
        (false, []) => "no password".to_owned(),
        (false, keys) => format!("password, with credentials for {}", keys.join(" and ")),
    };
    let rows = [
        ("User", user.name.clone()),
        ("Address", user.jid.clone()),
        ("Name", user.display_name.clone()),
        ("Nickname", user.nickname.clone().unwrap_or_default()),
        ("State", state),
        ("Seen", last_seen.unwrap_or_default()),
        ("Erasure", erased.unwrap_or_default()),
        ("Login", log_in),
        ("Groups", user.groups.join(", ")),
        ("Roles", user.roles.join(", ")),
        ("Waiting", user.waiting.to_string()),
    ];
    let devices = user.devices.iter().map(|it| {
        let place = it
            .node
            .as_ref()
            .map_or_else(|| "disconnected".to_owned(), |node| format!("at {node}"));
        (
            "Device",
            format!(
                "{}, {place} since {} UTC, {} unacknowledged",
                it.resource,
                it.since.shown(),
                it.queued
            ),
        )
    });
    let rows = rows
        .into_iter()
        .chain(devices)
        .chain(user.known_devices.iter().map(|it| ("Known", known(it))))
        .chain(
            user.push
                .iter()
                .map(|it| ("Push", super::test_push::line(it))),
        )
        .filter(|(_, value)| !value.is_empty());
    rows.map(|(label, value)| format!("{label:<8}: {}\n", inline(&value)))
        .collect()
}

fn known(device: &KnownDevice) -> String {
    let resource = device.resource.as_ref().map(|it| format!("resource {it}"));
    let token = device
        .token_expires
        .map(|it| format!("token until {} UTC", it.shown()));
    let parts = [
        device.id.clone(),
        device.software.clone(),
        device.name.clone(),
        resource.unwrap_or_default(),
        format!("last login {} UTC", device.last_login.shown()),
        token.unwrap_or_else(|| "no token".to_owned()),
    ];
    let parts: Vec<_> = parts.into_iter().filter(|it| !it.is_empty()).collect();
    parts.join(", ")
}

#[cfg(test)]
mod tests {
    use xmpp_node_api::admin::Device;
    use xmpp_node_api::time::Timestamp;

    use super::*;

    #[test]
    fn each_user_has_one_line_with_the_nodes_of_its_devices() {
        let device = |resource: &str, node: Option<&str>| Device {
            resource: resource.to_owned(),
            node: node.map(str::to_owned),
            since: Timestamp::from_unix_ms(0),
            queued: 0,
        };
        let ann = UserDetails {
            jid: "ann@x.test".to_owned(),
            devices: vec![device("desk", Some("xmpp2")), device("a\nb", None)],
            ..UserDetails::default()
        };
        let bo = UserDetails {
            jid: "bo@x.test".to_owned(),
            disabled: Some(DisabledBy::Directory),
            waiting: 3,
            ..UserDetails::default()
        };
        assert_eq!(
            table([&ann, &bo].into_iter().map(row))
                .lines()
                .collect::<Vec<_>>(),
            [
                "USER        STATE     WAITING  DEVICES",
                "ann@x.test  online          0  desk at xmpp2, a\u{fffd}b (disconnected, resumable)",
                "bo@x.test   disabled        3",
            ]
        );
    }
}
