//! Starts, signals and stops the processes of a cluster.

use std::os::unix::process::ExitStatusExt;
use std::path::Path;
use std::process::ExitStatus;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use futures::future::{join_all, select_all};
use rustix::process::Signal;
use tokio::time::{Instant, sleep, timeout};

use super::{Cluster, POLL_INTERVAL};
use crate::error::DemoError;
use crate::files;
use crate::process::Process;
use crate::settled::settled;
use crate::site::Site;

impl Cluster {
    /// The present or last process of a node.
    pub fn process(&self, node: usize) -> Option<Arc<Process>> {
        self.processes[node].lock().clone()
    }

    /// Starts a stopped node with its present directory, and returns at once.
    ///
    /// # Errors
    /// [`DemoError::File`], [`DemoError::Binary`].
    pub fn start_node(&self, node: usize) -> Result<(), DemoError> {
        let site = &self.sites[node];
        // Without a cluster the first node waits for `initialize`. Later every node has seeds, so
        // one that lost its disk joins again.
        let others: Vec<&Site> = match self.formed.load(Ordering::Relaxed) {
            true => self
                .sites
                .iter()
                .filter(|other| other.name != site.name)
                .collect(),
            false if node == 0 => Vec::new(),
            false => vec![&self.sites[0]],
        };
        let mut config = files::config(site, &others, &self.pki)?;
        (self.plan.tune)(&mut config);
        files::write_config(&config, &(self.plan.sections)(site), &site.config)?;
        let binary = self.binaries[node].lock().clone();
        let process = Process::spawn(&site.name, &binary, &site.config, &site.log)?;
        *self.processes[node].lock() = Some(Arc::new(process));
        Ok(())
    }

    /// Lets a node run this binary from its next start on.
    pub fn change_binary(&self, node: usize, binary: &Path) {
        *self.binaries[node].lock() = binary.to_owned();
    }

    /// Kills a node if it runs (SIGKILL), and starts it again.
    ///
    /// # Errors
    /// As [`start_node`](Self::start_node).
    pub async fn restart(&self, node: usize) -> Result<(), DemoError> {
        self.kill(node).await;
        self.start_node(node)
    }

    /// Kills a node (SIGKILL) and waits for its end.
    pub async fn kill(&self, node: usize) {
        self.end(node, Signal::KILL, Duration::MAX).await;
    }

    /// Stops a node (SIGTERM) and waits for its end; kills it after `time_limit`.
    pub async fn terminate(&self, node: usize, time_limit: Duration) {
        self.end(node, Signal::TERM, time_limit).await;
    }

    /// Freezes a node (SIGSTOP). Its connections stay open.
    pub async fn stop(&self, node: usize) {
        self.signal(node, Signal::STOP).await;
    }

    /// Continues a frozen node (SIGCONT).
    pub async fn cont(&self, node: usize) {
        self.signal(node, Signal::CONT).await;
    }

    async fn signal(&self, node: usize, signal: Signal) {
        if let Some(process) = self.process(node) {
            process.signal(signal).await;
        }
    }

    async fn end(&self, node: usize, signal: Signal, time_limit: Duration) {
        let Some(process) = self.process(node) else {
            return;
        };
        process.signal(signal).await;
        if timeout(time_limit, process.ended()).await.is_err() {
            process.signal(Signal::KILL).await;
            process.ended().await;
        }
    }

    /// Waits until the cluster is whole, as [`settled`] defines it, and returns the number of the
    /// leader.
    ///
    /// # Errors
    /// [`DemoError::NodeDied`] as soon as a node ends; [`DemoError::Late`] with what was missing.
    pub async fn whole(&self, time_limit: Duration) -> Result<usize, DemoError> {
        let deadline = Instant::now() + time_limit;
        loop {
            let reason = match settled(&self.statuses().await) {
                Ok(leader) => return Ok(leader),
                Err(reason) => reason,
            };
            self.all_alive()?;
            if Instant::now() >= deadline {
                return Err(DemoError::Late {
                    what: "the cluster did not become healthy".to_owned(),
                    seconds: time_limit.as_secs(),
                    reason,
                    tail: String::new(),
                });
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    /// Checks that all nodes run.
    ///
    /// # Errors
    /// [`DemoError::NodeDied`].
    pub fn all_alive(&self) -> Result<(), DemoError> {
        for node in 0..self.sites.len() {
            if let Some(process) = self.process(node)
                && let Some(status) = process.exit()
            {
                return Err(process.died(status));
            }
        }
        Ok(())
    }

    /// Tells for each node whether its process has ended.
    pub fn ended(&self) -> Vec<bool> {
        let ended = |node| {
            self.process(node)
                .is_none_or(|process| process.exit().is_some())
        };
        (0..self.sites.len()).map(ended).collect()
    }

    /// Waits until one of the running nodes ends. Without any it waits forever.
    pub async fn any_ended(&self) {
        let running = (0..self.sites.len()).filter_map(|node| self.process(node));
        let running = running.filter(|process| process.exit().is_none());
        let ends = running.map(|process| Box::pin(async move { process.ended().await }));
        let ends: Vec<_> = ends.collect();
        match ends.is_empty() {
            true => std::future::pending().await,
            false => drop(select_all(ends).await),
        }
    }

    /// The exit status of a node that someone else stopped or killed.
    ///
    /// # Errors
    /// [`DemoError::NodeDied`] if it ended by itself.
    pub fn ended_from_outside(&self, node: usize) -> Result<ExitStatus, DemoError> {
        let process = self.process(node);
        let ended = process.and_then(|process| process.exit().map(|status| (process, status)));
        let Some((process, status)) = ended else {
            return Ok(ExitStatus::default());
        };
        let asked = [Signal::KILL, Signal::TERM, Signal::INT].map(|signal| Some(signal.as_raw()));
        if status.success() || asked.contains(&status.signal()) {
            Ok(status)
        } else {
            Err(process.died(status))
        }
    }

    /// Stops all nodes (SIGTERM) and kills those that need longer than `time_limit`.
    pub async fn shutdown(&self, time_limit: Duration) {
        // A frozen process handles no SIGTERM.
        join_all((0..self.sites.len()).map(|node| self.cont(node))).await;
        join_all((0..self.sites.len()).map(|node| self.terminate(node, time_limit))).await;
    }
}
