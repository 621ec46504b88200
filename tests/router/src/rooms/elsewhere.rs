//! Our users in the rooms of other servers.

mod gaps;
mod requests;

use super::*;
use xmpp_core::modules::federation::Change;

const SERVICE: &str = "rooms.remote.test";
const DEN: &str = "den@rooms.remote.test";

impl Fixture {
    /// Ann has joined the remote room.
    fn in_remote_room(queue_stanzas: u32) -> Self {
        let mut fixture = Self::with_limits(Limits {
            queue_stanzas,
            ..Limits::default()
        });
        fixture.harness.federate();
        fixture.presence("ann", &format!("{DEN}/ann"), X);
        assert!(fixture.sent_to_den().concat().contains(ns::MUC));
        fixture
    }

    /// A message from an occupant of that room to Ann.
    fn hear_in_den(&mut self, nick: &str, kind: &str, body: &str) {
        let (to, user) = (full("ann"), ns::MUC_USER);
        self.harness.receive(&[&format!(
            "<message from='{DEN}/{nick}' to='{to}' type='{kind}'><body>{body}</body><x xmlns='{user}'/></message>"
        )]);
    }

    /// The room tells Ann the presence of a nick, with these status codes.
    fn see_in_den(&mut self, nick: &str, attributes: &str, codes: &[u16]) {
        let (to, user) = (full("ann"), ns::MUC_USER);
        let codes = codes.iter().map(|it| format!("<status code='{it}'/>"));
        let codes = codes.collect::<Vec<_>>().concat();
        self.harness.receive(&[&format!(
            "<presence from='{DEN}/{nick}' to='{to}' {attributes}><x xmlns='{user}'>{codes}</x></presence>"
        )]);
        self.heard("ann");
    }

    /// Blocks the server of that room or reverts that, and returns what Ann gets.
    fn block_den(&mut self, is_blocked: bool) -> Vec<String> {
        let change = Change::Block("remote.test".to_owned(), is_blocked);
        self.harness.change_federation(vec![change]);
        self.harness.wait(0);
        self.heard("ann")
    }

    /// The route gives up, and the same is returned.
    fn lose_den(&mut self) -> Vec<String> {
        self.harness.give_up(DOMAIN, SERVICE);
        self.harness.wait(0);
        self.heard("ann")
    }

    fn sent_to_den(&mut self) -> Vec<String> {
        self.harness.take_routed(DOMAIN, SERVICE)
    }
}

#[test]
fn a_client_leaves_when_its_domain_is_closed() {
    let mut fixture = Fixture::in_remote_room(100);
    fixture.see_in_den("ann", "", &[110]);

    fixture
        .harness
        .propose(1, &reach::closing(DOMAIN, false, &[]));
    assert!(fixture.heard("ann").concat().contains("333"));
    assert!(
        fixture
            .sent_to_den()
            .concat()
            .contains("type='unavailable'")
    );

    fixture.hear_in_den("eve", "groupchat", "late");
    assert!(fixture.heard("ann").is_empty());
}

#[test]
fn a_client_stays_while_it_can_resume_and_leaves_once_with_its_session() {
    let mut fixture = Fixture::in_remote_room(100);
    let (ann, stream) = (session("ann"), fixture.streams[0]);
    fixture.harness.detach(2, ann, stream, false);
    fixture.hear_in_den("eve", "groupchat", "missed");
    assert!(fixture.sent_to_den().is_empty());
    assert_eq!(fixture.harness.session(ann).queue.len(), 1);

    fixture.harness.expire(ann, 1);
    let sent = fixture.sent_to_den();
    let is_leave = |it: &str| it.contains("unavailable'") && it.contains(&format!("{DEN}/ann"));
    assert!(matches!(&sent[..], [only] if is_leave(only)), "{sent:?}");
    fixture.hear_in_den("eve", "groupchat", "late");
    assert!(
        fixture
            .sent_to_den()
            .concat()
            .contains("service-unavailable")
    );
    assert_eq!(
        fixture
            .harness
            .router
            .user("ann")
            .expect("there")
            .offline_messages(),
        0
    );
}

#[test]
fn a_remote_room_takes_no_space_from_personal_messages_and_removes_a_client_that_misses_one() {
    let mut fixture = Fixture::in_remote_room(20);
    // The join is no longer open.
    fixture.harness.wait(30);
    for _ in 0..20 {
        fixture.hear_in_den("eve", "groupchat", "talk");
    }
    let errors = fixture.sent_to_den();
    assert!(!errors.is_empty() && errors.iter().all(|it| it.contains("recipient-unavailable")));
    for _ in 0..10 {
        fixture.say(
            "bob",
            "message",
            &format!("to='{}'><body>b</body>", full("ann")),
        );
    }
    assert!(fixture.heard("bob").is_empty());
}

#[test]
fn blocking_a_remote_occupant_sends_no_error_for_which_the_room_would_remove_the_user() {
    let mut fixture = Fixture::in_remote_room(100);
    let block = |jid: &str| {
        format!(
            "<block xmlns='{}'><item jid='{jid}'/></block>",
            ns::BLOCKING
        )
    };
    fixture.answer(
        "ann",
        "set",
        "ann@example.test",
        &block(&format!("{DEN}/eve")),
    );
    fixture.hear_in_den("eve", "groupchat", "loud");
    fixture.hear_in_den("eve", "chat", "private");
    fixture.hear_in_den("max", "groupchat", "kind");
    assert_eq!(fixture.heard("ann"), ["max: kind"]);
    assert!(fixture.sent_to_den().is_empty());

    fixture.answer("ann", "set", "ann@example.test", &block(DEN));
    assert!(
        fixture
            .sent_to_den()
            .concat()
            .contains("type='unavailable'")
    );
}

fn is_leave_of(nick: &str, sent: &[String]) -> bool {
    matches!(sent, [only] if only.contains("type='unavailable'") && only.contains(&format!("{DEN}/{nick}'")))
}

#[test]
fn a_client_leaves_a_blocked_room_under_its_last_nick_and_the_room_is_told_later() {
    let mut fixture = Fixture::in_remote_room(100);
    fixture.see_in_den("eve", "", &[]);
    fixture.see_in_den("ann", "", &[110]);
    fixture.see_in_den("ann", "type='unavailable'", &[303, 110]);
    fixture.see_in_den("annie", "", &[110, 210]);
    fixture.see_in_den("eve", "type='unavailable'", &[]);
    let reason = "Your server no longer federates with the server of this room";
    assert_eq!(
        fixture.block_den(true),
        [format!("-annie none none '{reason}' 110 333")]
    );
    fixture.presence("ann", &format!("{DEN}/ann"), X);
    assert_eq!(fixture.heard("ann"), ["ann!not-allowed"]);

    assert!(fixture.block_den(false).is_empty());
    assert!(is_leave_of("annie", &fixture.sent_to_den()));
    let stream = fixture.streams[0];
    fixture.harness.detach(2, session("ann"), stream, true);
    assert!(fixture.sent_to_den().is_empty(), "it leaves only once");
}

#[test]
fn a_client_that_has_left_or_never_joined_is_not_removed() {
    let mut fixture = Fixture::in_remote_room(100);
    fixture.see_in_den("ann", "", &[110]);
    let leave = format!("to='{DEN}/ann' type='unavailable'>");
    fixture.say("ann", "presence", &leave);
    assert!(is_leave_of("ann", &fixture.sent_to_den()));
    fixture.see_in_den("ann", "type='unavailable'", &[110]);
    fixture.see_in_den("unasked", "", &[110]);
    assert_eq!(fixture.block_den(true), [""; 0]);
}

#[test]
fn a_client_leaves_an_unreachable_room_and_stays_out_unless_its_next_join_arrives() {
    for arrives in [false, true] {
        let mut fixture = Fixture::in_remote_room(100);
        fixture.see_in_den("ann", "", &[110]);
        let talk = format!("to='{DEN}' type='groupchat'><body>b</body>");
        fixture.say("ann", "message", &talk);
        assert_eq!(
            fixture.lose_den(),
            [
                "room!remote-server-not-found",
                "-ann none none 'The server of this room is unreachable' 110 333"
            ]
        );
        fixture.presence("ann", &format!("{DEN}/ann"), X);
        if !arrives {
            assert_eq!(fixture.lose_den(), ["ann!remote-server-not-found"]);
            fixture.harness.wait(60);
        }
        assert_eq!(fixture.sent_to_den().len(), 1, "the join, or a ping");
        fixture.harness.wait(0);
        let sent = fixture.sent_to_den();
        match arrives {
            true => assert!(sent.is_empty(), "{sent:?}"),
            false => assert!(is_leave_of("ann", &sent), "{sent:?}"),
        }
    }
}
