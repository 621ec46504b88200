//! `xmpp cluster skip`: lets a cluster that is halted by a poison entry continue without the failed
//! step.

use std::time::Duration;

use clap::Args;
use tokio::time::{Instant, sleep};
use xmpp_admin::connection::{AdminClient, ClientError, Obstacle};
use xmpp_admin::progress::with_wait_notice;
use xmpp_base::halt::{self, Halt, Verdict};
use xmpp_base::security::identity::SKIPPED;
use xmpp_node_api::shell::word;

use crate::home::{Home, local, process};
use crate::{Answer, Failure, Output};

/// A halted node has asked all members within this time.
const EXCHANGE_TIMEOUT: Duration = Duration::from_secs(5);
/// Enough for another member to run into its timeout, and for all to apply their logs again.
const RESTART_TIMEOUT: Duration = Duration::from_secs(45);
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Arguments of `xmpp cluster skip`.
#[derive(Debug, Args)]
pub(crate) struct SkipArguments {
    /// Step reported by the halted node, such as 1234.2.
    step: String,
    /// Skip the step even if a majority of the members is unreachable. Use this before `xmpp
    /// cluster recover`.
    #[arg(long)]
    force: bool,
}

impl SkipArguments {
    pub(super) async fn execute(
        self,
        home: &Home,
        client: &AdminClient,
        output: Output,
    ) -> Result<Answer, Failure> {
        if process::holder(home)?.is_none() {
            return Err(Failure::refused(
                "the node is not running",
                "start the node, and run the command again after it halts",
            ));
        }
        let dir = home.state()?;
        let read = || Halt::read(&dir).map_err(|error| local(&dir, &error));
        let is_undecided = |halt: Option<Halt>| {
            halt.is_none_or(|it| it.verdict == Verdict::NoMajority && !self.force)
        };
        let asked_at = Instant::now();
        let mut halted_at = None;
        while is_undecided(read()?)
            && let Err(error) = client.status().await
        {
            // A step that hangs blocks the node until its timeout. The exchange begins only then.
            if is_unresponsive(&error) {
                if asked_at.elapsed() > RESTART_TIMEOUT {
                    return Err(error.into());
                }
            } else if halted_at.get_or_insert_with(Instant::now).elapsed() > EXCHANGE_TIMEOUT {
                break;
            }
            sleep(POLL_INTERVAL).await;
        }
        let began = Instant::now();
        let Halt { fault, verdict } = self.check(read()?)?;
        let list = halt::skip_list_with(&dir, &fault).map_err(|error| local(&dir, &error))?;
        Home::new(dir.clone()).write(SKIPPED, &list)?;
        let needs_recovery = verdict == Verdict::NoMajority;
        let restart = async {
            while !client
                .status()
                .await
                .is_ok_and(|it| it.ready.ok || needs_recovery)
            {
                if let Some(next) = read()?.map(|it| it.fault).filter(|it| it.id != fault.id) {
                    let text = format!(
                        "step {} is skipped, but the node is halted again: {next}",
                        fault.id
                    );
                    return Err(Failure::refused(
                        text,
                        format!("xmpp cluster skip {}", word(next.id)),
                    ));
                }
                if began.elapsed() > RESTART_TIMEOUT {
                    let text = format!("step {} is skipped, but the node is not ready", fault.id);
                    return Err(Failure::refused(
                        text,
                        "run `xmpp status` on each member: a member may still be starting, or may have halted at a later step",
                    ));
                }
                sleep(POLL_INTERVAL).await;
            }
            Ok(())
        };
        with_wait_notice("waiting until the node has restarted", restart).await?;
        Answer::of(output, &fault, || {
            let next = match needs_recovery {
                true => "; next, start the other members or run `xmpp cluster recover`",
                false => ", and the cluster is ready",
            };
            format!("Success: step {} is skipped{next}\n", fault.id)
        })
    }

    fn check(&self, halt: Option<Halt>) -> Result<Halt, Failure> {
        let halt = halt.ok_or_else(|| {
            Failure::refused(
                "this node is not halted",
                "run the command on a member where `xmpp status` reports a halted step",
            )
        })?;
        let fault = &halt.fault;
        match &halt.verdict {
            _ if fault.id.to_string() != self.step => Err(Failure::refused(
                format!("the node is not halted at {:?}: {fault}", self.step),
                format!("xmpp cluster skip {}", word(fault.id)),
            )),
            Verdict::AppliedBy(member) => Err(Failure::refused(
                format!(
                    "{member} has applied step {}, so skipping it would make the members' states diverge",
                    fault.id
                ),
                format!(
                    "this node retries the step every 30 seconds; if the step still fails, install the same release as {member}, or replace this member"
                ),
            )),
            Verdict::NoMajority if !self.force => Err(Failure::refused(
                "cannot check whether other members have applied the step, because no majority is reachable",
                "start the other members. If they are lost, repeat this command with --force, then run `xmpp cluster recover`",
            )),
            Verdict::Safe | Verdict::NoMajority => Ok(halt),
        }
    }
}

const fn is_unresponsive(error: &ClientError) -> bool {
    matches!(
        error,
        ClientError::Unreachable {
            obstacle: Obstacle::Unresponsive,
            ..
        }
    )
}
