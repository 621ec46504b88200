//! Good and bad output as administrators paste it, and arbitrary text.

use std::collections::BTreeMap;

use proptest::prelude::*;
use zeroize::Zeroizing;

use super::write::{commands, manifest};
use super::{Deployment, Input, Options, read};

fn input(name: &str, text: &str) -> Input {
    Input {
        name: name.to_owned(),
        text: Zeroizing::new(text.to_owned()),
    }
}

fn reading(texts: &[&str]) -> Result<Deployment, String> {
    let names = ["one", "two", "three"];
    let inputs: Vec<_> = names
        .iter()
        .zip(texts)
        .map(|(name, text)| input(name, text))
        .collect();
    read(&inputs, &Options::default()).map_err(|faults| faults.join("\n"))
}

/// Names and secrets, `-` where there is none.
fn bridges(deployment: &Deployment) -> Vec<(&str, &str)> {
    let bridges = deployment.bridges.iter().map(|bridge| {
        let secret = bridge.secret.as_ref().map(|secret| secret.as_str());
        (bridge.name.as_str(), secret.unwrap_or("-"))
    });
    bridges.collect()
}

const LIST: &str = "\
login as: admin\r
\x1b[32mold1> \x1b[0mxmpp callbridge list\r
***\r
Callbridge : cb1\r
Domain     : example.test\r
Secret     : DummySecretNumber01\r
***\r
Callbridge : cb2\r
Domain     : example.test\r
Secret     : DummySecretNumber02\r
old1> \r
";

const STATUS: &str = "\
old1> xmpp cluster status
State: FOLLOWER
List of peers
198.51.100.30:5222 (Leader)
198.51.100.31:5222
198.51.100.32:5222
Last state change: 2020-Jan-01 00:07:58
Key file           : cluster.key
Certificate file   : cluster.cer
Trust bundle       : cluster.cer
";

const FORM: &str = "\
XMPP server settings
Unique Call Bridge name\tcb3
Domain\texample.test
Server address\t
Shared secret\tDummySecretNumber03
Confirm shared secret\tDummySecretNumber03
";

#[test]
fn outputs_of_all_kinds_are_read_together() {
    let found = reading(&[LIST, STATUS, FORM]).expect("good");
    assert_eq!(found.domain, "example.test");
    let expected = [
        ("cb1", "DummySecretNumber01"),
        ("cb2", "DummySecretNumber02"),
        ("cb3", "DummySecretNumber03"),
    ];
    assert_eq!(bridges(&found), expected);
    let peers: Vec<_> = found.peers.iter().map(ToString::to_string).collect();
    assert_eq!(
        peers,
        [
            "198.51.100.30:5222",
            "198.51.100.31:5222",
            "198.51.100.32:5222"
        ]
    );
    assert_eq!(found.files.key.as_deref(), Some("cluster.key"));
    assert_eq!(found.files.bundle.as_deref(), Some("cluster.cer"));
    assert_eq!(found.notes, Vec::<String>::new());
    // The login, and the prompts with or without a command.
    assert_eq!(found.skipped, ["one: line 1, 2, 11", "two: line 1"]);
}

#[test]
fn the_same_list_of_each_server_is_read_once() {
    let found = reading(&[LIST, LIST, STATUS]).expect("good");
    assert_eq!(found.bridges.len(), 2);
}

#[test]
fn settings_with_a_colon_and_forms_with_labels_are_read() {
    let text = "Enabled                 : true\nClustered               : true\nDomain                  : a.test\n\
        Listening interfaces    : a\nKey file                : /mnt/x.key\nCertificate file        : x.crt\nCA bundle file          : none\n\
        \nUnique Call Bridge name: cb1\nDomain: A.test.\nServer address: 10.0.0.7:5223\nShared secret: [change]\nConfirm shared secret:\n";
    let found = reading(&[text]).expect("good");
    assert_eq!(bridges(&found), [("cb1", "-")]);
    assert_eq!(
        (found.files.key.as_deref(), found.files.bundle.as_deref()),
        (Some("x.key"), None)
    );
    assert!(
        found.notes[0].contains("connects only to 10.0.0.7:5223"),
        "{:?}",
        found.notes
    );
    assert!(
        found.notes[1].contains("gets a new one"),
        "{:?}",
        found.notes
    );
}

#[test]
fn what_contradicts_itself_is_refused_by_name_and_without_a_secret() {
    let list = |name: &str, domain: &str, secret: &str| {
        format!("Callbridge : {name}\nDomain     : {domain}\nSecret     : {secret}\n")
    };
    let other_domain = list("cb2", "b.test", "s3cr3t-two");
    let twice = list("cb1", "a.test", "s3cr3t-one") + &list("cb1", "a.test", "s3cr3t-two");
    let confirmed = "Unique Call Bridge name: cb1\nDomain: a.test\nShared secret: s3cr3t-one\nConfirm shared secret: s3cr3t-two\n";
    let table: [(Vec<&str>, &str); 9] = [
        (
            vec![&twice],
            "bridge cb1: one:6 has a different secret than one:3",
        ),
        (
            vec![confirmed],
            "bridge cb1: one:4 has a different secret than one:3",
        ),
        (
            vec![LIST, &other_domain],
            "domain b.test at two:2, but example.test at one:5",
        ),
        (
            vec!["Callbridge : CB 1\nDomain : a.test\n"],
            "--rename 'CB 1=cb-1'",
        ),
        (
            vec!["Callbridge : cb1\nDomain : b\u{fc}cher.test\n"],
            "internationalised label",
        ),
        (vec!["Callbridge : \u{0431}\nDomain : a.test\n"], "=bridge'"),
        (vec!["Callbridge : cb1\n"], "contains no domain"),
        (
            vec!["Callbridge : cb1\nDomain : a b\n"],
            "domain a b: must be a DNS name",
        ),
        (vec![STATUS], "contains no bridge"),
    ];
    for (texts, expected) in table {
        let told = reading(&texts).expect_err(expected);
        assert!(told.contains(expected), "{told}");
        assert!(!told.contains("s3cr3t"), "{told}");
    }
}

#[test]
fn a_bridge_may_be_renamed_and_two_with_one_secret_are_told() {
    let text = "Callbridge : CB_1\nSecret : same-secret\nCallbridge : cb2\nSecret : same-secret\n";
    // Names of bridges have no case, also here.
    let renamed = BTreeMap::from([("cb_1".to_owned(), "cb1".to_owned())]);
    let options = Options {
        domain: Some("a.test".to_owned()),
        renamed,
    };
    let found = read(&[input("one", text)], &options).expect("good");
    assert_eq!(
        bridges(&found),
        [("cb1", "same-secret"), ("cb2", "same-secret")]
    );
    let notes = found.notes.join("\n");
    assert!(notes.contains("CB_1 becomes cb1"), "{notes}");
    assert!(
        notes.contains("CB_1 and cb2 have the same secret"),
        "{notes}"
    );
    assert!(!notes.contains("same-secret"), "{notes}");
    let unknown = BTreeMap::from([("cb9".to_owned(), "cb1".to_owned())]);
    let options = Options {
        domain: None,
        renamed: unknown,
    };
    let faults = read(&[input("one", LIST)], &options).expect_err("unknown");
    assert!(faults[0].contains("--rename cb9"), "{faults:?}");
}

#[test]
fn capitals_make_no_other_bridge() {
    let text = "Callbridge : Cb1\nDomain : A.Test.\nSecret : s3cr3t\n***\nCallbridge : cb1\nDomain : a.test\nSecret : s3cr3t\n";
    let found = reading(&[text]).expect("good");
    assert_eq!(found.domain, "a.test");
    assert_eq!(bridges(&found), [("cb1", "s3cr3t")]);
    assert_eq!(found.notes, Vec::<String>::new());
}

#[test]
fn during_a_rotation_both_secrets_are_kept() {
    let text = "Callbridge : cb1\nDomain : a.test\nSecret : new\nOld secret : old\n";
    let found = reading(&[text]).expect("good");
    let script = commands(&found);
    let given = |command: &str, secret: &str| {
        let line = format!(
            "callbridge {command} cb1 --secret-file - <<' end of secret' >/dev/null\n{secret}\n end"
        );
        script.find(&line)
    };
    let (first, second) = (given("add", "old"), given("rotate", "new"));
    assert!(first.is_some() && first < second, "{}", *script);
}

#[test]
fn the_manifest_and_the_script_hold_what_was_read() {
    let found = reading(&[LIST, STATUS]).expect("good");
    let yaml = manifest(&found, "conf");
    for line in [
        "  name: \"conf-imported-cb1\"\n",
        "  secret: \"DummySecretNumber01\"\n",
        "  domain: \"example.test\"\n",
        "  replicas: 3\n",
        "    - name: \"cb2\"\n      secretRef:\n        name: \"conf-imported-cb2\"\n",
        "used cluster.cer with the key cluster.key",
    ] {
        assert!(yaml.contains(line), "{line} in {}", *yaml);
    }
    let script = commands(&found);
    let block = "xmpp \"$@\" callbridge add cb1 --secret-file - <<' end of secret' >/dev/null\nDummySecretNumber01\n end of secret\n";
    assert!(script.contains(block), "{}", *script);
}

proptest! {
    #[test]
    fn no_text_is_too_odd(text in "(\\PC|[\\x00-\\x1f]|Callbridge|Secret|Domain|List of peers|[:*\\t\\n\\x1b\\[]){0,200}") {
        let _ = reading(&[&text]);
    }

    #[test]
    fn secrets_reach_the_script_as_they_are(secret in "[!-~]([ -~]{0,40}[!-~])?") {
        prop_assume!(!secret.bytes().all(|b| b == b'*') && !secret.starts_with('['));
        let text = format!("Callbridge : cb1\nDomain     : a.test\nSecret     : {secret}\n");
        let found = reading(&[&text]).expect("good");
        prop_assert_eq!(bridges(&found), [("cb1", secret.as_str())]);
        let script = commands(&found);
        let line = format!("\n{secret}\n end of secret\n");
        prop_assert!(script.contains(&line));
    }
}

#[test]
fn a_secret_that_lost_its_line_ends_is_neither_changed_nor_told() {
    let joined = LIST.replace("\r\n", " ");
    let glued = "Callbridge : cb1<br>Domain : a.test<br>Secret : DummySecretNumber01";
    let secret = "Callbridge : cb1\nSecret : DummySecretNumber01 Callbridge : cb2\nDomain : a.test";
    for text in [joined.as_str(), glued, secret] {
        let said = reading(&[text]).expect_err("refused");
        assert!(said.contains("line breaks are missing"), "{said}");
        assert!(!said.contains("Dummy"), "{said}");
    }
}

#[test]
fn a_secret_that_a_terminal_broke_is_noted() {
    let broken = LIST.replace("DummySecretNumber01", "DummySecret\r\nNumber01");
    let found = reading(&[&broken]).expect("read");
    let note = found
        .notes
        .iter()
        .find(|note| note.contains("follows its secret"));
    let note = note.expect("a note");
    assert!(
        note.starts_with("bridge cb1: the text at one:7") && !note.contains("Number"),
        "{note}"
    );
    let found = reading(&[LIST]).expect("read");
    assert_eq!(found.notes, [""; 0], "a prompt is no rest of a secret");
}
