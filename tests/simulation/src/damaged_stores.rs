//! Stores with damaged pages: the members find the damage, repair it from each other, and do not
//! pass it on.

use std::fs;
use std::sync::Arc;

use xmpp_base::security::identity::STORE;
use xmpp_core::modules::store::{Change, Content, Record, journal};
use xmpp_node::admin::Control as _;
use xmpp_node_api::admin::Request;
use xmpp_node_api::status::{StoreCheck, StorePass, StoreState, StoreStatus};
use xmpp_store::{Batch, Database as _, Sqlite};

use super::client::add_user;
use super::host::{DOMAIN, Host, Setup};
use super::seeds;
use super::store::{PAGE, damage, edit};
use super::visitor::Visitor;
use super::world::World;

const MESSAGES: usize = 120;
const WITHIN: u64 = 40_000;

/// A cluster whose messages are only in its stores, and their records.
fn cluster(seed: u64, members: usize) -> (World, Vec<Record>) {
    let mut world = World::of(seed, Some(members), Setup::default());
    request(&world.hosts[0], Request::SetChat(Box::default()));
    add_user(&mut world, 0, "ann");
    world.until("the first passes end", WITHIN, |world| {
        world.hosts.iter().all(|it| checks(it).passes == 1)
    });

    send(&mut world, &format!("ann@{DOMAIN}/1"), "");
    assert_eq!(messages(&world.hosts[0]), MESSAGES);
    let rows = rows(&world.hosts[0]);
    (world, rows)
}

/// Sends the messages, and waits until they have left the journal.
fn send(world: &mut World, to: &str, padding: &str) {
    let mut visitor = Visitor::new(&world.hosts, 0, "ann", 1);
    let mut texts = 0..MESSAGES;
    for _ in 0..2500 {
        assert_eq!(visitor.step(), None);
        if visitor.is_in()
            && world.now.is_multiple_of(8)
            && let Some(number) = texts.next()
        {
            visitor.client.send(&format!(
                "<message type='chat' to='{to}'><body>text {number}.{padding}</body></message>"
            ));
        }
        world.step(false);
    }
    settle(world);
}

fn request(host: &Host, request: Request) {
    let node = Arc::clone(host.node().expect("it runs"));
    host.run(async move {
        node.call(request).await.expect("accepted");
    });
}

fn status(host: &Host) -> Option<StoreStatus> {
    let clock = host.handle()?;
    let _its_time = clock.enter();
    host.node()?.streams.store.status()
}

fn checks(host: &Host) -> StoreCheck {
    status(host).and_then(|it| it.check).unwrap_or_default()
}

/// Waits until the stores of all running nodes have synced all records, and the journal is empty.
fn settle(world: &mut World) {
    let is_complete = |host: &Host| {
        let trimmed = host
            .node()
            .map(|it| journal(&it.streams.applied.router()).trimmed());
        host.is_ready()
            && status(host).is_some_and(|it| {
                it.state == StoreState::Complete && it.cursor == it.last && Some(it.last) == trimmed
            })
    };
    world.until("the stores are complete", WITHIN, |world| {
        world.hosts.iter().filter(|it| it.is_up()).all(is_complete)
    });
}

fn start_check(host: &Host) {
    assert!(host.node().expect("it runs").streams.store.start_check());
}

fn check(world: &mut World, host: usize) -> StorePass {
    let before = checks(&world.hosts[host]).passes;
    start_check(&world.hosts[host]);
    world.until("the pass ends", WITHIN, |it| {
        checks(&it.hosts[host]).passes > before
    });
    checks(&world.hosts[host]).last.expect("a pass has ended")
}

/// The rows on a host's disk.
fn rows(host: &Host) -> Vec<Record> {
    let database = Sqlite::open(&host.dir.join(STORE), "simulated").expect("opened");
    let mut records = database.read(0, u64::MAX).expect("intact").records;
    records.retain(|it| matches!(it.change, Change::Put(..)));
    records
}

fn messages(host: &Host) -> usize {
    let is_message =
        |it: &&Record| matches!(it.change, Change::Put(of, _) if of.content != Content::References);
    rows(host).iter().filter(is_message).count()
}

/// Changes the page of the table that has this message.
fn edit_page(host: &Host, message: usize, change: fn(&mut [u8])) {
    let text = format!("text {message}.");
    assert!(edit(&host.dir, |bytes| {
        // A leaf of a table begins with 13.
        let leaves = bytes.chunks_mut(PAGE).filter(|it| it[0] == 13);
        leaves
            .filter(|it| String::from_utf8_lossy(it).contains(&text))
            .for_each(change);
    }));
}

fn zero(page: &mut [u8]) {
    page.fill(0);
}

/// The fifth byte of a leaf counts its rows.
fn hide_two_rows(page: &mut [u8]) {
    page[4] -= 2;
}

/// A member that joins afterwards gets no records from the log.
fn purge_log(world: &mut World) {
    let applied = |host: &Host| {
        *host
            .node()
            .expect("it runs")
            .streams
            .applied
            .index()
            .borrow()
    };
    for _ in 0..3 {
        let through = applied(&world.hosts[0]);
        let has_snapshot = |it: &Host| {
            it.node()
                .is_some_and(|it| it.consensus.snapshot_index() > through)
        };
        while !world.hosts.iter().all(has_snapshot) {
            world.step(true);
        }
    }
}

#[test]
fn two_damaged_members_fill_a_replaced_third_and_repair_each_other() {
    seeds(1, |seed| {
        let (mut world, expected) = cluster(seed, 3);
        purge_log(&mut world);
        edit_page(&world.hosts[0], 30, zero);
        edit_page(&world.hosts[1], 60, zero);
        edit_page(&world.hosts[1], 90, hide_two_rows);

        world.hosts[2].kill();
        fs::remove_dir_all(&world.hosts[2].dir).expect("the directory is ours");
        world.start(2);
        settle(&mut world);

        assert!(world.hosts.iter().all(|it| rows(it) == expected));
        format!("{:?}", checks(&world.hosts[1]))
    });
}

#[test]
fn a_pass_repairs_any_damage_with_two_members_or_with_one_of_five_down() {
    seeds(2, |seed| {
        let (mut world, expected) = cluster(seed, [2, 5][seed as usize % 2]);
        world.hosts.iter_mut().skip(4).for_each(Host::kill);
        edit_page(&world.hosts[0], 60, hide_two_rows);
        let pass = check(&mut world, 0);
        assert_eq!(
            (pass.repaired, pass.rebuilds, pass.damaged, pass.uncompared),
            (2, 1, 0, 0)
        );

        let mut random = fastrand::Rng::with_seed(seed);
        for _ in 0..6 {
            settle(&mut world);
            assert!(damage(&world.hosts[0].dir, &mut random));
            let intact = check(&mut world, 1);
            assert_eq!((intact.repaired, intact.rebuilds), (0, 0));

            assert_eq!(check(&mut world, 0).damaged, 0);
            settle(&mut world);
            assert!(rows(&world.hosts[0]) == expected);
        }
        format!("{:?}", checks(&world.hosts[0]))
    });
}

#[test]
fn a_single_node_repairs_its_indexes_and_gives_up_rows_only_on_request() {
    let (mut world, expected) = cluster(1, 1);
    edit(&world.hosts[0].dir, |bytes| {
        // A leaf of an index begins with 10.
        bytes
            .chunks_mut(PAGE)
            .filter(|it| it[0] == 10)
            .for_each(zero);
    });
    assert_eq!(check(&mut world, 0).rebuilds, 1);
    assert!(rows(&world.hosts[0]) == expected);

    edit_page(&world.hosts[0], 60, hide_two_rows);
    assert_eq!(check(&mut world, 0).damaged, 1);
    world.hosts[0].kill();
    world.start(0);
    world.until("the damage is remembered", WITHIN, |world| {
        status(&world.hosts[0]).is_some_and(|it| it.state == StoreState::Gap)
    });

    request(&world.hosts[0], Request::AcceptStoreGap {});
    settle(&mut world);
    assert_eq!(messages(&world.hosts[0]), MESSAGES - 2);
    assert_eq!(check(&mut world, 0).damaged, 0);
}

#[test]
fn a_row_that_has_changed_on_all_members_can_be_given_up() {
    let (mut world, _) = cluster(1, 2);
    for host in &world.hosts {
        edit_page(host, 60, |page| page[PAGE - 1] ^= 1);
    }
    start_check(&world.hosts[0]);
    world.until("the repair fails", WITHIN, |world| {
        status(&world.hosts[0]).is_some_and(|it| it.state == StoreState::Failed)
    });

    request(&world.hosts[0], Request::AcceptStoreGap {});
    settle(&mut world);
    assert!(world.hosts.iter().all(|it| messages(it) == MESSAGES - 1));
}

#[test]
fn a_new_member_notices_that_its_only_source_has_lost_rows() {
    let (mut world, _) = cluster(1, 1);
    purge_log(&mut world);
    edit_page(&world.hosts[0], 60, hide_two_rows);

    let new = world.add_host();
    world.start(new);
    world.until("both report the loss", WITHIN, |world| {
        let has_gap = |it| status(it).is_some_and(|it| it.state == StoreState::Gap);
        world.hosts.iter().all(has_gap)
    });
}

#[test]
fn a_pass_and_its_result_survive_frequent_kills() {
    let (mut world, _) = cluster(1, 1);
    start_check(&world.hosts[0]);

    // Each process is killed at its second step, or after the end of the pass.
    let mut kills = 0;
    while checks(&world.hosts[0]).passes == 1 {
        let before = checks(&world.hosts[0]).checked;
        world.until("the pass advances", WITHIN, |world| {
            let now = checks(&world.hosts[0]);
            now.checked > before + 32 || now.passes > 1
        });
        if checks(&world.hosts[0]).passes > 1 {
            (0..20).for_each(|_| world.step(false));
        }

        world.hosts[0].kill();
        world.start(0);
        world.until("it has started", WITHIN, |it| {
            checks(&it.hosts[0]).passes > 0
        });
        kills += 1;
        assert!(kills < 10);
    }

    let last = checks(&world.hosts[0]).last.expect("a pass has ended");
    assert!(
        kills > 2 && last.records >= MESSAGES as u64,
        "{kills}: {last:?}"
    );
}

#[test]
fn a_raised_cursor_loses_no_new_message() {
    let (mut world, _) = cluster(1, 1);
    world.hosts[0].kill();
    let database = Sqlite::open(&world.hosts[0].dir.join(STORE), "simulated").expect("opened");
    let leap = Batch {
        through: 1 << 20,
        ..Batch::default()
    };
    database.write(&leap).expect("written");
    drop(database);

    // The successor cannot be written while the messages arrive.
    world.hosts[0].store.is_full = world.now + 6000;
    world.start(0);
    world.until("it is ready", WITHIN, |it| it.hosts[0].is_ready());
    send(&mut world, &format!("ann@{DOMAIN}/1"), "");
    assert_eq!(messages(&world.hosts[0]), 2 * MESSAGES);
}

#[test]
fn offline_messages_that_one_index_omits_are_delivered() {
    let (mut world, _) = cluster(1, 2);
    add_user(&mut world, 0, "bob");
    // Messages of this size leave memory at once.
    send(&mut world, &format!("bob@{DOMAIN}"), &"x".repeat(1000));
    edit(&world.hosts[0].dir, |bytes| {
        let leaves = bytes.chunks_mut(PAGE).filter(|it| it[0] == 10 && it[4] > 9);
        leaves.for_each(hide_two_rows);
    });

    let mut bob = Visitor::new(&world.hosts, 0, "bob", 2);
    while !bob.is_in() {
        assert_eq!(bob.step(), None);
        world.step(false);
    }
    bob.client.send("<presence/>");
    for _ in 0..3000 {
        bob.client.read();
        world.step(false);
    }
    assert_eq!(bob.client.bodies.len(), MESSAGES);
}
