//! Warns when an omitted option keeps a value that grants access or weakens security.
//!
//! A script may omit the option to withdraw the access, and would still succeed. Values that only
//! restrict, such as the limits of a bridge or the accepted issuers of tokens, get no warning.

use xmpp_admin::progress::say;

use crate::terminal::inline;

/// A risky value that a command has kept because its option was omitted.
#[derive(Debug)]
pub(crate) struct Kept {
    /// What the value allows, as a clause.
    effect: String,
    /// The option that clears the value.
    option: String,
}

impl Kept {
    pub(crate) fn new(effect: impl Into<String>, option: impl Into<String>) -> Self {
        Self {
            effect: effect.into(),
            option: option.into(),
        }
    }

    /// The `owners` that a room service has after a command that gave it the `named` ones.
    pub(crate) fn owners(named: &[String], owners: &[String]) -> Option<Self> {
        let effect = || format!("all rooms are still owned by {}", owners.join(", "));
        (named.is_empty() && !owners.is_empty()).then(|| Self::new(effect(), "--clear owners"))
    }
}

/// Prints a warning for each value on standard error. Call it after the change has succeeded, but
/// before the check of a directory, which already sends secrets with the kept values.
pub(crate) fn warn(all: impl IntoIterator<Item = Kept>) {
    for Kept { effect, option } in all {
        say(format_args!(
            "Warning: omitted options keep their values, so {}\nFix: if you do not want that, use {}\n",
            inline(&effect),
            inline(&option)
        ));
    }
}
