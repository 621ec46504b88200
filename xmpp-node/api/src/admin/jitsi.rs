//! Jitsi Meet: its settings, and its conferences and videobridges as an administrator sees them.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{Directory, Relay, Secret, Tokens};
use crate::time::Timestamp;

/// An installation of Jitsi Meet. The defaults are those of docker-jitsi-meet.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Jitsi {
    /// The domain of participants, from which all other names follow. Default `meet.jitsi`.
    pub domain: String,
    /// The domain of jicofo, videobridges, jibri and jigasi. Default `auth.<domain>`.
    pub auth_domain: Option<String>,
    /// The domain of guests, if there are any. Default `guest.<domain>`.
    pub guest_domain: Option<String>,
    /// The domain of recorder and transcriber. Default `hidden.<domain>`.
    pub hidden_domain: Option<String>,
    /// The domain of conferences. Default `muc.<domain>`.
    pub muc_domain: Option<String>,
    /// The domain of the rooms in which videobridges and others announce themselves. Default `internal-muc.<domain>`.
    pub internal_muc_domain: Option<String>,
    /// The accounts of Jitsi's programs. Those of jicofo and the videobridge are needed.
    pub accounts: Vec<JitsiAccount>,
    /// Whether an empty password in `accounts` keeps the existing password. If true, a domain that keeps its directory
    /// also keeps its `passwords` setting.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub keeps_passwords: bool,
    /// How participants log in at the domain.
    pub login: JitsiLogin,
    /// Whether to keep the existing LDAP settings that have no Jitsi variable: groups, ID attribute, synchronization
    /// interval and `passwords`.
    pub keeps_ldap_settings: bool,
    /// Whether participants without password or token may log in at the domain of guests.
    pub guests: bool,
    /// The relays announced to participants; by default those of the node.
    pub relays: Vec<Relay>,
    /// The rules of conferences.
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
    /// All its domains, with the defaults filled in.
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

/// The domains that [`Jitsi`] can name.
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

/// The account of one of Jitsi's programs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct JitsiAccount {
    /// The program.
    pub program: JitsiProgram,
    /// The localpart of its address; by default [`JitsiProgram::user`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub user: Option<String>,
    /// The account's password.
    pub password: Secret,
}

/// A program of Jitsi that logs in.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum JitsiProgram {
    /// The focus of conferences.
    Jicofo,
    /// The videobridges.
    Jvb,
    /// The instances of jibri, which record and stream.
    Jibri,
    /// The gateways to telephones.
    Jigasi,
    /// The browser of jibri, at the hidden domain.
    Recorder,
    /// The transcriber of jigasi, at the hidden domain.
    Transcriber,
}

impl JitsiProgram {
    /// The usual localpart of its address.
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

    /// Whether its account is at the hidden domain.
    #[must_use]
    pub const fn is_hidden(self) -> bool {
        matches!(self, Self::Recorder | Self::Transcriber)
    }
}

/// How participants log in.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum JitsiLogin {
    /// Everybody may.
    Anonymous,
    /// As users of the domain.
    Passwords,
    /// As users of a directory.
    Directory(Directory),
    /// By tokens.
    Tokens {
        /// The tokens that are accepted.
        tokens: Tokens,
        /// Whether participants without a token may log in too.
        #[serde(default)]
        allow_empty: bool,
    },
}

/// Declares [`JitsiFeatures`] with the default of each switch.
macro_rules! features {
    ($($(#[$text:meta])* $name:ident = $default:literal,)*) => {
        /// The rules of conferences.
        #[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
        #[serde(default, deny_unknown_fields)]
        pub struct JitsiFeatures {
            $($(#[$text])* pub $name: bool,)*
            /// The most participants of a conference, without Jitsi's programs: 1 to 1000. Default 1000.
            pub max_participants: Option<u32>,
        }

        impl Default for JitsiFeatures {
            fn default() -> Self {
                Self { $($name: $default,)* max_participants: None }
            }
        }
    };
}

features! {
    /// Moderators can let newcomers wait in a lobby. Default on.
    lobby = true,
    /// Moderators can open breakout rooms. Default on.
    breakout_rooms = true,
    /// Moderators can decide who may switch on microphone and camera. Default on.
    av_moderation = true,
    /// Moderators can end a conference for all. Default on.
    end_conference = true,
    /// Participants can make polls. Default on.
    polls = true,
    /// Conferences keep lists of shared files. Default off.
    file_sharing = false,
    /// URLs of the form `/tenant/room` work. Default on.
    tenants = true,
    /// A nick consists of ASCII letters, digits and `_`, and cannot change. Default on.
    validate_nicks = true,
    /// While moderators restrict the chat, the server refuses the messages of others. Default off.
    filter_messages = false,
    /// Guests wait in the lobby until somebody with a token or password has come. Default off.
    wait_for_host = false,
    /// With `wait_for_host`, each such host is a moderator. Default on.
    hosts_are_moderators = true,
    /// The token determines whether a participant is a moderator. Default off.
    token_affiliation = false,
    /// Everybody is a moderator. Default off.
    all_moderators = false,
    /// The claim `sub` of a token must be `*`, the tenant, or without one the domain. Default off.
    verify_subject = false,
}

/// How Jitsi is doing.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct JitsiStatus {
    /// The domain of participants.
    pub domain: String,
    /// The address of jicofo's account.
    pub focus: String,
    /// Whether jicofo has a stream.
    pub focus_connected: bool,
    /// The address of the videobridges' account.
    pub videobridge_user: String,
    /// The videobridges that have announced themselves.
    pub videobridges: Vec<Videobridge>,
    /// The number of conferences.
    pub conferences: u64,
    /// The participants of all conferences and their breakout rooms.
    pub participants: u64,
    /// Those who wait in lobbies.
    pub waiting: u64,
}

/// A videobridge.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Videobridge {
    /// The videobridge's nick in the room where it announces itself.
    pub name: String,
    /// The address of that room.
    pub brewery: String,
    /// Whether it has a stream. If not, its session waits to be resumed.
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
    /// The rules of conferences.
    pub features: JitsiFeatures,
    /// The conferences, sorted by address.
    pub conferences: Vec<Conference>,
}

/// A conference.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Conference {
    /// The address of its room.
    pub jid: String,
    /// The conference's name as in the URL: `room`, or `tenant/room`.
    pub name: String,
    /// The id by which jicofo and the videobridges know it.
    pub meeting_id: String,
    /// When its room was created.
    pub created: Timestamp,
    /// Whether it has a lobby.
    pub lobby: bool,
    /// The number of its breakout rooms.
    pub breakout_rooms: u64,
    /// The participants, including those in breakout rooms and the lobby, but excluding Jitsi's service accounts that
    /// own all rooms.
    pub participants: Vec<Participant>,
}

/// Somebody in a conference.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Participant {
    /// The nick, which Jitsi calls its id.
    pub id: String,
    /// The display name chosen by the participant.
    #[serde(default)]
    pub name: String,
    /// The real address.
    pub jid: String,
    /// Whether it is a moderator.
    pub moderator: bool,
    /// Whether it waits in the lobby.
    #[serde(default)]
    pub waiting: bool,
    /// The name of the breakout room in which it is: any text.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub breakout_room: Option<String>,
}
