//! `spec.chat.webClient` and `spec.chat.organization`.

use xmpp_core::router::Level;
use xmpp_node_api::admin::Request;
use xmpp_node_api::status::NodeStatus;

use crate::crd::XmppClusterSpec;
use crate::reconcile::write::settings::{Run, level};
use crate::settings::domains::Problem;

/// The cluster level that stores these settings.
const LEVEL: Level = Level::WEB_CLIENT;

impl Run<'_> {
    /// Sends the values of the spec, or the defaults.
    pub(super) async fn set_web_client(&mut self) -> Result<(), Problem> {
        let spec = &self.ctx.cluster.spec;
        if level(self.leader) < LEVEL.0 {
            return field(spec).map_or(Ok(()), |field| {
                let message = format!(
                    "{field}: requires cluster level {LEVEL} (release 0.5.0); see `kubectl xmpp status`"
                );
                Err(("WaitsForLevel", message))
            });
        }

        let is_wanted = spec.has_web_client();
        let name = spec.chat.as_ref().and_then(|it| it.organization.clone());
        let request = Request::SetWebClient {
            enabled: Some(is_wanted),
            organization: Some(name.unwrap_or_default()),
        };
        if !self.remembers("web client", &request) {
            self.change("spec.chat", &request).await?;
            self.remember("web client", &request);
        }

        if is_wanted && is_absent(self.leader) {
            let message = "spec.chat.webClient: the members' image does not contain the web client: \
                           set spec.image to an image that was built with XMPP_WEB_CLIENT=yes";
            return Err(("WebClientMissing", message.to_owned()));
        }
        Ok(())
    }
}

/// *Pure.* One of the two fields that differs from its default, if any does.
pub(super) fn field(spec: &XmppClusterSpec) -> Option<&'static str> {
    if spec.has_web_client() {
        return Some("spec.chat.webClient");
    }
    let name = spec.chat.as_ref()?.organization.as_ref();
    name.map(|_| "spec.chat.organization")
}

/// *Pure.* Whether a member reports that it lacks the files of the client.
pub(super) fn is_absent(member: &NodeStatus) -> bool {
    let client = member.web_apps.as_ref().and_then(|it| it.client.as_ref());
    client.is_some_and(|it| it.version.is_none())
}
