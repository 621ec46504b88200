//! The pending invitations, by the hashes of their tokens.
//!
//! Bounds: administrators have [`MAX_ADMINISTRATOR_INVITATIONS`] invitations, and all users
//! together [`MAX_USER_INVITATIONS`], so users cannot block an administrator. A user has
//! [`MAX_INVITATIONS_PER_USER`]. Some apps request an invitation whenever they show the user's QR
//! code, so a further one replaces the user's oldest.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::TokenHash;
use crate::jid::{BareJid, Jid};
use crate::module::Stored;
use crate::modules::groups::Welcome;
use crate::router::{
    Added, Budget, ChecksumHasher, ChecksumInput, ConfigureError, LargeMap, Level, checksum,
    checksum_numbers,
};

/// The maximum number of invitations that administrators have created.
pub const MAX_ADMINISTRATOR_INVITATIONS: usize = 10_000;
/// The maximum number of invitations that all users have created.
pub const MAX_USER_INVITATIONS: usize = 20_000;
/// The maximum number of invitations that one user has created.
pub const MAX_INVITATIONS_PER_USER: usize = 20;
/// Expired invitations are removed together, at most once in this many milliseconds.
const SWEEP_INTERVAL: u64 = 60_000;

/// What a token permits.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Kind {
    /// Creating an account.
    Account,
    /// Setting a new password for a user.
    Reset,
    /// Becoming a contact of the inviter.
    Contact,
    /// Becoming a contact of the inviter, optionally with a new account.
    ContactOrAccount,
}

/// Who has made a link that no user has created.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Maker {
    /// The maker was not recorded.
    #[default]
    Unknown,
    /// An administrator.
    Administrator,
    /// The application with this name.
    Application(String),
}

/// A pending invitation.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Invitation {
    /// What the invitation permits.
    pub kind: Kind,
    /// The address in its link: the user, the inviter, or the domain if the invitee chooses a
    /// name.
    pub address: Jid,
    /// The user who has created it; `None` for an administrator or an application.
    pub creator: Option<Jid>,
    /// The generation of the owner's credentials when it was created.
    pub(super) generation: u32,
    /// When the invitation expires, in milliseconds since 1970.
    pub expires: u64,
    /// What the new user gets.
    pub welcome: Added<{ Level::GROUP_ROOMS.0 }, Welcome>,
    /// How many more accounts a multi-use invitation creates; 0 for any other.
    pub uses: Added<{ Level::SELF_SERVICE.0 }, u32>,
    /// Who has made it, if it has no `creator`.
    pub maker: Added<{ Level::LINK_MAKERS.0 }, Maker>,
}

impl Invitation {
    /// The user that it creates or resets, unless the invitee chooses a name.
    pub fn user(&self) -> Option<BareJid<'_>> {
        self.address.entity().filter(|_| self.creator.is_none())
    }

    /// The user whose contact the invitee becomes.
    pub fn inviter(&self) -> Option<BareJid<'_>> {
        self.address.entity().filter(|_| self.creator.is_some())
    }

    /// The application with whose removal it ends.
    pub fn application(&self) -> Option<&str> {
        match &*self.maker {
            Maker::Application(name) => Some(name),
            Maker::Unknown | Maker::Administrator => None,
        }
    }

    /// The user with whose removal it ends.
    pub fn owner(&self) -> Option<&Jid> {
        let named = self.address.local().map(|_| &self.address);
        self.creator.as_ref().or(named)
    }
}

/// The state of the module.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Table {
    /// The bare JIDs and the domains of the users whose invitations can create accounts.
    pub inviters: BTreeSet<String>,
    /// The public URL of the HTTPS port, without a final slash, if it differs from that for files.
    pub url: Option<String>,
    pending: LargeMap<TokenHash, Invitation>,
    /// The invitations of each owner, oldest first.
    by_owner: LargeMap<String, Hashes>,
    /// How many invitations users have created.
    of_users: usize,
    /// No invitation expires before this time.
    first_expiry: Option<u64>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
struct Hashes(Vec<TokenHash>);

impl Table {
    /// The hashes of all invitations.
    pub fn hashes(&self) -> impl Iterator<Item = TokenHash> {
        self.pending.iter().map(|(hash, _)| *hash)
    }

    /// An invitation as it was created, even if it permits nothing at present.
    pub fn get(&self, hash: TokenHash) -> Option<&Invitation> {
        self.pending.get(&hash)
    }

    pub(super) fn of_owner(&self, owner: &str) -> &[TokenHash] {
        self.by_owner.get(owner).map_or(&[], |it| &it.0)
    }

    /// The invitations of administrators and applications, and their limit.
    pub(super) fn budget(&self) -> Budget {
        Budget {
            used: (self.pending.len() - self.of_users) as u64,
            limit: MAX_ADMINISTRATOR_INVITATIONS as u64,
        }
    }

    /// How many invitations of administrators and applications are for a domain.
    pub(super) fn count_at(&self, domain: &str) -> u64 {
        self.domains().filter(|it| *it == domain).count() as u64
    }

    /// The domain of each invitation of an administrator or an application.
    pub(crate) fn domains(&self) -> impl Iterator<Item = &str> {
        let own = self.pending.values().filter(|it| it.creator.is_none());
        own.map(|it| it.address.domain())
    }

    /// Removes the links that an application has made.
    pub(super) fn revoke_links_of(&mut self, application: &str) {
        let is_its = |it: &Invitation| it.application() == Some(application);
        if self.pending.values().any(is_its) {
            self.retain(|it| !is_its(it));
        }
    }

    pub(super) fn is_inviter(&self, user: &Jid) -> bool {
        self.inviters.contains(user.bare_str()) || self.inviters.contains(user.domain())
    }

    /// When expired invitations are to be removed.
    pub(super) fn due(&self) -> Option<u64> {
        self.first_expiry
            .map(|it| it.next_multiple_of(SWEEP_INTERVAL))
    }

    /// Adds an invitation, and removes the one that it replaces.
    pub(super) fn insert(
        &mut self,
        hash: TokenHash,
        new: Invitation,
    ) -> Result<(), ConfigureError> {
        if self.pending.contains_key(&hash) {
            return Err(ConfigureError::Changed);
        }
        let owner = new.owner().map(Jid::as_str);
        let is_of_user = new.creator.is_some();
        let (is_full, of_owner) = match is_of_user {
            true => (
                self.of_users >= MAX_USER_INVITATIONS,
                MAX_INVITATIONS_PER_USER,
            ),
            false => (
                self.pending.len() - self.of_users >= MAX_ADMINISTRATOR_INVITATIONS,
                1,
            ),
        };
        let earlier = owner.map_or(&[][..], |it| self.of_owner(it)).iter();
        let earlier: Vec<TokenHash> = earlier
            .copied()
            .filter(|it| self.get(*it).is_some_and(|it| it.creator == new.creator))
            .collect();
        match earlier.first() {
            Some(oldest) if is_full || earlier.len() >= of_owner => self.remove(*oldest),
            None if is_full => return Err(ConfigureError::Full),
            _ => {}
        }
        if let Some(owner) = owner {
            self.change_hashes(owner, |it| it.push(hash));
        }
        self.of_users += usize::from(is_of_user);
        self.first_expiry = self.first_expiry.into_iter().chain([new.expires]).min();
        self.pending.insert(hash, new);
        Ok(())
    }

    pub(super) fn remove(&mut self, hash: TokenHash) {
        let Some(old) = self.pending.remove(&hash) else {
            return;
        };
        self.of_users -= usize::from(old.creator.is_some());
        if let Some(owner) = old.owner() {
            self.change_hashes(owner.as_str(), |all| all.retain(|it| *it != hash));
        }
    }

    /// Sets the remaining uses of an invitation, and removes it if there are none.
    pub(super) fn set_uses(&mut self, hash: TokenHash, uses: u32, level: Level) {
        let Some(mut invitation) = self.get(hash).filter(|_| uses > 0).cloned() else {
            return self.remove(hash);
        };

        if let Some(stored) = invitation.uses.get_mut(level) {
            *stored = uses;
        }
        self.pending.insert(hash, invitation);
    }

    pub(super) fn retain(&mut self, stays: impl Fn(&Invitation) -> bool) {
        let others = self.pending.iter().filter(|(_, it)| !stays(it));
        for hash in others.map(|(hash, _)| *hash).collect::<Vec<_>>() {
            self.remove(hash);
        }
        self.first_expiry = self.pending.values().map(|it| it.expires).min();
    }

    pub(super) fn gives_group(&self, domain: &str, group: &str) -> bool {
        self.pending
            .values()
            .filter(|it| it.address.domain() == domain)
            .any(|it| it.welcome.membership.groups.iter().any(|it| it == group))
    }

    pub(super) fn replace_group(
        &mut self,
        domain: &str,
        old: &str,
        new: Option<&str>,
        level: Level,
    ) {
        let concerned = self
            .pending
            .iter()
            .filter(|(_, it)| it.address.domain() == domain);
        let changed = concerned.filter_map(|(hash, invitation)| {
            let welcome = invitation.welcome.with_replaced_group(old, new)?;
            let mut invitation = invitation.clone();
            *invitation.welcome.get_mut(level)? = welcome;
            Some((*hash, invitation))
        });

        for (hash, invitation) in changed.collect::<Vec<_>>() {
            self.pending.insert(hash, invitation);
        }
    }

    /// Moves the reset of a user from one generation of the credentials to another.
    pub(super) fn keep_reset(&mut self, user: &str, before: u32, after: u32) {
        let reset = self.of_owner(user).iter().find_map(|hash| {
            let found = self.get(*hash)?;
            (found.kind == Kind::Reset && found.generation == before)
                .then(|| (*hash, found.clone()))
        });
        if let Some((hash, mut reset)) = reset {
            reset.generation = after;
            self.pending.insert(hash, reset);
        }
    }

    /// Removes all that a later user of the same name must not inherit.
    pub(super) fn forget(&mut self, user: &str) {
        self.inviters.remove(user);
        self.remove_all_of(user);
    }

    /// Removes the reset of a user, and the invitations that the user has created.
    pub(super) fn remove_all_of(&mut self, user: &str) {
        for hash in self.by_owner.remove(user).unwrap_or_default().0 {
            self.remove(hash);
        }
    }

    fn change_hashes(&mut self, owner: &str, change: impl FnOnce(&mut Vec<TokenHash>)) {
        let mut hashes = self.by_owner.remove(owner).unwrap_or_default();
        change(&mut hashes.0);
        if !hashes.0.is_empty() {
            self.by_owner.insert(owner.to_owned(), hashes);
        }
    }

    pub(super) fn settings_checksum(&self) -> u64 {
        let texts = self.inviters.iter().chain(&self.url);
        texts.map(checksum).fold(0, u64::wrapping_add)
    }
}

impl Stored for Table {
    /// The state counts for no bytes: the number of invitations is bounded instead.
    fn size(&self) -> u64 {
        0
    }

    fn checksum(&self) -> u64 {
        let parts = [
            self.settings_checksum(),
            self.pending.checksum(),
            self.by_owner.checksum(),
            self.first_expiry.unwrap_or_default(),
        ];
        match parts {
            [0, 0, 0, 0] => 0,
            parts => checksum_numbers(parts),
        }
    }
}

impl ChecksumInput for Invitation {
    fn feed(&self, hasher: &mut ChecksumHasher) {
        let Self {
            kind,
            address,
            creator,
            generation,
            expires,
            welcome,
            uses,
            maker,
        } = self;
        hasher.number(*kind as u64);
        address.as_str().feed(hasher);
        creator.as_ref().map_or("", Jid::as_str).feed(hasher);
        (*expires, *generation).feed(hasher);
        welcome.feed(hasher);
        uses.feed(hasher);
        maker.feed(hasher);
    }
}

impl ChecksumInput for Maker {
    fn feed(&self, hasher: &mut ChecksumHasher) {
        match self {
            Self::Unknown => hasher.number(0),
            Self::Administrator => hasher.number(1),
            Self::Application(name) => name.feed(hasher),
        }
    }
}

impl ChecksumInput for Hashes {
    fn feed(&self, hasher: &mut ChecksumHasher) {
        self.0.iter().for_each(|it| it.feed(hasher));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn add(table: &mut Table, hash: usize, creator: Option<usize>) -> Result<(), ConfigureError> {
        let jid = |text: &str| Jid::from_normalized(text).expect("a JID");
        let invitation = Invitation {
            kind: Kind::Account,
            address: jid("a.test"),
            creator: creator.map(|it| jid(&format!("u{it}@a.test"))),
            generation: 1,
            expires: 1,
            welcome: Added::default(),
            uses: Added::default(),
            maker: Added::default(),
        };
        table.insert(TokenHash(hash as u128), invitation)
    }

    #[test]
    fn a_user_keeps_only_the_newest_invitations() {
        let mut table = Table::default();
        for hash in 0..MAX_INVITATIONS_PER_USER + 2 {
            assert_eq!(add(&mut table, hash, Some(0)), Ok(()));
        }
        let newest = (2..MAX_INVITATIONS_PER_USER + 2).map(|it| TokenHash(it as u128));
        assert!(table.hashes().eq(newest));
        table.retain(|_| false);
        assert_eq!((table.checksum(), table.of_users), (0, 0));
    }

    #[test]
    fn users_and_administrators_have_separate_totals() {
        let mut table = Table::default();
        let added = (0..=MAX_USER_INVITATIONS).filter(|it| add(&mut table, *it, Some(*it)).is_ok());
        assert_eq!(added.count(), MAX_USER_INVITATIONS);
        assert_eq!(add(&mut table, MAX_USER_INVITATIONS, Some(0)), Ok(()));
        assert_eq!(table.get(TokenHash(0)), None);
        let further = (0..=MAX_ADMINISTRATOR_INVITATIONS).map(|it| 2 * MAX_USER_INVITATIONS + it);
        let added = further.filter(|it| add(&mut table, *it, None).is_ok());
        assert_eq!(added.count(), MAX_ADMINISTRATOR_INVITATIONS);
        assert_eq!(
            table.hashes().count(),
            MAX_USER_INVITATIONS + MAX_ADMINISTRATOR_INVITATIONS
        );
    }
}
