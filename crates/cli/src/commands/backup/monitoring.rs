//! Reports the result of each backup to the cluster, which warns when backups fail or stop.

use std::time::Duration;

use tokio::time::timeout;
use xmpp_admin::connection::AdminClient;
use xmpp_node_api::admin::Request;
use xmpp_node_api::status::BackupResults;
use xmpp_node_api::time::parse_duration;

use super::set;
use super::writing::Policy;
use crate::Failure;

const VARIABLE: &str = "XMPP_BACKUP_MAX_AGE";
/// The backup may have failed because the node hangs.
const TIMEOUT: Duration = Duration::from_secs(15);

/// Parses `--max-age` into seconds. `off` is 0.
pub(super) fn parse_max_age(text: &str) -> Result<u32, &'static str> {
    let seconds = match text.strip_suffix('d') {
        _ if text == "off" => return Ok(0),
        Some(days) => days.parse::<u32>().ok().map(|it| u64::from(it) * 86_400),
        None => parse_duration(text).ok().map(|it| it.as_secs()),
    };
    seconds
        .and_then(|it| u32::try_from(it).ok())
        .filter(|it| *it > 0)
        .ok_or("must be a duration such as 90m, 36h or 8d, or `off`")
}

/// The value of the option, or else that of the environment variable.
pub(super) fn max_age(option: Option<u32>) -> Result<Option<u32>, Failure> {
    match (option, set(VARIABLE)) {
        (None, Some(text)) => parse_max_age(&text)
            .map(Some)
            .map_err(|why| Failure::Usage(format!("{VARIABLE} {why}"))),
        _ => Ok(option),
    }
}

/// Sends the report. Nothing here makes a backup fail.
pub(super) async fn report(
    client: &AdminClient,
    stored: bool,
    policy: Policy,
    max_age_seconds: Option<u32>,
) {
    // These options make sense only for a series. A single backup promises no further one.
    let scheduled =
        policy.keep.is_some() || policy.full_every_days.is_some() || max_age_seconds.is_some();
    if !stored && !scheduled {
        return;
    }

    let request = Request::ReportBackup {
        stored,
        scheduled,
        max_age_seconds,
    };
    // A lost report shows as an overdue backup.
    let _ = timeout(TIMEOUT, client.call(&request)).await;
}

/// Starts the monitoring of a restored cluster, whose schedule was probably lost with its hosts.
/// Returns whether the node has accepted that.
pub(crate) async fn expect_backups(client: &AdminClient) -> bool {
    let request = Request::ReportBackup {
        stored: false,
        scheduled: false,
        max_age_seconds: Some(BackupResults::DEFAULT_MAX_AGE_SECONDS),
    };
    matches!(timeout(TIMEOUT, client.call(&request)).await, Ok(Ok(_)))
}
