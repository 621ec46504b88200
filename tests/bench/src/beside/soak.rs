//! Repeats the working day on the same processes, and fails if a message is lost or doubled, or if
//! anything still grows in the second half of the run.
//!
//! Every day does the same work, and every night removes what a cluster would rightly keep. So
//! whatever accumulates is a leak.

mod errands;
mod growth;
mod history;
mod report;
mod sample;

use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result};
use tokio::time::timeout;
use xmpp_demo::files::find_binary;
use xmpp_node_api::admin::{Member, Request};
use xmpp_tests::lab::Lab;
use xmpp_tests::measure::Threads;

use self::errands::Errands;
pub use self::report::Report;
use self::sample::Sample;
use super::chat::until_stored;
use super::day;
use crate::company::import::snapshots_after;
use crate::company::{Company, Size};
use crate::report::stop_signal;
use crate::server::Server;

/// What to run.
#[derive(Debug, Clone)]
pub struct Plan {
    /// No further day begins after this time, once two have passed.
    pub during: Duration,
    /// The company.
    pub company: Size,
    /// The devices of each person.
    pub devices: usize,
    /// Concurrent logins or conversations.
    pub at_once: usize,
    /// The maximum duration of a day.
    pub timeout: Duration,
}

/// Runs the days, and calls `say` with the figures of each. After a signal, it reports the days
/// that have ended.
///
/// # Errors
/// If a cluster does not start, a request fails, or a message is lost or doubled.
pub async fn run(plan: &Plan, say: &dyn Fn(&str)) -> Result<Report> {
    let company = Company::new(plan.company).aged(history::AGE_DAYS);
    let server = Server::ours_federated(&find_binary(None)?, 0).await?;
    let federated = Arc::clone(server.clients().await?);
    let server = server.with_company(&company, say).await?;
    server.set_chat(None).await?;
    history::turn_personal_archives_off(&server, &company).await?;

    let soak = Soak {
        plan,
        server: &server,
        lab: server.lab().context("the cluster is ours")?,
        company: &company,
        errands: Errands::new(&server, federated).await?,
        say,
    };
    let (stop, mut days) = (stop_signal()?, Vec::new());
    let stopped = tokio::select! {
        biased;
        how = stop => Some(how),
        ended = soak.repeat(&mut days) => ended.map(|()| None)?,
    };
    Ok(Report::new(days, stopped))
}

struct Soak<'a> {
    plan: &'a Plan,
    server: &'a Server,
    lab: &'a Lab,
    company: &'a Company,
    errands: Errands<'a>,
    say: &'a dyn Fn(&str),
}

impl Soak<'_> {
    /// Adds the figures of each day as soon as it has ended.
    async fn repeat(&self, days: &mut Vec<Sample>) -> Result<()> {
        let began = Instant::now();
        while days.len() < MIN_DAYS || began.elapsed() < self.plan.during {
            let number = days.len() + 1;
            let ended = timeout(self.plan.timeout, Box::pin(self.day(number))).await;
            let sample = ended
                .context("it takes longer than --timeout")
                .flatten()
                .with_context(|| format!("{}on day {number}", self.lab.tails()))?;
            (self.say)(&format!("day {number}: {sample}"));
            days.push(sample);
        }
        Ok(())
    }

    /// A day and its night.
    async fn day(&self, number: usize) -> Result<Sample> {
        let (server, lab, company) = (self.server, self.lab, self.company);
        let threads = Threads::of(server.own_pids());
        self.errands.add_visitors().await?;

        let noon = self.maintain();
        day::repeat((server, company), (self.plan, number), self.say, noon).await?;
        self.errands.run(company, number).await?;

        history::turn_over(server, company).await?;
        let cpu = until_stored(server, || threads.since()).await?;

        // The removal of a user makes each node write a snapshot, here of a cluster at rest.
        let leader = lab.leader().await?;
        let applied = lab.metric(leader, "xmpp_raft_applied_index").await?;
        self.errands.remove_visitors().await?;
        snapshots_after(lab, applied).await?;
        until_stored(server, || ()).await?;
        lab.agree(|_| true).await?;
        Sample::take(lab, cpu).await
    }

    /// Makes the next member the leader, and renews the certificates.
    async fn maintain(&self) -> Result<()> {
        let (cluster, leader) = (&self.lab.cluster, self.lab.leader().await?);
        let next = &cluster.sites()[(leader + 1) % cluster.sites().len()];
        let to = Some(Member::Name(next.name.clone()));
        cluster
            .call(leader, &Request::TransferLeader { to })
            .await?;
        Ok(cluster.renew_certificates().await?)
    }
}

/// Only a second day shows that a night restores what a day needs.
const MIN_DAYS: usize = 2;
