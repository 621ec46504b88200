//! Checks every ten seconds, and on SIGHUP, whether certificates have changed, and puts the new
//! ones in force. Before that, it renews the certificate of a node that has the cluster's
//! [`authorities`].

use std::sync::Arc;
use std::time::Duration;

use tokio::signal::unix::{SignalKind, signal};
use tokio::time::{MissedTickBehavior, interval};
use tokio_util::sync::CancellationToken;
use xmpp_node_api::config::ValidationError;

use super::{Tls, authorities};
use crate::{info, system, warn};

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
    let mut ticks = interval(CHECK_INTERVAL);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let mut known = None;
    let mut unrenewed = None;
    loop {
        tokio::select! {
            () = stop.cancelled() => return Ok(()),
            _ = ticks.tick() => {}
            _ = hangup.recv() => {}
        }
        let reader = Arc::clone(&tls);
        let check = move || (renew(&reader, unrenewed), reader.reload());
        let outcome;
        (unrenewed, outcome) = system::spawn_blocking(check)
            .await
            .unwrap_or((None, Ok(false)));
        known = note(outcome, known);
        report(&tls);
    }
}

/// Renews what is due, and returns why it cannot. That is logged unless it was `known` before.
fn renew(tls: &Tls, known: Option<String>) -> Option<String> {
    let domain = &tls.files.component.domain;
    let now = system::jiff_now();
    let renewed = authorities::renew(tls.ca_dir()?, domain, now);
    if matches!(renewed, Ok(true)) {
        info!("the certificate for clients was renewed");
    }
    let fault = format!("{:#}", renewed.err()?);
    if known.as_ref() != Some(&fault) {
        warn!(%fault, "the certificate for clients cannot be renewed");
    }
    Some(fault)
}

/// Logs a change, and faults that were not `known` before.
fn note(
    outcome: Result<bool, Vec<ValidationError>>,
    known: Option<Vec<ValidationError>>,
) -> Option<Vec<ValidationError>> {
    match outcome {
        Ok(changed) => {
            if changed {
                info!("certificates reloaded");
            }
            None
        }
        Err(errors) => {
            if known.as_ref() != Some(&errors) {
                for fault in &errors {
                    warn!(%fault, "certificates not reloaded, the old ones stay in force");
                }
            }
            Some(errors)
        }
    }
}

/// Time between two checks. Certificates are renewed hours before the old ones expire, and a check
/// only reads a few small files.
const CHECK_INTERVAL: Duration = Duration::from_secs(10);

#[cfg(test)]
mod tests;
