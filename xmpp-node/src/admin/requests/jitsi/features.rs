//! Copies the rules of conferences between the type of the admin API and those of the router, which
//! know nothing of each other.

use std::collections::BTreeSet;

use xmpp_core::modules::jitsi::rules::{self, Rules};
use xmpp_core::modules::jitsi::{self, Features, Options, Site};
use xmpp_core::router::{Level, Router};
use xmpp_node_api::admin::JitsiFeatures;

macro_rules! conversions {
    ($($feature:ident)*; $($rule:ident)*; $($option:ident)*) => {
        /// The features of level 5, and the rules of level 6.
        pub(super) fn split(all: &JitsiFeatures) -> (Features, Rules) {
            let JitsiFeatures { $($feature,)* $($rule,)* .. } = *all;
            (Features { $($feature),* }, Rules { $($rule),* })
        }

        /// The options of level 9.
        pub(super) fn options(all: &JitsiFeatures, own_domains: BTreeSet<String>) -> Options {
            Options { $($option: all.$option,)* own_domains }
        }

        pub(super) fn in_force(router: &Router, site: &Site) -> JitsiFeatures {
            let Features { $($feature),* } = site.features;
            let Rules { $($rule),* } = rules::rules(router);
            let Options { $($option,)* .. } = *jitsi::options(router);
            let mut all = JitsiFeatures { $($feature,)* $($rule,)* $($option,)* };
            if router.level() >= Level::CHOSEN_DISCLOSURES {
                all.store_messages.get_or_insert(false);
                all.presence_identity.get_or_insert(false);
            }
            all
        }
    };
}

conversions! {
    lobby breakout_rooms av_moderation end_conference polls file_sharing tenants validate_nicks filter_messages
    wait_for_host hosts_are_moderators token_affiliation all_moderators verify_subject max_participants;
    lobby_autostart token_lobby_autostart token_lobby_bypass token_lobby_on_demand token_no_wildcard token_names;
    message_moderation filter_direct_messages store_messages presence_identity async_transcription
}
