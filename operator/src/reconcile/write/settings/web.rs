//! `spec.web`: sends the changes of [`crate::settings::web`]. A problem affects only `WebReady`.

use aws_lc_rs::hmac;
use kube::ResourceExt as _;
use xmpp_node_api::admin::call;
use xmpp_rules::Level;

use super::{Results, Run, Setting, State, Status, changing, no_leader};
use crate::keyring::KeyError;
use crate::model::Problem;
use crate::model::names::SERVES_WEB;
use crate::reconcile::{ReconcileContext, Result};
use crate::settings::records::WEB_ACCOUNTS;
use crate::settings::web::{Desired, Entry, Record, trim};

/// The maximum number of changes in one reconciliation. A member needs a tenth of a second to hash
/// a password.
const MAX_CHANGES: usize = 10;

pub(super) struct WebAccounts {
    desired: Desired,
    record: Record,
}

impl WebAccounts {
    pub(super) fn read(ctx: &ReconcileContext<'_>) -> Result<Option<Self>, KeyError> {
        let record = ctx.noted(WEB_ACCOUNTS).unwrap_or_default();
        if ctx.cluster.spec.web.is_none() && record.values().all(|it| *it == Entry::Removed) {
            return Ok(None);
        }
        let desired = Desired::read(ctx.cluster, &ctx.observed.secrets, &hash_key(ctx)?);
        Ok(Some(Self { desired, record }))
    }
}

impl Setting for WebAccounts {
    const NAME: &str = "web";
    const LEVEL: Level = Level::WEB_ACCOUNTS;

    async fn apply(&mut self, run: &mut Run<'_>) -> Result<()> {
        let Self { desired, record } = self;
        let actual = run.request(call::ListWebAccounts {}).await?;
        let mut changes = desired.changes(record, &actual);
        if changes.is_empty() {
            return Ok(());
        }

        // A full cluster rejects new accounts, which must not hold back the other changes.
        changes.sort_by_key(|change| actual.iter().all(|it| it.name != change.name));
        changes.truncate(MAX_CHANGES);
        // Each account is recorded before its request, so that an interruption loses none.
        record.extend(changes.iter().map(|it| (it.name.clone(), Entry::Unknown)));
        run.note(WEB_ACCOUNTS, Some(&*record)).await?;

        let mut changed = Vec::new();
        for change in changes {
            let field = format!("spec.web: account {}", change.name);
            if run.send(&field, &change.request).await? {
                let verb = if change.after == Entry::Removed {
                    "removed"
                } else {
                    "set"
                };
                changed.push(format!("{verb} {}", change.name));
                record.insert(change.name, change.after);
            }
        }

        if run.changed {
            let note = format!("web accounts now match spec.web: {}", changed.join(", "));
            run.event("WebAccountsChanged", note);
        }
        trim(record);
        run.note(WEB_ACCOUNTS, Some(&*record)).await
    }

    fn report(self, ctx: &ReconcileContext<'_>, state: State<'_>, results: &mut Results) {
        if ctx.cluster.spec.web.is_none() {
            return;
        }

        let mut pods = ctx.observed.pods.iter();
        let is_served = pods.all(|it| it.annotations().contains_key(SERVES_WEB));

        let problem = self.desired.problems.into_iter().next();
        let status = match problem.map_or(state, State::Failed) {
            State::Failed(problem) => Status::False(problem),
            _ if ctx.cluster.spec.web_port().is_none() => {
                let message = "spec.config.web.listen disables the web pages: remove that key";
                Status::False(Problem::new("Disabled", message))
            }
            State::NoLeader => no_leader(),
            State::TooEarly(level) => Status::False(level.too_low("spec.web", Self::LEVEL)),
            State::Changed => changing("the web accounts"),
            State::Unchanged if !is_served => {
                let message =
                    "each member serves the web pages after the operator has restarted its pod";
                Status::Unknown(Problem::new("RestartPending", message))
            }
            State::Unchanged => {
                let message = "open the web pages with `kubectl xmpp web`";
                Status::True("Served", message.to_owned())
            }
        };
        results.set("WebReady", status);
    }
}

/// The record is a ConfigMap, so the key of its hashes comes from a Secret: that of the internal
/// CA, which grants full access anyway.
fn hash_key(ctx: &ReconcileContext<'_>) -> Result<hmac::Key, KeyError> {
    let name = ctx.cluster.names.internal_ca();
    let key = ctx
        .observed
        .secrets
        .own
        .get(&name)
        .and_then(|it| it.get("ca.key"));
    Ok(hmac::Key::new(
        hmac::HMAC_SHA256,
        key.ok_or(KeyError::Damaged(name))?,
    ))
}
