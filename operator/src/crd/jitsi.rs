//! The part of the spec that concerns Jitsi Meet, and the names of the objects of its Helm chart
//! (jitsi-contrib/jitsi-helm 3).

use kube::KubeSchema;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;
use xmpp_node_api::admin::{JitsiFeatures, JitsiProgram};

use super::domains::{DOMAIN, OBJECT};
use super::{DirectorySpec, PodTemplate, RelaySpec, TokensSpec, UsersFrom};

/// A Jitsi Meet installation in the same namespace that uses this cluster instead of Prosody.
#[skip_serializing_none]
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[x_kube(
    validation = Rule::new("has(self.release) || has(self.fullname) || (has(self.secrets) && has(self.secrets.jicofo) && has(self.secrets.jvb))").message("set jitsi.release, jitsi.fullname, or both jitsi.secrets.jicofo and jitsi.secrets.jvb"),
    validation = Rule::new("(has(self.login) && self.login == 'Tokens') == has(self.tokens)").message("'jitsi.login: Tokens' and jitsi.tokens must be set together"),
    validation = Rule::new("(has(self.login) && self.login == 'Directory') == has(self.directory)").message("'jitsi.login: Directory' and jitsi.directory must be set together")
)]
pub struct JitsiSpec {
    /// Name of the Jitsi Helm release. The operator reads the credentials of the Jitsi components
    /// and the settings of Prosody from the release. These settings are the defaults of
    /// `login`, `tokens`, `directory`, `allowEmptyToken`, `guests`, `features`, `relays` and
    /// `admins`.
    #[schemars(length(min = 1, max = 53), regex(pattern = OBJECT))]
    pub release: Option<String>,
    /// Name prefix of the Jitsi chart's objects. Set it if the chart uses `fullnameOverride` or
    /// `nameOverride`. Default: `<release>-jitsi-meet`, or `<release>` if the release name
    /// contains `jitsi-meet`.
    #[schemars(length(min = 1, max = 63), regex(pattern = OBJECT))]
    pub fullname: Option<String>,
    /// Secrets with the credentials of the Jitsi components, to use instead of the Secrets of the
    /// Helm release. This corresponds to `existingSecretName` in the Jitsi chart.
    pub secrets: Option<JitsiSecrets>,
    /// Domain for participants (`xmpp.domain` in the Jitsi chart). It may equal `spec.domain`.
    /// Default `meet.jitsi`.
    #[schemars(length(min = 1, max = 200), regex(pattern = DOMAIN))]
    pub domain: Option<String>,
    /// Domain for the accounts of Jitsi components. Default `auth.<jitsi.domain>`.
    #[schemars(length(min = 1, max = 253), regex(pattern = DOMAIN))]
    pub auth_domain: Option<String>,
    /// Domain for guests. Default `guest.<jitsi.domain>`.
    #[schemars(length(min = 1, max = 253), regex(pattern = DOMAIN))]
    pub guest_domain: Option<String>,
    /// Domain for the recorder and the transcriber. Default `hidden.<jitsi.domain>`.
    #[schemars(length(min = 1, max = 253), regex(pattern = DOMAIN))]
    pub hidden_domain: Option<String>,
    /// Domain for conference rooms. Default `muc.<jitsi.domain>`.
    #[schemars(length(min = 1, max = 253), regex(pattern = DOMAIN))]
    pub muc_domain: Option<String>,
    /// Domain of the rooms in which videobridges announce themselves. Default
    /// `internal-muc.<jitsi.domain>`.
    #[schemars(length(min = 1, max = 253), regex(pattern = DOMAIN))]
    pub internal_muc_domain: Option<String>,
    /// How participants log in. Default: the setting of the Jitsi chart, or `Anonymous`.
    pub login: Option<JitsiLoginKind>,
    /// Specifies which tokens are accepted when `login` is `Tokens`.
    pub tokens: Option<TokensSpec>,
    /// The directory that checks passwords when `login` is `Directory`.
    pub directory: Option<DirectorySpec>,
    /// Allows login to the participant domain (`jitsi.domain`) without a token, even if `login` is
    /// `Tokens`. This corresponds to Jitsi's `JWT_ALLOW_EMPTY`. Default: the setting of the
    /// Jitsi chart, or false.
    pub allow_empty_token: Option<bool>,
    /// The source of participants and their passwords when `login` is `Passwords`.
    pub users_from: Option<UsersFrom>,
    /// Allows login to the guest domain without a password or token (`enableGuests` in the Jitsi
    /// chart). Default: the setting of the Jitsi chart, or false.
    pub guests: Option<bool>,
    /// Conference features and restrictions. The settings of the Jitsi chart take precedence over
    /// the defaults.
    pub features: Option<JitsiFeaturesSpec>,
    /// STUN and TURN servers, at most 16. The Secret of a TURN server may store the shared secret
    /// under the key `secret` or, as in the Jitsi chart, under `TURN_CREDENTIALS`. Default:
    /// the relays of the Jitsi chart, or `clients.relays`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16))]
    pub relays: Vec<RelaySpec>,
    /// Additional addresses that have owner permissions in every room, at most 90.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 90), inner(length(min = 1, max = 1023)))]
    pub admins: Vec<String>,
    /// The HAProxy DaemonSet through which Jitsi pods connect to the members.
    pub proxy: Option<JitsiProxy>,
}

/// How participants log in.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum JitsiLoginKind {
    /// Anyone can log in without credentials.
    #[default]
    Anonymous,
    /// Participants log in with a user name and password stored in the cluster.
    Passwords,
    /// Participants log in with a JSON Web Token.
    Tokens,
    /// Participants are authenticated by an external directory.
    Directory,
}

/// Names of the Secrets that contain the credentials of the Jitsi components. The user name keys
/// are optional.
#[skip_serializing_none]
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct JitsiSecrets {
    /// Secret with the key `JICOFO_AUTH_PASSWORD`.
    #[schemars(length(min = 1, max = 253), regex(pattern = OBJECT))]
    pub jicofo: Option<String>,
    /// Secret with the keys `JVB_AUTH_USER` and `JVB_AUTH_PASSWORD`.
    #[schemars(length(min = 1, max = 253), regex(pattern = OBJECT))]
    pub jvb: Option<String>,
    /// Secret with the keys `JIBRI_XMPP_USER` and `JIBRI_XMPP_PASSWORD`.
    #[schemars(length(min = 1, max = 253), regex(pattern = OBJECT))]
    pub jibri: Option<String>,
    /// Secret with the keys `JIBRI_RECORDER_USER` and `JIBRI_RECORDER_PASSWORD`.
    #[schemars(length(min = 1, max = 253), regex(pattern = OBJECT))]
    pub recorder: Option<String>,
    /// Secret with the keys `JIGASI_XMPP_USER` and `JIGASI_XMPP_PASSWORD`.
    #[schemars(length(min = 1, max = 253), regex(pattern = OBJECT))]
    pub jigasi: Option<String>,
    /// Secret with the keys `JIGASI_TRANSCRIBER_USER` and `JIGASI_TRANSCRIBER_PASSWORD`.
    #[schemars(length(min = 1, max = 253), regex(pattern = OBJECT))]
    pub transcriber: Option<String>,
}

/// The proxy between Jitsi's pods and the members.
#[skip_serializing_none]
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct JitsiProxy {
    /// A container image that contains `haproxy` 2.6 or later. Default
    /// `docker.io/library/haproxy:3.2-alpine`.
    #[schemars(length(min = 1, max = 512))]
    pub image: Option<String>,
    /// Customizes the proxy pods. The main container is named `haproxy`. A proxy pod must run on
    /// every Node that runs a Jitsi pod. By default, proxy pods run on all Nodes and tolerate
    /// all taints.
    pub pod_template: Option<PodTemplate>,
}

/// Declares [`JitsiFeaturesSpec`], whose switches have the names of those of the admin API.
macro_rules! features {
    ($($(#[$text:meta])* $name:ident,)* @options $($(#[$about:meta])* $option:ident,)*) => {
        /// Conference features and restrictions.
        #[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
        #[serde(rename_all = "camelCase", deny_unknown_fields)]
        pub struct JitsiFeaturesSpec {
            $(
                $(#[$text])*
                #[serde(default, skip_serializing_if = "Option::is_none")]
                pub $name: Option<bool>,
            )*
            /// Maximum number of participants per conference, excluding Jitsi components. Default
            /// 1000.
            #[serde(default, skip_serializing_if = "Option::is_none")]
            #[schemars(range(min = 1, max = 1000))]
            pub max_participants: Option<i32>,
            $(
                $(#[$about])*
                #[serde(default, skip_serializing_if = "Option::is_none")]
                pub $option: Option<bool>,
            )*
        }

        impl From<&JitsiFeaturesSpec> for JitsiFeatures {
            fn from(asked: &JitsiFeaturesSpec) -> Self {
                let usual = Self::default();
                Self {
                    $($name: asked.$name.unwrap_or(usual.$name),)*
                    max_participants: asked.max_participants.map(i32::unsigned_abs),
                    $($option: asked.$option,)*
                }
            }
        }
    };
}

features! {
    /// Moderators can require new participants to wait in a lobby. Default true.
    lobby,
    /// Moderators can open breakout rooms. Default true.
    breakout_rooms,
    /// Moderators can control who may enable their microphone and camera. Default true.
    av_moderation,
    /// Moderators can end a conference for all participants. Default true.
    end_conference,
    /// Participants can create polls. Default true.
    polls,
    /// Each conference keeps a list of the files that participants share. Default false.
    file_sharing,
    /// Enables conference URLs of the form `/<tenant>/<room>`. Default true.
    tenants,
    /// Restricts nicknames to ASCII letters, digits and `_`, and prevents nickname changes. Default
    /// true.
    validate_nicks,
    /// Rejects messages from non-moderators while a moderator has restricted the chat. Default
    /// false.
    filter_messages,
    /// Guests wait in the lobby until a host (a participant with a token or password) joins.
    /// Default false.
    wait_for_host,
    /// If `waitForHost` is true, every host becomes a moderator. Default true.
    hosts_are_moderators,
    /// Assigns the moderator role based on the participant's token. Default false.
    token_affiliation,
    /// Every participant is a moderator. Default false.
    all_moderators,
    /// Requires a token's `sub` claim to be either `*` or the name of the room's tenant. For a room
    /// without a tenant, the claim must be `*` or the value of `jitsi.domain`. Default false.
    verify_subject,
    /// Every conference starts with the lobby enabled.
    /// Requires cluster level 6. Default false.
    lobby_autostart,
    /// Every conference starts with the lobby enabled, and a token whose
    /// `context.room.lobby_autostart` is false disables that lobby. Requires cluster level 6.
    /// Default false.
    token_lobby_autostart,
    /// A token whose `context.user.lobby_bypass` is true bypasses the lobby.
    /// Requires cluster level 6. Default false.
    token_lobby_bypass,
    /// A token whose `context.user.lobby` is true enables the lobby, and its holder waits there.
    /// All other tokens bypass the lobby. Requires cluster level 6. Default false.
    token_lobby_on_demand,
    /// Tokens that are valid for all rooms, or whose `sub` is `*`, cannot enter a conference.
    /// Requires cluster level 6. Default false.
    token_no_wildcard,
    /// Participants cannot change a display name that their token sets.
    /// Requires cluster level 6. Default false.
    token_names,
    @options
    /// Authors can edit and delete chat messages, and moderators can delete all. Requires cluster
    /// level 9. Default true; false in an installation from before that level, until it is set.
    message_moderation,
    /// Participants can send messages only through a conference, not to accounts. Requires cluster
    /// level 9. Default true; false in an installation from before that level, until it is set.
    filter_direct_messages,
    /// Messages of participants can enter archives and offline queues. Requires cluster level 9.
    /// Default false.
    store_messages,
    /// All participants see `context.user` and `context.group` of each token. Requires cluster
    /// level 9. Default false.
    presence_identity,
    /// The videobridge transcribes a new conference when a moderator asks for captions. Requires
    /// cluster level 9. Default false.
    async_transcription,
}

/// Where the account of one of Jitsi's programs is.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AccountSource {
    /// The program.
    pub program: JitsiProgram,
    /// The field of the program in `secrets`.
    pub field: &'static str,
    /// Name of the Secret.
    pub secret: String,
    /// What the Secret's keys have before `_USER` and `_PASSWORD`.
    pub keys: &'static str,
    /// The spec names the Secret itself, and not by the release.
    pub is_named: bool,
}

impl JitsiSpec {
    /// The domain of participants.
    pub fn domain(&self) -> &str {
        self.domain.as_deref().unwrap_or("meet.jitsi")
    }

    /// The name of an object of the chart, if the spec names a release.
    pub fn of_chart(&self, suffix: &str) -> Option<String> {
        let full = match (&self.fullname, &self.release) {
            (Some(full), _) => full.clone(),
            (None, Some(release)) if release.contains("jitsi-meet") => release.clone(),
            (None, Some(release)) => format!("{release}-jitsi-meet"),
            (None, None) => return None,
        };
        let cut: String = full.chars().take(63).collect();
        Some(format!("{}-{suffix}", cut.trim_end_matches('-')))
    }

    /// The name of Prosody's StatefulSet, and of its ConfigMap.
    pub fn prosody(&self) -> Option<String> {
        self.of_chart("prosody")
    }

    /// The kinds and names of the objects that every release has, and that hold its access rules.
    pub fn chart_objects(&self) -> Vec<(&'static str, String)> {
        let all = [
            ("StatefulSet", self.prosody()),
            ("ConfigMap", self.of_chart("common")),
            ("ConfigMap", self.prosody()),
        ];
        all.into_iter()
            .filter_map(|(kind, name)| Some((kind, name?)))
            .collect()
    }

    /// The Secrets that may have accounts. The chart makes those of the programs that it installs.
    pub fn accounts(&self) -> Vec<AccountSource> {
        use JitsiProgram::{Jibri, Jicofo, Jigasi, Jvb, Recorder, Transcriber};
        let given = self.secrets.clone().unwrap_or_default();
        let one = |program| {
            let (field, named, suffix, keys) = match program {
                Jicofo => ("jicofo", &given.jicofo, "jicofo-secret", "JICOFO_AUTH"),
                Jvb => ("jvb", &given.jvb, "jvb-secret", "JVB_AUTH"),
                Jibri => ("jibri", &given.jibri, "jibri-secret-xmpp", "JIBRI_XMPP"),
                Recorder => (
                    "recorder",
                    &given.recorder,
                    "jibri-secret-recorder",
                    "JIBRI_RECORDER",
                ),
                Jigasi => ("jigasi", &given.jigasi, "jigasi-secret", "JIGASI_XMPP"),
                Transcriber => (
                    "transcriber",
                    &given.transcriber,
                    "transcriber-secret",
                    "JIGASI_TRANSCRIBER",
                ),
            };
            Some(AccountSource {
                program,
                field,
                secret: named.clone().or_else(|| self.of_chart(suffix))?,
                keys,
                is_named: named.is_some(),
            })
        };
        let all = [Jicofo, Jvb, Jibri, Recorder, Jigasi, Transcriber];
        all.into_iter().filter_map(one).collect()
    }

    /// The Secrets of accounts and relays.
    pub(super) fn given_secrets(&self) -> impl Iterator<Item = String> {
        let relays = self.relays.iter().filter_map(|it| it.secret_name.clone());
        let accounts = self.accounts().into_iter();
        accounts.map(|it| it.secret).chain(relays)
    }
}
