//! Ends a demo: waits for open messages and restarted nodes, checks the delivery log, and stops the
//! nodes.

use std::time::Duration;

use tokio::time::sleep;
use xmpp_node_api::admin::{Request, Response};

use super::{Outcome, SHUTDOWN_TIMEOUT, Scenario, TICK_INTERVAL};
use crate::audit::audit;
use crate::error::DemoError;
use crate::report::Report;
use crate::view::View;

impl Scenario {
    /// Stops sending, waits until all nodes are back and all messages have arrived, and checks the
    /// delivery log.
    pub(super) async fn wind_up(mut self, view: &mut View) -> Result<Outcome, DemoError> {
        self.faults.cease();
        view.show(&self.picture());
        view.leave();
        let totals = self.run.drain(DRAIN_TIMEOUT).await;
        while !self.faults.is_healthy() {
            self.observe(view).await?;
            sleep(TICK_INTERVAL).await;
        }
        self.observe(view).await?;
        let report = Report::new(&totals, self.killed, self.leader_changes);
        let mut complaints = totals.complaints();
        if report.unaccounted > 0 {
            let numbers = self.run.open_numbers(20).join(" ");
            complaints.push(format!(
                "not accounted for (sender>recipient:number): {numbers}"
            ));
        }
        // The stanzas of users are in the ledgers too.
        let users = self.cluster.call(0, &Request::ListUsers {}).await;
        let mut shared =
            self.shared || matches!(users, Ok(Response::Users(users)) if !users.is_empty());
        let others = |statuses: &[_]| {
            shared |= self.used_by_others(statuses);
            shared
        };
        complaints.extend(audit(&self.cluster, &self.run, &totals, others).await);
        self.print_statuses(view).await;
        view.say(&closing(&report));
        for complaint in &complaints {
            view.say(&format!("FAILED: {complaint}"));
        }
        self.run.stop().await;
        view.say("stopping the nodes");
        self.cluster.shutdown(SHUTDOWN_TIMEOUT).await;
        Ok(Outcome { report, complaints })
    }
}

fn closing(report: &Report) -> String {
    let gaps = report.gap_ms_by_fault.iter().map(|gap| format!("{gap} ms"));
    let gaps: Vec<String> = gaps.collect();
    let by_fault = match gaps.is_empty() {
        true => String::new(),
        false => format!(" (by fault: {})", gaps.join(", ")),
    };
    format!(
        "{} sent, {} delivered, {} errors, {} duplicates, {} out of order, {} unaccounted for\n\
         {} faults, {} leader changes, longest gap {} ms{by_fault}\n\
         latency p50 {} us, p99 {} us",
        report.sent,
        report.delivered,
        report.errors,
        report.duplicates,
        report.out_of_order,
        report.unaccounted,
        report.faults,
        report.leader_changes,
        report.longest_gap_ms,
        report.latency_us.p50,
        report.latency_us.p99
    )
}

/// The longest wait for open messages after the last one was sent.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(10);
