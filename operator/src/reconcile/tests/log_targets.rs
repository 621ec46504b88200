//! Checks that log lines keep the targets by which users filter them, also if their modules move.

use std::fs;
use std::path::Path;

use regex::Regex;

#[test]
fn released_log_lines_keep_their_targets() {
    let directory = Path::new(env!("CARGO_MANIFEST_DIR")).join("src/reconcile");
    let calls = log_calls(&directory, "xmpp_operator::reconcile");

    for (module, message) in RELEASED {
        let calls = calls.iter().filter(|(_, call)| call.contains(message));
        let targets: Vec<_> = calls.map(|(target, _)| target.as_str()).collect();
        let released = format!("xmpp_operator::reconcile::{module}");
        assert_eq!(targets, [released.as_str()], "{message}");
    }
}

/// The target and the source text of each call of a log macro in the modules below `parent`.
fn log_calls(directory: &Path, parent: &str) -> Vec<(String, String)> {
    let call = Regex::new(r#"(?s)\b(?:error|warn|info|debug|trace)!\(.*?"\s*\)"#).expect("valid");
    let constant = Regex::new(r#"const LOG_TARGET: &str = "(.*)";"#).expect("valid");

    let mut calls = Vec::new();
    for entry in fs::read_dir(directory).expect("a directory") {
        let path = entry.expect("an entry").path();
        let name = path.file_stem().expect("a name").to_string_lossy();
        let module = format!("{parent}::{name}");
        if name == "tests" {
            continue;
        }

        if path.is_dir() {
            calls.extend(log_calls(&path, &module));
        } else if path.extension().is_some_and(|it| it == "rs") {
            let source = fs::read_to_string(&path).expect("a file");
            for text in call.find_iter(&source).map(|it| it.as_str()) {
                let target = if text.contains("target:") {
                    assert!(text.contains("target: LOG_TARGET,"), "{text}");
                    constant.captures(&source).expect("a constant")[1].to_owned()
                } else {
                    module.clone()
                };
                calls.push((target, text.to_owned()));
            }
        }
    }
    calls
}

/// The log lines of release 0.6.0, each after the module that contained it.
const RELEASED: [(&str, &str); 5] = [
    ("bridges::status", "cannot update the XmppBridge status"),
    ("gaps", "cannot annotate the XmppCluster"),
    ("report", "cannot update the XmppCluster status"),
    ("step", "completed a reconciliation step"),
    ("step", "the step did not complete and will be retried"),
];
