//! A gateway acts for users, but only within its own domain (XEP-0356).

use super::sending::{limit_daily_bytes, with_carbons};
use super::*;
use xmpp_core::modules::{accounts, gateways, pep};

const GATEWAY: &str = "a.example.test";
const FRIEND: &str = "111@a.example.test";
const SESSION: u128 = 99;
const BOOKMARKS: &str = "urn:xmpp:bookmarks:1";
const MARKERS: &str = "urn:xmpp:mds:displayed:0";
const ROSTER: &str = "<query xmlns='jabber:iq:roster'/>";

fn with_gateway() -> Chat {
    let mut chat = with_carbons();
    chat.harness.propose(1, &pep::Command::Enable(true).into());
    set(&mut chat, true);
    chat
}

fn set(chat: &mut Chat, is_on: bool) {
    let command = gateways::Command::Set(GATEWAY.to_owned(), is_on);
    chat.harness.propose(1, &command.into());
}

/// Sends a stanza as the connection of the gateway does, and returns all that the gateway gets for
/// it.
fn send(chat: &mut Chat, text: &str) -> String {
    let (stream, end) = (chat.bridge, chat.harness.session(SESSION).queue.end());
    chat.harness.acknowledge(1, SESSION, stream, end);

    let mut parsed = stanza(text);
    parsed
        .normalise_privileged(|it| it == DOMAIN, |_| true)
        .expect("valid");
    let bytes = parsed.to_routed().bytes;
    chat.harness
        .send(1, SESSION, stream, &[&String::from_utf8_lossy(&bytes)]);
    chat.harness.queue(SESSION).concat()
}

fn iq(kind: &str, payload: &str) -> String {
    format!("<iq from='{GATEWAY}' to='{ANN}' id='outer' type='{kind}'>{payload}</iq>")
}

fn contact(jid: &str, subscription: &str) -> String {
    format!(
        "<query xmlns='jabber:iq:roster'><item jid='{jid}' subscription='{subscription}'/></query>"
    )
}

fn written(from: &str, to: &str, content: &str) -> String {
    format!(
        "<message from='{GATEWAY}' to='{DOMAIN}'><privilege xmlns='{}'><forwarded xmlns='{}'>\
         <message xmlns='jabber:client' from='{from}' to='{to}' type='chat'>{content}</message>\
         </forwarded></privilege></message>",
        ns::PRIVILEGE,
        ns::FORWARD
    )
}

fn pubsub(content: &str) -> String {
    format!("<pubsub xmlns='http://jabber.org/protocol/pubsub'>{content}</pubsub>")
}

fn privileged(kind: &str, content: &str) -> String {
    let inner = format!(
        "<iq xmlns='jabber:client' id='inner' type='{kind}'>{}</iq>",
        pubsub(content)
    );
    iq(
        kind,
        &format!(
            "<privileged_iq xmlns='{}'>{inner}</privileged_iq>",
            ns::PRIVILEGE
        ),
    )
}

fn publish(node: &str, id: &str) -> String {
    format!("<publish node='{node}'><item id='{id}'><conference xmlns='{node}'/></item></publish>")
}

fn retract(node: &str, id: &str) -> String {
    format!("<retract node='{node}'><item id='{id}'/></retract>")
}

fn items(node: &str) -> String {
    format!("<items node='{node}'/>")
}

#[test]
fn privileges_are_announced_by_each_domain_at_each_change_and_each_bind() {
    let mut chat = with_gateway();
    let second = Command::PutDomain {
        name: "second.test",
        settings: Some(Domain { sealed: vec![1] }),
        ends_anonymous: false,
    };
    chat.harness.propose(1, &second);
    set(&mut chat, false);
    set(&mut chat, true);
    let share = Command::ShareBridge {
        domain: GATEWAY,
        shared: true,
    };
    chat.harness.propose(1, &share);
    chat.harness.bind(1, 98, "a", true);

    let announced = |session| -> Vec<(bool, bool)> {
        let queue = chat.harness.queue(session).into_iter();
        queue
            .map(|it| {
                (
                    it.contains("from='second.test'"),
                    it.contains("type='outgoing'"),
                )
            })
            .collect()
    };
    let [granted, withdrawn] = [true, false].map(|it| [(false, it), (true, it)]);
    assert_eq!(announced(SESSION), [granted, withdrawn, granted].concat());
    assert_eq!(announced(98), granted);

    chat.harness
        .propose(1, &Command::RemoveBridge { domain: GATEWAY });
    assert!(!gateways::is_gateway(&chat.harness.router, GATEWAY));
}

#[test]
fn a_gateway_sees_and_changes_only_its_own_contacts() {
    let mut chat = with_gateway();
    chat.answer("ann", "set", ANN, &contact(BOB, "none"));
    chat.answer("ann", "get", ANN, ROSTER);

    for pushes in [1, 0] {
        send(
            &mut chat,
            &iq("set", &contact("111@A.example.test", "both")),
        );
        assert_eq!(chat.take("ann").len(), pushes);
    }
    let seen = send(&mut chat, &iq("get", ROSTER));
    assert!(
        seen.contains(&format!("jid='{FRIEND}' subscription='both'")) && !seen.contains(BOB),
        "{seen}"
    );

    send(&mut chat, &iq("set", &contact(FRIEND, "remove")));
    assert!(!chat.answer("ann", "get", ANN, ROSTER).contains(FRIEND));
}

#[test]
fn a_message_from_the_other_app_is_archived_and_copied_at_the_cost_of_the_gateway() {
    let mut chat = with_gateway();
    limit_daily_bytes(&mut chat, 1);
    let content = format!(
        "<body>tea</body><stanza-id xmlns='{}' by='{ANN}' id='forged'/>",
        ns::STANZA_ID
    );
    assert!(send(&mut chat, &written("Ann@example.test", FRIEND, &content)).contains("tea"));

    let copies = chat.take("ann");
    assert!(matches!(&copies[..], [it] if it.has_child("sent", ns::CARBONS)));
    let own = chat.all("ann");
    assert_eq!(
        (own.ids, own.bodies),
        (ids_by(ANN, &copies), vec!["tea".to_owned()])
    );
}

#[test]
fn a_gateway_sees_and_changes_only_its_own_bookmarks() {
    let mut chat = with_gateway();
    chat.answer("ann", "set", ANN, &pubsub(&publish(BOOKMARKS, ROOM)));
    send(&mut chat, &privileged("set", &publish(BOOKMARKS, FRIEND)));

    let seen = send(&mut chat, &privileged("get", &items(BOOKMARKS)));
    assert!(
        seen.contains("id='inner'") && seen.contains(FRIEND) && !seen.contains(ROOM),
        "{seen}"
    );

    send(&mut chat, &privileged("set", &retract(BOOKMARKS, FRIEND)));
    let own = chat.answer("ann", "get", ANN, &pubsub(&items(BOOKMARKS)));
    assert!(own.contains(ROOM) && !own.contains(FRIEND), "{own}");
}

#[test]
fn read_markers_of_a_gateway_move_to_the_store_like_those_of_a_client() {
    let mut chat = with_gateway();
    let create = privileged("set", &format!("<create node='{MARKERS}'/>"));
    assert_eq!(send(&mut chat, &create).matches("type='result'").count(), 2);
    assert_eq!(send(&mut chat, &create).matches("<conflict").count(), 2);

    for number in 0..20 {
        send(
            &mut chat,
            &privileged("set", &publish(MARKERS, &format!("{number}@{GATEWAY}"))),
        );
        chat.0.harness.serve_store(&mut chat.1);
        assert_eq!(chat.harness.waiting(SESSION), ["outer"]);
        chat.harness.wait(7200);
    }
    let own = chat.request("ann", "get", ANN, &pubsub(&items(MARKERS)));
    assert_eq!(own.text.matches(GATEWAY).count(), 20);
}

#[test]
fn all_that_reaches_beyond_its_domain_is_forbidden() {
    let open = "<x xmlns='jabber:x:data' type='submit'><field var='pubsub#access_model'><value>open</value></field></x>";
    let bookmark = privileged("set", &publish(BOOKMARKS, FRIEND));
    let mut chat = with_gateway();

    for request in [
        iq("set", &contact(BOB, "both")),
        iq("set", &contact("x@sub.a.example.test", "both")),
        written(ANN, BOB, ""),
        written(ANN, "x@b.example.test", ""),
        written(DOMAIN, FRIEND, ""),
        written("far@away.test", FRIEND, ""),
        privileged("set", &publish(BOOKMARKS, ROOM)),
        privileged("set", &publish(BOOKMARKS, &format!("{ROOM}/{FRIEND}"))),
        privileged("set", &retract(BOOKMARKS, ROOM)),
        privileged("set", &publish(MARKERS, BOB)),
        privileged("set", &publish("storage:bookmarks", FRIEND)),
        privileged("set", &publish("urn:xmpp:omemo:2:devices", FRIEND)),
        privileged(
            "set",
            &format!(
                "{}<publish-options>{open}</publish-options>",
                publish(MARKERS, FRIEND)
            ),
        ),
        privileged(
            "set",
            &format!("<create node='{MARKERS}'/><configure>{open}</configure>"),
        ),
        privileged(
            "set",
            &format!("<subscribe node='{MARKERS}' jid='{GATEWAY}'/>"),
        ),
        privileged("get", &items(MARKERS)),
        bookmark.replace("protocol/pubsub", "protocol/pubsub#owner"),
        bookmark.replace("id='inner'", &format!("id='inner' to='{BOB}'")),
    ] {
        let answer = send(&mut chat, &request);
        assert!(answer.contains("<forbidden"), "{request}: {answer}");
    }
}

#[test]
fn privileges_end_with_the_flag_a_block_or_the_account() {
    let ends: [fn(&mut Chat); 3] = [
        |chat| set(chat, false),
        |chat| {
            let block = format!(
                "<block xmlns='{}'><item jid='{GATEWAY}'/></block>",
                ns::BLOCKING
            );
            chat.answer("ann", "set", ANN, &block);
        },
        |chat| {
            let ann = Jid::parse(ANN).expect("an address");
            let disable = accounts::Command::Disable(ann, accounts::DisabledBy::Administrator);
            chat.harness.propose(1, &disable.into());
        },
    ];
    let requests = [
        iq("get", ROSTER),
        iq("set", &contact(FRIEND, "both")),
        written(ANN, FRIEND, ""),
        privileged("set", &publish(BOOKMARKS, FRIEND)),
    ];
    let refused = |chat: &mut Chat| {
        requests
            .each_ref()
            .map(|it| send(chat, it).contains("<error"))
    };

    for end in ends {
        let mut chat = with_gateway();
        assert_eq!(refused(&mut chat), [false; 4]);
        end(&mut chat);
        assert_eq!(refused(&mut chat), [true; 4]);
    }
}
