//! Checks that the operator's modules depend on each other in one direction only.

use std::fs;
use std::path::Path;

use regex::Regex;

/// The layers, from the bottom to the top. A path belongs to the first entry with which it begins.
const LAYERS: &str = "model::names model::quantity model::release crd model kubeconfig metrics api \
    keyring build observe members plan settings backup report reconcile lease controller plugin";

fn rank(path: &str) -> Option<usize> {
    let mut layers = LAYERS.split_whitespace();
    layers.position(|it| format!("{path}::").starts_with(&format!("{it}::")))
}

/// The paths that `module` uses in `source` although they are above it, or in no layer.
fn violations(module: &str, source: &str) -> Vec<String> {
    let own = rank(module).unwrap_or_else(|| panic!("add {module} to LAYERS"));
    let source = source
        .split("#[cfg(test)]\nmod tests {")
        .next()
        .unwrap_or(source);
    let lines = source.lines().filter(|it| !it.trim().starts_with("//"));
    let mut code = lines.collect::<Vec<_>>().join("\n");

    let names: Vec<_> = ["crate"].into_iter().chain(module.split("::")).collect();
    for kept in 1..names.len() {
        let relative = "super::".repeat(names.len() - kept);
        code = code.replace(&relative, &(names[..kept].join("::") + "::"));
    }

    let path = Regex::new(r"crate::([a-zA-Z0-9_:]*)(?:\{([^;]*?),?[ \n]*\};)?").expect("a pattern");
    let mut used = Vec::new();
    for found in path.captures_iter(&code) {
        let items = found.get(2).map_or("", |it| it.as_str()).split(',');
        used.extend(items.map(|it| format!("{}{}", &found[1], it.trim())));
    }
    used.retain(|it| rank(it).is_none_or(|it| it > own));
    used
}

/// The violations of all modules below `directory`, without tests and programs.
fn check(directory: &Path, prefix: &str, found: &mut Vec<String>) {
    for entry in fs::read_dir(directory).expect("a directory") {
        let path = entry.expect("an entry").path();
        let name = path.file_stem().expect("a name").to_string_lossy();
        let module = format!("{prefix}{name}");
        let exempt = ["bin", "layers", "lib", "main", "plan::simulation"];
        if name == "tests" || exempt.contains(&module.as_str()) {
            continue;
        }

        if path.is_dir() {
            check(&path, &format!("{module}::"), found);
        } else if path.extension().is_some_and(|it| it == "rs") {
            let used = violations(&module, &fs::read_to_string(&path).expect("a file"));
            found.extend(used.iter().map(|it| format!("{module} must not use {it}")));
        }
    }
}

#[test]
fn modules_use_only_those_below_them() {
    let mut found = Vec::new();
    check(
        &Path::new(env!("CARGO_MANIFEST_DIR")).join("src"),
        "",
        &mut found,
    );
    assert!(found.is_empty(), "{found:#?}");
}

#[test]
fn each_form_of_an_upward_path_is_found() {
    let source = "use crate::{crd, plan,\n}; use super::super::report; use super::Inputs; \
        crate::backup::observe(); crate::unknown::Thing";
    let expected = ["plan", "report", "backup::observe", "unknown::Thing"];
    assert_eq!(violations("build::pods", source), expected);
}
