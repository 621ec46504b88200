//! `xmpp announce`: one message to each user, by `send_message`.
//!
//! The key of each send follows from the announcement's ID and the user. So an interrupted
//! announcement can be resumed on any node, and nobody gets it twice.

use std::collections::BTreeMap;

use aws_lc_rs::digest::{SHA256, digest};
use clap::Args;
use futures::{StreamExt as _, stream};
use serde::Serialize;
use xmpp_admin::connection::{AdminClient, ClientError};
use xmpp_admin::nearest::instead;
use xmpp_admin::progress::say;
use xmpp_node_api::admin::{NewMessage, Only, Search, UserDetails, call};
use xmpp_node_api::time::Timestamp;

use crate::access::domain_of;
use crate::commands::{app, group, user};
use crate::terminal::inline;
use crate::{Answer, Failure, Output, confirm, prompt, typed_name};

#[derive(Debug, Args)]
pub(super) struct AnnounceCommand {
    /// Text of the message; `-` for standard input.
    text: String,
    /// Send only to the users of this domain.
    #[arg(long, value_parser = typed_name)]
    domain: Option<String>,
    /// Send only to the members of this group.
    #[arg(long)]
    group: Option<String>,
    /// Send only to users with a session.
    #[arg(long)]
    online: bool,
    /// List the recipients, and send nothing.
    #[arg(long)]
    dry_run: bool,
    /// Complete the announcement with this ID, within 24 hours. Users who have it are skipped.
    #[arg(long, value_name = "ID")]
    resume: Option<u64>,
    /// Skip the confirmation prompt.
    #[arg(long)]
    yes: bool,
}

#[derive(Serialize)]
struct Report {
    id: u64,
    sent: usize,
    /// The reason for each user whose message was refused.
    refused: BTreeMap<String, String>,
}

impl AnnounceCommand {
    pub(super) async fn execute(
        self,
        client: &AdminClient,
        output: Output,
    ) -> Result<Answer, Failure> {
        let text = match self.text.as_str() {
            "-" => prompt::read_text("-".as_ref())?.trim_end().to_owned(),
            text => text.to_owned(),
        };
        if text.trim().is_empty() {
            return Err(Failure::Usage("the announcement has no text".to_owned()));
        }

        let users = self.recipients(client).await?;
        if self.dry_run {
            return Answer::of(output, &users, || {
                users.iter().map(|it| inline(it) + "\n").collect()
            });
        }
        if !self.yes && confirm::is_interactive() {
            let warning = format!("The message goes to {}", counted(users.len()));
            prompt::confirmed(&warning, "send", "--yes")?;
        }

        let id = self.resume.unwrap_or_else(|| Timestamp::now().unix_ms());
        if matches!(output, Output::Text | Output::Wide) {
            say(format_args!(
                "If this command is interrupted, repeat it with --resume {id}\n"
            ));
        }
        let report = send(client, id, &text, &users).await?;

        let mut answer = Answer::of(output, &report, || report.text())?;
        answer.found = !report.refused.is_empty();
        Ok(answer)
    }

    /// The chosen users, without those who cannot log in and the accounts of programs.
    async fn recipients(&self, client: &AdminClient) -> Result<Vec<String>, Failure> {
        let applications = app::list(client).await?;
        let jitsi = client.status().await?.jitsi;
        let is_program = |user: &UserDetails| {
            let mut senders = applications.iter().flat_map(|it| &it.application.user);
            let mut of_jitsi = jitsi
                .iter()
                .flat_map(|it| [&it.focus, &it.videobridge_user]);
            (!has_login(user) && senders.any(|it| *it == user.jid))
                || of_jitsi.any(|it| *it == user.jid)
        };

        let search = Search {
            domain: self.domain.clone(),
            only: self.online.then_some(Only::Online),
            ..Search::default()
        };
        let mut users = user::find(client, search).await?;
        users.retain(|it| it.disabled.is_none() && !is_program(it));
        if let Some(name) = &self.group {
            let domain = self.domain.as_deref();
            let groups = group::names::require(client, name, domain, self.online).await?;
            if let [first, second, ..] = groups.as_slice() {
                let what = format!(
                    "--group: both {} and {} have a group {name:?}",
                    first.domain, second.domain
                );
                return Err(Failure::refused(what, "choose one with --domain"));
            }

            // A user's list lacks the group of all users.
            let is_automatic = |user: &UserDetails| {
                has_login(user)
                    && groups
                        .iter()
                        .any(|it| it.everyone && it.domain == domain_of(&user.jid))
            };
            users.retain(|it| it.groups.contains(name) || is_automatic(it));
        }
        if let Some(domain) = self.domain.as_ref().filter(|_| users.is_empty()) {
            require_domain(client, domain).await?;
        }

        // With `--online`, it is no mistake that nobody is online.
        if users.is_empty() && !self.online {
            let fix = "check --domain and --group with `xmpp user list`";
            return Err(Failure::refused("the announcement has no recipient", fix));
        }
        Ok(users.into_iter().map(|it| it.jid).collect())
    }
}

const fn has_login(user: &UserDetails) -> bool {
    user.directory || !user.keys.is_empty()
}

async fn require_domain(client: &AdminClient, name: &str) -> Result<(), Failure> {
    let domains = client.request(call::ListDomains {}).await?;
    if domains.iter().any(|it| it.name == name) {
        return Ok(());
    }

    let known = domains.iter().map(|it| it.name.as_str());
    Err(Failure::refused(
        format!("--domain: there is no domain {}", inline(name)),
        instead(name, known, "xmpp domain list"),
    ))
}

async fn send(
    client: &AdminClient,
    id: u64,
    text: &str,
    users: &[String],
) -> Result<Report, Failure> {
    let sends = users.iter().map(|user| {
        let mut message = NewMessage::new(user.as_str(), text);
        message.key = Some(key(id, user));
        async move {
            (
                user,
                client.request(call::SendMessage(Box::new(message))).await,
            )
        }
    });
    let mut results = stream::iter(sends).buffer_unordered(MAX_SENDS_AT_ONCE);

    let mut report = Report {
        id,
        sent: 0,
        refused: BTreeMap::new(),
    };
    while let Some((user, result)) = results.next().await {
        match result {
            Ok(_) => report.sent += 1,
            Err(error @ ClientError::Refused(_)) if !app::is_transient(&error) => {
                report.refused.insert(user.clone(), error.to_string());
            }
            Err(error) => {
                return Err(Failure::refused(
                    format!(
                        "the announcement stopped after {} of {}: {error}",
                        report.sent,
                        counted(users.len())
                    ),
                    format!("repeat the command with --resume {id}"),
                ));
            }
        }
    }
    Ok(report)
}

/// An address can be longer than a key may be.
fn key(id: u64, user: &str) -> String {
    let hash = digest(&SHA256, user.as_bytes());
    let number = hash
        .as_ref()
        .iter()
        .fold(0, |sum: u128, byte| (sum << 8) | u128::from(*byte));
    format!("announcement-{id}-{number:x}")
}

impl Report {
    fn text(&self) -> String {
        let sent = format!(
            "announcement {} was sent to {}",
            self.id,
            counted(self.sent)
        );
        if self.refused.is_empty() {
            return format!("Success: {sent}\n");
        }

        let first = self.refused.iter().take(MAX_SHOWN_REFUSALS);
        let lines: String = first
            .map(|(user, why)| inline(&format!("  {user}: {why}")) + "\n")
            .collect();
        format!(
            "Warning: {sent}, and refused for {}, including:\n{lines}Fix: remove the cause, and repeat the command with --resume {}\n",
            self.refused.len(),
            self.id
        )
    }
}

fn counted(users: usize) -> String {
    format!("{users} user{}", if users == 1 { "" } else { "s" })
}

/// Sends share log entries, and leave connections to other administrators.
const MAX_SENDS_AT_ONCE: usize = 8;
/// The number of refusals in the text; JSON has all.
const MAX_SHOWN_REFUSALS: usize = 10;
