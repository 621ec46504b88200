//! The map of sessions, with ids that are spread like random ones.

use super::*;
use crate::rooms::Fixture;

#[test]
fn sessions_stay_in_the_order_of_their_ids_and_clones_keep_theirs() {
    let mut harness = Fixture::new().harness;
    harness.twins = None;
    let mut expected: BTreeSet<_> = harness.router.sessions().map(|(id, _)| id).collect();
    let mut clones = Vec::new();

    for number in 1..150_u128 {
        let session = SessionId(number.wrapping_mul(0x9e37_79b9_7f4a_7c15_f39c_c060_5ced_c835));
        let bind = Command::BindResource {
            session,
            username: "ann",
            generation: 1,
            resource: "",
            on_conflict: OnConflict::Replace,
            max: 200,
        };
        let stream = harness.propose(1, &bind);
        expected.insert(session);
        clones.push((harness.router.clone(), expected.clone()));

        if number % 3 == 0 {
            let detach = Command::Detach {
                session,
                stream,
                closed: true,
            };
            harness.propose(1, &detach);
            expected.remove(&session);
            assert!(harness.router.session(session).is_none());
        }
    }

    for (router, expected) in clones {
        assert_eq!(router.sessions().len(), expected.len());
        assert!(expected.iter().all(|it| router.session(*it).is_some()));
        assert!(router.sessions().map(|(id, _)| id).eq(expected));
    }
}
