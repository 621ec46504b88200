//! Six parts of modules that release 0.4 has as modules of their own. Nothing new goes here: see
//! [`Added`](super::Added).
//!
//! | Name | Owner | Came before |
//! |---|---|---|
//! | `jitsi_rules` | `jitsi` | `jitsi` |
//! | `upload_usage` | `upload` | `extdisco` |
//! | `local_accounts` | `accounts` | `abuse` |
//! | `disabled_chat` | `store` | `sizing` |
//! | `destroyed_rooms`, `room_history` | `muc` | `offload` |
//!
//! Below the level `MERGED_SECTIONS`, each has its own section in snapshots. At all levels, each
//! keeps its name in commands and its position in digests.

use std::io::{self, Write};

use super::digest::tagged_as;
use super::snapshot::section::SectionReader;
use super::snapshot::{Section, write_states};
use super::{
    ConferenceClaims, ConfigureError, Digest, Effects, ModuleCommand, Router, SessionId, User,
    levels,
};
use crate::module::{Listed, Stored};
use crate::modules::accounts::Accounts;
use crate::modules::accounts::local_accounts::{self, Mark};
use crate::modules::jitsi::Jitsi;
use crate::modules::jitsi::rules::{self, Rules};
use crate::modules::muc::Muc;
use crate::modules::muc::destroyed_rooms::Tombstones;
use crate::modules::muc::room_history::Histories;
use crate::modules::store::Store;
use crate::modules::store::disabled_chat::{self, Selection};
use crate::modules::upload::Upload;
use crate::modules::upload::uploaders::Bridges;
use crate::modules::{SessionSlots, States, UserSlots};

/// A command for one of the merged parts of modules.
pub(super) enum MergedCommand {
    JitsiRules(rules::Command),
    LocalAccounts(local_accounts::Command),
    DisabledChat(Selection),
}

levels!(MergedCommand {
    JitsiRules(command) => command.level(),
    LocalAccounts(command) => command.level(),
    DisabledChat(selection) => selection.level(),
});

impl MergedCommand {
    pub(super) fn decode(command: &ModuleCommand) -> Option<Self> {
        (command.decode_as(JITSI_RULES).map(Self::JitsiRules))
            .or_else(|| command.decode_as(LOCAL_ACCOUNTS).map(Self::LocalAccounts))
            .or_else(|| command.decode_as(DISABLED_CHAT).map(Self::DisabledChat))
    }

    /// See [`Command::summary`](super::Command::summary).
    pub(super) fn summary(&self) -> (&'static str, Option<SessionId>) {
        match self {
            Self::JitsiRules(command) => (JITSI_RULES, command.session()),
            Self::LocalAccounts(_) => (LOCAL_ACCOUNTS, None),
            Self::DisabledChat(_) => (DISABLED_CHAT, None),
        }
    }

    pub(super) fn execute(self, cx: &mut Effects<'_>) -> Result<(), ConfigureError> {
        match self {
            Self::JitsiRules(command) => rules::execute(cx, command),
            Self::LocalAccounts(command) => local_accounts::execute(cx, command)?,
            Self::DisabledChat(selection) => disabled_chat::remember(cx, selection),
        }
        Ok(())
    }
}

impl From<rules::Command> for super::Command<'static> {
    fn from(command: rules::Command) -> Self {
        ModuleCommand::wrap_as(JITSI_RULES, &command)
    }
}

impl From<local_accounts::Command> for super::Command<'static> {
    fn from(command: local_accounts::Command) -> Self {
        ModuleCommand::wrap_as(LOCAL_ACCOUNTS, &command)
    }
}

impl From<Selection> for super::Command<'static> {
    fn from(selection: Selection) -> Self {
        ModuleCommand::wrap_as(DISABLED_CHAT, &selection)
    }
}

/// The separate sections of a snapshot. They are restored last, because the section of an owner
/// replaces all of its state.
#[derive(Default)]
pub(super) struct MergedSections {
    jitsi_rules: Section<Rules, (), ConferenceClaims>,
    upload_usage: Section<Bridges>,
    local_accounts: Section<(), Mark>,
    disabled_chat: Section<Selection>,
    destroyed_rooms: Section<Tombstones>,
    room_history: Section<Histories>,
}

impl MergedSections {
    /// Reads a section, and returns whether it is one of these.
    pub(super) fn read(&mut self, tag: &str, section: &mut SectionReader<'_>) -> io::Result<bool> {
        match tag {
            JITSI_RULES => self.jitsi_rules = section.last_value()?,
            UPLOAD_USAGE => self.upload_usage = section.last_value()?,
            LOCAL_ACCOUNTS => self.local_accounts = section.last_value()?,
            DISABLED_CHAT => self.disabled_chat = section.last_value()?,
            DESTROYED_ROOMS => self.destroyed_rooms = section.last_value()?,
            ROOM_HISTORY => self.room_history = section.last_value()?,
            _ => return Ok(false),
        }
        Ok(true)
    }

    pub(super) fn restore(self, router: &mut Router) {
        let modules = &mut router.modules;
        *Jitsi::entry_mut(modules).state.rules = self.jitsi_rules.0;
        *Upload::entry_mut(modules).state.bridges = self.upload_usage.0;
        *Store::entry_mut(modules).state.disabled_chat = self.disabled_chat.0;
        *Muc::entry_mut(modules).state.tombstones = self.destroyed_rooms.0;
        *Muc::entry_mut(modules).state.histories = self.room_history.0;

        for (jid, mark) in self.local_accounts.1 {
            if let Some(jid) = jid.entity() {
                let set = |user: &mut User| *Accounts::user_mut(&mut user.slots).mark = mark;
                router.users.change(jid, set);
            }
        }

        for (id, claims) in self.jitsi_rules.2 {
            if let Some(session) = router.sessions.get_mut(&id) {
                *Jitsi::session_mut(&mut session.slots).claims = claims;
            }
        }
    }
}

/// Writes the separate sections that come before that of a module.
pub(super) fn write_before(
    module: &str,
    router: &Router,
    users: &[(&str, &User)],
    out: &mut dyn Write,
) -> io::Result<()> {
    fn none() -> std::iter::Empty<((), &'static ())> {
        std::iter::empty()
    }

    fn write(out: &mut dyn Write, tag: &str, state: &impl Stored) -> io::Result<()> {
        write_states(out, (tag, VERSION), state, none(), none())
    }

    let modules = &router.modules;
    match module {
        "jitsi" => {
            let rules = &*Jitsi::entry(modules).state.rules;
            let sessions = router.sessions();
            let claims = sessions.map(|(id, it)| (id, &*Jitsi::session(&it.slots).claims));
            write_states(out, (JITSI_RULES, VERSION), rules, none(), claims)
        }
        "extdisco" => write(out, UPLOAD_USAGE, &*Upload::entry(modules).state.bridges),
        "abuse" => {
            let users = users.iter();
            let marks = users.map(|(jid, it)| (*jid, &*Accounts::user(&it.slots).mark));
            write_states(out, (LOCAL_ACCOUNTS, VERSION), &(), marks, none())
        }
        "sizing" => {
            let selection = &*Store::entry(modules).state.disabled_chat;
            write(out, DISABLED_CHAT, selection)
        }
        "offload" => {
            let rooms = &Muc::entry(modules).state;
            write(out, DESTROYED_ROOMS, &*rooms.tombstones)?;
            write(out, ROOM_HISTORY, &*rooms.histories)
        }
        _ => Ok(()),
    }
}

/// Adds the parts to a digest that come before the state of a module.
pub(super) fn digest_before(module: &str, modules: &States, digest: &mut Digest) {
    match module {
        "jitsi" => digest.add_checksum(&*Jitsi::entry(modules).state.rules),
        "extdisco" => digest.add_checksum(&*Upload::entry(modules).state.bridges),
        "sizing" => digest.add_checksum(&*Store::entry(modules).state.disabled_chat),
        "offload" => {
            let rooms = &Muc::entry(modules).state;
            digest.add_checksum(&*rooms.tombstones);
            digest.add_checksum(&*rooms.histories);
        }
        _ => {}
    }
}

/// What these parts add to the checksum of a user.
pub(super) fn user_checksum(slots: &UserSlots) -> u64 {
    tagged_as(LOCAL_ACCOUNTS, &*Accounts::user(slots).mark)
}

/// What these parts add to the checksum of a session.
pub(super) fn session_checksum(slots: &SessionSlots) -> u64 {
    tagged_as(JITSI_RULES, &*Jitsi::session(slots).claims)
}

const JITSI_RULES: &str = "jitsi_rules";
const UPLOAD_USAGE: &str = "upload_usage";
const LOCAL_ACCOUNTS: &str = "local_accounts";
const DISABLED_CHAT: &str = "disabled_chat";
const DESTROYED_ROOMS: &str = "destroyed_rooms";
const ROOM_HISTORY: &str = "room_history";
/// The only version of the separate sections.
const VERSION: u32 = 1;
