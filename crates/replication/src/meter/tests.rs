//! Senders that never pause, on simulated time.

mod lending;

use std::cell::Cell;

use futures::future::{join, join_all};
use tokio::time::{sleep, timeout};

use super::cost::Estimate;
use super::*;

const MS: Duration = Duration::from_millis(1);

fn cost(time: Duration) -> Cost {
    Cost {
        time,
        ..Cost::default()
    }
}

fn request(account: &Arc<Account>) -> Claim {
    account.claim(Estimate::REQUEST, Duration::ZERO)
}

async fn turn(claim: Claim, capacity: usize) -> Permits {
    claim.acquire(capacity, async || Permits::default()).await
}

/// A user at another node sends a short message in each interval.
async fn bystander(meter: &Meter, interval: Duration) {
    let account = meter.open_as("bystander@a", Class::User);
    loop {
        account.charge(cost(MS / 50), Some(9), Instant::now());
        sleep(interval).await;
    }
}

/// The percentage of the time that each stream gets for requests of 10 ms, beside a bystander.
/// `elsewhere` are nodes whose lanes are in use too.
async fn shares(meter: &Meter, streams: &[(String, Class)], elsewhere: &[u64]) -> Vec<f64> {
    let counts = vec![Cell::new(0.0); streams.len()];
    let floods = streams
        .iter()
        .zip(&counts)
        .map(async |((name, class), count)| {
            let account = meter.open_as(name, *class);
            loop {
                let _permits = turn(request(&account), 0).await;
                sleep(MS).await;
                for node in elsewhere {
                    account.charge(cost(MS), Some(*node), Instant::now());
                }
                account.charge(cost(10 * MS), None, Instant::now());
                count.set(count.get() + 0.01);
            }
        });
    let all = join(bystander(meter, 500 * MS), join_all(floods));
    let _ = timeout(Duration::from_secs(100), all).await;
    counts.iter().map(Cell::get).collect()
}

#[tokio::test(start_paused = true)]
async fn a_user_gets_the_slow_lane_however_many_sessions_and_nodes_it_uses() {
    for (sessions, elsewhere, expected) in [(1, &[][..], 25.0), (20, &[], 25.0), (20, &[2, 3], 8.0)]
    {
        let streams = vec![("eve@a".to_owned(), Class::User); sessions];
        let share: f64 = shares(&Meter::default(), &streams, elsewhere)
            .await
            .iter()
            .sum();
        assert_eq!(share.floor(), expected, "{sessions} {elsewhere:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn throttled_guests_together_get_no_more_than_two_users() {
    let mut streams = vec![("ann@a".to_owned(), Class::User)];
    streams.extend((0..100).map(|it| (format!("{it}@a"), Class::Guest(7))));
    let shares = shares(&Meter::default(), &streams, &[]).await;
    let all: f64 = shares.iter().sum();
    assert!(
        shares[0] > all / 3.2 && all < 27.0,
        "{} of {all}",
        shares[0]
    );
}

#[tokio::test(start_paused = true)]
async fn only_who_has_caused_the_work_is_throttled_and_only_for_a_while() {
    let meter = Meter::default();
    let spend = |name, class, time, times| {
        let account = meter.open_as(name, class);
        (0..times).for_each(|_| account.charge(cost(time), None, Instant::now()));
        request(&account).is_throttled()
    };
    assert!(spend("eve@a", Class::User, MS, 5000));
    assert!(!spend("ann@a", Class::User, MS, 40));
    assert!(!spend("busy.a", Class::Program, MS, 9000));
    assert!(spend("costly.a", Class::Program, 50 * MS, 5));
    assert!(spend("1@a", Class::Guest(7), MS, 20));
    assert!(!spend("2@a", Class::Guest(7), MS, 0), "a busy neighbour");
    assert!(spend("1@a", Class::Guest(7), 54 * MS, 20));
    assert!(spend("3@a", Class::Guest(7), MS, 0), "a new login");
    assert!(!spend("4@a", Class::Guest(8), MS, 0));

    sleep(HALF_LIFE).await;
    let top = [("busy.a", 4500), ("eve@a", 2500), ("guests", 550)];
    assert_eq!(
        meter.top(3),
        top.map(|(name, ms)| (name.to_owned(), ms * MS))
    );
    assert!(!spend("eve@a", Class::User, MS, 0));
    sleep(20 * HALF_LIFE).await;
    assert!(meter.top(1).is_empty() && meter.accounts.lock().senders.is_empty());
}

#[tokio::test(start_paused = true)]
async fn one_remote_domain_cannot_get_others_throttled_and_many_have_a_common_limit() {
    let meter = Meter::default();
    let router = Router::new();
    let spend = |remote: &str, times| {
        let account = meter.open(&router, &federation::party_name(remote));
        (0..times).for_each(|_| account.charge(cost(MS), None, Instant::now()));
        request(&account).is_throttled()
    };
    assert!(spend("spam.test", 5000));
    assert!(spend("new.spam.test", 0));
    assert!(!spend("remote.test", 100));
    let throttled = (0..9).map(|it| spend(&format!("{it}.test"), 150));
    assert_eq!(throttled.filter(|it| !it).count(), 4);
}

#[tokio::test(start_paused = true)]
async fn windows_bound_the_requests_in_flight() {
    let meter = Meter::default();
    let in_flight = |account: &dyn Fn(u64) -> Arc<Account>, round_trip| {
        let all = (0..99).filter_map(|it| {
            account(it)
                .claim(Estimate::REQUEST, round_trip)
                .try_acquire()
        });
        Vec::from_iter(all).len()
    };
    let user = |_| meter.open_as("ann@a", Class::User);
    let guest = |it| meter.open_as(&format!("{it}@a"), Class::Guest(it));
    assert_eq!(in_flight(&user, 80 * MS), 16);
    assert_eq!([in_flight(&user, MS), in_flight(&guest, MS)], [4, 8]);
    assert_eq!(in_flight(&user, 80 * MS), 4, "load is no distance");
}

#[tokio::test(start_paused = true)]
async fn large_stanzas_of_several_streams_leave_two_thirds_of_the_thread_to_others() {
    let bulk = Bulk::default();
    let work = async |since: Instant| {
        bulk.turn().await;
        let began = since.elapsed().as_millis();
        tokio::time::advance(5 * MS).await;
        began
    };
    let now = Instant::now();
    assert_eq!(join_all([now; 4].map(&work)).await, [0, 15, 30, 45]);
    let now = Instant::now();
    assert_eq!([work(now).await, work(now).await], [0, 5], "one stream");
}

#[tokio::test(start_paused = true)]
async fn each_user_and_all_guests_together_have_one_query_under_way() {
    let meter = Meter::default();
    let mut held = Vec::new();
    for (name, class, begins) in [
        ("g1@a", Class::Guest(1), true),
        ("g2@a", Class::Guest(2), false),
        ("ann@a", Class::User, true),
        ("ann@a", Class::User, false),
        ("bob@a", Class::User, true),
    ] {
        let turn = timeout(MS, meter.open_as(name, class).query_turn()).await;
        assert_eq!(turn.is_ok(), begins, "{name}");
        held.push(turn);
    }
}

#[tokio::test(start_paused = true)]
async fn a_throttled_guest_waits_behind_one_of_the_crowd_in_another_room() {
    let meter = Meter::default();
    let served = Cell::new(0);
    let enter = async |number: usize| {
        let account = meter.open_as(&format!("{number}@a"), Class::Guest(7));
        account.charge(cost(20 * MS), None, Instant::now());
        let _permits = turn(request(&account), number / 20).await;
        sleep(MS).await;
        served.replace(served.get() + 1)
    };
    assert_eq!(join_all((0..=20).map(&enter)).await[20], 1);
}

#[tokio::test(start_paused = true)]
async fn the_lane_pauses_after_a_long_command_of_another_node() {
    let account = Meter::default().open_as("eve@a", Class::User);
    let began = Instant::now();
    account.charge(cost(60 * MS), Some(2), began);
    assert!(request(&account).try_acquire().is_none());

    turn(request(&account), 0).await;
    assert_eq!(began.elapsed(), 60 * MS);
}
