//! The settings of federation, and the policy that follows from them. The kernel (`router::routes`)
//! queues and receives the stanzas.
//!
//! A *pair* is a local and a remote domain. The local one is a domain of users, a service that
//! an administrator has opened, or a bridge that an administrator has named. Services and bridges
//! follow the [`Policy`] of the domain above them.
//!
//! Bounds: [`MAX_LISTED`], [`MAX_AUTHORITY_BYTES`] and [`MAX_NETWORKS`].

mod policy;
mod settings;

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

pub use self::policy::{
    Access, access, is_blocked, is_closing, is_enabled, local_domains, party_name, policy, refusal,
};
pub(crate) use self::policy::{Denial, is_listed, registered_domain};
pub use self::settings::{
    Address, Change, MAX_AUTHORITY_BYTES, MAX_LISTED, MAX_NETWORKS, Mode, Policy, Settings,
};
use crate::module::{Event, Fact, Module, Stored};
use crate::router::{
    Added, ConfigureError, Digest, Effects, Level, Leveled, RouteTotals, Router, Shared, checksum,
    checksum_numbers,
};

#[derive(Clone, Copy)]
pub(crate) struct Federation(());

const THIS: Federation = Federation(());
/// How long a room service is [closing](is_closing), in milliseconds.
const CLOSING_TIME: u64 = 60_000;

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct State {
    settings: Shared<Settings>,
    /// The checksum of the settings, or 0 before their first change.
    checksum: u64,
    generation: u64,
    was_enabled: bool,
    /// The room services that were just closed or removed, each with the time at which its routes
    /// end.
    closing: BTreeMap<String, u64>,
    /// The remote domains that had occupants when the policy excluded them, by room service, each
    /// with the time at which its route ends.
    closing_pairs: Added<{ Level::EXCLUDED_OCCUPANTS.0 }, BTreeMap<String, BTreeMap<String, u64>>>,
    /// The open services that are for publish-subscribe. They keep that setting while they are
    /// switched off.
    pubsub: Added<{ Level::PUBSUB.0 }, BTreeSet<String>>,
}

/// Changes the settings. If one change is refused, none is made.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Command(pub Vec<Change>);

impl Leveled for Command {
    fn level(&self) -> Level {
        self.0
            .iter()
            .map(Change::level)
            .fold(Level::FEDERATION, Ord::max)
    }
}

/// The settings in force.
pub fn settings(router: &Router) -> &Settings {
    &router.state(THIS).settings
}

/// A number that changes whenever the settings do.
pub fn generation(router: &Router) -> u64 {
    router.state(THIS).generation
}

/// The counts of all routes since the cluster was initialised.
pub fn totals(router: &Router) -> RouteTotals {
    router.route_totals()
}

/// Whether federation is enabled, or has ever been.
pub(crate) fn was_enabled(router: &Router) -> bool {
    router.state(THIS).was_enabled
}

/// Forgets the settings of domains, services and bridges that no longer exist, so that a new one
/// with such a name starts closed.
pub(crate) fn forget_removed(cx: &mut Effects<'_>) {
    let mut new = settings(cx).clone();
    new.domains.retain(|name, _| cx.is_local(name));
    new.services.retain(|name| {
        if !cx.state(THIS).pubsub.contains(name) {
            return policy::is_room_service(cx, name);
        }
        let has_domain = name.split_once('.').is_some_and(|it| cx.is_local(it.1));
        cx.holds(Fact::Pubsub(name)) || has_domain && !cx.is_domain_taken(name)
    });
    new.bridges.retain(|it| cx.bridge(it).is_some());
    replace(cx, new);
}

/// Lets a room service tell its occupants at a remote domain that they have left, although the
/// policy has just closed that pair.
pub(super) fn keep_closing(cx: &mut Effects<'_>, service: &str, remote: &str) {
    let level = cx.level();
    let end = cx.now() + CLOSING_TIME;
    if is_closing(cx, service, remote) {
        return;
    }
    cx.change_state(THIS, |it| {
        if let Some(pairs) = it.closing_pairs.get_mut(level) {
            let remotes = pairs.entry(service.to_owned()).or_default();
            remotes.insert(remote.to_owned(), end);
        }
    });
}

fn replace(cx: &mut Effects<'_>, new: Settings) {
    if new == *settings(cx) {
        return;
    }
    let end = cx.now() + CLOSING_TIME;
    let level = cx.level();
    let mut pubsub = new.services.clone();
    pubsub.retain(|it| cx.state(THIS).pubsub.contains(it) || cx.holds(Fact::Pubsub(it)));

    cx.change_state(THIS, |it| {
        if let Some(names) = it.pubsub.get_mut(level) {
            *names = pubsub;
        }
        let closed = it.settings.services.difference(&new.services);
        it.closing.extend(closed.map(|name| (name.clone(), end)));
        it.closing.retain(|name, _| !new.services.contains(name));
        it.checksum = checksum(&new);
        it.generation += 1;
        it.was_enabled |= new.is_enabled();
        it.settings = new.into();
    });
}

impl State {
    /// The times at which services and pairs are no longer closing.
    fn closing_ends(&self) -> impl Iterator<Item = &u64> {
        let pairs = self.closing_pairs.values().flat_map(BTreeMap::values);
        self.closing.values().chain(pairs)
    }

    fn end_closing(&mut self, level: Level, now: u64) {
        self.closing.retain(|_, end| *end > now);
        if let Some(pairs) = self.closing_pairs.get_mut(level) {
            pairs.retain(|_, remotes| {
                remotes.retain(|_, end| *end > now);
                !remotes.is_empty()
            });
        }
    }
}

impl Stored for State {
    /// Only administrators add to it, within fixed limits.
    fn size(&self) -> u64 {
        0
    }

    fn checksum(&self) -> u64 {
        // Settings that were never changed are the default, whose checksum must be 0.
        match self.generation {
            0 => 0,
            _ => checksum_numbers([
                self.checksum,
                self.generation,
                self.was_enabled.into(),
                self.closing_ends().map(checksum).fold(0, u64::wrapping_add),
            ]),
        }
    }
}

impl Module for Federation {
    const SINCE: Level = Level::FEDERATION;

    type State = State;
    type User = ();
    type Session = ();
    type Command = Command;

    fn command(cx: &mut Effects<'_>, Command(changes): Command) -> Result<(), ConfigureError> {
        let mut new = settings(cx).clone();
        for change in changes {
            new.change(cx, change)?;
        }
        new.check_size()?;
        let before = generation(cx);
        let had_full_access = cx.routes_with(Access::Full);
        replace(cx, new);
        if generation(cx) != before {
            cx.apply_federation_policy();
            cx.end_restricted_routes(&had_full_access);
        }
        Ok(())
    }

    fn on(cx: &mut Effects<'_>, event: Event<'_>) {
        let level = cx.level();
        let now = cx.now();
        if matches!(event, Event::Tick)
            && Self::deadline(cx.state(THIS)).is_some_and(|it| it <= now)
        {
            cx.change_state(THIS, |it| it.end_closing(level, now));
            cx.apply_federation_policy();
        }
    }

    fn deadline(state: &State) -> Option<u64> {
        state.closing_ends().min().copied()
    }

    fn digest_configuration(state: &State, digest: &mut Digest) {
        if *state.settings != Settings::default() {
            digest.add(&state.checksum);
        }
    }
}
