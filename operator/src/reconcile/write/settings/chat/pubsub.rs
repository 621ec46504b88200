//! `spec.chat.pubsub` and `spec.chat.pubsubCreators`.

use xmpp_core::router::Level;
use xmpp_node_api::admin::{PubsubChange, Request, call};

use crate::crd::XmppClusterSpec;
use crate::reconcile::write::settings::{Run, level};
use crate::settings::domains::Problem;
use crate::settings::grants::{self, Grants};

const FIELD: &str = "spec.chat.pubsub";
const LEVEL: Level = Level::PUBSUB;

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
    pub(super) async fn set_pubsub(&mut self, wanted: Option<&Pubsub>) -> Result<(), Problem> {
        if level(self.leader) < LEVEL.0 {
            let message = format!(
                "{FIELD}: requires cluster level {LEVEL} (release 0.6.0); see `kubectl xmpp status`"
            );
            return wanted.map_or(Ok(()), |_| Err(("WaitsForLevel", message)));
        }

        let request = Request::SetPubsub(PubsubChange {
            enabled: Some(wanted.is_some()),
            paused: None,
            creators: Some(wanted.map(|it| it.creators.clone()).unwrap_or_default()),
        });

        // The cluster writes addresses in a normal form.
        let before = self.query(call::ShowPubsub {}).await?;
        if !self.remembers(FIELD, &(&request, &before)) {
            self.change(FIELD, &request).await?;
            let after = self.query(call::ShowPubsub {}).await?;
            self.remember(FIELD, &(&request, &after));
        }
        Ok(())
    }
}
