//! Applies log entries: changes the state, and reports the events for streams.

use bytes::Bytes;

use super::entry::command::next_command;
use super::entry::open_batch;
use super::entry::packing::next_stanza;
use super::sessions::clients::ResourceRequest;
use super::shares::Cause;
use super::{
    Added, BindRequest, ChunkHeader, Command, ConfigureError, CounterBase, Deletion, Item,
    Malformed, NodeRecord, NodeRun, Observer, Router, Session, SessionId, Step, Traffic,
    Unreadable, legacy,
};
use crate::error::StanzaCondition;
use crate::jid::Jid;
use crate::module::{Event, Listed as _, Outcome};
use crate::modules::retraction::Retractions;
use crate::stanza::{Kind, RoutedStanza};

/// How many removed nodes are remembered; the oldest is forgotten first.
const MAX_REMOVED_NODES: usize = 256;

/// Why a stream got no session.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Refusal {
    /// The bridge, the user or the secret that was proved does not exist any more.
    NotAuthorized,
    /// Another stream serves the name, and its peer answered.
    Conflict,
    /// The user has as many resources as a user may have.
    TooManyResources,
    /// There are as many anonymous users as there may be, in all or from one address.
    TooManyUsers,
    /// The session to resume does not exist (XEP-0198, 5).
    ItemNotFound,
    /// The session of a client has ended, and its count of handled stanzas is still known
    /// (XEP-0198, 5).
    Expired {
        /// The count of handled stanzas.
        h: u32,
    },
    /// The peer claims to have handled more stanzas than it was sent (XEP-0198, 4).
    HandledTooHigh {
        /// The count that the peer claims.
        h: u32,
        /// Stanzas that were sent to it, modulo 2^32.
        sent: u32,
    },
}

/// A change that concerns a stream, or a decision that a node waits for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ApplyEvent {
    /// Something changed for the stream of this session: its queue, the number of stanzas accepted
    /// from it, or whether the stream still serves the session.
    Session(SessionId),
    /// Messages of this client were accepted. Any other change for its stream has its own event.
    Accepted(SessionId),
    /// A stream of some node serves this session from now on.
    Served(SessionId),
    /// The request of a stream to bind or resume a session was refused.
    Refused {
        /// The session that the stream asked for.
        session: SessionId,
        /// The node to which the peer is connected.
        at: NodeRun,
        /// The number of the request at that node.
        request: u64,
        /// The reason.
        refusal: Refusal,
    },
    /// Another stream wants the name of this session. The stream of the session must show that its
    /// peer is alive.
    Probe(SessionId),
    /// A route may need a node that opens a link, or may need it earlier than before.
    RouteWaits,
    /// The settings of federation, or the local domains to which they apply, have changed.
    FederationChanged,
    /// A change of configuration was decided.
    Configured {
        /// The node that proposed the change.
        at: NodeRun,
        /// The number of its request.
        request: u64,
        /// The decision.
        result: Result<(), ConfigureError>,
    },
}

/// What routing needs to know of the client whose stanzas are being accepted.
pub(super) struct SendingClient {
    id: SessionId,
    pub(super) name: Jid,
    pub(super) is_only_client: bool,
    /// Whether one of its last messages was refused.
    pub(super) has_refusals: bool,
}

/// The position of the current stanza in the log, and the events that the entry has caused.
pub(crate) struct Context {
    pub(super) index: u64,
    pub(super) offset: u32,
    pub(super) stamp: u64,
    /// Whether the stanzas being routed come from a shared bridge, whose requests are remembered.
    pub(super) from_shared: bool,
    /// Cleared when any client ends. No stanza begins or renames a client's session.
    pub(super) sending: Option<SendingClient>,
    /// See [`Effects::add_work`](super::Effects::add_work).
    pub(super) work: usize,
    pub(super) traffic: Traffic,
    pub(super) cause: Cause,
    pub(super) deletions: Vec<Deletion>,
    pub(super) events: Vec<ApplyEvent>,
}

impl Context {
    pub(super) fn new(index: u64, stamp: u64, events: Vec<ApplyEvent>) -> Self {
        Self {
            index,
            offset: 0,
            stamp,
            from_shared: false,
            sending: None,
            work: 0,
            traffic: Traffic::default(),
            cause: Cause::default(),
            deletions: Vec::new(),
            events,
        }
    }

    /// The sending client, if it has this session.
    pub(super) fn sending_client(&self, id: SessionId) -> Option<&SendingClient> {
        self.sending.as_ref().filter(|it| it.id == id)
    }

    /// Tells the stream of a newcomer why it gets no session.
    pub(crate) fn refuse(&mut self, newcomer: BindRequest, refusal: Refusal) {
        let BindRequest {
            session,
            at,
            request,
            ..
        } = newcomer;
        self.events.push(ApplyEvent::Refused {
            session,
            at,
            request,
            refusal,
        });
    }

    /// A queue item for a stanza, with the current position in the log.
    pub(crate) fn item(&self, stanza: RoutedStanza, original: bool) -> Item {
        Item::new(stanza, (self.index, self.offset), self.stamp, original)
    }
}

impl Router {
    /// Applies one log entry.
    ///
    /// # Errors
    /// [`Unreadable`] if this build cannot read the entry. The state then differs from that of the
    /// cluster, and the node must stop.
    pub fn apply(
        &mut self,
        index: u64,
        batch: &Bytes,
        events: &mut Vec<ApplyEvent>,
    ) -> Result<(), Unreadable> {
        self.apply_observed(index, batch, events, &mut ())
    }

    /// Like [`Self::apply`], and tells an observer of each step.
    ///
    /// # Errors
    /// As [`Self::apply`].
    pub fn apply_observed(
        &mut self,
        index: u64,
        batch: &Bytes,
        events: &mut Vec<ApplyEvent>,
        observer: &mut dyn Observer,
    ) -> Result<(), Unreadable> {
        let (stamp, chunks) = open_batch(batch)?;
        let mut context = Context::new(index, stamp, std::mem::take(events));
        let applied = self.apply_chunks(batch, chunks, &mut context, observer);
        *events = context.events;
        applied
    }

    fn apply_chunks(
        &mut self,
        batch: &Bytes,
        mut chunks: &[u8],
        context: &mut Context,
        observer: &mut dyn Observer,
    ) -> Result<(), Unreadable> {
        while !chunks.is_empty() {
            let (header, mut commands, rest) = ChunkHeader::split(chunks)?;
            chunks = rest;
            let at = NodeRun {
                node: header.node,
                run: header.run,
            };

            // A run that has ended has lost its sessions, so its late commands must have no effect.
            let Some(last_applied) = self.last_request_of(at, context, observer) else {
                continue;
            };

            // After a change of leader, nodes send commands again that were applied already. A gap
            // means that earlier commands were lost and will be sent again first.
            let last = header.last();
            if header.first > last_applied.saturating_add(1) || last <= last_applied {
                continue;
            }

            // Any new request shows that the node is back.
            self.set_silent(at, false);
            for request in header.first..=last {
                let before = commands.len();
                let (command, raw) = next_command(&mut commands)?;
                // A skipped command is decoded too, because only that shows where the next begins.
                // An earlier `ForgetNode` in this chunk may have ended the run.
                if request <= last_applied || !self.is_current(at) {
                    continue;
                }

                let command = self.unfenced(at, command)?;
                context.traffic = Traffic {
                    read_bytes: (before - commands.len()) as u64,
                    ..Traffic::default()
                };

                // The observer skips a step that has made `apply` fail. A node would propose some
                // of these commands again, so their modules name a fallback.
                if observer.begin(self, Step::Command(&command, at, self.subject_of(&command))) {
                    self.command(at, request, &command, (batch, raw), context, observer)?;
                } else if let Command::Module(skipped) = &command
                    && let Some(fallback) = skipped.fallback()
                    && observer.begin(
                        self,
                        Step::Command(&fallback, at, self.subject_of(&fallback)),
                    )
                {
                    self.command(at, request, &fallback, (batch, raw), context, observer)?;
                }
                while let Some(deletion) = context.deletions.pop() {
                    observer.deleted(at, &deletion);
                }
                observer.end(self, context.traffic);
            }

            if !commands.is_empty() {
                return Err(Malformed("chunk has trailing bytes").into());
            }

            // Skipped commands count as applied, or their node would resend them for ever.
            if self.is_current(at)
                && let Some(node) = self.nodes.get_mut(&at.node)
            {
                node.last_request = last;
            }
        }
        Ok(())
    }

    /// The number of the last request accepted from a node; `None` for a run that has ended. The
    /// first request of a new run ends the run before, and detaches its sessions.
    fn last_request_of(
        &mut self,
        at: NodeRun,
        context: &mut Context,
        observer: &mut dyn Observer,
    ) -> Option<u64> {
        match self.nodes.get(&at.node) {
            None if self.is_removed(at) => None,
            Some(node) if node.run > at.run => None,
            Some(node) if node.run == at.run => Some(node.last_request),
            old => {
                if let Some(old) = old
                    && observer.begin(self, Step::Restart)
                {
                    self.detach_node(
                        NodeRun {
                            node: at.node,
                            run: old.run,
                        },
                        context,
                    );
                }
                self.nodes.insert(
                    at.node,
                    NodeRecord {
                        run: at.run,
                        last_request: 0,
                        is_silent: Added::default(),
                        fence: Added::default(),
                    },
                );
                Some(0)
            }
        }
    }

    /// Executes one command. `stanzas` is the batch, and the part of it that follows the command.
    fn command(
        &mut self,
        at: NodeRun,
        request: u64,
        command: &Command<'_>,
        stanzas: (&Bytes, &[u8]),
        context: &mut Context,
        observer: &mut dyn Observer,
    ) -> Result<(), Malformed> {
        context.work = 0;
        let configured = |result, context: &mut Context| {
            context.events.push(ApplyEvent::Configured {
                at,
                request,
                result,
            });
        };

        if let Err(error) = self.check_level(command) {
            configured(Err(error), context);
            return Ok(());
        }

        let names = command.may_change_names().then(|| self.local_names());
        match *command {
            Command::Remote {
                local,
                remote,
                count,
                ..
            } => self.receive((local, remote), (at, count), stanzas, context, observer)?,
            Command::Route { route, ref step } => {
                self.route_step(route, (at, request), step, context)
            }
            Command::Stanzas {
                session,
                stream,
                count,
                ..
            } => self.accept(session, (at, stream), count, stanzas, context, observer)?,

            Command::Bind {
                session,
                domain,
                generation,
                managed,
            } => {
                self.bind(
                    BindRequest {
                        session,
                        at,
                        request,
                        managed,
                    },
                    domain,
                    generation,
                    context,
                );
            }
            Command::Resume {
                session,
                name,
                generation,
                h,
            } => self.resume(at, request, session, name, generation, h, context),
            Command::BindResource {
                session,
                username,
                generation,
                resource,
                on_conflict,
                max,
            } => {
                let newcomer = BindRequest {
                    session,
                    at,
                    request,
                    managed: false,
                };
                let wanted = ResourceRequest {
                    username,
                    generation,
                    resource,
                    on_conflict,
                    max,
                };
                self.bind_resource(newcomer, wanted, context);
            }
            Command::BindTemporary {
                session,
                username,
                claims,
                max,
                max_per_origin,
            } => {
                let newcomer = BindRequest {
                    session,
                    at,
                    request,
                    managed: false,
                };
                let max = (max, max_per_origin);
                self.bind_temporary(newcomer, username, claims, max, context);
            }
            Command::Enable {
                session,
                stream,
                written,
            } => {
                if let Some(found) = self.served(session, at, stream) {
                    found.managed = true;
                    found.counter_base = CounterBase {
                        accepted: found.accepted,
                        written: written.min(found.queue.end()),
                    };
                    context.events.push(ApplyEvent::Session(session));
                }
            }
            Command::Detach {
                session,
                stream,
                closed,
            } => self.detach(at, session, stream, closed, context),
            Command::Acknowledge {
                session,
                stream,
                upto,
            } => self.acknowledge(session, (at, stream), upto, context),
            Command::Unconfirmed {
                session,
                stream,
                on,
            } => {
                if let Some(found) = self.served(session, at, stream) {
                    found.unconfirmed = on;
                }
            }
            Command::Keep { session, stream } => {
                if let Some(found) = self.served(session, at, stream) {
                    if let Some(newcomer) = found.newcomer.take() {
                        context.refuse(newcomer, Refusal::Conflict);
                    }
                    self.contested.remove(&session);
                }
            }
            Command::Evict {
                session,
                epoch,
                newcomer,
            } => {
                let waits = |found: &Session| {
                    found.epoch == epoch
                        && found
                            .newcomer
                            .is_some_and(|waiting| waiting.session == newcomer)
                };
                if self.sessions.get(&session).is_some_and(waits) {
                    self.lose_stream(session, context);
                }
            }
            Command::Expire { session, epoch } => {
                if self.detached.contains(&session) && self.has_epoch(session, epoch) {
                    if self.sessions.get(&session).is_some_and(Session::is_client) {
                        self.end_client(session, context);
                    } else if !self.hand_over(session, context) {
                        self.end_session(session, StanzaCondition::RemoteServerTimeout, context);
                    }
                }
            }
            Command::DetachTimeout {
                session,
                stream,
                seconds,
            } => {
                if let Some(found) = self.served(session, at, stream) {
                    found.detach_seconds = seconds;
                }
            }
            Command::Condense {
                session,
                stream,
                written,
            } => {
                if self.served(session, at, stream).is_some() {
                    self.condense(session, written);
                    context.events.push(ApplyEvent::Session(session));
                }
            }

            // `apply_chunks` has already recorded the run.
            Command::NodeUp => {}
            Command::NodeDown { node, run } => {
                self.fence_off(NodeRun { node, run });
                self.detach_node(NodeRun { node, run }, context);
            }
            Command::NodeSilent { node, run } => {
                self.fence_off(NodeRun { node, run });
                self.mark_silent(NodeRun { node, run }, context);
            }
            // `apply_chunks` has unwrapped each step whose fence is current.
            Command::Fenced { .. } => configured(Err(ConfigureError::Fenced), context),
            Command::ReturnRouted => {
                self.return_all_routed(context);
                configured(Ok(()), context);
            }
            Command::ForgetNode { node } => {
                self.forget_disk(node);
                if let Some(record) = self.nodes.remove(&node) {
                    let gone = NodeRun {
                        node,
                        run: record.run,
                    };
                    self.remember_removed(gone);
                    self.detach_node(gone, context);
                }
            }

            Command::Configure {
                cluster,
                domain,
                limits,
                expected,
            } => {
                if self.awaits_takeover() {
                    context.events.push(ApplyEvent::RouteWaits);
                }
                configured(self.configure(cluster, domain, limits, expected), context);
            }
            Command::SetLimits(ref change) => configured(self.set_limits(change), context),
            Command::PutDomain {
                name,
                ref settings,
                ends_anonymous,
            } => configured(
                self.put_domain(name, settings.as_ref(), ends_anonymous, context),
                context,
            ),
            Command::Authorize {
                session,
                stream,
                ref claims,
            } => self.authorize(session, (at, stream), claims, context),
            Command::Poll {
                session,
                stream,
                step,
            } => self.poll(session, (at, stream), step, context),
            Command::Tick => {
                self.emit(Event::Tick, context);
                self.end_idle_routes(context);
            }
            Command::Raise { to } => configured(self.raise(to, context), context),
            Command::PutBridge { domain, sealed } => {
                configured(self.put_bridge(domain, sealed, context), context)
            }
            Command::RotateSecret {
                domain,
                expected,
                sealed,
            } => configured(self.rotate_secret(domain, expected, sealed), context),
            Command::RetireSecret { domain, generation } => configured(
                self.bridge_mut(domain).and_then(|it| it.retire(generation)),
                context,
            ),
            Command::LimitBridge { domain, limits } => {
                configured(self.limit_bridge(domain, limits, context), context)
            }
            Command::ShareBridge { domain, shared } => {
                configured(self.set_shared(domain, shared, context), context)
            }
            Command::RemoveBridge { domain } => {
                configured(self.remove_bridge(domain, context), context)
            }
            Command::PutUser {
                name,
                expected,
                sealed,
                max_users,
            } => configured(
                self.put_user(name, expected, sealed, max_users, context),
                context,
            ),
            Command::RemoveUser { name } => {
                configured(self.remove_user_named(name, context), context)
            }
            Command::Module(ref command) => {
                configured(self.module_command(command, context), context)
            }

            // Commands of earlier releases that name a module.
            Command::ServeRooms {
                domain,
                salt,
                ref creators,
                ref owners,
            } => {
                let cx = &mut self.effects(context);
                configured(
                    legacy::serve_rooms(cx, domain, salt, creators, owners),
                    context,
                );
            }
            Command::DestroyRoom { room } => configured(
                legacy::destroy_room(&mut self.effects(context), room),
                context,
            ),
            Command::TellDepartures => {
                legacy::broadcast_deferred_leaves(&mut self.effects(context))
            }
        }

        if let Some(Some(before)) = names {
            self.follow_local_names(before, context);
        }
        Ok(())
    }

    /// Counts the stanzas of a stream as accepted, and routes each.
    fn accept(
        &mut self,
        session: SessionId,
        (at, stream): (NodeRun, u64),
        count: u32,
        (batch, mut packed): (&Bytes, &[u8]),
        context: &mut Context,
        observer: &mut dyn Observer,
    ) -> Result<(), Malformed> {
        let found = self.sessions.get_mut_with_flag(session);
        let Some((sender, is_only_client)) = found.filter(|it| it.0.is_served_by(at, stream))
        else {
            // Skipped stanzas get no offsets in the entry either, because offsets count accepted
            // stanzas only.
            return Ok(());
        };

        sender.accepted += u64::from(count);
        context.from_shared = sender.shared.is_some();
        let mut is_chat = sender.is_client();
        context.sending = sender.kind().is_client().then(|| SendingClient {
            id: session,
            name: sender.name.clone(),
            is_only_client,
            has_refusals: !Retractions::session(&sender.slots).is_empty(),
        });
        self.ledger.accepted += u64::from(count);

        for _ in 0..count {
            let stanza = next_stanza(batch, &mut packed)?;
            is_chat &= stanza.stanza.kind == Kind::Message;
            if observer.begin(self, Step::Stanza(&stanza.stanza.bytes)) {
                self.route(session, stanza, context);
            } else {
                let failed = Outcome::Error(StanzaCondition::InternalServerError);
                self.record(session, &stanza.stanza, failed, context);
            }
            context.offset += 1;
        }
        context.sending = None;
        if !packed.is_empty() {
            return Err(Malformed("stanzas have trailing bytes"));
        }

        context.events.push(if is_chat {
            ApplyEvent::Accepted(session)
        } else {
            ApplyEvent::Session(session)
        });
        Ok(())
    }

    /// Removes what the peer has confirmed from the queue of a session.
    pub(super) fn acknowledge(
        &mut self,
        session: SessionId,
        (at, stream): (NodeRun, u64),
        upto: u64,
        context: &mut Context,
    ) {
        if self.is_route(session) && self.served(session, at, stream).is_some() {
            return self.confirm_route(session, upto, context);
        }
        if self.has_leases() && self.served(session, at, stream).is_some() {
            self.end_leases(session, upto);
        }

        let Some(found) = self.served(session, at, stream) else {
            return;
        };
        let gone = found.queue.confirm(upto);
        let shared = found.shared.is_some();
        let is_client = found.is_client();
        let is_by_ping = !found.managed && !found.unconfirmed;
        self.ledger.delivered += gone.originals;
        self.release(&gone);

        if is_by_ping
            && !is_client
            && let Some(found) = self.sessions.get(&session)
            && let Some(bridge) = self.bridges.get_mut(found.name.as_str())
            && let Some(answers) = bridge.answers_pings.get_mut(self.level)
        {
            *answers = true;
        }
        if shared {
            self.forget_confirmed(session);
        }
        if is_client {
            self.emit(Event::Deliverable(session), context);
        }
    }

    /// Remembers the last run of a removed node, so that commands still under way do not add the
    /// node again.
    pub(super) fn remember_removed(&mut self, gone: NodeRun) {
        self.removed_nodes.retain(|old| old.node != gone.node);
        if self.removed_nodes.len() == MAX_REMOVED_NODES {
            self.removed_nodes.remove(0);
        }
        self.removed_nodes.push(gone);
    }

    /// Whether a node with this id was removed. A removed id is never used again.
    pub fn was_removed(&self, node: u64) -> bool {
        self.removed_nodes.iter().any(|gone| gone.node == node)
    }

    fn is_removed(&self, at: NodeRun) -> bool {
        self.removed_nodes
            .iter()
            .any(|gone| gone.node == at.node && gone.run >= at.run)
    }

    /// The session, if this stream serves it. Commands of any other stream have no effect on the
    /// session.
    pub(super) fn served(
        &mut self,
        session: SessionId,
        at: NodeRun,
        stream: u64,
    ) -> Option<&mut Session> {
        self.sessions
            .get_mut(&session)
            .filter(|found| found.is_served_by(at, stream))
    }

    fn has_epoch(&self, session: SessionId, epoch: u32) -> bool {
        self.sessions
            .get(&session)
            .is_some_and(|found| found.epoch == epoch)
    }

    pub(crate) fn is_current(&self, at: NodeRun) -> bool {
        self.nodes
            .get(&at.node)
            .is_some_and(|node| node.run == at.run)
    }
}
