//! Counts what a source has at other servers, which the cluster reaches only through federation.

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;
use xmpp_node_api::admin::transfer::Record;
use xmpp_protocol::jid::Jid;

use crate::managed;
use crate::terminal::inline;

/// The most domains that are told apart for one kind, and those that the text shows.
const MAX_DOMAINS: usize = 10_000;
const MAX_SHOWN_DOMAINS: usize = 5;

/// Numbers by kind, such as `contacts`, and by domain.
#[derive(Debug, Default, Serialize)]
#[serde(transparent)]
pub(super) struct OtherServers {
    counts: BTreeMap<&'static str, BTreeMap<String, u64>>,
    /// The current owner, and what was counted for it. Sources can have a bookmark in several
    /// forms.
    #[serde(skip)]
    seen: (String, BTreeSet<(&'static str, Jid)>),
}

impl OtherServers {
    /// Counts the addresses of a record that are at none of the `reachable` domains.
    pub(super) fn count(&mut self, record: &Record, reachable: &BTreeSet<String>) {
        let (kind, mut addresses) = xmpp_migrate::peers(&record.data);
        addresses.retain(|it| !reachable.contains(it.rsplit('@').next().unwrap_or(it)));
        if self.seen.0 != record.owner {
            self.seen = (record.owner.clone(), BTreeSet::new());
        }
        for jid in addresses
            .iter()
            .filter_map(|it| Jid::parse_foreign(it).ok())
        {
            if !reachable.contains(jid.domain()) && self.seen.1.insert((kind, jid.bare())) {
                self.add(kind, jid.domain(), 1);
            }
        }
    }

    pub(super) fn add(&mut self, kind: &'static str, domain: &str, count: u64) {
        let domains = self.counts.entry(kind).or_default();
        let has_space = domains.len() < MAX_DOMAINS || domains.contains_key(domain);
        let key = if has_space { domain } else { "further domains" };
        *domains.entry(key.to_owned()).or_default() += count;
    }

    pub(super) fn text(&self) -> String {
        let lines = self.counts.iter().map(|(kind, domains)| {
            let mut largest = Vec::from_iter(domains);
            largest.sort_by_key(|it| std::cmp::Reverse(*it.1));
            let shown = largest
                .iter()
                .take(MAX_SHOWN_DOMAINS)
                .map(|(domain, count)| format!("{}: {count}", inline(domain)));
            let more = (largest.len() > MAX_SHOWN_DOMAINS).then(|| "...".to_owned());
            let shown: Vec<_> = shown.chain(more).collect();
            format!(
                "{:>10}  {kind} ({})\n",
                domains.values().sum::<u64>(),
                shown.join(", ")
            )
        });
        match lines.collect::<String>() {
            lines if lines.is_empty() => lines,
            lines => format!(
                "\nAt other servers, which this cluster reaches only with federation \
                 ({}):\n{lines}",
                managed::either("`xmpp federation enable`", "spec.federation")
            ),
        }
    }
}
