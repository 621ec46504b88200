//! The options of `xmpp federation enable` and `set`, and the change that they make.

mod checks;

use std::collections::BTreeMap;
use std::path::PathBuf;

use clap::{Args, ValueEnum};
use xmpp_node_api::address::HostPort;
use xmpp_node_api::admin::{
    Federation, FederationChange, FederationMode, FederationPolicy, FederationPolicyChange,
    FederationState, RemoteAddress, Request,
};
use xmpp_node_api::config::Network;

use super::blocklist;
use crate::{Failure, prompt, typed_name};

#[derive(Debug, Args)]
pub(crate) struct Options {
    /// Local domains [default: the first domain].
    #[arg(value_name = "DOMAIN", value_parser = typed_name)]
    domains: Vec<String>,
    /// With whom the domains federate [default: the current or last mode; otherwise list with
    /// --allow, or open].
    #[arg(long, value_enum)]
    mode: Option<Mode>,
    /// Add remote domains and their subdomains to the allow list.
    #[arg(long, value_name = "REMOTE", value_delimiter = ',', value_parser = blocklist::domain)]
    allow: Vec<String>,
    /// Remove remote domains from the allow list.
    #[arg(long, value_name = "REMOTE", value_delimiter = ',', value_parser = blocklist::domain)]
    disallow: Vec<String>,
    /// With an allow list, also allow push notifications through any app server.
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    push: Option<bool>,
    /// Reject messages from remote users who are not contacts of the recipient.
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    reject_strangers: Option<bool>,
    /// Let remote users use a room service or a publish-subscribe service, such as
    /// conference.example.test or pubsub.example.test.
    #[arg(long, visible_alias = "open-service", value_name = "SERVICE", value_delimiter = ',', value_parser = typed_name)]
    open_rooms: Vec<String>,
    /// Close such a service to remote users, and remove them from its rooms.
    #[arg(long, visible_alias = "close-service", value_name = "SERVICE", value_delimiter = ',', value_parser = typed_name)]
    close_rooms: Vec<String>,
    /// Let a bridge federate.
    #[arg(long, value_name = "NAME", value_delimiter = ',', value_parser = typed_name)]
    bridge: Vec<String>,
    /// Stop a bridge from federating.
    #[arg(long, value_name = "NAME", value_delimiter = ',', value_parser = typed_name)]
    no_bridge: Vec<String>,
    /// PEM file with CAs to trust for all remote servers, in addition to the system CAs. Replaces
    /// the previous file.
    #[arg(long, value_name = "FILE")]
    ca_file: Option<PathBuf>,
    /// Stop trusting the CAs of --ca-file.
    #[arg(long, conflicts_with = "ca_file")]
    no_ca: bool,
    /// Trust the certificates or CAs in a PEM file only for this remote domain and its subdomains.
    /// Replaces the domain's previous file.
    #[arg(long, value_name = "REMOTE=FILE", value_parser = trusted_file)]
    trust: Vec<(String, PathBuf)>,
    /// Stop trusting the file of a remote domain, and close the streams that depend on it.
    #[arg(long, value_name = "REMOTE", value_parser = remote)]
    no_trust: Vec<String>,
    /// Allow connections to remote servers in a private network, such as 10.0.0.0/8.
    #[arg(long, value_name = "NETWORK", value_delimiter = ',')]
    allow_network: Vec<Network>,
    /// Remove a network from the allowed networks.
    #[arg(long, value_name = "NETWORK", value_delimiter = ',')]
    disallow_network: Vec<Network>,
    /// Connect to a remote domain at this address with STARTTLS, instead of using DNS [default
    /// port: 5269].
    #[arg(long, value_name = "REMOTE=HOST[:PORT]", value_parser = |it: &str| address(it, false))]
    address: Vec<(String, RemoteAddress)>,
    /// Connect to a remote domain at this address with direct TLS, instead of using DNS [default
    /// port: 5270].
    #[arg(long, value_name = "REMOTE=HOST[:PORT]", value_parser = |it: &str| address(it, true))]
    direct_address: Vec<(String, RemoteAddress)>,
    /// Use DNS for a remote domain again.
    #[arg(long, value_name = "REMOTE", value_parser = remote)]
    no_address: Vec<String>,
    /// Publish a contact for abuse reports, such as mailto:abuse@example.test.
    #[arg(long, value_name = "URI")]
    abuse_address: Vec<String>,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum Mode {
    /// Only push notifications through remote app servers.
    Push,
    /// Only the domains of the allow list.
    List,
    /// All domains that are not blocked.
    Open,
}

impl Options {
    /// The change of the settings `before`. It names only what the options name, so it cannot
    /// revert a concurrent change of anything else.
    pub(super) fn change(
        &self,
        before: &FederationState,
        first: &str,
        enables: bool,
    ) -> Result<FederationChange, Failure> {
        let sets_policy = enables
            || self.mode.is_some()
            || !(self.allow.is_empty() && self.disallow.is_empty())
            || self.push.or(self.reject_strangers).is_some();
        if !sets_policy {
            self.check_without_policy()?;
        }
        self.check_contradictions(first)?;
        self.check_networks(&before.settings)?;
        self.check_addresses(&before.settings)?;
        self.check_trust(&before.settings)?;
        let default = [first.to_owned()];
        let names = if self.domains.is_empty() {
            &default[..]
        } else {
            &self.domains
        };
        let mut domains = BTreeMap::new();
        for name in names.iter().filter(|_| sets_policy) {
            let old = before
                .settings
                .domains
                .get(name)
                .cloned()
                .unwrap_or_default();
            if old.mode == FederationMode::Off && !enables {
                return Err(Failure::refused(
                    format!("federation is disabled for {name}"),
                    "run `xmpp federation enable` with the same options",
                ));
            }
            let mode = before.former_modes.get(name).copied().unwrap_or(old.mode);
            let policy = self.policy(name, &old, mode)?;
            domains.insert(name.clone(), policy);
        }
        let ca = match &self.ca_file {
            Some(file) => Some(prompt::read_ca(file)?),
            None => self.no_ca.then(String::new),
        };
        let mut trusted = BTreeMap::from_iter(self.no_trust.iter().map(|it| (it.clone(), None)));
        for (remote, file) in &self.trust {
            trusted.insert(remote.clone(), Some(prompt::read_ca(file)?));
        }
        let fixed = self.address.iter().chain(&self.direct_address);
        let fixed = fixed.map(|(name, at)| (name.clone(), Some(at.clone())));
        Ok(FederationChange {
            domains,
            room_services: toggled(&self.open_rooms, &self.close_rooms),
            bridges: toggled(&self.bridge, &self.no_bridge),
            ca,
            trusted,
            allowed_networks: toggled(&self.allow_network, &self.disallow_network),
            addresses: fixed
                .chain(self.no_address.iter().map(|it| (it.clone(), None)))
                .collect(),
        })
    }

    /// `last` is the current mode, or the one before the domain was disabled.
    fn policy(
        &self,
        name: &str,
        old: &FederationPolicy,
        last: FederationMode,
    ) -> Result<FederationPolicyChange, Failure> {
        let had_list = !old.allow.is_empty();
        self.check_allow_list(name, old)?;
        let mode = match (self.mode, last) {
            (Some(Mode::Push), _) => FederationMode::Push,
            (Some(Mode::List), _) => FederationMode::List,
            (Some(Mode::Open), _) => FederationMode::Open,
            (None, FederationMode::Off) if had_list || !self.allow.is_empty() => {
                FederationMode::List
            }
            (None, FederationMode::Off) => FederationMode::Open,
            (None, mode) => mode,
        };
        // In the mode open, the list only lifts a quota. Nobody must believe that it restricts
        // anything.
        let names_domains = !self.allow.is_empty() || !self.disallow.is_empty();
        let lists = names_domains && !matches!(self.mode, Some(Mode::Open));
        if (lists || self.push.is_some()) && mode != FederationMode::List {
            return Err(Failure::Misuse {
                message: format!("--allow, --disallow and --push do not change who can be reached in the mode {}", mode.name()),
                fix: "add `--mode list`; for push notifications only, use `--mode push`; to exempt a domain from the daily quota, use `--mode open --allow`".to_owned(),
            });
        }
        Ok(FederationPolicyChange {
            // The new mode and the checks depend on it.
            expected_mode: Some(old.mode),
            mode: Some(mode),
            allow: self.allow.iter().cloned().collect(),
            disallow: self.disallow.iter().cloned().collect(),
            push: self.push,
            reject_strangers: self.reject_strangers,
        })
    }

    /// Whether the options add to an allow list.
    pub(super) const fn allows(&self) -> bool {
        !self.allow.is_empty()
    }

    /// The request for `--abuse-address`. An email address may lack its scheme.
    pub(super) fn contacts(&self) -> Option<Request> {
        if self.abuse_address.is_empty() {
            return None;
        }

        let uris =
            self.abuse_address
                .iter()
                .map(|it| match it.contains('@') && !it.contains(':') {
                    true => format!("mailto:{it}"),
                    false => it.clone(),
                });
        let addresses = [("abuse".to_owned(), uris.collect())].into();
        Some(Request::SetContacts { addresses })
    }
}

/// The change that disables `domains`, or all domains if none is named.
pub(super) fn disabled(before: &Federation, domains: &[String]) -> FederationChange {
    let all = before.domains.keys().filter(|_| domains.is_empty());
    let off = FederationPolicyChange {
        mode: Some(FederationMode::Off),
        ..FederationPolicyChange::default()
    };
    FederationChange {
        domains: all
            .chain(domains)
            .map(|it| (it.clone(), off.clone()))
            .collect(),
        ..FederationChange::default()
    }
}

fn toggled<T: ToString>(on: &[T], off: &[T]) -> BTreeMap<String, bool> {
    let on = on.iter().map(|it| (it.to_string(), true));
    on.chain(off.iter().map(|it| (it.to_string(), false)))
        .collect()
}

fn remote(text: &str) -> Result<String, String> {
    match text.trim_start().starts_with(['*', '.']) {
        true => Err("must be a domain without a wildcard".to_owned()),
        false => blocklist::domain(text),
    }
}

fn trusted_file(text: &str) -> Result<(String, PathBuf), String> {
    let parts = text.split_once('=').filter(|(_, file)| !file.is_empty());
    let (name, file) = parts.ok_or("must be REMOTE=FILE")?;
    // A shell does not expand `~` in the middle of a word.
    let home = file.strip_prefix("~/").zip(std::env::home_dir());
    let file = home.map_or_else(|| file.into(), |(below, home)| home.join(below));
    Ok((remote(name)?, file))
}

fn address(text: &str, direct_tls: bool) -> Result<(String, RemoteAddress), String> {
    let (name, at) = text.split_once('=').ok_or("must be REMOTE=HOST[:PORT]")?;
    let port = if direct_tls { 5270 } else { 5269 };
    let address = HostPort::parse_or_port(at, port).map_err(|error| error.to_string())?;
    Ok((
        remote(name)?,
        RemoteAddress {
            address,
            direct_tls,
        },
    ))
}

#[cfg(test)]
mod tests {
    use clap::Parser;
    use serde_json::{Value, from_value, json, to_value};

    use super::*;

    #[derive(Parser)]
    struct Line {
        #[command(flatten)]
        options: Options,
    }

    /// The change for a line that begins with `enable` or `set`, if `a.test` has this policy.
    fn change(line: &str, policy: Value) -> Result<Value, Failure> {
        let before = FederationState {
            settings: from_value(json!({"domains": {"a.test": policy}})).expect("settings"),
            former_modes: [("push.test".to_owned(), FederationMode::Push)].into(),
            ..FederationState::default()
        };
        let options = Line::try_parse_from(line.split(' ')).expect(line).options;
        let change = options.change(&before, "a.test", line.starts_with("enable"))?;
        Ok(to_value(change).expect("plain data"))
    }

    #[test]
    fn options_change_only_what_they_name() {
        let listed = json!({"mode": "list", "allow": ["b.test"], "reject_strangers": true});
        for (line, before, expected) in [
            (
                "enable",
                json!({}),
                json!({"expected_mode": "off", "mode": "open"}),
            ),
            (
                "enable",
                json!({"mode": "push"}),
                json!({"expected_mode": "push", "mode": "push"}),
            ),
            (
                "enable --allow B.test",
                json!({}),
                json!({"expected_mode": "off", "mode": "list", "allow": ["b.test"]}),
            ),
            (
                "enable",
                json!({"allow": ["b.test"], "reject_strangers": true}),
                json!({"expected_mode": "off", "mode": "list"}),
            ),
            (
                "set --allow c.test --disallow b.test --reject-strangers=false",
                listed.clone(),
                json!({"expected_mode": "list", "mode": "list", "allow": ["c.test"], "disallow": ["b.test"], "reject_strangers": false}),
            ),
        ] {
            assert_eq!(
                change(line, before).expect(line),
                json!({"domains": {"a.test": expected}}),
                "{line}"
            );
        }
        assert_eq!(
            change(
                "set --close-rooms r.a.test --direct-address b.test=192.0.2.1",
                listed
            )
            .expect("valid"),
            json!({"room_services": {"r.a.test": false}, "addresses": {"b.test": {"address": "192.0.2.1:5270", "direct_tls": true}}})
        );
    }

    #[test]
    fn a_disabled_domain_gets_its_last_mode_back() {
        assert_eq!(
            change("enable push.test", json!({})).expect("valid"),
            json!({"domains": {"push.test": {"expected_mode": "off", "mode": "push"}}})
        );
    }

    #[test]
    fn an_option_without_effect_is_rejected() {
        for (line, mode) in [
            ("set --mode open", "off"),
            ("set --allow b.test", "open"),
            ("set --disallow b.test", "list"),
            ("enable --push", "off"),
            ("set --push=false", "open"),
            ("set --no-trust b.test", "open"),
        ] {
            assert!(change(line, json!({ "mode": mode })).is_err(), "{line}");
        }
    }
}
