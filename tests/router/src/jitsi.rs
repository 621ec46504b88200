//! Jitsi Meet. The tests of each subject are in the files of this folder.

mod bounds;
mod breakout;
mod chat;
mod components;
mod embedding;
mod leave;
mod lobby;
mod rules;
mod tokens;

use std::ops::{Deref, DerefMut};

use serde_json::{Value, json};

use super::any_domain::Clients;
use super::*;
use xmpp_core::modules::jitsi::rules as jitsi_rules;
use xmpp_core::modules::jitsi::{self, Features, Site};
use xmpp_core::modules::muc::ServicePolicy;

const ROOM: &str = "hall@muc.meet.test";
const FOCUS: &str = "focus@auth.meet.test";
const NS: &str = "http://jitsi.org/jitmeet";

/// An installation with a focus that has created [`ROOM`].
struct Meet(Clients);

impl Deref for Meet {
    type Target = Clients;

    fn deref(&self) -> &Clients {
        &self.0
    }
}

impl DerefMut for Meet {
    fn deref_mut(&mut self) -> &mut Clients {
        &mut self.0
    }
}

impl Meet {
    fn new(change: impl FnOnce(&mut Features)) -> Self {
        let domains = [
            "meet.test",
            "guest.meet.test",
            "auth.meet.test",
            "hidden.meet.test",
        ];
        let mut clients = Clients::new(&domains);
        let mut features = Features {
            lobby: true,
            breakout_rooms: true,
            av_moderation: true,
            end_conference: true,
            polls: true,
            file_sharing: true,
            validate_nicks: true,
            ..Features::default()
        };
        change(&mut features);
        for label in ["muc", "lobby", "breakout", "internal-muc"] {
            let policy = ServicePolicy {
                defaults: RoomSettings {
                    shows_addresses: true,
                    public: false,
                    ..RoomSettings::default()
                },
                unlocked: true,
                senders: domains.map(str::to_owned).into(),
                wildcard: (label == "muc").then(|| "muc.*.meet.test".to_owned()),
                ..ServicePolicy::default()
            };
            clients
                .serve(&format!("{label}.meet.test"), &[FOCUS], policy)
                .expect("new");
        }
        let [domain, guests, _, hidden] = domains.map(str::to_owned);
        let site = Site {
            domain,
            hidden,
            guests: Some(guests),
            conferences: "muc.meet.test".to_owned(),
            focus: FOCUS.to_owned(),
            videobridge: "jvb@auth.meet.test".to_owned(),
            features,
            ..Site::default()
        };
        clients
            .configure(&jitsi::Command::Set(Some(site.into())).into())
            .expect("new");
        clients.connect(FOCUS, false);
        clients.enter("focus", ROOM, "");
        Self(clients)
    }

    /// A conference with the moderator Ann and these participants.
    fn with(others: &[&str]) -> Self {
        let mut meet = Self::new(|_| ());
        for name in ["ann"].iter().chain(others) {
            meet.arrive(name);
        }
        meet.affiliate("focus", "ann", "owner");
        meet.forget();
        meet
    }

    /// A new participant asks to enter the conference.
    fn arrive(&mut self, name: &str) {
        self.connect(&format!("{name}@meet.test"), true);
        self.join(name, ROOM);
    }

    fn join(&mut self, name: &str, room: &str) {
        self.enter(
            name,
            room,
            &format!("<nick xmlns='{}'>{}</nick>", ns::NICK, name.to_uppercase()),
        );
    }

    fn leave(&mut self, name: &str, room: &str) {
        self.say(
            name,
            "presence",
            &format!("to='{room}/{name}' type='unavailable'>"),
        );
    }

    /// A new participant shows a token.
    fn log_in(&mut self, name: &str, claims: TokenClaims) {
        self.connect(&format!("{name}@meet.test"), true);
        self.authorize(
            name,
            TokenClaims {
                domain: "meet.test".to_owned(),
                ..claims
            },
        );
    }

    fn authorize(&mut self, name: &str, claims: TokenClaims) {
        let (session, stream) = self.all[name];
        let more = jitsi_rules::Command::Claims {
            session: id(session),
            stream,
            claims: claims.conference,
        };
        let has_more = claims.conference != ConferenceClaims::default();
        self.harness.propose(
            2,
            &Command::Authorize {
                session: id(session),
                stream,
                claims: claims.into(),
            },
        );
        if has_more {
            self.harness.propose(2, &more.into());
        }
    }

    fn administer(&mut self, name: &str, room: &str, items: &str) {
        self.say(
            name,
            "iq",
            &format!(
                "to='{room}' type='set' id='a'><query xmlns='{}'>{items}</query>",
                ns::MUC_ADMIN
            ),
        );
    }

    fn affiliate(&mut self, actor: &str, name: &str, affiliation: &str) {
        let item = format!(
            "<item affiliation='{affiliation}' jid='{}'/>",
            self.jid(name)
        );
        self.administer(actor, ROOM, &item);
    }

    fn set(&mut self, name: &str, field: &str, value: &str) {
        let form = format!(
            "<x xmlns='jabber:x:data' type='submit'><field var='muc#roomconfig_{field}'><value>{value}</value></field></x>"
        );
        self.say(
            name,
            "iq",
            &format!(
                "to='{ROOM}' type='set' id='c'><query xmlns='{}'>{form}</query>",
                ns::MUC_OWNER
            ),
        );
    }

    fn command(&mut self, name: &str, component: &str, payload: &str) {
        self.say(
            name,
            "message",
            &format!("to='{component}.meet.test'>{payload}"),
        );
    }

    /// Asserts that a command gets an error, and that nothing else happens.
    #[track_caller]
    fn refuses(&mut self, name: &str, component: &str, payload: &str) {
        self.forget();
        let before = (
            testing::module_states(&self.harness.router),
            self.harness.router.ledger().replies,
        );
        self.command(name, component, payload);
        assert!(
            before
                == (
                    testing::module_states(&self.harness.router),
                    self.harness.router.ledger().replies - 1
                ),
            "{payload}"
        );
        assert!(self.read(name).contains("type='error'"), "{payload}");
    }

    /// The JSON of the notices that somebody has got since the last call.
    fn notices(&mut self, name: &str) -> Vec<Value> {
        let all = self.take(name);
        let texts = all.iter().flat_map(|it| {
            it.children()
                .filter(|it| it.is("json-message", NS))
                .map(|it| it.text())
        });
        texts
            .map(|it| serde_json::from_str(&it).expect("JSON"))
            .collect()
    }

    /// Forgets what everybody has got. The state must survive a snapshot at each such point.
    fn forget(&mut self) {
        for name in self.all.keys().cloned().collect::<Vec<_>>() {
            self.take(&name);
        }
        let again = restored(&snapshot(&self.harness.router)).expect("whole");
        assert!(again == self.harness.router && again.digest() == self.harness.router.digest());
    }

    /// Lets so many seconds pass.
    fn wait(&mut self, seconds: u64) {
        self.harness.index += seconds;
        self.harness.propose(1, &Command::Tick);
    }

    fn nicks(&self, room: &str) -> Option<Vec<&str>> {
        Some(
            self.harness
                .router
                .room(room)?
                .occupants
                .keys()
                .map(String::as_str)
                .collect(),
        )
    }

    fn info(&mut self, name: &str, of: &str) -> String {
        self.ask(
            name,
            "get",
            of,
            &format!("<query xmlns='{}'/>", ns::DISCO_INFO),
        )
    }
}

#[track_caller]
fn has(text: &str, part: &str) {
    assert!(text.contains(part), "no {part} in {text}");
}
