//! How sessions begin, are resumed, lose their streams, and end. What differs for clients is in
//! `clients`.

use crate::error::StanzaCondition;
use crate::jid::{BareJid, Jid};
use crate::module::Event;
use crate::modules::SessionSlots;
use crate::modules::{abuse, push, sleep};
use crate::router::{
    ApplyEvent, BindRequest, Bridge, Context, CounterBase, Level, NodeRun, Queue, Refusal, Router,
    Session, SessionId,
};

impl Router {
    pub(crate) fn bind(
        &mut self,
        newcomer: BindRequest,
        domain: &str,
        generation: u32,
        context: &mut Context,
    ) {
        // The node has checked a secret, which may have been revoked since.
        let Some(bridge) = self
            .bridges
            .get_mut(domain)
            .filter(|bridge| bridge.accepts(generation))
        else {
            context.refuse(newcomer, Refusal::NotAuthorized);
            return;
        };

        // Session ids are random, so a duplicate means that a node chose a bad one. The existing
        // session stays as it is.
        if self.sessions.contains_key(&newcomer.session) {
            context.refuse(newcomer, Refusal::Conflict);
            return;
        }

        // A shared bridge has several sessions, so they do not compete for its name.
        if bridge.is_shared() {
            return self.bind_shared(newcomer, domain, context);
        }

        let holder = bridge
            .session
            .and_then(|id| Some((id, self.sessions.get_mut(&id)?)));
        match holder {
            None => match Jid::from_normalized(domain) {
                Ok(name) => {
                    bridge.session = Some(newcomer.session);
                    self.begin_session(newcomer, name, Queue::default(), context);
                }
                Err(_) => context.refuse(newcomer, Refusal::NotAuthorized),
            },
            // No stream defends the name, so the newcomer gets it at once, with its queue.
            Some((id, session)) if session.attached.is_none() => {
                self.take_over(id, newcomer, context)
            }
            // Only one stream can wait for a name.
            Some((_, session)) if session.newcomer.is_some() => {
                context.refuse(newcomer, Refusal::Conflict);
            }
            // The holder's connection may be dead without its node knowing. So the newcomer waits
            // while the holder is probed.
            Some((id, session)) => {
                session.newcomer = Some(newcomer);
                let at = session.attached;

                // A silent node could not answer the probe.
                if at.is_some_and(|at| self.is_silent(at)) {
                    return self.lose_stream(id, context);
                }

                self.contested.insert(id);
                context.events.push(ApplyEvent::Probe(id));
            }
        }
    }

    /// Gives a newcomer the name and the queue of a detached session.
    fn take_over(&mut self, holder: SessionId, newcomer: BindRequest, context: &mut Context) {
        if let Some(old) = self.sessions.remove(&holder) {
            self.detached.remove(&holder);
            if let Some(bridge) = self.bridges.get_mut(old.name.as_str()) {
                bridge.session = Some(newcomer.session);
            }
            self.begin_session(newcomer, old.name, old.queue.hand_over(), context);
        }
    }

    /// Begins a session. The caller has already recorded it at the bridge or user.
    pub(crate) fn begin_session(
        &mut self,
        newcomer: BindRequest,
        name: Jid,
        queue: Queue,
        context: &mut Context,
    ) {
        let bridge = self.bridges.get(name.as_str());
        let limits = bridge.map(|bridge| bridge.limits).unwrap_or_default();
        let shared = bridge.is_some_and(Bridge::is_shared);
        let is_bridge = bridge.is_some();

        let session = Session {
            name: name.clone(),
            managed: newcomer.managed,
            counter_base: CounterBase::default(),
            epoch: 1,
            attached: Some(newcomer.at),
            stream: newcomer.request,
            since: context.stamp,
            accepted: 0,
            carried: queue.end(),
            queue,
            newcomer: None,
            unconfirmed: false,
            detach_seconds: 0,
            polling: None,
            slots: SessionSlots::default(),
            limits,
            shared: shared.then(Box::default),
            route: None,
        };

        self.sessions.insert(newcomer.session, session);
        if let Some(user) = name.entity() {
            self.mark_only_client(user);
        }

        context.events.push(ApplyEvent::Served(newcomer.session));
        if is_bridge {
            self.emit(Event::BridgeBound(newcomer.session), context);
        }

        // If the node run has ended meanwhile, no further command will report that.
        if !self.is_current(newcomer.at) {
            self.lose_stream(newcomer.session, context);
        }
    }

    #[expect(
        clippy::too_many_arguments,
        reason = "one call, all of it from one command"
    )]
    pub(crate) fn resume(
        &mut self,
        at: NodeRun,
        request: u64,
        id: SessionId,
        name: &str,
        generation: u32,
        h: u32,
        context: &mut Context,
    ) {
        // An anonymous user has no secret but the id of its session.
        let temporary = name.is_empty() && self.is_temporary(id);

        // The node has checked the credentials, but they may have been replaced since.
        let authorized = match self.bridges.get(name) {
            Some(bridge) => bridge.accepts(generation),
            None if name.is_empty() => true,
            None => BareJid::of(name)
                .filter(|it| it.as_str() == name)
                .and_then(|it| self.users.get(it))
                .is_some_and(|user| user.generation() == generation),
        };

        let decision = match self.sessions.get(&id) {
            _ if !authorized => Err(Refusal::NotAuthorized),
            // Only the name that owns a session may resume it, and only XEP-0198 has the counters
            // for that.
            Some(session) if (temporary || session.name.bare_str() == name) && session.managed => {
                // A session that has lost stanzas cannot go on without a gap.
                if sleep::has_overflowed(self, id) {
                    Err(Refusal::Expired {
                        h: session.handled(),
                    })
                } else {
                    session.position(h)
                }
            }
            // If the session has ended recently, the client still learns how many of its stanzas
            // were handled, so that it resends only the rest (XEP-0198, 5).
            _ => Err(BareJid::of(name)
                .and_then(|user| sleep::handled_by_ended(self, user, id))
                .map_or(Refusal::ItemNotFound, |h| Refusal::Expired { h })),
        };

        let upto = match decision {
            Ok(decided) => decided,
            Err(refusal) => {
                context.events.push(ApplyEvent::Refused {
                    session: id,
                    at,
                    request,
                    refusal,
                });
                return;
            }
        };

        // `h` confirms stanzas as an acknowledgement does. Their leases end first, because they are
        // found through the queue.
        self.end_leases(id, upto);
        let Some(session) = self.sessions.get_mut(&id) else {
            return;
        };
        let gone = session.queue.confirm(upto);

        // The new epoch voids the leader's decisions about the former stream, such as its expiry,
        // and the new attachment voids that stream's late commands.
        session.epoch += 1;
        session.attached = Some(at);
        session.stream = request;
        session.since = context.stamp;

        // All that is still queued may have been written before, so it is sent with its delay.
        session.carried = session.queue.end();

        // The resumption shows that the holder is alive, so a stream that waits for its name loses.
        if let Some(newcomer) = session.newcomer.take() {
            context.refuse(newcomer, Refusal::Conflict);
        }

        let shared = session.shared.is_some();
        self.ledger.delivered += gone.originals;
        self.release(&gone);
        self.contested.remove(&id);
        self.detached.remove(&id);
        context.events.push(ApplyEvent::Served(id));

        // The peer has just proved the present credentials, even if they are newer than the
        // session.
        abuse::confirm_password(&mut self.effects(context), id);
        if shared {
            self.forget_confirmed(id);
        }

        // The client has nothing after `upto`, so outdated presences there can go without upsetting
        // its counter.
        if self.level >= Level::DEVICES {
            self.condense(id, upto);
        }

        // Modules may have stanzas that waited for a stream, or for the space that is now free.
        self.emit_deliverable(id, context);
    }

    pub(crate) fn detach(
        &mut self,
        at: NodeRun,
        id: SessionId,
        stream: u64,
        closed: bool,
        context: &mut Context,
    ) {
        let Some(session) = self.sessions.get_mut(&id) else {
            self.withdraw(at, id);
            return;
        };
        if session.is_served_by(at, stream) {
            if closed {
                // The peer ended the session. The queue is kept for the next session of the name,
                // but this session cannot be resumed.
                session.managed = false;
            }
            self.lose_stream(id, context);
        }
    }

    /// Forgets a newcomer whose stream ended while it waited for a name.
    fn withdraw(&mut self, at: NodeRun, id: SessionId) {
        let waiting = |session: &Session| {
            session
                .newcomer
                .is_some_and(|newcomer| newcomer.session == id && newcomer.at == at)
        };
        let holder = self
            .contested
            .iter()
            .copied()
            .find(|holder| self.sessions.get(holder).is_some_and(waiting));
        if let Some(session) = holder.and_then(|holder| self.sessions.get_mut(&holder)) {
            session.newcomer = None;
        }
        if let Some(holder) = holder {
            self.contested.remove(&holder);
        }
    }

    /// Takes the stream from a session. A newcomer that waits for the name takes it over.
    pub(crate) fn lose_stream(&mut self, id: SessionId, context: &mut Context) {
        let Some(session) = self.sessions.get_mut(&id) else {
            return;
        };
        if session.route.is_some() {
            return self.detach_route(id, context);
        }
        if session.is_client() && !session.managed {
            return self.end_client(id, context);
        }

        if session.is_client() && self.level >= Level::DEVICES {
            session.carried = session.queue.end();
        }
        session.attached = None;
        session.since = context.stamp;
        session.unconfirmed = false;
        self.detached.insert(id);
        self.contested.remove(&id);
        context.events.push(ApplyEvent::Session(id));

        // If nobody can resume this session of a shared bridge, the other sessions take its queue.
        let waits = session.shared.is_none() || session.managed;
        if let Some(newcomer) = session.newcomer.take() {
            self.take_over(id, newcomer, context);
        } else if !waits {
            self.hand_over(id, context);
        } else {
            sleep::on_detached(&mut self.effects(context), id);
            push::on_detached(&mut self.effects(context), id);
        }
    }

    pub(crate) fn detach_node(&mut self, at: NodeRun, context: &mut Context) {
        self.forget_receivers(|it| it == at);
        self.emit(Event::NodeLost(at.node), context);

        let waiting: Vec<SessionId> = self.contested.iter().copied().collect();
        for id in waiting {
            let newcomer = self.sessions.get(&id).and_then(|session| session.newcomer);
            if let Some(newcomer) = newcomer.filter(|newcomer| newcomer.at == at) {
                self.withdraw(at, newcomer.session);
            }
        }

        self.lose_streams(at, |_| true, context);
    }

    /// Takes the streams from the chosen sessions of a node.
    pub(super) fn lose_streams(
        &mut self,
        at: NodeRun,
        is_chosen: fn(&Session) -> bool,
        context: &mut Context,
    ) {
        let mut gone: Vec<(bool, SessionId)> = self
            .sessions
            .iter()
            .filter(|(_, session)| session.attached == Some(at) && is_chosen(session))
            .map(|(id, session)| (session.shared.is_some() && !session.managed, *id))
            .collect();
        // Sessions that hand over their queues come last, so that the queues go to sessions that
        // remain.
        gone.sort_unstable();
        for (_, id) in gone {
            self.lose_stream(id, context);
        }
    }

    /// Ends the session of a bridge. Each stanza that waits in the queue is answered by an error.
    pub(crate) fn end_session(
        &mut self,
        id: SessionId,
        condition: StanzaCondition,
        context: &mut Context,
    ) {
        let Some(mut session) = self.sessions.remove(&id) else {
            return;
        };
        self.detached.remove(&id);
        self.contested.remove(&id);
        if let Some(newcomer) = session.newcomer {
            context.refuse(newcomer, Refusal::NotAuthorized);
        }
        self.remove_from_bridge(id, &session);

        self.queued_bytes -= session.queue.cost();
        context.events.push(ApplyEvent::Session(id));
        for item in session.queue.take() {
            self.bounce_queued(&item, condition, context);
        }

        let domain = session.name.as_str();
        if self
            .bridges
            .get(domain)
            .is_none_or(|bridge| bridge.session.is_none())
        {
            self.emit(Event::BridgeGone(domain), context);
        }
    }
}
