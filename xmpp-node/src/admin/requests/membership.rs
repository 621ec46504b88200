//! Requests about this node's membership in a cluster, and the words for failures of consensus.

use xmpp_admin::nearest::instead;
use xmpp_base::runtime::managed;
use xmpp_base::security::sealing::SealingKey;
use xmpp_core::router::ConfigureError;
use xmpp_node_api::address::HostPort;
use xmpp_node_api::admin::{AdminError, ErrorCode, KnownBridge, Member as Named};
use xmpp_replication::consensus::{Consensus, ConsensusError};

use crate::node::Node;
use crate::node::parts::router_limits;
use crate::node::status::leader_status;

pub(super) async fn initialize(node: &Node, cluster_id: &str) -> Result<(), AdminError> {
    let known = node.peers.local().cluster_id.clone();
    if let Some(known) = known.filter(|known| known != cluster_id) {
        return Err(AdminError::conflict(format!("cluster_id: this node already belongs to cluster {known}, and its cluster ID cannot be changed"),
        )
        .with_fix(
            "to add the node to another cluster, start it with an empty data directory",
        ));
    }
    if !node.consensus.members().is_empty() {
        return Err(failure(&node.consensus, ConsensusError::AlreadyInitialized));
    }
    let key = match node.streams.sealing.load_full() {
        Some(key) => SealingKey::new(key.expose()),
        None => SealingKey::generate(),
    };
    let key = key.map_err(AdminError::internal)?;
    node.belong_to(cluster_id, key)
        .map_err(|error| failure(&node.consensus, error))?;
    let limits = router_limits(&node.settings.limits);
    let domain = &node.settings.domain;
    node.consensus
        .initialize(cluster_id, domain, limits)
        .await
        .map_err(|error| failure(&node.consensus, error))
}

pub(super) async fn join(
    node: &Node,
    address: &HostPort,
    bridges: &[KnownBridge],
) -> Result<(), AdminError> {
    // A learner may ask again, since an earlier request may not have been finished.
    if node.consensus.votes() {
        return Err(failure(&node.consensus, ConsensusError::AlreadyInitialized));
    }
    let joined = node.join(&address.to_string(), bridges).await;
    joined.map_err(|error| failure(&node.consensus, error))
}

pub(super) async fn reach(consensus: &Consensus, addresses: &[HostPort]) -> Result<(), AdminError> {
    for address in addresses {
        let reached = consensus.reach(&address.to_string()).await;
        reached.map_err(|error| match error {
            ConsensusError::UnknownMember => {
                let text = format!("the node at {address} is not a member of this cluster");
                AdminError::new(ErrorCode::UnknownMember, text)
                    .with_fix("list the members with `xmpp cluster status -o wide`")
            }
            error => failure(consensus, error),
        })?;
    }
    Ok(())
}

pub(super) async fn drain(node: &Node, on: bool) -> Result<(), AdminError> {
    node.draining.send_replace(on);
    if on {
        match node.consensus.transfer_leader(None).await {
            Ok(()) | Err(ConsensusError::NotLeader(_) | ConsensusError::NoSuccessor) => {}
            Err(error) => return Err(failure(&node.consensus, error)),
        }
    }
    Ok(())
}

/// The ID of a member.
pub(super) fn member_id(consensus: &Consensus, named: &Named) -> Result<u64, AdminError> {
    let members = consensus.members();
    let found = members.iter().find(|(id, member)| match named {
        Named::Name(name) => member.name == *name,
        Named::Id(wanted) => *id == wanted.0,
    });
    found.map(|(id, _)| *id).ok_or_else(|| {
        let Named::Name(name) = named else {
            return failure(consensus, ConsensusError::UnknownMember);
        };
        let known = members.iter().map(|(_, member)| &*member.name);
        let text = format!("there is no member {name}");
        AdminError::new(ErrorCode::UnknownMember, text).with_fix(instead(
            name,
            known,
            "xmpp cluster status -o wide",
        ))
    })
}

/// The answer to a request that consensus has not carried out.
pub(super) fn failure(consensus: &Consensus, error: ConsensusError) -> AdminError {
    let text = error.to_string();
    let code = match error {
        ConsensusError::NotLeader(_) => {
            return AdminError::not_leader(
                consensus.leader().map(|id| leader_status(consensus, id)),
            );
        }
        ConsensusError::AlreadyInitialized => ErrorCode::AlreadyInitialized,
        ConsensusError::UnknownMember => ErrorCode::UnknownMember,
        ConsensusError::LastMember => {
            return AdminError::conflict(text).with_fix(managed::either(
                "save the node's stanzas with `xmpp rescue <file>`, then run `xmpp reset` on its \
                 host; in a pod, delete the XmppCluster with `kubectl delete`",
                "save the node's stanzas with `kubectl exec <pod> -- xmpp rescue -`, then delete \
                 XmppCluster <cluster> with `kubectl delete`",
            ));
        }
        ConsensusError::Refused(error) => return refusal(error),
        ConsensusError::TooManyMembers
        | ConsensusError::Taken(_)
        | ConsensusError::Level(_)
        | ConsensusError::JoinRefused(_) => ErrorCode::Conflict,
        ConsensusError::Unsafe(error) => return *error,
        ConsensusError::Behind(_) => {
            return AdminError::new(ErrorCode::Unavailable, text).with_fix(
                "try again when `xmpp cluster status -o wide` shows that it has caught up",
            );
        }
        ConsensusError::Timeout => return AdminError::unknown_outcome(text),
        ConsensusError::Unreachable(_) => {
            return AdminError::new(ErrorCode::Unavailable, text).with_fix(
                "specify the peer port (default: 7222) of a running member that is reachable from this node, and check that its TCP port is open",
            );
        }
        ConsensusError::Untrusted(_) => {
            return AdminError::new(ErrorCode::Unavailable, text).with_fix(managed::either(
                "check that the address is the peer port (default: 7222), not a port for clients \
                 or bridges. If the port is correct, the two nodes do not trust each other: add \
                 the certificates of both nodes to the trust bundle of each node (`xmpp cluster \
                 trust`), or issue both certificates from the same CA (`peer.ca`)",
                "check that the address is the peer port (default: 7222) of a pod of XmppCluster \
                 <cluster>, and that the operator is running, because it issues the certificates \
                 with which the members trust each other",
            ));
        }
        ConsensusError::NoSuccessor => ErrorCode::Unavailable,
        ConsensusError::Raft(_) => ErrorCode::Internal,
    };
    AdminError::new(code, text)
}

/// The answer to a request whose command the router has refused, if its handler has no better one.
pub(super) fn refusal(error: ConfigureError) -> AdminError {
    let answer = AdminError::conflict(ConsensusError::Refused(error).to_string());
    match error {
        ConfigureError::Share(_) => answer
            .at_limit()
            .with_fix("remove what the domain no longer needs, or ask an administrator"),
        _ => answer,
    }
}
