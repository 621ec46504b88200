//! Admin requests to members, with the errors of a reconciliation.

use xmpp_node_api::admin::{Call, Request, Response};

use super::{ReconcileContext, ReconcileError, Result};
use crate::api::NewEvent;

impl ReconcileContext<'_> {
    /// Sends a request to the node in a pod.
    pub(super) async fn ask(&self, pod: &str, request: &Request) -> Result<Response> {
        let answer = self.members.call(pod, request).await;
        if let Ok(response) = &answer {
            self.publish_consequences(request, response).await;
        }

        answer.map_err(|error| ReconcileError::Member {
            request: request.name(),
            pod: pod.to_owned(),
            error,
        })
    }

    /// Writes events with the consequences that the node has computed for a change.
    async fn publish_consequences(&self, request: &Request, response: &Response) {
        let consequences = response.consequences();
        let warnings = consequences.warnings.iter().map(|it| it.text.clone());
        let reason = match response {
            Response::MembershipsChanged(changed) if !changed.kept.is_empty() => "MemberStays",
            _ => "ChangeHasWarnings",
        };

        for (warning, reason, sentences) in [
            (true, reason, warnings.collect()),
            (false, "AccessChanged", consequences.access_changes()),
        ] {
            if !sentences.is_empty() {
                let note = sentences.join("; ");
                // Events with the same subject are merged, and keep the first note.
                let subject = format!("{} {note}", request.name());
                let reason = reason.to_owned();
                let event = NewEvent {
                    warning,
                    reason,
                    subject,
                    note,
                };
                self.access.publish(self.resource, event).await;
            }
        }
    }

    /// Like [`Self::ask`], with the declared response type.
    pub(super) async fn request<C: Call>(&self, pod: &str, call: C) -> Result<C::Response> {
        let request = call.into();
        let response = self.ask(pod, &request).await?;
        xmpp_admin::connection::unpack(pod, response).map_err(|error| ReconcileError::Member {
            request: request.name(),
            pod: pod.to_owned(),
            error,
        })
    }
}
