//! `spec.chat.webClient` and `spec.chat.organization`.

use xmpp_node_api::admin::Request;
use xmpp_node_api::status::NodeStatus;
use xmpp_rules::Level;

use crate::model::Problem;
use crate::reconcile::Result;
use crate::reconcile::write::settings::Run;
use crate::reconcile::write::settings::field::Field;
use crate::settings::chat::Record;
use crate::settings::records::CHAT;

impl Run<'_> {
    /// Sets the web client and the name of the organisation, which have one request and are owned
    /// together.
    pub(super) async fn set_web_client(&mut self, record: &mut Record) -> Result<()> {
        let spec = &self.ctx.cluster.spec;
        let is_on = spec.has_web_client();
        let organization = spec.chat.as_ref().and_then(|it| it.organization.clone());

        let field = Field {
            name: "spec.chat.webClient or spec.chat.organization",
            level: Level::WEB_CLIENT,
            desired: (is_on || organization.is_some()).then_some((is_on, organization)),
            actual: None,
            is_noted: record.has_web_client,
        };
        let mark = |it: &mut Record, is_ours| it.has_web_client = is_ours;
        let request = |(is_on, organization): (bool, Option<String>)| Request::SetWebClient {
            enabled: Some(is_on),
            organization: Some(organization.unwrap_or_default()),
        };

        if self.own(field, (CHAT, record), mark, request).await? && is_on && is_absent(self.leader)
        {
            let message = "spec.chat.webClient: the members' image does not contain the web client: \
                           set spec.image to an image that was built with XMPP_WEB_CLIENT=yes";
            self.problems
                .push(Problem::new("WebClientMissing", message));
        }
        Ok(())
    }
}

/// *Pure.* Whether a member reports that it lacks the files of the client.
pub(super) fn is_absent(member: &NodeStatus) -> bool {
    let client = member.web_apps.as_ref().and_then(|it| it.client.as_ref());
    client.is_some_and(|it| it.version.is_none())
}
