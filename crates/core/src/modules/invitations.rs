//! Invitations: tokens that create an account or reset a password (XEP-0445), or that
//! approve a contact (XEP-0379).
//!
//! Only the hash of a token enters the log. One command spends a token and makes its change, so
//! concurrent attempts on several nodes cannot exceed its uses, and a refused attempt leaves it
//! valid. `apply` cannot read how a domain authenticates its users, so nodes refuse registration in
//! domains with a directory.
//!
//! | Module | Contents |
//! |---|---|
//! | `table` | the pending invitations, and their limits |
//! | `links` | the hash of a token, and the links that contain the token |
//! | `creation` | the invitations of administrators and applications |
//! | `adhoc` | the commands by which users create invitations (XEP-0401) |

mod adhoc;
mod creation;
mod links;
mod table;

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

pub use self::adhoc::with_token;
use self::creation::{create, create_multi_use};
pub use self::links::{PAGE_PATH, TokenHash, base_url, leading_token, page_url};
pub use self::table::{
    Invitation, Kind, MAX_ADMINISTRATOR_INVITATIONS, MAX_INVITATIONS_PER_USER,
    MAX_USER_INVITATIONS, Maker, Table,
};
use super::groups::Welcome;
use super::roster::{self, Subscription};
use super::shared_roster::Membership;
use super::{abuse, accounts, blocking, erasure, incarnation, self_service};
use crate::jid::{BareJid, Jid, nodeprep};
use crate::module::{Envelope, Event, Fact, Iq, Module, Outcome, RenameObstacle};
use crate::ns;
use crate::router::{ConfigureError, Digest, Effects, Level, Router, User, levels};
use crate::stanza::{RoutedStanza, Stanza};

/// The default lifetime of an invitation in seconds, and that of all invitations that users create.
pub const DEFAULT_SECONDS: u32 = 7 * 86_400;

#[derive(Clone, Copy)]
pub(crate) struct Invitations(());

const THIS: Invitations = Invitations(());

/// The commands of this module.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Adds an administrator's invitation. It replaces an earlier one for the same user.
    Create {
        /// The hash of its token.
        hash: TokenHash,
        /// The user, or a domain in which the invitee chooses a name.
        address: Jid,
        /// Whether the invitation resets the password of an existing user.
        is_reset: bool,
        /// The invitation's lifetime.
        seconds: u32,
    },
    /// Removes an invitation, if it exists.
    Revoke(TokenHash),
    /// Spends a token, and creates the user or resets the password. It fails with
    /// [`ConfigureError::Unknown`] if the token is not valid, [`ConfigureError::Full`] if there
    /// are `max_users` users, and otherwise like [`check_user`].
    Redeem {
        /// The hash of the token.
        hash: TokenHash,
        /// The bare JID of the user.
        user: Jid,
        /// The salts and keys of SCRAM, sealed.
        sealed: Vec<u8>,
        /// The maximum number of users.
        max_users: u32,
    },
    /// Replaces [`Table::inviters`].
    SetInviters(BTreeSet<String>),
    /// Replaces [`Table::url`].
    SetUrl(Option<String>),
    /// [`Self::Create`] for an account that starts with a [`Welcome`].
    CreateWithWelcome {
        /// The hash of its token.
        hash: TokenHash,
        /// The user, or a domain in which the invitee chooses a name.
        address: Jid,
        /// The invitation's lifetime.
        seconds: u32,
        /// The display name and the groups. Groups that do not exist are created.
        membership: Membership,
        /// The rooms.
        rooms: Vec<Jid>,
    },
    /// [`Self::CreateWithWelcome`] for several people, who choose their names. It fails with
    /// [`ConfigureError::Changed`] unless the domain allows that.
    CreateMultiUse {
        /// The hash of its token.
        hash: TokenHash,
        /// The domain.
        address: Jid,
        /// The invitation's lifetime.
        seconds: u32,
        /// The groups.
        membership: Membership,
        /// The rooms.
        rooms: Vec<Jid>,
        /// How many accounts it creates.
        uses: u32,
    },
    /// Removes the links that the application with this name has made.
    RevokeOf(String),
}

levels!(Command {
    Create | Revoke | Redeem | SetInviters | SetUrl => Level::INVITATIONS,
    CreateWithWelcome => Level::GROUP_ROOMS,
    CreateMultiUse => Level::SELF_SERVICE,
    RevokeOf => Level::LINK_MAKERS,
});

/// The settings, and all invitations, of which some may no longer be valid.
pub fn table(router: &Router) -> &Table {
    router.state(THIS)
}

/// The invitation of a token with what it permits at the time `now`; `None` if it permits nothing.
///
/// A new password, a lock-out and disabling all raise the generation of a user. So each of them
/// ends the user's reset, and the power of the user's own invitations to create accounts.
pub fn find(router: &Router, hash: TokenHash, now: u64) -> Option<Invitation> {
    let found = table(router).get(hash).filter(|it| now < it.expires)?;
    let owner = found.owner();
    let account = owner.and_then(|it| accounts::account(router, it.as_str()));
    if erasure::is_suspended(router, found.address.domain())
        || account.is_some_and(|it| it.disabled.is_some())
        || *found.uses > 0 && !allows_multi_use(router, &found.address)
    {
        return None;
    }
    let is_unchanged = owner.and_then(|it| generation(router, it)) == Some(found.generation);
    let is_permitted = match (&found.creator, found.kind) {
        (Some(creator), _) => is_unchanged && table(router).is_inviter(creator),
        (None, Kind::Reset) => is_unchanged,
        (None, _) => account.is_none(),
    };
    let kind = match found.kind {
        kind if is_permitted => kind,
        Kind::Contact | Kind::ContactOrAccount => Kind::Contact,
        Kind::Account | Kind::Reset => return None,
    };
    Some(Invitation {
        kind,
        ..found.clone()
    })
}

/// Replaces the tokens of pending invitations in a stanza with their hashes. A node calls this
/// before it proposes the stanza.
pub fn hide_tokens(router: &Router, stanza: &mut Stanza) {
    stanza.hide_invitation_tokens(|token| {
        let hash = TokenHash::of(token);
        table(router).get(hash).map(|_| hash.0)
    });
}

/// Keeps a user's reset valid when the generation rises although the password stays. The user's own
/// invitations still lose the power to create accounts, since a revoked device may have created
/// them.
pub(super) fn keep_reset(cx: &mut Effects<'_>, user: BareJid<'_>, before: u32, after: u32) {
    cx.change_state(THIS, |it| it.keep_reset(user.as_str(), before, after));
}

/// Whether a valid invitation may be redeemed for this user.
///
/// # Errors
/// [`ConfigureError::Changed`] if it is for another user or domain, and [`ConfigureError::Exists`]
/// if the name is taken or reserved. [`ConfigureError::Confusable`] if the invitee has chosen a
/// name that not all apps can use.
pub fn check_user(
    router: &Router,
    invitation: &Invitation,
    user: BareJid<'_>,
    now: u64,
) -> Result<(), ConfigureError> {
    let checks_nodeprep = router.level() >= Level::CONFUSABLE_NAMES;
    let is_taken =
        router.account(user).is_some() || checks_nodeprep && router.confusable_user(user).is_some();

    match invitation.user() {
        Some(named) if named != user => Err(ConfigureError::Changed),
        Some(_) if is_taken && invitation.kind != Kind::Reset => Err(ConfigureError::Exists),
        Some(_) => Ok(()),
        None if user.domain() != invitation.address.domain() => Err(ConfigureError::Changed),
        None if checks_nodeprep && nodeprep(user.local()).as_deref() != Some(user.local()) => {
            Err(ConfigureError::Confusable)
        }
        None if is_taken
            || is_reserved(router, user.as_str(), now)
            || is_privileged(router, user) =>
        {
            Err(ConfigureError::Exists)
        }
        None => Ok(()),
    }
}

/// Whether a name would come with rights that were meant for somebody else.
fn is_privileged(router: &Router, user: BareJid<'_>) -> bool {
    router.level() >= Level::NAMES_IN_SETTINGS
        && (table(router).inviters.contains(user.as_str()) || router.holds(Fact::Privileged(user)))
}

/// Whether a removed user had this name, or an administrator has invited somebody under it or has
/// granted it privileges in a service.
fn is_reserved(router: &Router, user: &str, now: u64) -> bool {
    let mut invited = table(router).of_owner(user).iter();
    let services = router.room_services();
    let mut privileged = services.flat_map(|it| it.owners.iter().chain(&it.creators));
    incarnation::was_removed(router, user)
        || invited.any(|hash| find(router, *hash, now).is_some())
        || privileged.any(|it| it == user)
        || super::pubsub::settings(router)
            .creators
            .iter()
            .any(|it| it == user)
}

fn allows_multi_use(router: &Router, domain: &Jid) -> bool {
    self_service::of(router, domain.as_str()).multi_use_invitations
}

fn generation(router: &Router, user: &Jid) -> Option<u32> {
    router.account(user.entity()?).map(User::generation)
}

impl Module for Invitations {
    const SINCE: Level = Level::INVITATIONS;
    const FEATURES: &[&str] = &[ns::COMMANDS];
    const XEPS: &[(u16, &str)] = &[
        (50, "Ad-Hoc Commands"),
        (379, "Pre-Authenticated Roster Subscription"),
        (401, "Ad-hoc Account Invitation Generation"),
        (445, "Pre-Authenticated In-Band Registration"),
    ];

    type State = Table;
    type User = ();
    type Session = ();
    type Command = Command;

    /// The roster handles a request between two users in its own `outbound`, so `inbound` sees only
    /// those of bridges and other servers.
    fn outbound(cx: &mut Effects<'_>, envelope: &Envelope<'_>) -> Option<Outcome> {
        if envelope.origin.is_client() {
            preapprove(cx, envelope.stanza);
        }
        None
    }

    fn inbound(
        cx: &mut Effects<'_>,
        envelope: &Envelope<'_>,
        _: &Jid,
        _: BareJid<'_>,
    ) -> Option<Outcome> {
        if !envelope.origin.is_client() {
            preapprove(cx, envelope.stanza);
        }
        None
    }

    fn iq(cx: &mut Effects<'_>, iq: &Iq<'_>) -> Option<Outcome> {
        adhoc::answer(cx, iq)
    }

    #[inline]
    fn holds(router: &Router, fact: Fact<'_>) -> bool {
        matches!(fact, Fact::InvitedTo(domain, group) if table(router).gives_group(domain, group))
    }

    fn on(cx: &mut Effects<'_>, event: Event<'_>) {
        let now = cx.now();
        match event {
            Event::Tick if table(cx).due().is_some_and(|due| due <= now) => {
                cx.change_state(THIS, |it| it.retain(|it| now < it.expires));
            }
            // Any of them may have been spent or revoked since the backup.
            Event::Restored => cx.change_state(THIS, |it| it.retain(|_| false)),
            Event::GroupRenamed(domain, old, new) => {
                let level = cx.level();
                cx.change_state(THIS, |it| it.replace_group(domain, old, Some(new), level));
            }
            // The next group of this name may be anybody's.
            Event::GroupRemoved(domain, name) if cx.level() >= Level::GROUP_SOURCES => {
                let level = cx.level();
                cx.change_state(THIS, |it| it.replace_group(domain, name, None, level));
            }
            Event::ApplicationRemoved(name) => cx.change_state(THIS, |it| it.revoke_links_of(name)),
            Event::HandedOver(user) => cx.change_state(THIS, |it| it.remove_all_of(user.as_str())),
            Event::DomainChanged(domain) if !cx.is_local(domain) => {
                let forgets_names = cx.level() >= Level::NAMES_IN_SETTINGS;
                cx.change_state(THIS, |it| {
                    it.inviters.remove(domain);
                    if forgets_names {
                        it.inviters
                            .retain(|it| BareJid::of(it).is_none_or(|it| it.domain() != domain));
                    }
                    it.retain(|it| it.address.domain() != domain);
                });
            }
            _ => {}
        }
    }

    fn command(cx: &mut Effects<'_>, command: Command) -> Result<(), ConfigureError> {
        match command {
            Command::Create {
                hash,
                address,
                is_reset,
                seconds,
            } => return create(cx, hash, address, is_reset, seconds, Welcome::default()),
            Command::CreateWithWelcome {
                hash,
                address,
                seconds,
                membership,
                rooms,
            } => {
                let welcome = Welcome::new(cx, membership, rooms)?;
                return create(cx, hash, address, false, seconds, welcome);
            }
            Command::CreateMultiUse {
                hash,
                address,
                seconds,
                membership,
                rooms,
                uses,
            } => {
                let welcome = Welcome::new(cx, membership, rooms)?;
                return create_multi_use(cx, hash, address, seconds, welcome, uses);
            }
            Command::Redeem {
                hash,
                user,
                sealed,
                max_users,
            } => return redeem(cx, hash, &user, sealed, max_users),
            Command::Revoke(hash) => cx.change_state(THIS, |it| it.remove(hash)),
            Command::RevokeOf(name) => cx.change_state(THIS, |it| it.revoke_links_of(&name)),
            Command::SetInviters(inviters) => cx.change_state(THIS, |it| it.inviters = inviters),
            Command::SetUrl(url) => cx.change_state(THIS, |it| it.url = url),
        }
        Ok(())
    }

    fn user_removed(cx: &mut Effects<'_>, user: BareJid<'_>, (): ()) {
        cx.change_state(THIS, |it| it.forget(user.as_str()));
    }

    fn rename_obstacle(
        router: &Router,
        _: BareJid<'_>,
        new: BareJid<'_>,
    ) -> Option<RenameObstacle> {
        let invited = table(router).of_owner(new.as_str());
        (!invited.is_empty()).then_some(RenameObstacle::Invited)
    }

    /// The links of pending invitations have the old JID, so these end.
    fn user_renamed(cx: &mut Effects<'_>, old: BareJid<'_>, new: BareJid<'_>) {
        cx.change_state(THIS, |it| {
            if it.inviters.contains(old.as_str()) {
                it.inviters.insert(new.to_string());
            }
            it.forget(old.as_str());
        });
    }

    fn deadline(table: &Table) -> Option<u64> {
        table.due()
    }

    fn digest_configuration(table: &Table, digest: &mut Digest) {
        if table.settings_checksum() != 0 {
            digest.add(&table.settings_checksum());
        }
    }
}

fn redeem(
    cx: &mut Effects<'_>,
    hash: TokenHash,
    jid: &Jid,
    sealed: Vec<u8>,
    max_users: u32,
) -> Result<(), ConfigureError> {
    let invitation = find(cx, hash, cx.now()).filter(|it| it.kind != Kind::Contact);
    let invitation = invitation.ok_or(ConfigureError::Unknown)?;
    let user = jid.entity().ok_or(ConfigureError::Changed)?;
    check_user(cx, &invitation, user, cx.now())?;
    match invitation.kind {
        Kind::Reset => {
            abuse::Abuse::command(cx, abuse::Command::LockOut(jid.clone(), Some(sealed)))?;
        }
        _ if invitation.application().is_some() => {
            // The invitee gets the same answer as in a full cluster.
            cx.check_user_share(user.domain(), max_users)
                .map_err(|_| ConfigureError::Full)?;
            cx.put_user(user, &sealed, max_users)?;
            cx.as_tenant(user.domain(), None, |cx| invitation.welcome.give(cx, user));
        }
        _ => {
            cx.put_user(user, &sealed, max_users)?;
            invitation.welcome.give(cx, user);
        }
    }

    let level = cx.level();
    let left = invitation.uses.saturating_sub(1);
    cx.change_state(THIS, |it| it.set_uses(hash, left, level));

    if let Some(inviter) = invitation.inviter() {
        // Both users approve first, so that neither is asked. A full roster does not undo the
        // registration.
        for what in [Subscription::Subscribed, Subscription::Subscribe] {
            let _ = roster::send_as(cx, user, inviter, what);
            let _ = roster::send_as(cx, inviter, user, what);
        }
    }
    Ok(())
}

/// If a subscription request has a token of its recipient, approves the sender in advance and
/// subscribes in return. The roster then handles the request as usual. Other tokens stay in the
/// request, since the recipient's client may have issued them.
fn preapprove(cx: &mut Effects<'_>, stanza: &RoutedStanza) -> Option<()> {
    if !matches!(Subscription::of(stanza), Some(Subscription::Subscribe)) {
        return None;
    }
    let preauth = stanza.children().find(|it| it.is("preauth", ns::PREAUTH))?;
    let hash = match preauth.value("hash") {
        Some(hash) => TokenHash(hash.parse().ok()?),
        // The sender's node may not have applied the invitation yet.
        None => TokenHash::of(&preauth.value("token")?),
    };
    let (from, to) = stanza.parties()?;
    let invitation = find(cx, hash, cx.now())?;
    let inviter = invitation.inviter().filter(|it| to.entity() == Some(*it))?;
    let contact = from.entity()?;
    if cx.is_anonymous(contact)
        || blocking::has_blocked(cx, inviter.as_str(), contact.as_str())
        || roster::is_subscribed(cx, contact.as_str(), inviter)
    {
        return None;
    }
    roster::send_as(cx, inviter, contact, Subscription::Subscribed).ok()?;
    cx.change_state(THIS, |it| it.remove(hash));
    roster::send_as(cx, inviter, contact, Subscription::Subscribe).ok()
}
