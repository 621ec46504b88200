//! The harness for the tests of archives.

mod bounds;
mod clocks;
mod conversations;
mod erasure;
mod gateways;
mod history;
mod imports;
mod moves;
mod renames;
mod retention;
mod retraction;
mod rooms;
mod sending;
mod skipped;
mod users;

use std::ops::{Deref, DerefMut};

use super::rooms::{Fixture, ROOM, client, full, session};
use super::*;
use xmpp_core::modules::archive::{self, Settings};
use xmpp_core::modules::store::{self, Failure, Model};
use xmpp_core::stanza::RoutedStanza;

const ANN: &str = "ann@example.test";
const BOB: &str = "bob@example.test";
const MAM: &str = "urn:xmpp:mam:2";

/// Four users, of whom Ann and Bob are in a room, with archives.
struct Chat(Fixture, Model);

/// The answer to a query.
#[derive(Debug, Default)]
struct Found {
    ids: Vec<String>,
    bodies: Vec<String>,
    /// The whole text.
    text: String,
}

impl Deref for Chat {
    type Target = Fixture;

    fn deref(&self) -> &Fixture {
        &self.0
    }
}

impl DerefMut for Chat {
    fn deref_mut(&mut self) -> &mut Fixture {
        &mut self.0
    }
}

impl Chat {
    fn new() -> Self {
        Self::with_room_at(Level::NEWEST)
    }

    /// For tests that go on at an earlier level, whose rooms have fewer fields.
    fn with_room_at(level: Level) -> Self {
        let fixture = Fixture::with_room_at(level, &["ann", "bob"]).at_level(Level::NEWEST);
        let mut chat = Self(fixture, Model::default());
        chat.harness.start_store();
        chat.set(true, None);
        chat
    }

    fn set(&mut self, is_on: bool, days: Option<u32>) {
        self.harness.propose(
            1,
            &archive::Command::Set(Settings {
                is_on,
                days,
                daily_bytes: None,
            })
            .into(),
        );
    }

    fn write(&mut self, from: &str, to: &str, body: &str) {
        self.say(
            from,
            "message",
            &format!("to='{to}' type='chat'><body>{body}</body>"),
        );
    }

    /// Takes what a user has got.
    fn take(&mut self, user: &str) -> Vec<RoutedStanza> {
        let all = self
            .harness
            .session(session(user))
            .queue
            .after(0)
            .map(|it| it.stanza.clone())
            .collect();
        self.heard(user);
        all
    }

    fn request(&mut self, user: &str, kind: &str, to: &str, payload: &str) -> Found {
        self.take(user);
        self.ask(user, kind, to, payload);
        self.0.harness.router = restored(&snapshot(&self.0.harness.router)).expect("whole");
        self.0.harness.serve_store(&mut self.1);
        let mut found = Found::default();
        for stanza in self.take(user) {
            found.text += &String::from_utf8_lossy(&stanza.bytes);
            if let Some(result) = stanza.children().find(|it| it.is("result", MAM)) {
                found.ids.extend(result.value("id").map(String::from));
                let message = result
                    .child("forwarded")
                    .and_then(|it| it.child("message"))
                    .expect("a message");
                found
                    .bodies
                    .push(message.text_of("body").unwrap_or_default());
            }
        }
        found
    }

    fn query(&mut self, user: &str, to: &str, fields: &[(&str, &str)], set: &str) -> Found {
        let fields: String = fields
            .iter()
            .map(|(var, value)| format!("<field var='{var}'><value>{value}</value></field>"))
            .collect();
        let form = format!(
            "<x xmlns='jabber:x:data' type='submit'>{fields}</x><set xmlns='{}'>{set}</set>",
            ns::RESULT_SET
        );
        self.request(
            user,
            "set",
            to,
            &format!("<query xmlns='{MAM}' queryid='f'>{form}</query>"),
        )
    }

    fn all(&mut self, user: &str) -> Found {
        self.query(user, &format!("{user}@{DOMAIN}"), &[], "")
    }

    /// As [`Self::is_stored`], without offline messages, to which no retention applies.
    fn is_archived(&mut self, word: &str) -> bool {
        self.0.harness.serve_store(&mut self.1);
        self.1.rows.iter().any(|((of, ..), row)| {
            of.content == store::Content::Messages
                && String::from_utf8_lossy(&row.data.0).contains(word)
        })
    }

    fn is_stored(&mut self, word: &str) -> bool {
        self.0.harness.serve_store(&mut self.1);
        self.1
            .rows
            .values()
            .any(|row| String::from_utf8_lossy(&row.data.0).contains(word))
    }
}

/// The ids by a JID in a text.
fn ids_by(jid: &str, stanzas: &[RoutedStanza]) -> Vec<String> {
    let text: String = stanzas
        .iter()
        .map(|it| String::from_utf8_lossy(&it.bytes))
        .collect();
    let ids = text
        .split("<stanza-id xmlns='urn:xmpp:sid:0' id='")
        .skip(1)
        .filter_map(|it| it.split_once("' by='"));
    ids.filter(|(_, rest)| rest.starts_with(&format!("{jid}'")))
        .map(|(id, _)| id.to_owned())
        .collect()
}
