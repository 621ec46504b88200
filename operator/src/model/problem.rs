//! What keeps a part of the spec from being applied.

/// The reason and the message of a condition that reports a fault.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[cfg_attr(test, derive(Default))]
pub struct Problem {
    /// The reason in one word. Programs match it, so a released one never changes.
    pub reason: &'static str,
    /// The field, what is wrong, and the remedy.
    pub message: String,
}

impl Problem {
    /// A problem with this reason.
    pub fn new(reason: &'static str, message: impl Into<String>) -> Self {
        let message = message.into();
        Self { reason, message }
    }

    /// Begins the message with the field or object that has the problem.
    #[must_use]
    pub fn at(self, place: &str) -> Self {
        Self::new(self.reason, format!("{place}: {}", self.message))
    }

    /// Ends the message with a consequence.
    #[must_use]
    pub fn then(self, consequence: &str) -> Self {
        Self::new(self.reason, format!("{}; {consequence}", self.message))
    }
}
