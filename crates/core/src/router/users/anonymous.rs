//! Anonymous users: clients that log in without a secret (ANONYMOUS, RFC 4505; XEP-0175).
//!
//! Such a user begins with its session and ends with it, so it never has two. Its name is random.
//! Its only secret is the id of the session: whoever knows it can resume the session, at any node.
//! No other session can be resumed by its id alone.
//!
//! | An anonymous user | |
//! |---|---|
//! | may enter rooms | all, or only the one that its token names; it then learns nothing of other rooms |
//! | may write to users and bridges, and ask them | yes |
//! | has contacts, subscriptions, blocked addresses, stored elements, reserved nicks, persistent rooms | no: `not-allowed` |
//! | is among the users that administrators configure | no |
//!
//! # Bounds
//! The command that adds such a user carries the maximum number of them, in all and from one
//! address. If that is reached, the session from the same address that has waited longest to be
//! resumed gives way. If none waits, the client gets `resource-constraint`.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::User;
use crate::jid::{BareJid, Jid};
use crate::module::Event;
use crate::router::sessions::clients::unpredictable;
use crate::router::{
    AnonymousClaims, BindRequest, ChecksumHasher, ChecksumInput, Context, Level, NodeRun, Queue,
    Refusal, Router, SealedSecret, SessionId,
};
use crate::tag::Children;

/// What is known of an anonymous user.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AnonymousUser {
    /// Stands for the address from which its client first connected.
    pub origin: u64,
    /// The only room that it may enter; `None` if it may enter all.
    pub room: Option<String>,
    /// Who it is, as others in a room see it: an element `identity`, or nothing.
    pub identity: String,
}

impl AnonymousUser {
    /// The attribute of [`Self::identity`] by which its domain shows it in all rooms.
    pub const PUBLIC: &str = "public";

    pub(crate) fn has_public_identity(&self) -> bool {
        let identity = Children::new("<token>", &self.identity).next();
        identity.is_some_and(|it| it.value(Self::PUBLIC).is_some())
    }
}

/// What a verified token says of an anonymous user.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TokenClaims {
    /// The domain whose keys have verified it.
    pub domain: String,
    /// See [`AnonymousUser::room`].
    pub room: Option<String>,
    /// See [`AnonymousUser::identity`].
    pub identity: String,
    /// The claim `sub`, in lower case.
    pub subject: String,
    /// Whether the token calls its owner a moderator.
    pub moderator: bool,
    /// What the token allows and forbids, by name; `None` if it says nothing of that.
    pub features: Option<BTreeMap<String, bool>>,
    /// Further claims, which are no part of the encoding, because that is frozen. From level 6 on,
    /// a separate command carries them.
    #[serde(skip)]
    pub conference: ConferenceClaims,
}

/// What a verified token says of the lobby and of the display name.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ConferenceClaims {
    /// `context.user.lobby_bypass` is true.
    pub bypasses_lobby: bool,
    /// `context.user.lobby` is true.
    pub needs_lobby: bool,
    /// `context.room.lobby_autostart` is false.
    pub disables_autostart: bool,
    /// `context.features.name-readonly` is true.
    pub name_is_readonly: bool,
}

impl From<AnonymousClaims<'_>> for AnonymousUser {
    fn from(claims: AnonymousClaims<'_>) -> Self {
        Self {
            origin: claims.origin,
            room: claims.room.map(str::to_owned),
            identity: claims.identity.to_owned(),
        }
    }
}

impl ChecksumInput for AnonymousUser {
    fn feed(&self, hasher: &mut ChecksumHasher) {
        let Self {
            origin,
            room,
            identity,
        } = self;
        origin.feed(hasher);
        hasher.number(u64::from(room.is_some()));
        hasher.bytes(room.as_deref().unwrap_or_default().as_bytes());
        identity.feed(hasher);
    }
}

/// The names of the anonymous users from each origin, and their number in all and at each domain.
/// Follows from the users.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Origins {
    all: usize,
    each: BTreeMap<u64, BTreeSet<Jid>>,
    domains: BTreeMap<String, usize>,
}

impl Origins {
    pub(super) fn all(&self) -> usize {
        self.all
    }

    pub(super) fn add(&mut self, jid: BareJid<'_>, user: &User) {
        if let Some(temporary) = &user.temporary {
            self.all += 1;
            *self.domains.entry(jid.domain().to_owned()).or_default() += 1;
            let names = self.each.entry(temporary.origin).or_default();
            names.insert(jid.to_jid());
        }
    }

    pub(super) fn remove(&mut self, jid: BareJid<'_>, user: &User) {
        let Some(temporary) = &user.temporary else {
            return;
        };
        self.all -= 1;
        match self.domains.get_mut(jid.domain()) {
            Some(count) if *count > 1 => *count -= 1,
            _ => drop(self.domains.remove_entry(jid.domain())),
        }

        if let Some(names) = self.each.get_mut(&temporary.origin) {
            names.remove(&jid.to_jid());
            if names.is_empty() {
                self.each.remove(&temporary.origin);
            }
        }
    }
}

impl Router {
    /// The number of anonymous users.
    pub fn temporary_users(&self) -> usize {
        self.users.origins.all
    }

    /// The number of anonymous users at one domain.
    pub(crate) fn anonymous_users_at(&self, domain: &str) -> usize {
        self.users.origins.domains.get(domain).copied().unwrap_or(0)
    }

    /// Whether the session belongs to an anonymous user.
    pub(crate) fn is_temporary(&self, session: SessionId) -> bool {
        self.temporary_of(session).is_some()
    }

    pub(crate) fn is_anonymous(&self, user: BareJid<'_>) -> bool {
        self.users.get(user).is_some_and(User::is_temporary)
    }

    fn temporary_of(&self, session: SessionId) -> Option<&AnonymousUser> {
        let name = &self.sessions.get(&session)?.name;
        self.users.get(name.entity()?)?.temporary.as_deref()
    }

    /// Begins an anonymous user with its session. `max` says how many there may be, in all and
    /// from one origin.
    pub(crate) fn bind_temporary(
        &mut self,
        newcomer: BindRequest,
        username: &str,
        claims: AnonymousClaims<'_>,
        max: (u32, u32),
        context: &mut Context,
    ) {
        let resource = unpredictable(newcomer.session);
        let address = self
            .jid_named(username)
            .and_then(|user| Jid::from_normalized(&format!("{user}/{resource}")).ok());
        // Names and ids are random, so a duplicate means that a node chose a bad one.
        let taken = self.user(username).is_some() || self.sessions.contains_key(&newcomer.session);
        let name = match address {
            _ if self.level < Level::ANONYMOUS => {
                return context.refuse(newcomer, Refusal::NotAuthorized);
            }
            Some(name) if !taken && name.local().is_some() => name,
            _ => return context.refuse(newcomer, Refusal::Conflict),
        };
        let origins = &self.users.origins;
        let own = origins.each.get(&claims.origin).map_or(0, BTreeSet::len);
        if origins.all >= max.0 as usize || own >= max.1 as usize {
            // A page that is loaded again leaves a session behind.
            let Some(left) = self.longest_waiting(claims.origin) else {
                return context.refuse(newcomer, Refusal::TooManyUsers);
            };
            self.end_client(left, context);
        }
        let credentials = SealedSecret {
            generation: 0,
            sealed: Vec::new(),
        };
        let user = User {
            sessions: BTreeMap::from([(resource, newcomer.session)]).into(),
            temporary: Some(Box::new(claims.into())),
            ..User::new(credentials, context)
        };
        if let Some(jid) = name.entity() {
            self.users.insert(jid, user);
        }
        self.begin_session(newcomer, name, Queue::default(), context);
    }

    /// Replaces what is known of an anonymous user by the claims of a token, which must be one of
    /// the user's own domain.
    pub(in crate::router) fn authorize(
        &mut self,
        id: SessionId,
        (at, stream): (NodeRun, u64),
        claims: &TokenClaims,
        context: &mut Context,
    ) {
        let Some(name) = self.served(id, at, stream).map(|it| it.name.clone()) else {
            return;
        };
        let is_valid = self.level >= Level::TOKEN_CLAIMS
            && self.is_temporary(id)
            && name.domain() == claims.domain;
        let Some(jid) = name.entity().filter(|_| is_valid) else {
            return;
        };
        self.users.change(jid, |user| {
            if let Some(known) = &mut user.temporary {
                known.room = claims.room.clone();
                known.identity = claims.identity.clone();
            }
        });
        self.emit(Event::Authorized(id, claims), context);
    }

    /// The session of an anonymous user from this origin that has waited longest for a stream, or
    /// else one on a silent node.
    fn longest_waiting(&self, origin: u64) -> Option<SessionId> {
        // Every refused client causes this search, so it must not look at the sessions of all.
        let names = self.users.origins.each.get(&origin)?.iter();
        let users = names.filter_map(|name| self.users.get(name.entity()?));
        let sessions = users.flat_map(|user| user.sessions.values());
        let waiting = sessions.filter_map(|id| {
            let session = self.sessions.get(id)?;
            let order = (session.attached.is_some(), session.since);
            (!self.is_reachable(session)).then_some((order, *id))
        });
        waiting.min().map(|(_, id)| id)
    }

    /// Removes an anonymous user whose session is over.
    pub(crate) fn end_temporary(&mut self, jid: BareJid<'_>, context: &mut Context) {
        let over = |user: &User| user.is_temporary() && user.sessions.is_empty();
        if self.users.get(jid).is_some_and(over) {
            self.remove_user(jid, context);
        }
    }
}
