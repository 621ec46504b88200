//! A seed replays exactly, whatever else its process runs.

use std::env;
use std::process::Command;

use super::hardware::Hardware;
use super::seeds;

/// Set for the second process.
const REPLAYS: &str = "XMPP_SIM_REPLAYS";

/// A summary has the hash of all packets, and the digest of the last state.
#[test]
#[cfg_attr(not(tokio_unstable), ignore = "RUSTFLAGS lacks `--cfg tokio_unstable`")]
fn a_seed_gives_the_same_trace_in_another_process() {
    seeds(1, |seed| {
        let summary = Hardware::run(seed);
        if env::var_os(REPLAYS).is_some() {
            return summary;
        }

        let output = Command::new(env::current_exe().expect("it runs"))
            .args([
                "a_seed_gives_the_same_trace_in_another_process",
                "--nocapture",
            ])
            .env(REPLAYS, "1")
            .env("XMPP_SEEDS", format!("{seed}..{}", seed + 1))
            .output()
            .expect("it starts");

        let replayed = String::from_utf8_lossy(&output.stdout);
        assert!(
            replayed.contains(&summary),
            "{summary}\nis not in {replayed}"
        );
        summary
    });
}
