//! What people type into the form, and what becomes of it.

use std::os::unix::fs::PermissionsExt as _;

use super::*;

fn good() -> Fields {
    Fields {
        name: "cb1".into(),
        domain: "example.test".into(),
        secret: "s3cret".into(),
        confirm: "s3cret".into(),
        ..Fields::default()
    }
}

fn faulty(fields: &Fields, has_secret: bool) -> Vec<&'static str> {
    check(fields, has_secret, |_| false)
        .into_iter()
        .map(|(field, _)| field)
        .collect()
}

#[test]
fn each_fault_is_told_at_its_field() {
    assert_eq!(faulty(&good(), false), [""; 0]);
    assert_eq!(
        faulty(&Fields::default(), false),
        ["name", "domain", "secret"]
    );
    assert_eq!(
        faulty(
            &Fields {
                secret: String::new(),
                confirm: String::new(),
                ..good()
            },
            true
        ),
        [""; 0]
    );
    for (fields, field) in [
        (
            Fields {
                name: "cb.1".into(),
                ..good()
            },
            "name",
        ),
        (
            Fields {
                name: "x".repeat(64),
                ..good()
            },
            "name",
        ),
        (
            Fields {
                domain: "a b".into(),
                ..good()
            },
            "domain",
        ),
        (
            Fields {
                domain: "exa_mple..test".into(),
                ..good()
            },
            "domain",
        ),
        (
            Fields {
                server: "n1, :5".into(),
                ..good()
            },
            "server",
        ),
        (
            Fields {
                server: "n, ".repeat(33),
                ..good()
            },
            "server",
        ),
        (
            Fields {
                secret: " s".into(),
                confirm: " s".into(),
                ..good()
            },
            "secret",
        ),
        (
            Fields {
                secret: "a\nb".into(),
                confirm: "a\nb".into(),
                ..good()
            },
            "secret",
        ),
        (
            Fields {
                confirm: "other".into(),
                ..good()
            },
            "confirm",
        ),
    ] {
        assert_eq!(faulty(&fields, true), [field]);
    }
}

#[test]
fn what_a_flag_rules_is_neither_judged_nor_stored() {
    let fields = Fields {
        name: "not a name".into(),
        ..good()
    };
    let fixed = |field: &str| field == "name";
    assert_eq!(check(&fields, false, fixed), []);
    let dir = tempfile::tempdir().expect("a directory");
    store(dir.path(), &fields, fixed).expect("written");
    let saved = || SavedSettings::read(dir.path()).expect("what was written");
    assert_eq!((&*saved().name, &*saved().domain), ("", "example.test"));
    // With more than one file, a crash could leave half a change.
    let files: Vec<_> = std::fs::read_dir(dir.path()).expect("there").collect();
    let [Ok(file)] = files.as_slice() else {
        panic!("{files:?}");
    };
    let mode = file.metadata().expect("there").permissions().mode();
    assert_eq!(mode & 0o777, 0o600);
    let blank = Fields {
        secret: String::new(),
        ..good()
    };
    store(dir.path(), &blank, fixed).expect("written");
    assert_eq!(saved().secret, "s3cret");
}

#[test]
fn a_field_says_what_is_wrong_and_what_overrides_it() {
    let field = Field {
        name: "name",
        label: "Name",
        value: "<x>",
        hint: "hint",
        kind: "text",
    };
    let html = input(&field, None, false, &[("name", "wrong".to_owned())]).into_string();
    assert!(
        html.contains("aria-invalid=\"true\"")
            && html.contains("name-fault")
            && html.contains("&lt;x&gt;"),
        "{html}"
    );
    let html = input(&field, Some("--name".to_owned()), false, &[]).into_string();
    assert!(
        html.contains(" readonly") && html.contains("--name"),
        "{html}"
    );
}
