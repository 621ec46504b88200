//! contributing/data.md has a row for each module with state, and for each setting of a domain,
//! a room or an application.

use std::collections::BTreeSet;

use anyhow::{Context as _, Result, ensure};
use serde_json::Value;
use xmpp_core::modules;

use super::read;

/// The types of the admin API that have settings of domains, their services, rooms and
/// applications.
const SETTINGS: [&str; 9] = [
    "Domain",
    "SelfService",
    "RoomService",
    "Pubsub",
    "Chat",
    "Federation",
    "BlockedDomains",
    "RoomSettings",
    "Application",
];
/// The fields of `DomainStatus` that are no settings, or are listed under another type.
const STATUS: [&str; 11] = [
    "anonymous_from_file",
    "certificate_expires",
    "certificate_lifetime_seconds",
    "first",
    "keys_fault",
    "lack_sha1",
    "lack_sha256",
    "lacks_certificate",
    "replicated",
    "self_service",
    "without_offer",
];
/// Module, name, and the six operations.
const COLUMNS: usize = 8;

#[test]
fn each_module_with_state_has_a_row() -> Result<()> {
    let listed = quoted_in_column(0)?;
    let mut names = BTreeSet::new();
    for module in modules::descriptions() {
        let source = read(&format!("crates/core/src/modules/{}.rs", module.name))?;
        let has_no_state = ["type State = ();", "type User = ();"]
            .iter()
            .all(|it| source.contains(it));
        ensure!(
            has_no_state || listed.contains(module.name),
            "contributing/data.md lacks a row for the module `{}`",
            module.name
        );
        names.insert(module.name.to_owned());
    }

    let unknown: Vec<_> = listed.difference(&names).collect();
    ensure!(
        unknown.is_empty(),
        "contributing/data.md has unknown modules: {unknown:?}"
    );
    Ok(())
}

#[test]
fn each_setting_has_a_row() -> Result<()> {
    let api: Value = serde_json::from_str(&read("docs/openapi.json")?)?;
    let fields = |schema: &str| {
        let all = api["components"]["schemas"][schema]["properties"].as_object();
        all.map(|it| it.keys().cloned().collect::<Vec<_>>())
            .with_context(|| format!("the API has no type {schema}"))
    };

    let mut settings = BTreeSet::new();
    for schema in SETTINGS {
        settings.extend(fields(schema)?.iter().map(|it| format!("{schema}.{it}")));
    }
    // A setting with a request of its own appears only here.
    for field in fields("DomainStatus")? {
        if !STATUS.contains(&field.as_str()) && !settings.contains(&format!("Domain.{field}")) {
            settings.insert(format!("DomainStatus.{field}"));
        }
    }

    let listed = quoted_in_column(1)?;
    let differing: Vec<_> = listed.symmetric_difference(&settings).collect();
    ensure!(
        differing.is_empty(),
        "only one of contributing/data.md and the API has {differing:?}"
    );
    Ok(())
}

/// The words in backquotes in one column of both tables. Fails if a row lacks an answer.
fn quoted_in_column(column: usize) -> Result<BTreeSet<String>> {
    let page = read("contributing/data.md")?;
    let (_, tables) = page.split_once("\n## Data\n").context("no tables")?;

    let mut words = BTreeSet::new();
    for row in tables.lines().filter(|it| it.starts_with("| ")) {
        let cells: Vec<_> = row.trim_matches('|').split('|').map(str::trim).collect();
        ensure!(
            cells.len() == COLUMNS && !cells.contains(&""),
            "contributing/data.md has an incomplete row: {row}"
        );
        let quoted = cells[column].split('`').skip(1).step_by(2);
        words.extend(quoted.map(str::to_owned));
    }
    Ok(words)
}
