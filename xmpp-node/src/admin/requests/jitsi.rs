//! Requests about Jitsi Meet. Any member fulfils them.
//!
//! An installation consists of ordinary domains, room services and users, and of the [`Site`] that
//! names them. Setting it up takes a command for each that differs. All are checked first, and a
//! request that was interrupted can be repeated.

mod directory;
mod features;
mod federating;
pub(super) mod overview;
mod parts;
pub(super) mod settings;

use std::collections::BTreeSet;

use xmpp_base::runtime::managed;
use xmpp_core::modules::jitsi::rules::{self, Rules};
use xmpp_core::modules::jitsi::{self, Options, Site};
use xmpp_core::router::{Level, Router};
use xmpp_node_api::admin::{AdminError, Domain, DomainPart, ErrorCode, Jitsi, JitsiLogin};

use self::parts::{domains, services, site};
use self::settings::jitsi_passwords;
use super::domains::{changed_domain, put_domain, remove_domain, taken};
use super::rooms::services::{put_room_service, remove_room_service};
use super::state::{Reader, Writer};
use super::users::{has_password, put_user, remove_user};

/// All videobridges share one account, and so do all recorders.
const MAX_RESOURCES: u32 = 1000;

/// The domains of an installation.
pub(super) struct Names {
    pub(super) users: Vec<String>,
    pub(super) rooms: Vec<String>,
}

impl Names {
    pub(super) fn of(site: &Site) -> Self {
        let of_accounts = site
            .accounts
            .iter()
            .filter_map(|it| Some(it.split_once('@')?.1.to_owned()));
        let mut users: Vec<String> = of_accounts
            .chain(site.guests.clone())
            .chain([site.domain.clone()])
            .collect();
        users.sort();
        users.dedup();
        let optional = [
            site.features.lobby.then(|| site.lobbies()),
            site.features.breakout_rooms.then(|| site.breakout_rooms()),
        ];
        Self {
            users,
            rooms: [site.conferences.clone(), site.breweries.clone()]
                .into_iter()
                .chain(optional.into_iter().flatten())
                .collect(),
        }
    }
}

pub(super) async fn set_jitsi(state: &Writer, wanted: &Jitsi) -> Result<(), AdminError> {
    let mut site = site(wanted)?;
    let mut domains = domains(wanted, &site);
    if let Some(present) = state.served(&site.domain)
        && let Some(own) = domains.iter_mut().find(|it| it.name == site.domain)
    {
        directory::keep_settings(wanted, own, &present.settings);
    }
    let old = check_jitsi(state, &domains, &site)?;
    let domains = domains
        .into_iter()
        .map(|it| changed_domain(state, it, &[DomainPart::Certificate]));
    let domains = domains.collect::<Result<Vec<_>, _>>()?;
    let passwords = jitsi_passwords(&state.router(), wanted, &site)?;
    let services = services(wanted, &site)?;

    // First, so that nothing has changed if the level is too low.
    put_options(state, wanted, &site).await?;
    let ruled = put_rules(state, features::split(&wanted.features).1).await;
    let feature = wanted.features.needing_level_6();
    ruled.map_err(|error| of_feature(feature, error))?;
    for domain in domains {
        put_domain(state, domain).await?;
    }
    put_has_tokens(state, matches!(wanted.login, JitsiLogin::Tokens { .. })).await?;
    for (address, password) in passwords {
        if !has_password(state, &address, &password).await {
            put_user(state, &address, password, true, None).await?;
        }
    }
    for service in &services {
        put_room_service(state, service).await?;
    }
    if let Some(old) = &old {
        site.salt = old.salt;
        remove_unused(state, old, Some(&site)).await?;
    }
    if old.as_ref() == Some(&site) {
        Ok(())
    } else {
        put_site(state, Some(site)).await
    }
}

pub(super) async fn remove_jitsi(state: &Writer) -> Result<(), AdminError> {
    let Some(old) = jitsi::site(&state.router()).cloned() else {
        return Ok(());
    };
    remove_unused(state, &old, None).await?;
    put_rules(state, Rules::default()).await?;
    put_site(state, None).await
}

async fn put_options(state: &Writer, wanted: &Jitsi, site: &Site) -> Result<(), AdminError> {
    let Some(options) = changed_options(&state.router(), wanted, site) else {
        return Ok(());
    };

    let command = jitsi::Command::SetOptions(options).into();
    let feature = wanted.features.options().first().map(|it| it.0);
    let done = state.propose(&command).await;
    done.map_err(|error| of_feature(feature, error.into()))
}

/// Names the feature, if any, for which a level is too low.
fn of_feature(feature: Option<&str>, mut error: AdminError) -> AdminError {
    if let Some(feature) = feature {
        error.message = format!("features.{feature}: {}", error.message);
    }
    error
}

async fn put_has_tokens(state: &Writer, value: bool) -> Result<(), AdminError> {
    let is_needed = {
        let router = state.router();
        router.level() >= Level::TOKEN_MODERATORS && rules::has_tokens(&router) != value
    };
    if !is_needed {
        return Ok(());
    }

    let command = rules::Command::HasTokens(value).into();
    Ok(state.propose(&command).await?)
}

/// Returns the present installation, if the wanted one fits into the cluster.
fn check_jitsi(state: &Reader, wanted: &[Domain], site: &Site) -> Result<Option<Site>, AdminError> {
    let conflict = |text: String, fix: &str| Err(AdminError::conflict(text).with_fix(fix));
    state.require_level(Level::JITSI)?;
    let router = state.router();
    let names = Names::of(site);
    let old = jitsi::site(&router);
    if let Some(old) =
        old.filter(|it| (&it.domain, &it.conferences) != (&site.domain, &site.conferences))
    {
        let text = format!(
            "domain: Jitsi is set up at {}, with conferences at {}; a cluster supports only one Jitsi installation",
            old.domain, old.conferences
        );
        return conflict(
            text,
            &managed::either(
                "to use other domains, first run `xmpp jitsi remove`, which ends all \
                 conferences",
                "to use other domains, first remove spec.jitsi from XmppCluster <cluster>, \
                 which ends all conferences",
            ),
        );
    }
    let has_rooms = |name: &str| router.room_services().any(|it| it.domain == name);
    let is_ours =
        |name: &String| old.is_some_and(|it| it.component_domains().any(|ours| ours == *name));
    let free = |name: &str| !router.is_domain_taken(name);
    let invalid = names
        .users
        .iter()
        .find(|it| !free(it) && !router.is_local(it))
        .or_else(|| names.rooms.iter().find(|it| !free(it) && !has_rooms(it)));
    if let Some(name) = invalid.cloned().or_else(|| {
        site.component_domains()
            .find(|it| !free(it) && !is_ours(it))
    }) {
        return Err(taken("domain", &name));
    }
    federating::reject(&router, &names)?;
    super::reach::require_open(&router, &names)?;
    // The users of a domain that Jitsi takes over may be there for chat.
    let is_new = |it: &&Domain| old.is_none_or(|old| !Names::of(old).users.contains(&it.name));
    for new in wanted.iter().filter(is_new) {
        let name = &new.name;
        let present = state.domains().get(&router, &new.name);
        let present = present.as_ref().map(|it| &it.settings);
        let directory = present.and_then(|it| it.directory.as_ref());
        let has_passwords =
            present.is_none_or(|it| it.passwords) || directory.or(new.directory.as_ref()).is_none();
        if has_passwords && !new.passwords && has_users(&router, name) {
            return conflict(
                format!(
                    "domain: {name} has users with passwords, who would no longer be able to log in"
                ),
                "use a separate domain for Jitsi, such as meet.jitsi, or remove these users",
            );
        }
        if let Some(what) = directory.and_then(|it| directory::change(it, new.directory.as_ref())) {
            return conflict(
                format!("domain: {name} has a directory, {what}"),
                &managed::either(
                    "use a separate domain for Jitsi, such as meet.jitsi, or give the domain \
                     the same directory settings with `xmpp domain set`",
                    "use a separate domain for Jitsi, such as meet.jitsi, or give the domain \
                     the same directory settings in spec.domains",
                ),
            );
        }
    }
    Ok(old.cloned())
}

/// Removes what an installation has and its successor has not. A domain with other users stays,
/// for their passwords or their directory.
async fn remove_unused(state: &Writer, old: &Site, new: Option<&Site>) -> Result<(), AdminError> {
    let names = Names::of(old);
    let kept = new.map(Names::of);
    let is_kept = |name: &String| {
        kept.as_ref()
            .is_some_and(|it| it.users.contains(name) || it.rooms.contains(name))
    };
    let done = |result: Result<(), AdminError>| {
        result.or_else(|error| {
            matches!(
                error.code,
                ErrorCode::UnknownDomain | ErrorCode::UnknownUser
            )
            .then_some(())
            .ok_or(error)
        })
    };
    for service in names.rooms.iter().filter(|it| !is_kept(it)) {
        done(remove_room_service(state, service).await)?;
    }
    for address in old
        .accounts
        .iter()
        .filter(|it| new.is_none_or(|new| !new.accounts.contains(it)))
    {
        done(remove_user(state, address).await)?;
    }
    for name in names
        .users
        .iter()
        .filter(|it| !is_kept(it) && state.served(it).is_some_and(|it| it.is_replicated))
    {
        let present = state
            .served(name)
            .map(|it| it.settings.clone())
            .unwrap_or_default();
        let has_directory = present.directory.is_some();
        if (has_directory || *name != state.first_domain()) && has_users(&state.router(), name) {
            let domain = Domain {
                name: name.clone(),
                passwords: present.passwords || !has_directory,
                ..Domain::default()
            };
            put_domain(
                state,
                changed_domain(
                    state,
                    domain,
                    &[DomainPart::Certificate, DomainPart::Directory],
                )?,
            )
            .await?;
        } else {
            done(remove_domain(state, name, false).await)?;
        }
    }
    Ok(())
}

async fn put_rules(state: &Writer, rules: Rules) -> Result<(), AdminError> {
    if rules::rules(&state.router()) == rules {
        return Ok(());
    }
    let command = rules::Command::Set(rules).into();
    let command = command;
    Ok(state.propose(&command).await?)
}

async fn put_site(state: &Writer, site: Option<Site>) -> Result<(), AdminError> {
    let command = jitsi::Command::Set(site.map(Box::new)).into();
    Ok(state.propose(&command).await?)
}

/// The options for an installation whose domains are not yet made, unless they are in force.
fn changed_options(router: &Router, wanted: &Jitsi, site: &Site) -> Option<Options> {
    let current = jitsi::options(router);
    let mut all = wanted.features.clone();
    let mut own_domains = BTreeSet::new();
    if router.level() >= Level::JITSI_CHAT {
        let old = jitsi::site(router).map(|it| features::in_force(router, it));
        all.complete_options(old.as_ref());

        let is_own = |it: &String| current.own_domains.contains(it) || !router.is_domain_taken(it);
        own_domains.extend(Names::of(site).users.into_iter().filter(is_own));
    }

    let new = features::options(&all, own_domains);
    (new != *current).then_some(new)
}

fn has_users(router: &Router, domain: &str) -> bool {
    router
        .users_at(domain)
        .any(|(_, user)| !user.is_temporary())
}
