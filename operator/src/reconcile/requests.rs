//! Admin requests to members, with the errors of a reconciliation.

use xmpp_node_api::admin::{Call, Request, Response};

use super::{ReconcileContext, ReconcileError, Result};

impl ReconcileContext<'_> {
    /// Sends a request to the node in a pod.
    pub(super) async fn ask(&self, pod: &str, request: &Request) -> Result<Response> {
        let answer = self.members.call(pod, request).await;
        answer.map_err(|error| ReconcileError::Member {
            request: request.name(),
            pod: pod.to_owned(),
            error,
        })
    }

    /// Like [`Self::ask`], with the declared response type.
    pub(super) async fn request<C: Call>(&self, pod: &str, call: C) -> Result<C::Response> {
        let request = call.into();
        let response = self.ask(pod, &request).await?;
        xmpp_node_client::admin::unpack(pod, response).map_err(|error| ReconcileError::Member {
            request: request.name(),
            pod: pod.to_owned(),
            error,
        })
    }
}
