//! `spec.applications`: sends the requests of [`crate::settings::applications`].
//!
//! The spec owns all applications, so the operator removes any other. An entry with a problem keeps
//! its previous settings, and affects only [`CONDITION`].

use serde_json::json;
use xmpp_node_api::admin::{Application, ApplicationState, ErrorCode, Request, call};
use xmpp_node_api::shell::word;
use xmpp_node_api::status::NodeStatus;
use xmpp_rules::Level;

use super::{Results, Run, Setting, State, Status, hash, no_leader};
use crate::api::Object;
use crate::crd::{ApplicationSpec, XmppClusterSpec};
use crate::keyring::applications::{Credentials, RESTORED_TOKENS, kept_tokens};
use crate::model::{Problem, Verdict};
use crate::observe::{content, is_revoked};
use crate::reconcile::{ReconcileContext, Result};
use crate::settings::applications::{Entry, Kept, Record, field, put, settings};
use crate::settings::records::APPLICATIONS;

const CONDITION: &str = "ApplicationsReady";
/// The reason of the condition if nothing remains to be done.
const APPLIED: &str = "Applied";
/// The reason of the condition if nothing remains to be done, but tokens from a backup are valid.
const HAS_RESTORED: &str = "RestoredTokens";

pub(super) struct Applications {
    record: Record,
    /// The names of the applications that this reconciliation has put.
    sent: Vec<String>,
}

/// Whether the topic waits for something that the operator does not watch, such as time or a room.
pub(in crate::reconcile) fn applications_wait(condition: &Verdict) -> bool {
    condition.kind == CONDITION && ![APPLIED, HAS_RESTORED].contains(&condition.reason.as_str())
}

impl Setting for Applications {
    const NAME: &str = "applications";
    const LEVEL: Level = Level::APPLICATIONS;

    fn inputs(&self, ctx: &ReconcileContext<'_>, _: &NodeStatus) -> Option<u64> {
        let asked = ctx.cluster.spec.applications.iter();
        let secrets = asked.filter_map(|it| secret_of(ctx, it));
        let revokes = secrets.clone().any(is_revoked);
        let restored: Vec<_> = secrets.map(|it| it.annotation(RESTORED_TOKENS)).collect();
        (!revokes && self.rotating().is_empty()).then(|| hash(&restored))
    }

    async fn apply(&mut self, run: &mut Run<'_>) -> Result<()> {
        let ctx = run.ctx;
        if ctx.awaits_secrets() {
            return Ok(());
        }

        let spec = &ctx.cluster.spec;
        let actual = run.request(call::ListApplications {}).await?;

        // Removals come first, because they may make room for the others.
        for name in actual.iter().map(|it| &it.application.name) {
            if spec.application(name).is_none() && remove(run, name).await? {
                let note =
                    format!("removed application {name}, which spec.applications does not list");
                run.event("ApplicationRemoved", note);
            }
        }
        self.record
            .retain(|name, _| spec.application(name).is_some());

        for asked in &spec.applications {
            let actual = actual.iter().find(|it| it.application.name == asked.name);
            self.end_overlap(run, &asked.name).await?;
            match secret_of(ctx, asked) {
                Some(secret) if is_revoked(secret) => {
                    self.record.remove(&asked.name);
                    revoke(run, secret, actual).await?;
                }
                Some(secret) => self.put(run, asked, secret, actual).await?,
                None => {
                    let what = "its Secret was not created: see the condition Reconciled";
                    run.fail("SecretMissing", format!("{}: {what}", field(&asked.name)))?;
                }
            }
        }

        run.note_unless_empty(APPLICATIONS, &self.record).await?;
        let actual = if self.sent.is_empty() {
            actual
        } else {
            self.remember_results(run).await?
        };
        check_rooms(run, &actual).await
    }

    fn report(self, ctx: &ReconcileContext<'_>, state: State<'_>, results: &mut Results) {
        let spec = &ctx.cluster.spec;
        if spec.applications.is_empty() && !matches!(state, State::Failed(_)) {
            return;
        }

        let calls = |it: &&ApplicationSpec| it.post_to.is_some() || !it.scopes.is_empty();
        let unserved = spec.applications.iter().find(calls);
        let rotating = self.rotating().join(", ");
        let restored = self.record.iter().filter(|(_, it)| it.keeps_restored());
        let restored: Vec<&str> = restored.map(|(name, _)| name.as_str()).collect();

        let status = match (state, unserved.filter(|_| spec.web_socket().is_none())) {
            (_, Some(asked)) => {
                let what = "needs the HTTPS port: enable spec.clients and spec.clients.webSocket";
                let message = format!("{} {what}", field(&asked.name));
                Status::False(Problem::new("NoPort", message))
            }
            (State::Failed(problem), _) => Status::False(problem),
            (State::NoLeader, _) => no_leader(),
            (State::TooEarly(level), _) => {
                Status::False(level.too_low("spec.applications", Self::LEVEL))
            }
            _ if ctx.awaits_secrets() => {
                let message = "the Secrets wait for the restore: see the condition SecretsRestored";
                Status::Unknown(Problem::new("Waiting", message))
            }
            _ if !rotating.is_empty() => {
                let what = "stay valid for ten minutes after their replacement";
                let message = format!("the previous credentials of {rotating} {what}");
                Status::True("Rotating", message)
            }
            _ if !restored.is_empty() => {
                let message = format!(
                    "{}; the restored tokens of {} stay valid beside the new ones, until you rotate \
                     their Secrets or remove the annotation {RESTORED_TOKENS} there",
                    applied(spec),
                    restored.join(", ")
                );
                Status::True(HAS_RESTORED, message)
            }
            _ => Status::True(APPLIED, applied(spec)),
        };
        results.set(CONDITION, status);
    }
}

impl Applications {
    pub(super) fn read(ctx: &ReconcileContext<'_>) -> Self {
        Self {
            record: ctx.noted(APPLICATIONS).unwrap_or_default(),
            sent: Vec::new(),
        }
    }

    fn rotating(&self) -> Vec<&str> {
        let all = self.record.iter();
        all.filter_map(|(name, it)| it.rotating_since.map(|_| name.as_str()))
            .collect()
    }

    /// A request of its own, so that a problem in the spec does not prolong an old token.
    async fn end_overlap(&mut self, run: &mut Run<'_>, name: &str) -> Result<()> {
        let entry = self.record.get_mut(name);
        if let Some(entry) = entry.filter(|it| it.overlap_has_ended(run.ctx.now)) {
            let retire = Request::RetireApplicationToken {
                name: name.to_owned(),
                end_links: false,
            };
            if run.send(&field(name), &retire).await? {
                entry.rotating_since = None;
            }
        }
        Ok(())
    }

    async fn put(
        &mut self,
        run: &mut Run<'_>,
        asked: &ApplicationSpec,
        secret: &Object,
        actual: Option<&ApplicationState>,
    ) -> Result<()> {
        let name = &asked.name;
        let at = field(&asked.name);
        let credentials = match Credentials::read(&content(secret)) {
            Ok(credentials) => credentials,
            Err(key) => {
                let fix = "add it, or delete the Secret to get new credentials";
                let message = format!("{at}: Secret {} has no key {key}: {fix}", secret.name());
                return run.fail("SecretIncomplete", message);
            }
        };

        let restored = restored_tokens(run, secret).await?;
        let entry = Entry::after(self.record.get(name), &credentials, restored, run.ctx.now);
        // Members that support no higher level have no IDs of tokens.
        let supported = run.leader.level.as_ref().map(|it| Level(it.supported));
        let has_ids = supported > Some(Level::APPLICATIONS);

        let desired = settings(asked, &run.ctx.observed.secrets, run.level());
        let desired = desired.map_err(|problem| run.problems.push(problem)).ok();
        // The back end already reads new credentials, so they must work despite a faulty entry.
        let fallback = actual.filter(|_| self.record.get(name) != Some(&entry));
        let fallback = fallback.map(|it| it.application.clone());

        for application in desired.into_iter().chain(fallback) {
            let request = put(application, &credentials, entry.kept(has_ids));
            let is_untouched =
                actual.is_some_and(|it| run.remembers(&result_slot(name), &result(it)));
            if !(is_untouched && run.remembers(name, &request)) {
                if !run.send(&at, &request).await? {
                    continue;
                }
                run.remember(name, &request);
                self.sent.push(name.clone());
            }

            self.record.insert(name.clone(), entry);
            break;
        }
        Ok(())
    }

    /// The cluster completes addresses and hides secrets, so its answers cannot be compared with
    /// the spec, only with its earlier answers.
    async fn remember_results(&self, run: &mut Run<'_>) -> Result<Vec<ApplicationState>> {
        let all = run.request(call::ListApplications {}).await?;
        for actual in &all {
            if self.sent.contains(&actual.application.name) {
                run.remember(&result_slot(&actual.application.name), &result(actual));
            }
        }
        Ok(all)
    }
}

/// The restored tokens that a Secret keeps valid. A rotation removes their annotation, so that its
/// revert does not claim them again.
async fn restored_tokens(run: &Run<'_>, secret: &Object) -> Result<Option<Vec<String>>> {
    let kept = kept_tokens(secret, run.ctx.view.record.id().unwrap_or_default());
    if kept.is_none() && secret.annotation(RESTORED_TOKENS).is_some() {
        let what = ("Secret", secret.namespace(), secret.name());
        let patch = json!({ "metadata": { "annotations": { RESTORED_TOKENS: null } } });
        run.reconciler
            .access
            .patch(what, secret.uid(), patch)
            .await?;
    }
    Ok(kept)
}

/// Events without texts are no problem, since a back end may need only their addresses.
fn applied(spec: &XmppClusterSpec) -> String {
    let mut events = spec.applications.iter().flat_map(|it| &it.events);
    let has_messages = events.any(|it| it == "*" || it.starts_with("message."));
    let has_archive = spec.chat.iter().any(|it| it.archive != Some(false));

    let caveat = if has_messages && !has_archive {
        ", but events lack the texts of messages: enable the archive with spec.chat"
    } else {
        ""
    };
    format!("the applications match the spec{caveat}")
}

/// Reports a hook without its room. The cluster accepts one, since the room may be created later.
async fn check_rooms(run: &mut Run<'_>, actual: &[ApplicationState]) -> Result<()> {
    for Application { name, post_to, .. } in actual.iter().map(|it| &it.application) {
        let asked = run.ctx.cluster.spec.application(name);
        let names_room = asked.is_some_and(|it| it.post_to.iter().any(|to| !to.contains('@')));
        let Some(room) = post_to.as_ref().filter(|_| names_room) else {
            continue;
        };

        let refusal = run
            .refusal(&Request::ShowRoom { name: room.clone() })
            .await?;
        if refusal.is_some_and(|it| it.code == ErrorCode::UnknownRoom) {
            let fix = format!(
                "correct the name, or run `kubectl xmpp room add {room}`",
                room = word(room)
            );
            return run.fail(
                "RoomMissing",
                format!("{}.postTo: the room does not exist: {fix}", field(name)),
            );
        }
    }
    Ok(())
}

/// Ends the credentials in a Secret, and deletes it. The next reconciliation generates another.
async fn revoke(
    run: &mut Run<'_>,
    secret: &Object,
    actual: Option<&ApplicationState>,
) -> Result<()> {
    let marker = (secret.uid(), secret.secret_data());
    if let Some(actual) = actual.filter(|it| !run.remembers(&it.application.name, &marker)) {
        // With credentials that nobody knows, its events are still recorded.
        let name = &actual.application.name;
        let lock = put(
            actual.application.clone(),
            &Credentials::generate()?,
            Kept::default(),
        );
        if run.refusal(&lock).await?.is_some() && !remove(run, name).await? {
            return Ok(());
        }

        run.changed = true;
        run.remember(name, &marker);
        run.event(
            "ApplicationRevoked",
            format!("revoked the credentials of application {name}"),
        );
    }

    match run.reconciler.discard(&[secret]).await {
        Ok(()) => Ok(()),
        Err(message) => run.fail("SecretRevoked", message),
    }
}

async fn remove(run: &mut Run<'_>, name: &str) -> Result<bool> {
    let request = Request::RemoveApplication {
        name: name.to_owned(),
    };
    run.send(&field(name), &request).await
}

fn secret_of<'a>(ctx: &'a ReconcileContext<'_>, asked: &ApplicationSpec) -> Option<&'a Object> {
    ctx.observed
        .object("Secret", &ctx.cluster.names.application(&asked.name))
}

fn result_slot(name: &str) -> String {
    format!("{name}/result")
}

/// What requests determine, without the progress of the webhook.
const fn result(actual: &ApplicationState) -> (&Application, bool) {
    (&actual.application, actual.rotating)
}
