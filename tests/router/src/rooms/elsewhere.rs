//! Our users in the rooms of other servers.

mod gaps;
mod requests;

use super::*;
use xmpp_core::modules::federation::Change;

const SERVICE: &str = "rooms.remote.test";
const DEN: &str = "den@rooms.remote.test";

impl Place {
    /// Ann has joined the remote room.
    fn in_remote_room(queue_stanzas: u32) -> Self {
        let mut place = Self::with_limits(Limits {
            queue_stanzas,
            ..Limits::default()
        });
        place.harness.federate();
        place.presence("ann", &format!("{DEN}/ann"), X);
        assert!(place.sent_to_den().concat().contains(ns::MUC));
        place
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
fn a_client_stays_while_it_can_resume_and_leaves_once_with_its_session() {
    let mut place = Place::in_remote_room(100);
    let (ann, stream) = (session("ann"), place.streams[0]);
    place.harness.detach(2, ann, stream, false);
    place.hear_in_den("eve", "groupchat", "missed");
    assert!(place.sent_to_den().is_empty());
    assert_eq!(place.harness.session(ann).queue.len(), 1);

    place.harness.expire(ann, 1);
    let sent = place.sent_to_den();
    let is_leave = |it: &str| it.contains("unavailable'") && it.contains(&format!("{DEN}/ann"));
    assert!(matches!(&sent[..], [only] if is_leave(only)), "{sent:?}");
    place.hear_in_den("eve", "groupchat", "late");
    assert!(place.sent_to_den().concat().contains("service-unavailable"));
    assert_eq!(
        place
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
    let mut place = Place::in_remote_room(20);
    // The join is no longer open.
    place.harness.wait(30);
    for _ in 0..20 {
        place.hear_in_den("eve", "groupchat", "talk");
    }
    let errors = place.sent_to_den();
    assert!(!errors.is_empty() && errors.iter().all(|it| it.contains("recipient-unavailable")));
    for _ in 0..10 {
        place.say(
            "bob",
            "message",
            &format!("to='{}'><body>b</body>", full("ann")),
        );
    }
    assert!(place.heard("bob").is_empty());
}

#[test]
fn blocking_a_remote_occupant_sends_no_error_for_which_the_room_would_remove_the_user() {
    let mut place = Place::in_remote_room(100);
    let block = |jid: &str| {
        format!(
            "<block xmlns='{}'><item jid='{jid}'/></block>",
            ns::BLOCKING
        )
    };
    place.answer(
        "ann",
        "set",
        "ann@example.test",
        &block(&format!("{DEN}/eve")),
    );
    place.hear_in_den("eve", "groupchat", "loud");
    place.hear_in_den("eve", "chat", "private");
    place.hear_in_den("max", "groupchat", "kind");
    assert_eq!(place.heard("ann"), ["max: kind"]);
    assert!(place.sent_to_den().is_empty());

    place.answer("ann", "set", "ann@example.test", &block(DEN));
    assert!(place.sent_to_den().concat().contains("type='unavailable'"));
}

fn is_leave_of(nick: &str, sent: &[String]) -> bool {
    matches!(sent, [only] if only.contains("type='unavailable'") && only.contains(&format!("{DEN}/{nick}'")))
}

#[test]
fn a_client_leaves_a_blocked_room_under_its_last_nick_and_the_room_is_told_later() {
    let mut place = Place::in_remote_room(100);
    place.see_in_den("eve", "", &[]);
    place.see_in_den("ann", "", &[110]);
    place.see_in_den("ann", "type='unavailable'", &[303, 110]);
    place.see_in_den("annie", "", &[110, 210]);
    place.see_in_den("eve", "type='unavailable'", &[]);
    let reason = "Your server no longer federates with the server of this room";
    assert_eq!(
        place.block_den(true),
        [format!("-annie none none '{reason}' 110 333")]
    );
    place.presence("ann", &format!("{DEN}/ann"), X);
    assert_eq!(place.heard("ann"), ["ann!not-allowed"]);

    assert!(place.block_den(false).is_empty());
    assert!(is_leave_of("annie", &place.sent_to_den()));
    let stream = place.streams[0];
    place.harness.detach(2, session("ann"), stream, true);
    assert!(place.sent_to_den().is_empty(), "it leaves only once");
}

#[test]
fn a_client_that_has_left_or_never_joined_is_not_removed() {
    let mut place = Place::in_remote_room(100);
    place.see_in_den("ann", "", &[110]);
    let leave = format!("to='{DEN}/ann' type='unavailable'>");
    place.say("ann", "presence", &leave);
    assert!(is_leave_of("ann", &place.sent_to_den()));
    place.see_in_den("ann", "type='unavailable'", &[110]);
    place.see_in_den("unasked", "", &[110]);
    assert_eq!(place.block_den(true), [""; 0]);
}

#[test]
fn a_client_leaves_an_unreachable_room_and_stays_out_unless_its_next_join_arrives() {
    for arrives in [false, true] {
        let mut place = Place::in_remote_room(100);
        place.see_in_den("ann", "", &[110]);
        let talk = format!("to='{DEN}' type='groupchat'><body>b</body>");
        place.say("ann", "message", &talk);
        assert_eq!(
            place.lose_den(),
            [
                "room!remote-server-not-found",
                "-ann none none 'The server of this room is unreachable' 110 333"
            ]
        );
        place.presence("ann", &format!("{DEN}/ann"), X);
        if !arrives {
            assert_eq!(place.lose_den(), ["ann!remote-server-not-found"]);
            place.harness.wait(60);
        }
        assert_eq!(place.sent_to_den().len(), 1, "the join, or a ping");
        place.harness.wait(0);
        let sent = place.sent_to_den();
        match arrives {
            true => assert!(sent.is_empty(), "{sent:?}"),
            false => assert!(is_leave_of("ann", &sent), "{sent:?}"),
        }
    }
}
