//! The steps in which an entry is applied. A node observes them to measure the work of each sender,
//! to name a step that fails, and to skip that step afterwards. All code of modules runs inside a
//! step.

use super::{Command, NodeRun, Router, SessionId};

/// A part of an entry that can be skipped by itself.
#[derive(Clone, Copy)]
pub enum Step<'a> {
    /// A node has restarted, so the sessions of its previous run are detached.
    Restart,
    /// A command, and the node that proposed it.
    Command(&'a Command<'a>, NodeRun),
    /// One stanza of the current [`Command::Stanzas`] or [`Command::Remote`]. If it is skipped, its
    /// sender gets `internal-server-error`.
    Stanza(&'a [u8]),
}

/// Sees the steps of [`Router::apply_observed`], which are the same on all members.
pub trait Observer {
    /// Returns whether the step is applied. All members must give the same answer.
    fn begin(&mut self, router: &Router, step: Step<'_>) -> bool;

    /// The current command is finished.
    fn end(&mut self, _router: &Router, _traffic: Traffic) {}
}

/// The data that a command has moved.
#[derive(Debug, Clone, Copy, Default)]
pub struct Traffic {
    /// Its bytes in the entry.
    pub read_bytes: u64,
    /// The stanzas that it has put into the queues of sessions.
    pub queued: u64,
    /// Their bytes. A text that several queues share counts for each.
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
    #[must_use]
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
            ShareBridge Raise ServeRooms DestroyRoom TellDepartures SetLimits PutDomain Tick NodeSilent
        )
    }
}
