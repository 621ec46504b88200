//! Invitations of users, and password resets by link.

use std::ops::RangeInclusive;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use super::Secret;
use crate::time::Timestamp;

/// A pending invitation or password reset, without its token.
#[skip_serializing_none]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct UserInvitation {
    /// Identifies the invitation in lists and logs: 12 hexadecimal digits. It is not secret.
    pub id: String,
    /// What the link permits.
    pub kind: InvitationKind,
    /// The user to create or reset, the inviter of a contact, or the domain if the invitee chooses
    /// a name.
    pub address: String,
    /// The user who created the invitation; absent if an administrator or an application did.
    pub creator: Option<String>,
    /// The application that created the invitation, and with which it ends.
    pub application: Option<String>,
    /// Whether the cluster has not recorded if an administrator or an application created it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub creator_unknown: bool,
    /// When the invitation expires.
    pub expires: Timestamp,
    /// The display name of the new user.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub display_name: String,
    /// The groups of the new user.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub groups: Vec<String>,
    /// The addresses of further rooms of the new user.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub rooms: Vec<String>,
    /// How many more accounts a multi-use invitation creates; absent for any other.
    pub uses: Option<u32>,
}

impl UserInvitation {
    /// The range of lifetimes in seconds, up to 90 days.
    pub const SECONDS: RangeInclusive<u32> = 1..=90 * 86_400;

    /// What the new user gets, as pairs of a label and a text.
    pub fn welcome(&self) -> impl Iterator<Item = (&'static str, String)> {
        let all = [
            ("Display name", self.display_name.clone()),
            ("Groups", self.groups.join(", ")),
            ("Rooms", self.rooms.join(", ")),
        ];
        all.into_iter().filter(|(_, text)| !text.is_empty())
    }

    /// Who has created it, in human-readable form.
    #[must_use]
    pub fn described_creator(&self) -> String {
        match (&self.creator, &self.application) {
            (Some(user), _) => user.clone(),
            (None, Some(name)) => format!("application {name}"),
            (None, None) if self.creator_unknown => "an administrator or application".to_owned(),
            (None, None) => "an administrator".to_owned(),
        }
    }

    /// How often the link works, such as "once".
    #[must_use]
    pub fn how_often(&self) -> String {
        match self.uses {
            None | Some(1) => "once".to_owned(),
            Some(uses) => format!("{uses} times"),
        }
    }

    /// The domain in its address.
    #[must_use]
    pub fn domain(&self) -> &str {
        self.address.rsplit('@').next().unwrap_or_default()
    }

    /// Whether a text has the form of an [`id`](Self::id), and so is not a link.
    #[must_use]
    pub fn is_id(text: &str) -> bool {
        text.len() == 12 && text.bytes().all(|it| it.is_ascii_hexdigit())
    }
}

/// What the link of an invitation permits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum InvitationKind {
    /// Creating an account.
    Account,
    /// Setting a new password.
    Reset,
    /// Becoming a contact of the inviter.
    Contact,
    /// Becoming a contact of the inviter, optionally with a new account.
    ContactOrAccount,
}

impl InvitationKind {
    /// The name in JSON.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Account => "account",
            Self::Reset => "reset",
            Self::Contact => "contact",
            Self::ContactOrAccount => "contact-or-account",
        }
    }
}

/// A new invitation or password reset with its links. The cluster cannot show the links again.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct InvitationLink {
    /// The invitation.
    #[serde(flatten)]
    pub invitation: UserInvitation,
    /// The `xmpp:` URI, for apps and QR codes.
    pub uri: Secret,
    /// The URL of the landing page; absent if the public URL of the HTTPS port is unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub url: Option<Secret>,
    /// What the caller may not have intended.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<super::Warning>,
}

/// The pending invitations, and the settings for invitations.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct UserInvitations {
    /// Those of administrators first, then sorted by expiry.
    pub invitations: Vec<UserInvitation>,
    /// The addresses and domains of the users who may invite new users.
    pub inviters: Vec<String>,
    /// The public URL below which landing pages are served; absent if it is unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub url: Option<String>,
}
