//! What a step reports for one condition of the status.

/// A condition without its transition time and generation, which the report adds.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Verdict {
    /// Its type.
    pub kind: &'static str,
    /// Whether it is true; `None` if that is unknown.
    pub holds: Option<bool>,
    /// Its reason in one word.
    pub reason: String,
    /// Its message.
    pub message: String,
}
