//! What `xmpp domain` prints of a domain.

use xmpp_node_api::admin::DomainStatus;

use crate::terminal::inline;

pub(super) fn ways(
    directory: Option<String>,
    passwords: bool,
    anonymous: bool,
    tokens: Option<String>,
) -> String {
    let simple = [
        (passwords, "users with passwords"),
        (anonymous, "anonymous users"),
    ];
    let simple = simple
        .into_iter()
        .filter(|(is, _)| *is)
        .map(|(_, way)| way.to_owned());
    let directory = directory.map(|place| format!("users of {place}"));
    directory
        .into_iter()
        .chain(simple)
        .chain(tokens)
        .collect::<Vec<_>>()
        .join("; ")
}

pub(super) fn render(domain: &DomainStatus) -> String {
    let kind = match (domain.first, domain.replicated) {
        (true, false) => " (first domain; settings from this node's configuration file)",
        (true, true) if domain.anonymous_from_file => {
            " (first domain; anonymous login and tokens from this node's configuration file)"
        }
        (true, true) => " (first domain)",
        (false, _) => "",
    };
    let tokens = domain
        .tokens
        .as_ref()
        .map(|keys| format!("tokens ({keys})"));
    let directory = domain.directory.as_ref();
    let conflicts = directory.into_iter().flat_map(|it| &it.conflicts);
    let rows = [
        ("Domain", Some(format!("{}{kind}", domain.name))),
        (
            "Login",
            Some(ways(
                directory.map(|it| it.place.clone()),
                domain.passwords,
                domain.anonymous,
                tokens,
            )),
        ),
        (
            "Reach",
            domain
                .reach
                .map(|it| super::reach::described(it, &domain.reach_also)),
        ),
        (
            "Allows",
            super::self_service::described(domain.self_service),
        ),
        ("Key error", domain.keys_fault.clone()),
        (
            "Directory",
            directory.and_then(|it| Some(format!("unavailable: {}", it.fault.as_ref()?))),
        ),
        (
            "Last sync",
            directory.and_then(|it| Some(it.compared?.shown())),
        ),
        (
            "No SHA-256",
            (domain.lack_sha256 > 0 && directory.is_none()).then(|| {
                format!(
                    "{} imported users lack these credentials until their passwords are reset",
                    domain.lack_sha256
                )
            }),
        ),
        (
            "No SHA-1",
            (domain.lack_sha1 > 0).then(|| {
                format!(
                    "{} imported users lack these credentials until their passwords are reset",
                    domain.lack_sha1
                )
            }),
        ),
        (
            "Certificate",
            domain
                .certificate_expires
                .map(|at| format!("domain-specific, expires {}", at.shown())),
        ),
        (
            "Relays",
            (domain.relays > 0).then(|| format!("{} domain-specific", domain.relays)),
        ),
        (
            "Resources",
            domain.resources.map(|max| format!("{max} per user")),
        ),
    ];
    let rows = rows
        .into_iter()
        .chain(conflicts.map(|it| ("Conflict", Some(format!("{it}; {}", it.fix())))))
        .filter_map(|(label, value)| Some(format!("{label:<11}: {}\n", inline(&value?))));
    format!("***\n{}", rows.collect::<String>())
}
