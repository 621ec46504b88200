//! `spec.chat.pubsub` and `spec.chat.pubsubCreators`.

use xmpp_node_api::admin::{PubsubChange, Request, call};
use xmpp_rules::Level;

use crate::crd::XmppClusterSpec;
use crate::model::Problem;
use crate::reconcile::Result;
use crate::reconcile::write::settings::Run;
use crate::reconcile::write::settings::field::Field;
use crate::settings::chat::Record;
use crate::settings::grants::{self, Grants};
use crate::settings::records::CHAT;

const FIELD: &str = "spec.chat.pubsub";
/// The slot for what the cluster has shown after the last change.
const SHOWN: &str = "shown pubsub";

/// The service that the spec asks for.
#[derive(Hash)]
pub(super) struct Pubsub {
    creators: Vec<String>,
    /// Names the removed users whom `creators` omits.
    pub(super) withheld: Option<Problem>,
}

impl Pubsub {
    pub(super) fn read(spec: &XmppClusterSpec, grants: &Grants) -> Option<Self> {
        let mut creators = spec.pubsub_creators()?.clone();
        let field = "spec.chat.pubsubCreators";
        let withheld = grants.withhold(field, grants::PUBSUB, &mut Vec::new(), [&mut creators]);
        Some(Self { creators, withheld })
    }
}

impl Run<'_> {
    /// Switches the service on or off.
    pub(super) async fn set_pubsub(
        &mut self,
        desired: Option<&Pubsub>,
        record: &mut Record,
    ) -> Result<()> {
        // The cluster writes addresses in a normal form, so it is compared with its last answer.
        let is_shown = self.level().has(Level::PUBSUB) && (desired.is_some() || record.has_pubsub);
        if is_shown && !self.remembers(SHOWN, &self.request(call::ShowPubsub {}).await?) {
            self.slots.remove(FIELD);
        }

        let field = Field {
            name: FIELD,
            level: Level::PUBSUB,
            desired: desired.map(|it| Some(it.creators.clone())),
            actual: None,
            is_noted: record.has_pubsub,
        };
        let mark = |it: &mut Record, is_ours| it.has_pubsub = is_ours;
        let request = |creators: Option<Vec<String>>| {
            Request::SetPubsub(PubsubChange {
                enabled: Some(creators.is_some()),
                paused: None,
                creators: Some(creators.unwrap_or_default()),
            })
        };

        if self.own(field, (CHAT, record), mark, request).await? && is_shown {
            let shown = self.request(call::ShowPubsub {}).await?;
            self.remember(SHOWN, &shown);
        }
        Ok(())
    }
}
