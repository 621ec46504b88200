//! What a message costs the store until it is idle again, in counts that do not depend on the
//! machine.
//!
//! Statements are counted by their steps in SQLite's virtual machine, so both a further statement
//! and a worse query plan exceed a budget.

use fastrand::Rng;

use super::*;
use crate::sqlite::places::{RUN_BITS, RUNS};

/// The bytes that this thread has passed to `write`.
fn written() -> u64 {
    let counters = fs::read_to_string("/proc/thread-self/io").expect("read");
    let bytes = counters.lines().find_map(|it| it.strip_prefix("wchar: "));
    bytes.and_then(|it| it.parse().ok()).expect("a counter")
}

/// Writes messages of 700 bytes to `copies` random archives each, 100 in a transaction. Returns the
/// steps and the written bytes for one.
fn cost(archives: u64, copies: u64, messages: u64) -> [u64; 2] {
    let (_directory, database) = new();
    let mut random = Rng::with_seed(1);
    let mut message = |of: u64, time: u64, padding: usize| {
        let text: String = (0..padding / 10).map(|_| random.lowercase()).collect();
        let body = format!("{text}</body><body>{}", " ".repeat(padding));
        put(3 * of, (1 << 40) + time, random.u64(..), &body)
    };

    // Each archive has its own page of the index, and is at another distance from its next block.
    for of in 0..archives {
        append(&database, (0..100 + of % 100).map(|it| message(of, it, 0)));
    }
    suite::index(&database);
    purge(&database);

    let steps = Arc::new(AtomicU64::new(0));
    let counter = Arc::clone(&steps);
    let count = move || counter.fetch_add(1, Ordering::Relaxed) == u64::MAX;
    (database
        .writer
        .lock()
        .connection
        .progress_handler(1, Some(count)))
    .expect("set");
    let before = written();

    let mut choice = Rng::with_seed(2);
    for burst in 0..messages / 100 {
        let rows = (0..100 * copies).map(|_| message(choice.u64(..archives), 200 + burst, 600));
        let batch = suite::batch(database.cursor().expect("a cursor"), rows);
        database.write_and_index(&batch).expect("written");
        suite::index(&database);
    }
    database
        .writer
        .lock()
        .truncate(BUSY_TIMEOUT)
        .expect("written");

    [steps.load(Ordering::Relaxed), written() - before].map(|it| it / messages)
}

#[test]
fn messages_stay_within_their_budgets_of_statements_and_bytes() {
    let until_merged = ((RUNS as u64 + 5) << RUN_BITS) / 2;
    let cases = [
        ("a busy room", cost(1, 1, 2000), [70, 2600]),
        ("a few busy users", cost(4, 2, 2000), [200, 5100]),
        ("many users", cost(1000, 2, until_merged), [525, 6000]),
    ];

    for (name, [steps, bytes], budget) in cases {
        assert!(
            steps <= budget[0] && bytes <= budget[1],
            "{name}: {cases:?}"
        );
    }
}
