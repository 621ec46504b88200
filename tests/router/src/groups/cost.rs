//! The work for a change of one member does not depend on the size of the group.

use allocation_counter::measure;
use xmpp_core::modules::shared_roster::Source;
use xmpp_core::router::testing::take_lookups;

use super::*;
use crate::accounts::admit;

fn grant(user: &str) -> Command<'static> {
    let command = groups::Command::Grant {
        user: jid(user),
        group: "sales".to_owned(),
        source: Source::Hand,
    };
    command.into()
}

fn office_with_members(count: usize) -> Fixture {
    let mut fixture = office();
    fixture.harness.twins = None;

    let names = (0..count).map(|at| format!("u{at}"));
    let commands = names.flat_map(|it| [admit(&it, None, "s").encode(), grant(&it).encode()]);
    let commands: Vec<Bytes> = commands.collect();
    let header = fixture.harness.header(9, 1, commands.len() as u32);
    fixture.harness.chunk(header, &commands);

    settle(&mut fixture);
    assert_eq!(fixture.room().affiliations.len(), count + 1);
    fixture
}

/// The look-ups of users and the allocations for a command, which must leave no backlog.
fn cost_of(harness: &mut Harness, command: &Command<'_>) -> [u64; 2] {
    let first = harness.next_request(1);
    harness.requests.insert(harness.at(1), first);
    let mut batch = BatchBuilder::new(harness.index * 1000, 64);
    batch.chunk(harness.header(1, first, 1), &[command.encode()]);
    let batch = batch.finish();
    harness.index += 1;

    let mut events = Vec::new();
    take_lookups();
    let allocations = measure(|| {
        let applied = harness.router.apply(harness.index, &batch, &mut events);
        applied.expect("readable");
    });
    let (_, lookups) = take_lookups();

    let is_done = |it: &ApplyEvent| matches!(it, ApplyEvent::Configured { result: Ok(()), .. });
    assert!(events.iter().any(is_done), "{command:?}");
    assert!(groups::is_settled(&harness.router), "{command:?}");
    [lookups, allocations.count_total]
}

#[test]
fn a_change_of_one_member_costs_as_much_in_a_group_of_ten_times_the_size() {
    let [small, large] = [50, 500].map(|count| {
        let mut fixture = office_with_members(count);
        let revocation = groups::Command::Revoke {
            user: jid("u7"),
            group: "sales".to_owned(),
            sources: Source::ALL.into(),
        };
        let described = RoomSettings {
            description: "No bookmark has this".to_owned(),
            ..private()
        };
        let promotion = muc::Command::Put {
            room: "hall".to_owned(),
            change: room_change(&fixture, described, &[("u8", Affiliation::Admin)]),
        };

        let commands = [
            link("sales").into(),
            revocation.into(),
            grant("u7"),
            promotion.into(),
        ];
        commands.map(|it| cost_of(&mut fixture.harness, &it))
    });

    let mut pairs = small.as_flattened().iter().zip(large.as_flattened());
    assert!(
        pairs.all(|(small, large)| *large <= 2 * small),
        "{small:?} and {large:?}"
    );
}
