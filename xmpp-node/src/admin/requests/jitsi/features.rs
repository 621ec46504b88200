//! Copies the rules of conferences between the type of the admin API and those of the router, which
//! know nothing of each other.

use xmpp_core::modules::jitsi::rules::{self, Rules};
use xmpp_core::modules::jitsi::{Features, Site};
use xmpp_core::router::Router;
use xmpp_node_api::admin::JitsiFeatures;

macro_rules! conversions {
    ($($feature:ident)*; $($rule:ident)*) => {
        /// The features of level 5, and the rules of level 6.
        pub(super) fn split(all: &JitsiFeatures) -> (Features, Rules) {
            let JitsiFeatures { $($feature,)* $($rule,)* } = *all;
            (Features { $($feature),* }, Rules { $($rule),* })
        }

        pub(super) fn in_force(router: &Router, site: &Site) -> JitsiFeatures {
            let Features { $($feature),* } = site.features;
            let Rules { $($rule),* } = rules::rules(router);
            JitsiFeatures { $($feature,)* $($rule,)* }
        }
    };
}

conversions! {
    lobby breakout_rooms av_moderation end_conference polls file_sharing tenants validate_nicks filter_messages
    wait_for_host hosts_are_moderators token_affiliation all_moderators verify_subject max_participants;
    lobby_autostart token_lobby_autostart token_lobby_bypass token_lobby_on_demand token_no_wildcard token_names
}
