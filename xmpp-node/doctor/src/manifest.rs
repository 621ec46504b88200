//! Translates advice for hosts into advice for an `XmppCluster`. Pure.
//!
//! Fixes are written for hosts, and a node of any release may send one. They are recognised by the commands and
//! configuration keys that they mention, since those do not change between releases.

/// The fix for a member of the `XmppCluster` of this name. Clauses that also apply in a pod are unchanged.
#[must_use]
pub fn advice(fix: &str, name: &str) -> String {
    if fix.contains("kubectl ") || fix.contains("spec.") {
        return fix.to_owned();
    }
    let mut clauses: Vec<String> = Vec::new();
    for clause in fix.split("; ") {
        let clause = translated(clause, name).map_or_else(
            || clause.to_owned(),
            |it| format!("{}{it}", condition(clause)),
        );
        if !clauses.contains(&clause) {
            clauses.push(clause);
        }
    }
    clauses.join("; ")
}

/// The condition that a clause begins with, such as `to start over, `. Empty if there is none.
fn condition(clause: &str) -> &str {
    let end = [", ", ": "]
        .into_iter()
        .filter_map(|it| clause.find(it))
        .min();
    let end = end.filter(|_| clause.starts_with("to ") || clause.starts_with("if "));
    end.and_then(|end| clause.get(..end + 2))
        .unwrap_or_default()
}

fn translated(clause: &str, name: &str) -> Option<String> {
    let mentions = |texts: &[&str]| texts.iter().any(|it| clause.contains(it));
    if let Some((_, field)) = FIELDS.iter().find(|(texts, _)| mentions(texts)) {
        return Some(format!("edit {field} in XmppCluster {name}"));
    }
    if mentions(FILE) && !clause.contains("`peer.") {
        let fields = fields(clause);
        let verb = ["remove ", "raise "]
            .into_iter()
            .find(|it| clause.contains(it))
            .unwrap_or("set ");
        return Some(format!(
            "{verb}{fields} in XmppCluster {name} (the operator then restarts the pods)"
        ));
    }
    let rescue = match mentions(&["xmpp rescue"]) {
        true => "save the queued stanzas with `kubectl exec <pod> -- xmpp rescue -`, then ",
        false => "",
    };
    mentions(LIFECYCLE).then(|| {
        format!("{rescue}run `kubectl xmpp plan {name}`: the operator adds, restarts and replaces the members of XmppCluster {name}")
    })
}

/// The fields for the configuration keys in a clause, each with the value that follows it after `to`.
fn fields(clause: &str) -> String {
    let words = clause.split_whitespace();
    let words: Vec<&str> = words
        .map(|it| it.trim_matches(['`', ',', '(', ')']))
        .collect();
    let fields = words.iter().enumerate().filter_map(|(index, key)| {
        let (section, _) = key.split_once('.')?;
        if let Some((_, field)) = OWNED_KEYS.iter().find(|(it, _)| it == key) {
            return Some((*field).to_owned());
        }
        let is_key = ["clients", "component", "limits", "store", "timing"].contains(&section);
        is_key.then(|| match words.get(index + 1..index + 3) {
            Some(["to", value]) if value.contains(|it: char| it.is_ascii_digit()) => {
                format!("spec.config.{key} to {value}")
            }
            _ => format!("spec.config.{key}"),
        })
    });
    let fields: Vec<String> = fields.collect();
    match fields.is_empty() {
        true => "the value under spec.config".to_owned(),
        false => fields.join(" and "),
    }
}

/// Commands, and the field that replaces them. The first match applies.
const FIELDS: &[(&[&str], &str)] = &[
    (&["--expected-users"], "spec.expectedUsers"),
    (&["xmpp chat listen"], "spec.clients.webSocket"),
    (&["--upload-url"], "spec.chat.upload.url"),
    (&["--with upload"], "spec.chat.upload.enabled"),
    (
        &["xmpp chat enable", "xmpp chat set", "xmpp chat disable"],
        "spec.chat",
    ),
    (
        &["xmpp federation enable", "xmpp federation set"],
        "spec.federation",
    ),
    (&["xmpp acme "], "spec.tls"),
    (
        &["xmpp cluster contacts --set abuse="],
        "spec.federation.abuseAddress",
    ),
    (&["section [federation]"], "spec.config.federation"),
    (&["xmpp store move"], "spec.chat.postgresql"),
    (&["xmpp room serve"], "spec.rooms"),
    (&["xmpp room service add"], "spec.roomServices"),
    (&["xmpp domain add"], "spec.domains"),
    (
        &["xmpp jitsi listen", "xmpp jitsi setup", "xmpp jitsi remove"],
        "spec.jitsi",
    ),
    (
        &[
            "xmpp callbridge add",
            "xmpp callbridge set",
            "xmpp callbridge limit",
            "xmpp callbridge share",
            "xmpp callbridge rotate",
            "xmpp callbridge remove",
        ],
        "spec.bridges",
    ),
    (
        &["xmpp erasure cancel"],
        "the spec to restore the removed entry or the previous retention",
    ),
    (&["xmpp certs", "xmpp reload"], "spec.tls or its Secret"),
    (&["xmpp listen", "xmpp cluster dns"], "spec.expose"),
];

/// Keys that `spec.config` rejects, and the field that sets each.
const OWNED_KEYS: &[(&str, &str)] = &[
    ("clients.listen", "spec.clients.enabled"),
    ("clients.direct_listen", "spec.clients.enabled"),
    ("clients.websocket_listen", "spec.clients.webSocket"),
    ("clients.http_listen", "spec.clients.webSocket.plainHttp"),
    ("clients.client_ca", "spec.clients.clientCA"),
    ("component.listen", "spec.expose"),
    ("component.client_ca", "spec.tls.bridgeCA"),
];

const FILE: &[&str] = &[
    "node.toml",
    "configuration file",
    "in the configuration",
    "restart them",
];

const LIFECYCLE: &[&str] = &[
    "xmpp enable",
    "xmpp disable",
    "xmpp reset",
    "xmpp invite",
    "xmpp cluster initialize",
    "xmpp cluster join",
    "xmpp cluster remove",
    "restart the node",
    "`peer.",
];

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn advice_for_hosts_names_the_resource_and_its_field() {
        for (fix, expected) in [
            (
                "set clients.users to 500 in node.toml, and restart the nodes",
                "set spec.config.clients.users to 500 in",
            ),
            (
                "raise `clients.anonymous_users` on all nodes, and restart them",
                "raise spec.config.clients.anonymous_users in",
            ),
            (
                "set clients.listen in node.toml",
                "set spec.clients.enabled in",
            ),
            (
                "to keep it: remove clients.plain from node.toml",
                "to keep it: remove spec.config.clients.plain",
            ),
            ("compare `peer.ca` in node.toml", "kubectl xmpp plan"),
            ("get one with `xmpp acme enable`", "edit spec.tls in"),
            (
                "xmpp cluster contacts --set abuse=mailto:a@a.test",
                "edit spec.federation.abuseAddress in",
            ),
            ("fix the configuration file", "under spec.config in"),
            (
                "run `xmpp chat enable --upload-url URL`",
                "edit spec.chat.upload.url in",
            ),
            (
                "xmpp jitsi listen <address>, xmpp disable, xmpp enable",
                "edit spec.jitsi in",
            ),
            (
                "check the disk; xmpp store move sqlite",
                "check the disk; edit spec.chat.postgresql in",
            ),
            (
                "`xmpp rescue <file>`, then `xmpp reset`",
                "xmpp rescue -`, then run `kubectl xmpp plan calls`",
            ),
        ] {
            let text = advice(fix, "calls");
            assert!(
                text.contains(expected) && text.contains("XmppCluster calls"),
                "{text}"
            );
            assert!(
                !FILE.iter().chain(LIFECYCLE).any(|it| text.contains(it)),
                "{text}"
            );
            assert_eq!(advice(&text, "calls"), text);
        }
    }

    #[test]
    fn advice_that_works_in_a_pod_is_unchanged() {
        for fix in [
            "",
            "run `xmpp room service list`; try again",
            "xmpp cluster skip 12.1",
        ] {
            assert_eq!(advice(fix, "calls"), fix);
        }
    }
}
