//! Gives Prosody a company, and the modules for the features that our chat services have.
//!
//! Messages and PEP items are in SQLite with a write-ahead log. All else is in Lua files, which
//! Prosody reads faster than JSON in a table.

use std::fmt::Write as _;
use std::fs;
use std::path::Path;

use anyhow::Result;
use rusqlite::{Connection, params};
use xmpp_demo::site::DOMAIN;
use xmpp_tests::crowd::user;

use super::{folder, roster_file};
use crate::company::content::Stored;
use crate::company::{
    Company, GROUP, address, full_name, room_address, room_name, room_service, room_title, team,
};

/// Writes everything but the accounts.
pub(super) fn load(dir: &Path, company: &Company) -> Result<()> {
    let mut group = format!("[{GROUP}]\n");
    for person in 0..company.group {
        writeln!(group, "{}={}", address(person), full_name(person))?;
    }
    fs::write(dir.join("groups.txt"), group)?;

    let mut database = Connection::open(dir.join("prosody.sqlite"))?;
    database.execute_batch(TABLE)?;
    let rows = database.transaction()?;
    write_people(&folder(dir, DOMAIN), &rows, company)?;
    write_rooms(&folder(dir, &room_service()), &rows, company)?;
    rows.execute_batch(INDEXES)?;
    rows.commit()?;
    Ok(database.pragma_update(None, "journal_mode", "WAL")?)
}

fn write_people(host: &Path, rows: &Connection, company: &Company) -> Result<()> {
    fs::create_dir_all(host.join("pep"))?;
    let mut insert = rows.prepare(INSERT)?;
    for person in 0..company.people {
        let (name, jid) = (user(person), address(person));
        let item = |other| {
            let (jid, name, team) = (address(other), full_name(other), team(other));
            format!(
                r#"[{jid:?}] = {{ name = {name:?}, subscription = "both", groups = {{ [{team:?}] = true }} }};"#
            )
        };
        let items: String = company.contacts(person).into_iter().map(item).collect();
        fs::write(host.join(format!("roster/{name}.dat")), roster_file(&items))?;

        let mut nodes = String::new();
        for node in company.nodes(person) {
            let config: String = node
                .options()
                .iter()
                .map(|(key, value)| format!("{key} = {value:?};"))
                .collect();
            write!(
                nodes,
                "[{0:?}] = {{ name = {0:?}, config = {{ {config} }}, subscribers = {{}}, affiliations = {{}} }};",
                node.name
            )?;
            let store = format!("pep_{}", node.name);
            for (id, payload) in node.items {
                insert.execute(params![
                    DOMAIN,
                    name,
                    store,
                    id,
                    1_600_000_000,
                    jid,
                    payload
                ])?;
            }
        }
        fs::write(
            host.join(format!("pep/{name}.dat")),
            format!("return {{ {nodes} }}"),
        )?;

        for (store, messages) in [
            ("offline", company.offline(person)),
            ("archive", company.archive(person)),
        ] {
            for Stored {
                id,
                time,
                sender,
                stanza,
            } in messages
            {
                insert.execute(params![
                    DOMAIN,
                    name,
                    store,
                    id,
                    i64::try_from(time)?,
                    address(sender),
                    stanza
                ])?;
            }
        }
    }
    Ok(())
}

fn write_rooms(host: &Path, rows: &Connection, company: &Company) -> Result<()> {
    fs::create_dir_all(host.join("config"))?;
    let (mut insert, mut persistent) = (rows.prepare(INSERT)?, String::new());
    for (room, members) in company.members.iter().enumerate() {
        let (name, jid, title) = (room_name(room), room_address(room), room_title(room));
        write!(persistent, "[{jid:?}] = true;")?;
        let mut text = format!(
            r#"return {{ _jid = {jid:?}; _data = {{ name = {title:?}, persistent = true, members_only = true, whois = "anyone", occupant_id_salt = {name:?} }};"#
        );
        for (number, person) in members.iter().enumerate() {
            let kind = if number == 0 { "owner" } else { "member" };
            write!(text, "[{:?}] = {kind:?};", address(*person))?;
        }
        fs::write(host.join(format!("config/{name}.dat")), text + "}")?;
        for Stored {
            id, time, stanza, ..
        } in company.room_archive(room)
        {
            let time = i64::try_from(time)?;
            insert.execute(params![
                room_service(),
                name,
                "muc_log",
                id,
                time,
                "message<groupchat",
                stanza
            ])?;
        }
    }
    Ok(fs::write(
        host.join("persistent.dat"),
        format!("return {{ {persistent} }}"),
    )?)
}

pub(super) const MODULES: &str = r#", "blocklist", "bookmarks", "carbons", "csi_simple", "groups", "lastactivity", "mam", "pep",
    "private", "roster", "vcard_legacy""#;

/// The caches hold the whole company, and no login looks for data in older formats.
pub(super) const SETTINGS: &str = r#"
storage = { archive = "sql", muc_log = "sql", offline = "sql", pep_data = "sql" }
muc_log_expires_after = "never"
groups_file = "groups.txt"
pep_service_cache_size = 1000000
pep_info_cache_size = 1000000
storage_archive_item_limit_cache_size = 1000000
smacks_max_queue_size = 10000
upgrade_legacy_bookmarks = false
upgrade_legacy_vcards = false"#;

const TABLE: &str = r#"CREATE TABLE prosodyarchive (sort_id INTEGER PRIMARY KEY AUTOINCREMENT, host TEXT NOT NULL, user TEXT NOT NULL,
    store TEXT NOT NULL, key TEXT NOT NULL, "when" INTEGER NOT NULL, "with" TEXT NOT NULL, type TEXT NOT NULL, value TEXT NOT NULL)"#;
const INDEXES: &str = r#"CREATE UNIQUE INDEX prosodyarchive_index ON prosodyarchive (host, user, store, key);
    CREATE INDEX prosodyarchive_with_when ON prosodyarchive (host, user, store, "with", "when");
    CREATE INDEX prosodyarchive_when ON prosodyarchive (host, user, store, "when");
    CREATE INDEX prosodyarchive_sort ON prosodyarchive (host, user, store, sort_id)"#;
const INSERT: &str = r#"INSERT INTO prosodyarchive (host, user, store, key, "when", "with", type, value) VALUES (?, ?, ?, ?, ?, ?, 'xml', ?)"#;
