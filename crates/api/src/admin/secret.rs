//! Secrets in requests and responses.

use std::cell::Cell;
use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize, Serializer};

/// A secret in plain text, for an authorized caller. `Debug` never prints it.
#[derive(Clone, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(transparent)]
pub struct Secret(String);

impl Secret {
    /// Wraps a secret.
    #[must_use]
    pub const fn new(secret: String) -> Self {
        Self(secret)
    }

    /// The secret in plain text. Disclose it only to its owner.
    #[must_use]
    pub fn expose(&self) -> &str {
        &self.0
    }
}

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Secret(REDACTED)")
    }
}

impl Serialize for Secret {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let is_hidden = REDACTING.get() && !self.0.is_empty();
        serializer.serialize_str(if is_hidden { "REDACTED" } else { &self.0 })
    }
}

/// Serializes a value with `REDACTED` in place of each [`Secret`] that is not empty, however deeply
/// it is nested.
#[derive(Debug)]
pub struct Redacted<'a, T>(pub &'a T);

impl<T: Serialize> Serialize for Redacted<'_, T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        struct Restore(bool);
        impl Drop for Restore {
            fn drop(&mut self) {
                REDACTING.set(self.0);
            }
        }
        let _restore = Restore(REDACTING.replace(true));
        self.0.serialize(serializer)
    }
}

thread_local! {
    /// Whether a [`Redacted`] is being serialized. Serde cannot pass a context to nested values.
    static REDACTING: Cell<bool> = const { Cell::new(false) };
}
