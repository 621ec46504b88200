//! A finding, the result of a check.

use serde::{Deserialize, Serialize};
use xmpp_node_api::time::Timestamp;

use crate::code::Code;
use crate::fix::{Fix, Platform};

/// A present or coming fault. A check gives it a [`Fix`] for both platforms. Only the result of
/// [`Finding::on`], whose fix is a text, can be printed or serialised.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Finding<F = Fix> {
    /// The finding's code for programs, in lower case with `_`. The meaning of a code never
    /// changes.
    pub code: String,
    /// The finding's severity.
    pub severity: Severity,
    /// The fault in one sentence.
    pub what: String,
    /// The faulty object, such as `node xmpp2`, `bridge cb1` or `record
    /// _xmpp-component._tcp.example.test SRV`.
    pub object: String,
    /// The observed facts, one for each line, without secrets.
    pub evidence: Vec<String>,
    /// The exact command or record that fixes it.
    pub fix: F,
    /// Begin of the fault, if it is known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub since: Option<Timestamp>,
}

/// The object of a finding about the node with this name or address.
pub fn node_object(name: &str) -> String {
    format!("node {name}")
}

impl Finding {
    /// Creates a finding without evidence or fix.
    pub(crate) fn new(
        code: Code,
        severity: Severity,
        object: impl Into<String>,
        what: impl Into<String>,
    ) -> Self {
        Self {
            code: code.text().to_owned(),
            severity,
            what: what.into(),
            object: object.into(),
            evidence: Vec::new(),
            fix: Fix::default(),
            since: None,
        }
    }

    /// Adds a line of evidence.
    pub(crate) fn with_evidence_line(mut self, line: impl Into<String>) -> Self {
        self.evidence.push(line.into());
        self
    }

    /// Adds lines of evidence.
    pub(crate) fn with_evidence(mut self, lines: impl IntoIterator<Item = String>) -> Self {
        self.evidence.extend(lines);
        self
    }

    /// Sets the fix.
    pub(crate) fn with_fix(mut self, fix: impl Into<Fix>) -> Self {
        self.fix = fix.into();
        self
    }

    /// The finding with the fix for a platform.
    pub fn on(self, platform: &Platform) -> Finding<String> {
        Finding {
            code: self.code,
            severity: self.severity,
            what: self.what,
            object: self.object,
            evidence: self.evidence,
            fix: self.fix.on(platform),
            since: self.since,
        }
    }
}

/// The severity of a finding; the worst sorts first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Severity {
    /// Something does not work.
    Fault,
    /// The subject still works, but will fail soon or is less resilient than it should be.
    Warning,
    /// Worth knowing.
    Notice,
}
