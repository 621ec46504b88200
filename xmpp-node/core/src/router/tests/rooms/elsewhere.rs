//! Our users in the rooms of other servers.

use super::*;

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
