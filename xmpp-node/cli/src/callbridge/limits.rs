//! The limits of one bridge, as `xmpp callbridge` changes and prints them.

use xmpp_node_api::admin::{BridgeLimits, Request, Response};
use xmpp_node_client::admin::AdminClient;

use crate::{Failure, confirm, odd};

/// The limits of a bridge with those that are `named` replaced; none if none is named.
pub(super) async fn limits_after(
    client: &AdminClient,
    name: &str,
    named: BridgeLimits,
) -> Result<BridgeLimits, Failure> {
    let present = match client.call(&Request::ListBridges { reveal: false }).await? {
        Response::Bridges(all) => all
            .iter()
            .find(|it| it.name == name)
            .map(|it| it.limits)
            .unwrap_or_default(),
        other => return Err(odd(&other)),
    };
    if named.is_empty() {
        let warning = format!(
            "Without an option, {name} loses all its limits: {}",
            bounds(&present)
        );
        return confirm::reset_of_settings(&warning, present.is_empty()).map(|()| named);
    }
    Ok(BridgeLimits {
        stanzas_per_second: named.stanzas_per_second.or(present.stanzas_per_second),
        bytes_per_second: named.bytes_per_second.or(present.bytes_per_second),
        queue_stanzas: named.queue_stanzas.or(present.queue_stanzas),
        queue_bytes: named.queue_bytes.or(present.queue_bytes),
    })
}

pub(super) fn bounds(limits: &BridgeLimits) -> String {
    let bound = |value: Option<u64>, what: &str| value.map(|value| format!("{value} {what}"));
    let bounds = [
        bound(limits.stanzas_per_second.map(u64::from), "stanzas/s"),
        bound(limits.bytes_per_second, "bytes/s"),
        bound(limits.queue_stanzas.map(u64::from), "stanzas waiting"),
        bound(limits.queue_bytes, "bytes waiting"),
    ];
    bounds.into_iter().flatten().collect::<Vec<_>>().join(", ")
}
