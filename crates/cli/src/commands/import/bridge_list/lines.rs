//! Reads the labels in the output and forms of the former server. Each line is a claim or is
//! skipped.
//!
//! | Text | Labels |
//! |---|---|
//! | `callbridge list` | `Callbridge`, `Domain`, `Secret`, `Old secret` |
//! | `cluster status` | `List of peers`, `Key file`, `Certificate file`, `Trust bundle` |
//! | settings | `Domain`, `Key file`, `Certificate file`, `CA bundle file` |
//! | form of a bridge | `Unique Call Bridge name`, `Domain`, `Server address`, `Shared secret`, `Confirm shared secret` |
//!
//! A label ends with a colon or a tab. `Secret` belongs to the last named bridge, until a line of
//! stars.

use xmpp_node_api::address::HostPort;
use zeroize::Zeroizing;

/// The claim of one line.
pub(super) struct Claim {
    /// Number of the line, from 1.
    pub(super) line: usize,
    pub(super) what: What,
}

#[derive(PartialEq, Eq)]
pub(super) enum What {
    /// There is a bridge of this name.
    Bridge(String),
    /// A bridge's secret, if it is visible.
    Secret(String, Option<Zeroizing<String>>),
    /// A bridge's previous secret, which is still valid.
    OldSecret(String, Option<Zeroizing<String>>),
    /// The one server to which a bridge connects.
    Server(String, String),
    Domain(String),
    Peer(HostPort),
    Key(String),
    Certificate(String),
    Bundle(String),
    /// A known label without a value to import.
    Known,
    /// A word after the secret of this bridge, which may be the rest of it.
    Rest(String),
    /// Several lines that have lost their ends.
    Joined,
    /// An unknown line.
    Skipped,
}

/// The claims of the lines, in order.
pub(super) fn claims(lines: &[Zeroizing<String>]) -> Vec<Claim> {
    let mut reader = Reader::default();
    let claimed = lines.iter().enumerate().filter_map(|(at, line)| {
        let what = reader.claim(line)?;
        Some(Claim { line: at + 1, what })
    });
    claimed.collect()
}

/// State from the previous lines.
#[derive(Debug, Default)]
struct Reader {
    bridge: Option<String>,
    peers: bool,
    /// Whether the line before had a secret.
    told: bool,
}

impl Reader {
    fn claim(&mut self, line: &str) -> Option<What> {
        if line.is_empty() {
            return None;
        }
        if line.len() >= 3 && line.bytes().all(|b| b == b'*') {
            *self = Self::default();
            return None;
        }
        if self.peers
            && let Some(peer) = peer(line)
        {
            return Some(What::Peer(peer));
        }
        let (label, value) = split(line).unwrap_or_else(|| (label_of(line), ""));
        if has_label(value) {
            return Some(What::Joined);
        }
        let told = std::mem::take(&mut self.told);
        self.peers = label == "list of peers";
        let what = self.labelled(&label, value);
        self.told = matches!(what, What::Secret(_, Some(_)) | What::OldSecret(_, Some(_)));
        // A terminal breaks long lines. Prompts end with these signs.
        let is_word = !line.contains([' ', '\t', ':']) && !line.ends_with(['>', '#', '$']);
        if what == What::Skipped
            && told
            && is_word
            && let Some(bridge) = &self.bridge
        {
            return Some(What::Rest(bridge.clone()));
        }
        if what == What::Skipped && split(line).is_none() {
            // This is most likely a prompt with a command, so the output of another command
            // follows.
            self.bridge = None;
        }
        Some(what)
    }

    fn labelled(&mut self, label: &str, value: &str) -> What {
        let told = |what: fn(String) -> What| match value {
            "" | "none" | "not set" => What::Known,
            value => what(value.to_owned()),
        };
        match label {
            "callbridge" | "call bridge" | "unique call bridge name" => {
                self.bridge = (!value.is_empty()).then(|| value.to_owned());
                self.bridge.clone().map_or(What::Known, What::Bridge)
            }
            "secret" | "shared secret" | "confirm shared secret" => match &self.bridge {
                Some(bridge) => What::Secret(bridge.clone(), secret(value)),
                None => What::Skipped,
            },
            "old secret" => match &self.bridge {
                Some(bridge) => What::OldSecret(bridge.clone(), secret(value)),
                None => What::Skipped,
            },
            "server address" => match &self.bridge {
                Some(bridge) if !value.is_empty() => What::Server(bridge.clone(), value.to_owned()),
                _ => What::Known,
            },
            "domain" | "xmpp domain" => told(What::Domain),
            "key file" => told(What::Key),
            "certificate file" | "cert file" => told(What::Certificate),
            "trust bundle" | "ca bundle file" | "ca bundle" => told(What::Bundle),
            label if KNOWN.contains(&label) => What::Known,
            _ => What::Skipped,
        }
    }
}

/// Splits label and value at the first colon or tab, or at the colon after that tab.
fn split(line: &str) -> Option<(String, &str)> {
    let (label, mut value) = line.split_once([':', '\t'])?;
    let is_tab = line.as_bytes().get(label.len()) == Some(&b'\t');
    if is_tab && let Some(rest) = value.trim_start().strip_prefix(':') {
        value = rest;
    }
    Some((label_of(label), value.trim()))
}

/// Whether a value has one more label with its colon.
fn has_label(value: &str) -> bool {
    let value = value.to_ascii_lowercase();
    LABELS.iter().any(|label| {
        value.match_indices(label).any(|(at, _)| {
            let before = &value[..at];
            let after = &value[at + label.len()..];
            before.ends_with(|c: char| !c.is_alphanumeric()) && after.trim_start().starts_with(':')
        })
    })
}

/// The label in lower case, with single blanks.
fn label_of(text: &str) -> String {
    let words = text.split_whitespace().map(str::to_ascii_lowercase);
    words.collect::<Vec<_>>().join(" ")
}

/// Reads a line such as `198.51.100.30:5222 (Leader)`.
fn peer(line: &str) -> Option<HostPort> {
    let mut words = line.split_whitespace();
    let address = words.next()?.parse().ok()?;
    words
        .all(|word| word.starts_with('(') && word.ends_with(')'))
        .then_some(address)
}

/// The secret, unless it is masked.
fn secret(value: &str) -> Option<Zeroizing<String>> {
    let hidden = value
        .chars()
        .all(|c| matches!(c, '*' | '\u{2022}' | '\u{25cf}'));
    let button = value.starts_with('[') && value.ends_with(']') && value.len() < 12;
    (!hidden && !button).then(|| Zeroizing::new(value.to_owned()))
}

/// Labels that follow one another in a listing.
const LABELS: [&str; 4] = ["callbridge", "domain", "secret", "server address"];

/// Known labels without a value to import.
const KNOWN: [&str; 19] = [
    "state",
    "list of peers",
    "last state change",
    "enabled",
    "clustered",
    "status",
    "uptime",
    "build version",
    "xmpp connection",
    "authentication service",
    "listening interfaces",
    "interface whitelist",
    "max sessions per user",
    "limits",
    "quorum",
    "unreachable",
    "leader",
    "user supplied certificates and keys",
    "xmpp server settings",
];
