//! What a further import of the same source follows, and what it leaves alone.

mod grouping;
mod withdrawn;

use super::*;
use xmpp_core::modules::accounts::{self, DisabledBy};
use xmpp_core::modules::origins::{self, List, Merge, Verdict};

const CAT: &str = "cat@example.test";
const DAN: &str = "dan@example.test";
const NOTHING: [&str; 0] = [];

impl Chat {
    /// Returns the plan of the command.
    fn follow(&mut self, command: origins::Command) -> Vec<String> {
        let plan = origins::plan(&self.harness.router, &command);
        self.harness.propose(1, &command.into());
        let shown = |it: &origins::Change| {
            let verdict = match it.verdict {
                Verdict::Follows => "follows",
                Verdict::Withheld => "withheld",
                Verdict::Stays => "stays",
                Verdict::Unconfirmed => "unconfirmed",
            };
            let name = it.key.split('@').next().filter(|it| !it.is_empty());
            format!("{} {verdict}", name.unwrap_or_else(|| it.topic.name()))
        };
        plan.changes.iter().map(shown).collect()
    }

    fn merge_as(&mut self, source: &str, removes: bool, owner: &str, list: List) -> Vec<String> {
        let merge = Merge {
            owner: jid(owner),
            source: Some(source.to_owned()),
            removes,
            list,
        };
        self.follow(origins::Command::Merge(merge.into()))
    }

    fn merge(&mut self, owner: &str, list: List) -> Vec<String> {
        self.merge_as("old", true, owner, list)
    }

    fn retire(&mut self, owner: &str) -> Vec<String> {
        self.follow(origins::Command::Retire(jid(owner)))
    }

    fn is_disabled(&self, user: &str) -> bool {
        let account = accounts::account(&self.harness.router, user);
        account.expect("a user").disabled.is_some()
    }

    fn exported(&self, owner: &str) -> String {
        let owner = BareJid::of(owner).expect("bare");
        format!(
            "{:?}",
            transfer::export(
                &self.harness.router,
                owner,
                &transfer::StoredRows::default()
            )
        )
    }

    fn may_enter(&mut self, user: &str) -> bool {
        self.take(user);
        self.enter_cellar(user).contains("code='110'")
    }

    fn affiliate(&mut self, address: &str, affiliation: &str) {
        let item = format!("<item jid='{address}' affiliation='{affiliation}'/>");
        let query = format!("<query xmlns='{}'>{item}</query>", ns::MUC_ADMIN);
        assert_eq!(self.answer("ann", "set", CELLAR, &query), "");
    }

    fn is_in_cellar(&self, user: &str) -> bool {
        let room = self.harness.router.room(CELLAR).expect("a room");
        room.occupants.contains_key(user)
    }
}

fn account(password: &[u8], is_disabled: bool) -> List {
    let user = NewUser {
        sealed: password.to_vec(),
        missing_hash: None,
        is_disabled,
        max_users: 9,
    };
    List::Account(user, !password.is_empty())
}

/// A members-only room of Ann.
fn cellar(password: &str, others: &[(&str, Affiliation)]) -> List {
    let all = others.iter().chain(&[(ANN, Affiliation::Owner)]);
    let room = RoomData {
        settings: RoomSettings {
            persistent: true,
            members_only: true,
            password: password.to_owned(),
            ..RoomSettings::default()
        },
        affiliations: all.map(|(jid, it)| ((*jid).to_owned(), *it)).collect(),
        ..RoomData::default()
    };
    List::Room(room.into())
}

/// Each contact, and whether it may see the user's presence.
fn contacts(all: &[(&str, bool)]) -> List {
    let contact = |(jid, from): &(&str, bool)| {
        let mut contact = Contact::default();
        contact.listed = true;
        contact.from = *from;
        ((*jid).to_owned(), contact)
    };
    List::Contacts(all.iter().map(contact).collect())
}

fn blocked(all: &[&str]) -> List {
    List::Blocked(all.iter().map(|it| (*it).to_owned()).collect())
}

#[test]
fn a_room_follows_its_source_except_in_what_was_changed_here() {
    let (mut chat, member) = (Chat::new(), Affiliation::Member);
    chat.merge(
        CELLAR,
        cellar("", &[(BOB, member), (DAN, member), (EVE, member)]),
    );
    assert!(chat.may_enter("bob") && !chat.may_enter("cat"));
    chat.affiliate(DAN, "none");
    let last = [(BOB, Affiliation::Outcast), (CAT, member), (DAN, member)];
    assert_eq!(
        chat.merge(CELLAR, cellar("", &last)),
        ["eve follows", "bob follows", "cat follows", "dan stays"]
    );
    assert!(!chat.is_in_cellar("bob") && !chat.exported(CELLAR).contains(EVE));
    assert_eq!(
        ["bob", "cat", "dan"].map(|it| chat.may_enter(it)),
        [false, true, false]
    );
    assert_eq!(
        chat.merge(CELLAR, cellar("sesame", &last)),
        ["password follows", "dan stays"]
    );
    assert!(chat.exported(CELLAR).contains("sesame"));
    assert_eq!(
        chat.merge_as("other", true, CELLAR, cellar("", &[(EVE, member)])),
        ["password stays", "eve stays"]
    );
}

#[test]
fn a_room_of_an_import_without_a_record_stays_as_it_is() {
    let mut chat = Chat::new();
    chat.import_room(CELLAR, false);
    for _ in 0..2 {
        let plan = chat.merge(CELLAR, cellar("", &[(CAT, Affiliation::Member)]));
        assert_eq!(plan, ["members_only stays", "cat stays"]);
    }
    assert_eq!(chat.retire(CELLAR), ["rooms stays"]);
}

#[test]
fn a_room_that_its_source_has_destroyed_is_destroyed_unless_it_was_used_here() {
    let uses: [fn(&mut Chat); 3] = [
        |_| {},
        |it| it.affiliate(BOB, "member"),
        |it| {
            it.say(
                "ann",
                "message",
                &format!("to='{CELLAR}' type='groupchat'><body>b</body>"),
            )
        },
    ];
    let remains = uses.map(|it| {
        let mut chat = Chat::new();
        chat.merge(CELLAR, cellar("", &[]));
        assert!(chat.may_enter("ann"));
        it(&mut chat);
        chat.retire(CELLAR);
        chat.harness.router.room(CELLAR).is_some()
    });
    assert_eq!(remains, [false, true, true]);
}

#[test]
fn an_account_follows_its_source_until_it_is_changed_here() {
    let mut chat = Chat::new();
    chat.merge(EVE, account(b"trial", false));
    assert_eq!(
        chat.merge(EVE, account(b"final", true)),
        ["accounts follows", "passwords follows"]
    );
    assert!(chat.is_disabled(EVE) && chat.account_data(EVE).0 == b"final");
    chat.merge(EVE, account(b"", false));
    assert!(!chat.is_disabled(EVE));
    assert_eq!(chat.retire(EVE), ["users follows"]);
    assert!(chat.is_disabled(EVE));
    chat.merge(EVE, account(b"", false));
    assert!(
        !chat.is_disabled(EVE),
        "the user has returned to the source"
    );

    let expected = chat.harness.router.user(EVE).expect("a user").generation();
    let put = Command::PutUser {
        name: "eve",
        expected,
        sealed: b"here",
        max_users: 9,
    };
    chat.harness.propose(1, &put);
    assert_eq!(chat.retire(EVE), ["users stays"]);
    let disable = accounts::Command::Disable(jid(EVE), DisabledBy::Administrator);
    chat.harness.propose(1, &disable.into());
    assert_eq!(
        chat.merge(EVE, account(b"later", false)),
        ["accounts stays", "passwords stays"]
    );
    assert!(chat.is_disabled(EVE) && chat.account_data(EVE).0 == b"here");
}

#[test]
fn a_user_who_was_added_here_keeps_its_account() {
    let mut chat = Chat::new();
    assert_eq!(
        chat.merge(ANN, account(b"other", true)),
        ["accounts stays", "passwords stays"]
    );
    assert_eq!(chat.retire(ANN), ["users stays"]);
    assert!(!chat.is_disabled(ANN) && chat.account_data(ANN).0 == b"sealed");
}

#[test]
fn the_lists_of_a_user_who_is_online_follow_the_source() {
    let mut chat = Chat::new();
    chat.merge(CAT, contacts(&[(ANN, true), (BOB, true), (EVE, true)]));
    chat.merge(CAT, blocked(&["one.test", "two.test"]));
    for payload in [
        format!(
            "<query xmlns='jabber:iq:roster'><item jid='{EVE}' subscription='remove'/></query>"
        ),
        "<block xmlns='urn:xmpp:blocking'><item jid='here.test'/></block>".to_owned(),
    ] {
        chat.ask("cat", "set", CAT, &payload);
    }
    for user in ["bob", "cat"] {
        chat.say(user, "presence", ">");
    }
    chat.take("bob");
    let last = || contacts(&[(BOB, false), (EVE, true)]);
    assert_eq!(
        chat.merge_as("old", false, CAT, last()),
        ["ann withheld", "bob follows", "eve stays"]
    );
    let told = chat.take("bob");
    assert!(
        told.iter()
            .any(|it| it.stanza_type().as_deref() == Some("unavailable"))
    );
    assert_eq!(chat.merge(CAT, last()), ["ann follows", "eve stays"]);
    assert_eq!(
        chat.merge_as("other", true, CAT, blocked(&["more.test"])),
        ["more.test follows"]
    );
    chat.merge(CAT, blocked(&["two.test"]));
    let all = chat.exported(CAT);
    let kept = [
        ANN,
        BOB,
        EVE,
        "one.test",
        "two.test",
        "here.test",
        "more.test",
    ]
    .map(|it| all.contains(it));
    assert_eq!(kept, [false, true, false, false, true, true, true]);
}

#[test]
fn a_user_of_an_import_without_a_record_follows_until_its_first_login() {
    let mut chat = Chat::new();
    chat.import_user(EVE, b"trial", "Bob");
    assert_eq!(
        chat.merge(EVE, account(b"final", false)),
        ["passwords follows"]
    );
    assert_eq!(chat.merge(EVE, contacts(&[])), ["bob follows"]);
    assert_eq!(chat.account_data(EVE), (b"final".to_vec(), Vec::new()));
}

#[test]
fn a_node_follows_the_access_rules_of_its_source() {
    let node = |model: &str, members: &[&str]| PepNode {
        name: "diary".to_owned(),
        config: [("pubsub#access_model".to_owned(), vec![model.to_owned()])].into(),
        affiliations: members.iter().map(|it| ((*it).to_owned(), true)).collect(),
        items: vec![("1".to_owned(), "<entry xmlns='urn:a'/>".to_owned())],
        ..PepNode::default()
    };
    let readers = |chat: &mut Chat, owner| {
        let items =
            "<pubsub xmlns='http://jabber.org/protocol/pubsub'><items node='diary'/></pubsub>";
        ["bob", "dan"].map(|it| {
            chat.request(it, "get", owner, items)
                .text
                .contains("<entry")
        })
    };
    // Only Cat has logged in, and may have published to the node.
    for (owner, deletion, may_read) in [(CAT, "diary stays", true), (EVE, "diary follows", false)] {
        let mut chat = Chat::new();
        chat.harness.propose(1, &pep::Command::Enable(true).into());
        chat.merge(owner, account(b"", false));
        assert_eq!(
            chat.merge(owner, List::Nodes(vec![node("open", &[])])),
            NOTHING
        );
        chat.import(Import::Add(jid(owner), Part::Node(node("open", &[]))));
        assert_eq!(readers(&mut chat, owner), [true, true]);
        chat.merge(owner, List::Nodes(vec![node("whitelist", &[DAN])]));
        assert_eq!(readers(&mut chat, owner), [false, true]);
        assert_eq!(chat.merge(owner, List::Nodes(Vec::new())), [deletion]);
        assert_eq!(readers(&mut chat, owner), [false, may_read]);
        assert_eq!(
            chat.merge(owner, List::Nodes(Vec::new())).len(),
            usize::from(may_read)
        );
    }
}

#[test]
fn xep_0045_9_3_a_domain_that_is_a_member_admits_its_users() {
    let mut chat = Chat::new();
    let others = [
        ("example.test", Affiliation::Member),
        (DAN, Affiliation::Outcast),
    ];
    chat.merge(CELLAR, cellar("", &others));
    assert!(chat.query("bob", CELLAR, &[], "").text.contains("<fin"));
    assert_eq!(
        ["ann", "bob", "cat", "dan"].map(|it| chat.may_enter(it)),
        [true, true, true, false]
    );
    chat.affiliate(BOB, "member");
    chat.affiliate(CAT, "member");
    chat.affiliate(CAT, "none");
    assert!(chat.is_in_cellar("cat"));
    chat.affiliate("example.test", "none");
    assert_eq!(
        ["ann", "bob", "cat"].map(|it| chat.is_in_cellar(it)),
        [true, true, false]
    );
}
