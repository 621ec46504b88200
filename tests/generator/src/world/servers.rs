//! Other servers, the links to them, and the checks of what crosses the border.

use xmpp_core::framer::Limits;
use xmpp_core::jid::Jid;
use xmpp_core::modules::federation::{self, Access};
use xmpp_core::modules::invitations;
use xmpp_core::ns;
use xmpp_core::router::{Command, LinkFailureKind, RouteStep, SessionId, StanzaPacker, ping_id};
use xmpp_core::stanza::{Kind, Stanza};

use super::World;
use crate::choices::Choices;
use crate::transports;

/// Whether an actor or a JID belongs to one of the other servers of the grammar.
pub(super) fn is_remote(jid: &str) -> bool {
    let bare = jid.split('/').next().unwrap_or_default();
    bare.ends_with("away.test") || bare.ends_with("yonder.test")
}

impl World {
    /// Receives a stanza of a remote actor, sometimes on the stream of another pair.
    pub(super) fn receive_from(&mut self, actor: &str, text: &str, choices: &mut Choices<'_>) {
        let from = Jid::parse(actor).expect(actor);
        let Some(mut stanza) = read(text) else {
            return;
        };
        if stanza.to.is_none() && stanza.to_error.is_none() {
            stanza.to = Jid::parse("ann@a.test").ok();
        }
        stanza.from = Some(from);
        match choices.one_in(32) {
            true => self.submit_remote(Some(("a.test", "yonder.test")), stanza),
            false => self.submit_remote(None, stanza),
        }
    }

    /// Receives a stanza that has both addresses.
    pub(super) fn receive_answer(&mut self, text: &str) {
        self.submit_remote(None, read(text).expect(text));
    }

    /// Prepares a stanza like an incoming stream, but leaves the checks of its addresses and of the
    /// policy to `apply`.
    fn submit_remote(&mut self, pair: Option<(&str, &str)>, mut stanza: Stanza) {
        let reject = stanza.reject();
        let invalid = stanza.normalise_for_rooms(
            |it| self.router.room_service_at(it).is_some(),
            |it| self.router.is_domain_taken(it),
        );
        stanza.remove_forgeries(|it| self.router.is_local(it));
        invitations::hide_tokens(&self.router, &mut stanza);
        let _ = (self.router.audience(&stanza), self.router.fan_out(&stanza));
        let Some((from, to)) = stanza.from.clone().zip(stanza.to.clone()) else {
            return;
        };
        let own = (to.domain(), from.domain());
        let (local, remote) = pair.unwrap_or(own);
        let is_iq = stanza.kind == Kind::Iq;
        let may_enter = (local, remote) == own
            && match federation::access(&self.router, local, remote) {
                Access::Closed => false,
                Access::Push => is_iq && !stanza.answerable && from.local().is_none(),
                Access::Full => true,
            };
        // Nothing leaves in the name of a guest, not even an error.
        let user = self.router.user(to.bare_str());
        let is_for_guest = user.is_some_and(|it| it.is_temporary());
        let mut packer = StanzaPacker::default();
        packer.push(&stanza, local, reject.or_else(|| invalid.err()));
        let traces = |world: &Self| {
            let router = &world.router;
            let ledger = router.ledger();
            let queued = router.queued_bytes();
            (
                queued,
                world.state_bytes(),
                ledger.delivered,
                ledger.replies,
            )
        };
        let before = traces(self);
        self.apply(&<[_; 2]>::from(packer.finish_remote(local, remote)));
        assert!(
            may_enter || traces(self) == before,
            "a stanza from {from} to {to} enters against the policy"
        );
        if may_enter && is_iq && stanza.answerable && !is_for_guest {
            self.expect_answer(SessionId::of_route(local, remote), &stanza);
        }
    }

    /// Checks that each stanza on a route belongs to its pair, and that the policy allows it.
    pub(super) fn check_routes(&self) {
        for (_, session, route) in self.router.routes() {
            let (local, remote) = (route.local.as_str(), session.name.as_str());
            let access = federation::access(&self.router, local, remote);
            let is_closing = federation::is_closing(&self.router, local, remote);
            assert!(
                access != Access::Closed || is_closing,
                "a route from {local} to {remote}"
            );
            for item in session.queue.after(0) {
                let text = String::from_utf8_lossy(&item.stanza.bytes);
                let [from, to] = [item.stanza.from(), item.to()]
                    .map(|it| Jid::parse(&it.unwrap_or_default()).expect(&text));
                assert_eq!((from.domain(), to.domain()), (local, remote), "{text}");
                let is_push =
                    item.stanza.kind == Kind::Iq && item.stanza.answerable && to.local().is_none();
                assert!(
                    match access {
                        Access::Full => true,
                        Access::Push => is_push,
                        Access::Closed => item.stanza.is_self_presence(),
                    },
                    "a stanza leaves against the policy: {text}"
                );
            }
        }
    }

    /// Gives a route a link unless it has one, and returns its stream.
    pub(super) fn connect(&mut self, route: SessionId) -> u64 {
        let session = self.router.session(route).expect("a route");
        let (epoch, stream) = (session.epoch, session.stream);
        if session.attached.is_some() {
            return stream;
        }
        self.step(route, RouteStep::Claim { epoch });
        let stream = self.index;
        self.step(route, RouteStep::Established { stream });
        stream
    }

    /// Confirms the queue of a route by XEP-0198 or by a ping, and perhaps closes the link.
    pub(super) fn confirm_route(&mut self, session: SessionId, choices: &mut Choices<'_>) {
        let stream = self.connect(session);
        let found = self.router.session(session).expect("a route");
        let upto = found.queue.end();
        if choices.one_in(4) {
            let (local, remote) = (&found.route().expect("a route").local, &found.name);
            let id = ping_id(found.epoch, upto);
            let answer = format!("<iq type='result' from='{remote}' to='{local}' id='{id}'/>");
            self.receive_answer(&answer);
        } else {
            self.propose(Command::Acknowledge {
                session,
                stream,
                upto,
            });
        }
        if choices.one_in(4) {
            self.propose(Command::Detach {
                session,
                stream,
                closed: true,
            });
        }
    }

    /// Changes the links: `down`, `up`, `fail`, `too_large`, `turns`, `greet` or `trial`.
    pub(super) fn link(&mut self, what: &str, choices: &mut Choices<'_>) {
        let (local, remote) = ("a.test", "away.test");
        match what {
            "up" => self.links_are_down = false,
            "down" => {
                // The answers may now be dropped.
                self.requests.clear();
                self.links_are_down = true;
            }
            "greet" => {
                let empty = StanzaPacker::default().finish_remote(local, remote);
                self.apply(&<[_; 2]>::from(empty));
            }
            "trial" => {
                let route = SessionId::of_route(local, remote);
                let (local, remote) = (local.to_owned(), remote.to_owned());
                self.step(route, RouteStep::Trial { local, remote });
            }
            _ => self.report(what, choices),
        }
    }

    /// Lets the link of a route with a queue fail, refuse the first stanza, or sort the queue.
    fn report(&mut self, what: &str, choices: &mut Choices<'_>) {
        let waiting = self.router.routes().filter(|it| !it.1.queue.is_empty());
        let waiting: Vec<_> = waiting
            .map(|(id, it, _)| (id, it.queue.confirmed(), it.queue.len()))
            .collect();
        let Some(&(route, confirmed, queued)) = waiting.get(choices.below(waiting.len())) else {
            return;
        };
        let stream = self.connect(route);
        let step = match what {
            "too_large" => RouteStep::TooLarge {
                stream,
                position: confirmed + 1,
            },
            "turns" => RouteStep::Turns {
                stream,
                written: confirmed + choices.below(queued + 1) as u64,
            },
            _ => RouteStep::Failed {
                stream,
                cause: *choices.pick(&LinkFailureKind::ALL),
                detail: "ä".repeat(choices.below(2) * 150),
                written: confirmed + choices.below(queued + 1) as u64,
            },
        };
        self.history.push(format!("{step:?}"));
        self.step(route, step);
    }

    fn step(&mut self, route: SessionId, step: RouteStep) {
        self.propose(Command::Route { route, step });
    }
}

fn read(text: &str) -> Option<Stanza> {
    let element = transports::read(text, Limits::NONE).expect(text);
    Stanza::parse(&element, None, ns::CLIENT, "a.test").ok()?
}
