//! What administrators do against abuse: lock out a lost device, and delete a message, a file,
//! offline messages or the room messages of one author.
//!
//! `apply` cannot read the store, so a node looks up the message or the file, and the command
//! carries what it has found. The command also carries the number of [`deletions`] before that
//! lookup, so that two concurrent requests cannot delete the same thing twice.
//!
//! A session outlives a password that an administrator replaces. This module marks such a session:
//! it cannot change the new password, and its push registrations end with it.

use serde::{Deserialize, Serialize};

use super::accounts::{self, DisabledBy};
use super::archive::{self, FoundMessage, Removal, Remover, StoredMessage};
use super::offline::{self, Backlog};
use super::retraction::{self, Remains};
use super::store::{PAGE_BYTES, Row, RowId};
use super::upload::{self, FileId, Head};
use super::{carbons, incarnation, push, references};
use crate::error::StanzaCondition;
use crate::jid::{BareJid, Jid};
use crate::module::{Event, Module, Stored};
use crate::router::{ConfigureError, Effects, Level, Leveled, Router, SessionId, levels};
use crate::stanza::RoutedStanza;

#[derive(Clone, Copy)]
pub(crate) struct Abuse(());

const THIS: Abuse = Abuse(());

/// The commands of this module. Each fails with [`ConfigureError::Unknown`] if its object does not
/// exist.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Ends all sessions and push registrations of a user. The user gets these sealed credentials,
    /// or without any is disabled.
    LockOut(Jid, Option<Vec<u8>>),
    /// Deletes something that belongs to a user or a room.
    Delete {
        /// The bare JID of the user or the room.
        owner: Jid,
        /// What is deleted.
        object: Object,
        /// The present value of [`deletions`], or else the command fails with
        /// [`ConfigureError::Changed`].
        expected: u64,
    },
    /// Erases messages of a room without announcing it. Each has its id, and its row if it is
    /// archived. It can be repeated.
    EraseMessages(Jid, Vec<(String, Option<RowId>)>),
    /// Tells the occupants of a room that the messages with these ids are erased, and whether
    /// further ones are.
    AnnounceErasure(Jid, Vec<String>, bool),
}

impl Leveled for Command {
    fn level(&self) -> Level {
        match self {
            Self::LockOut(..) => Level::ABUSE,
            Self::Delete { object, .. } => object.level(),
            Self::EraseMessages(..) => Level::AUTHOR_ERASURE,
            Self::AnnounceErasure(..) => Level::COMPLETE_ERASURE,
        }
    }
}

/// What can be deleted.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Object {
    /// A message. Its text is not needed.
    Message(StoredMessage),
    /// A file. Its name is not needed.
    File(FileId, Head),
    /// All offline messages, or those from one bare JID or domain. Their senders get errors.
    OfflineMessages(Option<Jid>),
    /// Offline messages in the store, which the other objects do not reach: the heads of their
    /// rows, as read with this cursor.
    StoredOfflineMessages(u64, Vec<Row>),
    /// A message with its corrections, queued copies and files.
    WholeMessage(StoredMessage, Box<Remains>),
    /// Like [`Self::WholeMessage`], and the clients of a user get a retraction.
    AnnouncedMessage(StoredMessage, Box<Remains>),
}

levels!(Object {
    Message | File | OfflineMessages | StoredOfflineMessages => Level::ABUSE,
    WholeMessage => Level::COMPLETE_REMOVAL,
    AnnouncedMessage => Level::ANNOUNCED_DELETIONS,
});

impl Object {
    /// As much of a message as the cluster can delete at its level.
    pub fn message(router: &Router, found: FoundMessage) -> Self {
        let remains = Remains::of_deleted(router, &found);
        match remains.filter(|_| router.level() >= Level::COMPLETE_REMOVAL) {
            Some(remains) => Self::WholeMessage(found.stored, Box::new(remains)),
            None => Self::Message(found.stored),
        }
    }

    /// Lets the deletion of a message reach the clients of a user.
    #[must_use]
    pub fn announced(self) -> Self {
        match self {
            Self::WholeMessage(message, remains) => Self::AnnouncedMessage(message, remains),
            other => other,
        }
    }

    /// The offline messages of this object among rows that were read with this cursor, or as many
    /// as fit into one command.
    pub fn among(&self, cursor: u64, rows: &[Row]) -> Option<Self> {
        let is_chosen = |row: &&Row| Backlog::item(row).is_some_and(|it| self.includes(&it.stanza));
        let mut heads = Vec::new();
        let mut bytes = 0;
        for head in rows.iter().filter(is_chosen).map(Backlog::head) {
            bytes += head.data.0.len();
            heads.push(head);
            if bytes >= PAGE_BYTES {
                break;
            }
        }
        (!heads.is_empty()).then_some(Self::StoredOfflineMessages(cursor, heads))
    }

    fn includes(&self, offline_message: &RoutedStanza) -> bool {
        match self {
            Self::Message(message)
            | Self::WholeMessage(message, _)
            | Self::AnnouncedMessage(message, _) => message.is(offline_message),
            Self::OfflineMessages(sender) => sender
                .as_ref()
                .is_none_or(|it| is_from(offline_message, it)),
            Self::File(..) | Self::StoredOfflineMessages(..) => false,
        }
    }
}

/// The number of all deletions so far.
pub fn deletions(router: &Router) -> u64 {
    router.state(THIS).0 + retraction::deleted_files(router) + references::deleted_files(router)
}

/// Whether the client of this session has only proved a password that was replaced since.
pub(super) fn has_former_password(router: &Router, session: SessionId) -> bool {
    router.session_state(THIS, session) == Some(&true)
}

/// The client of this session has proved or set the present password.
pub(crate) fn confirm_password(cx: &mut Effects<'_>, session: SessionId) {
    cx.change_session(THIS, session, |it| *it = false);
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Deletions(u64);

impl Stored for Deletions {
    /// One counter needs no budget.
    fn size(&self) -> u64 {
        0
    }

    fn checksum(&self) -> u64 {
        self.0
    }
}

impl Module for Abuse {
    const SINCE: Level = Level::ABUSE;

    type State = Deletions;
    type User = ();
    /// See [`has_former_password`].
    type Session = bool;
    type Command = Command;

    fn on(cx: &mut Effects<'_>, event: Event<'_>) {
        match event {
            Event::PasswordChanged(user) => {
                let mut clients = Vec::new();
                for session in cx.sessions_of(user) {
                    cx.change_session(THIS, session, |it| *it = true);
                    clients.extend(cx.jid_of(session));
                }
                push::unregister(cx, user, |resource| {
                    clients.iter().all(|it| it.resource() != Some(resource))
                });
            }
            Event::HandedOver(user) => push::unregister_all(cx, user),
            Event::Unavailable(session, None) if has_former_password(cx, session) => {
                if let Some(client) = cx.jid_of(session)
                    && let Some(user) = client.entity()
                {
                    push::unregister(cx, user, |resource| client.resource() == Some(resource));
                }
            }
            _ => {}
        }
    }

    fn command(cx: &mut Effects<'_>, command: Command) -> Result<(), ConfigureError> {
        match command {
            Command::LockOut(user, credentials) => {
                let user = accounts::registered(cx, &user)?;
                push::unregister_all(cx, user);
                match credentials {
                    Some(sealed) => {
                        cx.put_user(user, &sealed, u32::MAX)?;
                        cx.revoke(user);
                    }
                    None => accounts::disable(cx, user, DisabledBy::Administrator),
                }
            }
            Command::EraseMessages(room, messages) => {
                let room = room.entity().filter(|it| cx.is_service(it.domain()));
                let room = room.ok_or(ConfigureError::Unknown)?;

                for (id, row) in &messages {
                    if let Some(row) = row {
                        archive::erase_in_room(cx, room, id, *row);
                    }
                }
                retraction::remove_by_ids(cx, room, messages.into_iter().map(|(id, _)| id));
                incarnation::request_scrubbing(cx);
            }
            Command::AnnounceErasure(room, ids, has_more) => {
                let room = room.entity().filter(|it| cx.room(it.as_str()).is_some());
                let room = room.ok_or(ConfigureError::Unknown)?;

                for id in &ids {
                    archive::announce_removal(cx, room, id);
                }
                if has_more {
                    let text = "An administrator has erased earlier messages in this room.";
                    archive::announce_erasure(cx, room, text);
                }
            }
            Command::Delete { expected, .. } if expected != deletions(cx) => {
                return Err(ConfigureError::Changed);
            }
            Command::Delete { owner, object, .. } => {
                // Only a file can belong to a bridge.
                let entity = owner.entity().ok_or(ConfigureError::Unknown);
                let existed = match &object {
                    Object::Message(message)
                    | Object::WholeMessage(message, _)
                    | Object::AnnouncedMessage(message, _) => archive::delete(cx, entity?, message),
                    Object::File(file, head) => upload::delete(cx, owner.bare_str(), *file, head),
                    Object::OfflineMessages(_) => {
                        cx.bounce_stored(entity?, |it| object.includes(it))
                    }
                    Object::StoredOfflineMessages(cursor, heads) => {
                        let error = Some(StanzaCondition::ServiceUnavailable);
                        offline::delete(cx, entity?, *cursor, heads, error)?;
                        true
                    }
                };
                if !existed {
                    return Err(ConfigureError::Unknown);
                }

                match &object {
                    Object::Message(message) => complete(cx, entity?, message, None),
                    Object::WholeMessage(message, remains) => {
                        complete(cx, entity?, message, Some(&**remains));
                    }
                    Object::AnnouncedMessage(message, remains) => {
                        complete(cx, entity?, message, Some(&**remains));
                        announce(cx, entity?, message, remains);
                    }
                    Object::File(file, _) => retraction::forget_file(cx, *file),
                    Object::OfflineMessages(_) | Object::StoredOfflineMessages(..) => {}
                }
                cx.change_state(THIS, |it| it.0 += 1);
                incarnation::request_scrubbing(cx);
            }
        }
        Ok(())
    }
}

/// Reports a message that the archive has deleted, and removes its remains.
fn complete(
    cx: &mut Effects<'_>,
    owner: BareJid<'_>,
    message: &StoredMessage,
    remains: Option<&Remains>,
) {
    let removal = Removal {
        id: message.id.clone(),
        origin_id: remains.and_then(|it| it.ids().last()).cloned(),
        peer: message.peer().to_owned(),
        by: Remover::Administrator,
    };
    cx.emit(Event::MessageRemoved(owner, &removal));

    if let Some(remains) = remains {
        remains.remove(cx, owner);
    }
}

/// Sends a retraction to the clients of a user. It is not routed, because the author may be blocked
/// or disabled by now. A room has announced the deletion itself.
fn announce(cx: &mut Effects<'_>, user: BareJid<'_>, message: &StoredMessage, remains: &Remains) {
    let is_direct = cx.account(user).is_some() && !cx.is_at_service(message.peer());
    let Some(target) = remains.original_id().filter(|_| is_direct) else {
        return;
    };

    let retraction = archive::keep_retraction(cx, user, message, target);
    if message.is_received() {
        for session in cx.sessions_of(user) {
            cx.send(session, retraction.clone());
        }
    } else {
        carbons::copy_written(cx, &user.to_jid(), &[], &retraction);
    }
}

fn is_from(stanza: &RoutedStanza, sender: &Jid) -> bool {
    let from = stanza.from().and_then(|it| Jid::from_normalized(&it).ok());
    from.is_some_and(|it| [it.bare_str(), it.domain()].contains(&sender.as_str()))
}
