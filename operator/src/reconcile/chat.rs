//! The step *reconcile*, for `spec.chat`: sends the requests of [`crate::settings::chat`] to the leader.
//!
//! What the leader refuses becomes a condition, and holds back no other step: a database that is away must not keep members from being
//! repaired.

mod retention;

use std::collections::BTreeSet;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};

use serde::Serialize;
use serde_json::json;
use xmpp_node_api::admin::{Call, Chat, ErasureTarget, ErrorCode, Request, Response, call};
use xmpp_node_api::status::{NodeStatus, StoreBackend};
use xmpp_node_client::admin::ClientError;

use super::domains::{LEVEL, level, needs_level, refused};
use super::{ReconcileContext, Reconciler, Result};
use crate::api::NewEvent;
use crate::crd::{RoomsSpec, XmppClusterSpec};
use crate::model::Verdict;
use crate::settings::chat::{self, Record, Wanted};
use crate::settings::domains::{self, Fault};

/// Key of the cluster's record: the [`Record`] of chat.
const RECORD: &str = "chat";
/// The cluster level that has a push timeout.
const PUSH_TIMEOUT_LEVEL: u16 = 6;

/// What the leader has fulfilled, as hashes.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct KnownChat {
    /// The request for the database.
    database: Option<u64>,
    /// The services, and what the cluster made of them.
    services: Option<u64>,
    /// The push timeout.
    push_timeout: Option<u64>,
    /// The services, and the cluster's configuration when it had them.
    digest: Option<u64>,
}

/// Chat after this step.
#[derive(Default)]
pub(super) struct ChatResult {
    /// The condition, if the spec asks for chat.
    pub(super) told: Option<Verdict>,
    /// A request was fulfilled.
    pub(super) changed: bool,
    /// The erasures that wait for the level.
    pub(super) held_back: Vec<ErasureTarget>,
}

/// One run of this step.
struct Run<'a> {
    ctx: &'a ReconcileContext<'a>,
    leader: &'a NodeStatus,
    known: KnownChat,
    /// The reason and the note of an event for each change.
    events: Vec<(&'static str, String)>,
    changed: bool,
    held_back: Vec<ErasureTarget>,
}

impl Reconciler {
    /// *Writes.* Brings the database and the services for chat in line with the spec.
    pub(super) async fn reconcile_chat(&self, ctx: &ReconcileContext<'_>) -> Result<ChatResult> {
        let (spec, before) = (&with_volumes(ctx), record(ctx));
        let unchanged = |holds, fault| ChatResult {
            told: Some(told(holds, fault)),
            ..ChatResult::default()
        };
        let wanted = match chat::wanted(spec, &ctx.observed.secrets) {
            Ok(None) if !before.is_on => return Ok(ChatResult::default()),
            Ok(wanted) => wanted,
            Err((reason, what)) => {
                return Ok(unchanged(
                    Some(false),
                    (
                        reason,
                        format!("{what}; until this is fixed, the chat settings are not updated"),
                    ),
                ));
            }
        };
        let Some(leader) = ctx.started_leader() else {
            return Ok(unchanged(
                None,
                ("NoQuorum", "the cluster has no leader".to_owned()),
            ));
        };
        if level(leader) < LEVEL {
            return Ok(unchanged(Some(false), needs_level("spec.chat", leader)));
        }
        let known = self.memory.of(ctx.cluster, |memory| memory.chat);
        let mut run = Run {
            ctx,
            leader,
            known,
            events: Vec::new(),
            changed: false,
            held_back: Vec::new(),
        };
        let outcome = match &wanted {
            Some(wanted) => {
                let asked = spec.chat.as_ref().and_then(|it| it.push_timeout_seconds);
                let record = Record {
                    is_on: true,
                    has_push_timeout: asked.is_some() || before.has_push_timeout,
                    ports: before.ports_with(&wanted.ports),
                };
                self.write_chat(ctx, &before, &record).await?;
                let mut outcome = run.serve(wanted).await;
                if outcome.is_ok() && record.has_push_timeout {
                    outcome = run.set_push_timeout(asked.map(i32::unsigned_abs)).await;
                    let after = Record {
                        has_push_timeout: asked.is_some() || outcome.is_err(),
                        ..record.clone()
                    };
                    self.write_chat(ctx, &record, &after).await?;
                }
                outcome.map(|()| Some(served(ctx, wanted)))
            }
            None => run.end().await.map(|()| None),
        };
        if outcome == Ok(None) {
            // The store stays where it is, and so do its ports.
            self.write_chat(
                ctx,
                &before,
                &Record {
                    is_on: false,
                    ..before.clone()
                },
            )
            .await?;
        }
        self.memory
            .of(ctx.cluster, |memory| memory.chat = run.known);
        for (reason, note) in run.events {
            let event = NewEvent {
                warning: false,
                reason: reason.to_owned(),
                subject: String::new(),
                note,
            };
            self.access.publish(ctx.resource, event).await;
        }
        let told = match outcome {
            Ok(served) => served.map(|it| told(Some(true), it)),
            Err(fault) => Some(told((fault.0 != "NoQuorum").then_some(false), fault)),
        };
        Ok(ChatResult {
            told,
            changed: run.changed,
            held_back: run.held_back,
        })
    }

    async fn write_chat(
        &self,
        ctx: &ReconcileContext<'_>,
        old: &Record,
        new: &Record,
    ) -> Result<()> {
        if old != new {
            let new = Some(new).filter(|it| **it != Record::default());
            self.write_note(ctx, RECORD, new).await?;
        }
        Ok(())
    }
}

impl Run<'_> {
    async fn serve(&mut self, wanted: &Wanted) -> Result<(), Fault> {
        let moved = self.move_store(wanted).await;
        // The services would begin a store in SQLite.
        if moved.is_err() && self.leader.store.is_none() {
            return moved;
        }
        let digest = self.hash(&(
            &wanted.chat,
            &self.ctx.cluster.spec,
            &self.leader.configuration_digest,
        ));
        if self.known.digest != Some(digest) {
            // The cluster shows no secrets, and may write settings in a normal form.
            let before = self.held().await?;
            let chat = self.shorten(&wanted.chat, &before).await?;
            if self.known.services != Some(self.hash(&(&chat, &before))) {
                if chat.upload.is_none() {
                    self.keep(|it| matches!(it, ErasureTarget::Files { .. }))
                        .await?;
                }
                self.change("spec.chat", &Request::SetChat(Box::new(chat.clone())))
                    .await?;
                let after = self.held().await?;
                self.known.services = Some(self.hash(&(&chat, &after)));
                if before != after {
                    self.events.push(("ChatServed", served(self.ctx, wanted).1));
                }
            }
            self.offer_rooms().await?;
            self.known.digest = self.held_back.is_empty().then_some(digest);
        }
        moved
    }

    async fn set_push_timeout(&mut self, seconds: Option<u32>) -> Result<(), Fault> {
        let field = "spec.chat.pushTimeoutSeconds";
        if level(self.leader) < PUSH_TIMEOUT_LEVEL {
            let message = format!(
                "{field}: requires cluster level {PUSH_TIMEOUT_LEVEL} (release 0.4.0); see `xmpp cluster level`"
            );
            return seconds.map_or(Ok(()), |_| Err(("WaitsForLevel", message)));
        }
        let hash = self.hash(&seconds);
        if self.known.push_timeout != Some(hash) {
            self.change(field, &Request::SetPushTimeout { seconds })
                .await?;
            self.known.push_timeout = Some(hash);
        }
        Ok(())
    }

    async fn move_store(&mut self, wanted: &Wanted) -> Result<(), Fault> {
        let (store, hash) = (self.leader.store.as_ref(), self.hash(&wanted.database));
        let heads_there =
            store.is_none_or(|it| it.moving.map_or(it.backend, |(to, _)| to) == wanted.backend);
        if heads_there
            && (wanted.backend == StoreBackend::Sqlite || self.known.database == Some(hash))
        {
            return Ok(());
        }
        let spec = &with_volumes(self.ctx);
        let leaves_server = store
            .filter(|it| it.backend != wanted.backend && wanted.backend == StoreBackend::Sqlite);
        if leaves_server.is_some_and(|it| it.bytes >= chat::volume_bytes(spec)) {
            let size = spec.volume_size();
            let message = format!(
                "spec.chat.postgresql is not set, but the store is too large to move from PostgreSQL to a volume of {size}: raise \
                 spec.storage.size, or set spec.chat.postgresql again"
            );
            return Err(("VolumeTooSmall", message));
        }
        self.change("spec.chat.postgresql", &wanted.database)
            .await?;
        self.known.database = Some(hash);
        if !heads_there {
            self.events.push((
                "StoreMoves",
                format!("the store is moving to {}", wanted.backend),
            ));
        }
        Ok(())
    }

    /// Offers rooms if the spec says nothing about them. Rooms that the cluster has stay as they are.
    async fn offer_rooms(&mut self) -> Result<(), Fault> {
        let spec = &self.ctx.cluster.spec;
        let domain = RoomsSpec::default().domain_in(spec);
        let is_named = spec.room_services.iter().any(|it| it.domain == domain)
            || domains::taken(spec).contains(&domain);
        if spec.rooms.is_some() || is_named {
            return Ok(());
        }
        let held = self.request("spec.chat", call::ListRooms {}).await?;
        if held.domain.is_none() && held.services.iter().all(|it| it.domain != domain) {
            let request = Request::ServeRooms {
                domain: None,
                creators: Vec::new(),
                owners: Vec::new(),
            };
            self.change("spec.chat (room service)", &request).await?;
            self.events
                .push(("RoomsServed", format!("chat rooms are at {domain}")));
        }
        Ok(())
    }

    /// Switches the services off. Rooms and what is stored stay.
    async fn end(&mut self) -> Result<(), Fault> {
        self.keep(|it| {
            matches!(
                it,
                ErasureTarget::Archive { .. } | ErasureTarget::Files { .. }
            )
        })
        .await?;
        let off = Request::SetChat(Box::new(chat::off(&self.held().await?)));
        self.change("spec.chat was removed", &off).await?;
        self.known = KnownChat::default();
        self.events.push((
            "ChatEnded",
            "the chat services are disabled; stored data is kept".to_owned(),
        ));
        Ok(())
    }

    async fn held(&self) -> Result<Chat, Fault> {
        Ok(*self.request("spec.chat", call::ShowChat {}).await?)
    }

    async fn change(&mut self, field: &str, request: &Request) -> Result<(), Fault> {
        self.ask(field, request).await?;
        self.changed = true;
        Ok(())
    }

    async fn ask(&self, field: &str, request: &Request) -> Result<Response, Fault> {
        let answer = self.ctx.members.call(&self.leader.name, request).await;
        answer.map_err(|error| match error {
            ClientError::Refused(refused) if refused.code == ErrorCode::NotLeader => {
                ("NoQuorum", "a leader change is in progress".to_owned())
            }
            ClientError::Refused(error) => refused(field, &error),
            _ => (
                "NoAnswer",
                format!(
                    "{field}: the leader has not answered the request {}",
                    request.name()
                ),
            ),
        })
    }

    async fn request<C: Call>(&self, field: &str, call: C) -> Result<C::Response, Fault> {
        let response = self.ask(field, &call.into()).await?;
        xmpp_node_client::admin::unpack(field, response).map_err(|it| ("NoAnswer", it.to_string()))
    }

    /// A cluster that starts anew has nothing of what its predecessor had.
    fn hash(&self, value: &impl Serialize) -> u64 {
        let mut hasher = DefaultHasher::new();
        json!((value, &self.leader.cluster_id))
            .to_string()
            .hash(&mut hasher);
        hasher.finish()
    }
}

/// *Pure.* The ports to which members may connect for the database, the bucket and the directories in force.
pub(super) fn outgoing_ports(ctx: &ReconcileContext<'_>) -> BTreeSet<u16> {
    let wanted = chat::wanted(&with_volumes(ctx), &ctx.observed.secrets);
    let wanted = wanted.ok().flatten().map(|it| it.ports);
    &record(ctx).ports_with(&wanted.unwrap_or_default()) | &super::domains::outgoing_ports(ctx)
}

/// The spec with the size that the volumes really have.
fn with_volumes(ctx: &ReconcileContext<'_>) -> XmppClusterSpec {
    crate::build::volumes::with_real_size(&ctx.cluster.spec, &ctx.observed.claims)
}

fn record(ctx: &ReconcileContext<'_>) -> Record {
    ctx.noted(RECORD).unwrap_or_default()
}

/// The reason and the message of a cluster that has what it can have of `spec.chat`.
fn served(ctx: &ReconcileContext<'_>, wanted: &Wanted) -> Fault {
    let text = "the services in spec.chat are configured";
    match &wanted.chat.upload {
        Some(upload) => (
            "Served",
            format!(
                "{text}; files are served under {}/upload",
                upload.url.trim_end_matches('/')
            ),
        ),
        None if ctx.cluster.spec.upload().is_none() => ("Served", text.to_owned()),
        None => (
            "ServedWithoutFiles",
            format!(
                "{text}, but file uploads have no URL: enable spec.clients.webSocket with an ingress or an \
                 httpRoute, or set spec.chat.upload.url"
            ),
        ),
    }
}

fn told(holds: Option<bool>, (reason, message): Fault) -> Verdict {
    Verdict {
        kind: "ChatReady",
        holds,
        reason: reason.to_owned(),
        message,
    }
}
