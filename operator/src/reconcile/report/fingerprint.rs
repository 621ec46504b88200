//! A fingerprint of the members' answers, by which the controller notices between reconciliations
//! that something has changed.

use std::hash::{DefaultHasher, Hash as _, Hasher as _};

use xmpp_node_api::status::reason::AWAITS_MEMBERS;
use xmpp_node_api::status::{ClientRefusalCause, NodeRole};

use crate::members::Answers;

/// *Pure.* A hash of everything in the answers that calls for a new reconciliation: roles,
/// readiness, versions and certificates of the members, where bridges are connected, which ones are
/// refused, the domains, the stores, pending erasures, and which of Jitsi's programs are there.
pub fn fingerprint(answers: &Answers) -> u64 {
    let mut hasher = DefaultHasher::new();
    for (pod, answer) in answers {
        pod.hash(&mut hasher);
        let Ok(node) = answer else { continue };
        (
            node.id.0,
            node.role,
            node.ready.ok,
            node.ready.reason == AWAITS_MEMBERS,
            node.holds_logins,
            node.health().hanging().is_some(),
            &node.cluster_id,
            &node.version,
        )
            .hash(&mut hasher);
        (&node.certificate.serial, &node.peer_certificate.serial).hash(&mut hasher);

        let store = node.store.as_ref();
        store
            .map(|it| {
                (
                    it.state.words(),
                    it.backend.to_string(),
                    it.moving.is_some(),
                )
            })
            .hash(&mut hasher);
        node.filling_journal().is_some().hash(&mut hasher);

        for peer in &node.peers {
            (peer.id.0, peer.role, peer.reachable, peer.caught_up).hash(&mut hasher);
        }
        for bridge in &node.bridges {
            let refusal = bridge.refusal.as_ref();
            let what = refusal.map(|refusal| (refusal.reason, &refusal.from));
            (&bridge.name, what).hash(&mut hasher);
        }

        if let Some(federation) = &node.federation {
            for name in &federation.names {
                (&name.name, name.lacks_certificate).hash(&mut hasher);
            }
            for port in &federation.ports {
                port.error.is_some().hash(&mut hasher);
            }
        }
        for stranger in &node.strangers {
            stranger.name.hash(&mut hasher);
        }

        for domain in &node.domains {
            let fails = domain.directory.as_ref().map(|it| it.fault.is_some());
            (&domain.name, domain.keys_fault.is_some(), fails).hash(&mut hasher);
        }
        let mut causes = node.client_refusals.iter().map(|it| it.cause);
        causes
            .any(|it| it == ClientRefusalCause::JitsiPassword)
            .hash(&mut hasher);

        // Only the leader's report counts here, since the other members may be behind for a moment.
        if node.role == NodeRole::Leader {
            node.level
                .as_ref()
                .map(|level| level.current)
                .hash(&mut hasher);
            node.erasures.as_ref().map(|it| it.count).hash(&mut hasher);
            if let Some(jitsi) = &node.jitsi {
                jitsi.focus_connected.hash(&mut hasher);
                for bridge in &jitsi.videobridges {
                    (bridge.connected, bridge.seen_by_focus).hash(&mut hasher);
                }
            }
            for bridge in &node.bridges {
                let at = bridge.attached.as_ref().map(|at| (&at.node, at.since));
                (&bridge.name, bridge.state, at, &bridge.secret_generations).hash(&mut hasher);
                let connections = bridge.connections.iter();
                let attached = connections.filter(|connection| connection.attached.is_some());
                (bridge.shared, attached.count()).hash(&mut hasher);
            }
        }
    }
    hasher.finish()
}
