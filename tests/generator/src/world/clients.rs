//! Clients and a bridge, and what their connections do before and after the log.

use bytes::BytesMut;
use xmpp_core::framer::Limits;
use xmpp_core::jid::Jid;
use xmpp_core::local_query::Step;
use xmpp_core::modules::password;
use xmpp_core::modules::store::{Completion, Deferred, Failure};
use xmpp_core::ns;
use xmpp_core::router::{AnonymousClaims, Command, OnConflict, Session, SessionId, StanzaPacker};
use xmpp_core::stanza::{Kind, RoutedStanza, Stanza};

use super::World;
use super::servers::is_remote;
use crate::choices::Choices;
use crate::mutation::mutate;
use crate::{GRAMMAR, transports};

impl World {
    /// The session of an actor, who logs in if necessary; `None` if that is refused.
    pub(super) fn session(&mut self, actor: &str) -> Option<SessionId> {
        let known = self.clients.get(actor).copied();
        match known.and_then(|it| self.router.session(it)) {
            Some(session) if session.attached.is_some() => return known,
            Some(_) => self.expire_sessions(),
            None => {}
        }
        let session = SessionId(self.index.into());
        let (username, resource) = actor.split_once('/').unwrap_or((actor, "r"));
        self.propose(match self.router.user(username) {
            _ if actor == "bridge" => Command::Bind {
                session,
                domain: "bridge.a.test",
                generation: 1,
                managed: true,
            },
            _ if actor.starts_with("guest") => Command::BindTemporary {
                session,
                username,
                claims: AnonymousClaims::default(),
                max: 100,
                max_per_origin: 100,
            },
            user => Command::BindResource {
                session,
                username,
                generation: user?.generation(),
                resource,
                on_conflict: OnConflict::Replace,
                max: 10,
            },
        });
        self.clients.insert(actor.to_owned(), session);
        self.router.session(session).map(|_| session)
    }

    /// Ends the sessions that have no stream.
    pub(super) fn expire_sessions(&mut self) {
        for (session, epoch) in Vec::from_iter(self.router.detached()) {
            self.propose(Command::Expire { session, epoch });
        }
    }

    /// Sends a stanza of the grammar, perhaps with mutations.
    pub(super) fn send(&mut self, actor: &str, template: &str, choices: &mut Choices<'_>) {
        let session = self.session(actor);
        if session.is_none() && !is_remote(actor) {
            self.refusals += 1;
            return;
        }
        let nick = actor.split(['@', '/']).next().unwrap_or(actor);
        let mut text = template
            .replace("%id", &format!("i{}", self.index))
            .replace("%nick", nick);
        for _ in 0..*choices.pick(&[0, 0, 0, 1, 1, 2]) {
            text = mutate(&text, choices, &|it| {
                transports::read(it, self.limits).is_ok()
            });
        }
        self.skips = choices.one_in(64);
        let note = if self.skips { " (skipped)" } else { "" };
        self.history.push(format!("{actor}{note} {text}"));
        match session {
            Some(session) => self.submit(session, &text),
            None => self.receive_from(actor, &text, choices),
        }
        self.skips = false;
    }

    /// Prepares a stanza like `stream::client` and `connection::bound`, and applies it.
    fn submit(&mut self, id: SessionId, text: &str) {
        let element = transports::read(text, Limits::NONE).expect(text);
        let Some(session) = self.router.session(id) else {
            return;
        };
        let (name, stream, is_client) = (session.name.clone(), session.stream, session.is_client());
        let Ok(Some(mut stanza)) = Stanza::parse(&element, None, ns::CLIENT, name.domain()) else {
            return;
        };
        if stanza.to.is_none() && stanza.to_error.is_none() {
            if !is_client {
                return;
            }
            stanza.to = (stanza.kind != Kind::Presence).then(|| name.bare());
        }
        if is_client
            || stanza
                .from
                .as_ref()
                .is_none_or(|it| it.domain() != name.domain())
        {
            stanza.from = Some(name.clone());
        }
        let is_own = |it: &str| self.router.is_domain_taken(it);
        stanza.read_foreign_recipient(is_own);
        let mut reject = stanza.reject();
        let mut password = None;
        if is_client {
            reject = reject.or_else(|| stanza.normalise_contacts(is_own).err());
            password = stanza.take_password(&name, || self.index.to_string());
        } else {
            let invalid = stanza.normalise_privileged(|it| self.router.is_local(it), is_own);
            reject = reject.or_else(|| invalid.err());
        }
        let invalid =
            stanza.normalise_for_rooms(|it| self.router.room_service_at(it).is_some(), is_own);
        reject = reject.or_else(|| invalid.err());
        stanza.remove_stanza_ids(|it| self.router.is_local(it));
        if reject.is_none() {
            stanza.fill_in_relays("a.test", |_| Vec::new());
            if let Some(mut query) = self.router.local_query(&name, &stanza) {
                let mut rows = None;
                stanza.replace_payload(loop {
                    match query.step(&self.router, rows.take()) {
                        Step::Done(answer) => break answer,
                        Step::Continue => {}
                        Step::Read(..) => rows = Some(Err(Failure::NotFound)),
                    }
                });
            }
        }
        // A node calls these for each stanza, so they must not panic either.
        let _ = (self.router.audience(&stanza), self.router.fan_out(&stanza));
        if stanza.kind == Kind::Iq && stanza.answerable {
            self.expect_answer(id, &stanza);
        }
        let otherwise = if stanza.to_error.is_some() {
            ""
        } else {
            name.domain()
        };
        let mut packer = StanzaPacker::default();
        packer.push(
            &stanza,
            stanza.to.as_ref().map_or(otherwise, Jid::domain),
            reject,
        );
        self.apply(&<[_; 2]>::from(packer.finish(id, stream)));
        if let Some((ticket, _)) = password {
            self.propose(password::Command::Set {
                session: id,
                ticket,
                sealed: vec![2],
            });
        }
    }

    pub(super) fn expect_answer(&mut self, sender: SessionId, request: &Stanza) {
        if !self.links_are_down {
            let id = request.id().unwrap_or_default().into_owned();
            self.requests.push((sender, id));
        }
    }

    /// Lets all sessions read, answer and confirm their queues.
    pub(super) fn deliver(&mut self, choices: &mut Choices<'_>) {
        for round in 0.. {
            assert!(round < 1000, "stanzas go round in a loop");
            let reads = |it: &Session| match it.route() {
                Some(_) => !self.links_are_down,
                None => it.attached.is_some(),
            };
            let Some((id, session)) = self
                .router
                .sessions()
                .find(|it| reads(it.1) && !it.1.queue.is_empty())
            else {
                return;
            };
            let (stream, upto) = (session.stream, session.queue.end());
            let items = session.queue.after(session.queue.confirmed());
            let written: Vec<_> = items
                .map(|it| {
                    let (stanza, mut out) = (self.completed(&it.stanza), BytesMut::new());
                    let to = it.recipient().map(Jid::as_str);
                    let to = to.or_else(|| session.address_for(&stanza));
                    stanza.write_delivery(&mut out, to, b"");
                    (stanza, out)
                })
                .collect();
            if self.router.is_route(id) {
                self.confirm_route(id, choices);
            } else {
                self.propose(Command::Acknowledge {
                    session: id,
                    stream,
                    upto,
                });
            }
            for (stanza, bytes) in written {
                let text = str::from_utf8(&bytes).expect("output is UTF-8");
                transports::check(text);
                self.learn(text);
                self.receive(id, &stanza, choices);
            }
        }
    }

    /// The stanza that a node delivers for a queued one.
    fn completed(&self, stanza: &RoutedStanza) -> RoutedStanza {
        let Some(item) = Deferred::of(stanza) else {
            return stanza.clone();
        };
        let mut completion = item.complete(&self.router, None);
        if let Completion::Needs(query) = &completion {
            completion = item.complete(&self.router, Some((query, &self.store.query(query))));
        }
        match completion {
            Completion::Ready(stanza) | Completion::Failed(stanza) => stanza,
            Completion::Needs(query) => panic!("a reply needs a second query: {query:?}"),
        }
    }

    fn receive(&mut self, session: SessionId, stanza: &RoutedStanza, choices: &mut Choices<'_>) {
        self.refusals += u64::from(stanza.stanza_type().as_deref() == Some("error"));
        if stanza.kind != Kind::Iq {
            return;
        }
        match stanza.result_reply(&GRAMMAR.generate("answer", choices)) {
            Some(result) if self.router.is_route(session) => {
                self.receive_answer(&String::from_utf8_lossy(&result.bytes));
            }
            Some(result) => self.submit(session, &String::from_utf8_lossy(&result.bytes)),
            None => {
                let request = (session, stanza.id().unwrap_or_default().into_owned());
                if let Some(at) = self.requests.iter().position(|it| *it == request) {
                    self.requests.remove(at);
                }
            }
        }
    }

    fn learn(&mut self, output: &str) {
        let is_plain = |it: char| it.is_ascii_alphanumeric() || it == '-';
        if let Some((_, rest)) = output.split_once("<stanza-id xmlns='urn:xmpp:sid:0' id='") {
            self.learned.insert(
                "%seen",
                rest.chars().take_while(|it| is_plain(*it)).collect(),
            );
        }
        if let Some(at) = output.find("guest2@meet.test/") {
            self.learned.insert(
                "%guest",
                output[at..]
                    .chars()
                    .take_while(|it| is_plain(*it) || "@./".contains(*it))
                    .collect(),
            );
        }
        if let Some((before, _)) = output.split_once("@breakout.") {
            self.learned.insert(
                "%breakout",
                before[before.trim_end_matches(is_plain).len()..].to_owned(),
            );
        }
    }
}
