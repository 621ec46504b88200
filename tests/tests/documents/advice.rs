//! Advice that a user of Kubernetes can see must be usable there.
//!
//! The tests read the string literals of the programs, and so cover every finding and error, also
//! those that no other test provokes. A literal is meant only for hosts if it is in the first
//! argument of `Fix::either` or `managed::either`.
//!
//! The operator's texts must name commands as they are typed. Those of a node and of `xmpp` may
//! name a command that works in a member's pod, because `Platform::runnable` completes it.

use std::path::Path;
use std::sync::LazyLock;

use anyhow::{Context as _, Result, ensure};
use clap::CommandFactory as _;
use regex::Regex;
use serde_json::Value;
use xmpp_doctor::fix::{HOST_ONLY, ON_FILES, PASSED_ON};

use super::{read, root};

/// The code that gives advice.
const SOURCES: [&str; 11] = [
    "operator/src",
    "crates/backup/src",
    "crates/base/src",
    "crates/cli/src",
    "crates/admin/src/text",
    "crates/doctor/src",
    "crates/observability/src",
    "crates/outgoing/src",
    "crates/replication/src",
    "xmpp-node/src",
    "crates/admin-pages/src",
];

/// The beginnings of paths whose texts may name commands for hosts.
const EXEMPT: &[&str] = &[
    // A pod refuses these commands, and the refusal names the field to change.
    "crates/cli/src/commands/app/warnings.rs",
    "crates/cli/src/commands/callbridge",
    "crates/cli/src/commands/certs.rs",
    "crates/cli/src/commands/cluster.rs",
    "crates/cli/src/commands/cluster/join.rs",
    "crates/cli/src/commands/cluster/keepalived.rs",
    "crates/cli/src/commands/domain/first.rs",
    "crates/cli/src/commands/enable.rs",
    "crates/cli/src/commands/federation/options",
    "crates/cli/src/commands/init",
    "crates/cli/src/commands/invite.rs",
    "crates/cli/src/commands/jitsi/proxy.rs",
    "crates/cli/src/commands/jitsi/setup",
    "crates/cli/src/commands/join.rs",
    "crates/cli/src/commands/reset.rs",
    "crates/cli/src/configuring.rs",
    "crates/cli/src/dns_records",
    "crates/cli/src/home/",
    "crates/cli/src/lifecycle.rs",
    "crates/cli/src/new_node",
    // A pod has no ACME, no invitations for hosts, and no bridges before it joins.
    "xmpp-node/src/admin/requests/invitation.rs",
    "xmpp-node/src/node/acme/",
    "crates/replication/src/consensus/joining.rs",
    "crates/base/src/security/tls/invitation/",
    // These commands are for the computer of an invited person.
    "xmpp-node/src/ports/http/invitation/authority.rs",
    // These files name commands, files or released JSON keys as such, not as the steps of a fix.
    "crates/cli/src/commands/data/wording.rs",
    "crates/cli/src/commands/support_bundle.rs",
    "crates/cli/src/guess.rs",
    "crates/cli/src/help.rs",
];

/// The code that the operator's Jobs run.
const OF_JOBS: [&str; 2] = [
    "crates/cli/src/commands/backup",
    "crates/cli/src/commands/restore",
];

/// Parts of texts that name an option, or a command on files, although no step on Kubernetes
/// follows from it.
const NO_STEP: &[&str] = &[
    // The operator builds no command line with these mistakes.
    "--cluster requires",
    "--full-every requires",
    "--postgresql-ca-file requires",
    "must have a host name for --virtual-host",
    "put the options after",
    // These texts explain what has happened, or name the field too.
    "(`spec.backup.keep` on Kubernetes)",
    "--keep does not count",
    "--keep ignores",
    "or set `spec.backup` on Kubernetes",
    "was created without --incremental",
    "`xmpp restore` creates a new cluster",
    "which --keep never removes",
    // These texts are run on the administrator's computer.
    "a copy of the volume for `xmpp rescue`",
    "with `xmpp backup key`",
];

#[test]
fn advice_names_only_commands_that_exist() -> Result<()> {
    let (plugin, in_pod) = (xmpp_operator::plugin::command(), xmpp_cli::Cli::command());
    for name in PASSED_ON {
        ensure!(
            plugin.find_subcommand(name).is_some(),
            "the plugin lacks {name}"
        );
    }

    let commands = Regex::new(r"(`|kubectl |-- )xmpp((?: [a-z][a-z-]*)+)")?;
    let (mut named, mut wrong) = (0, Vec::new());
    for (file, text) in texts_for_kubernetes()? {
        for found in commands.captures_iter(&text) {
            named += 1;
            let line = found[2].trim();
            let words: Vec<&str> = line.split(' ').collect();
            let is_usable = match &found[1] {
                "kubectl " if PASSED_ON.contains(&words[0]) => has_command(&in_pod, &words),
                "kubectl " => has_command(&plugin, &words),
                "-- " => has_command(&in_pod, &words),
                _ if is_exempt(&file) || is_no_step(&text) => true,
                _ if file.starts_with("operator/") => false,
                _ if ON_FILES.iter().any(|it| line.starts_with(it)) => false,
                _ => has_command(&in_pod, &words),
            };
            if !is_usable {
                wrong.push(format!("{file}: {}", &found[0]));
            }
        }
    }

    ensure!(
        named > 200,
        "only {named} commands were found in the sources"
    );
    ensure!(
        wrong.is_empty(),
        "these commands cannot be run on Kubernetes:\n{}",
        wrong.join("\n")
    );
    Ok(())
}

#[test]
fn advice_in_a_job_names_no_option() -> Result<()> {
    let option = Regex::new(r"(^|[ (])--[a-z]")?;
    let mut wrong = Vec::new();
    for (file, text) in texts_for_kubernetes()? {
        let is_sentence_of_job =
            OF_JOBS.iter().any(|it| file.starts_with(it)) && text.contains(' ');
        if is_sentence_of_job && option.is_match(&text) && !is_no_step(&text) {
            wrong.push(format!("{file}: {text}"));
        }
    }

    ensure!(
        wrong.is_empty(),
        "name the field of the XmppCluster with `either`:\n{}",
        wrong.join("\n")
    );
    Ok(())
}

#[test]
fn advice_for_kubernetes_names_no_command_for_hosts() -> Result<()> {
    let mut wrong = Vec::new();
    for (file, text) in texts_for_kubernetes()? {
        if !is_exempt(&file) && HOST_ONLY.iter().any(|it| text.contains(it)) {
            wrong.push(format!("{file}: {text}"));
        }
    }

    ensure!(
        wrong.is_empty(),
        "give these texts a form for Kubernetes with `either`:\n{}",
        wrong.join("\n")
    );
    Ok(())
}

#[test]
fn advice_names_only_fields_that_an_xmpp_cluster_accepts() -> Result<()> {
    let crd: Value = serde_saphyr::from_str(&read("charts/xmpp-operator/files/crd.yaml")?)?;
    let schema = &crd["spec"]["versions"][0]["schema"]["openAPIV3Schema"];
    let fields = Regex::new(r"(?:^|[^.\w])((?:spec|status\.dns)(?:\.\w+)+)")?;
    // The operator also names these fields of a CronJob and of a Service.
    let of_other_kinds = ["spec.suspend", "spec.loadBalancerClass"];
    let reserved = reserved_keys()?;
    let is_reserved = |key: &str| {
        let mut prefixes = reserved.iter().map(|it| format!("{it}."));
        prefixes.any(|it| format!("{key}.").starts_with(&it))
    };

    let (mut named, mut wrong) = (0, Vec::new());
    for (file, text) in texts_for_kubernetes()? {
        for (_, [field]) in fields.captures_iter(&text).map(|it| it.extract()) {
            named += 1;
            let key = field.strip_prefix("spec.config.");
            let is_known = has_field(schema, field) || of_other_kinds.contains(&field);
            if !is_known || key.is_some_and(is_reserved) {
                wrong.push(format!("{file}: {field}"));
            }
        }
    }

    ensure!(named > 100, "only {named} fields were found in the sources");
    ensure!(wrong.is_empty(), "unknown fields:\n{}", wrong.join("\n"));
    Ok(())
}

#[test]
fn only_the_first_argument_of_either_is_for_hosts() -> Result<()> {
    let source = r#"f("a", '"').then(Fix::either(format!("b, {}", g("c", 1)), "d \
        e")) // "f""#;
    assert_eq!(literals_for_kubernetes(source)?, ["a", "d e"]);
    Ok(())
}

fn is_exempt(file: &str) -> bool {
    EXEMPT.iter().any(|it| file.starts_with(it))
}

fn is_no_step(text: &str) -> bool {
    NO_STEP.iter().any(|it| text.contains(it))
}

/// Whether the words are subcommands, up to a command that takes arguments.
fn has_command(command: &clap::Command, words: &[&str]) -> bool {
    let Some((first, rest)) = words.split_first() else {
        return true;
    };
    match command.find_subcommand(first) {
        Some(found) => has_command(found, rest),
        None => !command.has_subcommands() || command.get_positionals().next().is_some(),
    }
}

/// The keys and sections that the operator rejects in `spec.config`.
fn reserved_keys() -> Result<Vec<String>> {
    let source = read("operator/src/build/overrides.rs")?;
    let (_, table) = source.split_once("const OWNED").context("no table")?;
    let (table, _) = table.split_once("];\n").context("no end of the table")?;

    // Each key is followed by its remedy.
    let literals = literals_for_kubernetes(table)?.into_iter();
    Ok(literals.step_by(2).collect())
}

fn has_field(schema: &Value, path: &str) -> bool {
    let mut at = schema;
    for name in path.split('.') {
        at = at.get("items").unwrap_or(at);
        match at.get("properties").map(|known| known.get(name)) {
            Some(Some(field)) => at = field,
            Some(None) => return false,
            // A map or a free-form object accepts any key.
            None => return at["type"] == "object",
        }
    }
    true
}

/// Each text with the path of its file.
fn texts_for_kubernetes() -> Result<Vec<(String, String)>> {
    let mut texts = Vec::new();
    for (path, code) in sources_below(&SOURCES)? {
        let literals = literals_for_kubernetes(&code).with_context(|| path.clone())?;
        texts.extend(literals.into_iter().map(|text| (path.clone(), text)));
    }
    Ok(texts)
}

/// The path and the code of each file in these folders, without tests.
pub(super) fn sources_below(folders: &[&str]) -> Result<Vec<(String, String)>> {
    let mut sources = Vec::new();
    let mut pending: Vec<String> = folders.iter().map(|it| (*it).to_owned()).collect();
    while let Some(path) = pending.pop() {
        if path.ends_with("tests") || path.ends_with("tests.rs") {
            continue;
        }

        if root().join(&path).is_dir() {
            for entry in root().join(&path).read_dir()? {
                pending.push(format!("{path}/{}", entry?.file_name().display()));
            }
        } else if Path::new(&path).extension().is_some_and(|it| it == "rs") {
            let source = read(&path)?;
            let code = source.split("#[cfg(test)]\nmod tests {").next();
            sources.push((path, code.unwrap_or_default().to_owned()));
        }
    }
    Ok(sources)
}

fn literals_for_kubernetes(source: &str) -> Result<Vec<String>> {
    static TOKENS: LazyLock<Regex> = LazyLock::new(|| {
        let skipped = r##"//[^\n]*|'(?:[^'\\]|\\.)'|r#".*?"#|\br"[^"]*""##;
        let pattern = format!(r#"(?s){skipped}|"(?:[^"\\]|\\.)*"|\beither\(|[()\[\]{{}},]"#);
        Regex::new(&pattern).expect("a valid pattern")
    });

    // For each open bracket, whether the first argument of `either` is being read in it.
    let mut for_hosts = Vec::new();
    let mut literals = Vec::new();
    for token in TOKENS.find_iter(source).map(|it| it.as_str()) {
        match token {
            "either(" => for_hosts.push(true),
            "(" | "[" | "{" => for_hosts.push(false),
            ")" | "]" | "}" => _ = for_hosts.pop().context("unbalanced brackets")?,
            "," => for_hosts.last_mut().into_iter().for_each(|it| *it = false),
            _ if token.starts_with('"') && !for_hosts.contains(&true) => {
                let lines = token[1..token.len() - 1].split("\\\n");
                literals.push(lines.map(str::trim_start).collect());
            }
            _ => {}
        }
    }
    Ok(literals)
}
