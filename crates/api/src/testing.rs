//! Values for the tests of other crates, behind the feature `testing`.

use crate::status::{
    CertificateStatus, Leader, Ledger, MemberRole, NodeId, NodeRole, NodeStatus, PeerStatus,
    Readiness,
};
use crate::time::Timestamp;

/// When [`sample`] was taken.
pub const NOW: Timestamp = Timestamp::from_unix_ms(1_700_000_000_000);

/// The status of node `number` (from 1) in a healthy three-node cluster with leader `xmpp1` and no
/// sessions.
///
/// # Panics
/// Never: the addresses are well-formed.
#[must_use]
pub fn sample(number: u64) -> NodeStatus {
    let name = |number: u64| format!("xmpp{number}");
    let address = |number: u64| {
        let address = format!("xmpp{number}.example.test:7222");
        address.parse().expect("a host with a port")
    };
    let certificate = CertificateStatus {
        serial: "1".to_owned(),
        not_after: Timestamp::from_unix_ms(NOW.unix_ms() + 100 * 86_400_000),
        lifetime_seconds: None,
        certificate_file: "a.crt".to_owned(),
        key_file: "a.key".to_owned(),
        trust_bundle: None,
    };
    let peers = (1..=3)
        .filter(|peer| *peer != number)
        .map(|peer| PeerStatus {
            name: name(peer),
            id: NodeId(peer),
            address: address(peer),
            role: MemberRole::Voter,
            leader: peer == 1,
            reachable: true,
            since: Timestamp::from_unix_ms(NOW.unix_ms() - 3_600_000),
            caught_up: (number == 1).then_some(true),
            differs: false,
            failure: None,
            build: None,
            served_port: None,
            round_trip_us: None,
            health: None,
        });
    NodeStatus {
        name: name(number),
        id: NodeId(number),
        address: address(number),
        cluster_id: Some("c1".to_owned()),
        role: match number {
            1 => NodeRole::Leader,
            _ => NodeRole::Follower,
        },
        term: 3,
        leader: Some(Leader {
            id: NodeId(1),
            name: name(1),
            address: None,
        }),
        applied: 9,
        committed: 9,
        digest: "d".to_owned(),
        configuration_digest: "c".to_owned(),
        votes_needed: 2,
        votes_seen: 3,
        last_state_change: NOW,
        ready: Readiness {
            ok: true,
            reason: String::new(),
        },
        divergence: None,
        draining: false,
        holds_logins: None,
        peers: peers.collect(),
        bridges: Vec::new(),
        strangers: Vec::new(),
        client_refusals: Vec::new(),
        ledger: Ledger::default(),
        certificate: certificate.clone(),
        peer_certificate: certificate,
        version: crate::version::VERSION.to_owned(),
        uptime_seconds: 1,
        now: Some(NOW),
        clocks: None,
        latencies: Vec::new(),
        serves: None,
        disk: None,
        timing: None,
        level: None,
        web_apps: None,
        budgets: Vec::new(),
        domains: Vec::new(),
        jitsi: None,
        store: None,
        erasures: None,
        unusable_names: Vec::new(),
        removed_users_listed: Vec::new(),
        full_groups: [].into(),
        full_rooms: Vec::new(),
        cut_rooms: Vec::new(),
        open_rooms: Vec::new(),
        hooks_without_room: Vec::new(),
        refuses_connections: false,
        kept_stores: Vec::new(),
        awaits_takeover: None,
        requests_under_way: Vec::new(),
        webhooks: Vec::new(),
        approvals: Vec::new(),
        hook_refusals: Vec::new(),
        overridden: Vec::new(),
        capacities: Vec::new(),
        backups: None,
        floating: None,
        has_proxies: true,
        size: None,
        incoming_snapshot: None,
        private_certificates: Vec::new(),
        push: None,
        acme: None,
        federation: None,
    }
}
