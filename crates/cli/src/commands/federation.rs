//! `xmpp federation`: configures federation with other servers, and shows its links, blocked
//! domains and spam reports.

mod blocklist;
mod options;
mod shown;

use std::path::PathBuf;
use std::time::{Duration, Instant};

use clap::{Args, Subcommand};
use serde_json::json;
use xmpp_admin::connection::{AdminClient, ClientError};
use xmpp_admin::nearest::instead;
use xmpp_admin::progress::say;
use xmpp_doctor::Severity;
use xmpp_node_api::admin::{
    FederationChange, FederationState, MAX_BLOCKED_PER_REQUEST, Request, call,
};
use xmpp_node_api::shell::word;

use self::options::Options;
use self::shown::Shown;
use crate::commands::status::require_cluster;
use crate::dns_records::Records;
use crate::terminal::inline;
use crate::{Answer, Failure, Output, done, managed, prompt, typed_name};

/// How long members may take to open or close their ports.
const SETTLING_TIMEOUT: Duration = Duration::from_secs(5);

#[derive(Debug, Subcommand)]
pub(super) enum FederationCommand {
    /// Enable federation on all members, and print the remaining steps.
    ///
    /// Omitted options keep their current values.
    Enable(Box<Options>),
    /// Change the federation settings. Omitted options keep their values.
    Set(Box<Options>),
    /// Disable federation. Settings and contacts are kept.
    Disable {
        /// Local domains [default: all].
        #[arg(value_name = "DOMAIN", value_parser = typed_name)]
        domains: Vec<String>,
    },
    /// Show the settings, the ports of all members and any problems.
    Show,
    /// List the links to remote servers, with their queues and errors.
    Links {
        /// Show only the links to this remote domain.
        remote: Option<String>,
    },
    /// Test federation with a remote domain in both directions.
    Test {
        /// Remote domain.
        remote: String,
        /// Local domain or room service [default: the first domain that federates].
        #[arg(long, value_name = "DOMAIN", value_parser = typed_name)]
        from: Option<String>,
    },
    /// Block remote domains and their subdomains.
    Block(Domains),
    /// Unblock remote domains.
    Unblock(Domains),
    /// List the blocked domains.
    Blocked,
    /// List the users' reports of spam and abuse.
    Reports,
    /// Delete spam reports.
    Dismiss {
        /// Report IDs, as printed by `xmpp federation reports`.
        #[arg(value_name = "ID", required_unless_present = "all")]
        ids: Vec<u64>,
        /// Delete all reports.
        #[arg(long, conflicts_with = "ids")]
        all: bool,
    },
}

#[derive(Debug, Args)]
pub(super) struct Domains {
    /// Remote domains.
    #[arg(value_name = "DOMAIN", required_unless_present = "file", value_parser = blocklist::domain)]
    domains: Vec<String>,
    /// File with domains, or `-` for standard input: plain text, CSV, a hosts file, or the list of
    /// Prosody or ejabberd.
    #[arg(long, value_name = "FILE")]
    file: Option<PathBuf>,
}

impl FederationCommand {
    pub(super) async fn execute(
        self,
        client: &AdminClient,
        output: Output,
    ) -> Result<Answer, Failure> {
        let rewrites = matches!(self, Self::Enable(_) | Self::Set(_) | Self::Disable { .. });
        if rewrites {
            managed::refuse("spec.federation")?;
        }

        let client = &client.with_current_reads(rewrites);
        match self {
            Self::Enable(options) => configure(client, &options, true, output).await,
            Self::Set(options) => configure(client, &options, false, output).await,
            Self::Disable { domains } => {
                let before = client.request(call::ShowFederation {}).await?;
                let change = options::disabled(&before.settings, &domains);
                let shown = Shown::new(apply(client, change).await?, None);
                shown.answer(
                    Some("disabled federation; settings and contacts are kept"),
                    output,
                )
            }
            Self::Show => {
                require_cluster(&client.status().await?)?;
                let state = client.request(call::ShowFederation {}).await?;
                Shown::new(*state, None).answer(None, output)
            }
            Self::Links { remote } => {
                let links = client.request(call::ListFederationLinks { remote }).await?;
                Answer::of(output, &links, || shown::links(&links))
            }
            Self::Test { remote, from } => {
                let trial = client
                    .request(call::TryFederation {
                        remote,
                        local: from,
                    })
                    .await?;
                let finding = xmpp_doctor::federation::trial(&trial);
                let answer = Answer::of(output, &trial, || shown::trial(&finding))?;
                Ok(Answer {
                    found: finding.severity == Severity::Fault,
                    ..answer
                })
            }
            Self::Block(domains) => domains.execute(client, true, output).await,
            Self::Unblock(domains) => domains.execute(client, false, output).await,
            Self::Blocked => {
                let blocked = client.request(call::ListBlockedDomains {}).await?;
                let lines = blocked.domains.iter().map(|it| format!("{it}\n"));
                Answer::of(output, &blocked, || lines.collect())
            }
            Self::Reports => {
                let reports = client.request(call::ListSpamReports {}).await?;
                Answer::of(output, &reports, || shown::reports(&reports))
            }
            Self::Dismiss { mut ids, all } => {
                let reports = client.request(call::ListSpamReports {}).await?;
                let known: Vec<u64> = reports.iter().map(|it| it.id).collect();
                if let Some(id) = ids.iter().find(|it| !known.contains(it)) {
                    let fix = "list the reports with `xmpp federation reports`";
                    return Err(Failure::refused(format!("there is no report {id}"), fix));
                }
                if all {
                    ids = known;
                }
                let text = format!("dismissed {}", shown::count(ids.len(), "report"));
                done(client, output, &Request::DismissSpamReports { ids }, &text).await
            }
        }
    }
}

async fn configure(
    client: &AdminClient,
    options: &Options,
    enables: bool,
    output: Output,
) -> Result<Answer, Failure> {
    let status = client.status().await?;
    require_cluster(&status)?;
    let before = client.request(call::ShowFederation {}).await?;
    let first = status.serves.as_ref().map_or("", |it| &it.domain);
    let change = options.change(&before, first, enables)?;
    if options.allows() && before.blocked_domains > 0 {
        let blocked = client.request(call::ListBlockedDomains {}).await?;
        options.check_blocked(&blocked.domains)?;
    }
    let contacts = options.contacts();
    if let Some(error) = contacts.as_ref().and_then(Request::validation_error) {
        return Err(Failure::Usage(format!("--abuse-address {}", error.reason)));
    }
    let adds_names = enables
        || change
            .room_services
            .values()
            .chain(change.bridges.values())
            .any(|it| *it);
    let mut state = apply(client, change).await?;
    if let Some(contacts) = contacts {
        client.call(&contacts).await?;
        state = *client.request(call::ShowFederation {}).await?;
    }
    let records = adds_names.then(|| Records::of_federation(&status, &state));
    let done = if enables {
        "enabled federation"
    } else {
        "updated the federation settings"
    };
    Shown::new(state, records).answer(Some(done), output)
}

/// Makes a change, and waits until the ports of all members that respond match it.
async fn apply(
    client: &AdminClient,
    change: FederationChange,
) -> Result<FederationState, ClientError> {
    client
        .request(call::ChangeFederation(Box::new(change)))
        .await?;
    let began = Instant::now();
    loop {
        let state = client.request(call::ShowFederation {}).await?;
        let mut responding = state.members.iter().filter(|it| it.error.is_none());
        if responding.all(|it| shown::is_in_effect(&state, it))
            || began.elapsed() >= SETTLING_TIMEOUT
        {
            return Ok(*state);
        }
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
}

fn warn_of_later_columns(list: &blocklist::List, blocks: bool) {
    if list.later_columns.is_empty() {
        return;
    }

    let domains = Vec::from_iter(list.later_columns.iter().map(String::as_str)).join(", ");
    let undo = if blocks { "unblock" } else { "block" };
    say(format_args!(
        "Warning: these domains were taken from a later column of their row: {domains}\n\
         Fix: if they are not meant, run `xmpp federation {undo}` with them, and add a header that \
         names the right column `domain`\n"
    ));
}

/// A long list takes several requests. If one fails, the earlier ones are reverted.
async fn set_blocked(
    client: &AdminClient,
    domains: &[String],
    blocks: bool,
) -> Result<(), ClientError> {
    let request = |domains: &[String], blocks| {
        let domains = domains.to_vec();
        match blocks {
            true => Request::BlockDomains { domains },
            false => Request::UnblockDomains { domains },
        }
    };

    let chunks = domains.chunks(MAX_BLOCKED_PER_REQUEST);
    for (index, chunk) in chunks.clone().enumerate() {
        let Err(error) = crate::access::change(client, &request(chunk, blocks)).await else {
            continue;
        };

        for earlier in chunks.clone().take(index) {
            if client.call(&request(earlier, !blocks)).await.is_err() {
                say(format_args!(
                    "Warning: only a part of the list was applied; repeat the command\n"
                ));
                break;
            }
        }
        return Err(error);
    }
    Ok(())
}

impl Domains {
    async fn execute(
        mut self,
        client: &AdminClient,
        blocks: bool,
        output: Output,
    ) -> Result<Answer, Failure> {
        let typed = self.domains.clone();
        let mut skipped = Vec::new();
        if let Some(file) = &self.file {
            let listed =
                blocklist::parse(&prompt::read_text(file)?).map_err(|fault| Failure::Misuse {
                    message: format!("{}: {fault}; nothing was changed", prompt::name_of(file)),
                    fix: "correct or remove that line".to_owned(),
                })?;
            if listed.domains.is_empty() {
                let name = prompt::name_of(file);
                return Err(Failure::Usage(format!("{name}: contains no domain")));
            }
            warn_of_later_columns(&listed, blocks);
            self.domains.extend(listed.domains);
            skipped = listed.skipped;
        }
        let before = client.request(call::ListBlockedDomains {}).await?.domains;
        let is_listed = |it: &String| before.binary_search(it).is_ok();
        self.domains.sort();
        self.domains.dedup();
        if !blocks {
            // Success must mean that the domains can be reached again.
            let kept = before
                .iter()
                .filter(|it| self.domains.binary_search(it).is_err());
            if let Some((domain, parent)) =
                blocklist::covered(&self.domains, &kept.map(String::as_str).collect())
            {
                return Err(Failure::refused(
                    format!("{domain} is blocked as a subdomain of {parent}; nothing was changed"),
                    format!(
                        "run `xmpp federation unblock {parent}`",
                        parent = word(parent)
                    ),
                ));
            }
            // A file may be applied again, but a typo must not leave the right domain blocked.
            if let Some(unknown) = typed.iter().find(|it| !is_listed(it)) {
                return Err(Failure::refused(
                    format!("{unknown} is not blocked; nothing was changed"),
                    instead(
                        unknown,
                        before.iter().map(String::as_str),
                        "xmpp federation blocked",
                    ),
                ));
            }
        }
        let given = self.domains.len();
        let mut changed = self.domains;
        changed.retain(|it| is_listed(it) != blocks);
        set_blocked(client, &changed, blocks).await?;

        let (verb, state) = if blocks {
            ("blocked", "already blocked")
        } else {
            ("unblocked", "not blocked")
        };
        let unchanged = given - changed.len();
        Answer::of(
            output,
            &json!({ "changed": changed, "unchanged": unchanged, "skipped": skipped }),
            || {
                let rest = if unchanged == 0 {
                    String::new()
                } else {
                    format!(" ({unchanged} {state})")
                };
                let notes = skipped.iter().map(|it| format!("Skipped {}\n", inline(it)));
                format!(
                    "{}Success: {verb} {}{rest}\n",
                    String::from_iter(notes),
                    shown::count(changed.len(), "domain")
                )
            },
        )
    }
}
