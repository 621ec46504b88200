//! Shares: how much of a shared limit one party may use, from level 6 on.
//!
//! A party may grow while what it holds is at most a multiple of the space that is still free. So
//! it always leaves space for the next one, a large party can use what small ones do not need, and
//! nothing has to be configured.
//!
//! | [`Priority`] | One user | One remote domain | All guests, or all remote domains | A domain among several, or a service |
//! |---|---|---|---|---|
//! | optional | 1/8 | 1/4 | 1/2 | 1 |
//! | normal | 1/4 | 1/2 | 1 | 8 |
//! | essential | 1 | 1 | 2 | 16 |
//! | conference | 1 | 4 | 8 | 32 |
//!
//! From level 7 on, the two columns for remote domains count only strangers. They apply again to
//! one contact, and to all contacts at one remote domain.
//!
//! A module calls [`Effects::claim`] before its state grows. The kernel counts the state of users
//! and sessions itself, and adds the text of a [`Shortage`] to the error. These shares apply
//! only to stanzas. `tenants` has those for the commands of applications. The commands of
//! administrators, such as imports, have the whole limit.

mod queues;
mod report;
mod shortage;
mod strangers;
mod tally;
mod tenants;

use std::cell::{Cell, OnceCell};

use serde::{Deserialize, Serialize};

pub(crate) use self::shortage::Shortage;
pub(crate) use self::tally::{Leases, Tally};
use super::{Budget, Effects, Level, Router, SessionId, SessionKind, User};
use crate::error::StanzaCondition;
use crate::jid::{BareJid, Jid};
use crate::module::{Listed, MessageId, Stored};
use crate::modules::federation;
use crate::modules::shares::{Shares, Usage};

/// The name of all anonymous users together in reports.
pub const GUESTS: &str = "(guests)";
/// The reserve is this part of a limit.
const RESERVE_SHARE: u64 = 16;

/// Who is charged for something.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Party {
    /// A registered user, by bare JID, and with it the domain.
    User(Jid),
    /// All anonymous users.
    Guests,
    /// A program that acts for many people: a bridge, or a user that a room service names.
    Service(String),
    /// Nobody: an administrator has created it.
    Server,
    /// Another server with all its subdomains and users, by [`federation::party_name`], unless they
    /// are a [`Self::Contact`].
    Remote(String),
    /// A bare JID at another server that the recipient knows, or the members of rooms at one remote
    /// domain.
    Contact(Jid),
    /// The applications of a domain of users.
    Domain(String),
}

impl Party {
    pub(crate) fn name(&self) -> &str {
        match self {
            Self::User(jid) | Self::Contact(jid) => jid.as_str(),
            Self::Guests => GUESTS,
            Self::Service(name) | Self::Remote(name) | Self::Domain(name) => name,
            Self::Server => "",
        }
    }

    /// The domain of users to which it belongs.
    fn local_domain(&self) -> Option<&str> {
        match self {
            Self::User(jid) => Some(jid.domain()),
            Self::Domain(name) => Some(name),
            Self::Guests | Self::Service(_) | Self::Server | Self::Remote(_) | Self::Contact(_) => {
                None
            }
        }
    }
}

/// How much a claim matters.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Priority {
    /// Others add the claim to what the party holds, so it must leave half of the share: the
    /// history of a room, or a subscription.
    Optional,
    Normal,
    /// The claim may use the reserve: joining a room, or publishing OMEMO keys.
    Essential,
    /// The claim may use the reserve, and guests may use nearly all of the limit.
    Conference,
}

impl Priority {
    /// The shares of one user, of all guests and of one domain, in eighths of the free space.
    const fn eighths(self) -> [u64; 3] {
        match self {
            Self::Optional => [1, 4, 8],
            Self::Normal => [2, 8, 64],
            Self::Essential => [8, 16, 128],
            Self::Conference => [8, 64, 256],
        }
    }
}

/// A shared limit.
#[derive(Clone, Copy)]
pub(crate) struct Pool {
    /// The limit's name in errors and reports.
    pub(crate) name: &'static str,
    pub(crate) budget: Budget,
    pub(crate) has_reserve: bool,
}

/// What a party holds of a pool, and what its domain holds. For remote strangers, the latter is
/// what all of them hold. For a contact, it is what all contacts at its registered domain hold.
#[derive(Clone, Copy)]
pub(crate) struct PoolUsage {
    pub(crate) own: u64,
    pub(crate) domain: u64,
}

/// What is known of the stanza that is being applied. It is empty for commands, and below level 6.
#[derive(Debug, Default)]
pub(super) struct Cause {
    sender: Option<SessionId>,
    /// Whether the sender has shares in queues, which bridges have not.
    pub(super) is_charged: bool,
    party: OnceCell<Party>,
    tenant: Option<tenants::Tenant>,
    pub(super) shortage: Cell<Option<Shortage>>,
    has_row: bool,
    /// The archives that have got it, in order.
    pub(super) archived: [Option<MessageId>; 2],
}

impl Cause {
    pub(super) fn paid_by(self, party: Party) -> Self {
        let party = party.into();
        Self { party, ..self }
    }

    /// Keeps the tenant of the command of which it is a part.
    pub(super) fn within(self, outer: &Self) -> Self {
        let tenant = outer.tenant.clone();
        Self { tenant, ..self }
    }
}

impl Router {
    pub(super) fn cause(&self, sender: SessionId, origin: SessionKind) -> Cause {
        let has_shares = self.level >= Level::SHARES;
        Cause {
            sender: has_shares.then_some(sender),
            is_charged: has_shares && origin != SessionKind::Bridge,
            ..Cause::default()
        }
    }

    pub(crate) fn party_of(&self, jid: &Jid) -> Party {
        match jid.entity().filter(|_| self.is_local(jid.domain())) {
            Some(user) if self.is_anonymous(user) => Party::Guests,
            Some(_) => Party::User(jid.bare()),
            None if self.is_remote(jid.domain()) => {
                Party::Remote(federation::party_name(jid.domain()))
            }
            None => Party::Service(jid.domain().to_owned()),
        }
    }

    pub(crate) fn usage(&self) -> &Usage {
        &Shares::entry(&self.modules).state
    }

    /// The disk of a former member must not limit the quota of files.
    pub(super) fn forget_disk(&mut self, node: u64) {
        if self.level >= Level::UPLOAD_DISK_QUOTA {
            self.usage_mut().forget_disk(node);
        }
    }

    fn usage_mut(&mut self) -> &mut Usage {
        &mut Shares::entry_mut(&mut self.modules).state
    }

    /// Accounts for a change in the size of a module's state for a user or one of its sessions.
    pub(super) fn charge_user<M: Listed>(&mut self, user: BareJid<'_>, sizes: (u64, u64)) {
        if sizes.0 != sizes.1 {
            self.charge::<M>(sizes);
            let is_guest = self.is_anonymous(user);
            M::entry_mut(&mut self.modules)
                .holders
                .change_group(user, is_guest, sizes);
        }
    }

    /// Takes a removed user out of the holders. Its sessions end next, when nothing shows any more
    /// that it was a guest.
    pub(super) fn discharge_user<M: Listed>(&mut self, jid: BareJid<'_>, user: &User) {
        let all = self.size_of::<M>(user);
        let own = M::user(&user.slots).size();
        let holders = &mut M::entry_mut(&mut self.modules).holders;
        holders.change_group(jid, user.is_temporary(), (all, 0));
        holders.change_group(jid, false, (0, all - own));
    }

    /// The size of a module's state for a user and its sessions.
    fn size_of<M: Listed>(&self, user: &User) -> u64 {
        let sessions = user
            .sessions
            .values()
            .filter_map(|id| self.sessions.get(id));
        M::user(&user.slots).size() + sessions.map(|it| M::session(&it.slots).size()).sum::<u64>()
    }

    /// Counts who holds the state of a module. It visits all users.
    pub(super) fn count_holders<M: Listed>(&self) -> Tally {
        let mut holders = M::holders(self);
        for (jid, user) in self.users.iter().take_while(|_| M::HAS_BUDGET) {
            holders.change_group(jid, user.is_temporary(), (0, self.size_of::<M>(user)));
        }
        holders
    }

    /// Why a party may not take more of a pool. Only what it holds already counts, so no share is
    /// too small for one object.
    fn shortage_in(
        &self,
        pool: Pool,
        party: &Party,
        held: PoolUsage,
        priority: Priority,
    ) -> Option<Shortage> {
        let Budget { used, limit } = pool.budget;

        // Shares are multiples of the free space, so they shrink as the pool fills, and leave some
        // for the next party.
        let free = limit.saturating_sub(used);
        let eighths = priority.eighths();
        let [user, guests, domain] = eighths.map(|it| free.saturating_mul(it) / 8);
        // In a cluster with few users, each may have an equal part of half the limit.
        let equal_part = limit / 4 * eighths[0].min(2) / self.users.len().max(1) as u64;
        let has_others = || self.domains.keys().any(|it| *it != self.domain);
        let share = |who| Some(Shortage::Share(who, pool.name));
        let group = match party {
            Party::User(_) if held.own > user.max(equal_part) => return share("one user"),
            // With a single domain, its share would protect nobody.
            Party::User(_) if held.domain > domain && has_others() => return share("one domain"),
            // A domain that has the cluster to itself competes with nobody, so only the reserve
            // limits its applications.
            Party::Domain(name) if !self.has_neighbours(name) => used,
            Party::Domain(_) if held.domain > domain => return share("one domain"),
            Party::Guests if held.own > guests => return share("all anonymous users"),
            Party::Service(_) if held.own > domain => return share("one bridge or service"),
            // Remote parties have two limits: one keeps a single party from displacing the others,
            // and one bounds their sum, because outsiders can create more of them.
            Party::Remote(_) if held.own > guests / 2 => return share("one remote domain"),
            Party::Remote(_) if held.domain > guests => return share("all remote domains"),
            Party::Contact(_) if held.own > guests / 2 => return share("one remote contact"),
            Party::Contact(_) if held.domain > guests => {
                return share("the contacts at one remote domain");
            }
            // The party is within its share. What its group holds decides about the reserve.
            Party::User(_) | Party::Domain(_) | Party::Remote(_) | Party::Contact(_) => held.domain,
            Party::Guests | Party::Service(_) => held.own,
            Party::Server => used,
        };
        // A small domain must not be refused because a large one has reached the reserve.
        let is_reserved = pool.has_reserve && free < limit / RESERVE_SHARE && group > free / 4;

        // The reserve keeps essential claims, such as joining a room, possible in a nearly full
        // pool.
        (is_reserved && priority < Priority::Essential).then_some(Shortage::Full(pool.name))
    }
}

impl Effects<'_> {
    /// Checks that the state of a module may grow by so many bytes on behalf of a party.
    pub(crate) fn claim<M: Listed>(
        &self,
        module: M,
        party: &Party,
        bytes: u64,
        priority: Priority,
    ) -> Result<(), StanzaCondition> {
        let holders = &M::entry(&self.modules).holders;
        let mut held = holders.of(party);
        if let Some(domain) = party.local_domain().filter(|it| self.has_neighbours(it)) {
            held.domain = holders.of_domain(domain);
        }
        if let Party::User(jid) = party
            && let Some(user) = jid.entity().and_then(|it| self.users.get(it))
        {
            held.own += self.size_of::<M>(user);
        }
        self.claim_in(self.pool(module), (party, held), bytes, priority)
    }

    /// Checks that the state of a user or its sessions may grow by this many bytes, with normal
    /// priority.
    pub(crate) fn claim_for<M: Listed>(
        &self,
        module: M,
        user: BareJid<'_>,
        bytes: u64,
    ) -> Result<(), StanzaCondition> {
        self.claim(
            module,
            &self.party_of(&user.to_jid()),
            bytes,
            Priority::Normal,
        )
    }

    /// The budget of a module.
    pub(crate) fn pool<M: Listed>(&self, module: M) -> Pool {
        Pool {
            name: M::NAME,
            budget: self.budget(module),
            has_reserve: M::HAS_RESERVE,
        }
    }

    /// Like [`Self::claim`], for a pool whose holders the caller counts.
    pub(crate) fn claim_in(
        &self,
        pool: Pool,
        (party, held): (&Party, PoolUsage),
        more: u64,
        priority: Priority,
    ) -> Result<(), StanzaCondition> {
        if pool.budget.used.saturating_add(more) > pool.budget.limit {
            return Err(self.refuse(Shortage::Full(pool.name)));
        }
        if more == 0 {
            return Ok(());
        }

        self.check_tenant(pool, (party, held), more, priority)?;
        self.check_share(pool, (party, held), priority)
    }

    /// Checks only the share of a party, and not whether the pool is full.
    pub(crate) fn check_share(
        &self,
        pool: Pool,
        (party, held): (&Party, PoolUsage),
        priority: Priority,
    ) -> Result<(), StanzaCondition> {
        let shortage = self
            .sender()
            .and_then(|_| self.shortage_in(pool, party, held, priority));
        shortage.map_or(Ok(()), |it| Err(self.refuse(it)))
    }

    /// Charges a party for a change in the size of a module's state for the cluster.
    /// `Module::holders` must count the same.
    pub(crate) fn attribute<M: Listed>(&mut self, _: M, party: &Party, sizes: (u64, u64)) {
        M::entry_mut(&mut self.router.modules)
            .holders
            .change(party, sizes);
    }

    /// The condition for a stanza that exceeds a limit. Its error gets this text.
    pub(crate) fn exceeds(&self, text: &'static str) -> StanzaCondition {
        self.refuse(Shortage::Limit(text))
    }

    /// The condition for a request whose answer has no space.
    pub(crate) fn reply_exceeds(&self) -> StanzaCondition {
        self.exceeds("The queue of your session has no space for the answer")
    }

    /// The condition for a stanza that is refused for this reason.
    pub(crate) fn refuse(&self, shortage: Shortage) -> StanzaCondition {
        self.context
            .cause
            .shortage
            .set(self.sender().map(|_| shortage));
        StanzaCondition::ResourceConstraint
    }

    /// The last limit that the stanza has exceeded.
    pub(crate) fn shortage(&self) -> Option<Shortage> {
        self.context.cause.shortage.get()
    }

    /// The last limit that the stanza has exceeded, which is then forgotten.
    pub(crate) fn take_shortage(&self) -> Option<Shortage> {
        self.context.cause.shortage.take()
    }

    /// The text of an error: the one of the module, and the limit that was exceeded.
    pub(crate) fn error_text(
        &self,
        condition: StanzaCondition,
        text: Option<&str>,
    ) -> Option<String> {
        let shortage = self
            .shortage()
            .filter(|_| condition == StanzaCondition::ResourceConstraint);
        match (text, shortage) {
            (Some(text), Some(shortage)) => Some(format!("{text}. {shortage}")),
            (None, Some(shortage)) => Some(shortage.to_string()),
            (text, None) => text.map(str::to_owned),
        }
    }

    /// The session whose stanza is being applied, if shares are in force.
    pub(crate) fn sender(&self) -> Option<SessionId> {
        self.context.cause.sender
    }

    /// The party of [`Self::sender`].
    pub(crate) fn payer(&self) -> &Party {
        self.context.cause.party.get_or_init(|| {
            let sender = self.sender().and_then(|id| self.jid_of(id));
            sender.map_or(Party::Server, |it| self.party_of(&it))
        })
    }

    /// Continues the request of a session in a later command.
    pub(crate) fn on_behalf_of(&mut self, sender: SessionId, act: impl FnOnce(&mut Self)) {
        let cause = self.cause(sender, self.kind_of(sender));
        let outer = std::mem::replace(&mut self.context.cause, cause);
        act(self);
        self.context.cause = outer;
    }

    /// Whether the stanza has stored a row. Its further rows pass all quotas, so that it is not
    /// stored in part.
    pub(crate) fn has_row(&self) -> bool {
        self.context.cause.has_row
    }

    pub(crate) fn note_row(&mut self) {
        self.context.cause.has_row = true;
    }

    /// Changes the stored counts, if shares are in force.
    pub(crate) fn change_usage(&mut self, change: impl FnOnce(&mut Usage)) {
        if self.level >= Level::SHARES {
            change(self.router.usage_mut());
        }
    }
}
