//! Shares of the journal, of lookups, of PEP and of files, and the daily quota.

use super::*;

#[test]
fn a_guest_gets_no_new_quota_by_logging_in_again() {
    let mut cluster = Cluster::new(6, Limits::default());
    cluster.archive(Some(4000));
    let [ann, _] = ["ann", "bob"].map(|it| cluster.user(it));
    let to = "bob@example.test";
    assert_eq!(
        cluster.exhaust("daily quota", |it, _| it.write_as_guest(999, to)),
        3
    );
    let more = cluster.exhaust("daily quota", |it, origin| {
        it.write_as_guest(origin as u64, to)
    });
    assert!((8..11).contains(&more), "{more}");
    assert_eq!(
        (
            cluster.write(ann, to),
            cluster.top("daily_quota").as_deref()
        ),
        (None, Some(GUESTS))
    );
}

#[test]
fn the_journal_and_the_lookups_have_shares() {
    let mut cluster = Cluster::with_budget("store", 100_000);
    cluster.archive(None);
    let [ann, eve] = ["ann", "eve"].map(|it| cluster.user(it));
    cluster.exhaust("one user in the budget `store`", |it, _| {
        it.write(eve, "ann@example.test")
    });
    assert_eq!(cluster.write(ann, "eve@example.test"), None);
    cluster.0.serve_store(&mut store::Model::default());
    assert_eq!(cluster.write(eve, "ann@example.test"), None);

    let query = format!(
        "<query xmlns='urn:xmpp:mam:2' queryid='q'>{}</query>",
        " ".repeat(7800)
    );
    let mut client = eve;
    cluster.exhaust("one user in the budget `lookups`", |it, number| {
        if number % 60 == 59 {
            let session = 9000 + number as u128;
            let bind = Command::BindResource {
                session: id(session),
                username: "eve",
                generation: 1,
                resource: &number.to_string(),
                on_conflict: OnConflict::Replace,
                max: 99,
            };
            client = (session, it.0.propose(2, &bind));
        }
        it.ask_own(client, &query)
    });
    assert_eq!((0..9).find_map(|_| cluster.ask_own(ann, &query)), None);
}

#[test]
fn the_only_domain_fills_pep_up_to_the_reserve_for_keys() {
    let mut cluster = Cluster::with_budget("pep", 60_000);
    cluster.0.propose(
        1,
        &Command::PutDomain {
            ends_anonymous: false,
            name: OTHER,
            settings: None,
        },
    );
    cluster.0.propose(1, &pep::Command::Enable(true).into());
    let publish = |node: &str, bytes| {
        format!(
            "<pubsub xmlns='http://jabber.org/protocol/pubsub'><publish node='{node}'><item><a xmlns='a'>{}</a></item></publish></pubsub>",
            "a".repeat(bytes)
        )
    };
    cluster.exhaust("`pep` of the server is full", |it, number| {
        let user = it.user(&format!("u{number}"));
        it.ask_own(user, &publish("n", 1000))
    });
    let ann = cluster.user("ann");
    assert_eq!(
        cluster.ask_own(ann, &publish("urn:xmpp:omemo:2:devices", 1000)),
        None
    );
}

#[test]
fn files_have_shares_which_include_those_from_before_level_6() {
    let mut cluster = Cluster::new(5, Limits::default());
    let settings = upload::Settings {
        url: "https://chat.test".to_owned(),
        file_bytes: 10,
        daily_bytes: 300,
        total_bytes: 300,
        days: 2,
        has_bucket: false,
        sealed: Vec::new(),
    };
    cluster
        .0
        .propose(1, &upload::Command::Set(settings, upload::Keys(5)).into());
    let slot = |it: &mut Cluster, client| {
        it.say(
            client,
            "iq",
            "upload.example.test",
            "type='get'><request xmlns='urn:xmpp:http:upload:0' filename='a' size='10'/>",
        )
    };
    let [eve, small] = ["eve", "zoe@other.test"].map(|it| cluster.user(it));
    assert_eq!((0..20).find_map(|_| slot(&mut cluster, eve)), None);
    cluster.0.raise();
    assert_eq!(
        cluster.exhaust("one user in the budget `files`", |it, _| slot(it, eve)),
        0
    );
    let mut last = eve;
    cluster.exhaust("one domain", |it, number| {
        last = it.user(&format!("u{number}"));
        slot(it, last)
    });
    assert_eq!(
        (slot(&mut cluster, small), cluster.top("files").as_deref()),
        (None, Some("eve@example.test"))
    );
    cluster.0.propose(1, &Command::RemoveUser { name: "eve" });
    assert_eq!(slot(&mut cluster, last), None);
}
