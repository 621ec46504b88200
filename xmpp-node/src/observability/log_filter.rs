//! Log filters that name a module by its former path keep working.
//!
//! Users choose by module what is logged, for example `xmpp_node::connection=debug`. When a module moves or gets
//! another name, its former path goes into [`MOVED`] and stays there. Log lines show the present path.

/// Former and present paths of modules. Each also stands for the modules below it.
const MOVED: &[(&str, &str)] = &[
    ("admin::copies", "admin::backup"),
    ("applied", "applied_state"),
    ("applied_state::concerns", "applied_state::commit_interest"),
    ("connection::judging", "connection::authentication"),
    ("connection::pace", "connection::rate_limit"),
    ("connection::proof", "connection::authentication::handshake"),
    ("connection::question", "connection::authentication"),
    ("connection::serving", "connection::session"),
    ("connection::trial", "connection::authentication::password"),
    (
        "connection::users",
        "connection::authentication::credentials",
    ),
    (
        "connection::whose",
        "connection::authentication::secret_owner",
    ),
    ("consensus::anew", "consensus::recovery"),
    ("consensus::confirm", "consensus::read_index"),
    ("consensus::core", "consensus::raft"),
    ("consensus::forms", "consensus::wire_types"),
    ("consensus::gathering", "consensus::batch_linger"),
    ("consensus::moving", "consensus::address_change"),
    ("consensus::propose", "consensus::batching"),
    ("consensus::settling", "consensus::joint"),
    ("consensus::standing", "consensus::membership_check"),
    ("consensus::statements", "consensus::member_reports"),
    ("consensus::transfer", "consensus::snapshot_transfer"),
    ("contact", "leader_contact"),
    ("control", "admin::requests"),
    ("disk", "metrics::syncs"),
    ("egress", "connection::delivery"),
    ("identity::aside", "identity::reset"),
    ("ingress", "proposals"),
    ("node::anew", "node::recovery"),
    ("node::leaving", "node::shutdown"),
    ("relays", "extdisco"),
    ("reread", "key_file"),
    ("tls::asking", "tls::client_certificates"),
    ("tokens", "jwt"),
];

/// The filter with the present path of each module that it names by a former one.
#[must_use]
pub fn with_present_paths(filter: &str) -> String {
    xmpp_web::log::with_present_paths(filter, "xmpp_node", MOVED)
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;

    #[test]
    fn former_paths_become_present_ones_and_the_rest_stays() {
        let former = "info,xmpp_node::ingress=debug,xmpp_node::control::users[span{field=1}]=trace,xmpp_node::control";
        let present = "info,xmpp_node::proposals=debug,xmpp_node::admin::requests::users[span{field=1}]=trace,xmpp_node::admin::requests";
        assert_eq!(with_present_paths(former), present);
        for filter in [
            "",
            "warn,xmpp_node=debug",
            "xmpp_node::applied_state=debug",
            "ingress=debug",
        ] {
            assert_eq!(with_present_paths(filter), filter);
        }
    }

    #[test]
    fn each_path_leads_to_a_module() {
        let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("src");
        let is_module = |path: &str| source.join(path.replace("::", "/") + ".rs").exists();
        for (former, present) in MOVED {
            assert!(is_module(present), "{present} moved: {former} must follow");
            assert!(!is_module(former), "{former} is a module again");
        }
    }
}
