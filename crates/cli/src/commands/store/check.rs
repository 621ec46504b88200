//! `xmpp store check`: makes the members check and repair their stores, and waits for the results.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use clap::Args;
use serde::Serialize;
use xmpp_admin::connection::AdminClient;
use xmpp_admin::progress::step;
use xmpp_doctor::status::check_text;
use xmpp_node_api::admin::{StartedChecks, call};
use xmpp_node_api::status::{NodeStatus, StoreCheck, StoreStatus};

use super::POLL_INTERVAL;
use crate::{Answer, Failure, Output};

#[derive(Debug, Args)]
pub(crate) struct Check {
    /// Return as soon as the check has started. Follow its progress with `xmpp store show`.
    #[arg(long)]
    no_wait: bool,
}

/// The state of the requested passes, by member.
#[derive(Debug, Serialize)]
struct Report {
    checks: BTreeMap<String, StoreCheck>,
    /// Why the other members have no result.
    skipped: BTreeMap<String, String>,
}

impl Check {
    pub(super) async fn execute(
        self,
        client: &AdminClient,
        output: Output,
    ) -> Result<Answer, Failure> {
        let before = client.status().await?;
        let started = client.request(call::CheckStore {}).await?;

        let report = match self.no_wait {
            true => Report::new(&started, &before, &client.status().await?),
            false => wait(client, &started, &before).await?,
        };

        let mut answer = Answer::of(output, &report, || report.text())?;
        answer.found = report.problem().is_some();
        Ok(answer)
    }
}

async fn wait(
    client: &AdminClient,
    started: &StartedChecks,
    before: &NodeStatus,
) -> Result<Report, Failure> {
    let mut shown = String::new();
    let mut previous = BTreeMap::new();
    let mut advanced = Instant::now();
    loop {
        let status = client.status().await?;
        let mut report = Report::new(started, before, &status);
        if report.checks != previous {
            previous.clone_from(&report.checks);
            advanced = Instant::now();
        }

        let is_stalled = advanced.elapsed() >= STALL_TIMEOUT;
        if is_stalled {
            report.skip_faulty(&status);
        }
        if !report.is_running() && (is_stalled || report.checks.len() == started.started.len()) {
            return Ok(report);
        }

        let progress = report.progress(&status);
        if !progress.is_empty() && progress != shown {
            if shown.is_empty() {
                step("The check continues if you interrupt this command.");
            }
            step(&progress);
            shown = progress;
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

impl Report {
    fn new(started: &StartedChecks, before: &NodeStatus, now: &NodeStatus) -> Self {
        let mut checks = BTreeMap::new();
        let mut skipped = started.skipped.clone();

        for name in &started.started {
            // The result of an earlier pass must not count as that of the requested one.
            let earlier = store_of(before, name).and_then(|it| it.check?.last);
            let reason = match store_of(now, name).and_then(|it| it.check) {
                Some(check)
                    if check.running.is_some()
                        || (check.last.is_some() && check.last != earlier) =>
                {
                    checks.insert(name.clone(), check);
                    continue;
                }
                Some(_) => "its pass was interrupted",
                None => "it no longer reports its progress",
            };
            skipped.insert(name.clone(), reason.to_owned());
        }

        Self { checks, skipped }
    }

    /// Gives up on the running passes of faulty stores. One with a gap, for example, never starts.
    fn skip_faulty(&mut self, status: &NodeStatus) {
        for (name, store) in status.stores() {
            let is_running = self.checks.get(name).is_some_and(|it| it.running.is_some());
            if is_running && let Some(problem) = store.problem() {
                self.checks.remove(name);
                self.skipped
                    .insert(name.to_owned(), format!("its store {problem}"));
            }
        }
    }

    fn is_running(&self) -> bool {
        self.checks.values().any(|it| it.running.is_some())
    }

    /// Includes the fault of a store, because a pass may be waiting for its end.
    fn progress(&self, status: &NodeStatus) -> String {
        let running = self.checks.iter().filter_map(|(name, check)| {
            let percent = check.running?;
            Some(match store_of(status, name)?.problem() {
                Some(problem) => format!("{name}: {percent}% (its store {problem})"),
                None => format!("{name}: {percent}%"),
            })
        });
        running.collect::<Vec<_>>().join(", ")
    }

    fn problem(&self) -> Option<&'static str> {
        let ended = self.checks.values().filter(|it| it.running.is_none());
        if ended.filter_map(|it| it.last).any(|it| it.damaged > 0) {
            return Some("Some damage could not be repaired: see docs/how-to/store.md#corruption");
        }

        (!self.skipped.is_empty()).then_some("The check does not cover all members")
    }

    fn text(&self) -> String {
        let heading = match self.problem() {
            Some(problem) => problem,
            None if self.is_running() => "Success: the check has started",
            None => "Success: the check has ended, and no known damage remains",
        };

        let mut text = format!("{heading}\n");
        for (name, check) in &self.checks {
            text += &format!("{name}: {}\n", check_text(check));
        }
        for (name, reason) in &self.skipped {
            text += &format!("{name}: no result, because {reason}\n");
        }
        text
    }
}

fn store_of<'a>(status: &'a NodeStatus, member: &str) -> Option<&'a StoreStatus> {
    status
        .stores()
        .find_map(|(name, store)| (name == member).then_some(store))
}

/// How long the command waits without progress for a member that is absent or has a faulty store.
const STALL_TIMEOUT: Duration = Duration::from_secs(30);

#[cfg(test)]
mod tests {
    use xmpp_node::admin::test_control::status;
    use xmpp_node_api::status::{StorePass, StoreState};

    use super::*;

    fn with_pass(running: Option<u8>, records: u64, damaged: u64) -> NodeStatus {
        let last = Some(StorePass {
            records,
            damaged,
            ..StorePass::default()
        });
        let check = Some(StoreCheck {
            running,
            last,
            ..StoreCheck::default()
        });
        NodeStatus {
            store: Some(StoreStatus {
                check,
                ..StoreStatus::default()
            }),
            ..status()
        }
    }

    #[test]
    fn a_stalled_pass_is_given_up_only_if_its_store_is_faulty() {
        for (state, is_awaited) in [(StoreState::Complete, true), (StoreState::Gap, false)] {
            let mut now = with_pass(Some(0), 0, 0);
            now.store.as_mut().expect("a store").state = state;
            let started = StartedChecks {
                started: vec![now.name.clone()],
                skipped: BTreeMap::new(),
            };

            let mut report = Report::new(&started, &now, &now);
            report.skip_faulty(&now);
            assert_eq!(report.is_running(), is_awaited);
            assert_eq!(report.problem().is_none(), is_awaited);
        }
    }

    #[test]
    fn only_the_requested_pass_decides_the_result() {
        let before = with_pass(None, 5, 1);
        let started = StartedChecks {
            started: vec![before.name.clone()],
            skipped: BTreeMap::new(),
        };

        for (now, fails, text) in [
            (with_pass(Some(40), 5, 1), false, "a pass is at 40%"),
            (with_pass(None, 6, 0), false, "no known damage remains"),
            (with_pass(None, 6, 1), true, "could not be repaired"),
            (with_pass(None, 5, 1), true, "was interrupted"),
            (status(), true, "no longer reports"),
        ] {
            let report = Report::new(&started, &before, &now);
            assert_eq!(report.problem().is_some(), fails, "{report:?}");
            assert!(report.text().contains(text), "{}", report.text());
        }
    }
}
