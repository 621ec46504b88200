//! Each form of a list gives the same domains, or names its line.

use proptest::prelude::*;

use super::*;

fn read(text: &str) -> (Vec<String>, Vec<String>) {
    let mut list = parse(text).unwrap_or_else(|fault| panic!("{text}: {fault}"));
    list.domains.sort();
    (list.domains, list.skipped)
}

#[test]
fn lists_are_read_as_people_keep_them() {
    for text in [
        "# spam\r\nA.test.\r\n\r\n*.b.test  # since May\r\n",
        "a.test\rb.test\r",
        "a.test, b.test",
        "a.test;b.test;",
        "a.test b.test // from a mail",
        "* a.test\n* b.test",
        "; domain\na.test ; reported twice\nb.test, since 01.02.2024, 192.0.2.1, ann@c.test, e.g.",
        "a.test,\"spam, mostly\"\nb.test\tspam\thttps://c.test/",
        "#domain,source\na.test,c.test\nb.test,d.test",
        "# Domain,reported by\na.test,c.test\nb.test,d.test",
        "domain,reason,reported.by\na.test,spam,c.test\nb.test,,",
        "0.0.0.0 a.test ; spam from c.test\n0.0.0.0 b.test",
        "s2s_access:\n  deny: [{server: a.test}, {server: b.test}]\n  allow: all",
        "domain,severity\na.test,suspend\n\"b.test\",silence",
        "#domain,#severity\na.test;x\nb.test",
        "Domain\na.test, b.test",
        "sep=;\nReporter;Domain\nc.test;a.test\n;\n; a comment\n;b.test",
        "id\tserver\treason\n1\ta.test\tspam, mostly\n2\tb.test\t",
        "domain,comment\na.test,\"says \"\"hi\"\",\nc.test\"\nb.test,",
        "domain,comment\na.test,\"stray\nb.test,\"spam\"",
        "---\n  - a.test\n  - 'b.test'\n...",
        "-- Lua\n\"a.test\"; -- c.test\n--[[\n\"c.test\",\n--]]\n\"b.test\",",
        "\"a.test\",\"b.test\",",
        "127.0.0.1 localhost\n::1 ip6-localhost ip6-loopback\n0.0.0.0 a.test\n127.0.0.1\tb.test",
        "fe80::1%lo0 localhost\n127.0.0.1 localhost a.test b.test",
        "s2s_blacklist = { \"a.test\", 'b.test' }",
        "-- spam\ns2s_blacklist = {\n\t\"a.test\"; -- \"c.test\"\n\t--[[ \"d.test\" ]] \"b.test\";\n};",
        "return { [\"a.test\"] = true, [\"b.test\"] = true }",
        "%% spam\n{acl, blocked, {server, \"a.test\"}}.\n{{s2s_host, <<\"b.test\">>}, deny}.",
        "acl:\n  spamblacklist:\n    server:\n      - \"a.test\"\n      - b.test",
        "acl:\n  mine:\n    - server: a.test\n    - server_glob: \"*.b.test\"",
        "acl:\n  x:\n    server: [a.test]\naccess_rules:\n  s2s:\n    - deny: x\n    - deny:\n      - server: b.test\n    - allow\ns2s_access: s2s",
        "- server: a.test\n- server: b.test",
        "[a.test, b.test]",
        "{\"domains\": [\"a.test\", \"b.test\"]}",
    ] {
        let (domains, skipped) = read(text);
        assert_eq!(domains, ["a.test", "b.test"], "{text}");
        assert_eq!(skipped, [""; 0], "{text}");
    }
    assert_eq!(domain("xn--bcher-kva.test"), domain("B\u{dc}CHER.test"));
}

#[test]
fn an_entry_that_blocks_nothing_is_reported() {
    for (text, why) in [
        (
            "#domain,#severity\nb.test,noop\na.test,suspend",
            "is marked noop",
        ),
        ("a.test,suspend\nb.test,noop", "is marked noop"),
        ("\na.test,suspend,false,b.test,false", "is part of a remark"),
        (
            "\na.test, \"like b.test, c.test, and others\"",
            "is part of a remark",
        ),
        (
            "blocked = { \"a.test\",\n[\"b.test\"] = false }",
            "is allowed",
        ),
        (
            "{{s2s_host, \"a.test\"}, deny}.\n{{s2s_host, \"b.test\"}, allow}.",
            "is allowed",
        ),
    ] {
        let (domains, skipped) = read(text);
        assert_eq!(domains, ["a.test"], "{text}");
        assert_eq!(skipped, [format!("line 2: b.test {why}")], "{text}");
    }
}

#[test]
fn an_address_in_the_place_of_a_further_domain_is_reported() {
    for address in ["ann@b.test", "https://b.test/", "192.0.2.1"] {
        let (domains, skipped) = read(&format!("a.test, {address}"));
        assert_eq!(domains, ["a.test"]);
        assert_eq!(skipped, [format!("line 1: {address} is part of a remark")]);
    }
}

#[test]
fn a_domain_from_a_later_column_is_named_unless_a_header_chooses_it() {
    for (text, later) in [
        ("a.test,p.test\nb.test,p.test", "p.test"),
        ("a.test p.test;j.smith", "j.smith p.test"),
        ("02.01.2026;a.test", "a.test"),
        ("date;domain\n02.01.2026;a.test", ""),
        ("a.test,spam\n0.0.0.0 b.test", ""),
    ] {
        let list = parse(text).expect(text);
        assert_eq!(Vec::from_iter(list.later_columns).join(" "), later);
    }
}

#[test]
fn a_date_is_never_a_domain() {
    for date in [
        "02.01.2026",
        "2.1.26",
        "2026.01.02.",
        "02.Jan.2026",
        "2.Jan",
        "1.5",
    ] {
        for form in [
            "D;a.test",
            "\"D\",\"a.test\"",
            "D a.test",
            "a.test D",
            "a.test,D",
            "D\na.test",
        ] {
            let text = form.replace('D', date);
            assert_eq!(read(&text).0, ["a.test"], "{text}");
        }
        for form in [
            "D;spam;a.test",
            "domain,x\nD,a.test",
            "[\"D\"]",
            "blocked = { \"D\" }",
            "0.0.0.0 D",
        ] {
            let text = form.replace('D', date);
            assert!(parse(&text).is_err(), "{text}");
        }
    }
    assert_eq!(read("163.test\n192.0.2.1").0, ["163.test", "192.0.2.1"]);
}

#[test]
fn only_host_names_without_a_dot_are_built_in() {
    assert_eq!(read("::1 ip6-loopback ip6-a.test").0, ["ip6-a.test"]);
}

#[test]
fn what_is_not_understood_is_reported_by_its_line() {
    let rows = [
        "ann@a.test",
        "https://a.test/",
        "org",
        "a.test spam",
        "<html>",
        "a.test, b..test",
        "a.test, b.test, and others",
        "a.test, b.test (spam)",
        "server",
        ", a.test",
        "||a.test^",
        "--[[ a.test",
        "--[==[",
        "%ZONE spam: b.test, c.test",
    ];
    let rows = rows.map(|line| format!("a.test\n\n{line}"));
    let others = [
        "reason,domain\nspam,a.test\nb.test",
        "domain,reason\na.test,spam\nb.test,spam,c.test",
        "s2s_blacklist = { \"a.test\" }\n\ns2s_whitelist = { \"b.test\" }",
        "s2s_blacklist = { \"a.test\" }\n\nb.test",
        "s2s_blacklist = {\n\"a.test\",\n\"b\" .. \".test\" }",
        "\n\ns2s_blacklist = {\n\"a.test\",",
        "{acl, blocked, {server, \"a.test\"}}.\n\n{acl, friends, {server, \"b.test\"}}.",
        "{acl, blocked, {server, \"a.test\"}}.\n\n{s2s_default_policy, deny}.",
        "acl:\n  spam:\n    user: [ann@a.test]",
        "acl:\n  spam:\n    server_regexp: a.test",
        "acl:\n  spam:\n    server_glob: \"a*.test\"",
        "acl:\n  spam: {server: a.test}\n  others: {server: b.test}",
        "\nacl:\n  trusted: {server: a.test}",
        "acl:\n\n  - a.test",
        "access_rules:\n  s2s:\n    - deny: elsewhere",
        "access_rules:\n  s2s:\n    - allow: {server: a.test}\n    - deny",
        "blocked: [a.test]\n\nhosts: [b.test]",
    ];
    for text in rows.iter().map(String::as_str).chain(others) {
        let fault = parse(text).expect_err(text);
        assert!(fault.starts_with("line 3 "), "{text}: {fault}");
    }

    let twice = "acl:\n  spam:\n    server: a.test\n    server: b.test";
    assert!(parse(twice).is_err_and(|it| it.contains("line 4")));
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

proptest! {
    #![proptest_config(ProptestConfig::with_cases(2000))]

    #[test]
    fn no_separator_loses_a_domain(
        start in "|s2s_blacklist = \\{|\\[|acl: |domain\n|0\\.0\\.0\\.0 ",
        entries in prop::collection::vec(("|\"|'", "[,;|\t \n\u{a0}]{1,2}"), 1..5),
        end in "|\\}|\\]",
    ) {
        let mut text = start;
        for (index, (quote, separator)) in entries.iter().enumerate() {
            text += &format!("{quote}d{index}.test{quote}{separator}");
        }
        text += &end;

        // A semicolon at the start of a line begins a comment.
        if let Ok(list) = parse(&text) && !text.contains("\n;") {
            prop_assert_eq!(list.domains.len(), entries.len(), "{:?}", text);
        }
    }
}
