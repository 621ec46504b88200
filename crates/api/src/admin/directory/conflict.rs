//! Accounts whose owner an administrator must decide.

use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::shell::word;

/// A person of the directory who cannot log in, because the person's name and id do not lead to the
/// same account.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DirectoryConflict {
    /// The address of the existing account.
    pub user: String,
    /// The kind of conflict.
    pub kind: DirectoryConflictKind,
    /// The address that the owner of a renamed account has in the directory now.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub new_name: Option<String>,
}

/// The kind of a conflict between an account and the directory.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum DirectoryConflictKind {
    /// The owner of the account has a new name in the directory.
    Renamed,
    /// A person with a different id has the name of the account.
    Reused,
    /// No id shows whether the person who has the name of the account is its owner.
    Unconfirmed,
}

impl DirectoryConflict {
    /// The commands that resolve the conflict.
    #[must_use]
    pub fn fix(&self) -> String {
        let user = &self.user;
        if let Some(new_name) = &self.new_name {
            return format!(
                "check that both names belong to one person, because the account has that person's \
                 history; only then move it with `xmpp user rename {user} {}`",
                word(new_name),
                user = word(user)
            );
        }
        let former = user.replacen('@', ".former@", 1);
        format!(
            "for a new person, free the name with `xmpp user rename {user} {former}` (keeps the data) or `xmpp user remove {user}`; \
             if it is the same person, run `xmpp user link {user}`",
            user = word(user),
            former = word(&former)
        )
    }
}

impl fmt::Display for DirectoryConflict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let user = &self.user;
        match self.kind {
            DirectoryConflictKind::Renamed => write!(
                f,
                "{user} was renamed to {} in the directory, and cannot log in",
                self.new_name.as_deref().unwrap_or("another name")
            ),
            DirectoryConflictKind::Reused => write!(
                f,
                "a different person has the name {user} in the directory, and cannot log in"
            ),
            DirectoryConflictKind::Unconfirmed => write!(
                f,
                "the person named {user} in the directory may not be the owner of that account, and cannot log in"
            ),
        }
    }
}
