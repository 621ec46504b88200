//! The printed report: the findings, and the extent of the checks.

use std::fmt::Write as _;

use serde::{Deserialize, Serialize};

use crate::checks;
use crate::facts::{Facts, Outcome, Reach};
use crate::finding::{Finding, Severity};
use crate::fix::Platform;

/// The findings, and the extent of the checks.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Report {
    /// The findings, the worst first.
    pub findings: Vec<Finding<String>>,
    /// The extent of the checks.
    pub looked_at: LookedAt,
}

/// Numbers of answers and requests.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LookedAt {
    /// Nodes that answered.
    pub nodes: usize,
    /// Nodes that were asked.
    pub nodes_asked: usize,
    /// DNS servers.
    pub dns_servers: usize,
    /// Ports that offer the expected service.
    pub ports: usize,
    /// Ports with an expected service.
    pub ports_tried: usize,
    /// Pairs of certificate and key in files.
    pub certificate_files: usize,
    /// Servers that accepted the bridge.
    pub servers: usize,
    /// Servers that the bridge tried.
    pub servers_tried: usize,
    /// Whether any node or server answered.
    pub reached: bool,
}

impl Report {
    /// Runs the checks on the facts, and words the fixes for the platform.
    pub fn of(facts: &Facts, platform: &Platform) -> Self {
        let found = checks::findings(facts).into_iter();
        let named = || facts.ports.iter().filter(|port| !port.of.is_empty());
        let attempts = facts.trial.iter().flat_map(|trial| &trial.attempts);
        Self {
            findings: found.map(|it| it.on(platform)).collect(),
            looked_at: LookedAt {
                nodes: facts.statuses().count(),
                nodes_asked: facts.nodes.len(),
                dns_servers: facts.resolvers.len(),
                ports: named()
                    .filter(|port| matches!(port.reach, Reach::Served { .. }))
                    .count(),
                ports_tried: named().count(),
                certificate_files: facts.files.len(),
                servers: attempts
                    .clone()
                    .filter(|attempt| attempt.outcome == Outcome::Accepted)
                    .count(),
                servers_tried: attempts.count(),
                reached: facts.reached(),
            },
        }
    }

    /// Whether there are faults or warnings.
    pub fn found(&self) -> bool {
        let mut severities = self.findings.iter().map(|finding| finding.severity);
        severities.any(|severity| severity != Severity::Notice)
    }

    /// The report as text.
    pub fn text(&self) -> String {
        let mut text = text(&self.findings);
        let count = |severity, word: &str| {
            let of = self.findings.iter().filter(|it| it.severity == severity);
            match of.count() {
                1 => format!("1 {word}"),
                many => format!("{many} {word}s"),
            }
        };
        let line = match self.findings.is_empty() {
            true => "No problems found.".to_owned(),
            false => format!(
                "Found: {}, {}, {}.",
                count(Severity::Fault, "fault"),
                count(Severity::Warning, "warning"),
                count(Severity::Notice, "notice")
            ),
        };
        let at = &self.looked_at;
        // Writing to a string cannot fail.
        let _ = writeln!(
            text,
            "{line}\nChecked: {} of {} nodes, {} DNS server(s), {} of {} ports, {} certificate(s) \
             in files.",
            at.nodes,
            at.nodes_asked,
            at.dns_servers,
            at.ports,
            at.ports_tried,
            at.certificate_files
        );
        if at.servers_tried > 0 {
            let _ = writeln!(
                text,
                "The bridge is accepted by {} of {} servers.",
                at.servers, at.servers_tried
            );
        }
        if !at.reached {
            let _ = writeln!(text, "No node, DNS server or port could be reached.");
        }
        text
    }
}

/// The findings as text, one paragraph for each.
pub fn text(findings: &[Finding<String>]) -> String {
    let mut text = String::new();
    findings.iter().for_each(|finding| one(&mut text, finding));
    text
}

fn one(text: &mut String, finding: &Finding<String>) {
    let severity = match finding.severity {
        Severity::Fault => "FAULT",
        Severity::Warning => "WARNING",
        Severity::Notice => "NOTICE",
    };
    // Writing to a string cannot fail.
    let _ = writeln!(
        text,
        "{severity} {}: {}",
        finding.code,
        plain(&finding.what)
    );
    row(text, "Where", &finding.object);
    row(text, "Seen", &finding.evidence.join("\n"));
    if let Some(since) = finding.since {
        row(text, "Since", &since.shown());
    }
    row(text, "Fix", &finding.fix);
    text.push('\n');
}

/// Writes a label with one or more lines.
fn row(text: &mut String, label: &str, value: &str) {
    let labels = std::iter::once(label).chain(std::iter::repeat(""));
    for (label, line) in labels.zip(value.lines()) {
        // Writing to a string cannot fail.
        let _ = writeln!(text, "  {label:<6} {}", plain(line));
    }
}

/// Removes control characters, since text from the network must not control the terminal.
fn plain(line: &str) -> String {
    line.replace(char::is_control, "?")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::code::Code;

    #[test]
    fn a_finding_is_printed_with_all_it_has_and_nothing_that_moves_the_cursor() {
        let finding = Finding::new(
            Code::SrvMissing,
            Severity::Fault,
            "record a SRV",
            "it is \u{1b}[2J missing",
        )
        .with_evidence_line("one")
        .with_evidence_line("two")
        .with_fix("first\nsecond");
        let report = Report {
            findings: vec![finding.on(&Platform::Hosts)],
            looked_at: LookedAt::default(),
        };
        let text = report.text();
        let expected = "FAULT srv_missing: it is ?[2J missing\n  Where  record a SRV\n  Seen   \
            one\n         two\n  Fix    first\n         second\n\nFound: 1 fault, 0 warnings";
        assert!(text.starts_with(expected), "{text}");
        assert!(
            text.ends_with("No node, DNS server or port could be reached.\n"),
            "{text}"
        );
        assert!(report.found());
    }
}
