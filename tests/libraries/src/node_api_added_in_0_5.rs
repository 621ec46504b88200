//! The new public items of `xmpp_node_api` 0.5.0.
//! Written by `scripts/record-libraries`: do not edit.

use super::*;

fn uses() {
    let _ = xmpp_node_api::admin::compatibility::Answer::Response(any::<&'static str>());
    let _ = xmpp_node_api::admin::compatibility::Answer::Error;
    match any::<xmpp_node_api::admin::compatibility::Answer>() { xmpp_node_api::admin::compatibility::Answer::Response { .. } => {} xmpp_node_api::admin::compatibility::Answer::Error { .. } => {} _ => {} }
    const _: &str = xmpp_node_api::admin::compatibility::VERSION_HEADER;
    { fn f(a0: xmpp_node_api::admin::compatibility::Answer<'_>, a1: &[u8]) -> Option<Vec<u8>> { xmpp_node_api::admin::compatibility::for_release_0_4(a0, a1) } }
    { fn f<T: serde::de::DeserializeOwned + schemars::JsonSchema>(a0: serde_json::Value) -> std::result::Result<T, serde_json::Error> { xmpp_node_api::admin::compatibility::read(a0) } }
    implements!(xmpp_node_api::admin::compatibility::Answer<'static>: Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    { fn f(a0: xmpp_node_api::admin::RoomSettings) -> xmpp_node_api::admin::RoomSettings { <xmpp_node_api::admin::RoomSettings>::private(a0) } }
    { fn f<'this>(a0: &'this xmpp_node_api::admin::UserInvitation) -> &'this str { <xmpp_node_api::admin::UserInvitation>::domain(a0) } }
}
