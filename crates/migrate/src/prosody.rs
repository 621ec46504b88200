//! Reads the data folder of Prosody's storage `internal`: `HOST/STORE/USER.dat` for a value, and
//! `.list` for a list of stanzas.
//!
//! A damaged file, or a damaged item of a list, is skipped and reported. No link that leaves the
//! folder is followed.

mod groups;
mod nodes;
mod rooms;
mod stanza;

use std::path::{Path, PathBuf};

use data_encoding::HEXLOWER_PERMISSIVE;
use percent_encoding::percent_decode;
use xmpp_node_api::admin::transfer::{Contact, PepItem, RecordData, UserData};

pub(crate) use self::groups::{begins as begins_groups, read as read_groups};
use self::stanza::element;
use crate::input::{Input, resolve_within};
use crate::lua::{self, Value};
use crate::piece::{self, Collector, Piece, domain_of};
use crate::xml::CLIENT;
use crate::{Error, Remark, pubsub};

const FILES: &str = "files";
/// Precedes the name of a node in that of the store of its items.
const PUBSUB: &str = "pubsub_";

/// Stores by which a host is recognised.
const USUAL: [&str; 8] = [
    "pubsub_nodes",
    "accounts",
    "roster",
    "private",
    "pep",
    "archive",
    "config",
    "muc_log",
];
/// Stores that only Prosody needs.
const BOOKKEEPING: [&str; 8] = [
    "account_details",
    "archive_cleanup",
    "archive2_cleanup",
    "cron",
    "muc_log_cleanup",
    "persistent",
    "smacks_h",
    "state",
];

pub(crate) fn is_data_folder(folder: &Path) -> bool {
    let mut hosts = folder.read_dir().into_iter().flatten().flatten();
    hosts.any(|host| is_host(&host.path()))
}

fn is_host(folder: &Path) -> bool {
    USUAL.iter().any(|store| has_values(&folder.join(store)))
}

fn has_values(store: &Path) -> bool {
    let mut files = store.read_dir().into_iter().flatten().flatten();
    files.any(|it| {
        it.path()
            .extension()
            .is_some_and(|it| it == "dat" || it == "list")
    })
}

pub(crate) fn read(root: &Path, out: &mut Collector) -> Result<(), Error> {
    each(root, &mut |path, host| {
        // Modules have folders here too. Their names have an `_`, which few domains have.
        let is_other = host.contains(['_', '+']) || host.starts_with('.') || is_stray(root, &path);
        // Prosody encodes the dots in the name of a host. Such a link may be broken because a disk
        // is not mounted.
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        let is_missing = name.contains("%2e") && !path.exists();
        if is_missing || path.is_dir() && (!is_other || is_host(&path)) {
            return read_host(root, &path, host, out);
        }
        match host {
            "http_upload" => out.leave_out(Remark::Upload, ""),
            _ if host.ends_with(".sqlite") => out.remarks.left_out.add(Remark::ProsodySql, host),
            _ => out.note(Remark::FileOutsideHosts, host),
        }
        Ok(())
    })
}

/// A whole host or store is too much to skip, so a link to one is an error if it is broken or
/// leaves the folder.
fn read_host(root: &Path, folder: &Path, host: &str, out: &mut Collector) -> Result<(), Error> {
    if !out.wants(host) {
        return Ok(());
    }
    resolve_within(root, folder)?;
    each(folder, &mut |path, store| {
        let is_store = match is_stray(root, &path) {
            true => USUAL.contains(&store) || store == "blocklist" || has_values(&path),
            false => path.is_dir(),
        };
        // The items of a service belong to no user, so they are beside the stores.
        if let Some((items, ending)) = store.rsplit_once('.')
            && items.starts_with(PUBSUB)
            && !is_store
        {
            return read_file(root, &path, (host, items, &format!(".{ending}")), out);
        }
        if !is_store {
            unknown_store(store.rsplit_once('.').map_or(store, |it| it.0), host, out);
            return Ok(());
        }
        resolve_within(root, &path)?;
        each(&path, &mut |path, file| {
            read_file(root, &path, (host, store, file), out)
        })
    })
}

/// Whether this is a link that is broken or leaves the data folder.
fn is_stray(root: &Path, path: &Path) -> bool {
    path.is_symlink() && resolve_within(root, path).is_err()
}

/// Calls `visit` with the path and the decoded name of each entry of a folder.
fn each(
    folder: &Path,
    visit: &mut dyn FnMut(PathBuf, &str) -> Result<(), Error>,
) -> Result<(), Error> {
    let failed = |error: std::io::Error| Error::from(error).at(folder.display());
    for entry in folder.read_dir().map_err(failed)? {
        let entry = entry.map_err(failed)?;
        let name = entry.file_name();
        visit(
            entry.path(),
            &percent_decode(name.as_encoded_bytes()).decode_utf8_lossy(),
        )?;
    }
    Ok(())
}

fn unknown_store(store: &str, owner: &str, out: &mut Collector) {
    let what = match store {
        _ if BOOKKEEPING.contains(&store) => {
            return out.note(Remark::InternalStore(store), "");
        }
        "uploads" | "upload_stats" | "http_file_share" | "http_upload" => Remark::Upload,
        "cloud_notify" => Remark::PushRegistration,
        "lastlog" | "lastlog2" | "account_activity" => Remark::LastActivity,
        _ => Remark::UnsupportedStore(store),
    };
    out.leave_out(what, owner);
}

fn read_file(
    root: &Path,
    path: &Path,
    (host, store, file): (&str, &str, &str),
    out: &mut Collector,
) -> Result<(), Error> {
    let (name, ending) = file.rsplit_once('.').unwrap_or((file, ""));
    let owner = &format!("{name}@{host}");
    if matches!(store, "config" | "muc_log") {
        out.has_rooms(host);
    }
    let place = path.strip_prefix(root).unwrap_or(path).to_string_lossy();
    let open = |read: &mut dyn FnMut(&mut Input) -> Result<(), Error>| match is_stray(root, path) {
        true => Err(Error::from(
            "the symbolic link is broken or points outside the directory",
        )),
        false => Input::with(path, read),
    };
    let read = match (store, ending) {
        ("accounts", "dat") => account,
        ("roster", "dat") => roster,
        ("blocklist", "dat") => blocklist,
        ("private", "dat") => private,
        ("vcard" | "vcard_muc", "dat") => vcard,
        ("pep", "dat") => nodes::read,
        ("archive_prefs" | "archive2_prefs", "dat") => preferences,
        ("config", "dat") => rooms::read,
        (_, "list")
            if ["archive", "archive2", "muc_log", "offline"].contains(&store)
                || store.starts_with("pep_") =>
        {
            let read = open(&mut |input| list(input, (owner, &place), store, out));
            return out.skip(FILES, (owner, &place), read);
        }
        ("pubsub_nodes", "dat") => {
            let read = open(&mut |input| nodes::read_one(host, name, &lua::returned(input)?, out));
            return out.skip(FILES, (host, &place), read);
        }
        (_, "list") if store.starts_with(PUBSUB) && name.is_empty() => {
            let read = open(&mut |input| list(input, (host, &place), store, out));
            return out.skip(FILES, (host, &place), read);
        }
        ("cloud_notify", "dat") => {
            out.leave_out(Remark::PushRegistration, owner);
            let read = open(&mut |input| push(owner, &lua::returned(input)?, out));
            return out.skip(FILES, (owner, &place), read);
        }
        (_, "lidx" | "dat~" | "list~" | "lidx~") => {
            out.note(Remark::ProsodyIndex, "");
            return Ok(());
        }
        _ => {
            unknown_store(
                store,
                if matches!(ending, "dat" | "list") {
                    owner
                } else {
                    host
                },
                out,
            );
            return Ok(());
        }
    };
    let read = open(&mut |input| read(owner, &lua::returned(input)?, out));
    match store {
        // The user exists, and the administrator can set a password.
        "accounts" if read.is_err() => out.add(owner, Piece::user(UserData::default()))?,
        "pep" if read.is_err() => out.restrict_nodes(owner),
        _ => {}
    }
    out.skip_state(FILES, (owner, &place), read)
}

/// Reads a file `.list`. Prosody appends to it after a crash, so whole items may follow a truncated
/// one.
fn list(
    input: &mut Input,
    (owner, place): (&str, &str),
    store: &str,
    out: &mut Collector,
) -> Result<(), Error> {
    loop {
        let read = match lua::item(input) {
            Ok(None) => return Ok(()),
            Ok(Some(item)) => list_item(owner, store, &item, out),
            Err(error) => lua::skip_item(input).and(Err(error)),
        };
        match store.starts_with("pep_") {
            true => out.skip_state("PEP items", (owner, place), read)?,
            false if store.starts_with(PUBSUB) => out.skip("pubsub items", (owner, place), read)?,
            false => out.skip("messages", (owner, place), read)?,
        }
    }
}

fn push(owner: &str, registrations: &Value, out: &mut Collector) -> Result<(), Error> {
    for (_, registration) in registrations.entries() {
        out.push_service(owner, registration.get("jid").text()?);
    }
    Ok(())
}

fn account(owner: &str, account: &Value, out: &mut Collector) -> Result<(), Error> {
    out.add(
        owner,
        Piece::user(UserData {
            disabled: account.get("disabled").is_true(),
            ..UserData::default()
        }),
    )?;
    if !account.get("stored_key").is_true() {
        return out.password(owner, account.get("password").text()?);
    }
    let key = |name| {
        let digits = account.get(name).text().ok()?;
        HEXLOWER_PERMISSIVE.decode(digits.as_bytes()).ok()
    };
    let keys = || {
        Some([
            account.get("salt").bytes().to_vec(),
            key("stored_key")?,
            key("server_key")?,
        ])
    };
    out.keys(
        owner,
        keys(),
        account.get("iteration_count").number().map(|it| it as u64),
    )
}

fn roster(owner: &str, roster: &Value, out: &mut Collector) -> Result<(), Error> {
    let mut contacts = Vec::new();
    for (jid, item) in roster.fields()?.into_iter().filter(|it| it.0 != "pending") {
        contacts.push(Contact {
            groups: item
                .get("groups")
                .entries()
                .iter()
                .map(|it| it.0.lossy())
                .collect(),
            pending_out: item.get("ask").is_true(),
            approved: item.get("approved").is_true(),
            ..piece::contact(
                jid,
                &item.get("name").lossy(),
                item.get("subscription").text()?,
            )
        });
    }
    // Releases before 0.10 have the requests among the contacts.
    for (jid, presence) in [
        roster.extra().get("pending").fields()?,
        roster.get("pending").fields()?,
    ]
    .concat()
    {
        // Without its text, a request is still shown.
        contacts.push(piece::request(jid, element(presence, CLIENT).ok()));
    }
    out.data(owner, RecordData::Contacts(contacts))
}

fn blocklist(owner: &str, list: &Value, out: &mut Collector) -> Result<(), Error> {
    out.data(
        owner,
        RecordData::Blocked(list.fields()?.iter().map(|it| it.0.to_owned()).collect()),
    )
}

fn private(owner: &str, all: &Value, out: &mut Collector) -> Result<(), Error> {
    let mut fields = all.fields()?;
    fields.sort_by_key(|it| it.0);
    fields.into_iter().try_for_each(|(_, stored)| {
        let read =
            element(stored, CLIENT).and_then(|it| out.data(owner, RecordData::Private(it.xml())));
        out.skip_state("private XML elements", (owner, owner), read)
    })
}

fn vcard(owner: &str, card: &Value, out: &mut Collector) -> Result<(), Error> {
    out.data(owner, RecordData::Vcard(element(card, "vcard-temp")?.xml()))
}

fn preferences(owner: &str, prefs: &Value, out: &mut Collector) -> Result<(), Error> {
    let fields = prefs.fields()?;
    let with = |wanted| {
        fields
            .iter()
            .filter(|it| it.1.is_true() == wanted)
            .map(|it| it.0.to_owned())
            .collect::<Vec<_>>()
    };
    let default = match prefs.extra() {
        Value::Bool(false) => "never",
        Value::Bytes(_) => "roster",
        _ => "always",
    };
    out.add(
        owner,
        Piece::preferences(default, &with(true), &with(false)),
    )
}

fn list_item(owner: &str, store: &str, item: &Value, out: &mut Collector) -> Result<(), Error> {
    let mut stanza = element(item, CLIENT)?;
    let stamp = || stanza.attribute("stamp").and_then(piece::micros);
    let time = item
        .get("when")
        .number()
        .map(|it| (it * 1e6).round() as u64)
        .or_else(stamp)
        .unwrap_or_default();
    stanza
        .attributes
        .retain(|it| it.0 != "stamp" && it.0 != "stamp_legacy");
    let id = item.get("key").text()?.to_owned();
    if let Some(node) = store.strip_prefix(PUBSUB) {
        let publisher = item.get("with").lossy();
        let item = PepItem::new(id, stanza.xml());
        return out.add(owner, pubsub::item(node, item, &publisher, Some(time)));
    }

    match store.strip_prefix("pep_") {
        Some(node) => out.add(owner, Piece::item(node, id, stanza.xml())),
        None if stanza.name != "message" => {
            out.leave_out(Remark::NotAMessage, owner);
            Ok(())
        }
        None if store == "offline" => {
            out.add(owner, Piece::waiting(stanza, domain_of(owner), time))
        }
        None => out.add_at(owner, time, Piece::Archived(id, stanza.xml())),
    }
}
