//! Checks, starts and stops the node on this host, and creates its cluster.
//!
//! systemd runs the node where its unit is installed; elsewhere the node is a background process.

use xmpp_admin::connection::{AdminClient, ClientError, Endpoint};
use xmpp_admin::progress::with_wait_notice;
use xmpp_base::security::tls::authorities;
use xmpp_node_api::admin::{ErrorCode, Request};
use xmpp_node_api::status::NodeRole;

use crate::Failure;
use crate::home::bridge_file::BridgeFile;
use crate::home::cluster_file::ClusterFile;
use crate::home::node_file::NodeFile;
use crate::home::systemd::Unit;
use crate::home::{Home, node_file, process, program};

/// A client of the node in this directory.
pub(crate) fn client(home: &Home) -> AdminClient {
    AdminClient::new(Endpoint::Socket(home.socket())).with_watchdog()
}

/// Whether the node runs, or systemd is about to restart it.
pub(crate) fn is_active(home: &Home) -> Result<bool, Failure> {
    Ok(process::holder(home)?.is_some() || Unit::of(home).is_some_and(|it| it.is_active()))
}

/// Stops the node and disables its unit. Returns whether it ran.
pub(crate) async fn stop(home: &Home) -> Result<bool, Failure> {
    let unit = Unit::of(home);
    let active = unit.as_ref().is_some_and(Unit::is_active);
    if let Some(unit) = unit {
        unit.disable()?;
    }
    let ran = with_wait_notice("the node is stopping", process::stop(home)).await?;
    Ok(ran || active)
}

/// Starts the node if it does not run, and waits until it answers.
pub(crate) async fn start(home: &Home, client: &AdminClient) -> Result<(), Failure> {
    // A halted node restarts by itself if it learns that the step is skipped. Otherwise its answer
    // has the fix.
    let started = launch(home, client).await;
    if started.is_err()
        && let Err(refusal @ ClientError::Refused(_)) = client.status().await
    {
        return Err(refusal.into());
    }
    started
}

async fn launch(home: &Home, client: &AdminClient) -> Result<(), Failure> {
    let answers = async || client.status().await.is_ok();
    let wait = "the node is starting: waiting for its socket";
    if let Some(unit) = Unit::of(home) {
        unit.tell_if_store_is_read_only(home);

        let was_active = unit.is_active();
        let started = match unit.enable() {
            Ok(()) => with_wait_notice(wait, process::wait_for(answers, || unit.failed())).await,
            failed => failed,
        };
        // After a reported failure, the node must not start by itself while its files are changed.
        if started.is_err() && !was_active {
            unit.cancel_restarts();
        }
        return started;
    }

    if process::holder(home)?.is_some() {
        // A process that was killed holds the lock until the kernel has released its memory.
        let has_ended = || matches!(process::holder(home), Ok(None));
        let is_settled = async || has_ended() || answers().await;
        with_wait_notice(wait, process::wait_for(is_settled, || None)).await?;
        if !has_ended() {
            return Ok(());
        }
    }

    let mut started = process::start(home)?;
    with_wait_notice(wait, process::wait_for(answers, || started.ended())).await?;
    Unit::tell_if_passed_over(home);
    Ok(())
}

/// Checks that the node can start.
pub(crate) fn check(home: &Home) -> Result<(), Failure> {
    complete(home)?;
    // If this fails, the check below or the node says what matters.
    let _ = authorities::renew_before_start(&home.path(node_file::NAME));
    match program::validation_errors(&home.path(node_file::NAME))? {
        None => Ok(()),
        Some(errors) => Err(Failure::refused(
            errors,
            "correct the problem, then run `xmpp enable`",
        )),
    }
}

/// Checks that the configuration is complete, in the order of the commands that set it.
fn complete(home: &Home) -> Result<(), Failure> {
    let file = NodeFile::open_or_new(home)?;
    let missing = |section, key| file.text(section, key).is_none();
    let (what, next) = if missing("xmpp", "domain") {
        ("domain", "xmpp domain <domain>")
    } else if missing("peer", "advertise") {
        ("interface", "xmpp listen <interface>")
    } else if missing("component", "certificate") {
        ("certificate", "xmpp certs <key> <certificate> [<bundle>]")
    } else if missing("peer", "ca") && missing("peer", "trust") {
        ("trust bundle", "xmpp cluster trust <bundle>")
    } else {
        return Ok(());
    };
    Err(Failure::refused(
        format!("no {what} is set"),
        format!("run `{next}`, then `xmpp enable`"),
    ))
}

/// Whether the node votes. Until then the cluster may still refuse it.
pub(crate) async fn votes(client: &AdminClient) -> bool {
    let status = client.status().await;
    status.is_ok_and(|status| {
        matches!(
            status.role,
            NodeRole::Leader | NodeRole::Follower | NodeRole::Candidate
        )
    })
}

/// Creates the requested cluster and adds the kept bridges. Returns their number. The next `xmpp
/// enable` continues after an interruption.
pub(crate) async fn found(
    home: &Home,
    file: &mut ClusterFile,
    id: String,
    client: &AdminClient,
) -> Result<usize, Failure> {
    file.initialize = Some(id.clone());
    file.save(home)?;
    initialize(client, id).await?;
    let given = BridgeFile::read(home)?.hand_over(home, client).await?;
    (file.initialize, file.alone) = (None, None);
    file.save(home)?;
    Ok(given)
}

/// Initialises the cluster. An existing cluster is a success too, since the command may be a
/// repetition.
pub(crate) async fn initialize(client: &AdminClient, cluster_id: String) -> Result<(), Failure> {
    match client.call(&Request::Initialize { cluster_id }).await {
        Ok(_) => Ok(()),
        Err(ClientError::Refused(error))
            if matches!(
                error.code,
                ErrorCode::AlreadyInitialized | ErrorCode::Conflict
            ) && is_member(client).await =>
        {
            Ok(())
        }
        Err(error) => Err(error.into()),
    }
}

/// Whether the node belongs to a cluster.
pub(crate) async fn is_member(client: &AdminClient) -> bool {
    let status = client.status().await;
    status.is_ok_and(|status| status.cluster_id.is_some())
}
