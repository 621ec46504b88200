//! What the status prints about members that cannot be relied on.

use super::{status, text};

#[test]
fn a_member_that_cannot_serve_or_is_too_far_gets_a_line() {
    let mut status = status();
    status.timing.get_or_insert_default().round_trip_limit_us = 500_000;
    let mut health = status.health();
    (health.ready.ok, health.ready.reason) = (false, "why".to_owned());
    status.peers[0].health = Some(health);
    status.peers[0].round_trip_us = Some(230);
    status.peers[1].round_trip_us = Some(800_000);
    let far = "xmpp2, round-trip time 800.0 ms; timing.quorum_grace allows at most 500.0 ms\n";
    let end = format!("Missing            : xmpp1 is not ready: why\nHigh latency       : {far}");
    let (cluster, node) = (text::cluster_status(&status), text::node_status(&status));
    assert!(cluster.ends_with(&end), "{cluster}");
    assert!(
        node.contains(far) && node.contains("round trip 0.3 ms; it is not ready: why"),
        "{node}"
    );
}
