//! Lists in YAML or JSON: the `acl` and `access_rules` of ejabberd, and the output of `xmpp
//! federation blocked`.

use std::collections::BTreeSet;

use serde_json::Value;

use super::{List, entry, means_blocked};

/// The text that is wrong, and the rule that it violates.
type InvalidEntry = (String, String);

pub(super) fn read_yaml(text: &str) -> Result<List, String> {
    let value = serde_saphyr::from_str(text).map_err(|error| {
        let message = error.to_string();
        let first = message.lines().next().unwrap_or_default();
        format!("is not valid YAML: {}", first.trim_start_matches("error: "))
    })?;
    read(&value, text)
}

/// `text` is the source of the value.
pub(super) fn read(value: &Value, text: &str) -> Result<List, String> {
    let mut list = List::default();
    document(value, &mut list.domains).map_err(|(wrong, rule)| {
        let is_part = |c: char| c.is_alphanumeric() || "_-.".contains(c);
        let has_it = |line: &str| {
            let mut around = line.split('#').next().unwrap_or_default().split(&wrong);
            let pair = around.next().zip(around.next());
            pair.is_some_and(|(before, after)| {
                !before.ends_with(is_part) && !after.starts_with(is_part)
            })
        };
        match text.lines().position(has_it) {
            Some(index) => format!("line {} {rule}", index + 1),
            None => format!("the entry {wrong:?} {rule}"),
        }
    })?;
    Ok(list)
}

fn document(value: &Value, domains: &mut Vec<String>) -> Result<(), InvalidEntry> {
    let Value::Object(settings) = value else {
        return servers(value, domains);
    };

    let mut denied = BTreeSet::new();
    for (name, rule) in pairs(&value["access_rules"]) {
        if !name.contains("s2s") && value["s2s_access"] != name {
            let rule = format!("sets the rule {name}, which is not the one for s2s_access");
            return Err((name.to_owned(), rule));
        }
        access_rule(rule, &mut denied, domains)?;
    }
    if !value["s2s_access"].is_string() {
        access_rule(&value["s2s_access"], &mut denied, domains)?;
    }

    let acls = pairs(&value["acl"]);
    if let Some(name) = denied
        .iter()
        .find(|it| acls.iter().all(|(name, _)| name != *it))
    {
        let rule = format!("denies {name}, which is not an ACL in this file");
        return Err(((*name).to_owned(), rule));
    }
    // A single ACL in a file of its own may have any name that does not say the opposite.
    let is_alone = acls.len() == 1 && settings.len() == 1;
    for (name, acl) in &acls {
        // A list directly below `acl` has domains in the place of names.
        if acl.is_null() && name.contains('.') {
            let rule = "must be below the name of an ACL and `server`".to_owned();
            return Err(((*name).to_owned(), rule));
        }
        if !denied.contains(name) && !means_blocked(name).unwrap_or(is_alone) {
            let rule = format!("defines the ACL {name}, which no rule in this file denies");
            return Err(((*name).to_owned(), rule));
        }
        servers(acl, domains)?;
    }

    for (name, value) in settings {
        match name.as_str() {
            "acl" | "access_rules" | "s2s_access" => {}
            _ if KEYS.contains(&name.as_str()) || means_blocked(name) == Some(true) => {
                servers(value, domains)?;
            }
            _ => {
                return Err((
                    name.clone(),
                    format!("sets {name}, which is not a block list"),
                ));
            }
        }
    }
    Ok(())
}

/// Collects the ACLs and the domains that a rule denies. It must allow all others, because a block
/// list has no exceptions.
fn access_rule<'a>(
    rule: &'a Value,
    denied: &mut BTreeSet<&'a str>,
    domains: &mut Vec<String>,
) -> Result<(), InvalidEntry> {
    for (verdict, whom) in pairs(rule) {
        let items = match whom {
            Value::Array(items) => items.as_slice(),
            single => std::slice::from_ref(single),
        };
        for item in items {
            match (verdict, item.get("acl").unwrap_or(item)) {
                ("allow", it) if it.is_null() || it == "all" => {}
                ("deny", Value::String(name)) if name != "all" => drop(denied.insert(name)),
                ("deny", Value::Object(_)) => servers(item, domains)?,
                _ => {
                    let rule =
                        "must deny some servers or allow all; for an allow list, use `--mode list`";
                    return Err((verdict.to_owned(), rule.to_owned()));
                }
            }
        }
    }
    Ok(())
}

/// Collects the domains of a name, a list, or a map such as `server: [example.test]`.
fn servers(value: &Value, domains: &mut Vec<String>) -> Result<(), InvalidEntry> {
    match value {
        Value::Null => {}
        Value::Array(items) => items.iter().try_for_each(|it| servers(it, domains))?,
        Value::Object(map) => {
            for (key, value) in map {
                if !KEYS.contains(&key.as_str()) {
                    let rule =
                        format!("has {key}, but only whole domains can be blocked, with `server`");
                    return Err((key.clone(), rule));
                }
                servers(value, domains)?;
            }
        }
        Value::String(name) => domains.push(entry(name).map_err(|rule| (name.clone(), rule))?),
        Value::Bool(_) | Value::Number(_) => {
            let rule = "must be a domain, such as example.test";
            return Err((value.to_string(), rule.to_owned()));
        }
    }
    Ok(())
}

/// The keys and values of a map, which ejabberd also accepts as a list of maps. A word alone is a
/// key without a value.
fn pairs(value: &Value) -> Vec<(&str, &Value)> {
    match value {
        Value::Object(map) => map.iter().map(|(key, it)| (key.as_str(), it)).collect(),
        Value::Array(items) => items.iter().flat_map(pairs).collect(),
        Value::String(word) => vec![(word, &Value::Null)],
        Value::Null | Value::Bool(_) | Value::Number(_) => Vec::new(),
    }
}

/// The keys whose values are domains.
const KEYS: [&str; 5] = ["server", "server_glob", "servers", "domain", "domains"];
