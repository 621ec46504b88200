//! The suite on Debian's PostgreSQL, and what only a shared database has. `tests/system` tests
//! TCP, TLS and passwords.

use std::fs;
use std::os::unix::fs::{MetadataExt as _, chown};
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;

use tempfile::{TempDir, tempdir};
use xmpp_rules::rows::Change;

use super::head::FREE;
use super::*;
use crate::suite::{self, append, archives, batch, count, put};

/// The server refuses to run as root.
const NOBODY: u32 = 65534;

/// A server with a socket in a directory of its own.
struct Running {
    directory: TempDir,
    schemas: u32,
}

impl Running {
    fn start() -> Self {
        let directory = tempdir().expect("a directory");
        if directory.path().metadata().expect("exists").uid() == 0 {
            chown(&directory, Some(NOBODY), Some(NOBODY)).expect("given away");
        }
        let server = Self {
            directory,
            schemas: 0,
        };
        server.run(
            "initdb",
            &[
                "--no-sync",
                "--no-locale",
                "--auth=trust",
                "--username=xmpp",
            ],
        );
        server.control("start");
        server
    }

    fn run(&self, name: &str, arguments: &[&str]) {
        let versions = fs::read_dir("/usr/lib/postgresql")
            .into_iter()
            .flatten()
            .flatten();
        let program = versions
            .map(|it| it.path().join("bin").join(name))
            .filter(|it| it.exists())
            .max();
        let mut command = Command::new(program.unwrap_or_else(|| PathBuf::from(name)));
        let directory = self.directory.path();
        command
            .args(arguments)
            .current_dir(directory)
            .env("PGDATA", directory.join("data"));
        if directory.metadata().expect("exists").uid() == NOBODY {
            command.uid(NOBODY).gid(NOBODY);
        }
        let done = command
            .output()
            .expect("PostgreSQL is installed: apt-get install postgresql");
        assert!(
            done.status.success() || std::thread::panicking(),
            "{done:?}"
        );
    }

    fn control(&self, verb: &str) {
        let options = format!("-F -h '' -k {}", self.directory.path().display());
        self.run(
            "pg_ctl",
            &[verb, "--log=log", "--mode=fast", "--options", &options],
        );
    }

    /// The URL of an empty schema.
    fn url(&mut self) -> String {
        self.schemas += 1;
        let (socket, schema): (&Path, _) = (self.directory.path(), format!("s{}", self.schemas));
        let url = format!("postgresql://xmpp@/postgres?host={}", socket.display());
        self.run(
            "psql",
            &[&url, "--command", &format!("CREATE SCHEMA {schema}")],
        );
        format!("{url}&options=-csearch_path%3D{schema}")
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        self.control("stop");
    }
}

fn open(url: &str, cluster: &str, epochs: &[(u64, u64)]) -> Postgresql {
    let epochs: Vec<Epoch> = epochs
        .iter()
        .map(|&(id, keeps)| Epoch { id, keeps })
        .collect();
    Postgresql::new(url, None, cluster, &epochs).expect("a URL")
}

#[test]
#[ignore = "needs PostgreSQL: make test-all"]
fn passes_the_suite() {
    let mut server = Running::start();
    suite::run(&mut || Box::new(open(&server.url(), "one", &[(7, 0)])));
}

#[test]
#[ignore = "needs PostgreSQL: make test-all"]
fn serves_one_history_of_one_cluster() {
    let mut server = Running::start();
    let url = server.url();
    let rows = |after: u64, through| batch(after, (after..through).map(|it| put(1, 5, it, "text")));
    let first = open(&url, "one", &[(7, 0)]);

    // Two leaders write each record once.
    std::thread::scope(|threads| {
        for _ in 0..2 {
            threads.spawn(|| {
                (0..20)
                    .for_each(|it| assert!(first.write(&rows(it, it + 1)).expect("written") > it))
            });
        }
    });
    assert_eq!(count(&first, 1), Some(20));

    for other in [open(&url, "two", &[(8, 0)]), open(&url, "one", &[(9, 0)])] {
        let refusals = [
            other.cursor().err(),
            other.write(&rows(0, 30)).err(),
            other.read(0, 9).err(),
        ];
        assert!(
            refusals
                .iter()
                .all(|it| matches!(it, Some(Error::Foreign(id)) if id.starts_with("one"))),
            "{refusals:?}"
        );
        other.release().expect("nothing to do");
    }

    // The restart ends the store's idle connections.
    server.control("restart");
    assert_eq!(first.cursor(), Ok(20));

    // A recovered cluster knows only 15 records, and fences the former one off.
    let recovered = open(&url, "one", &[(7, 0), (10, 15)]);
    assert_eq!(
        (recovered.cursor(), count(&recovered, 1)),
        (Ok(15), Some(15))
    );
    append(&recovered, [put(2, 6, 1, "other")]);
    assert_eq!(
        (
            recovered.cursor(),
            count(&recovered, 1),
            count(&recovered, 2)
        ),
        (Ok(16), Some(15), Some(1))
    );
    assert!(matches!(first.write(&rows(16, 21)), Err(Error::Foreign(_))));

    recovered.release().expect("released");
    assert_eq!(recovered.write(&rows(16, 17)), Err(Error::Gap(0)));
    let next = open(&url, "two", &[(8, 0)]);
    append(&next, [put(2, 1, 1, "new")]);
    assert_eq!((count(&next, 1), count(&next, 2)), (Some(0), Some(1)));
}

#[test]
#[ignore = "needs PostgreSQL: make test-all"]
fn a_write_that_has_waited_for_the_upgrade_succeeds() {
    let mut server = Running::start();
    let url = server.url();
    let sql = |text: &str| server.run("psql", &[&url, "--command", text]);
    let database = open(&url, "one", &[(7, 0)]);
    append(&database, [put(1, 5, 1, "text")]);
    let until = |lock: &str| {
        format!(
            "DO $$ BEGIN FOR i IN 1..3000 LOOP EXIT WHEN EXISTS (SELECT FROM pg_locks WHERE {lock}); PERFORM pg_sleep(0.01); END LOOP; END $$"
        )
    };
    std::thread::scope(|scope| {
        let upgrade = format!(
            "{}; SELECT pg_advisory_xact_lock(1); {}",
            schema::UPGRADE,
            until("NOT granted")
        );
        scope.spawn(move || sql(&upgrade));
        sql(&until("locktype = 'advisory'"));
        assert_eq!(database.write(&batch(1, [put(1, 6, 1, "more")])), Ok(2));
    });
}

#[test]
#[ignore = "needs PostgreSQL: make test-all"]
fn a_database_is_left_alone_until_its_restore_has_ended() {
    let mut server = Running::start();
    let url = server.url();
    let (database, sql) = (open(&url, "one", &[(7, 0)]), |text| {
        server.run("psql", &[&url, "--command", text])
    });
    let cursor = || database.find(1).map(|it| it.cursor);
    assert_eq!(
        (cursor(), database.owner(), database.release()),
        (Ok(None), Ok(FREE), Ok(()))
    );
    assert_eq!(database.write(&batch(1, [])), Err(Error::Gap(0)));
    sql("CREATE TABLE xmpp_store (); DROP TABLE xmpp_store");

    append(&database, [put(1, 5, 1, "text")]);
    for (damage, repair) in [
        (
            "ALTER TABLE xmpp_rows DROP CONSTRAINT xmpp_rows_pkey",
            "ALTER TABLE xmpp_rows ADD PRIMARY KEY (number)",
        ),
        (
            "DELETE FROM xmpp_store",
            "INSERT INTO xmpp_store VALUES (true, 1, 'one', 7, 1)",
        ),
        (
            "UPDATE xmpp_store SET epoch = 0",
            "UPDATE xmpp_store SET epoch = 7",
        ),
    ] {
        sql(damage);
        let query = Query::of(suite::collection(1));
        for refusal in [
            cursor().err(),
            database.query(&query).err(),
            database.write(&batch(0, [])).err(),
        ] {
            assert!(
                refusal.is_some_and(|it| it.to_string().contains("incomplete")),
                "{damage}"
            );
        }
        sql(repair);
        assert_eq!(cursor(), Ok(Some(1)));
    }
}

#[test]
#[ignore = "needs PostgreSQL: make test-all"]
fn hosts_are_chosen_by_their_contents_and_each_failure_is_named() {
    let mut servers = [Running::start(), Running::start()];
    let urls = servers.each_mut().map(Running::url);
    let [stale, current] = urls.each_ref().map(|it| open(it, "one", &[(7, 0)]));
    let rows = |range: std::ops::Range<u64>| range.map(|it| put(1, 5, it, "text"));
    append(&stale, rows(0..2));
    append(&current, rows(0..2));
    let silent = std::net::TcpListener::bind("127.0.0.1:0").expect("a port");
    let port = silent.local_addr().expect("bound").port();
    let hosts = format!(
        "host=127.0.0.1&host={}&host={}&port={port},5432,5432",
        servers[0].directory.path().display(),
        servers[1].directory.path().display()
    );
    let both = open(
        &format!(
            "postgresql://xmpp@/postgres?{hosts}&options=-csearch_path%3Ds1&connect_timeout=2"
        ),
        "one",
        &[(7, 0)],
    );
    assert_eq!(both.find(2).map(|it| it.cursor), Ok(Some(2)));

    append(&current, rows(2..5));
    let query = Query::of(suite::collection(1));
    assert_eq!(both.query_with(&batch(5, []), &query), Err(Error::Gap(2)));
    let failures = vec![format!("127.0.0.1:{port}: no answer within 2 s")];
    assert_eq!(
        both.find(5),
        Ok(Found {
            cursor: Some(5),
            failures
        })
    );
    assert_eq!(count(&both, 1), Some(5));
}

#[test]
fn a_silent_server_ends_a_call() {
    let silent = std::net::TcpListener::bind("127.0.0.1:0").expect("a port");
    let url = format!(
        "postgresql://xmpp:hunter2@{}/chat",
        silent.local_addr().expect("bound")
    );
    let said = open(&url, "one", &[(7, 0)])
        .cursor()
        .expect_err("no answer")
        .to_string();
    assert!(
        said.contains("/chat: no answer within 5 s") && !said.contains("hunter2"),
        "{said}"
    );
}

/// The pages that a query fetches to return only the oldest row, counting repeated fetches.
fn pages_to_the_oldest_row(database: &Postgresql, query: &Query) -> u64 {
    let pages = database.reading((CALL_TIMEOUT, CALL_TIMEOUT), async |client, cursor, is_upgraded| {
        let fetched = "SELECT sum(pg_stat_get_xact_blocks_fetched(oid))::bigint AS pages FROM pg_class WHERE oid >= 16384";
        let before = unsigned(&client.query_typed_one(fetched, &[]).await?, "pages")?;
        let page = reading::query(client, query, cursor, is_upgraded).await?.expect("a page");
        assert_eq!(page.rows.iter().map(|it| it.id.time).collect::<Vec<_>>(), [0], "{query:?}");
        Ok(unsigned(&client.query_typed_one(fetched, &[]).await?, "pages")? - before)
    });
    pages.expect("read")
}

#[test]
#[ignore = "needs PostgreSQL: make test-all"]
fn an_ordinary_role_migrates_in_steps_and_old_rows_become_cheap_to_find() {
    let mut server = Running::start();
    let admin = server.url();
    let sql = |text| server.run("psql", &[&admin, "--command", text]);
    sql("CREATE ROLE chat LOGIN; ALTER SCHEMA s1 OWNER TO chat");
    let url = admin.replace("xmpp@", "chat@");
    let connect = || open(&url, "one", &[(7, 0)]);
    let database = connect();
    assert_eq!((database.index(), database.owner()), (Ok(false), Ok(FREE)));
    archives::fill(&database);
    let queries = archives::queries_for_the_oldest_row();
    assert!(pages_to_the_oldest_row(&database, &queries[0]) > 150);
    let mut steps = 0;
    while connect().index().expect("indexed") {
        pages_to_the_oldest_row(&database, &queries[steps % queries.len()]);
        steps += 1;
    }
    assert_eq!(steps, 17);
    append(
        &database,
        (archives::ROWS..archives::ROWS + 2000).map(|it| put(0, it, it, &"text ".repeat(100))),
    );
    suite::index(&database);
    for query in &queries {
        let pages = pages_to_the_oldest_row(&database, query);
        assert!(pages < 150, "{pages}: {query:?}");
    }

    // A recovery drops rows from blocks, and other records get their numbers.
    let recovered = open(&url, "one", &[(7, 0), (8, 13_000)]);
    append(&recovered, [put(0, 6600, 1 << 40, "zeppelin")]);
    let page = recovered.query(&queries[2]).expect("read").expect("a page");
    assert_eq!(page.rows.len(), 2);

    sql("ALTER TABLE xmpp_blocks DROP CONSTRAINT xmpp_blocks_pkey");
    assert!(
        recovered
            .cursor()
            .is_err_and(|it| it.to_string().contains("incomplete"))
    );
    sql("ALTER TABLE xmpp_blocks ADD PRIMARY KEY (collection, time, number)");

    append(
        &recovered,
        [0, 3].map(|it| Change::EraseAll(suite::collection(it))),
    );
    suite::purge(&recovered);
    suite::index(&recovered);
    sql(
        "DO $$ BEGIN ASSERT NOT EXISTS (SELECT FROM xmpp_blocks UNION ALL SELECT FROM xmpp_unindexed); END $$",
    );
    recovered.release().expect("released");
    sql(
        "DO $$ BEGIN ASSERT (SELECT version FROM xmpp_store) = 1 AND to_regclass('xmpp_blocks') IS NULL; END $$",
    );
}
