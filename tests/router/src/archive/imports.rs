//! What an import adds, and what it leaves alone.

mod merges;
mod repeats;

use super::*;
use xmpp_core::jid::{BareJid, Jid};
use xmpp_core::modules::muc::{Affiliation, RoomSettings};
use xmpp_core::modules::pep;
use xmpp_core::modules::transfer::{
    self, Command as Import, Contact, Message, NewUser, Part, PepNode, Progress, RoomData,
};

const EVE: &str = "eve@example.test";
const CELLAR: &str = "cellar@conference.example.test";

fn jid(text: &str) -> Jid {
    Jid::parse(text).expect("an address")
}

fn stored(id: &str, time: u64, from: &str, content: &str) -> Message {
    let kind = if from.contains("@conference.") {
        "groupchat"
    } else {
        "chat"
    };
    let text = format!("<message from='{from}' to='{ANN}' type='{kind}'>{content}</message>");
    let mut stanza = stanza(&text);
    // A node proposes the messages of a room without a recipient.
    stanza.to.take_if(|_| kind == "groupchat");
    Message::new(id.to_owned(), time, &stanza.to_routed())
}

/// Messages whose ids and bodies are `m1` to `m5`.
fn five(from: &str, more: &str) -> Vec<Message> {
    (1..=5)
        .map(|it| {
            stored(
                &format!("m{it}"),
                it,
                from,
                &format!("<body>m{it}</body>{more}"),
            )
        })
        .collect()
}

impl Chat {
    fn import(&mut self, command: Import) {
        self.harness.propose(1, &command.into());
    }

    fn import_user(&mut self, user: &str, sealed: &[u8], name_of_contact: &str) {
        self.import(Import::User(
            jid(user),
            NewUser {
                sealed: sealed.to_vec(),
                missing_hash: None,
                is_disabled: false,
                max_users: 9,
            }
            .into(),
        ));
        let mut contact = Contact::default();
        (contact.name, contact.listed) = (name_of_contact.to_owned(), true);
        self.import(Import::Add(
            jid(user),
            Part::Contacts(vec![(BOB.to_owned(), contact)]),
        ));
    }

    /// The sealed credentials of a user, and the names of its contacts.
    fn account_data(&self, user: &str) -> (Vec<u8>, Vec<String>) {
        let router = &self.harness.router;
        let parts = transfer::export(
            router,
            BareJid::of(user).expect("bare"),
            &transfer::StoredRows::default(),
        )
        .expect("a user");
        let contacts = parts.into_iter().flat_map(|it| {
            if let Part::Contacts(all) = it {
                all
            } else {
                Vec::new()
            }
        });
        (
            router
                .user(user)
                .expect("a user")
                .credentials
                .sealed
                .to_vec(),
            contacts.map(|it| it.1.name).collect(),
        )
    }

    /// Returns all that the user gets.
    fn enter_cellar(&mut self, user: &str) -> String {
        self.presence(
            user,
            &format!("{CELLAR}/{user}"),
            &format!("<x xmlns='{}'/>", ns::MUC),
        );
        self.take(user)
            .iter()
            .map(|it| String::from_utf8_lossy(&it.bytes))
            .collect()
    }

    fn import_room(&mut self, room: &str, shows_addresses: bool) {
        let settings = RoomSettings {
            persistent: true,
            shows_addresses,
            ..RoomSettings::default()
        };
        let affiliations = [(ANN.to_owned(), Affiliation::Owner)].into();
        self.import(Import::Add(
            jid(room),
            Part::Room(
                RoomData {
                    settings,
                    affiliations,
                    ..RoomData::default()
                }
                .into(),
            ),
        ));
        let real = format!("<x xmlns='{}'><item jid='{EVE}/secret'/></x>", ns::MUC_USER);
        self.import(Import::Archive(
            jid(room),
            Progress::default(),
            five(&format!("{room}/eve"), &real),
        ));
    }
}

#[test]
fn a_waiting_message_is_accepted_and_delivered_once() {
    let mut chat = Chat::new();
    chat.say("cat", "presence", ">");
    chat.take("cat");
    let before = chat.harness.router.ledger().accepted;
    let twins = vec![stored("", 5, BOB, "<body>again</body>"); 2];
    for delivered in [2, 0] {
        chat.import(Import::Add(
            jid("cat@example.test"),
            Part::Waiting(twins.clone()),
        ));
        assert_eq!(
            (
                chat.harness.router.ledger().accepted - before,
                chat.take("cat").len()
            ),
            (2, delivered)
        );
        check(&chat.harness.router);
    }
}

#[test]
fn clients_page_by_the_ids_of_the_other_server() {
    let mut chat = Chat::new();
    chat.write("bob", ANN, "own");
    for _ in 0..2 {
        chat.import(Import::Archive(
            jid(ANN),
            Progress::default(),
            five(BOB, ""),
        ));
    }
    assert_eq!(
        chat.all("ann").bodies,
        ["m1", "m2", "m3", "m4", "m5", "own"]
    );
    assert_eq!(
        chat.query("ann", ANN, &[], "<max>2</max><after>m2</after>")
            .ids,
        ["m3", "m4"]
    );
    assert_eq!(
        chat.query("ann", ANN, &[], "<max>2</max><before>m4</before>")
            .ids,
        ["m2", "m3"]
    );
    assert_eq!(
        chat.query("ann", ANN, &[("after-id", "m5")], "").bodies,
        ["own"]
    );
    assert_eq!(chat.query("ann", ANN, &[("ids", "m3")], "").bodies, ["m3"]);
    assert!(
        chat.query("ann", ANN, &[], "<after>m6</after>")
            .text
            .contains("item-not-found")
    );
    assert!(
        chat.query("bob", BOB, &[], "<after>m1</after>")
            .text
            .contains("item-not-found")
    );
    assert!(
        chat.request("ann", "get", ANN, &format!("<metadata xmlns='{MAM}'/>"))
            .text
            .contains("<start id='m1'")
    );
}

#[test]
fn an_anonymous_room_stores_no_real_jid() {
    for shows_addresses in [false, true] {
        let mut chat = Chat::new();
        chat.import_room(CELLAR, shows_addresses);
        let found = chat.query("cat", CELLAR, &[], "");
        assert_eq!(
            (
                found.ids.len(),
                found.text.contains(EVE),
                chat.is_stored(EVE)
            ),
            (5, shows_addresses, shows_addresses)
        );
        let history = chat.enter_cellar("cat");
        assert!(
            history.contains("m5") && !history.contains(EVE),
            "{history}"
        );
    }
}

#[test]
fn a_room_of_a_stranger_gets_no_archive() {
    let mut chat = Chat::new();
    chat.import_room(ROOM, true);
    assert!(chat.query("ann", ROOM, &[], "").ids.is_empty() && !chat.is_stored("m1"));
}

#[test]
fn xep_0425_a_moderator_retracts_an_imported_message() {
    let mut chat = Chat::new();
    chat.import_room(CELLAR, false);
    chat.enter_cellar("ann");
    let request = "<moderate xmlns='urn:xmpp:message-moderate:1' id='m2'><retract xmlns='urn:xmpp:message-retract:1'/></moderate>";
    let told = chat.request("ann", "set", CELLAR, request).text;
    assert!(
        told.contains("type='result'") && told.contains("id='m2'"),
        "{told}"
    );
    let found = chat.query("cat", CELLAR, &[], "<max>2</max><after>m1</after>");
    assert_eq!(found.ids, ["m2", "m3"]);
    assert!(found.text.contains("<retracted ") && !chat.is_stored("<body>m2"));
    let history = chat.enter_cellar("cat");
    assert!(
        history.contains("m3") && !history.contains("<body>m2"),
        "{history}"
    );
}

#[test]
fn imported_messages_keep_their_ids_and_their_retention_across_eras() {
    let mut chat = Chat::new();
    chat.harness.set_clocks(110, true);
    chat.set(true, Some(1));
    chat.harness.set_clocks(100, true);
    chat.write("ann", &full("ann"), "old");
    chat.harness.run_hours(26);

    let time = 125 * 3_600_000;
    let own = store::RowId {
        time: store::id_time(3, time),
        tag: 1,
    }
    .to_string();
    let messages = ["foreign", &own].map(|id| stored(id, time, EVE, "<body>imported</body>"));
    chat.import(Import::Archive(
        jid(ANN),
        Progress::default(),
        messages.into(),
    ));
    chat.write("ann", &full("ann"), "new");

    chat.harness.run_hours(22);
    assert_eq!(chat.all("ann").bodies, ["imported", "imported", "new"]);
    assert_eq!(
        chat.query("ann", ANN, &[("after-id", &own)], "").bodies,
        ["new"]
    );
}
