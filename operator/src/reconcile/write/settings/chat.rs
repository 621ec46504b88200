//! `spec.chat`: sends the requests of [`crate::settings::chat`].
//!
//! Even a request without an answer is only a problem of this topic: a database that is away must
//! not keep members from being repaired.

mod pubsub;
mod retention;
mod rooms;
mod web_client;

use xmpp_admin::connection::ClientError;
use xmpp_node_api::admin::{Call, Chat, ErasureTarget, ErrorCode, Request, Response, Upload, call};
use xmpp_node_api::status::{NodeStatus, StoreBackend};
use xmpp_rules::Level;
use xmpp_rules::switch::Switch;

use self::pubsub::Pubsub;
use super::field::Field;
use super::run::refused;
use super::{Results, Run, Setting, State, Status, hash, no_leader};
use crate::api::to_json;
use crate::build::Destinations;
use crate::crd::{RoomsSpec, XmppClusterSpec};
use crate::model::Problem;
use crate::plan::copies::is_taking_over;
use crate::reconcile::{ReconcileContext, ReconcileError, Result};
use crate::settings::chat::{self, Desired, Record};
use crate::settings::domains;
use crate::settings::grants::Grants;
use crate::settings::records::CHAT;

pub(super) struct ChatServices {
    /// What the spec asks for; `None` if the field was removed.
    desired: Result<Option<Desired>, Problem>,
    pubsub: Option<Pubsub>,
}

impl ChatServices {
    pub(super) fn read(ctx: &ReconcileContext<'_>, grants: &Grants) -> Option<Self> {
        let desired = chat::desired(&with_volumes(ctx), &ctx.observed.secrets);
        let pubsub = Pubsub::read(&ctx.cluster.spec, grants);
        let mut record = record(ctx);
        let has_rooms = !record.rooms.is_empty()
            || Switch::ALL
                .iter()
                .any(|it| !record.rooms_with(*it).is_empty());
        let is_noted = record.is_on || record.has_pubsub || has_rooms;
        (desired != Ok(None) || is_noted).then_some(Self { desired, pubsub })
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
        let outcome = match &self.desired {
            Err(_) => return Ok(()),
            Ok(Some(desired)) => {
                record.is_on = true;
                let ctx = run.ctx;
                record.add(&Destinations::of_store(ctx.cluster, &ctx.observed.secrets));
                run.note(CHAT, Some(&record)).await?;
                run.serve(desired, &mut record).await
            }
            // The store stays where it is, and so do its ports.
            Ok(None) => run.end().await.map(|()| record.is_on = false),
        };

        let fields = async {
            // Switching it on would begin a store in SQLite while the wanted database is unusable.
            if outcome.is_ok() || run.leader.store.is_some() {
                run.set_pubsub(self.pubsub.as_ref(), &mut record).await?;
            }
            if outcome.is_ok() && record.is_on {
                run.set_push_timeout(&mut record).await?;
            }
            if outcome.is_ok() {
                run.set_web_client(&mut record).await?;
                run.set_room_retentions(&mut record).await?;
                for switch in Switch::ALL {
                    run.set_room_switch(switch, &mut record).await?;
                }
            }
            Ok(())
        };
        match fields.await {
            Err(ReconcileError::Member { request, error, .. }) => {
                run.problems.push(failure("spec.chat", request, error));
            }
            other => other?,
        }

        run.problems.extend(outcome.err());
        run.note_unless_empty(CHAT, &record).await
    }

    fn report(self, ctx: &ReconcileContext<'_>, state: State<'_>, results: &mut Results) {
        let status = match (self.desired, state) {
            (Err(problem), _) => {
                let after = "until this is fixed, the chat settings are not updated";
                Status::False(problem.then(after))
            }
            (_, State::NoLeader) => no_leader(),
            (_, State::TooEarly(level)) => Status::False(level.too_low("spec.chat", Self::LEVEL)),
            (_, State::Failed(problem)) => match problem.reason {
                "NoQuorum" | "Changing" => Status::Unknown(problem),
                _ => Status::False(problem),
            },
            (Ok(Some(desired)), _) => match self.pubsub.and_then(|it| it.withheld) {
                Some(problem) => Status::False(problem),
                None => {
                    let (reason, message) = served(ctx, &desired);
                    Status::True(reason, message)
                }
            },
            (Ok(None), _) => return,
        };
        results.set("ChatReady", status);
    }
}

impl Run<'_> {
    async fn serve(&mut self, desired: &Desired, record: &mut Record) -> Result<(), Problem> {
        let moved = self.move_store(desired).await;
        // The services would begin a store in SQLite.
        if moved.is_err() && self.leader.store.is_none() {
            return moved;
        }

        // The cluster shows no secrets, and may write settings in a normal form.
        let before = self.actual().await?;
        let chat = self.shorten(&desired.chat, &before, record).await?;
        if !self.remembers("services", &(&chat, &before)) {
            if chat.upload.is_none() {
                self.keep(|it| matches!(it, ErasureTarget::Files { .. }))
                    .await?;
            }
            self.change("spec.chat", &Request::SetChat(Box::new(chat.clone())))
                .await?;
            let after = self.actual().await?;
            self.remember("services", &(&chat, &after));
            if before != after {
                self.event("ChatServed", served(self.ctx, desired).1);
            }
        }
        record.file_days = desired.chat.upload.as_ref().and_then(Upload::own_days);

        self.offer_rooms().await?;
        moved
    }

    async fn set_push_timeout(&mut self, record: &mut Record) -> Result<bool> {
        let asked = self.ctx.cluster.spec.chat.as_ref();
        let seconds = asked.and_then(|it| it.push_timeout_seconds);
        let field = Field {
            name: "spec.chat.pushTimeoutSeconds",
            level: Level::SLEEP,
            desired: seconds.map(|it| Some(it.unsigned_abs())),
            actual: None,
            is_noted: record.has_push_timeout,
        };
        let mark = |it: &mut Record, is_ours| it.has_push_timeout = is_ours;
        let request = |seconds| Request::SetPushTimeout { seconds };
        self.own(field, (CHAT, record), mark, request).await
    }

    async fn move_store(&mut self, desired: &Desired) -> Result<(), Problem> {
        let store = self.leader.store.as_ref();
        let heads_there =
            store.is_none_or(|it| it.moving.map_or(it.backend, |(to, _)| to) == desired.backend);
        if heads_there
            && (desired.backend == StoreBackend::Sqlite
                || self.remembers("database", &desired.database))
        {
            return Ok(());
        }

        let spec = &with_volumes(self.ctx);
        let leaves_server = store
            .filter(|it| it.backend != desired.backend && desired.backend == StoreBackend::Sqlite);
        if leaves_server.is_some_and(|it| it.bytes >= chat::volume_bytes(spec)) {
            let size = spec.volume_size();
            let message = format!(
                "spec.chat.postgresql is not set, but the store is too large to move from PostgreSQL to a volume of {size}: raise \
                 spec.storage.size, or set spec.chat.postgresql again"
            );
            return Err(Problem::new("VolumeTooSmall", message));
        }

        self.change("spec.chat.postgresql", &desired.database)
            .await?;
        self.remember("database", &desired.database);
        if !heads_there {
            self.event(
                "StoreMoves",
                format!("the store is moving to {}", desired.backend),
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

        let actual = match self.has_many_rooms() {
            true => self.query(super::room_list::page(1, None)).await?.rooms,
            false => self.query(call::ListRooms {}).await?,
        };
        if actual.domain.is_none() && actual.services.iter().all(|it| it.domain != domain) {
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
                ErasureTarget::Archive { .. }
                    | ErasureTarget::Files { .. }
                    | ErasureTarget::OfflineMessages {}
            )
        })
        .await?;
        let off = Request::SetChat(Box::new(chat::off(&self.actual().await?)));
        self.change("spec.chat was removed", &off).await?;
        self.slots.clear();
        self.event(
            "ChatEnded",
            "the chat services are disabled; stored data is kept".to_owned(),
        );
        Ok(())
    }

    async fn actual(&self) -> Result<Chat, Problem> {
        Ok(*self.query(call::ShowChat {}).await?)
    }

    async fn change(&mut self, field: &str, request: &Request) -> Result<(), Problem> {
        self.ask(field, request).await?;
        self.changed = true;
        Ok(())
    }

    async fn ask(&self, field: &str, request: &Request) -> Result<Response, Problem> {
        let answer = self.ctx.members.call(&self.leader.name, request).await;
        answer.map_err(|error| failure(field, request.name(), error))
    }

    async fn query<C: Call>(&self, call: C) -> Result<C::Response, Problem> {
        let field = "spec.chat";
        let response = self.ask(field, &call.into()).await?;
        xmpp_admin::connection::unpack(field, response)
            .map_err(|it| Problem::new("NoAnswer", it.to_string()))
    }
}

/// The problem of a field whose request has failed.
fn failure(field: &str, request: &str, error: ClientError) -> Problem {
    match error {
        ClientError::Refused(refused) if refused.code == ErrorCode::NotLeader => {
            Problem::new("NoQuorum", "a leader change is in progress")
        }
        ClientError::Refused(error) => refused(field, &error),
        _ => {
            let message = format!("{field}: the leader has not answered the request {request}");
            Problem::new("NoAnswer", message)
        }
    }
}

/// The spec with the size that the volumes really have.
fn with_volumes(ctx: &ReconcileContext<'_>) -> XmppClusterSpec {
    crate::build::volumes::with_real_size(&ctx.cluster.spec, &ctx.observed.claims)
}

fn record(ctx: &ReconcileContext<'_>) -> Record {
    ctx.noted(CHAT).unwrap_or_default()
}

/// The reason and the message of a cluster that has what it can have of `spec.chat`.
fn served(ctx: &ReconcileContext<'_>, desired: &Desired) -> (&'static str, String) {
    let text = "the services in spec.chat are configured";
    match &desired.chat.upload {
        Some(upload) => (
            "Served",
            format!(
                "{text}; the address of files is {}/upload",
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
