//! The request `change_federation`. It becomes one command, which names single entries, so that it
//! never reverts a concurrent change.

use std::collections::{BTreeMap, BTreeSet};

use rustls::RootCertStore;
use rustls::pki_types::CertificateDer;
use xmpp_admin::nearest::instead;
use xmpp_core::modules::federation::{
    self, Address, Change, MAX_AUTHORITY_BYTES, MAX_LISTED, MAX_NETWORKS, Mode, Policy, Settings,
};
use xmpp_core::modules::{jitsi, pubsub};
use xmpp_core::router::{ConfigureError, Router};
use xmpp_node_api::address::HostPort;
use xmpp_node_api::admin::{
    AdminError, ErrorCode, Federation, FederationChange, FederationMode, FederationPolicy,
    FederationPolicyChange, RemoteAddress,
};
use xmpp_node_api::config::Network;

use super::remote_domain;
use crate::admin::requests::jitsi::Names;
use crate::admin::requests::state::ProposalError::Refused;
use crate::admin::requests::state::Writer;
use crate::federation::trust;
use crate::node::status::federation::mode;

pub(crate) async fn change_federation(
    state: &Writer,
    wanted: FederationChange,
) -> Result<(), AdminError> {
    let changes = {
        let router = state.router();
        let first = state.first_domain();
        let mut changes = Vec::new();
        for (domain, policy) in &wanted.domains {
            changes.extend(of_domain(&router, first, domain, policy)?);
        }
        changes.extend(of_services(&router, &wanted.room_services)?);
        changes.extend(of_bridges(&router, first, &wanted.bridges)?);
        changes.extend(of_trust(&router, &wanted.trusted)?);
        changes.extend(of_connections(federation::settings(&router), wanted)?);
        changes
    };
    commit_federation(state, changes).await
}

/// Commits changes of federation. Without changes, it succeeds at any level.
pub(super) async fn commit_federation(
    state: &Writer,
    changes: Vec<Change>,
) -> Result<(), AdminError> {
    if changes.is_empty() {
        return Ok(());
    }
    let command = federation::Command(changes).into();
    let done = state.propose(&command).await;
    done.map_err(|error| match error {
        Refused(ConfigureError::Full) => AdminError::conflict(format!("federation is limited to {MAX_LISTED} allowed, blocked and fixed domains, to {MAX_NETWORKS} networks, and to {} KiB of certificates for single domains", MAX_AUTHORITY_BYTES >> 10),
        )
        .with_fix("remove entries, or block a common parent domain; `xmpp federation blocked` lists the blocked domains"),
        Refused(ConfigureError::Unknown) => AdminError::new(
            ErrorCode::UnknownDomain,
            "a domain, room service or bridge in the request no longer exists, or cannot federate",
        )
        .with_fix("check `xmpp domain list`, `xmpp room service list` and `xmpp callbridge list`"),
        Refused(ConfigureError::Changed) => mode_changed(),
        error => error.into(),
    })
}

/// The settings as the admin API has them.
pub(super) fn shown(settings: &Settings) -> Federation {
    let policy = |it: &Policy| FederationPolicy {
        mode: mode(it.mode),
        allow: it.allowed.clone(),
        push: it.push,
        reject_strangers: it.refuses_strangers,
    };
    let addresses = settings.addresses.iter().filter_map(|(remote, it)| {
        let address = HostPort::new(&it.host, it.port).ok()?;
        Some((
            remote.clone(),
            RemoteAddress {
                address,
                direct_tls: it.direct_tls,
            },
        ))
    });
    Federation {
        domains: settings
            .domains
            .iter()
            .map(|(name, it)| (name.clone(), policy(it)))
            .collect(),
        room_services: settings.services.clone(),
        bridges: settings.bridges.clone(),
        ca: settings.authorities.clone(),
        trusted: (*settings.trusted).clone(),
        allowed_networks: settings.networks.clone(),
        addresses: addresses.collect(),
    }
}

fn of_domain(
    router: &Router,
    first: &str,
    domain: &str,
    wanted: &FederationPolicyChange,
) -> Result<Vec<Change>, AdminError> {
    let stored = federation::settings(router).domains.get(domain);
    let known = || router.domains().keys().map(String::as_str).chain([first]);
    if stored.is_none() && !known().any(|it| it == domain) {
        let error = AdminError::new(
            ErrorCode::UnknownDomain,
            format!("domains: there is no local domain {domain}"),
        );
        let fix = instead(domain, known(), "xmpp domain list");
        return Err(error.with_fix(format!("{fix}; remote domains belong in the allow list")));
    }
    let new = wanted.mode.map(stored_mode);
    if new.is_some_and(|it| it != Mode::Off) {
        reject_jitsi(router, "domains", domain)?;
    }
    let old = stored.cloned().unwrap_or_default();
    let name = || domain.to_owned();
    let expected = wanted.expected_mode.map(stored_mode);
    if expected.is_some_and(|it| it != old.mode) {
        return Err(mode_changed());
    }
    let mut listed = BTreeMap::new();
    for (field, remotes, allows) in [
        ("allow", &wanted.allow, true),
        ("disallow", &wanted.disallow, false),
    ] {
        let field = format!("domains.{domain}.{field}");
        for remote in remotes {
            listed.insert(remote_domain(&field, remote)?, allows);
        }
    }
    let push = wanted.push;
    let rejects = wanted.reject_strangers;
    let differs = new.is_some_and(|it| it != old.mode)
        || push.is_some_and(|it| it != old.push)
        || rejects.is_some_and(|it| it != old.refuses_strangers)
        || listed
            .iter()
            .any(|(it, allows)| old.allowed.contains(it) != *allows);
    // Otherwise all fields are sent, because those that are equal now may differ when the command
    // is applied.
    if !differs {
        return Ok(Vec::new());
    }
    let mut changes = Vec::from_iter(expected.map(|it| Change::ExpectMode(name(), it)));
    changes.extend(
        listed
            .into_iter()
            .map(|(it, allows)| Change::Allow(name(), it, allows)),
    );
    changes.extend(push.map(|it| Change::Push(name(), it)));
    changes.extend(rejects.map(|it| Change::RefuseStrangers(name(), it)));
    changes.extend(new.map(|it| Change::Mode(name(), it)));
    Ok(changes)
}

const fn stored_mode(mode: FederationMode) -> Mode {
    match mode {
        FederationMode::Off => Mode::Off,
        FederationMode::Push => Mode::Push,
        FederationMode::List => Mode::List,
        FederationMode::Open => Mode::Open,
    }
}

fn mode_changed() -> AdminError {
    let text =
        "expected_mode: another request has changed the mode of the domain; nothing was changed";
    AdminError::conflict(text)
        .with_fix("check the mode with `xmpp federation show`, and repeat the command")
}

fn of_services(
    router: &Router,
    wanted: &BTreeMap<String, bool>,
) -> Result<Vec<Change>, AdminError> {
    let rooms = || router.room_services().map(|it| it.domain.as_str());
    let known = || rooms().chain(pubsub::services(router));
    let mut changes = Vec::new();
    for (service, &opens) in wanted {
        let is_open = federation::settings(router).services.contains(service);
        if !is_open && !known().any(|it| it == service) {
            let above = service.split_once('.').unwrap_or_default().1;
            if router.is_local(above) && pubsub::address(above) == *service {
                let text = format!("room_services: the service {service} is off");
                let error = AdminError::new(ErrorCode::UnknownDomain, text);
                return Err(error.with_fix(crate::admin::requests::pubsub::errors::switch_on()));
            }

            let error = AdminError::new(
                ErrorCode::UnknownDomain,
                format!("room_services: there is no room service {service}"),
            );
            return Err(error.with_fix(instead(service, known(), "xmpp room service list")));
        }
        if opens {
            reject_jitsi(router, "room_services", service)?;
        }
        changes.extend((is_open != opens).then(|| Change::Service(service.clone(), opens)));
    }
    Ok(changes)
}

fn of_bridges(
    router: &Router,
    first: &str,
    wanted: &BTreeMap<String, bool>,
) -> Result<Vec<Change>, AdminError> {
    let old = &federation::settings(router).bridges;
    let mut named = Vec::new();
    for (name, &federates) in wanted {
        let domain = if name.contains('.') {
            name.clone()
        } else {
            format!("{name}.{first}")
        };
        if !old.contains(&domain) && router.bridge(&domain).is_none() {
            let error = AdminError::new(
                ErrorCode::UnknownBridge,
                format!("bridges: there is no bridge {name}"),
            );
            let known = router.bridges().map(|(it, _)| it);
            return Err(error.with_fix(instead(&domain, known, "xmpp callbridge list")));
        }
        named.push((domain, federates));
    }
    let new = toggled(old, named);
    Ok(old
        .symmetric_difference(&new)
        .map(|it| Change::Bridge(it.clone(), new.contains(it)))
        .collect())
}

/// The changes of the certificates that are trusted for single domains.
fn of_trust(
    router: &Router,
    wanted: &BTreeMap<String, Option<String>>,
) -> Result<Vec<Change>, AdminError> {
    let old = &federation::settings(router).trusted;
    let mut named = BTreeMap::new();
    for (typed, pem) in wanted {
        let remote = remote_domain("trusted", typed)?;
        if named.insert(remote, pem.as_ref()).is_some() {
            let text = format!("trusted: {typed} occurs in two spellings");
            return Err(AdminError::invalid(text).with_fix("name it once"));
        }
    }
    named.retain(|remote, pem| old.get(remote) != *pem);

    let mut changes = Vec::new();
    for (remote, pem) in named {
        let usable = |pem: &String| {
            trust::check_usable(&certificates(pem)?, &remote)
                .map_err(|fault| format!("the certificate {fault}"))
        };
        pem.map_or(Ok(()), usable).map_err(|fault| {
            AdminError::invalid(format!("trusted.{remote}: {fault}")).with_fix(format!(
                "specify a current certificate for {remote}, or that of its CA, in PEM format"
            ))
        })?;
        changes.push(Change::Trust(remote, pem.cloned()));
    }
    Ok(changes)
}

/// The changes of CAs, networks and fixed addresses.
fn of_connections(old: &Settings, wanted: FederationChange) -> Result<Vec<Change>, AdminError> {
    let mut changes = Vec::new();
    if let Some(ca) = wanted.ca.filter(|it| *it != old.authorities) {
        check_ca(&ca).map_err(|fault| {
            AdminError::invalid(format!("ca: {fault}"))
                .with_fix("specify only CA certificates, in PEM format")
        })?;
        changes.push(Change::Authorities(ca));
    }
    let mut named = Vec::new();
    for (network, allows) in wanted.allowed_networks {
        let network = network.parse::<Network>();
        let network =
            network.map_err(|fault| AdminError::invalid(format!("allowed_networks: {fault}")))?;
        named.push((network.to_string(), allows));
    }
    let networks = toggled(&old.networks, named);
    let differing = old.networks.symmetric_difference(&networks);
    changes.extend(differing.map(|it| Change::Network(it.clone(), networks.contains(it))));
    let mut addresses: BTreeMap<String, Option<Address>> = BTreeMap::new();
    for (remote, at) in wanted.addresses {
        let slot = addresses
            .entry(remote_domain("addresses", &remote)?)
            .or_default();
        if let Some(RemoteAddress {
            address,
            direct_tls,
        }) = at
        {
            *slot = Some(Address {
                host: address.host().to_owned(),
                port: address.port(),
                direct_tls,
            });
        }
    }
    let differing = addresses
        .into_iter()
        .filter(|(remote, at)| old.addresses.get(remote) != at.as_ref());
    changes.extend(differing.map(|(remote, at)| Change::Address(remote, at)));
    Ok(changes)
}

/// An entry that is both added and removed, under two spellings, is added.
fn toggled(old: &BTreeSet<String>, named: Vec<(String, bool)>) -> BTreeSet<String> {
    let kept = old
        .iter()
        .filter(|it| named.iter().all(|(name, _)| name != *it));
    let mut new: BTreeSet<String> = kept.cloned().collect();
    new.extend(
        named
            .into_iter()
            .filter_map(|(name, is_on)| is_on.then_some(name)),
    );
    new
}

fn check_ca(pem: &str) -> Result<(), String> {
    if pem.is_empty() {
        return Ok(());
    }
    let mut roots = RootCertStore::empty();
    certificates(pem)?
        .into_iter()
        .try_for_each(|it| roots.add(it))
        .map_err(|it| it.to_string())
}

fn certificates(pem: &str) -> Result<Vec<CertificateDer<'static>>, String> {
    // Every reader of the settings could see it.
    if xmpp_files::pem::has_key(pem) {
        return Err("contains a private key".to_owned());
    }
    xmpp_files::pem::certificates(pem.as_bytes()).map_err(|it| it.to_string())
}

fn reject_jitsi(router: &Router, field: &str, domain: &str) -> Result<(), AdminError> {
    let names = jitsi::site(router).map(Names::of);
    if names.is_some_and(|it| it.users.iter().chain(&it.rooms).any(|it| it == domain)) {
        let error = AdminError::conflict(format!(
            "{field}: {domain} belongs to Jitsi Meet, which cannot federate"
        ));
        return Err(error.with_fix("name a domain or room service for chat"));
    }
    Ok(())
}
