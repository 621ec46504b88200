//! The settings and token claims by which applications that embed Jitsi Meet control lobby and display names. `jitsi` enforces them.
//!
//! It is a separate module because the stored forms of Jitsi's settings and of [`TokenClaims`](crate::router::TokenClaims) are frozen.

use serde::{Deserialize, Serialize};

use crate::module::{Event, Module, Stored};
use crate::router::{ConferenceClaims, ConfigureError, Digest, Effects, Level, Router, SessionId};

#[derive(Clone, Copy)]
pub(crate) struct JitsiRules(());

const THIS: JitsiRules = JitsiRules(());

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

/// The commands of this module.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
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
}

impl Rules {
    /// Whether a new conference has a lobby.
    pub(super) fn starts_with_lobby(self) -> bool {
        self.lobby_autostart || self.token_lobby_autostart
    }

    /// Whether the server opens lobbies without a moderator.
    pub(super) fn opens_lobbies(self) -> bool {
        self.starts_with_lobby() || self.token_lobby_on_demand
    }
}

impl Module for JitsiRules {
    const SINCE: Level = Level::JITSI_RULES;

    type State = Rules;
    type User = ();
    type Session = ConferenceClaims;
    type Command = Command;

    fn on(cx: &mut Effects<'_>, event: Event<'_>) {
        if let Event::Authorized(session, _) = event {
            cx.change_session(THIS, session, |it| *it = ConferenceClaims::default());
        }
    }

    fn command(cx: &mut Effects<'_>, command: Command) -> Result<(), ConfigureError> {
        match command {
            Command::Set(rules) => cx.change_state(THIS, |it| *it = rules),
            Command::Claims {
                session,
                stream,
                claims,
            } => {
                // A later stream may have shown another token.
                if cx.session(session).is_some_and(|it| it.stream == stream) {
                    cx.change_session(THIS, session, |it| *it = claims);
                }
            }
        }
        Ok(())
    }

    fn session_of(command: &Command) -> Option<SessionId> {
        match command {
            Command::Set(_) => None,
            Command::Claims { session, .. } => Some(*session),
        }
    }

    fn digest_configuration(rules: &Rules, digest: &mut Digest) {
        if *rules != Rules::default() {
            digest.add(&("jitsi_rules", rules));
        }
    }
}

impl Stored for Rules {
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
#[must_use]
pub fn rules(router: &Router) -> Rules {
    *router.state(THIS)
}

/// The claims of a session's token. All are false if it has none.
pub(super) fn claims(router: &Router, session: SessionId) -> ConferenceClaims {
    let claims = router.session_state(THIS, session);
    claims.copied().unwrap_or_default()
}

fn bits<const COUNT: usize>(flags: [bool; COUNT]) -> u64 {
    flags
        .into_iter()
        .fold(0, |all, it| (all << 1) | u64::from(it))
}
