//! The devices that have logged in by SASL2 (XEP-0388), and their tokens (FAST, XEP-0484).
//!
//! The state has only the nonce of a token. A node derives the token from that nonce and the
//! sealing key.
//!
//! Each login by a token issues the next one. The token that was used stays valid until the next
//! one is used, so a client that has not received its `<success/>` can log in again. Tokens belong
//! to one generation of the user's credentials, and so end with a new password and when the user is
//! disabled. The tokens of a directory's user end [`DIRECTORY_LIFETIME`] after the directory has
//! checked the user.
//!
//! A device has one resource at most. Its push registration belongs to that resource. Only
//! the web client has one for each tab; see [`tab_prefix`].
//!
//! Bounds: a device has two tokens, and a user has [`MAX_DEVICES`] devices. A further one replaces
//! the device that has not logged in for the longest time, preferably one without a session. A
//! device with a push registration stays, so that it can be revoked.

use serde::{Deserialize, Serialize};

use super::{accounts, carbons, invitations, push};
use crate::hashed_token::Mechanism;
use crate::jid::{BareJid, Jid};
use crate::module::{Event, Module, Stored};
use crate::router::{
    ConfigureError, Effects, Level, Router, SessionId, User, checksum, checksum_numbers, levels,
};
use crate::user_agent::{DeviceId, UserAgent};

#[derive(Clone, Copy)]
pub(crate) struct Devices(());

const THIS: Devices = Devices(());

/// A device of a user.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Device {
    /// How the device has described itself at its last login.
    pub agent: UserAgent,
    /// The resource of its last session, unless another client has taken that.
    pub resource: Option<String>,
    /// The time of its last login, in milliseconds since 1970.
    pub last_login: u64,
    /// Newest first. See [`tokens`].
    tokens: Vec<Token>,
}

/// What is stored of a token.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Token {
    /// A random number.
    pub nonce: u64,
    /// The only mechanism with which it works.
    pub mechanism: Mechanism,
    /// When the token expires, in milliseconds since 1970.
    pub expires: u64,
    /// Whether the token was issued to the user of a directory.
    pub is_of_directory: bool,
}

/// The commands of this module. Each names a user by its bare JID.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// A device has authenticated. If this fails, the device only gets no token.
    LogIn(Box<Login>),
    /// Follows a request to bind or resume a session, and has no effect if that was refused.
    Link {
        /// The user.
        user: Jid,
        /// The generation of the credentials that were proved.
        generation: u32,
        /// The session.
        session: SessionId,
        /// The number of the request to bind or resume.
        stream: u64,
        /// The device to which the session belongs. Its former session ends.
        device: Option<DeviceId>,
        /// Whether to enable carbons.
        carbons: bool,
    },
    /// Removes a device with its tokens, its session and its push registration.
    Revoke(Jid, DeviceId),
    /// Like [`Self::LogIn`], for a browser in a domain that notices by itself who leaves its
    /// directory. The token lasts longer, because a browser does not keep the password.
    LogInBrowser(Box<Login>),
}

levels!(Command {
    LogIn | Link | Revoke => Level::SASL2,
    LogInBrowser => Level::BROWSER_LOGINS,
});

/// The login of a device.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Login {
    /// The user.
    pub user: Jid,
    /// The generation of the credentials that were proved.
    pub generation: u32,
    /// The device.
    pub agent: UserAgent,
    /// The nonce of its newest token. A late command of a node that the client has left must not
    /// replace a token that the client has.
    pub expected: Option<u64>,
    /// The nonce of the token that it has proved.
    pub used: Option<u64>,
    /// Whether the device's present tokens end.
    pub invalidate: bool,
    /// The nonce and the mechanism of its new token.
    pub issued: Option<(u64, Mechanism)>,
}

/// The devices of the user with this bare JID, in the order of their last logins.
pub fn list<'a>(router: &'a Router, user: &str) -> &'a [Device] {
    let known = BareJid::of(user).and_then(|it| router.user_state(THIS, it));
    known.map_or(&[], |it| &it.devices)
}

/// The tokens of a device, newest first. They may have expired.
pub fn tokens(router: &Router, user: &str, id: DeviceId) -> Vec<Token> {
    let known = BareJid::of(user).and_then(|user| {
        let known = router.user_state(THIS, user)?;
        (Some(known.generation) == generation(router, user)).then_some(known)
    });
    let is_of_directory = is_of_directory(router, user);
    let tokens = known.and_then(|it| it.find(id)).into_iter();
    tokens
        .flat_map(|it| it.tokens.iter().copied())
        .filter(|it| it.is_of_directory == is_of_directory)
        .collect()
}

/// The devices that have got a token by [`Command::LogInBrowser`] before `time`, in milliseconds
/// since 1970.
pub fn browsers_before(router: &Router, user: &str, time: u64) -> Vec<DeviceId> {
    let is_earlier = |device: &&Device| {
        tokens(router, user, device.agent.id).iter().any(|it| {
            it.is_of_directory
                && it.expires > device.last_login + DIRECTORY_LIFETIME
                && it.expires.saturating_sub(BROWSER_LIFETIME) < time
        })
    };

    let devices = list(router, user).iter();
    devices.filter(is_earlier).map(|it| it.agent.id).collect()
}

/// What the resources begin with that nodes give to the tabs of a browser.
pub fn tab_prefix(id: DeviceId) -> String {
    format!("tab.{id}.")
}

/// The devices of a user.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Known {
    /// The generation of the credentials to which the tokens belong.
    generation: u32,
    devices: Vec<Device>,
}

impl Known {
    fn find(&self, id: DeviceId) -> Option<&Device> {
        self.devices.iter().find(|it| it.agent.id == id)
    }

    fn take(&mut self, id: DeviceId) -> Option<Device> {
        self.devices.extract_if(.., |it| it.agent.id == id).next()
    }
}

impl Device {
    fn size(&self) -> u64 {
        let resource = self.resource.as_ref().map_or(0, String::len);
        OVERHEAD + (self.agent.software.len() + self.agent.name.len() + resource) as u64
    }
}

impl Stored for Known {
    fn size(&self) -> u64 {
        self.devices.iter().map(Device::size).sum()
    }

    fn checksum(&self) -> u64 {
        self.devices.iter().fold(self.generation.into(), |sum, it| {
            let tokens = it.tokens.iter().map(|it| it.nonce ^ it.expires);
            checksum_numbers([
                sum,
                it.agent.id.0,
                it.size(),
                it.last_login,
                it.resource.as_ref().map_or(0, checksum),
                tokens.fold(0, u64::wrapping_add),
            ])
        })
    }
}

impl Module for Devices {
    const SINCE: Level = Level::SASL2;
    const XEPS: &[(u16, &str)] = &[
        (386, "Bind 2"),
        (388, "Extensible SASL Profile"),
        (474, "SASL SCRAM Downgrade Protection"),
        (484, "Fast Authentication Streamlining Tokens"),
    ];
    const HAS_BUDGET: bool = true;

    type State = ();
    type User = Known;
    type Session = ();
    type Command = Command;

    fn on(cx: &mut Effects<'_>, event: Event<'_>) {
        if matches!(event, Event::Restored) {
            end_all_tokens(cx);
        } else if let Event::HandedOver(user) = event {
            cx.change_user(THIS, user, |known| known.devices.clear());
        } else if let Event::Bound(session) = event
            && let Some(client) = cx.jid_of(session)
            && let Some((user, resource)) = client.entity().zip(client.resource())
            && !list(cx, user.as_str()).is_empty()
        {
            assign(cx, user, resource, None);
        }
    }

    fn command(cx: &mut Effects<'_>, command: Command) -> Result<(), ConfigureError> {
        match command {
            Command::LogIn(login) => log_in(cx, *login, DIRECTORY_LIFETIME),
            Command::LogInBrowser(login) => log_in(cx, *login, BROWSER_LIFETIME),
            Command::Link {
                user,
                generation,
                session,
                stream,
                device,
                carbons,
            } => {
                let client = cx
                    .session(session)
                    .filter(|it| it.stream == stream && it.name.bare_str() == user.as_str())
                    .map(|it| it.name.clone())
                    .ok_or(ConfigureError::Unknown)?;
                if carbons {
                    carbons::enable(cx, session);
                }
                match (client.entity().zip(client.resource()), device) {
                    (Some(client), Some(device)) => link(cx, client, generation, device),
                    _ => Ok(()),
                }
            }
            Command::Revoke(user, id) => {
                let user = accounts::registered(cx, &user)?;
                revoke(cx, user, id)
            }
        }
    }

    fn session_of(command: &Command) -> Option<SessionId> {
        match command {
            Command::Link { session, .. } => Some(*session),
            Command::LogIn(_) | Command::LogInBrowser(_) | Command::Revoke(..) => None,
        }
    }
}

fn log_in(
    cx: &mut Effects<'_>,
    login: Login,
    directory_lifetime: u64,
) -> Result<(), ConfigureError> {
    let user = accounts::registered(cx, &login.user)?;
    let id = login.agent.id;
    let present = tokens(cx, user.as_str(), id);
    let used = present.iter().find(|it| Some(it.nonce) == login.used);
    let is_late = present.first().map(|it| it.nonce) != login.expected
        || used.is_some() != login.used.is_some();
    if generation(cx, user) != Some(login.generation) || is_late && !login.invalidate {
        return Err(ConfigureError::Changed);
    }
    let mut device = Device {
        agent: login.agent,
        resource: None,
        last_login: cx.now(),
        tokens: Vec::new(),
    };
    if list(cx, user.as_str()).iter().all(|it| it.agent.id != id) {
        evict_for(cx, user, &device)?;
    }
    let is_of_directory = is_of_directory(cx, user.as_str());
    let expires = match (is_of_directory, login.used) {
        (false, _) => cx.now() + LIFETIME,
        (true, None) => cx.now() + directory_lifetime,
        (true, Some(_)) => used.map_or(0, |it| it.expires),
    };
    let issued = login.issued.map(|(nonce, mechanism)| Token {
        nonce,
        mechanism,
        expires,
        is_of_directory,
    });
    let kept = used.copied().filter(|_| !login.invalidate);
    let logs_out = login.invalidate && used.is_some() && issued.is_none();
    device.tokens = match (issued, login.used) {
        (None, None) => present,
        _ => issued.into_iter().chain(kept).collect(),
    };
    cx.change_user(THIS, user, |known| {
        if std::mem::replace(&mut known.generation, login.generation) != login.generation {
            known.devices.iter_mut().for_each(|it| it.tokens.clear());
        }
        device.resource = known.take(id).and_then(|it| it.resource);
        known.devices.push(device);
    });

    if logs_out && cx.level() >= Level::DEVICE_LOGOUT {
        let device = cx.user_state(THIS, user).and_then(|it| it.find(id));
        if let Some(resource) = device.and_then(|it| it.resource.clone()) {
            end(cx, user, &resource);
        }
    }
    Ok(())
}

/// Makes space for a new device.
fn evict_for(cx: &mut Effects<'_>, user: BareJid<'_>, new: &Device) -> Result<(), ConfigureError> {
    let devices = list(cx, user.as_str());
    if devices.len() < MAX_DEVICES {
        let claimed = cx.claim_for(THIS, user, new.size());
        return claimed.map_err(|_| ConfigureError::Full);
    }
    // A program that chooses a new id at each start leaves devices without a resource behind. They
    // go first.
    let rank = |it: &&Device| {
        let resource = it.resource.as_deref();
        resource.map(|it| {
            (
                push::has_registration(cx, user, it),
                session_at(cx, user, it).is_some(),
            )
        })
    };
    if let Some(oldest) = devices.iter().min_by_key(rank).map(|it| it.agent.id) {
        cx.change_user(THIS, user, |known| known.take(oldest));
    }
    Ok(())
}

fn link(
    cx: &mut Effects<'_>,
    (user, resource): (BareJid<'_>, &str),
    proved: u32,
    id: DeviceId,
) -> Result<(), ConfigureError> {
    let device = cx.user_state(THIS, user).and_then(|it| it.find(id));
    let Some(former) = device.map(|it| it.resource.clone()) else {
        // The device was revoked just after it has got this session.
        if generation(cx, user) != Some(proved) {
            end(cx, user, resource);
        }
        return Err(ConfigureError::Unknown);
    };
    if former.as_deref() != Some(resource) {
        assign(cx, user, resource, Some(id));
        if let Some(former) = former {
            end(cx, user, &former);
        }
    }
    Ok(())
}

/// Gives a resource to a device, or to none.
fn assign(cx: &mut Effects<'_>, user: BareJid<'_>, resource: &str, to: Option<DeviceId>) {
    cx.change_user(THIS, user, |known| {
        for device in &mut known.devices {
            if Some(device.agent.id) == to {
                device.resource = Some(resource.to_owned());
            } else {
                device.resource.take_if(|it| it == resource);
            }
        }
    });
}

fn revoke(cx: &mut Effects<'_>, user: BareJid<'_>, id: DeviceId) -> Result<(), ConfigureError> {
    let device = cx.change_user(THIS, user, |known| known.take(id));
    let device = device.flatten().ok_or(ConfigureError::Unknown)?;
    // The device may have proved a token on a stream that has no session yet. The tokens of the
    // other devices stay valid.
    let before = generation(cx, user);
    cx.void_proofs(user);
    if let Some((before, after)) = before.zip(generation(cx, user)) {
        cx.change_user(THIS, user, |known| {
            if known.generation == before {
                known.generation = after;
            }
        });
        invitations::keep_reset(cx, user, before, after);
    }
    if let Some(resource) = device.resource {
        end(cx, user, &resource);
    }

    if cx.level() >= Level::BROWSER_LOGINS {
        let prefix = tab_prefix(id);
        push::unregister(cx, user, |it| it.starts_with(&prefix));
        for session in cx.sessions_of(user) {
            let resource = cx.session(session).and_then(|it| it.name.resource());
            if resource.is_some_and(|it| it.starts_with(&prefix)) {
                cx.end_client(session);
            }
        }
    }
    Ok(())
}

/// Any token in a backup may have been revoked since.
fn end_all_tokens(cx: &mut Effects<'_>) {
    let users = cx.users_after("").map(|(user, _)| user);
    let users = users.filter(|it| !list(cx, it.as_str()).is_empty());
    let users: Vec<Jid> = users.map(|it| it.to_jid()).collect();
    for user in users.iter().filter_map(Jid::entity) {
        cx.change_user(THIS, user, |known| {
            known.devices.iter_mut().for_each(|it| it.tokens.clear());
        });
    }
}

/// Ends the push registrations and the session of a resource.
fn end(cx: &mut Effects<'_>, user: BareJid<'_>, resource: &str) {
    push::unregister(cx, user, |it| it == resource);
    if let Some(session) = session_at(cx, user, resource) {
        cx.end_client(session);
    }
}

fn session_at(router: &Router, user: BareJid<'_>, resource: &str) -> Option<SessionId> {
    router.account(user)?.sessions.get(resource).copied()
}

fn generation(router: &Router, user: BareJid<'_>) -> Option<u32> {
    router.account(user).map(User::generation)
}

fn is_of_directory(router: &Router, user: &str) -> bool {
    accounts::account(router, user).is_some_and(|it| it.subject.is_some())
}

const MAX_DEVICES: usize = 20;
const _: () = assert!(
    MAX_DEVICES > push::MAX_REGISTRATIONS,
    "a device without push can be replaced"
);
const HOUR: u64 = 3_600_000;
/// How long a token is valid, in milliseconds.
const LIFETIME: u64 = 30 * 24 * HOUR;
/// How long the token of a directory's user is valid: a new password in the directory does not end
/// it.
const DIRECTORY_LIFETIME: u64 = 8 * HOUR;
/// See [`Command::LogInBrowser`].
const BROWSER_LIFETIME: u64 = 7 * 24 * HOUR;
/// The bytes that a device counts for, besides its texts.
const OVERHEAD: u64 = 256;
