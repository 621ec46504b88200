//! This node's claim on a route, and the commands that it proposes for it.

use std::sync::Arc;

use xmpp_core::router::{
    Command, LinkFailureKind, RouteStep, Router, Session, SessionId, StanzaPacker,
};
use xmpp_core::stanza::Stanza;
use xmpp_core::stream::server::Dropped;
use xmpp_replication::applied_state::Signal;

use super::Links;
use crate::connection::StreamGate;

/// A claim, which may not be decided yet. Dropping it gives the route up, so no route stays
/// attached without a task.
pub(super) struct Attachment<'a> {
    pub(super) links: &'a Links,
    pub(super) signal: Arc<Signal>,
    route: SessionId,
    /// The number of the request that claimed the route.
    stream: u64,
    is_released: bool,
}

impl<'a> Attachment<'a> {
    /// Claims the route if it still has this epoch. `None` if another node was first, or if this
    /// node stops.
    pub(super) async fn claim(links: &'a Links, route: SessionId, epoch: u32) -> Option<Self> {
        let step = RouteStep::Claim { epoch };
        let mut attachment = Self {
            links,
            signal: links.applied.watch_session(route),
            route,
            stream: links.proposals.propose(&Command::Route { route, step }),
            is_released: false,
        };
        attachment.applied(attachment.stream).await?;
        attachment.is_released = attachment.session(&links.applied.router()).is_none();
        (!attachment.is_released).then_some(attachment)
    }

    /// The session of the route, as long as this attachment serves it.
    pub(super) fn session<'r>(&self, router: &'r Router) -> Option<&'r Session> {
        let session = router.session(self.route);
        session.filter(|it| it.is_served_by(self.links.applied.run(), self.stream))
    }

    /// Returns when the route is no longer attached, or when this node stops. Cancel-safe.
    pub(super) async fn ended(&self) {
        while !self.links.is_shut() && self.session(&self.links.applied.router()).is_some() {
            self.signal.changed().await;
        }
    }

    /// Reports that the link is authenticated, and waits for the decision. `None` if this node
    /// stops.
    pub(super) async fn establish(&self) -> Option<()> {
        let stream = self.stream;
        self.applied(self.propose(RouteStep::Established { stream }))
            .await
    }

    /// The peer has received everything up to this position.
    pub(super) fn acknowledge(&self, upto: u64) {
        self.links.proposals.propose_idly(&Command::Acknowledge {
            session: self.route,
            stream: self.stream,
            upto,
        });
    }

    /// Bounces the first stanza of the queue, which has this position.
    pub(super) fn too_large(&self, position: u64) {
        let stream = self.stream;
        self.propose(RouteStep::TooLarge { stream, position });
    }

    /// Proposes an error that the peer has returned on the link, as if it had come on a stream of
    /// that server.
    pub(super) fn pass_on(&self, error: &Stanza) {
        let (Some(from), Some(to)) = (&error.from, &error.to) else {
            return;
        };

        let mut packer = StanzaPacker::default();
        packer.push(error, to.domain(), None);
        let (command, raw) = packer.finish_remote(to.domain(), from.domain());
        self.links.proposals.push(command, raw);
    }

    /// Counts something that is not passed on.
    pub(super) fn dropped(&self, cause: Dropped) {
        self.links.applied.metrics().remote_dropped(cause);
    }

    /// Sorts the stanzas after `written` so that their senders take turns. Returns the number of
    /// the request.
    pub(super) fn interleave_senders(&self, written: u64) -> u64 {
        let stream = self.stream;
        self.propose(RouteStep::Turns { stream, written })
    }

    /// Gives the route up after a failure. `written` is the last position that may have reached the
    /// peer.
    pub(super) fn fail(mut self, cause: LinkFailureKind, detail: String, written: u64) {
        self.is_released = true;
        self.propose(RouteStep::Failed {
            stream: self.stream,
            cause,
            detail,
            written,
        });
    }

    fn propose(&self, step: RouteStep) -> u64 {
        let route = self.route;
        self.links
            .proposals
            .propose(&Command::Route { route, step })
    }

    async fn applied(&self, request: u64) -> Option<()> {
        let mut stream_gate = self.links.stream_gate.clone();
        tokio::select! {
            () = self.links.applied.wait_for(request) => Some(()),
            _ = stream_gate.wait_for(|now| *now == StreamGate::Shut) => None,
        }
    }
}

impl Drop for Attachment<'_> {
    fn drop(&mut self) {
        if !self.is_released {
            self.links.proposals.propose(&Command::Detach {
                session: self.route,
                stream: self.stream,
                closed: false,
            });
        }
        // A node that stops waits for its streams first, and then for their commands.
        self.links.applied.unwatch_session(self.route, &self.signal);
    }
}
