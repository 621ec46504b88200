//! Records what the steps of a reconciliation have changed, or were refused.

use super::{Done, ReconcileError, Result};

impl Done {
    /// Notes it if the API server has refused a request, and then returns `None`. Any other error
    /// ends the reconciliation.
    pub(super) fn note<T>(&mut self, result: Result<T>) -> Result<Option<T>> {
        match result {
            Err(ReconcileError::Api(error)) if error.is_refusal() => {
                let refused = (error.reason().to_owned(), error.to_string());
                self.refused.get_or_insert(refused);
                Ok(None)
            }
            other => other.map(Some),
        }
    }

    pub(super) const fn changed(&self) -> bool {
        self.applied.changed || self.step || self.bridges.changed || self.settings.changed
    }
}
