//! The texts of `xmpp federation`. What remote servers and users have written stays within its
//! line.

use std::collections::BTreeSet;

use serde::Serialize;
use xmpp_base::security::tls::fingerprint;
use xmpp_doctor::{Finding, Platform, Severity};
use xmpp_net::certificate::Certificate;
use xmpp_node_api::admin::{
    FederationLinks, FederationMember, FederationMode, FederationPolicy, FederationState,
    SpamReport,
};
use xmpp_node_api::time::Timestamp;

use crate::dns_records::Records;
use crate::terminal::inline;
use crate::{Answer, Failure, Output, managed};

/// The output of `enable`, `set`, `disable` and `show`.
#[derive(Debug, Serialize)]
pub(super) struct Shown {
    #[serde(flatten)]
    state: FederationState,
    /// The problems that the members report.
    todo: Vec<Finding<String>>,
    /// The DNS records, after a change that may need new ones.
    #[serde(flatten)]
    records: Option<Records>,
}

/// Whether a member has responded, and its ports match the settings.
pub(super) fn is_in_effect(state: &FederationState, member: &FederationMember) -> bool {
    let mut policies = state.settings.domains.values();
    let is_on = policies.any(|it| it.mode != FederationMode::Off);
    member.error.is_none()
        && match &member.status {
            Some(status) => is_on && status.ports.iter().all(|it| it.error.is_none()),
            None => !is_on,
        }
}

impl Shown {
    pub(super) fn new(state: FederationState, records: Option<Records>) -> Self {
        let mut todo: Vec<Finding<String>> = Vec::new();
        for member in &state.members {
            let found = member.status.iter();
            for it in found.flat_map(|it| {
                xmpp_doctor::federation::findings(&member.name, it, Timestamp::now())
            }) {
                if !todo
                    .iter()
                    .any(|known| (&known.code, &known.object) == (&it.code, &it.object))
                {
                    todo.push(it.on(&Platform::current()));
                }
            }
        }
        todo.sort_by_key(|it| it.severity);
        Self {
            state,
            todo,
            records,
        }
    }

    /// `done` describes the change that was made, if any.
    pub(super) fn answer(&self, done: Option<&str>, output: Output) -> Result<Answer, Failure> {
        let members = self.state.members.iter();
        let behind = members.filter(|it| !is_in_effect(&self.state, it));
        let behind: Vec<&str> = behind.map(|it| &*it.name).collect();
        let heading = match done {
            None => String::new(),
            Some(done) if behind.is_empty() => format!("Success: {done}\n"),
            Some(_) => format!(
                "Warning: the settings are stored, but are not in effect on {}\n",
                behind.join(", ")
            ),
        };
        let answer = Answer::of(output, self, || heading + &self.rows() + &self.next_steps())?;
        Ok(Answer {
            found: !behind.is_empty(),
            ..answer
        })
    }

    fn rows(&self) -> String {
        let settings = &self.state.settings;
        let mut text = String::new();
        let mut row =
            |label: &str, value: String| text += &format!("{label:<17}: {}\n", inline(&value));
        let is_on = settings
            .domains
            .values()
            .any(|it| it.mode != FederationMode::Off);
        if !is_on {
            row(
                "Federation",
                managed::either(
                    "disabled; to enable it, run `xmpp federation enable`",
                    "disabled; to enable it, set spec.federation of XmppCluster <cluster>",
                ),
            );
        }
        for (name, it) in &settings.domains {
            row("Domain", format!("{name}: {}", policy(it)));
        }
        if is_on && settings.room_services.is_empty() {
            row(
                "Open rooms",
                "none; remote users cannot enter local rooms".to_owned(),
            );
        }
        for (label, names) in [
            ("Open rooms", &settings.room_services),
            ("Bridges", &settings.bridges),
            ("Allowed networks", &settings.allowed_networks),
        ] {
            if !names.is_empty() {
                row(label, joined(names));
            }
        }
        let first = self.state.members.iter().find_map(|it| it.status.as_ref());
        for name in settings.room_services.iter().chain(&settings.bridges) {
            if first.is_some_and(|status| status.names.iter().all(|it| it.name != *name)) {
                row(
                    "Not in effect",
                    format!(
                        "{name}, because the domain that it belongs to has neither the mode list nor open, or the service is off"
                    ),
                );
            }
        }
        if !settings.ca.is_empty() {
            row(
                "Additional CAs",
                settings.ca.matches("-----BEGIN").count().to_string(),
            );
        }
        for (remote, pem) in &settings.trusted {
            for it in xmpp_files::pem::stored_certificates(pem).unwrap_or_default() {
                row("Trusted", format!("for {remote}: {}", certificate(&it)));
            }
        }
        for (remote, it) in &settings.addresses {
            let tls = if it.direct_tls {
                "direct TLS"
            } else {
                "STARTTLS"
            };
            row(
                "Fixed address",
                format!("{remote} at {} ({tls})", it.address),
            );
        }
        row("Blocked domains", self.state.blocked_domains.to_string());
        for member in &self.state.members {
            let ports = member
                .status
                .iter()
                .flat_map(|it| &it.ports)
                .map(|it| match &it.error {
                    Some(error) => format!("{} is closed: {error}", it.address),
                    None => it.address.to_string(),
                });
            let parts: Vec<String> = ports.chain(member.error.clone()).collect();
            if !parts.is_empty() {
                row("Member", format!("{}: {}", member.name, parts.join(", ")));
            }
        }
        if let Some(it) = first {
            row("Links", xmpp_admin::text::links_text(it));
        }
        text
    }

    fn next_steps(&self) -> String {
        let mut text = String::new();
        for it in &self.todo {
            text += &format!("- {}\n  Fix: {}\n", inline(&it.what), inline(&it.fix));
        }
        if let Some(records) = &self.records {
            let statuses = self
                .state
                .members
                .iter()
                .filter_map(|it| it.status.as_ref());
            let ports: BTreeSet<u16> = statuses
                .flat_map(|it| &it.ports)
                .map(|it| it.address.port())
                .collect();
            text += &format!(
                "- Allow incoming TCP connections to these ports, and outgoing connections from all members: {}\n",
                joined(&ports)
            );
            text += &format!("- {}", records.text());
            text += "- Test the result with `xmpp doctor --federation <remote domain>`\n";
        }
        match text.is_empty() {
            true => text,
            false => format!("\nRemaining steps:\n{text}"),
        }
    }
}

fn policy(policy: &FederationPolicy) -> String {
    let mut text = match policy.mode {
        FederationMode::Off => return "off".to_owned(),
        FederationMode::Push => return "only push notifications".to_owned(),
        FederationMode::Open if policy.allow.is_empty() => "open to all servers".to_owned(),
        FederationMode::Open => format!(
            "open to all servers; no daily quota for {}",
            joined(&policy.allow)
        ),
        FederationMode::List if policy.allow.is_empty() => "an empty allow list".to_owned(),
        FederationMode::List => format!("only {}", joined(&policy.allow)),
    };
    if policy.push && policy.mode == FederationMode::List {
        text += ", and push notifications";
    }
    if policy.reject_strangers {
        text += "; strangers are rejected";
    }
    text
}

fn certificate(der: &[u8]) -> String {
    let about = Certificate::parse(der).map(|it| {
        let tense = match it.not_after < Timestamp::now() {
            true => "EXPIRED",
            false => "expires",
        };
        format!("{}, {tense} {} UTC, ", it.subject, it.not_after.shown())
    });
    format!("{}SHA-256 {}", about.unwrap_or_default(), fingerprint(der))
}

fn joined<T: ToString>(items: &BTreeSet<T>) -> String {
    items
        .iter()
        .map(T::to_string)
        .collect::<Vec<_>>()
        .join(", ")
}

pub(super) fn count(number: usize, noun: &str) -> String {
    format!("{number} {noun}{}", if number == 1 { "" } else { "s" })
}

pub(super) fn links(all: &FederationLinks) -> String {
    if all.links.is_empty() {
        return "No links\n".to_owned();
    }
    let mut rows = vec![
        [
            "REMOTE",
            "LOCAL",
            "STATE",
            "MEMBER",
            "QUEUED",
            "NEXT ATTEMPT (UTC)",
            "LAST ERROR",
        ]
        .map(str::to_owned),
    ];
    rows.extend(all.links.iter().map(|it| {
        let or_dash = |text: Option<String>| text.unwrap_or_else(|| "-".to_owned());
        [
            it.remote.clone(),
            it.local.clone(),
            it.state.name().to_owned(),
            or_dash(it.node.clone()),
            it.queue.stanzas.to_string(),
            or_dash(it.next_attempt.map(Timestamp::shown)),
            or_dash(it.last_error.clone()),
        ]
    }));
    let widths: [usize; 7] = std::array::from_fn(|at| {
        rows.iter()
            .map(|it| it[at].chars().count())
            .max()
            .unwrap_or(0)
    });
    let mut text = String::new();
    for row in &rows {
        let cells = row
            .iter()
            .zip(widths)
            .map(|(cell, width)| format!("{cell:width$}  "));
        text += inline(&cells.collect::<String>()).trim_end();
        text.push('\n');
    }
    if all.total > all.links.len() as u64 {
        text += &format!(
            "{} of {} links are shown; to see another, name its remote domain\n",
            all.links.len(),
            all.total
        );
    }
    text
}

pub(super) fn trial(finding: &Finding) -> String {
    let finding = finding.clone().on(&Platform::current());
    let steps: String = finding
        .evidence
        .iter()
        .map(|it| inline(it) + "\n")
        .collect();
    match finding.severity {
        Severity::Fault => format!("{steps}Error: {}\nFix: {}\n", finding.what, finding.fix),
        Severity::Warning | Severity::Notice => format!("{steps}Success: {}\n", finding.what),
    }
}

pub(super) fn reports(all: &[SpamReport]) -> String {
    if all.is_empty() {
        return "No spam reports\n".to_owned();
    }
    let mut text = String::new();
    for it in all {
        let heading = format!(
            "{}  {} UTC  {}: {}, reported by {}",
            it.id,
            it.time.shown(),
            it.reason,
            it.reported,
            it.reporter
        );
        text += &(inline(&heading) + "\n");
        let messages = (!it.message_ids.is_empty())
            .then(|| format!("Message IDs: {}", it.message_ids.join(" ")));
        let comment = (!it.text.is_empty()).then(|| format!("Comment: {}", it.text));
        for line in comment.into_iter().chain(messages) {
            text += &format!("    {}\n", inline(&line));
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;

    #[test]
    fn success_needs_every_member() {
        let port = |error: Option<&str>| json!({"ports": [{"address": "192.0.2.1:5269", "direct_tls": false, "error": error}]});
        for (mode, member, is_success) in [
            ("open", json!({"name": "b", "status": port(None)}), true),
            (
                "open",
                json!({"name": "b", "status": port(Some("in use"))}),
                false,
            ),
            ("open", json!({"name": "b"}), false),
            ("off", json!({"name": "b"}), true),
            ("off", json!({"name": "b", "status": port(None)}), false),
            ("off", json!({"name": "b", "error": "unreachable"}), false),
        ] {
            let state = json!({"settings": {"domains": {"a.test": {"mode": mode}}}, "blocked_domains": 0, "members": [member]});
            let shown = Shown::new(from_value(state).expect("a state"), None);
            let answer = shown.answer(Some("done"), Output::Text).expect("text");
            assert_eq!(
                (answer.text.starts_with("Success"), !answer.found),
                (is_success, is_success),
                "{}",
                answer.text
            );
        }
    }

    #[test]
    fn remote_text_stays_in_its_line() {
        let link = json!({
            "local": "a.test", "remote": "b.test", "state": "waiting", "queue": {"stanzas": 2, "bytes": 9},
            "last_error": "no\nc.test \u{1b}[2J",
        });
        let text = links(&from_value(json!({"links": [link], "total": 1})).expect("links"));
        assert!(
            text.lines().count() == 2 && !text.contains('\u{1b}'),
            "{text}"
        );
    }
}
