//! Rejects options that would succeed without the effect that they name. A mistyped entry must not
//! leave the right one in force.

use std::collections::BTreeSet;

use xmpp_node_api::admin::{Federation, FederationPolicy};
use xmpp_node_api::config::Network;
use xmpp_node_api::shell::word;

use super::Options;
use crate::commands::federation::blocklist::covered;
use crate::{Failure, disjoint};

impl Options {
    /// For `set` without an option that changes the policy of a domain.
    pub(super) fn check_without_policy(&self) -> Result<(), Failure> {
        let counts = [
            self.open_rooms.len() + self.close_rooms.len(),
            self.bridge.len() + self.no_bridge.len(),
            usize::from(self.ca_file.is_some() || self.no_ca),
            self.allow_network.len() + self.disallow_network.len(),
            self.address.len() + self.direct_address.len() + self.no_address.len(),
            self.trust.len() + self.no_trust.len(),
            self.abuse_address.len(),
        ];
        let (message, fix) = match self.domains.first() {
            _ if counts.iter().all(|it| *it == 0) => (
                "no setting was specified".to_owned(),
                "see the options with `xmpp federation set --help`",
            ),
            Some(domain) => (
                format!(
                    "these options apply to the whole cluster, and cannot be limited to {domain}"
                ),
                "omit the domain",
            ),
            None => return Ok(()),
        };
        let fix = fix.to_owned();
        Err(Failure::Misuse { message, fix })
    }

    /// `first` is the first domain, which completes the names of bridges.
    pub(super) fn check_contradictions(&self, first: &str) -> Result<(), Failure> {
        let suffix = format!(".{first}");
        let short = |it: &String| it.strip_suffix(&suffix).unwrap_or(it).to_owned();
        let [bridge, no_bridge] =
            [&self.bridge, &self.no_bridge].map(|all| all.iter().map(short).collect::<Vec<_>>());
        disjoint("--bridge and --no-bridge", &bridge, &no_bridge)?;
        disjoint("--allow and --disallow", &self.allow, &self.disallow)?;
        disjoint(
            "--open-rooms and --close-rooms",
            &self.open_rooms,
            &self.close_rooms,
        )?;
        let networks = "--allow-network and --disallow-network";
        disjoint(networks, &self.allow_network, &self.disallow_network)?;
        let fixed = self.address.iter().chain(&self.direct_address);
        let mut remotes = fixed.map(|it| &it.0).chain(&self.no_address);
        let mut seen = BTreeSet::new();
        match remotes.find(|it| !seen.insert(*it)) {
            Some(twice) => Err(Failure::Usage(format!(
                "--address, --direct-address and --no-address name {twice} more than once, but a domain can have only one address"
            ))),
            None => Ok(()),
        }
    }

    pub(super) fn check_allow_list(
        &self,
        name: &str,
        old: &FederationPolicy,
    ) -> Result<(), Failure> {
        if let Some(unknown) = self.disallow.iter().find(|it| !old.allow.contains(*it)) {
            return Err(Failure::refused(
                format!("--disallow: {unknown} is not in the allow list of {name}"),
                format!(
                    "check the list with `xmpp federation show`, or run `xmpp federation block {unknown}`",
                    unknown = word(unknown)
                ),
            ));
        }
        let unnamed = old
            .allow
            .iter()
            .filter(|it| !self.disallow.contains(it) && !self.allow.contains(it));
        match covered(&self.disallow, &unnamed.map(String::as_str).collect()) {
            Some((domain, parent)) => Err(Failure::refused(
                format!("--disallow: {domain} would stay allowed as a subdomain of {parent}"),
                format!(
                    "run `xmpp federation block {domain}`; to remove only the redundant entry, add `--allow {parent}`",
                    domain = word(domain),
                    parent = word(parent)
                ),
            )),
            None => Ok(()),
        }
    }

    pub(super) fn check_networks(&self, before: &Federation) -> Result<(), Failure> {
        let allowed = before.allowed_networks.iter();
        let allowed: Vec<Network> = allowed.filter_map(|it| it.parse().ok()).collect();
        let is_named =
            |it: &Network| self.disallow_network.contains(it) || self.allow_network.contains(it);
        for network in &self.disallow_network {
            let wider = allowed
                .iter()
                .find(|it| it.covers(network) && !is_named(it));
            let (fault, fix) = match (allowed.contains(network), wider) {
                (true, None) => continue,
                (true, Some(wider)) => (
                    format!("would stay allowed as a part of {wider}"),
                    format!(
                        "disallow {wider} too; to remove only the redundant entry, add `--allow-network {wider}`",
                        wider = word(wider)
                    ),
                ),
                (false, Some(wider)) => (
                    format!("is not an entry of its own, but a part of {wider}"),
                    format!("disallow {wider}, and allow the smaller networks that you need"),
                ),
                (false, None) => (
                    "is not in the list of allowed networks".to_owned(),
                    "check the list with `xmpp federation show`".to_owned(),
                ),
            };
            return Err(Failure::refused(
                format!("--disallow-network: {network} {fault}"),
                fix,
            ));
        }
        Ok(())
    }

    pub(super) fn check_addresses(&self, before: &Federation) -> Result<(), Failure> {
        match self
            .no_address
            .iter()
            .find(|it| !before.addresses.contains_key(*it))
        {
            Some(unknown) => Err(Failure::refused(
                format!("--no-address: {unknown} has no fixed address"),
                "check the addresses with `xmpp federation show`",
            )),
            None => Ok(()),
        }
    }

    pub(super) fn check_trust(&self, before: &Federation) -> Result<(), Failure> {
        let mut remotes = self.trust.iter().map(|it| &it.0).chain(&self.no_trust);
        let mut seen = BTreeSet::new();
        if let Some(twice) = remotes.find(|it| !seen.insert(*it)) {
            return Err(Failure::Usage(format!(
                "--trust and --no-trust name {twice} more than once; to trust several certificates for a domain, put them into one file"
            )));
        }

        let mut withdrawn = self.no_trust.iter();
        match withdrawn.find(|it| !before.trusted.contains_key(*it)) {
            Some(unknown) => Err(Failure::refused(
                format!("--no-trust: {unknown} has no trusted certificates of its own"),
                "check the domains with `xmpp federation show`",
            )),
            None => Ok(()),
        }
    }

    /// A block takes precedence over the allow list.
    pub(in crate::commands::federation) fn check_blocked(
        &self,
        blocked: &[String],
    ) -> Result<(), Failure> {
        let blocked: BTreeSet<&str> = blocked.iter().map(String::as_str).collect();
        let mut allowed = self.allow.iter().map(String::as_str);
        let listed = allowed.find(|it| blocked.contains(it)).map(|it| (it, it));
        match listed.or_else(|| covered(&self.allow, &blocked)) {
            Some((domain, entry)) => Err(Failure::refused(
                format!("--allow: {domain} is blocked, and would stay unreachable"),
                format!(
                    "run `xmpp federation unblock {entry}` first",
                    entry = word(entry)
                ),
            )),
            None => Ok(()),
        }
    }
}
