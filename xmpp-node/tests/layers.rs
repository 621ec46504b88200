//! Checks that the server's modules depend on each other in one direction only.

use std::fs;
use std::path::Path;

/// The source of each crate of the server, and the path of its root in the library `xmpp_node`.
const CRATES: [(&str, &str); 4] = [
    ("../crates/base/src", ""),
    ("../crates/observability/src", "observability::"),
    ("../crates/replication/src", "replication::"),
    ("src", ""),
];

/// The layers from the bottom to the top, each with its independent modules in the same order.
const LAYERS: &[(&str, &str)] = &[
    ("system", ""),
    (
        "runtime",
        "log_file config_file managed ticks token_bucket stream_threads source workers admission",
    ),
    ("security", "sealing identity tls"),
    ("observability", "trace metrics events refusals"),
    (
        "replication",
        "peer proposals leader_contact detach_times meter poison applied_state consensus",
    ),
    ("outgoing", ""),
    ("store", ""),
    (
        "auth",
        "passwords throttle key_file http_client outage jwt extdisco directory domains",
    ),
    ("connection", ""),
    ("federation", ""),
    (
        "ports",
        "proxies upload web_client bosh websocket http listener floating sockets refusing",
    ),
    ("node", ""),
    ("admin", ""),
    ("admin_pages", ""),
    ("server", ""),
];

/// The macros of `xmpp_base::log`. Like the hooks of the simulation, they belong to no layer.
const LOG_MACROS: [&str; 4] = ["error", "warn", "info", "debug"];

/// The position of a path in [`LAYERS`]: its layer, and its module if that is listed.
fn rank(path: &str) -> Option<(usize, Option<usize>)> {
    let mut names = path.split("::");
    let (layer, module) = (names.next()?, names.next());
    let index = LAYERS.iter().position(|it| it.0 == layer)?;
    let mut modules = LAYERS[index].1.split_whitespace();
    Some((index, modules.position(|it| Some(it) == module)))
}

/// The path at the start of `text`, or one path for each item if it ends in braces.
fn paths(text: &str) -> Vec<String> {
    let end = text.find(|it: char| !it.is_alphanumeric() && !"_:".contains(it));
    let (path, rest) = text.split_at(end.unwrap_or(text.len()));
    let group = rest.strip_prefix('{').and_then(|it| it.split_once("};"));
    let items = group.map_or("", |it| it.0.trim_end().trim_end_matches(','));
    items
        .split(',')
        .map(|it| format!("{path}{}", it.trim()))
        .collect()
}

/// The paths that `module` uses in `source` although they are above it, or in no layer.
fn violations(module: &str, source: &str) -> Vec<String> {
    let own = rank(module).unwrap_or_else(|| panic!("add {module} to LAYERS"));
    let source = source
        .split("#[cfg(test)]\nmod tests {")
        .next()
        .unwrap_or(source);
    let is_code = |line: &&str| !line.trim().starts_with("//");
    let mut code = source
        .lines()
        .filter(is_code)
        .collect::<Vec<_>>()
        .join("\n");
    let names: Vec<_> = ["crate"].into_iter().chain(module.split("::")).collect();
    for kept in 1..names.len() {
        code = code.replace(
            &"super::".repeat(names.len() - kept),
            &(names[..kept].join("::") + "::"),
        );
    }
    let used = code.split("crate::").skip(1).flat_map(paths);
    let is_shared = |path: &str| {
        let first = path.trim_start_matches("replication::").split("::").next();
        first.is_some_and(|name| {
            name == "simulation" || name == "log_target" || LOG_MACROS.contains(&name)
        })
    };
    used.filter(|it| !is_shared(it) && rank(it).is_none_or(|it| it > own))
        .collect()
}

/// Each module below `directory` with its source, without tests.
fn modules(directory: &Path, prefix: &str) -> Vec<(String, String)> {
    let mut all = Vec::new();
    for entry in fs::read_dir(directory).expect("a directory") {
        let path = entry.expect("an entry").path();
        let name = path.file_stem().expect("a name").to_string_lossy();
        let module = format!("{prefix}{name}");
        if name == "tests"
            || ["bin", "lib", "log", "simulation"].contains(
                &module
                    .trim_start_matches("replication::")
                    .trim_start_matches("observability::"),
            )
        {
            continue;
        }
        if path.is_dir() {
            all.extend(modules(&path, &format!("{module}::")));
        } else if path.extension().is_some_and(|it| it == "rs") {
            all.push((module, fs::read_to_string(&path).expect("a file")));
        }
    }
    all
}

/// The modules of these crates, with `crate::` rewritten as if the server were one crate.
fn modules_of(crates: &[(&str, &str)]) -> Vec<(String, String)> {
    let mut all = Vec::new();
    for (directory, root) in crates {
        let directory = Path::new(env!("CARGO_MANIFEST_DIR")).join(directory);
        for (module, source) in modules(&directory, root) {
            all.push((module, source.replace("crate::", &format!("crate::{root}"))));
        }
    }
    all
}

/// With the macros of `tracing`, the filter `xmpp_node=debug` would miss an event of these crates.
#[test]
fn the_lower_crates_log_with_the_targets_of_the_server() {
    for (module, source) in modules_of(&CRATES[..3]) {
        assert!(
            !source.contains("tracing::") || source.contains("log_target!"),
            "{module} must use the macros of xmpp_base::log"
        );
    }
}

#[test]
fn modules_use_only_those_below_them() {
    for (module, source) in modules_of(&CRATES) {
        let found = violations(&module, &source);
        assert!(found.is_empty(), "{module} must not use {found:?}");
    }
}

/// Calling a method needs no import, so one in a higher layer would escape the test above. And its
/// signature would not tell which parts of the node it touches.
#[test]
fn node_has_its_methods_only_in_its_own_layer() {
    for (module, source) in modules_of(&CRATES) {
        assert!(
            module.split("::").next() == Some("node") || !source.lines().any(extends_node),
            "{module} must have functions that take what they need, not methods of Node"
        );
    }
}

/// Whether a line begins a block of inherent methods of `Node`.
fn extends_node(line: &str) -> bool {
    let words: Vec<_> = line.split_whitespace().collect();
    matches!(words[..], ["impl", path, "{"] if path.rsplit("::").next() == Some("Node"))
}

#[test]
fn methods_of_node_are_told_from_those_of_traits() {
    assert!(extends_node("impl Node {"));
    assert!(extends_node("    impl crate::node::Node {"));
    assert!(!extends_node("impl Control for Node {"));
}

#[test]
fn each_form_of_an_upward_path_is_found() {
    let source = "use crate::{runtime, node}; use super::listener::Port; use super::super::admin_pages; crate::tls::provider(); crate::store::Store";
    assert_eq!(
        violations("ports::bosh", source),
        [
            "node",
            "ports::listener::Port",
            "admin_pages",
            "tls::provider"
        ]
    );
}
