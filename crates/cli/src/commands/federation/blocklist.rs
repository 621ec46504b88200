//! Reads lists of domains in the forms in which people keep them. What is not understood is an
//! error, and is never dropped.
//!
//! | Module | Forms |
//! |---|---|
//! | `rows` | plain text, CSV and hosts files |
//! | `terms` | Prosody's Lua, and the Erlang terms of old versions of ejabberd |
//! | `tree` | ejabberd's YAML, and JSON |

mod rows;
mod terms;
#[cfg(test)]
mod tests;
mod tree;

use std::collections::BTreeSet;
use std::net::IpAddr;

use xmpp_protocol::jid::Jid;

/// The content of a list.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct List {
    pub(super) domains: Vec<String>,
    /// The entries that are understood but block nothing, each with its line and the reason.
    pub(super) skipped: Vec<String>,
    /// The domains that do not begin their row. They may be something else, such as a reporter.
    pub(super) later_columns: BTreeSet<String>,
}

/// A remote domain in the form that the cluster stores. A leading `*.` is dropped, because
/// subdomains are always included.
pub(super) fn domain(text: &str) -> Result<String, String> {
    let name = text.trim().trim_start_matches("*.").trim_start_matches('.');
    if name.contains(['@', '/']) {
        return Err("must be a domain, not a URL or the address of a user".to_owned());
    }
    let jid = Jid::parse(name).map_err(|_| "must be a domain, such as example.test")?;
    Ok(jid.domain().to_owned())
}

/// Reads a list. Its first entry decides its form. An error names the first invalid line.
pub(super) fn parse(text: &str) -> Result<List, String> {
    let text = Vec::from_iter(xmpp_files::text::lines(text)).join("\n");
    let text = without_block_comments(&text)?;
    let mut lines = text.lines().map(str::trim);
    let first = lines.find(|it| !it.is_empty() && !is_comment(it));
    let first = first.unwrap_or_default();

    let after_name = |line: &'_ str| -> String {
        let rest = line.trim_start_matches(|c: char| c.is_alphanumeric() || "_ ".contains(c));
        rest.chars().take(2).collect()
    };
    let is_assignment = after_name(first).starts_with(['=', '{']) && !first.starts_with("sep=");
    let is_set = first.starts_with('[') && first.contains('=');
    let is_key = matches!(after_name(first.trim_start_matches('-')).trim_end(), ":");

    if let Ok(json) = serde_json::from_str::<serde_json::Value>(&text)
        && first.starts_with(['[', '{'])
    {
        tree::read(&json, &text)
    } else if is_assignment || is_set {
        terms::read(&text)
    } else if is_key || first.starts_with('[') {
        tree::read_yaml(&text)
    } else {
        rows::read(&text)
    }
}

/// One of `domains` that is below a domain in `blocked`, with that domain.
pub(super) fn covered<'a>(
    domains: &'a [String],
    blocked: &BTreeSet<&str>,
) -> Option<(&'a str, &'a str)> {
    domains.iter().find_map(|domain| {
        let mut parents = domain.match_indices('.').map(|(at, _)| &domain[at + 1..]);
        Some((domain.as_str(), parents.find(|it| blocked.contains(it))?))
    })
}

/// A domain in a file, where a stray word must not block a whole top-level domain.
fn entry(text: &str) -> Result<String, String> {
    if is_date(text) {
        return Err("must be a domain, not a date or a number".to_owned());
    }

    domain(text).and_then(|it| match it.contains('.') {
        true => Ok(it),
        false => Err("must be a domain with a dot, such as example.test".to_owned()),
    })
}

/// Whether a word is a date or a number that has the syntax of a domain, such as `02.01.2026` or
/// `2.Jan`. No top-level domain begins with a digit, or is a month.
fn is_date(word: &str) -> bool {
    let word = word.trim().trim_end_matches('.');
    let Some((start, top)) = word.rsplit_once('.') else {
        return false;
    };
    if word.contains(['@', '/', '[']) || word.parse::<IpAddr>().is_ok() {
        return false;
    }

    let is_month = || MONTHS.split(' ').any(|it| it == top.to_lowercase());
    top.starts_with(char::is_numeric) || (start.chars().all(char::is_numeric) && is_month())
}

fn is_comment(line: &str) -> bool {
    // Prosody's firewall begins its definitions, such as `%ZONE`, with the sign of Erlang's
    // comments.
    let is_definition = ["%ZONE", "%LIST"].iter().any(|it| line.starts_with(it));
    let marks = ["#", "//", "--", ";", "%"];
    !is_definition && marks.iter().any(|it| line.starts_with(it))
}

/// Removes Lua's `--[[ ... ]]`, and keeps the numbers of the lines.
fn without_block_comments(text: &str) -> Result<String, String> {
    if let Some(index) = text.lines().position(|it| it.contains("--[=")) {
        return Err(format!(
            "line {} must open its comment with --[[",
            index + 1
        ));
    }

    let mut kept = String::new();
    let mut rest = text;
    while let Some((before, after)) = rest.split_once("--[[") {
        kept += before;
        // Within a comment of one line, it opens nothing.
        let line = kept.rsplit('\n').next().unwrap_or_default();
        if line.contains(['#', '%']) || line.contains("--") || line.ends_with('-') {
            kept += "--[[";
            rest = after;
            continue;
        }

        let Some((comment, after)) = after.split_once("]]") else {
            let line = kept.split('\n').count();
            return Err(format!("line {line} opens a comment that is not closed"));
        };
        kept.extend(comment.matches('\n'));
        rest = after;
    }
    Ok(kept + rest)
}

/// Whether the name of a setting or of an ACL says that its domains are blocked, or that they are
/// welcome.
fn means_blocked(name: &str) -> Option<bool> {
    let name = name.to_lowercase();
    let has = |words: &[&str]| words.iter().any(|it| name.contains(it));
    if has(&WELCOME) {
        return Some(false);
    }
    has(&BLOCKED).then_some(true)
}

/// As spreadsheets abbreviate them in English and German.
const MONTHS: &str =
    "jan feb mar m\u{e4}r mrz apr may mai jun jul aug sep sept oct okt nov dec dez";
const BLOCKED: [&str; 7] = ["black", "block", "deny", "denied", "banned", "spam", "bad"];
const WELCOME: [&str; 12] = [
    "white", "allow", "unblock", "trust", "friend", "partner", "good", "local", "admin", "except",
    "exempt", "not_",
];
