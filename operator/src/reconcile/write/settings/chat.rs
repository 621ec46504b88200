//! `spec.chat`: sends the requests of [`crate::settings::chat`].
//!
//! Even a request without an answer is only a problem of this topic: a database that is away must
//! not keep members from being repaired.

mod pubsub;
mod retention;
mod web_client;

use std::collections::BTreeSet;

use xmpp_core::router::Level;
use xmpp_node_api::admin::{Call, Chat, ErasureTarget, ErrorCode, Request, Response, call};
use xmpp_node_api::status::{NodeStatus, StoreBackend};
use xmpp_node_client::admin::ClientError;

use self::pubsub::Pubsub;
use super::run::refused;
use super::{Results, Run, Setting, State, hash, level, needs_level, no_leader};
use crate::api::to_json;
use crate::crd::{RoomsSpec, XmppClusterSpec};
use crate::plan::copies::is_taking_over;
use crate::reconcile::{ReconcileContext, Result};
use crate::settings::chat::{self, Record, Wanted};
use crate::settings::domains::{self, Problem};
use crate::settings::grants::Grants;

/// Key of the cluster's record: the [`Record`] of chat.
const RECORD: &str = "chat";
/// The cluster level that has a push timeout.
const PUSH_TIMEOUT_LEVEL: u16 = Level::SLEEP.0;

pub(super) struct ChatServices {
    /// What the spec asks for; `None` if the field was removed.
    wanted: Result<Option<Wanted>, Problem>,
    pubsub: Option<Pubsub>,
}

impl ChatServices {
    pub(super) fn read(ctx: &ReconcileContext<'_>, grants: &Grants) -> Option<Self> {
        let wanted = chat::wanted(&with_volumes(ctx), &ctx.observed.secrets);
        let pubsub = Pubsub::read(&ctx.cluster.spec, grants);
        let record = record(ctx);
        (wanted != Ok(None) || record.is_on || record.has_pubsub).then_some(Self { wanted, pubsub })
    }
}

impl Setting for ChatServices {
    const NAME: &str = "chat";
    const LEVEL: Level = Level::STORE;

    fn inputs(&self, ctx: &ReconcileContext<'_>, leader: &NodeStatus) -> Option<u64> {
        let store = leader.store.as_ref();
        let store = store.map(|it| (it.backend, it.moving.map(|(to, _)| to)));
        let facts = to_json(&(store, web_client::is_absent(leader)));
        Some(hash(&(
            facts,
            &self.pubsub,
            with_volumes(ctx).volume_size(),
        )))
    }

    async fn apply(&mut self, run: &mut Run<'_>) -> Result<()> {
        // An isolated member would refuse the bucket.
        if is_taking_over(run.ctx.cluster, &run.ctx.observed) {
            let why = "spec.chat is applied when no member runs in isolation any more";
            return run.fail("Changing", why.to_owned());
        }

        let mut record = record(run.ctx);
        let mut outcome = match &self.wanted {
            Err(_) => return Ok(()),
            Ok(Some(wanted)) => {
                let asked = run.ctx.cluster.spec.chat.as_ref();
                let timeout = asked.and_then(|it| it.push_timeout_seconds);
                record.is_on = true;
                record.has_push_timeout |= timeout.is_some();
                record.has_web_client |= web_client::field(&run.ctx.cluster.spec).is_some();
                record.has_pubsub |= self.pubsub.is_some();
                record.ports = record.ports_with(&wanted.ports);
                run.note(RECORD, Some(&record)).await?;

                let mut outcome = run.serve(wanted).await;
                if outcome.is_ok() && record.has_push_timeout {
                    outcome = run.set_push_timeout(timeout.map(i32::unsigned_abs)).await;
                    record.has_push_timeout = timeout.is_some() || outcome.is_err();
                }
                outcome
            }
            // The store stays where it is, and so do its ports.
            Ok(None) => run.end().await.map(|()| record.is_on = false),
        };

        // Switching it on would begin a store in SQLite while the wanted database is unusable.
        if record.has_pubsub && (outcome.is_ok() || run.leader.store.is_some()) {
            let done = run.set_pubsub(self.pubsub.as_ref()).await;
            record.has_pubsub = self.pubsub.is_some() || done.is_err();
            run.problems.extend(done.err());
        }

        if outcome.is_ok() && record.has_web_client {
            outcome = run.set_web_client().await;
            record.has_web_client =
                web_client::field(&run.ctx.cluster.spec).is_some() || outcome.is_err();
        }

        run.problems.extend(outcome.err());
        run.note(RECORD, (record != Record::default()).then_some(&record))
            .await
    }

    fn report(self, ctx: &ReconcileContext<'_>, state: State<'_>, results: &mut Results) {
        let (holds, text) = match (self.wanted, state) {
            (Err((reason, what)), _) => {
                let after = "until this is fixed, the chat settings are not updated";
                (Some(false), (reason, format!("{what}; {after}")))
            }
            (_, State::NoLeader) => (None, no_leader()),
            (_, State::TooEarly(leader)) => (Some(false), needs_level("spec.chat", leader)),
            (_, State::Failed(problem)) => {
                let waits = matches!(problem.0, "NoQuorum" | "Changing");
                ((!waits).then_some(false), problem)
            }
            (Ok(Some(wanted)), _) => match self.pubsub.and_then(|it| it.withheld) {
                Some(problem) => (Some(false), problem),
                None => (Some(true), served(ctx, &wanted)),
            },
            (Ok(None), _) => return,
        };
        results.set("ChatReady", holds, text);
    }
}

impl Run<'_> {
    async fn serve(&mut self, wanted: &Wanted) -> Result<(), Problem> {
        let moved = self.move_store(wanted).await;
        // The services would begin a store in SQLite.
        if moved.is_err() && self.leader.store.is_none() {
            return moved;
        }

        // The cluster shows no secrets, and may write settings in a normal form.
        let before = self.held().await?;
        let chat = self.shorten(&wanted.chat, &before).await?;
        if !self.remembers("services", &(&chat, &before)) {
            if chat.upload.is_none() {
                self.keep(|it| matches!(it, ErasureTarget::Files { .. }))
                    .await?;
            }
            self.change("spec.chat", &Request::SetChat(Box::new(chat.clone())))
                .await?;
            let after = self.held().await?;
            self.remember("services", &(&chat, &after));
            if before != after {
                self.event("ChatServed", served(self.ctx, wanted).1);
            }
        }

        self.offer_rooms().await?;
        moved
    }

    async fn set_push_timeout(&mut self, seconds: Option<u32>) -> Result<(), Problem> {
        let field = "spec.chat.pushTimeoutSeconds";
        if level(self.leader) < PUSH_TIMEOUT_LEVEL {
            let message = format!(
                "{field}: requires cluster level {PUSH_TIMEOUT_LEVEL} (release 0.4.0); see `xmpp cluster level`"
            );
            return seconds.map_or(Ok(()), |_| Err(("WaitsForLevel", message)));
        }

        if !self.remembers(field, &seconds) {
            self.change(field, &Request::SetPushTimeout { seconds })
                .await?;
            self.remember(field, &seconds);
        }
        Ok(())
    }

    async fn move_store(&mut self, wanted: &Wanted) -> Result<(), Problem> {
        let store = self.leader.store.as_ref();
        let heads_there =
            store.is_none_or(|it| it.moving.map_or(it.backend, |(to, _)| to) == wanted.backend);
        if heads_there
            && (wanted.backend == StoreBackend::Sqlite
                || self.remembers("database", &wanted.database))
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
        self.remember("database", &wanted.database);
        if !heads_there {
            self.event(
                "StoreMoves",
                format!("the store is moving to {}", wanted.backend),
            );
        }
        Ok(())
    }

    /// Offers rooms if the spec says nothing about them. Rooms that the cluster has stay as they
    /// are.
    async fn offer_rooms(&mut self) -> Result<(), Problem> {
        let spec = &self.ctx.cluster.spec;
        let domain = RoomsSpec::default().domain_in(spec);
        let is_named = spec.room_services.iter().any(|it| it.domain == domain)
            || domains::taken(spec).contains(&domain);
        if spec.rooms.is_some() || is_named {
            return Ok(());
        }

        let held = match self.has_many_rooms() {
            true => self.query(super::room_list::page(1, None)).await?.rooms,
            false => self.query(call::ListRooms {}).await?,
        };
        if held.domain.is_none() && held.services.iter().all(|it| it.domain != domain) {
            let request = Request::ServeRooms {
                domain: None,
                creators: Vec::new(),
                owners: Vec::new(),
            };
            self.change("spec.chat (room service)", &request).await?;
            self.event("RoomsServed", format!("chat rooms are at {domain}"));
        }
        Ok(())
    }

    /// Switches the services off. Rooms and what is stored stay.
    async fn end(&mut self) -> Result<(), Problem> {
        self.keep(|it| {
            matches!(
                it,
                ErasureTarget::Archive { .. } | ErasureTarget::Files { .. }
            )
        })
        .await?;
        let off = Request::SetChat(Box::new(chat::off(&self.held().await?)));
        self.change("spec.chat was removed", &off).await?;
        self.slots.clear();
        self.event(
            "ChatEnded",
            "the chat services are disabled; stored data is kept".to_owned(),
        );
        Ok(())
    }

    async fn held(&self) -> Result<Chat, Problem> {
        Ok(*self.query(call::ShowChat {}).await?)
    }

    async fn change(&mut self, field: &str, request: &Request) -> Result<(), Problem> {
        self.ask(field, request).await?;
        self.changed = true;
        Ok(())
    }

    async fn ask(&self, field: &str, request: &Request) -> Result<Response, Problem> {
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

    async fn query<C: Call>(&self, call: C) -> Result<C::Response, Problem> {
        let field = "spec.chat";
        let response = self.ask(field, &call.into()).await?;
        xmpp_node_client::admin::unpack(field, response).map_err(|it| ("NoAnswer", it.to_string()))
    }
}

/// *Pure.* The ports to which members may connect for the database, the bucket and the directories
/// in force.
pub(in crate::reconcile) fn outgoing_ports(ctx: &ReconcileContext<'_>) -> BTreeSet<u16> {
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
fn served(ctx: &ReconcileContext<'_>, wanted: &Wanted) -> Problem {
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
