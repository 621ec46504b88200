//! A program that leaves a room which it is not in.

use super::*;

#[test]
fn only_a_program_gets_the_answer_that_smack_waits_for() {
    let mut meet = Meet::with(&[]);
    let mut site = jitsi::site(&meet.harness.router).expect("set up").clone();
    site.breweries = "internal-muc.meet.test".to_owned();
    site.accounts = vec![FOCUS.to_owned()];
    meet.configure(&jitsi::Command::Set(Some(site.into())).into())
        .expect("the same domains");

    for room in ["brewery@internal-muc.meet.test", "other@muc.meet.test"] {
        for name in ["focus", "ann"] {
            let leave = format!("to='{room}/{name}' type='unavailable' id='l1'>");
            meet.say(name, "presence", &leave);
        }

        let answer = meet.read("focus");
        let from = format!("from='{room}/focus'");
        for part in [&from, "type='unavailable'", "id='l1'", "code='110'"] {
            assert!(answer.contains(part), "{part}: {answer}");
        }
        assert!(!meet.read("ann").contains("110"));
    }

    meet.leave("focus", ROOM);
    assert!(
        meet.read("ann").contains("unavailable"),
        "an occupant leaves as usual"
    );
}
