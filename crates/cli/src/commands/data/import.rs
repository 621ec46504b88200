//! `xmpp data import`: reads the whole source, asks the node whether the cluster can take it, and
//! only then imports it.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;

use clap::Args;
use tokio::task::spawn_blocking;
use xmpp_admin::connection::AdminClient;
use xmpp_migrate::{DomainKind, Label, Options, RecordKind, Source};
use xmpp_node_api::admin::{ClusterLimits, Search, call};
use xmpp_node_api::shell::word;
use xmpp_node_api::status::SizeStatus;
use xmpp_protocol::jid::Jid;
use xmpp_rules::Level;
use xmpp_rules::size::Size;

use super::batches::{self, Job, Pass};
use super::previous::Previous;
use super::report::{Found, Report, Step, Totals, steps_text};
use super::{access, pubsub, restrictions, with_progress};
use crate::managed;
use crate::{Answer, Failure, Output};

#[derive(Debug, Args)]
pub(crate) struct ImportArguments {
    /// Data to import, or `-` for standard input. XEP-0227: a file or directory. Prosody: a data
    /// directory or groups file. ejabberd: a dump, an SQLite file, or the output of pg_dump or
    /// mysqldump. Sources can be tar or gzip archives. Multiple sources are merged.
    #[arg(value_name = "SOURCE", required = true)]
    sources: Vec<PathBuf>,
    /// Report the data that would be imported or skipped, and any required steps, without changing
    /// anything.
    #[arg(long)]
    dry_run: bool,
    /// Import only this domain of users, rooms or pubsub nodes. Can be repeated.
    #[arg(long, value_name = "DOMAIN")]
    domain: Vec<String>,
    /// Domain of the users in an ejabberd database without a `server_host` column.
    #[arg(long, value_name = "DOMAIN")]
    database_domain: Option<String>,
    /// Import as much as possible. Data is skipped if its domain is missing, its service is
    /// disabled, or there is not enough space.
    #[arg(long)]
    force: bool,
    /// Confirm that the source is complete, even if it lacks many of the users, rooms or contacts
    /// that it had in an earlier import. Also confirm changes that give access back, such as
    /// lifting a ban, enabling a user or restoring a replaced password.
    #[arg(long)]
    yes: bool,
    /// Confirm only that the source is current, which allows changes that give access back. An
    /// incomplete source still needs a confirmation. Use this for scheduled imports.
    #[arg(long)]
    current: bool,
    /// Keep the users, rooms, contacts, blocked addresses, shared groups and PEP nodes that the
    /// source had in an earlier import and now lacks. Use this for a partial export.
    #[arg(long)]
    keep_missing: bool,
    /// Also import what was erased here: cleared messages, and removed users and
    /// rooms.
    #[arg(long)]
    include_erased: bool,
    /// Import a user or room under a new name, for example because its name is not valid here.
    /// Contacts, affiliations, bookmarks and messages follow. Can be repeated. Pass the same
    /// options to every import of the source.
    #[arg(long, value_name = "OLD@DOMAIN=NEW")]
    rename: Vec<String>,
    /// Directory for temporary files, which need about as much space as the source [default:
    /// TMPDIR, or /tmp].
    #[arg(long, value_name = "DIR")]
    temp_dir: Option<PathBuf>,
}

impl ImportArguments {
    pub(super) async fn execute(
        self,
        client: &AdminClient,
        output: Output,
    ) -> Result<Answer, Failure> {
        // A node that cannot be reached is told before a long read.
        let status = client.status().await?;
        let size = status.size;
        let level = Level(status.level.map_or(0, |it| it.current));
        let source = Arc::new(self.read(output).await?);
        let formats = source.formats().clone();
        let domains = source.domains();
        let mut steps = missing_domains(client, &source).await?;
        let pass = match self.dry_run {
            _ if !steps.is_empty() && !self.force => Pass::Count,
            true => Pass::Check,
            false => Pass::CheckBudgets,
        };
        let mut totals = Totals::default();
        let done = AtomicU64::new(0);
        totals.max_rooms = size.map(|it| it.room_capacity.unwrap_or(it.max_rooms));
        totals.keeps_missing = self.keep_missing;
        let differences = restrictions::differences(client, &source).await?;
        let mut previous = Previous::find(client, &source, &self.domain).await?;
        if let Some(previous) = &mut previous {
            if self.keep_missing {
                previous.keep_missing();
            }
            if level >= Level::WITHDRAWN_ACCESS {
                previous.guard_access(&source, self.yes || self.current);
            }
            previous.retire(client, true, &mut totals).await?;
        }
        let job = Job {
            pass,
            level,
            includes_erased: self.include_erased,
            merge: previous.as_ref().map(|it| it.request.clone()),
            reachable: reachable_domains(client, &domains).await?,
            pubsub_services: pubsub::served(client, &source, level).await?,
        };
        with_progress(
            output,
            &done,
            |it| format!("Checking: {it} entries"),
            batches::send(client, &source, &job, &mut totals, &done),
        )
        .await?;
        steps.extend(missing_services(client, &totals.found).await?);
        let limits = client.request(call::ShowLimits {}).await?;
        steps.extend(missing_size(&totals, &limits, size));

        let doubts = previous
            .as_ref()
            .filter(|_| !self.yes)
            .map(|it| it.doubts(&totals));
        let mut report = Report {
            unconfirmed: doubts.unwrap_or_default(),
            dry_run: self.dry_run,
            formats,
            domains,
            totals,
            steps,
            interrupted: None,
        };
        if !self.dry_run {
            if !report.steps.is_empty() && !self.force {
                let steps = steps_text(&report.steps);
                return Err(Failure::Usage(format!(
                    "nothing was imported, because the cluster is not ready for all of the data. Do this first:\n{steps}"
                )));
            }
            if let Some(previous) = &mut previous {
                access::confirm_changes(previous, &mut report)?;
                if level >= Level::WITHDRAWN_ACCESS {
                    previous.name_returning(&report.totals);
                }
            }
            import(client, &source, (job, previous), &mut report, output).await;
        }
        report.totals.remarks.differences.extend(&differences);
        let is_whole = report.totals.remarks.left_out.0.is_empty()
            && report.totals.remarks.differences.0.is_empty()
            && report.unconfirmed.is_empty()
            && (report.steps.is_empty() || !self.dry_run);
        Ok(Answer {
            found: !is_whole,
            unreached: report.interrupted.is_some(),
            ..Answer::of(output, &report, || report.text())?
        })
    }

    async fn read(&self, output: Output) -> Result<Source, Failure> {
        if let Some(folder) = &self.temp_dir {
            // The call fails only if it was set before.
            let _ = tempfile::env::override_temp_dir(folder);
        }
        let domains = self.domain.iter().map(|it| it.to_lowercase()).collect();
        let options = Options {
            domains,
            database_domain: self.database_domain.as_deref().map(str::to_lowercase),
            renames: super::renames::parse(&self.rename)?,
            ..Options::default()
        };
        let count = Arc::clone(&options.progress);
        let paths = self.sources.clone();
        let reading = spawn_blocking(move || Source::read(&paths, options));
        let read = with_progress(
            output,
            &count,
            |it| format!("Reading: {it} entries"),
            reading,
        )
        .await;
        let source = read.map_err(|error| Failure::Local(error.to_string()))?;
        let source =
            source.map_err(|error| Failure::Usage(format!("{error}. Nothing was imported")))?;
        let services = source.pubsub_nodes().keys().cloned();
        let domains: BTreeSet<_> = source.domains().into_keys().chain(services).collect();
        match self
            .domain
            .iter()
            .find(|it| !domains.contains(&it.to_lowercase()))
        {
            Some(domain) => Err(Failure::Usage(format!(
                "--domain: the source has no data for {domain}; a dry run without --domain lists the available domains"
            ))),
            None if domains.is_empty() => Err(Failure::Usage(
                "the source has no users and no rooms".to_owned(),
            )),
            None => Ok(source),
        }
    }
}

/// Imports, and lets the report say what has become of it.
async fn import(
    client: &AdminClient,
    source: &Arc<Source>,
    (mut job, mut previous): (Job, Option<Previous>),
    report: &mut Report,
    output: Output,
) {
    (job.pass, job.merge) = (Pass::Import, previous.as_ref().map(|it| it.request.clone()));
    let mut totals = Totals::default();
    let done = AtomicU64::new(0);
    let all = report.totals.found.0.values().sum::<u64>();
    let line = |done| {
        format!(
            "Importing: {done} of {all} entries ({} %)",
            done * 100 / all.max(1)
        )
    };
    totals.keeps_missing = report.totals.keeps_missing;
    let work = async {
        if let Some(previous) = &mut previous {
            previous.retire(client, false, &mut totals).await?;
        }
        batches::send(client, source, &job, &mut totals, &done).await
    };
    let imported = with_progress(output, &done, line, work).await;
    access::warn_of_disabled(&totals);
    match imported {
        // After a request was repeated, the node no longer takes its users for new.
        Ok(()) => {
            report.totals = Totals {
                new_users: report
                    .totals
                    .new_users
                    .min(totals.user_space.map_or(0, |it| it.0)),
                ..totals
            }
        }
        Err(failure) => report.interrupted = Some(failure.as_error().message),
    }
}

/// The domains of users, rooms and bridges that the cluster has or must get.
async fn reachable_domains(
    client: &AdminClient,
    of_source: &BTreeMap<String, DomainKind>,
) -> Result<BTreeSet<String>, Failure> {
    let rooms = call::FindRooms(Search {
        limit: Some(1),
        ..Search::default()
    });
    let mut all: BTreeSet<_> = of_source.keys().map(|it| it.to_lowercase()).collect();
    let services = client.request(rooms).await?.rooms.services;
    all.extend(services.into_iter().map(|it| it.domain));
    let domains = client.request(call::ListDomains {}).await?;
    all.extend(domains.into_iter().map(|it| it.name));
    let bridges = client.request(call::ListBridges { reveal: false }).await?;
    all.extend(
        bridges
            .iter()
            .map(|it| format!("{}.{}", it.name, it.domain)),
    );
    Ok(all)
}

async fn missing_domains(client: &AdminClient, source: &Source) -> Result<Vec<Step>, Failure> {
    let rooms = call::FindRooms(Search {
        limit: Some(1),
        ..Search::default()
    });
    let of_users = client.request(call::ListDomains {}).await?;
    let page = client.request(rooms).await?;
    let mut has_default = page.rooms.domain.is_some();
    let mut steps = Vec::new();
    for (given, kind) in &source.domains() {
        // Only what is a domain becomes part of a command that somebody will paste.
        let jid = Jid::parse(given).ok().filter(|it| {
            it.domain()
                .chars()
                .all(|it| it.is_alphanumeric() || ".-_".contains(it))
        });
        let Some(domain) = jid.as_ref().map(Jid::domain) else {
            continue;
        };
        let fix = match kind {
            DomainKind::Users if of_users.iter().any(|it| it.name == domain) => continue,
            DomainKind::Rooms if page.rooms.services.iter().any(|it| it.domain == domain) => {
                continue;
            }
            DomainKind::Users => managed::either(
                format!("xmpp domain add {domain}", domain = word(domain)),
                format!("add {domain} to spec.domains of XmppCluster <cluster>"),
            ),
            DomainKind::Rooms if std::mem::replace(&mut has_default, true) => managed::either(
                format!("xmpp room service add {domain}", domain = word(domain)),
                format!("add {domain} to spec.roomServices of XmppCluster <cluster>"),
            ),
            DomainKind::Rooms => managed::either(
                format!("xmpp room serve {domain}", domain = word(domain)),
                format!(
                    "set spec.rooms of XmppCluster <cluster> to {{enabled: true, domain: \
                     {domain}}}"
                ),
            ),
        };
        let how = match kind {
            DomainKind::Users => managed::either(
                " with its SRV records; also pass --certificate-file and --key-file, unless the \
                 nodes' certificate is valid for that domain",
                " with its SRV records; also set tls.secretRef in its entry, unless the members' \
                 certificate is valid for that domain",
            ),
            DomainKind::Rooms => String::new(),
        };
        steps.push(Step {
            why: format!(
                "{domain} is not served by this cluster. Select other domains with --domain, or add this domain{how}"
            ),
            fix,
        });
        steps.extend(restrictions::proposal(source, domain, *kind));
    }
    Ok(steps)
}

async fn missing_services(client: &AdminClient, found: &Found) -> Result<Option<Step>, Failure> {
    let chat = client.request(call::ShowChat {}).await?;
    let needs = [
        (RecordKind::ArchivedMessages, chat.archive),
        (RecordKind::PepItems, chat.pep),
        (RecordKind::Vcards, chat.pep),
    ];
    let lacking: Vec<_> = needs
        .into_iter()
        .map(|(kind, is_on)| (Label::from(kind), is_on))
        .filter(|(kind, is_on)| !is_on && found.0.contains_key(kind))
        .map(|(kind, _)| kind.text)
        .collect();
    let why = format!(
        "The source has {}, but the required service is disabled",
        lacking.join(" and ")
    );
    Ok((!lacking.is_empty()).then(|| Step {
        why,
        fix: managed::either(
            "xmpp chat enable --with archive --with pep",
            "set spec.chat.archive and spec.chat.pep of XmppCluster <cluster> to true",
        ),
    }))
}

/// A higher expected number of users, if the import exceeds it and that helps, and then the limits
/// that must still be raised.
fn missing_size(totals: &Totals, limits: &ClusterLimits, status: Option<SizeStatus>) -> Vec<Step> {
    let steps = missing_space(totals, totals.user_space, limits);
    let Some(status) = status else {
        return steps;
    };
    let old = Size::new(status.expected_users);
    let users = status.users + totals.new_users;
    let expected = Size::covering(users);
    let new = Size::new(Some(expected));
    let mut raised = limits.clone();
    // A limit that differs from its default was set explicitly, and does not follow the size.
    if limits.state_bytes == old.state_bytes() {
        raised.state_bytes = new.state_bytes();
    }
    for (module, budget) in &mut raised.budgets {
        if budget.limit == old.budget(module, limits.state_bytes) {
            budget.limit = new.budget(module, raised.state_bytes);
        }
    }
    let user_space = match status.max_users == u64::from(old.max_users()) {
        true => {
            Some(new.max_users().into()).map(|max: u64| (max.saturating_sub(status.users), max))
        }
        false => totals.user_space,
    };
    let remaining = missing_space(totals, user_space, &raised);
    if users <= old.users() || remaining.len() >= steps.len() {
        return steps;
    }
    let first = Step {
        why: format!(
            "The import would result in {users} users, but the cluster is sized for {}",
            old.users()
        ),
        fix: managed::either(
            format!(
                "xmpp cluster limits --expected-users {expected}",
                expected = word(expected)
            ),
            format!("set spec.expectedUsers of XmppCluster <cluster> to {expected}"),
        ),
    };
    [first].into_iter().chain(remaining).collect()
}

/// The limits that must be raised. Each gets a quarter more than it needs, since the sizes are
/// estimates, and people will add more.
fn missing_space(
    totals: &Totals,
    user_space: Option<(u64, u64)>,
    limits: &ClusterLimits,
) -> Vec<Step> {
    let mut steps = Vec::new();
    let raised = |bytes: u64| (bytes + bytes / 4).div_ceil(1 << 20);
    if let Some((free, max)) = user_space.filter(|it| it.0 < totals.new_users) {
        let needed = max - free + totals.new_users;
        let wanted = (needed + needed / 4).min(1_000_000);
        steps.push(Step {
            why: format!(
                "The import would result in {needed} users, but the limit clients.users is {max}"
            ),
            fix: managed::either(
                format!(
                    "set clients.users to {wanted} in node.toml on every node, and restart the \
                     nodes"
                ),
                format!("set spec.config.clients.users of XmppCluster <cluster> to {wanted}"),
            ),
        });
    }
    for (name, added) in &totals.budgets {
        let (needed, limit) = match limits.budgets.get(name) {
            Some(budget) => (budget.used + added, budget.limit),
            None => (*added, limits.state_bytes),
        };
        if needed > limit {
            let why = format!(
                "{name} needs about {} MiB, but is limited to {} MiB",
                needed.div_ceil(1 << 20),
                limit >> 20
            );
            let mib = raised(needed);
            let fix = match limits.budgets.contains_key(name) {
                true => managed::either(
                    format!(
                        "xmpp cluster limits --budget {name}={mib}MiB",
                        name = word(name),
                        mib = word(mib)
                    ),
                    format!("set spec.limits.budgets.{name} of XmppCluster <cluster> to {mib}Mi"),
                ),
                false => managed::either(
                    format!(
                        "xmpp cluster limits --state-bytes {mib}MiB",
                        mib = word(mib)
                    ),
                    format!(
                        "set spec.config.limits.state_bytes of XmppCluster <cluster> to {}",
                        mib << 20
                    ),
                ),
            };
            steps.push(Step { why, fix });
        }
    }
    steps
}

#[cfg(test)]
mod tests {
    use xmpp_node_api::admin::Budget;

    use super::*;

    #[test]
    fn a_large_import_asks_for_the_size_and_for_the_explicit_limits_that_are_too_low() {
        let size = Size::new(None);
        let fixes = |new_users: u64, max_users, roster| {
            let totals = Totals {
                new_users,
                budgets: [("roster".to_owned(), new_users << 13)].into(),
                user_space: Some((max_users, max_users)),
                ..Totals::default()
            };
            let limits = ClusterLimits {
                session_queue_stanzas: 1,
                session_queue_bytes: 1,
                state_bytes: size.state_bytes(),
                budgets: [(
                    "roster".to_owned(),
                    Budget {
                        used: 0,
                        limit: roster,
                    },
                )]
                .into(),
            };
            let status = SizeStatus {
                max_users,
                ..SizeStatus::default()
            };
            let steps = missing_size(&totals, &limits, Some(status));
            Vec::from_iter(steps.into_iter().map(|it| it.fix))
        };
        let (users, roster) = (
            size.max_users().into(),
            size.budget("roster", size.state_bytes()),
        );
        let sized = "xmpp cluster limits --expected-users 33000";
        assert_eq!(fixes(10_000, users, roster), [""; 0]);
        assert_eq!(fixes(32_768, users, roster), [sized]);
        assert_eq!(
            fixes(32_768, users, 1 << 20),
            [sized, "xmpp cluster limits --budget roster=320MiB"]
        );
        assert!(fixes(32_768, 10_000, roster)[1].starts_with("set clients.users to 40960 "));
    }
}
