//! Sends the requests of [`crate::settings::domains::self_service`].

use xmpp_core::router::Level;
use xmpp_node_api::admin::call;

use super::{Progress, Run, level, refused};
use crate::reconcile::Result;
use crate::settings::domains::self_service::{Enabled, enabled, fields, request};
use crate::settings::domains::{Item, Kind};

/// Key of the cluster's record: what the spec has [`Enabled`].
const RECORD: &str = "selfService";

impl Progress {
    pub(super) async fn set_self_service(&mut self, run: &mut Run<'_>) -> Result<()> {
        let ctx = run.ctx;
        let spec = &ctx.cluster.spec;
        let wanted = enabled(spec);
        let level = Level(level(run.leader));
        if level < Level::SELF_SERVICE {
            self.report_level(&wanted, level);
            return Ok(());
        }

        let mut noted: Enabled = ctx.noted(RECORD).unwrap_or_default();
        let is_named = |domain: &str| fields(spec, domain).iter().any(|it| it.1.is_some());
        if noted.is_empty() && !spec.domains.iter().any(|it| is_named(&it.name)) {
            return Ok(());
        }

        // Noted first, so that deleting a field takes effect even after a crash.
        noted.extend(wanted.iter().cloned());
        run.note(RECORD, (!noted.is_empty()).then_some(&noted))
            .await?;

        let domains = run.request(call::ListDomains {}).await?;
        for held in &domains {
            if let Some(request) = request(spec, held, &noted) {
                if let Some(error) = run.refusal(&request).await? {
                    let field = Item::new(Kind::Domain, &held.name).field();
                    self.problems.push((Kind::Domain, refused(&field, &error)));
                    continue;
                }
                run.changed = true;
            }
            noted.retain(|it| it.0 != held.name || wanted.contains(it));
        }

        // A domain whose erasure is pending is not listed, but may return.
        noted.retain(|it| {
            wanted.contains(it)
                || self.record.0.contains_key(&Item::new(Kind::Domain, &it.0))
                || domains.iter().any(|held| held.name == it.0)
        });
        run.note(RECORD, (!noted.is_empty()).then_some(&noted))
            .await
    }

    fn report_level(&mut self, wanted: &Enabled, level: Level) {
        for (domain, field) in wanted {
            let message = format!(
                "{}.{field}: requires cluster level {} (release 0.6.0), but the cluster is at level \
                 {level}: see `xmpp cluster level`",
                Item::new(Kind::Domain, domain).field(),
                Level::SELF_SERVICE
            );
            self.problems
                .push((Kind::Domain, ("WaitsForLevel", message)));
        }
    }
}
