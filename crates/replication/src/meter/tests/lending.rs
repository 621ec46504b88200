//! Who gets idle capacity, and when it is given back.

use std::cell::RefCell;

use super::*;

const SECOND: Duration = Duration::from_secs(1);
const MESSAGE: Estimate = Estimate {
    micros: 25,
    is_request: false,
};

/// An account that has used up its share, on a node that has been idle since.
async fn busy(meter: &Meter, name: &str, class: Class) -> Arc<Account> {
    let account = meter.open_as(name, class);
    account.charge(cost(10 * SECOND), Some(2), Instant::now());
    sleep(2 * SECOND).await;
    account
}

/// The percentage of ten seconds that a sender gets for commands of 2 ms with so many stanzas.
async fn share(account: &Arc<Account>, stanzas: u32, beside: impl Future<Output = ()>) -> u32 {
    let mut command = Cost {
        stanzas,
        ..Cost::default()
    };
    command.time = 2 * MS - command.total();

    let mut count = 0;
    let flood = async {
        loop {
            let _permits = turn(account.claim(MESSAGE, Duration::ZERO), 0).await;
            sleep(2 * MS).await;
            account.charge(command, None, Instant::now());
            count += 1;
        }
    };
    let _ = timeout(10 * SECOND + 10 * MS, join(beside, flood)).await;
    count / 50
}

#[tokio::test(start_paused = true)]
async fn only_users_and_programs_get_idle_capacity() {
    for (class, expected) in [
        (Class::User, 100),
        (Class::Program, 100),
        (Class::Guest(7), 25),
        (Class::Remote, 25),
    ] {
        let account = busy(&Meter::default(), "eve@a", class).await;
        assert_eq!(share(&account, 1, async {}).await, expected, "{class:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn steady_traffic_takes_it_back_and_occasional_traffic_only_from_expensive_stanzas() {
    for (interval, stanzas, expected) in [
        (5 * MS, 50, 25..=25),
        (500 * MS, 50, 95..=100),
        (500 * MS, 1, 25..=25),
    ] {
        let meter = Meter::default();
        let account = busy(&meter, "eve@a", Class::User).await;
        let got = share(&account, stanzas, bystander(&meter, interval)).await;
        assert!(expected.contains(&got), "{interval:?} {stanzas}: {got}");

        sleep(2 * SECOND).await;
        assert_eq!(share(&account, stanzas, async {}).await, 100);
    }
}

#[tokio::test(start_paused = true)]
async fn one_command_of_another_sender_or_a_long_journal_ends_the_lending_at_once() {
    let meter = Meter::default();
    let eve = busy(&meter, "eve@a", Class::User).await;
    for class in [Class::User, Class::Program, Class::Guest(7), Class::Remote] {
        assert!(!request(&eve).is_throttled());
        meter
            .open_as("other", class)
            .charge(cost(MS), Some(3), Instant::now());
        assert!(request(&eve).is_throttled(), "{class:?}");
        sleep(2 * SECOND).await;
    }

    for (used, is_throttled) in [(25, false), (26, true)] {
        meter.observe_journal(used, 100, Instant::now());
        assert_eq!(request(&eve).is_throttled(), is_throttled);
    }
}

#[tokio::test(start_paused = true)]
async fn a_borrower_has_several_requests_in_flight_only_if_they_are_cheap() {
    let eve = busy(&Meter::default(), "eve@a", Class::User).await;
    for (time, times, expected) in [(MS / 20, 100, 4), (10 * MS, 1, 1)] {
        (0..times).for_each(|_| eve.charge(cost(time), None, Instant::now()));
        let held = [(); 9].map(|()| request(&eve).try_acquire());
        assert_eq!(held.iter().flatten().count(), expected);
    }
}

#[tokio::test(start_paused = true)]
async fn throttled_senders_continue_together_however_their_work_was_spread() {
    let meter = Meter::default();
    let times = RefCell::new(Vec::new());
    let eve = busy(&meter, "eve@a", Class::User).await;
    meter.shared.demand.reserve_all(Instant::now());
    eve.charge(cost(20 * MS), None, Instant::now());

    let send = async |number: u32| {
        sleep(number * MS).await;
        eve.charge(cost(MS / 4), None, Instant::now());
        turn(eve.claim(MESSAGE, Duration::ZERO), 0).await;
        times.borrow_mut().push(Instant::now());
    };
    join_all((0..20).map(&send)).await;

    // A round may begin between any two of them.
    let mut times = times.take();
    times.dedup();
    assert!(times.len() <= 2, "{times:?}");
}
