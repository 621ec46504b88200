//! Users: their credentials, sessions, and the stanzas that wait for them.
//!
//! Credentials are sealed as a whole: salts and keys of SCRAM for both digests. The log contains no
//! readable part of them, and a password is stored nowhere. The router knows only their generation.
//!
//! The commands that add a user carry the maximum number of users. What waits for a user is bounded
//! in [`offline`].

pub(super) mod anonymous;
mod effects;
pub(super) mod map;
pub(super) mod offline;

use std::ops::Deref;

use super::digest::tagged;
use super::merged;
use super::{
    ChecksumHasher, ChecksumInput, Checksummed, ChecksummedMap, ConfigureError, Context, Level,
    Offline, Router, SealedSecret, SessionId, checksum, checksum_numbers, legacy,
};
use crate::error::StanzaCondition;
use crate::jid::{BareJid, Jid};
use crate::module::{Event, Listed, Module, Stored};
use crate::modules::{UserSlots, each_module, incarnation};
use crate::stanza::RoutedStanza;
use anonymous::{AnonymousUser, Origins};
use map::UserMap;

/// A user.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct User {
    /// The salts and keys of SCRAM, sealed.
    pub credentials: Checksummed<SealedSecret>,
    /// The sessions by their resources.
    pub sessions: ChecksummedMap<String, SessionId>,
    /// Stanzas that wait until a resource is available.
    pub offline: Offline,
    /// The state of the modules.
    pub(super) slots: UserSlots,
    /// Set for a user that ends with its session.
    pub temporary: Option<Box<AnonymousUser>>,
}

impl User {
    fn new(credentials: SealedSecret, context: &Context) -> Self {
        let mut slots = UserSlots::default();
        each_module!(M => *M::user_mut(&mut slots) = M::new_user((context.index, context.offset)));
        Self {
            credentials: credentials.into(),
            sessions: ChecksummedMap::default(),
            offline: Offline::default(),
            slots,
            temporary: None,
        }
    }

    /// The generation of the credentials. Each change raises it. 0 for an anonymous user, who has
    /// none.
    pub fn generation(&self) -> u32 {
        self.credentials.generation
    }

    /// Whether the user ends with its session.
    pub fn is_temporary(&self) -> bool {
        self.temporary.is_some()
    }
}

impl ChecksumInput for SealedSecret {
    fn feed(&self, hasher: &mut ChecksumHasher) {
        let Self { generation, sealed } = self;
        generation.feed(hasher);
        hasher.bytes(sealed);
    }
}

impl ChecksumInput for SessionId {
    fn feed(&self, hasher: &mut ChecksumHasher) {
        hasher.bytes(&self.0.to_le_bytes());
    }
}

/// All users by their names, with the checksums for the digests. A user can only be changed through
/// [`Self::change`], which keeps the checksums right.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Users {
    map: UserMap,
    checksums: Checksums,
    origins: Origins,
}

/// The checksums of all users: of everything that they have, and of their credentials alone.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Checksums {
    pub(super) state: u64,
    /// `state` as the levels below 5 compute it.
    pub(super) legacy: u64,
    pub(super) credentials: u64,
}

impl Checksums {
    fn of(jid: BareJid<'_>, user: &User) -> Self {
        let User {
            credentials,
            sessions,
            offline,
            slots,
            temporary,
        } = user;
        let credentials = checksum(&(jid.local(), &credentials.checksum()));
        let anonymous = temporary.as_deref().map(checksum);
        let modules = each_module!(M => tagged::<M>(M::user(slots)))
            .into_iter()
            .fold(merged::user_checksum(slots), u64::wrapping_add);
        let parts = [
            checksum(jid.domain()),
            credentials,
            sessions.checksum(),
            offline.checksum(),
            anonymous.unwrap_or(0),
            modules,
        ];
        Self {
            state: checksum_numbers(parts),
            legacy: legacy::user_checksum(user, credentials, anonymous),
            // Administrators configure no anonymous user.
            credentials: if anonymous.is_some() { 0 } else { credentials },
        }
    }

    fn combine(&mut self, other: Self, operation: fn(u64, u64) -> u64) {
        self.state = operation(self.state, other.state);
        self.legacy = operation(self.legacy, other.legacy);
        self.credentials = operation(self.credentials, other.credentials);
    }
}

impl Users {
    pub(super) fn checksums(&self) -> Checksums {
        self.checksums
    }

    /// Changes a user, if it exists.
    pub(super) fn change<T>(
        &mut self,
        jid: BareJid<'_>,
        change: impl FnOnce(&mut User) -> T,
    ) -> Option<T> {
        let sums = &mut self.checksums;
        self.map.change(jid, |user| {
            sums.combine(Checksums::of(jid, user), u64::wrapping_sub);
            let done = change(user);
            sums.combine(Checksums::of(jid, user), u64::wrapping_add);
            done
        })
    }

    /// Adds a user whose JID is not in use.
    pub(super) fn insert(&mut self, jid: BareJid<'_>, user: User) {
        self.checksums
            .combine(Checksums::of(jid, &user), u64::wrapping_add);
        self.origins.add(jid, &user);
        self.map.insert(jid, user);
    }

    pub(super) fn remove(&mut self, jid: BareJid<'_>) -> Option<User> {
        let user = self.map.remove(jid)?;
        self.checksums
            .combine(Checksums::of(jid, &user), u64::wrapping_sub);
        self.origins.remove(jid, &user);
        Some(user)
    }

    /// The number of users that are not temporary.
    pub(super) fn registered_count(&self) -> usize {
        self.map.len() - self.origins.all()
    }
}

impl Deref for Users {
    type Target = UserMap;

    fn deref(&self) -> &Self::Target {
        &self.map
    }
}

impl Router {
    /// The highest generation of credentials that a removed user or bridge had.
    pub(crate) const fn removed_generation(&self) -> u32 {
        self.removed_generation
    }

    /// A user by name: see [`Self::name_of`].
    pub fn user(&self, name: &str) -> Option<&User> {
        let (local, domain) = name.split_once('@').unwrap_or((name, &self.domain));
        self.users.find(local, domain)
    }

    /// All users with their names, temporary ones included, in the order of domains and localparts.
    pub fn users(&self) -> impl Iterator<Item = (&str, &User)> {
        self.users
            .iter()
            .map(|(jid, user)| (self.name_of(jid), user))
    }

    /// The users that follow a bare JID in the order of [`Self::users`], or all after an empty
    /// text.
    pub fn users_after(&self, jid: &str) -> impl Iterator<Item = (BareJid<'_>, &User)> + use<'_> {
        self.users.after(jid)
    }

    /// The length of [`Self::users_after`], without visiting each user.
    pub(crate) fn count_users_after(&self, jid: &str) -> usize {
        self.users.count_after(jid)
    }

    /// The users of one domain, by their localparts.
    pub fn users_at(&self, domain: &str) -> impl ExactSizeIterator<Item = (&str, &User)> + use<'_> {
        self.users.at(domain)
    }

    /// The number of users, temporary ones included.
    pub fn user_count(&self) -> usize {
        self.users.len()
    }

    /// The number of users that `clients.users` counts.
    pub fn lasting_users(&self) -> usize {
        self.users.registered_count()
    }

    /// Another user whose name apps cannot tell from this one, which need not exist.
    pub fn confusable_user(&self, jid: BareJid<'_>) -> Option<Jid> {
        self.users.names().confusable_with(jid)
    }

    /// The users whose names nodeprep changes, each with its [`Self::confusable_user`].
    pub fn irregular_users(&self) -> impl Iterator<Item = (BareJid<'_>, Option<Jid>)> {
        self.users.names().irregular()
    }

    /// The user with a bare JID.
    pub(crate) fn account(&self, jid: BareJid<'_>) -> Option<&User> {
        self.users.get(jid)
    }

    /// The JID of a session.
    pub(crate) fn jid_of(&self, session: SessionId) -> Option<Jid> {
        Some(self.sessions.get(&session)?.name.clone())
    }

    /// The sessions of a user in the order of their resources.
    pub(crate) fn sessions_of(&self, user: BareJid<'_>) -> Vec<SessionId> {
        let user = self.users.get(user);
        user.map_or_else(Vec::new, |user| user.sessions.values().copied().collect())
    }

    /// The session that receives what is sent to an address: the session of a client with this full
    /// address, the session of the bridge that the address belongs to, or a route, which is opened
    /// if need be.
    pub(super) fn session_of(
        &mut self,
        address: &Jid,
        stanza: &RoutedStanza,
        context: &mut Context,
    ) -> Option<SessionId> {
        if !self.is_local(address.domain()) {
            let Some(bridge) = self.bridges.get(address.domain()) else {
                return self.route_for(address.as_str(), stanza, context).ok();
            };
            return if bridge.is_shared() {
                self.shared_session_for(address.domain(), stanza)
            } else {
                bridge.session
            };
        }
        let user = self.users.get(address.entity()?)?;
        user.sessions.get(address.resource()?).copied()
    }

    /// Executes an administrator's command that adds a user or sets a password.
    pub(super) fn put_user(
        &mut self,
        name: &str,
        expected: u32,
        sealed: &[u8],
        max_users: u32,
        context: &mut Context,
    ) -> Result<(), ConfigureError> {
        self.put_credentials(name, expected, sealed, max_users, context)?;

        let existing = self.jid_named(name).filter(|_| expected > 0);
        if let Some(user) = existing.as_ref().and_then(Jid::entity) {
            self.emit(Event::PasswordAssigned(user), context);
        }
        Ok(())
    }

    fn put_credentials(
        &mut self,
        name: &str,
        expected: u32,
        sealed: &[u8],
        max_users: u32,
        context: &mut Context,
    ) -> Result<(), ConfigureError> {
        let jid = self.jid_named(name);
        let name = jid
            .as_ref()
            .and_then(Jid::entity)
            .ok_or(ConfigureError::Unknown)?;
        // An anonymous user has generation 0, and would otherwise count as absent below.
        if self.users.get(name).is_some_and(User::is_temporary) {
            return Err(ConfigureError::Exists);
        }

        // The command names the generation that its node has seen, so that it cannot overwrite a
        // concurrent change.
        let present = self.users.get(name).map_or(0, User::generation);
        match (present, expected) {
            (0, 0) => {}
            (0, _) => return Err(ConfigureError::Unknown),
            (_, 0) => return Err(ConfigureError::Exists),
            _ if present != expected => return Err(ConfigureError::Changed),
            _ => {}
        }

        // These two checks are only for new users. Existing ones must be able to change passwords.
        if present == 0
            && self.level >= Level::CONFUSABLE_NAMES
            && self.confusable_user(name).is_some()
        {
            return Err(ConfigureError::Confusable);
        }
        if present == 0 && self.users.registered_count() >= max_users as usize {
            return Err(ConfigureError::Full);
        }

        // A new user begins above every removed one. Otherwise a login that was checked against a
        // removed user of the same name could still bind a session.
        let before = if present == 0 {
            self.removed_generation
        } else {
            present
        };
        let credentials = SealedSecret {
            generation: before + 1,
            sealed: sealed.to_vec(),
        };
        if present > 0 {
            self.users
                .change(name, |user| user.credentials = credentials.into());
            self.emit(Event::PasswordChanged(name), context);
            return Ok(());
        }
        self.users.insert(name, User::new(credentials, context));

        // The user is separated from former users of its name before any module hears of it.
        incarnation::begin(&mut self.effects(context), name, before);
        self.emit(Event::UserCreated(name), context);
        Ok(())
    }

    pub(super) fn remove_user_named(
        &mut self,
        name: &str,
        context: &mut Context,
    ) -> Result<(), ConfigureError> {
        let jid = self.jid_named(name);
        let removed = jid
            .as_ref()
            .and_then(|jid| self.remove_user(jid.entity()?, context));
        removed.ok_or(ConfigureError::Unknown)
    }

    /// Removes a user, if it exists.
    #[allow(clippy::unit_arg, reason = "some modules keep no data per user")]
    fn remove_user(&mut self, jid: BareJid<'_>, context: &mut Context) -> Option<()> {
        self.users.get(jid)?;

        // Modules need the user's state to announce that its clients go.
        for session in self.sessions_of(jid) {
            self.emit(Event::Unavailable(session, None), context);
        }
        self.emit(Event::UserRemoving(jid), context);

        let mut user = self.users.remove(jid)?;
        self.removed_generation = self.removed_generation.max(user.generation());
        each_module!(M => self.discharge_user::<M>(jid, &user));
        for session in user.sessions.values() {
            self.end_client(*session, context);
        }
        each_module!(M => self.charge::<M>((M::user(&user.slots).size(), 0)));
        let slots = &mut user.slots;
        each_module!(M => M::user_removed(&mut self.effects(context), jid, std::mem::take(M::user_mut(slots))));
        if !user.is_temporary() {
            incarnation::end(&mut self.effects(context), jid);
        }
        self.queued_bytes -= user.offline.cost();
        for item in user.offline.into_items() {
            self.bounce_queued(&item, StanzaCondition::ServiceUnavailable, context);
        }
        Some(())
    }
}
