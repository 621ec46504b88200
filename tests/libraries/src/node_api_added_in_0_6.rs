//! The new public items of `xmpp_node_api` 0.6.0.
//! Written by `scripts/record-libraries`: do not edit.

use super::*;

fn uses() {
    const _: &str = xmpp_node_api::status::reason::DRAINING;
    const _: &str = xmpp_node_api::status::reason::NO_CLUSTER;
    { const fn f(a0: String, a1: String) -> xmpp_node_api::admin::transfer::PepItem { <xmpp_node_api::admin::transfer::PepItem>::new(a0, a1) } }
}
