//! Merges the claims of several texts. Repetitions are dropped, contradictions are refused.

use std::collections::{BTreeMap, BTreeSet};

use xmpp_node_api::config::validate_served_domain;
use xmpp_node_api::dns_name;
use xmpp_node_api::shell::word;
use zeroize::Zeroizing;

use super::lines::{Claim, What};
use super::{Bridge, Deployment, Files, Options};

/// The longest name of a bridge that the resource takes.
const MAX_NAME: usize = 40;

pub(super) fn merge(
    texts: &[(&str, Vec<Claim>)],
    options: &Options,
) -> Result<Deployment, Vec<String>> {
    let mut merging = Merging::default();
    for (name, claims) in texts {
        for claim in claims {
            merging.take(claim, &format!("{name}:{}", claim.line));
        }
        merging.skip(name, claims);
    }
    merging.end(options)
}

#[derive(Default)]
struct Merging {
    names: Vec<String>,
    secrets: Secrets,
    old_secrets: Secrets,
    domain: Option<Sourced<String>>,
    files: Files,
    peers: Vec<xmpp_node_api::address::HostPort>,
    notes: Vec<String>,
    skipped: Vec<String>,
    faults: Vec<String>,
}

/// The secrets of bridges, by the name of the bridge.
type Secrets = BTreeMap<String, Sourced<Zeroizing<String>>>;

/// A value, with the place where it was found first.
struct Sourced<T> {
    value: T,
    place: String,
}

impl Merging {
    fn take(&mut self, claim: &Claim, place: &str) {
        match &claim.what {
            What::Bridge(name) => {
                if self.spelled(name).is_none() {
                    self.names.push(name.clone());
                }
            }
            What::Secret(_, None) | What::OldSecret(_, None) | What::Known | What::Skipped => {}
            What::Secret(name, Some(secret)) => {
                let name = self.spelled(name).unwrap_or(name).to_owned();
                let fault = keep(&mut self.secrets, name, secret, "secret", place);
                self.faults.extend(fault);
            }
            What::OldSecret(name, Some(secret)) => {
                let name = self.spelled(name).unwrap_or(name).to_owned();
                let fault = keep(&mut self.old_secrets, name, secret, "old secret", place);
                self.faults.extend(fault);
            }
            What::Joined => self.faults.push(format!(
                "{place}: line breaks are missing: copy the text again, so that each label begins a line"
            )),
            What::Rest(name) => self.note(format!(
                "bridge {name}: the text at {place} follows its secret and was ignored: if the secret was split across two lines, join them and import again"
            )),
            What::Server(name, address) => self.note(format!(
                "bridge {name} connects only to {address} and cannot fail over: leave `Server address` blank once the SRV records point to the new servers"
            )),
            What::Domain(domain) => {
                let domain = dns_name::normal(domain);
                match &self.domain {
                    Some(said) if said.value == domain => {}
                    Some(said) => self.faults.push(format!(
                        "found domain {domain} at {place}, but {} at {}: all bridges of a cluster share one domain; import each domain separately",
                        said.value, said.place
                    )),
                    None => self.domain = Some(Sourced { value: domain, place: place.to_owned() }),
                }
            }
            What::Peer(peer) => self.peers.push(peer.clone()),
            What::Key(file) => file_name(&mut self.files.key, file),
            What::Certificate(file) => file_name(&mut self.files.certificate, file),
            What::Bundle(file) => file_name(&mut self.files.bundle, file),
        }
    }

    /// The name of a known bridge, as it was found first. Names of bridges have no case.
    fn spelled(&self, name: &str) -> Option<&str> {
        let mut names = self.names.iter().map(String::as_str);
        names.find(|known| known.eq_ignore_ascii_case(name))
    }

    fn note(&mut self, note: String) {
        if !self.notes.contains(&note) {
            self.notes.push(note);
        }
    }

    /// Records the numbers of the skipped lines. Their text might be a secret.
    fn skip(&mut self, name: &str, claims: &[Claim]) {
        let skipped: Vec<usize> = claims
            .iter()
            .filter(|claim| claim.what == What::Skipped)
            .map(|claim| claim.line)
            .collect();
        let shown: Vec<_> = skipped
            .iter()
            .take(MAX_LISTED)
            .map(ToString::to_string)
            .collect();
        let more = match skipped.len().saturating_sub(MAX_LISTED) {
            0 => String::new(),
            more => format!(" and {more} more"),
        };
        if !skipped.is_empty() {
            self.skipped
                .push(format!("{name}: line {}{more}", shown.join(", ")));
        }
    }

    fn end(mut self, options: &Options) -> Result<Deployment, Vec<String>> {
        let domain = self.settle_domain(options);
        let bridges = self.settle_names(options);
        self.settle_secrets();
        let peers = self.settle_peers();
        match domain {
            Some(domain) if self.faults.is_empty() => Ok(Deployment {
                domain,
                bridges,
                peers,
                files: self.files,
                notes: self.notes,
                skipped: self.skipped,
            }),
            _ => Err(self.faults),
        }
    }

    fn settle_domain(&mut self, options: &Options) -> Option<String> {
        let found = self.domain.as_ref().map(|said| said.value.clone());
        let requested = options.domain.as_deref().map(dns_name::normal);
        let domain = match (found, requested) {
            (Some(found), Some(requested)) if found != requested => {
                self.faults.push(format!(
                    "the input has the domain {found}, but --domain is {requested}: the domain of a bridge cannot be changed"
                ));
                return None;
            }
            (Some(domain), _) => domain,
            (None, Some(requested)) => requested,
            (None, None) => {
                self.faults
                    .push("the input contains no domain: specify it with --domain".to_owned());
                return None;
            }
        };
        if let Some(rule) = validate_served_domain(&domain) {
            self.faults.push(format!("domain {domain}: {rule}"));
            return None;
        }
        Some(domain)
    }

    /// The bridges, with their own names if these are valid, else with those of the user.
    fn settle_names(&mut self, options: &Options) -> Vec<Bridge> {
        if self.names.is_empty() {
            self.faults.push(
                "the input contains no bridge: paste the output of `xmpp callbridge list`, or the fields of a bridge's settings page".to_owned(),
            );
        }
        let mut taken = BTreeSet::new();
        let mut bridges = Vec::new();
        for former in &self.names {
            let mut renamed = options.renamed.iter();
            let renamed = renamed.find(|(old, _)| old.eq_ignore_ascii_case(former));
            let renamed = renamed.map_or(former, |(_, new)| new);
            let name = dns_name::normal(renamed);
            if !is_good(&name) {
                let proposal = proposal(&name, &self.names);
                self.faults.push(format!(
                    "bridge {former}: the name must be a DNS label (a-z, 0-9 and '-', at most {MAX_NAME} characters): pass --rename {}, and set the same name on the bridge",
                    word(format_args!("{former}={proposal}"))
                ));
            } else if !taken.insert(name.clone()) {
                self.faults.push(format!(
                    "bridge {former}: another bridge would also be named {name}: rename one of them with --rename"
                ));
            }
            if !name.eq_ignore_ascii_case(former) {
                self.notes.push(format!(
                    "bridge {former} becomes {name}: set the new name on the bridge's settings page"
                ));
            }
            let secret = |of: &Secrets| of.get(former).map(|said| said.value.clone());
            bridges.push(Bridge {
                name,
                secret: secret(&self.secrets),
                old_secret: secret(&self.old_secrets),
            });
        }
        let unknown = options.renamed.keys();
        let unknown = unknown.filter(|name| self.spelled(name).is_none());
        let unknown: Vec<String> = unknown
            .map(|name| format!("--rename {name}: the input contains no such bridge"))
            .collect();
        self.faults.extend(unknown);
        bridges
    }

    fn settle_secrets(&mut self) {
        let mut owners: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
        for (name, said) in &self.secrets {
            owners.entry(&said.value).or_default().push(name);
            if said.value.len() > xmpp_node_api::admin::MAX_SECRET_BYTES {
                self.faults.push(format!(
                    "bridge {name}: its secret at {} is longer than 1024 bytes",
                    said.place
                ));
            }
        }
        for names in owners.values().filter(|names| names.len() > 1) {
            self.notes.push(format!(
                "{} have the same secret: check that each secret was pasted for the correct bridge",
                names.join(" and ")
            ));
        }
        for name in self
            .names
            .iter()
            .filter(|name| !self.secrets.contains_key(*name))
        {
            self.notes.push(format!(
                "bridge {name}: the input contains no secret, so the bridge gets a new one; enter it on the bridge's settings page"
            ));
        }
    }

    /// Lists each server once. Two texts may list the same server, but a server listed twice in one
    /// text is a stale entry.
    fn settle_peers(&mut self) -> Vec<xmpp_node_api::address::HostPort> {
        let mut peers = Vec::new();
        for peer in std::mem::take(&mut self.peers) {
            if !peers.contains(&peer) {
                peers.push(peer);
            }
        }
        if matches!(peers.len(), 2 | 4 | 6 | 8..) {
            self.notes.push(format!(
                "{} servers were found; the manifest uses an odd number, because an even number adds no fault tolerance",
                peers.len()
            ));
        }
        peers
    }
}

/// Keeps a secret of a bridge. Another one than before is a fault, which is returned.
fn keep(
    known: &mut Secrets,
    name: String,
    secret: &Zeroizing<String>,
    what: &str,
    place: &str,
) -> Option<String> {
    if let Some(said) = known.get(&name) {
        return (said.value != *secret).then(|| format!(
            "bridge {name}: {place} has a different {what} than {}: keep only the value that is configured on the bridge",
            said.place
        ));
    }
    let value = secret.clone();
    let place = place.to_owned();
    known.insert(name, Sourced { value, place });
    None
}

/// Keeps the last part of the path, unless an earlier text named a file.
fn file_name(known: &mut Option<String>, file: &str) {
    let name = file.rsplit(['/', '\\']).next().unwrap_or(file);
    known.get_or_insert_with(|| name.to_owned());
}

/// Whether the XmppCluster accepts this name for a bridge.
fn is_good(name: &str) -> bool {
    let plain = |b: u8| b.is_ascii_lowercase() || b.is_ascii_digit();
    (1..=MAX_NAME).contains(&name.len())
        && name.bytes().all(|b| plain(b) || b == b'-')
        && !name.starts_with('-')
        && !name.ends_with('-')
}

/// Proposes a valid name that no other bridge has.
fn proposal(name: &str, names: &[String]) -> String {
    let mut label = String::new();
    for c in name.chars() {
        match c.to_ascii_lowercase() {
            c if c.is_ascii_lowercase() || c.is_ascii_digit() => label.push(c),
            _ if label.ends_with('-') || label.is_empty() => {}
            _ => label.push('-'),
        }
    }
    label.truncate(MAX_NAME - 3);
    let label = match label.trim_end_matches('-') {
        "" => "bridge",
        label => label,
    };
    let is_free = |label: &str| !names.iter().any(|name| name.eq_ignore_ascii_case(label));
    let numbered = (2..100).map(|number| format!("{label}-{number}"));
    std::iter::once(label.to_owned())
        .chain(numbered)
        .find(|label| is_free(label))
        .unwrap_or_else(|| label.to_owned())
}

/// The most skipped lines that are listed by number.
const MAX_LISTED: usize = 20;
