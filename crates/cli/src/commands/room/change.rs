//! The options of `xmpp room add` and `xmpp room set`.

use std::path::PathBuf;

use clap::Args;
use serde::de::DeserializeOwned;
use xmpp_node_api::admin::{AffiliationName, Affiliations, RoleName, RoomSettings, Secret, call};

use crate::commands::chat::{Setting, days};
use crate::{Failure, prompt};

#[derive(Debug, Args)]
pub(crate) struct Change {
    /// Name of the room, or its full address if it is not in the default service.
    pub(super) name: String,
    /// Make the room members-only, unlisted, persistent and fit for end-to-end encryption, and
    /// give its members a bookmark.
    #[arg(long, conflicts_with_all = ["public", "members_only", "non_anonymous"])]
    private: bool,
    /// Let only owners and admins send messages, also in a private room.
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    read_only: Option<bool>,
    /// Let all occupants react to messages with emojis while the room is read-only.
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    read_only_reactions: Option<bool>,
    /// Give all local members a bookmark that joins the room automatically, and that ends with the
    /// membership.
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    bookmark: Option<bool>,
    /// Make this address an owner. This option and the other affiliation options can be repeated.
    #[arg(long, value_name = "ADDRESS")]
    owner: Vec<String>,
    /// Make this address an admin.
    // `--admin` names the node that is asked.
    #[arg(long, value_name = "ADDRESS")]
    room_admin: Vec<String>,
    /// Make this address a member.
    #[arg(long, value_name = "ADDRESS")]
    member: Vec<String>,
    /// Ban this address or domain.
    #[arg(long, value_name = "ADDRESS")]
    outcast: Vec<String>,
    /// Remove the affiliation of this address.
    #[arg(long, value_name = "ADDRESS")]
    unaffiliate: Vec<String>,
    /// Erase the room's messages after this number of days. With `never`, only the cluster's
    /// retention applies.
    #[arg(long, value_name = "DAYS", value_parser = days)]
    archive_days: Option<Setting<u32>>,
    /// File with the room password, or `-` for standard input.
    #[arg(long, value_name = "FILE")]
    password_file: Option<PathBuf>,
    /// Remove the room password.
    #[arg(long, conflicts_with = "password_file")]
    no_password: bool,
    #[command(flatten)]
    settings: Settings,
}

/// The settings that a room service can give as defaults too.
#[derive(Debug, Args)]
pub(super) struct Settings {
    /// Display name of the room.
    #[arg(long, value_name = "TEXT")]
    title: Option<String>,
    /// Description of the room.
    #[arg(long, value_name = "TEXT")]
    description: Option<String>,
    /// Maximum number of occupants [default: 1000].
    #[arg(long, value_name = "NUMBER")]
    max_occupants: Option<u32>,
    /// Keep the room when it is empty [default: true for `room add`].
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    persistent: Option<bool>,
    /// Show the room in the public room list [default: true unless it is private].
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    public: Option<bool>,
    /// Allow only members to enter.
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    members_only: Option<bool>,
    /// Restrict sending messages to members, and to occupants who were granted voice.
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    moderated: Option<bool>,
    /// Show real addresses to all occupants, not only to moderators.
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    non_anonymous: Option<bool>,
    /// Allow participants to change the subject.
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    change_subject: Option<bool>,
    /// Allow all occupants of a members-only room to invite others.
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    allow_invites: Option<bool>,
    /// Notify occupants that the room is publicly logged.
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    logged: Option<bool>,
    /// Store new messages in the room's history and archive. Turning this off erases nothing
    /// [default: true].
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    archived: Option<bool>,
    /// Minimum role for sending private messages: visitor, participant or moderator. `none`
    /// disables them [default: visitor].
    #[arg(long, value_name = "ROLE", value_parser = named::<RoleName>)]
    private_messages: Option<RoleName>,
    /// Comma-separated roles whose presence is broadcast to all occupants [default: all roles].
    #[arg(long, value_name = "ROLES", value_delimiter = ',', value_parser = named::<RoleName>)]
    broadcast_presence: Option<Vec<RoleName>>,
}

impl Change {
    pub(super) fn bookmark(&self) -> Option<bool> {
        self.bookmark.or_else(|| self.private.then_some(true))
    }

    pub(super) fn retention(&self) -> Option<call::SetRoomRetention> {
        self.archive_days.map(|days| call::SetRoomRetention {
            name: self.name.clone(),
            days: days.0,
        })
    }

    pub(super) fn read(self) -> Result<(RoomSettings, Affiliations), Failure> {
        let mut affiliations = Affiliations::new();
        for (addresses, affiliation) in [
            (self.owner, AffiliationName::Owner),
            (self.room_admin, AffiliationName::Admin),
            (self.member, AffiliationName::Member),
            (self.outcast, AffiliationName::Outcast),
            (self.unaffiliate, AffiliationName::None),
        ] {
            for address in addresses {
                if affiliations
                    .insert(address.clone(), affiliation)
                    .is_some_and(|other| other != affiliation)
                {
                    return Err(Failure::Usage(format!(
                        "{address} is listed with two different affiliations: specify only one"
                    )));
                }
            }
        }
        let password = self
            .password_file
            .as_deref()
            .map(prompt::read_secret)
            .transpose()?;
        let settings = RoomSettings {
            password: password.or_else(|| self.no_password.then(|| Secret::new(String::new()))),
            read_only: self.read_only,
            read_only_reactions: self.read_only_reactions,
            ..self.settings.read()
        };
        let settings = if self.private {
            settings.private()
        } else {
            settings
        };
        Ok((settings, affiliations))
    }
}

impl Settings {
    pub(super) fn read(self) -> RoomSettings {
        RoomSettings {
            title: self.title,
            description: self.description,
            password: None,
            max_occupants: self.max_occupants,
            persistent: self.persistent,
            public: self.public,
            members_only: self.members_only,
            moderated: self.moderated,
            non_anonymous: self.non_anonymous,
            change_subject: self.change_subject,
            allow_invites: self.allow_invites,
            logged: self.logged,
            archived: self.archived,
            private_messages: self.private_messages,
            broadcast_presence: self.broadcast_presence,
            ..RoomSettings::default()
        }
    }
}

/// Reads a value by the name that it has in the admin API.
fn named<T: DeserializeOwned>(text: &str) -> Result<T, String> {
    serde_json::from_value(text.into()).map_err(|error| error.to_string())
}
