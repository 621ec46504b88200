//! Reads lists of domains in the forms in which they are published: plain text, CSV, hosts files, and lists from YAML or Lua.

use std::collections::BTreeSet;
use std::net::IpAddr;

use xmpp_core::jid::Jid;

/// A remote domain in the form that the cluster stores. A leading `*.` is dropped, because subdomains are always included.
pub(super) fn domain(text: &str) -> Result<String, String> {
    let name = text.trim().trim_start_matches("*.").trim_start_matches('.');
    if name.contains(['@', '/']) {
        return Err("must be a domain, not a URL or the address of a user".to_owned());
    }
    let jid = Jid::parse(name).map_err(|_| "must be a domain, such as example.test")?;
    Ok(jid.domain().to_owned())
}

/// The domains of a list, or the first invalid line.
pub(super) fn parse(text: &str) -> Result<Vec<String>, String> {
    let mut domains = Vec::new();
    for (index, line) in xmpp_files::text::lines(text).enumerate() {
        let line = line.split('#').next().unwrap_or_default().trim();
        if line.is_empty() || ["//", "--", ";"].iter().any(|it| line.starts_with(it)) {
            continue;
        }
        let line = match line.split_once([' ', '\t']) {
            Some(("-", item)) => item,
            Some((address, host)) if address.parse::<IpAddr>().is_ok() => {
                match is_builtin_host(host.trim()) {
                    true => continue,
                    false => host,
                }
            }
            _ => line,
        };
        let word = line
            .split([',', ';'])
            .next()
            .unwrap_or_default()
            .trim()
            .trim_matches(['"', '\'']);
        if domains.is_empty() && word.eq_ignore_ascii_case("domain") {
            continue;
        }
        // A stray word must not block a whole top-level domain.
        let found = domain(word).and_then(|it| match it.contains('.') {
            true => Ok(it),
            false => Err("must be a domain with a dot, such as example.test".to_owned()),
        });
        domains.push(found.map_err(|rule| format!("line {} {rule}", index + 1))?);
    }
    Ok(domains)
}

/// Whether these are the names with which every hosts file begins.
fn is_builtin_host(names: &str) -> bool {
    !names.contains('.') || names.starts_with("localhost") || names == "0.0.0.0"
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn published_lists_are_read_as_they_are() {
        for text in [
            "# spam\r\nA.test.\r\n\r\n*.b.test  # since May\r\n",
            "domain,severity\na.test,suspend\n\"b.test\",suspend",
            "#domain,#severity\na.test;x\nb.test",
            "---\n  - a.test\n  - 'b.test'",
            "-- Lua\n\"a.test\";\n\"b.test\",",
            "127.0.0.1 localhost\n::1 ip6-localhost ip6-loopback\n0.0.0.0 a.test\n127.0.0.1\tb.test",
        ] {
            assert_eq!(parse(text).expect(text), ["a.test", "b.test"]);
        }
        assert_eq!(domain("xn--bcher-kva.test"), domain("B\u{dc}CHER.test"));
    }

    #[test]
    fn an_invalid_line_is_reported_by_its_number() {
        for line in [
            "ann@a.test",
            "https://a.test/",
            "org",
            "a.test b.test",
            "<html>",
        ] {
            let fault = parse(&format!("a.test\n\n{line}")).expect_err(line);
            assert!(fault.starts_with("line 3 must be a domain"), "{fault}");
        }
    }

    #[test]
    fn only_a_parent_covers_a_domain() {
        let domains = ["ba.test".to_owned(), "x.y.a.test".to_owned()];
        assert_eq!(
            covered(&domains, &["a.test"].into()),
            Some(("x.y.a.test", "a.test"))
        );
        assert_eq!(covered(&domains[..1], &["a.test"].into()), None);
    }
}
