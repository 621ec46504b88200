//! Bridges upload in their own names.

use super::*;
use xmpp_core::jid::Jid;
use xmpp_core::modules::abuse::{self, Object};
use xmpp_core::modules::store::Owners;

const BRIDGE: u128 = 99;
const NAME: &str = "a.example.test";

/// The answer to a bridge's request for a slot.
pub(super) fn ask(fixture: &mut Fixture, size: u64) -> String {
    let request = request("a.png", size);
    let iq = format!("<iq from='u{size}@{NAME}' to='{SERVICE}' id='q' type='get'>{request}</iq>");
    fixture.harness.send(1, BRIDGE, fixture.bridge, &[&iq]);
    fixture.harness.queue(BRIDGE).pop().unwrap_or_default()
}

#[test]
fn a_bridge_has_ten_daily_quotas_and_all_bridges_half_of_the_space() {
    for (total_bytes, granted, refusal) in [
        (1000 * PART, 40, "quota for today"),
        (6 * PART, 3, "half of the space"),
    ] {
        let mut files = Files::new(Settings {
            total_bytes,
            ..settings()
        });
        for _ in 0..granted {
            assert!(ask(&mut files.fixture, PART).contains("<slot"));
        }
        assert!(ask(&mut files.fixture, 1).contains(refusal));
        files.slot("ann", 3 * PART);
        files.wait(400);
        assert!(
            ask(&mut files.fixture, PART).contains("<slot"),
            "unused slots return"
        );
    }
    let mut fixture = Files::new(settings()).fixture.at_level(Level(5));
    assert!(ask(&mut fixture, 1).contains("<forbidden"));
}

#[test]
fn the_file_of_a_bridge_outlives_the_bridge_until_it_is_deleted_or_expires() {
    let mut files = Files::new(settings());
    let [deleted, kept] = [(); 2].map(|()| {
        let answer = ask(&mut files.fixture, PART);
        let file = files.file_in(&answer);
        files.run(upload::Command::Begin(file, 1)).expect("a slot");
        files.part(file, 1, 0, PART).expect("the next");
        file
    });
    files
        .fixture
        .harness
        .propose(1, &Command::RemoveBridge { domain: NAME });
    let delete = abuse::Command::Delete {
        owner: Jid::parse(NAME).expect("a JID"),
        object: Object::File(deleted, files.head(deleted).expect("stored")),
        expected: 0,
    };
    files.fixture.harness.propose(1, &delete.into());
    assert_eq!(
        (files.head(deleted), files.state().bytes(false)),
        (None, PART)
    );
    assert!(files.head(kept).is_some());
    let router = &files.fixture.harness.router;
    assert_eq!(upload::bridge_of(router, kept), Some(NAME));
    assert!(!Owners::of(router).is_orphan(kept.head_query().collection));

    files.wait(3 * DAY);
    assert_eq!((files.rows(), files.state().bytes(false)), (0, 0));
    assert_eq!(upload::bridge_of(&files.fixture.harness.router, kept), None);
}
