//! Jitsi Meet: its settings, and its conferences and videobridges as an administrator sees them.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{Directory, Relay, Secret, Tokens};
use crate::time::Timestamp;

/// An installation of Jitsi Meet. The defaults are those of docker-jitsi-meet.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Jitsi {
    /// The domain of participants, from which the other domains are derived. Default `meet.jitsi`.
    pub domain: String,
    /// The domain of jicofo, videobridges, jibri and jigasi. Default `auth.<domain>`.
    pub auth_domain: Option<String>,
    /// The domain of guests, if there are any. Default `guest.<domain>`.
    pub guest_domain: Option<String>,
    /// The domain of recorder and transcriber. Default `hidden.<domain>`.
    pub hidden_domain: Option<String>,
    /// The domain of conferences. Default `muc.<domain>`.
    pub muc_domain: Option<String>,
    /// The domain of the rooms in which videobridges and others announce themselves. Default
    /// `internal-muc.<domain>`.
    pub internal_muc_domain: Option<String>,
    /// The Jitsi service accounts. Accounts for jicofo and the videobridge are required.
    pub accounts: Vec<JitsiAccount>,
    /// Whether an empty password in `accounts` keeps the existing password. If true, a domain that
    /// keeps its directory also keeps its `passwords` setting.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub keeps_passwords: bool,
    /// How participants authenticate.
    pub login: JitsiLogin,
    /// Whether to keep the existing LDAP settings that have no Jitsi variable: groups, ID
    /// attribute, synchronization interval and `passwords`.
    pub keeps_ldap_settings: bool,
    /// Whether participants without a password or token may log in to the guest domain.
    pub guests: bool,
    /// The relays announced to participants. Defaults to the node's relays.
    pub relays: Vec<Relay>,
    /// The conference settings.
    pub features: JitsiFeatures,
    /// Additional addresses that own all rooms.
    pub admins: Vec<String>,
}

impl Default for Jitsi {
    fn default() -> Self {
        Self {
            domain: "meet.jitsi".to_owned(),
            auth_domain: None,
            guest_domain: None,
            hidden_domain: None,
            muc_domain: None,
            internal_muc_domain: None,
            accounts: Vec::new(),
            keeps_passwords: false,
            login: JitsiLogin::Anonymous,
            keeps_ldap_settings: false,
            guests: false,
            relays: Vec::new(),
            features: JitsiFeatures::default(),
            admins: Vec::new(),
        }
    }
}

impl Jitsi {
    /// All Jitsi domains, with defaults applied.
    #[must_use]
    pub fn domains(&self) -> JitsiDomains {
        let or = |given: &Option<String>, label: &str| {
            given
                .clone()
                .unwrap_or_else(|| format!("{label}.{}", self.domain))
        };
        JitsiDomains {
            auth: or(&self.auth_domain, "auth"),
            guest: or(&self.guest_domain, "guest"),
            hidden: or(&self.hidden_domain, "hidden"),
            muc: or(&self.muc_domain, "muc"),
            internal_muc: or(&self.internal_muc_domain, "internal-muc"),
        }
    }
}

/// The configurable domains of [`Jitsi`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JitsiDomains {
    /// See [`Jitsi::auth_domain`].
    pub auth: String,
    /// See [`Jitsi::guest_domain`].
    pub guest: String,
    /// See [`Jitsi::hidden_domain`].
    pub hidden: String,
    /// See [`Jitsi::muc_domain`].
    pub muc: String,
    /// See [`Jitsi::internal_muc_domain`].
    pub internal_muc: String,
}

/// A Jitsi service account.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct JitsiAccount {
    /// The service that uses the account.
    pub program: JitsiProgram,
    /// The localpart of the account's address; by default [`JitsiProgram::user`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub user: Option<String>,
    /// The account's password.
    pub password: Secret,
}

/// A Jitsi service that logs in.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum JitsiProgram {
    /// The conference focus, which manages conferences.
    Jicofo,
    /// The videobridges.
    Jvb,
    /// The instances of jibri, which record and stream.
    Jibri,
    /// The telephony gateways.
    Jigasi,
    /// The browser of jibri, at the hidden domain.
    Recorder,
    /// The transcriber of jigasi, at the hidden domain.
    Transcriber,
}

impl JitsiProgram {
    /// The default localpart of the service's address.
    #[must_use]
    pub const fn user(self) -> &'static str {
        match self {
            Self::Jicofo => "focus",
            Self::Jvb => "jvb",
            Self::Jibri => "jibri",
            Self::Jigasi => "jigasi",
            Self::Recorder => "recorder",
            Self::Transcriber => "transcriber",
        }
    }

    /// Whether the service's account is in the hidden domain.
    #[must_use]
    pub const fn is_hidden(self) -> bool {
        matches!(self, Self::Recorder | Self::Transcriber)
    }
}

/// How participants log in.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum JitsiLogin {
    /// No authentication is required.
    Anonymous,
    /// Participants log in as users of the domain.
    Passwords,
    /// Participants log in as users of a directory.
    Directory(Directory),
    /// Participants log in with tokens.
    Tokens {
        /// The tokens that are accepted.
        tokens: Tokens,
        /// Whether participants without a token may log in too.
        #[serde(default)]
        allow_empty: bool,
    },
}

/// Declares [`JitsiFeatures`] with the default of each feature. Those of level 6 are omitted while
/// they are off. Those of level 9 are optional,
/// because an installation from before that level has other defaults.
macro_rules! features {
    ($($(#[$text:meta])* $name:ident = $default:literal,)* @level_6 $($(#[$more:meta])* $new:ident,)* @level_9 $($(#[$about:meta])* $option:ident = $usual:literal,)*) => {
        /// The conference settings. An omitted feature for chat and privacy keeps its value, and
        /// any other gets its default.
        #[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
        #[serde(default, deny_unknown_fields)]
        pub struct JitsiFeatures {
            $($(#[$text])* pub $name: bool,)*
            /// Maximum number of participants per conference, excluding Jitsi services: 1 to 1000.
            /// Default 1000.
            pub max_participants: Option<u32>,
            $($(#[$more])* #[serde(skip_serializing_if = "std::ops::Not::not")] pub $new: bool,)*
            $(
                $(#[$about])*
                #[serde(skip_serializing_if = "Option::is_none")]
                pub $option: Option<bool>,
            )*
        }

        impl JitsiFeatures {
            /// The name and the value of each option that has a value. These are the features that
            /// require cluster level 9.
            #[must_use]
            pub fn options(&self) -> Vec<(&'static str, bool)> {
                let all = [$((stringify!($option), self.$option),)*];
                all.into_iter().filter_map(|(name, value)| Some((name, value?))).collect()
            }

            /// The option with this name.
            pub fn option_mut(&mut self, name: &str) -> Option<&mut Option<bool>> {
                match name {
                    $(stringify!($option) => Some(&mut self.$option),)*
                    _ => None,
                }
            }

            /// Gives the omitted options their values in the `current` installation, or their
            /// defaults if there is none.
            pub fn complete_options(&mut self, current: Option<&Self>) {
                $(self.$option = self.$option.or(current.map_or(Some($usual), |it| it.$option));)*
            }

            /// Gives the omitted options their defaults, if they have a value in the `current`
            /// installation. The others stay without one.
            pub fn reset_options(&mut self, current: &Self) {
                $(self.$option = self.$option.or(current.$option.and(Some($usual)));)*
            }
        }

        impl JitsiFeatures {
            /// The name and the value of each feature that is either on or off, sorted by name.
            #[must_use]
            pub fn switches(&self) -> Vec<(&'static str, bool)> {
                let mut all = vec![$((stringify!($name), self.$name),)* $((stringify!($new), self.$new),)*];
                all.sort_unstable();
                all
            }

            /// The switch with this name.
            pub fn switch_mut(&mut self, name: &str) -> Option<&mut bool> {
                match name {
                    $(stringify!($name) => Some(&mut self.$name),)*
                    $(stringify!($new) => Some(&mut self.$new),)*
                    _ => None,
                }
            }

            /// The name of the first enabled feature that requires cluster level 6.
            #[must_use]
            pub fn needing_level_6(&self) -> Option<&'static str> {
                let all = [$((stringify!($new), self.$new),)*];
                all.into_iter().find_map(|(name, is_on)| is_on.then_some(name))
            }
        }

        impl Default for JitsiFeatures {
            fn default() -> Self {
                Self { $($name: $default,)* max_participants: None, $($new: false,)* $($option: None,)* }
            }
        }
    };
}

features! {
    /// Moderators can require new participants to wait in a lobby. Default on.
    lobby = true,
    /// Moderators can open breakout rooms. Default on.
    breakout_rooms = true,
    /// Moderators can control who may enable their microphone and camera. Default on.
    av_moderation = true,
    /// Moderators can end a conference for all participants. Default on.
    end_conference = true,
    /// Participants can create polls. Default on.
    polls = true,
    /// Conferences keep lists of shared files. Default off.
    file_sharing = false,
    /// URLs of the form `/tenant/room` are supported. Default on.
    tenants = true,
    /// A nick consists of ASCII letters, digits and `_`, and cannot change. Default on.
    validate_nicks = true,
    /// While chat is restricted, the server rejects messages from non-moderators. Default off.
    filter_messages = false,
    /// Guests wait in the lobby until a host (a participant with a token or password) joins.
    /// Default off.
    wait_for_host = false,
    /// With `wait_for_host`, every host is a moderator. Default on.
    hosts_are_moderators = true,
    /// The token determines whether a participant is a moderator. Default off.
    token_affiliation = false,
    /// All participants are moderators. Default off.
    all_moderators = false,
    /// The claim `sub` of a token must be `*` or the tenant (the domain if there is no tenant).
    /// Default off.
    verify_subject = false,
    @level_6
    /// Every conference starts with the lobby enabled.
    /// Requires cluster level 6. Default off.
    lobby_autostart,
    /// Every conference starts with the lobby enabled, and a token whose
    /// `context.room.lobby_autostart` is false disables that lobby. Requires cluster level 6.
    /// Default off.
    token_lobby_autostart,
    /// A token whose `context.user.lobby_bypass` is true bypasses the lobby.
    /// Requires cluster level 6. Default off.
    token_lobby_bypass,
    /// A token whose `context.user.lobby` is true enables the lobby, and its holder waits there.
    /// All other tokens bypass the lobby. Requires cluster level 6. Default off.
    token_lobby_on_demand,
    /// Tokens that are valid for all rooms, or whose `sub` is `*`, cannot enter a conference.
    /// Requires cluster level 6. Default off.
    token_no_wildcard,
    /// Participants cannot change a display name that their token sets.
    /// Requires cluster level 6. Default off.
    token_names,
    @level_9
    /// Authors can edit and delete chat messages, and moderators can delete all. Requires cluster
    /// level 9. Default on; off in an installation from before that level, until it is set.
    message_moderation = true,
    /// Participants can send messages only through a conference, not to accounts. Requires cluster
    /// level 9. Default on; off in an installation from before that level, until it is set.
    filter_direct_messages = true,
    /// Messages of participants can enter archives and offline queues. Requires cluster level 9.
    /// Default off.
    store_messages = false,
    /// All participants see `context.user` and `context.group` of each token. Requires cluster
    /// level 9. Default off.
    presence_identity = false,
    /// The videobridge transcribes a new conference when a moderator asks for captions. Requires
    /// cluster level 9. Default off.
    async_transcription = false,
}

/// The status of Jitsi Meet.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct JitsiStatus {
    /// The domain of participants.
    pub domain: String,
    /// The address of jicofo's account.
    pub focus: String,
    /// Whether jicofo is connected.
    pub focus_connected: bool,
    /// The address of the videobridges' account.
    pub videobridge_user: String,
    /// The videobridges that have announced themselves.
    pub videobridges: Vec<Videobridge>,
    /// The number of conferences.
    pub conferences: u64,
    /// The number of participants in all conferences and their breakout rooms.
    pub participants: u64,
    /// The number of participants waiting in lobbies.
    pub waiting: u64,
    /// Whether the private chat of conferences enters the archives of users with accounts.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub archives_chat: bool,
    /// Whether all participants see the claims of each token.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub shows_claims: bool,
    /// The features that were set to store or to show more than Jitsi does by default.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub chosen: Vec<String>,
}

/// A videobridge.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Videobridge {
    /// The videobridge's nick in the room where it announces itself.
    pub name: String,
    /// The address of the room where the videobridge announces itself.
    pub brewery: String,
    /// Whether the videobridge is connected. If false, its session can still be resumed.
    pub connected: bool,
    /// Whether jicofo is in the same room and can therefore use this videobridge.
    pub seen_by_focus: bool,
    /// The reported `version`, `region` and `stress_level`, if any.
    pub stats: std::collections::BTreeMap<String, String>,
}

/// Jitsi with all its conferences.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct JitsiDetails {
    /// The status of Jitsi; absent if it is not set up.
    pub status: Option<JitsiStatus>,
    /// The conference settings.
    pub features: JitsiFeatures,
    /// The conferences, sorted by address.
    pub conferences: Vec<Conference>,
    /// Whether the domain of participants has users and was not created for Jitsi. Their messages
    /// outside of conferences are stored as in any other domain.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub keeps_archives: bool,
}

/// A conference.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Conference {
    /// The address of the conference room.
    pub jid: String,
    /// The conference's name as in the URL: `room`, or `tenant/room`.
    pub name: String,
    /// The conference ID used by jicofo and the videobridges.
    pub meeting_id: String,
    /// When the conference room was created.
    pub created: Timestamp,
    /// Whether the conference has a lobby.
    pub lobby: bool,
    /// The number of breakout rooms.
    pub breakout_rooms: u64,
    /// The participants, including those in breakout rooms and the lobby, but excluding Jitsi's
    /// service accounts that own all rooms.
    pub participants: Vec<Participant>,
}

/// A conference participant.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Participant {
    /// The nickname, which Jitsi uses as the participant ID.
    pub id: String,
    /// The display name chosen by the participant.
    #[serde(default)]
    pub name: String,
    /// The real address.
    pub jid: String,
    /// Whether the participant is a moderator.
    pub moderator: bool,
    /// Whether the participant is waiting in the lobby.
    #[serde(default)]
    pub waiting: bool,
    /// The name of the participant's current breakout room, which can be arbitrary text.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub breakout_room: Option<String>,
}
