//! Checks every ten seconds, and on SIGHUP, whether certificates have changed, and puts the new ones in force.

use std::sync::Arc;
use std::time::Duration;

use tokio::signal::unix::{SignalKind, signal};
use tokio::time::{MissedTickBehavior, interval};
use tokio_util::sync::CancellationToken;
use xmpp_node_api::config::Fault;

use super::Tls;

/// Keeps `tls` up to date until `stop`. It calls `report` after each check, to set metrics.
///
/// # Errors
/// The signal handler cannot be installed.
pub async fn watch(
    tls: Arc<Tls>,
    mut report: impl FnMut(&Tls) + Send,
    stop: CancellationToken,
) -> std::io::Result<()> {
    let mut hangup = signal(SignalKind::hangup())?;
    let mut ticks = interval(INTERVAL);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let mut known = None;
    warn(&tls);
    loop {
        tokio::select! {
            () = stop.cancelled() => return Ok(()),
            _ = ticks.tick() => {}
            _ = hangup.recv() => {}
        }
        let reader = Arc::clone(&tls);
        let outcome = tokio::task::spawn_blocking(move || reader.reload()).await;
        known = note(outcome.unwrap_or(Ok(false)), known);
        report(&tls);
    }
}

/// Logs what is dubious in the files that have just come into force.
pub(super) fn warn(tls: &Tls) {
    for warning in tls.warnings() {
        tracing::warn!(%warning, "a block in a PEM file may be skipped");
    }
}

/// Logs a change, and faults that were not `known` before.
fn note(outcome: Result<bool, Vec<Fault>>, known: Option<Vec<Fault>>) -> Option<Vec<Fault>> {
    match outcome {
        Ok(changed) => {
            if changed {
                tracing::info!("certificates reloaded");
            }
            None
        }
        Err(faults) => {
            if known.as_ref() != Some(&faults) {
                for fault in &faults {
                    tracing::warn!(%fault, "certificates not reloaded, the old ones stay in force");
                }
            }
            Some(faults)
        }
    }
}

/// Time between two checks. Certificates are renewed hours before the old ones expire, and a check only reads a few
/// small files.
const INTERVAL: Duration = Duration::from_secs(10);

#[cfg(test)]
mod tests;
