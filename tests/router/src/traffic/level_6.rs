//! Random commands for the six sections that only level 6 has.

use super::*;
use xmpp_core::modules::accounts::local_accounts::Mark;
use xmpp_core::modules::jitsi::rules::{self, Rules};
use xmpp_core::modules::store::disabled_chat::Selection;
use xmpp_core::modules::{jitsi, muc};

/// The seconds after which the history of a room moves to the store.
const IDLE: u64 = 901;
/// The seconds after which a destroyed room is forgotten.
const MONTH: u64 = 32 * 86_400;

impl Traffic {
    pub(super) fn level_6_step(&mut self) {
        let (user, room) = (self.one_of(&USERS), self.one_of(&["hall", "den"]));
        let flag = self.below(3) > 0;
        let command = match self.below(200) {
            0..3 => {
                let rules = Rules {
                    token_names: flag,
                    ..Rules::default()
                };
                rules::Command::Set(rules).into()
            }
            3 | 4 => {
                let site = jitsi::Site {
                    domain: DOMAIN.to_owned(),
                    conferences: "rooms.test".to_owned(),
                    ..Default::default()
                };
                jitsi::Command::Set(flag.then(|| site.into())).into()
            }
            5..8 => Selection {
                pep: flag,
                ..Selection::default()
            }
            .into(),
            8 | 9 => accounts::mark(user, Mark::Local),
            10 => accounts::mark(user, Mark::Reserved("subject".into())),
            11..14 => {
                let change = RoomChange {
                    expected: None,
                    settings: RoomSettings {
                        persistent: true,
                        ..RoomSettings::default()
                    },
                    affiliations: Vec::new(),
                };
                let room = room.to_owned();
                muc::Command::Put { room, change }.into()
            }
            14 => Command::DestroyRoom { room },
            15..20 => {
                self.harness.index += IDLE;
                Command::Tick
            }
            20 if !flag => {
                self.harness.index += MONTH;
                Command::Tick
            }
            21..50 => return self.show_token(flag),
            50..60 => return self.talk(room),
            _ => return,
        };
        self.harness.propose(1, &command);
    }

    /// The ID, the stream, the node and the name of a random session that has a stream.
    pub(super) fn attached(&mut self) -> Option<(SessionId, u64, u64, Jid)> {
        let count = self.harness.router.sessions().len();
        let which = self.below(count.max(1));
        let (session, it) = self.harness.router.sessions().nth(which)?;
        Some((session, it.stream, it.attached?.node, it.name.clone()))
    }

    /// A session shows a token, which resets its claims, or adds claims to it.
    fn show_token(&mut self, has_claims: bool) {
        let Some((session, stream, node, _)) = self.attached() else {
            return;
        };
        let command = if has_claims {
            let claims = ConferenceClaims {
                bypasses_lobby: true,
                ..ConferenceClaims::default()
            };
            Command::from(rules::Command::Claims {
                session,
                stream,
                claims,
            })
        } else {
            let claims = TokenClaims {
                domain: DOMAIN.to_owned(),
                ..TokenClaims::default()
            };
            Command::Authorize {
                session,
                stream,
                claims: claims.into(),
            }
        };
        self.harness.propose(node, &command);
    }

    /// A client enters a room and talks, or a bridge asks for an upload slot.
    fn talk(&mut self, room: &str) {
        let Some((session, stream, node, name)) = self.attached() else {
            return;
        };
        let texts = match name.local() {
            Some(nick) => vec![
                format!(
                    "<presence from='{name}' to='{room}@{ROOMS}/{nick}'><x xmlns='{}'/></presence>",
                    ns::MUC
                ),
                format!(
                    "<message from='{name}' to='{room}@{ROOMS}' type='groupchat'><body>b</body></message>"
                ),
            ],
            None => vec![format!(
                "<iq from='x@{name}/r' to='upload.{DOMAIN}' id='u' type='get'>\
                 <request xmlns='urn:xmpp:http:upload:0' filename='a' size='100'/></iq>"
            )],
        };
        for text in texts {
            self.harness.push(node, &pack(session, stream, &[&text]));
        }
    }
}
