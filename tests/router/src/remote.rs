//! Lets a test act as other servers, and as the nodes that have links to them.

use super::*;
use xmpp_core::modules::federation::{self, Change, Mode};

/// A remote domain.
pub(super) const REMOTE: &str = "remote.test";

impl Harness {
    /// Raises the level, and opens [`DOMAIN`] to all other servers.
    pub(super) fn federate(&mut self) {
        self.raise();
        self.change_federation(vec![Change::Mode(DOMAIN.to_owned(), Mode::Open)]);
    }

    /// Changes the settings, which must succeed.
    pub(super) fn change_federation(&mut self, changes: Vec<Change>) {
        assert_eq!(self.try_federation(changes), Ok(()));
    }

    pub(super) fn try_federation(&mut self, changes: Vec<Change>) -> Result<(), ConfigureError> {
        // A bridge or a service follows the first domain, so the two routers could differ.
        self.twins = None;
        self.propose(1, &federation::Command(changes).into());
        let decided = self.events.iter().rev().find_map(|event| match event {
            ApplyEvent::Configured { result, .. } => Some(*result),
            _ => None,
        });
        decided.expect("a decision")
    }

    /// Receives stanzas, each on a stream of the pair that its addresses name.
    pub(super) fn receive(&mut self, texts: &[&str]) {
        for text in texts {
            let stanza = stanza(text);
            let domain = |jid: &Option<Jid>| jid.as_ref().expect("an address").domain().to_owned();
            self.receive_on(1, (&domain(&stanza.to), &domain(&stanza.from)), &[text]);
        }
    }

    /// Receives stanzas at a node, on a stream of this local and remote domain.
    pub(super) fn receive_on(&mut self, node: u64, (local, remote): (&str, &str), texts: &[&str]) {
        let mut packer = StanzaPacker::default();
        for text in texts {
            let stanza = stanza(text);
            packer.push(&stanza, local, stanza.reject());
        }
        self.push(node, &packer.finish_remote(local, remote).into());
    }

    /// The session of a route.
    pub(super) fn route(&self, local: &str, remote: &str) -> Option<&Session> {
        self.router.session(SessionId::of_route(local, remote))
    }

    /// The queue of a route as a link would write it; empty if there is no route.
    pub(super) fn routed(&self, local: &str, remote: &str) -> Vec<String> {
        let items = self.route(local, remote).into_iter();
        let written = |item: &Item| {
            let mut out = bytes::BytesMut::new();
            let to = item.recipient().map(Jid::as_str);
            item.stanza.write_delivery(&mut out, to, &[]);
            String::from_utf8(out.to_vec()).expect("UTF-8")
        };
        items
            .flat_map(|it| it.queue.after(0))
            .map(written)
            .collect()
    }

    /// Returns the queue of a route. The remote server confirms all of it on a link that then ends.
    pub(super) fn take_routed(&mut self, local: &str, remote: &str) -> Vec<String> {
        let texts = self.routed(local, remote);
        if !texts.is_empty() {
            let session = SessionId::of_route(local, remote);
            let stream = self.claim_route(1, session);
            self.step_route(1, session, RouteStep::Established { stream });
            let (upto, closed) = (u64::MAX, true);
            let acknowledge = Command::Acknowledge {
                session,
                stream,
                upto,
            };
            self.propose(1, &acknowledge);
            let detach = Command::Detach {
                session,
                stream,
                closed,
            };
            self.propose(1, &detach);
        }
        texts
    }

    /// Makes a route give up. Something must wait in its queue.
    pub(super) fn give_up(&mut self, local: &str, remote: &str) {
        assert!(!self.routed(local, remote).is_empty(), "nothing waits");
        let route = SessionId::of_route(local, remote);
        self.fail_route(1, route, LinkFailureKind::Certificate, 0);
    }

    /// A node claims a route. Returns the stream.
    pub(super) fn claim_route(&mut self, node: u64, route: SessionId) -> u64 {
        let epoch = self.router.session(route).expect("a route").epoch;
        self.step_route(node, route, RouteStep::Claim { epoch })
    }

    /// A node claims a route, and fails after it has written so many stanzas.
    pub(super) fn fail_route(
        &mut self,
        node: u64,
        route: SessionId,
        cause: LinkFailureKind,
        count: u64,
    ) {
        let stream = self.claim_route(node, route);
        let queue = &self.router.session(route).expect("a route").queue;
        let failed = RouteStep::Failed {
            stream,
            cause,
            detail: String::new(),
            written: queue.confirmed() + count,
        };
        self.step_route(node, route, failed);
    }

    pub(super) fn step_route(&mut self, node: u64, route: SessionId, step: RouteStep) -> u64 {
        self.propose(node, &Command::Route { route, step })
    }
}
