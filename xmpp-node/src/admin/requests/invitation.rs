//! The request `invite`, and the answer to a host that shows an invitation; see
//! [`xmpp_base::security::tls::invitation`].

use std::net::IpAddr;
use std::path::Path;
use std::time::Duration;

use bytes::Bytes;
use futures::future::join_all;
use tracing::{info, warn};
use xmpp_base::security::tls::authorities::Authorities;
use xmpp_base::security::tls::invitation::enrolment::{Enrolled, Request};
use xmpp_base::security::tls::invitation::{Invitation, InvitationError};
use xmpp_base::system::{self, spawn_blocking};
use xmpp_net::secret::new_secret;
use xmpp_node_api::admin::{self, AdminError, ErrorCode, Invite, Secret};
use xmpp_node_api::config::validate_name;
use xmpp_node_api::status::PeerStatus;
use xmpp_node_api::time::Timestamp;
use xmpp_replication::consensus::Consensus;
use xmpp_replication::peer::Peers;

use super::state::not_initialized;
use crate::node::Node;
use crate::node::settings::Settings;

/// Kind of the request between nodes that revokes invitations. It has no body, and is answered with
/// their number.
pub(super) const REVOKE: u8 = 48;
/// How long a member may take to revoke invitations, beside its round trip.
const TIMEOUT: Duration = Duration::from_secs(5);

pub(super) async fn invite(
    consensus: &Consensus,
    peers: &Peers,
    config: &Settings,
    wanted: Invite,
) -> Result<admin::Invitation, AdminError> {
    let seconds = wanted
        .valid_seconds
        .unwrap_or(Invite::DEFAULT_VALID_SECONDS);
    if !Invite::SECONDS.contains(&seconds) {
        let text = format!("valid_seconds: must be 1 to {}", Invite::SECONDS.end());
        return Err(AdminError::invalid(text));
    }
    let cluster = own_cluster(consensus, peers)?;
    if wanted.revoke {
        return Ok(revoke_everywhere(consensus, peers, config).await);
    }
    let ca = with_authorities(config, |it| it.internal()).await?;
    let secret = new_secret().map_err(|error| internal(&error))?;
    let expires = system::now().unix_ms() + 1_000 * u64::from(seconds);
    let expires = Timestamp::from_unix_ms(expires);
    let tls = &config.tls;
    tls.invitations().add(&secret, &cluster, expires);
    info!(%expires, "an invitation was made");
    let made = Invitation::new(config.advertise.clone(), &ca, secret);
    Ok(admin::Invitation {
        invitation: Some(made.text()),
        expires: Some(expires),
        ..admin::Invitation::default()
    })
}

/// Ends the invitations of this node, and returns how many were valid.
pub(super) fn revoke(config: &Settings) -> u32 {
    let count = config.tls.invitations().revoke(system::now());
    if count > 0 {
        info!(count, "invitations were revoked");
    }
    count
}

async fn revoke_everywhere(
    consensus: &Consensus,
    peers: &Peers,
    config: &Settings,
) -> admin::Invitation {
    let mut revoked = revoke(config);
    let mut unreached = Vec::new();
    let mut others = consensus.members();
    others.retain(|(id, _)| *id != consensus.local.id);
    let answers = join_all(others.iter().map(|(id, _)| revoke_at(peers, *id))).await;
    for ((_, member), answer) in others.into_iter().zip(answers) {
        match answer {
            Some(count) => revoked = revoked.saturating_add(count),
            None => unreached.push(member.name),
        }
    }
    admin::Invitation {
        revoked: Some(revoked),
        unreached,
        ..admin::Invitation::default()
    }
}

async fn revoke_at(peers: &Peers, id: u64) -> Option<u32> {
    let link = peers.link(id)?;
    let answer = link.request(REVOKE, vec![Bytes::new()], TIMEOUT).await;
    serde_json::from_slice(&answer.ok()?).ok()
}

/// The JSON that answers a host which nobody knows yet.
pub(super) async fn enrol(node: &Node, from: IpAddr, request: Option<Request>) -> Bytes {
    let answer = match request.filter(|it| validate_name(&it.name).is_none()) {
        Some(request) => enrolled(node, from, request).await,
        None => Err(AdminError::invalid("the member cannot read the request")
            .with_fix("use the same release on all hosts")),
    };
    serde_json::to_vec(&answer).unwrap_or_default().into()
}

async fn enrolled(node: &Node, from: IpAddr, request: Request) -> Result<Enrolled, AdminError> {
    let cluster = own_cluster(&node.consensus, &node.peers)?;
    let now = system::now();
    let tls = &node.settings.tls;
    let admitted = tls
        .invitations()
        .admit(&request.secret, &cluster, from, now);
    admitted.inspect_err(|reason| {
        if !matches!(reason, InvitationError::Throttled { .. }) {
            warn!(%from, %reason, "a host was not admitted");
        }
    })?;
    let name = request.name.clone();
    // The name of a member that is gone is free: a node that joins with it replaces that
    // member.
    let is_taken = |peer: &PeerStatus| peer.name == name && peer.reachable;
    if name == node.settings.name || node.status_without_digest().peers.iter().any(is_taken) {
        let text = format!("a running member already has the name {name}");
        return Err(
            AdminError::conflict(text).with_fix("choose another name for this node with --name")
        );
    }
    let domain = node.settings.domain.clone();
    let passwords = node.settings.web.as_ref().map(|it| it.passwords.clone());
    let issue = move |authorities: Authorities| {
        Ok(Enrolled {
            domain,
            certificate: authorities.sign(&request.name, &request.certificate_request)?,
            authorities,
            web_passwords: passwords
                .and_then(|it| std::fs::read_to_string(it).ok())
                .map(Secret::new),
        })
    };
    let enrolled = with_authorities(&node.settings, issue).await?;
    info!(name, %from, "an invited host got its certificate");
    Ok(enrolled)
}

fn own_cluster(consensus: &Consensus, peers: &Peers) -> Result<String, AdminError> {
    let id = peers.local().cluster_id.clone();
    id.filter(|_| !consensus.members().is_empty())
        .ok_or_else(not_initialized)
}

/// Reads the CAs and uses them, away from the serving thread.
async fn with_authorities<T: Send + 'static>(
    config: &Settings,
    work: impl FnOnce(Authorities) -> anyhow::Result<T> + Send + 'static,
) -> Result<T, AdminError> {
    let dir = config.tls.ca_dir().map(Path::to_owned);
    let dir = dir.ok_or_else(|| {
        let text = "this node has no CA, because it was not set up with `xmpp init` or `xmpp join`";
        AdminError::conflict(text).with_fix(
            "issue a certificate for the new host as you did for this node, then run `xmpp cluster join <address>` on the new host",
        )
    })?;
    let done = spawn_blocking(move || work(Authorities::read(&dir)?)).await;
    let done = done.map_err(|error| internal(&error))?;
    done.map_err(|error| {
        internal(&error).with_fix(
            "copy the files internal-ca.* and domain-ca.* from another member, or run `xmpp invite` on that member",
        )
    })
}

fn internal(error: &dyn std::fmt::Display) -> AdminError {
    AdminError::new(ErrorCode::Internal, format!("{error:#}"))
}
