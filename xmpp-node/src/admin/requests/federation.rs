//! Requests about federation: its state on all members, blocked domains, links, the trial of a
//! link, and spam reports.

pub(super) mod settings;

use std::time::Duration;

use bytes::Bytes;
use futures::future::join_all;
use tokio::time::timeout;
use xmpp_core::jid::Jid;
use xmpp_core::modules::federation::{self, Access, Change};
use xmpp_core::modules::spam_reports;
use xmpp_core::router::{Level, Router};
use xmpp_node_api::admin::{
    AdminError, BlockedDomains, FederationLinks, FederationMember, FederationState,
    FederationTrial, SpamReport, TrialResult, TrialStep, Warning,
};
use xmpp_node_api::status::FederationStatus;
use xmpp_node_api::time::Timestamp;

use self::settings::commit_federation;
use super::state::Writer;
use crate::node::Node;
use crate::node::status::federation::{mode, printable};

/// Kind of the request between nodes: empty, and answered with the JSON of an optional
/// [`FederationStatus`].
pub(super) const STATUS: u8 = 49;
/// How long a member may take to answer it.
const STATUS_TIMEOUT: Duration = Duration::from_secs(5);
const MAX_LINKS: usize = 1000;

pub(super) async fn show_federation(node: &Node) -> FederationState {
    let members = node.consensus.members().into_iter();
    let members = members.map(async |(id, member)| {
        let answer = federation_of(node, id).await;
        FederationMember {
            name: member.name,
            error: answer
                .as_ref()
                .err()
                .map(|it| format!("did not respond: {it}")),
            status: answer.ok().flatten(),
        }
    });
    let mut members = join_all(members).await;
    members.sort_by(|one, other| one.name.cmp(&other.name));
    let router = node.streams.applied.router();
    let stored = federation::settings(&router);
    FederationState {
        settings: settings::shown(stored),
        former_modes: stored
            .domains
            .iter()
            .filter(|(_, it)| it.former_mode != federation::Mode::Off)
            .map(|(name, it)| (name.clone(), mode(it.former_mode)))
            .collect(),
        blocked_domains: stored.blocked.len() as u64,
        members,
    }
}

async fn federation_of(node: &Node, id: u64) -> Result<Option<FederationStatus>, String> {
    // Below this level nothing federates.
    if node.streams.applied.router().level() < Level::FEDERATION {
        return Ok(None);
    }
    if id == node.consensus.local.id {
        node.check_issuers().await;
        return Ok(node.federation_status());
    }
    let link = node.peers.link(id).ok_or("there is no connection")?;
    let within = node.streams.contact.scaled_timeout(STATUS_TIMEOUT);
    let answer = link.request(STATUS, vec![Bytes::new()], within).await;
    serde_json::from_slice(&answer.map_err(|it| it.to_string())?).map_err(|it| it.to_string())
}

/// Answers [`STATUS`], after applying the change that the caller has just made.
pub(super) async fn federation_for_peer(node: &Node) -> Bytes {
    let contact = &node.streams.contact;
    let _ = timeout(
        contact.scaled_timeout(contact.silence()),
        contact.caught_up(),
    )
    .await;
    node.check_issuers().await;
    serde_json::to_vec(&node.federation_status())
        .unwrap_or_default()
        .into()
}

pub(super) async fn block_domains(
    state: &Writer,
    domains: &[String],
    blocks: bool,
) -> Result<Vec<Warning>, AdminError> {
    let mut changes = Vec::new();
    let mut warnings = Vec::new();
    for typed in domains {
        let domain = remote_domain("domains", typed)?;
        let router = state.router();
        if blocks && router.is_domain_taken(&domain) {
            let text = format!("domains: {domain} is a local domain");
            return Err(AdminError::invalid(text).with_fix("remove it from the list"));
        }
        if blocks && !domain.contains(['.', ':']) {
            warnings.push(Warning::new(
                format!("this blocks every server whose name ends with .{domain}, because that is a top-level domain"),
                "block the whole name of one server instead",
            ));
        }
        if federation::settings(&router).blocked.contains(&domain) != blocks {
            changes.push(Change::Block(domain, blocks));
        }
    }
    commit_federation(state, changes).await?;
    Ok(warnings)
}

pub(super) fn blocked_domains(router: &Router) -> BlockedDomains {
    let domains = federation::settings(router)
        .blocked
        .iter()
        .cloned()
        .collect();
    BlockedDomains { domains }
}

pub(super) fn list_federation_links(
    node: &Node,
    remote: Option<&str>,
) -> Result<FederationLinks, AdminError> {
    let remote = remote.map(|it| remote_domain("remote", it)).transpose()?;
    let (links, total) = node.federation_links(MAX_LINKS, |session, _| {
        remote
            .as_deref()
            .is_none_or(|it| session.name.as_str() == it)
    });
    Ok(FederationLinks { links, total })
}

pub(super) async fn try_federation(
    node: &Node,
    remote: &str,
    local: Option<String>,
) -> Result<FederationTrial, AdminError> {
    let remote = remote_domain("remote", remote)?;
    let (local, first) = {
        let router = node.streams.applied.router();
        if router.awaits_takeover() {
            let text = "this cluster was restored, and connects to no other server yet";
            return Err(AdminError::conflict(text)
                .with_fix("if the original is permanently gone, run `xmpp cluster take-over`"));
        }
        if router.is_domain_taken(&remote) {
            let text = format!("remote: {remote} is a local domain");
            return Err(AdminError::invalid(text).with_fix("name the domain of another server"));
        }
        let local = local.unwrap_or_else(|| {
            let mut all = [&node.settings.domain]
                .into_iter()
                .chain(federation::settings(&router).domains.keys());
            let open = all.find(|it| federation::access(&router, it, &remote) != Access::Closed);
            open.unwrap_or(&node.settings.domain).clone()
        });
        let first = policy_step(&router, &local, &remote);
        (local, first)
    };
    let mut steps = vec![first];
    if steps.iter().all(|it| it.ok) {
        let tried = node.outgoing.trial(&local, &remote).await.into_iter();
        steps.extend(tried.map(|it| TrialResult {
            detail: printable(&it.detail),
            ..it
        }));
    }
    let node = node.settings.name.clone();
    Ok(FederationTrial {
        node,
        local,
        remote,
        steps,
    })
}

pub(super) fn list_spam_reports(router: &Router) -> Vec<SpamReport> {
    let all = spam_reports::reports(router).map(|(id, it)| SpamReport {
        id,
        time: Timestamp::from_unix_ms(it.time),
        reporter: it.reporter.to_string(),
        reported: it.reported.to_string(),
        reason: it.reason.as_str().to_owned(),
        text: it.text.clone(),
        message_ids: it.stanza_ids.clone(),
    });
    all.collect()
}

pub(super) async fn dismiss_spam_reports(state: &Writer, ids: Vec<u64>) -> Result<(), AdminError> {
    if ids.is_empty() {
        return Ok(());
    }
    let command = spam_reports::Command::Dismiss(ids).into();
    Ok(state.propose(&command).await?)
}

fn policy_step(router: &Router, local: &str, remote: &str) -> TrialResult {
    let ok = federation::access(router, local, remote) != Access::Closed;
    let detail = match federation::policy(router, local).map(|it| mode(it.mode).name()) {
        None => format!("federation is disabled for {local}"),
        Some(_) if federation::is_blocked(router, remote) => {
            format!("{remote} or a parent domain is blocked")
        }
        Some(_) if !ok => format!("{remote} is not in the allow list of {local}"),
        Some(_) if federation::access(router, local, remote) == Access::Push => {
            format!("{local} may use {remote} only for push notifications")
        }
        Some(mode) => format!("{local} has the mode {mode}"),
    };
    TrialResult {
        step: TrialStep::Policy,
        ok,
        detail,
    }
}

/// A remote domain in the form that stanzas have.
fn remote_domain(field: &str, typed: &str) -> Result<String, AdminError> {
    let jid = Jid::parse(typed.trim()).ok();
    match jid.filter(|it| it.local().is_none() && it.is_bare()) {
        Some(jid) => Ok(jid.domain().to_owned()),
        None => {
            let typed: String = typed.chars().take(255).collect();
            let error = AdminError::invalid(format!("{field}: {typed:?} is not a domain"));
            Err(error.with_fix(
                "specify a domain such as example.test, without a user, a port or a wildcard",
            ))
        }
    }
}
