//! The memory that a member gets.

use super::XmppClusterSpec;
use crate::api::quantity;

const DEFAULT_LIMIT: &str = "1Gi";

impl XmppClusterSpec {
    /// The memory limit of a member. The default rises to the request, which Kubernetes would refuse otherwise.
    #[must_use]
    pub fn memory_limit(&self) -> &str {
        let resources = self.resources.as_ref();
        let limit = resources.and_then(|it| it.limits.as_ref()?.memory.as_deref());
        let request = resources.and_then(|it| it.requests.as_ref()?.memory.as_deref());
        let higher = request.filter(|it| quantity(it) > quantity(DEFAULT_LIMIT));
        limit.or(higher).unwrap_or(DEFAULT_LIMIT)
    }
}
