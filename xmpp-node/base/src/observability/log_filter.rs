//! Log filters that name a module by its former path keep working.
//!
//! Users choose by module what is logged, for example `xmpp_node::connection=debug`. When a module
//! moves or gets another name, its former path goes into [`MOVED`] and stays there. Log lines show
//! the present path.

/// Modules that were renamed before release 0.3: the previous path, and the path in that release.
const RENAMED: &[(&str, &str)] = &[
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

/// Paths in release 0.3 and current paths. Each includes its submodules, and the first match
/// applies.
const MOVED: &[(&str, &str)] = &[
    ("node::halted", "server::halted"),
    ("node::health", "server::health"),
    ("node::pages", "server::pages"),
    ("settings::file", "runtime::config_file"),
    ("web::accounts", "node::web_accounts"),
    ("websocket::conversation", "ports::http"),
    ("websocket::discovery", "ports::http::discovery"),
    ("websocket::http", "ports::http::routes"),
    ("admission", "runtime::admission"),
    ("applied_state", "replication::applied_state"),
    ("bosh", "ports::bosh"),
    ("consensus", "replication::consensus"),
    ("detach_times", "replication::detach_times"),
    ("directory", "auth::directory"),
    ("domains", "auth::domains"),
    ("events", "observability::events"),
    ("extdisco", "auth::extdisco"),
    ("http_client", "auth::http_client"),
    ("identity", "security::identity"),
    ("jwt", "auth::jwt"),
    ("key_file", "auth::key_file"),
    ("leader_contact", "replication::leader_contact"),
    ("listener", "ports::listener"),
    ("log_file", "observability::log_file"),
    ("log_filter", "observability::log_filter"),
    ("meter", "replication::meter"),
    ("metrics", "observability::metrics"),
    ("passwords", "auth::passwords"),
    ("peer", "replication::peer"),
    ("poison", "replication::poison"),
    ("proposals", "replication::proposals"),
    ("proxies", "ports::proxies"),
    ("refusals", "observability::refusals"),
    ("s3", "store::s3"),
    ("sealing", "security::sealing"),
    ("settings", "node::settings"),
    ("status", "node::status"),
    ("stream_threads", "runtime::stream_threads"),
    ("throttle", "auth::throttle"),
    ("ticks", "runtime::ticks"),
    ("tls", "security::tls"),
    ("trace", "observability::trace"),
    ("upload", "ports::upload"),
    ("websocket", "ports::websocket"),
    ("workers", "runtime::workers"),
];

/// Modules of release 0.3 that were split. A directive for the first path also applies to the
/// second.
const SPLIT: &[(&str, &str)] = &[
    ("node", "server"),
    ("settings", "runtime::config_file"),
    ("web", "node::web_accounts"),
    ("websocket", "ports::http"),
];

/// Replaces previous module paths in `filter` with the current ones.
pub fn with_present_paths(filter: &str) -> String {
    let rewrite =
        |filter: &str, paths| xmpp_web::log::with_present_paths(filter, "xmpp_node", paths);
    let filter = rewrite(filter, RENAMED);
    let is_split = |directive: &&str| {
        let target = directive.trim().split(['=', '[']).next();
        let module = target.and_then(|it| it.strip_prefix("xmpp_node::"));
        SPLIT.iter().any(|(path, _)| module == Some(path))
    };
    // The added directives come first, so that an explicit one for the same module overrides them.
    let split = filter.split(',').filter(is_split);
    let mut directives: Vec<_> = split.map(|it| rewrite(it, SPLIT)).collect();
    directives.push(rewrite(&filter, MOVED));
    directives.join(",")
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;

    /// The path of each module that logged in release 0.1, 0.2 or 0.3.
    const RELEASED: &str = include_str!("released_log_targets.txt");

    fn is_module(path: &str) -> bool {
        let file = path.replace("xmpp_node", "src").replace("::", "/") + ".rs";
        let candidates = [
            format!("../{file}"),
            file.replace("src/replication", "../replication/src"),
            file,
        ];
        let base = Path::new(env!("CARGO_MANIFEST_DIR"));
        candidates.iter().any(|file| base.join(file).exists())
    }

    #[test]
    fn former_paths_become_present_ones_and_the_rest_stays() {
        let former = "info,xmpp_node::ingress=debug,xmpp_node::control::users[span{field=1}]=trace,xmpp_node::control";
        let present = "info,xmpp_node::replication::proposals=debug,xmpp_node::admin::requests::users[span{field=1}]=trace,xmpp_node::admin::requests";
        assert_eq!(with_present_paths(former), present);
        for filter in [
            "",
            "warn,xmpp_node=debug",
            "xmpp_node::replication::applied_state=debug",
            "ingress=debug",
        ] {
            assert_eq!(with_present_paths(filter), filter);
        }
    }

    #[test]
    fn an_explicit_directive_overrides_that_of_a_split_module() {
        assert_eq!(
            with_present_paths("xmpp_node::server=off,xmpp_node::node=debug"),
            "xmpp_node::server=debug,xmpp_node::server=off,xmpp_node::node=debug"
        );
    }

    #[test]
    fn each_path_leads_to_a_module() {
        let former = RENAMED.iter().chain(MOVED).map(|(former, _)| *former);
        for path in former.clone() {
            assert!(
                !is_module(&format!("xmpp_node::{path}")),
                "{path} is a module again"
            );
        }
        for path in former.chain(RELEASED.lines()) {
            let present = with_present_paths(&format!("xmpp_node::{path}"));
            assert!(
                present.split(',').all(is_module),
                "{path} leads to {present}"
            );
        }
    }

    #[test]
    fn a_released_module_still_includes_its_submodules() {
        for path in RELEASED.lines() {
            let present = with_present_paths(&format!("xmpp_node::{path}"));
            for (end, _) in path.match_indices("::") {
                let parent = with_present_paths(&format!("xmpp_node::{}", &path[..end]));
                assert!(
                    parent.split(',').any(|it| present.starts_with(it)),
                    "{parent} does not include {present}"
                );
            }
        }
    }
}
