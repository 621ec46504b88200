//! The sessions of a node that does not respond.
//!
//! The node may only be paused, and its sockets then hold what its peers have written meanwhile. So
//! clients and bridges stay attached, but yield to any stream that claims their name, as detached
//! sessions do. Routes and the connections of shared bridges are detached, because other nodes can
//! do their work.

use crate::module::Event;
use crate::router::{ApplyEvent, Context, Level, NodeRun, Router, Session};

impl Router {
    /// Whether a session has a stream on a node that is not silent.
    pub fn is_reachable(&self, session: &Session) -> bool {
        session.attached.is_some_and(|at| !self.is_silent(at))
    }

    /// Whether the leader has found this run silent, and no request of it has been applied since.
    pub fn is_silent(&self, at: NodeRun) -> bool {
        let record = self.nodes.get(&at.node);
        record.is_some_and(|it| it.run == at.run && *it.is_silent)
    }

    pub(crate) fn mark_silent(&mut self, at: NodeRun, context: &mut Context) {
        if self.level < Level::SILENT_MEMBERS || !self.is_current(at) {
            return;
        }
        self.set_silent(at, true);

        // Remote servers may turn to other nodes, and lose what they have written to this one.
        self.forget_receivers(|it| it == at);
        self.emit(Event::NodeLost(at.node), context);

        let can_move =
            |it: &Session| it.route.is_some() || it.shared.is_some() || it.newcomer.is_some();
        self.lose_streams(at, can_move, context);

        // Another node may hold a request of such a client, and can now take the session over.
        let polled = self
            .sessions()
            .filter(|(_, it)| it.attached == Some(at) && it.polling.is_some());
        context
            .events
            .extend(polled.map(|(id, _)| ApplyEvent::Session(id)));
    }

    pub(crate) fn set_silent(&mut self, at: NodeRun, is_silent: bool) {
        let record = self.nodes.get_mut(&at.node);
        if let Some(flag) = record.and_then(|it| it.is_silent.get_mut(self.level)) {
            *flag = is_silent;
        }
    }
}
