//! Gives ejabberd a company: all its data in PostgreSQL, and the modules for the features that our
//! chat services have.

use std::fs::File;
use std::io::{BufWriter, Write};

use anyhow::Result;
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use serde_json::{Value, json};
use xmpp_demo::site::DOMAIN;
use xmpp_tests::crowd::user;

use super::PLENTY;
use crate::company::content::Stored;
use crate::company::{
    Company, GROUP, address, full_name, room_address, room_name, room_service, room_title, team,
};
use crate::peers::postgresql::Postgresql;
use crate::population::{ITERATIONS, SALT, keys};

/// Adds to a configuration that already has the database.
pub(super) fn configure(all: &mut Value) {
    all["auth_method"] = "sql".into();
    all["default_db"] = "sql".into();
    // By default, each cache has 1000 entries, and a larger company causes needless queries.
    all["cache_size"] = PLENTY.into();
    let modules = &mut all["modules"];
    let usual = "avatar blocking caps carboncopy client_state last offline privacy private push roster shared_roster vcard vcard_xupdate";
    for name in usual.split(' ') {
        modules[format!("mod_{name}")] = json!({});
    }
    modules["mod_pubsub"] = json!({ "plugins": ["flat", "pep"] });
}

/// Writes the rows that ejabberd would have written.
pub(super) fn load(database: &Postgresql, company: &Company) -> Result<()> {
    let dir = tempfile::tempdir()?;
    let mut tables = Vec::new();
    for (number, columns) in TABLES.iter().enumerate() {
        let mut file = BufWriter::new(File::create(dir.path().join(number.to_string()))?);
        writeln!(file, "COPY {columns} FROM STDIN;")?;
        tables.push(file);
    }
    write_rows(company, &mut tables)?;
    for (number, mut file) in tables.into_iter().enumerate() {
        writeln!(file, "\\.")?;
        file.flush()?;
        database.execute(File::open(dir.path().join(number.to_string()))?)?;
    }
    // The deferred work of loading must not fall into the measurement.
    let finish = dir.path().join("finish");
    std::fs::write(
        &finish,
        "SELECT setval('pubsub_node_nodeid_seq', max(nodeid)) FROM pubsub_node; VACUUM FREEZE ANALYZE; CHECKPOINT;",
    )?;
    database.execute(File::open(finish)?)
}

/// No value contains a tab, a newline or a backslash, so none needs escaping.
fn write_rows(company: &Company, tables: &mut [impl Write]) -> Result<()> {
    let [
        users,
        vcards,
        contacts,
        teams,
        groups,
        members,
        nodes,
        options,
        states,
        items,
        offline,
        archive,
        rooms,
    ] = tables
    else {
        unreachable!("each of the tables has a file");
    };
    let [stored_key, server_key] = keys().map(|key| BASE64_STANDARD.encode(key));
    let (salt, mut id) = (BASE64_STANDARD.encode(SALT), 0);
    writeln!(
        groups,
        "{GROUP}\t[{{label,<<{GROUP:?}>>}},{{displayed_groups,[<<{GROUP:?}>>]}}]"
    )?;
    for person in 0..company.people {
        let (name, jid) = (user(person), address(person));
        writeln!(
            users,
            "{name}\tsha256:{stored_key}\t{server_key}\t{salt}\t{ITERATIONS}"
        )?;
        if person < company.group {
            writeln!(members, "{jid}\t{GROUP}")?;
            // The shared roster takes its names from vCards.
            writeln!(
                vcards,
                "{name}\t<vCard xmlns='vcard-temp'><FN>{}</FN></vCard>",
                full_name(person)
            )?;
        }
        for other in company.contacts(person) {
            let contact = address(other);
            writeln!(
                contacts,
                "{name}\t{contact}\t{}\tB\tN\t\tN\t\titem",
                full_name(other)
            )?;
            writeln!(teams, "{name}\t{contact}\t{}", team(other))?;
        }
        for node in company.nodes(person) {
            id += 1;
            writeln!(nodes, "{jid}\t{}\tpep\t{id}", node.name)?;
            writeln!(states, "{id}\t{jid}\to")?;
            for (option, value) in node.options() {
                writeln!(options, "{id}\t{option}\t{value}")?;
            }
            for (number, (item, payload)) in node.items.iter().enumerate() {
                let time = format!("001600:{number:06}:000000");
                writeln!(
                    items,
                    "{id}\t{item}\t{jid}/phone\t{time}\t{time}\t{payload}"
                )?;
            }
        }
        for message in company.offline(person) {
            writeln!(offline, "{name}\t{}", message.stanza)?;
        }
        for message in company.archive(person) {
            write_message(archive, &name, &message, "chat\t")?;
        }
    }
    for (room, members) in company.members.iter().enumerate() {
        let affiliation = |(number, person): (usize, &usize)| {
            let (name, kind) = (user(*person), if number == 0 { "owner" } else { "member" });
            format!("{{{{<<{name:?}>>,<<{DOMAIN:?}>>,<<>>}},{{{kind},<<>>}}}}")
        };
        let affiliations: Vec<_> = members.iter().enumerate().map(affiliation).collect();
        writeln!(
            rooms,
            "{}\t{}\t[{{title,<<{:?}>>}},{{persistent,true}},{{members_only,true}},{{anonymous,false}},{{mam,true}},\
             {{max_users,1000}},{{affiliations,[{}]}}]",
            room_name(room),
            room_service(),
            room_title(room),
            affiliations.join(","),
        )?;
        for message in company.room_archive(room) {
            let kind = format!("groupchat\t{}", user(message.sender));
            write_message(archive, &room_address(room), &message, &kind)?;
        }
    }
    Ok(())
}

fn write_message(
    archive: &mut impl Write,
    owner: &str,
    message: &Stored,
    kind_and_nick: &str,
) -> Result<()> {
    let Stored { time, stanza, .. } = message;
    let body = stanza
        .split_once("<body>")
        .and_then(|it| it.1.split_once("</body>"));
    let (peer, body) = (address(message.sender), body.unwrap_or_default().0);
    Ok(writeln!(
        archive,
        "{owner}\t{time}000000\t{peer}/phone\t{peer}\t{stanza}\t{body}\t{kind_and_nick}"
    )?)
}

/// In the order in which their foreign keys allow loading them.
const TABLES: [&str; 13] = [
    "users (username, password, serverkey, salt, iterationcount)",
    "vcard (username, vcard)",
    "rosterusers (username, jid, nick, subscription, ask, askmessage, server, subscribe, type)",
    "rostergroups (username, jid, grp)",
    "sr_group (name, opts)",
    "sr_user (jid, grp)",
    "pubsub_node (host, node, plugin, nodeid)",
    "pubsub_node_option (nodeid, name, val)",
    "pubsub_state (nodeid, jid, affiliation)",
    "pubsub_item (nodeid, itemid, publisher, creation, modification, payload)",
    "spool (username, xml)",
    "archive (username, timestamp, peer, bare_peer, xml, txt, kind, nick)",
    "muc_room (name, host, opts)",
];
