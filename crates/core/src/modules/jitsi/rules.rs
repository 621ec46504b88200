//! The settings and token claims by which applications that embed Jitsi Meet control lobby and
//! display names.

use serde::{Deserialize, Serialize};

use super::THIS;
use crate::module::Stored;
use crate::router::{ConferenceClaims, Digest, Effects, Level, Router, SessionId, levels};

/// The rules of conferences that need level 6.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "see `JitsiFeatures` of the admin API")]
pub struct Rules {
    pub lobby_autostart: bool,
    pub token_lobby_autostart: bool,
    pub token_lobby_bypass: bool,
    pub token_lobby_on_demand: bool,
    pub token_no_wildcard: bool,
    pub token_names: bool,
}

/// The commands for rules and claims.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Replaces the rules.
    Set(Rules),
    /// Completes the token that the preceding `Authorize` has recorded.
    Claims {
        /// The session.
        session: SessionId,
        /// The stream: the number of the request that bound or resumed the session.
        stream: u64,
        /// What the token says.
        claims: ConferenceClaims,
    },
    /// Says whether participants log in with tokens.
    HasTokens(bool),
}

levels!(Command {
    Set | Claims => Level::JITSI_RULES,
    HasTokens => Level::TOKEN_MODERATORS,
});

impl Rules {
    /// Whether a new conference has a lobby.
    pub(super) fn starts_with_lobby(self) -> bool {
        self.lobby_autostart || self.token_lobby_autostart
    }

    /// Whether the server opens lobbies without a moderator.
    pub(super) fn opens_lobbies(self) -> bool {
        self.starts_with_lobby() || self.token_lobby_on_demand
    }

    pub(super) fn digest_configuration(self, digest: &mut Digest) {
        if self != Self::default() {
            digest.add(&("jitsi_rules", self));
        }
    }
}

impl Command {
    /// The session that has caused it.
    pub(crate) fn session(&self) -> Option<SessionId> {
        match self {
            Self::Set(_) | Self::HasTokens(_) => None,
            Self::Claims { session, .. } => Some(*session),
        }
    }
}

impl Stored for Rules {
    /// A few flags need no budget.
    fn size(&self) -> u64 {
        0
    }

    fn checksum(&self) -> u64 {
        bits([
            self.lobby_autostart,
            self.token_lobby_autostart,
            self.token_lobby_bypass,
            self.token_lobby_on_demand,
            self.token_no_wildcard,
            self.token_names,
        ])
    }
}

impl Stored for ConferenceClaims {
    /// A few flags need no budget.
    fn size(&self) -> u64 {
        0
    }

    fn checksum(&self) -> u64 {
        bits([
            self.bypasses_lobby,
            self.needs_lobby,
            self.disables_autostart,
            self.name_is_readonly,
        ])
    }
}

/// The rules in force.
pub fn rules(router: &Router) -> Rules {
    *router.state(THIS).rules
}

/// Whether participants are known to log in with tokens.
pub fn has_tokens(router: &Router) -> bool {
    *router.state(THIS).has_tokens
}

pub(super) fn set_has_tokens(cx: &mut Effects<'_>, value: bool) {
    let level = cx.level();
    cx.change_state(THIS, |it| {
        it.has_tokens.get_mut(level).map(|it| *it = value)
    });
}

/// The claims of a session's token. All are false if it has none.
pub(super) fn claims(router: &Router, session: SessionId) -> ConferenceClaims {
    let participant = router.session_state(THIS, session);
    participant.map(|it| *it.claims).unwrap_or_default()
}

pub(super) fn set_claims(cx: &mut Effects<'_>, session: SessionId, claims: ConferenceClaims) {
    cx.change_session(THIS, session, |it| *it.claims = claims);
}

pub(crate) fn execute(cx: &mut Effects<'_>, command: Command) {
    match command {
        Command::Set(rules) => cx.change_state(THIS, |it| *it.rules = rules),
        Command::HasTokens(value) => set_has_tokens(cx, value),
        Command::Claims {
            session,
            stream,
            claims,
        } => {
            // A later stream may have shown another token.
            if cx.session(session).is_some_and(|it| it.stream == stream) {
                set_claims(cx, session, claims);
            }
        }
    }
}

fn bits<const COUNT: usize>(flags: [bool; COUNT]) -> u64 {
    flags
        .into_iter()
        .fold(0, |all, it| (all << 1) | u64::from(it))
}
