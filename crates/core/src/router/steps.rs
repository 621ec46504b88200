//! The steps in which an entry is applied. A node observes them to measure the work of each sender,
//! to name a step that fails, and to skip that step afterwards. All code of modules runs inside a
//! step.

use super::{Command, Effects, NodeRun, Router, Session, SessionId};
use crate::jid::Jid;

/// A part of an entry that can be skipped by itself.
#[derive(Clone, Copy)]
pub enum Step<'a> {
    /// A node has restarted, so the sessions of its previous run are detached.
    Restart,
    /// A command, the node that proposed it, and its subject.
    Command(&'a Command<'a>, NodeRun, Subject<'a>),
    /// One stanza of the current [`Command::Stanzas`] or [`Command::Remote`]. If it is skipped, its
    /// sender gets `internal-server-error`.
    Stanza(&'a [u8]),
}

/// What a command is about. It is looked up once for all observers.
#[derive(Clone, Copy)]
pub struct Subject<'a> {
    /// The name of the command or of its module.
    pub name: &'static str,
    /// The session that it acts for.
    pub id: Option<SessionId>,
    /// The session with that id, if it exists before the command.
    pub session: Option<&'a Session>,
}

impl Router {
    /// The subject of a command.
    pub fn subject_of(&self, command: &Command<'_>) -> Subject<'_> {
        let (name, id) = command.summary();
        let session = id.and_then(|it| self.session(it));
        Subject { name, id, session }
    }
}

/// Sees the steps of [`Router::apply_observed`], which are the same on all members.
pub trait Observer {
    /// Returns whether the step is applied. All members must give the same answer.
    fn begin(&mut self, router: &Router, step: Step<'_>) -> bool;

    /// The current command, which the node `at` has proposed, has carried out a deletion.
    fn deleted(&mut self, _at: NodeRun, _deletion: &Deletion) {}

    /// The current command is finished.
    fn end(&mut self, _router: &Router, _traffic: Traffic) {}
}

/// Something that a user has deleted, and that an administrator may have to trace.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Deletion {
    /// The user's own account.
    Account(Jid),
    /// A room.
    Room {
        /// The room's address.
        room: Jid,
        /// The bare JID of the owner.
        by: Jid,
    },
}

impl Effects<'_> {
    /// Tells the [`Observer`] of a deletion. It changes no state.
    pub(crate) fn report(&mut self, deletion: Deletion) {
        self.context.deletions.push(deletion);
    }
}

/// The data that a command has moved.
#[derive(Debug, Clone, Copy, Default)]
pub struct Traffic {
    /// The command's bytes in the entry.
    pub read_bytes: u64,
    /// The stanzas that it has put into the queues of sessions.
    pub queued: u64,
    /// The bytes of the queued stanzas. A text that several queues share counts for each.
    pub queued_bytes: u64,
}

/// Applies all steps.
impl Observer for () {
    fn begin(&mut self, _: &Router, _: Step<'_>) -> bool {
        true
    }
}

impl Command<'_> {
    /// The name of the command or of its module, and the session that it acts for. Unlike `Debug`,
    /// this reveals no text of a user.
    pub fn summary(&self) -> (&'static str, Option<SessionId>) {
        macro_rules! by_variant {
            ($($of_session:ident)*; $($other:ident)*) => {
                match self {
                    $(Self::$of_session { session, .. } => (stringify!($of_session), Some(*session)),)*
                    $(Self::$other { .. } => (stringify!($other), None),)*
                    Self::Remote { local, remote, .. } => ("Remote", Some(SessionId::of_route(local, remote))),
                    Self::Route { route, .. } => ("Route", Some(*route)),
                    Self::Module(command) => command.summary(),
                }
            };
        }
        by_variant!(
            Stanzas Bind Resume Detach Acknowledge Unconfirmed Keep Evict Expire BindResource Enable DetachTimeout Condense
            BindTemporary Authorize Poll;
            NodeUp NodeDown ForgetNode Configure PutBridge RotateSecret RetireSecret RemoveBridge PutUser RemoveUser LimitBridge
            ShareBridge Raise ServeRooms DestroyRoom TellDepartures SetLimits PutDomain Tick NodeSilent Fenced ReturnRouted
        )
    }
}
