//! Users: their credentials, sessions, contact lists, and the stanzas that wait for them.
//!
//! Credentials are sealed as a whole: salts and keys of SCRAM for both digests. The log contains no
//! readable part of them, and a password is stored nowhere. The router knows only their generation.
//!
//! The commands that add a user carry the maximum number of users. What waits for a user is bounded
//! in [`delivery`].

mod carbons;
pub(super) mod delivery;
pub(super) mod offline;
pub(super) mod storage;
pub(super) mod temporary;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Deref;

use super::checksum::{checksum, checksum_numbers};
use super::{
    Blocklist, ChecksumHasher, ChecksumInput, Checksummed, ChecksummedMap, ConfigureError, Context,
    Offline, Roster, Router, SealedSecret, SessionId, Storage, Version,
};
use crate::error::StanzaCondition;
use crate::jid::Jid;
use crate::stanza::Routed;
use temporary::{Origins, Temporary};

/// A user.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct User {
    /// The salts and keys of SCRAM, sealed.
    pub credentials: Checksummed<SealedSecret>,
    /// The sessions by their resources.
    pub sessions: ChecksummedMap<String, SessionId>,
    /// Stanzas that wait until a resource is available.
    pub offline: Offline,
    /// The contact list.
    pub roster: Roster,
    /// The addresses from which the user wants nothing.
    pub blocked: Blocklist,
    /// What the clients of the user have stored.
    pub storage: Storage,
    /// The version of the contact list.
    pub version: Version,
    /// The version at which a contact was last removed from the list.
    pub last_removal: Version,
    /// Set for a user that ends with its session.
    pub temporary: Option<Box<Temporary>>,
}

impl User {
    /// The generation of the credentials. Each change raises it. 0 for a temporary user, who has none.
    #[must_use]
    pub fn generation(&self) -> u32 {
        self.credentials.generation
    }

    /// Whether the user ends with its session.
    #[must_use]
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
    map: BTreeMap<String, User>,
    checksums: Checksums,
    origins: Origins,
    /// The users who block somebody. Rooms ask for each occupant, and they are few.
    blocking: BTreeSet<String>,
}

/// The checksums of all users: of everything that they have, and of their credentials alone.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Checksums {
    pub(super) state: u64,
    pub(super) credentials: u64,
}

impl Checksums {
    fn of(name: &str, user: &User) -> Self {
        let User {
            credentials,
            sessions,
            offline,
            roster,
            blocked,
            storage,
            version,
            last_removal,
            temporary,
        } = user;
        let credentials = checksum(&(name, &credentials.checksum()));
        let versions = checksum(&(version, last_removal));
        let parts = [
            sessions.checksum(),
            offline.checksum(),
            roster.checksum(),
            versions,
        ];
        let [sessions, offline, roster, versions] = parts;
        let state = checksum_numbers([credentials, sessions, offline, roster, versions]);
        // Builds that do not know blocked addresses know no level at which there can be any.
        let blocked = match blocked.checksum() {
            0 => 0,
            blocked => checksum_numbers([credentials, blocked]),
        };
        let storage = match storage.checksum() {
            0 => 0,
            storage => checksum_numbers([credentials, storage, 1]),
        };
        let state = state.wrapping_add(blocked).wrapping_add(storage);
        match temporary {
            // Administrators configure no such user.
            Some(temporary) => Self {
                state: state.wrapping_add(checksum_numbers([credentials, checksum(&**temporary)])),
                credentials: 0,
            },
            None => Self { state, credentials },
        }
    }

    fn add(&mut self, other: Self) {
        self.state = self.state.wrapping_add(other.state);
        self.credentials = self.credentials.wrapping_add(other.credentials);
    }

    fn subtract(&mut self, other: Self) {
        self.state = self.state.wrapping_sub(other.state);
        self.credentials = self.credentials.wrapping_sub(other.credentials);
    }
}

impl Users {
    pub(super) fn checksums(&self) -> Checksums {
        self.checksums
    }

    /// Changes the user of this name, if it exists.
    pub(super) fn change<T>(
        &mut self,
        name: &str,
        change: impl FnOnce(&mut User) -> T,
    ) -> Option<T> {
        let user = self.map.get_mut(name)?;
        self.checksums.subtract(Checksums::of(name, user));
        let blocked = !user.blocked.is_empty();
        let done = change(user);
        match (blocked, !user.blocked.is_empty()) {
            (false, true) => drop(self.blocking.insert(name.to_owned())),
            (true, false) => drop(self.blocking.remove(name)),
            (false, false) | (true, true) => {}
        }
        self.checksums.add(Checksums::of(name, user));
        Some(done)
    }

    /// Whether the user of this name blocks any address.
    pub(super) fn is_blocking(&self, name: &str) -> bool {
        self.blocking.contains(name)
    }

    /// Adds a user whose name is not in use, and who blocks nobody.
    fn insert(&mut self, name: &str, user: User) {
        self.checksums.add(Checksums::of(name, &user));
        self.origins.add(name, &user);
        self.map.insert(name.to_owned(), user);
    }

    fn remove(&mut self, name: &str) -> Option<User> {
        let user = self.map.remove(name)?;
        self.checksums.subtract(Checksums::of(name, &user));
        self.origins.remove(name, &user);
        self.blocking.remove(name);
        Some(user)
    }

    /// The number of users that are not temporary.
    pub(super) fn lasting(&self) -> usize {
        self.map.len() - self.origins.all()
    }
}

impl Deref for Users {
    type Target = BTreeMap<String, User>;

    fn deref(&self) -> &Self::Target {
        &self.map
    }
}

impl From<BTreeMap<String, User>> for Users {
    fn from(map: BTreeMap<String, User>) -> Self {
        let (mut checksums, mut origins) = (Checksums::default(), Origins::default());
        for (name, user) in &map {
            checksums.add(Checksums::of(name, user));
            origins.add(name, user);
        }
        let blocking = map.iter().filter(|(_, user)| !user.blocked.is_empty());
        Self {
            blocking: blocking.map(|(name, _)| name.clone()).collect(),
            map,
            checksums,
            origins,
        }
    }
}

impl Router {
    /// A user by name: the normalised localpart of the address.
    #[must_use]
    pub fn user(&self, name: &str) -> Option<&User> {
        self.users.get(name)
    }

    /// All users in the order of their names, temporary ones included.
    #[must_use]
    pub fn users(&self) -> impl ExactSizeIterator<Item = (&str, &User)> {
        self.users.iter().map(|(name, user)| (name.as_str(), user))
    }

    /// The user of a bare address.
    pub(super) fn user_of_address(&self, bare: &str) -> Option<&User> {
        let (name, domain) = bare.split_once('@')?;
        self.users.get(name).filter(|_| domain == self.domain)
    }

    /// The bare address of a user.
    pub(super) fn address_of(&self, username: &str) -> String {
        format!("{username}@{}", self.domain)
    }

    /// The name of the user whose client has this session.
    pub(super) fn username_of(&self, session: SessionId) -> Option<String> {
        self.sessions.get(&session)?.name.local().map(str::to_owned)
    }

    /// The sessions of a user in the order of their resources.
    pub(super) fn sessions_of(&self, username: &str) -> Vec<SessionId> {
        let user = self.users.get(username);
        user.map_or_else(Vec::new, |user| user.sessions.values().copied().collect())
    }

    /// The session that receives what is sent to an address: the session of a client with this full
    /// address, or the session of the bridge that the address belongs to.
    pub(super) fn session_of(&mut self, address: &Jid, stanza: &Routed) -> Option<SessionId> {
        if address.domain() != self.domain {
            let bridge = self.bridges.get(address.domain())?;
            return match bridge.is_shared() {
                true => self.shared_session_for(address.domain(), stanza),
                false => bridge.session,
            };
        }
        let user = self.users.get(address.local()?)?;
        user.sessions.get(address.resource()?).copied()
    }

    pub(super) fn put_user(
        &mut self,
        name: &str,
        expected: u32,
        sealed: &[u8],
        most: u32,
        context: &Context<'_>,
    ) -> Result<(), ConfigureError> {
        if self.users.get(name).is_some_and(User::is_temporary) {
            return Err(ConfigureError::Exists);
        }
        let present = self.users.get(name).map_or(0, User::generation);
        match (present, expected) {
            (0, 0) => {}
            (0, _) => return Err(ConfigureError::Unknown),
            (_, 0) => return Err(ConfigureError::Exists),
            _ if present != expected => return Err(ConfigureError::Changed),
            _ => {}
        }
        if present == 0 && self.users.lasting() >= most as usize {
            return Err(ConfigureError::Full);
        }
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
            return Ok(());
        }
        let user = User {
            credentials: credentials.into(),
            sessions: ChecksummedMap::default(),
            offline: Offline::default(),
            roster: Roster::default(),
            blocked: Blocklist::default(),
            storage: Storage::default(),
            // A former user of the same name had other lists, so no old version may match.
            version: Version::now(context),
            last_removal: Version::now(context),
            temporary: None,
        };
        self.users.insert(name, user);
        Ok(())
    }

    pub(super) fn remove_user(
        &mut self,
        name: &str,
        context: &mut Context<'_>,
    ) -> Result<(), ConfigureError> {
        if !self.users.contains_key(name) {
            return Err(ConfigureError::Unknown);
        }
        // The contacts must learn that the user is unavailable. That needs the contact list, so it
        // comes before the removal.
        for session in self.sessions_of(name) {
            self.end_presence(session, None, context);
        }
        let user = self.users.remove(name).ok_or(ConfigureError::Unknown)?;
        self.removed_generation = self.removed_generation.max(user.generation());
        for session in user.sessions.into_map().into_values() {
            self.end_client(session, context);
        }
        let roster = || user.roster.iter();
        self.kept_bytes -= user.blocked.cost() + user.storage.cost();
        self.kept_bytes -= roster()
            .map(|(jid, contact)| contact.cost(jid))
            .sum::<u64>();
        // Ends the subscriptions. Otherwise the next user of this name would see the presence of
        // these contacts.
        let own = self.address_of(name);
        for (jid, contact) in roster() {
            self.end_subscriptions(&own, jid, contact, context);
        }
        self.forget_affiliations(&own);
        self.queued_bytes -= user.offline.cost();
        for item in user.offline.into_items() {
            self.bounce_queued(&item, StanzaCondition::ServiceUnavailable, context);
        }
        Ok(())
    }
}
