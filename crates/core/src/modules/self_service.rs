//! What the users of a domain may do without an administrator. All of it is off by default.
//!
//! | Module | Contents |
//! |---|---|
//! | `search` | the service at which users find each other (XEP-0055) |
//! | `terms` | how a search compares names |
//! | `removal` | users delete their own accounts (XEP-0077, 3.2) |
//!
//! Bounds: one entry for each domain, and one for each session that has just deleted its account.

mod removal;
mod search;
mod terms;

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use self::removal::Leaving;
pub use self::removal::is_removal;
pub use self::search::search_service;
use super::{applications, federation, jitsi};
use crate::error::StanzaCondition;
use crate::jid::{BareJid, Jid};
use crate::local_query::LocalQuery;
use crate::module::{Entity, Envelope, Event, Fact, Info, Iq, Module, Outcome, Stored};
use crate::router::{
    ChecksumHasher, ChecksumInput, ChecksummedMap, ConfigureError, Digest, Effects, Level, Router,
    SessionId, levels,
};
use crate::stanza::Stanza;

#[derive(Clone, Copy)]
pub(crate) struct SelfService(());

const THIS: SelfService = SelfService(());

/// What a domain allows.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Allowed {
    /// The domain's users search for each other.
    pub search: bool,
    /// Users delete their own accounts.
    pub self_removal: bool,
    /// One invitation creates several accounts.
    pub multi_use_invitations: bool,
}

/// The commands of this module.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Changes the given settings. It fails with [`ConfigureError::Exists`] if the address of the
    /// search service is taken.
    Set {
        /// A domain of users.
        domain: String,
        /// See [`Allowed::search`].
        search: Option<bool>,
        /// See [`Allowed::self_removal`].
        self_removal: Option<bool>,
        /// See [`Allowed::multi_use_invitations`].
        multi_use_invitations: Option<bool>,
    },
}

levels!(Command { Set => Level::SELF_SERVICE });

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct State {
    /// The domains that allow anything.
    domains: ChecksummedMap<String, Allowed>,
    leaving: BTreeMap<SessionId, Leaving>,
}

/// What a domain allows.
pub fn of(router: &Router, domain: &str) -> Allowed {
    let found = router.state(THIS).domains.get(domain);
    found.copied().unwrap_or_default()
}

/// Whether an application or Jitsi uses this account.
fn is_program(router: &Router, user: BareJid<'_>) -> bool {
    let mut of_applications = applications::all(router).filter_map(|it| it.user.as_ref());
    let mut of_jitsi = jitsi::site(router).into_iter().flat_map(|it| &it.accounts);
    of_applications.any(|it| it.as_str() == user.as_str()) || of_jitsi.any(|it| it == user.as_str())
}

impl Module for SelfService {
    const SINCE: Level = Level::SELF_SERVICE;
    const XEPS: &[(u16, &str)] = &[(55, "Jabber Search")];

    type State = State;
    type User = ();
    type Session = ();
    type Command = Command;

    #[inline]
    fn outbound(cx: &mut Effects<'_>, envelope: &Envelope<'_>) -> Option<Outcome> {
        envelope.to_service.then(|| search::answer(cx, envelope))?
    }

    fn iq(cx: &mut Effects<'_>, iq: &Iq<'_>) -> Option<Outcome> {
        removal::answer(cx, iq)
    }

    fn local_query(router: &Router, client: &Jid, request: &Stanza) -> Option<Box<dyn LocalQuery>> {
        Some(Box::new(search::Search::begin(router, client, request)?))
    }

    fn reject(_: &Router, envelope: &Envelope<'_>, condition: StanzaCondition) -> Option<Outcome> {
        removal::explain(envelope.stanza, condition)
    }

    #[inline]
    fn on(cx: &mut Effects<'_>, event: Event<'_>) {
        match event {
            Event::DomainChanged(domain) if !cx.is_local(domain) => {
                cx.change_state(THIS, |it| it.domains.remove(domain));
            }
            _ if cx.state(THIS).leaving.is_empty() => {}
            _ => removal::advance(cx, event),
        }
    }

    fn command(cx: &mut Effects<'_>, command: Command) -> Result<(), ConfigureError> {
        let Command::Set {
            domain,
            search,
            self_removal,
            multi_use_invitations,
        } = command;
        if !cx.is_local(&domain) {
            return Err(ConfigureError::Unknown);
        }

        let old = of(cx, &domain);
        let new = Allowed {
            search: search.unwrap_or(old.search),
            self_removal: self_removal.unwrap_or(old.self_removal),
            multi_use_invitations: multi_use_invitations.unwrap_or(old.multi_use_invitations),
        };
        if new.search && !old.search && cx.is_domain_taken(&search_service(&domain)) {
            return Err(ConfigureError::Exists);
        }

        cx.change_state(THIS, |it| match new == Allowed::default() {
            true => it.domains.remove(&domain),
            false => it.domains.insert(domain, new),
        });

        // While search is off, its address counts as another server's.
        if new.search != old.search && federation::generation(cx) > 0 {
            federation::forget_removed(cx);
            cx.apply_federation_policy();
        }
        Ok(())
    }

    fn user_removed(cx: &mut Effects<'_>, user: BareJid<'_>, (): ()) {
        cx.change_state(THIS, |state| {
            state.leaving.retain(|_, it| it.user.entity() != Some(user));
        });
    }

    fn user_renamed(cx: &mut Effects<'_>, old: BareJid<'_>, new: BareJid<'_>) {
        cx.change_state(THIS, |state| {
            let all = state.leaving.values_mut();
            for leaving in all.filter(|it| it.user.entity() == Some(old)) {
                leaving.user = new.to_jid();
            }
        });
    }

    #[inline]
    fn serves(state: &State, domain: &str) -> bool {
        search::searched_at(state, domain).is_some()
    }

    #[inline]
    fn holds(router: &Router, fact: Fact<'_>) -> bool {
        matches!(fact, Fact::KnowsDomain(user)
            if of(router, user.domain()).search && !router.is_anonymous(user))
    }

    fn describe(router: &Router, entity: Entity<'_>, info: &mut Info) {
        if let Entity::Server(domain) = entity
            && of(router, domain).search
        {
            info.items.push(search_service(domain));
        }
    }

    fn deadline(state: &State) -> Option<u64> {
        state.leaving.values().map(|it| it.deadline).min()
    }

    fn digest_configuration(state: &State, digest: &mut Digest) {
        if !state.domains.is_empty() {
            digest.add(&state.domains.checksum());
        }
    }
}

impl Stored for State {
    /// The numbers of domains and sessions bound it.
    fn size(&self) -> u64 {
        0
    }

    fn checksum(&self) -> u64 {
        let leaving = self.leaving.values().map(Leaving::checksum);
        leaving.fold(self.domains.checksum(), u64::wrapping_add)
    }
}

impl ChecksumInput for Allowed {
    fn feed(&self, hasher: &mut ChecksumHasher) {
        hasher.bytes(&postcard::to_stdvec(self).unwrap_or_default());
    }
}
