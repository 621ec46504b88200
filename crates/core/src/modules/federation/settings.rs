//! What administrators set. All domains in it are normalised.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::policy::can_be_opened;
use crate::router::{Added, ChecksumHasher, ChecksumInput, ConfigureError, Level, Router, levels};

/// The maximum number of blocked domains, allowed domains and fixed addresses together.
pub const MAX_LISTED: usize = 20_000;
/// The maximum size of [`Settings::authorities`], and that of all of [`Settings::trusted`].
pub const MAX_AUTHORITY_BYTES: usize = 256 << 10;
/// The maximum number of [`Settings::networks`].
pub const MAX_NETWORKS: usize = 256;

/// The settings of the cluster.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Settings {
    /// The policy of each domain of users. One that is absent has the default.
    pub domains: BTreeMap<String, Policy>,
    /// The room and publish-subscribe services that are open to remote users.
    pub services: BTreeSet<String>,
    /// The bridges that federate.
    pub bridges: BTreeSet<String>,
    /// The remote domains that are blocked, with their subdomains.
    pub blocked: BTreeSet<String>,
    /// The CAs that are trusted besides those of the system, in PEM.
    pub authorities: String,
    /// The private networks to which nodes may connect, in CIDR notation.
    pub networks: BTreeSet<String>,
    /// The addresses that replace DNS, by remote domain.
    pub addresses: BTreeMap<String, Address>,
    /// The certificates and CAs that are trusted only for one remote domain and its subdomains, in
    /// PEM.
    pub trusted: Added<{ Level::DOMAIN_TRUST.0 }, BTreeMap<String, String>>,
}

/// With whom a domain of users federates.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Policy {
    /// The mode.
    pub mode: Mode,
    /// The allow list. An entry includes its subdomains.
    pub allowed: BTreeSet<String>,
    /// Whether [`Mode::List`] also allows push through other domains.
    pub push: bool,
    /// Whether users get no messages from remote strangers.
    pub refuses_strangers: bool,
    /// While the mode is off, the mode before that. Enabling the domain again must not widen it by
    /// accident.
    pub former_mode: Mode,
}

/// See [`Policy`].
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Mode {
    /// With nobody.
    #[default]
    Off,
    /// Only IQ requests to remote domains themselves, and their answers.
    Push,
    /// With the allow list.
    List,
    /// With all domains that are not blocked.
    Open,
}

/// A fixed address of a remote domain.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Address {
    /// A host name or an IP address.
    pub host: String,
    /// The TCP port.
    pub port: u16,
    /// Whether the connection begins with TLS (XEP-0368), and not with STARTTLS.
    pub direct_tls: bool,
}

/// One change of the [`Settings`]. A flag that is `false` removes the entry.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Change {
    /// Sets the mode of a local domain.
    Mode(String, Mode),
    /// Sets [`Policy::push`] of a local domain.
    Push(String, bool),
    /// Sets [`Policy::refuses_strangers`] of a local domain.
    RefuseStrangers(String, bool),
    /// Adds a remote domain, the second one, to the allow list of a local domain.
    Allow(String, String, bool),
    /// Opens a room or publish-subscribe service.
    Service(String, bool),
    /// Lets a bridge federate.
    Bridge(String, bool),
    /// Blocks a remote domain.
    Block(String, bool),
    /// Replaces [`Settings::authorities`].
    Authorities(String),
    /// Allows a private network.
    Network(String, bool),
    /// Sets or removes the fixed address of a remote domain.
    Address(String, Option<Address>),
    /// Changes nothing, but refuses the command unless a local domain has this mode.
    ExpectMode(String, Mode),
    /// Sets or removes the entry of a remote domain in [`Settings::trusted`].
    Trust(String, Option<String>),
}

levels!(Change {
    Mode | Push | RefuseStrangers | Allow | Service | Bridge | Block => Level::FEDERATION,
    Authorities | Network | Address | ExpectMode => Level::FEDERATION,
    Trust => Level::DOMAIN_TRUST,
});

impl Settings {
    pub(super) fn is_enabled(&self) -> bool {
        self.domains.values().any(|it| it.mode != Mode::Off)
    }

    pub(super) fn change(&mut self, router: &Router, change: Change) -> Result<(), ConfigureError> {
        match change {
            Change::Mode(domain, mode) => {
                self.change_policy(router, domain, |it| {
                    it.former_mode = match (it.mode, mode) {
                        (Mode::Off, Mode::Off) => it.former_mode,
                        (former, Mode::Off) => former,
                        _ => Mode::Off,
                    };
                    it.mode = mode;
                })?;
            }
            Change::Push(domain, on) => self.change_policy(router, domain, |it| it.push = on)?,
            Change::RefuseStrangers(domain, on) => {
                self.change_policy(router, domain, |it| it.refuses_strangers = on)?;
            }
            Change::Allow(domain, remote, on) => {
                self.change_policy(router, domain, |it| set(&mut it.allowed, remote, on))?;
            }
            Change::Service(name, true) if !can_be_opened(router, &name) => {
                return Err(ConfigureError::Unknown);
            }
            Change::Bridge(name, true) if router.bridge(&name).is_none() => {
                return Err(ConfigureError::Unknown);
            }
            Change::Service(name, on) => set(&mut self.services, name, on),
            Change::Bridge(name, on) => set(&mut self.bridges, name, on),
            Change::Block(remote, on) => set(&mut self.blocked, remote, on),
            Change::Authorities(pem) => self.authorities = pem,
            Change::Network(network, on) => set(&mut self.networks, network, on),
            Change::Address(remote, Some(address)) => drop(self.addresses.insert(remote, address)),
            Change::Address(remote, None) => drop(self.addresses.remove(&remote)),
            Change::ExpectMode(domain, mode) => {
                if self.domains.get(&domain).map_or(Mode::Off, |it| it.mode) != mode {
                    return Err(ConfigureError::Changed);
                }
            }
            Change::Trust(remote, pem) => {
                let trusted = self.trusted.get_mut(router.level());
                // See `router::legacy::unchecked`.
                let trusted = trusted.ok_or(ConfigureError::LevelTooLow)?;
                match pem {
                    Some(pem) => trusted.insert(remote, pem),
                    None => trusted.remove(&remote),
                };
            }
        }
        Ok(())
    }

    pub(super) fn check_size(&self) -> Result<(), ConfigureError> {
        let allowed: usize = self.domains.values().map(|it| it.allowed.len()).sum();
        let trusted: usize = self.trusted.iter().map(|it| it.0.len() + it.1.len()).sum();
        let fits = allowed + self.blocked.len() + self.addresses.len() <= MAX_LISTED
            && self.authorities.len() <= MAX_AUTHORITY_BYTES
            && trusted <= MAX_AUTHORITY_BYTES
            && self.networks.len() <= MAX_NETWORKS;
        fits.then_some(()).ok_or(ConfigureError::Full)
    }

    fn change_policy(
        &mut self,
        router: &Router,
        domain: String,
        change: impl FnOnce(&mut Policy),
    ) -> Result<(), ConfigureError> {
        if !router.is_local(&domain) {
            return Err(ConfigureError::Unknown);
        }
        let mut policy = self.domains.remove(&domain).unwrap_or_default();
        change(&mut policy);
        if policy != Policy::default() {
            self.domains.insert(domain, policy);
        }
        Ok(())
    }
}

impl ChecksumInput for Settings {
    fn feed(&self, hasher: &mut ChecksumHasher) {
        hasher.bytes(&postcard::to_stdvec(self).unwrap_or_default());
    }
}

fn set(names: &mut BTreeSet<String>, name: String, on: bool) {
    match on {
        true => names.insert(name),
        false => names.remove(&name),
    };
}
