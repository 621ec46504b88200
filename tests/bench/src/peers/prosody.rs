//! Configures Prosody.

mod company;

use std::fmt::Write as _;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context as _, Result, ensure};
use data_encoding::HEXLOWER;
use xmpp_demo::site::DOMAIN;
use xmpp_tests::crowd::{PASSWORD, user};

use super::{Link, Site};
use crate::population::{ITERATIONS, Population, SALT, keys};

/// Writes configuration and users, and returns the command that runs the server.
pub(super) fn command(site: &Site<'_>) -> Result<Command> {
    let Site {
        dir,
        ports,
        certificate,
        key,
        bridges,
        ca,
        domain,
        ..
    } = site;
    let [tls, plain, client] = [ports.tls, ports.plain, ports.client].map(|address| address.port());
    let (modules, storage) = match (site.company, site.archives) {
        (Some(_), _) => (company::MODULES, [ARCHIVE, company::SETTINGS].concat()),
        (None, true) => (
            r#", "mam""#,
            format!("{ARCHIVE}\nstorage = {{ archive = \"sql\" }}"),
        ),
        (None, false) => ("", String::new()),
    };
    if !storage.is_empty() {
        // Without the driver, Prosody starts, and leaves requests unanswered.
        lua(dir, "require('DBI'); require('dbd.sqlite3')")
            .context("Prosody cannot use SQLite; install lua-dbi-sqlite3")?;
    }
    let (offline, room_modules) = match site.company {
        Some(_) => ("", r#"modules_enabled = { "muc_mam" }"#),
        None => (r#", "offline""#, ""),
    };
    let roster = match site.population.contacts {
        0 => "",
        _ => r#", "roster""#,
    };
    let (s2s, no_s2s, s2s_settings) = match site.link {
        Some(link) => (r#", "tls", "fixed_address""#, "", federation(dir, link)?),
        None => ("", r#", "s2s", "s2s_auth_certs""#, String::new()),
    };
    let mut text = format!(
        r#"run_as_root = true
data_path = {dir:?}
certificates = {dir:?}
log = {{ warn = "*console" }}
interfaces = {{ "127.0.0.1" }}
local_interfaces = {{ "127.0.0.1" }}
-- The other servers do not delay small packets either.
network_settings = {{ nagle = false }}
-- By default Prosody saves memory, and spends more than half of its time on collecting garbage.
gc = {{ mode = "incremental", threshold = 200, speed = 200 }}
c2s_ports = {{}}
c2s_direct_tls_ports = {{ {client} }}
component_ports = {{ {plain} }}
-- Components get TLS only on a port of net_multiplex.
ssl_ports = {{ {tls} }}
ssl = {{ certificate = {certificate:?}, key = {key:?}, cafile = {ca:?} }}
modules_enabled = {{ "disco", "ping", "saslauth", "smacks", "net_multiplex"{modules}{roster}{s2s} }}
modules_disabled = {{ "dialback"{no_s2s}{offline} }}
authentication = "internal_hashed"
password_hash = "SHA-256"
{storage}
{s2s_settings}
VirtualHost "{domain}"
Component "conference.{DOMAIN}" "muc"
-- Rooms beyond this number would be swapped to disk.
muc_room_cache_size = 10000
{room_modules}
"#
    );
    if site.population.has_pubsub {
        let creator = user(0);
        writeln!(
            text,
            "Component \"pubsub.{DOMAIN}\" \"pubsub\"\nadmins = {{ \"{creator}@{DOMAIN}\" }}"
        )?;
    }
    for bridge in *bridges {
        writeln!(
            text,
            "Component \"{bridge}.{DOMAIN}\"\ncomponent_secret = {PASSWORD:?}"
        )?;
    }
    let config = dir.join("prosody.cfg.lua");
    fs::write(&config, text)?;

    populate(&folder(dir, domain), site.population)?;
    if let Some(company) = site.company {
        company::load(dir, company)?;
    }
    let mut command = Command::new("prosody");
    command.arg("-F").arg("--config").arg(config);
    Ok(command)
}

/// Writes a module that replaces DNS with the address of the other server, and returns the settings
/// for federation. They end with a host for the name that clients indicate in TLS.
fn federation(dir: &Path, link: &Link<'_>) -> Result<String> {
    let Link {
        port,
        remote,
        remote_port,
        ..
    } = link;
    let module = format!(
        r#"local manual = require "net.resolvers.manual"
require("net.resolvers.service").new = function(host, service, _, extra)
    local is_known = host == "{remote}" and service == "xmpp-server"
    return manual.new(is_known and {{ {{ "tcp4", "127.0.0.1", {remote_port}, extra }} }} or {{}})
end"#
    );
    fs::write(dir.join("mod_fixed_address.lua"), module)?;
    Ok(format!(
        "plugin_paths = {{ {dir:?} }}\ns2s_ports = {{ {port} }}\ns2s_secure_auth = true\nVirtualHost \"{DOMAIN}\""
    ))
}

/// Writes the files of accounts and rosters into the folder of the host.
fn populate(host: &Path, population: Population) -> Result<()> {
    let ([stored, server], salt) = (
        keys().map(|key| HEXLOWER.encode(&key)),
        str::from_utf8(SALT)?,
    );
    let account = format!(
        "return {{ stored_key = {stored:?}, server_key = {server:?}, salt = {salt:?}, iteration_count = {ITERATIONS} }}"
    );
    let (accounts, rosters) = (host.join("accounts"), host.join("roster"));
    fs::create_dir_all(&accounts)?;
    fs::create_dir_all(&rosters)?;
    for number in 0..population.users {
        let file = user(number) + ".dat";
        fs::write(accounts.join(&file), &account)?;
        let item = |contact| {
            format!(
                r#"["{}@{DOMAIN}"] = {{ subscription = "both", groups = {{}} }};"#,
                user(contact)
            )
        };
        let items: String = population.contacts_of(number).map(item).collect();
        if !items.is_empty() {
            fs::write(rosters.join(file), roster_file(&items))?;
        }
    }
    Ok(())
}

fn folder(dir: &Path, host: &str) -> PathBuf {
    dir.join(host.replace('.', "%2e"))
}

fn roster_file(items: &str) -> String {
    format!("return {{ [false] = {{ version = 1, pending = {{}} }}; {items} }}")
}

/// Prosody commits twice for each message. With SQLite's default journal, each commit creates a
/// file, syncs four times and deletes the file. With a write-ahead log it syncs once, and is as
/// durable. Prosody 0.12 has no setting for that, but the database remembers it.
pub(super) fn use_write_ahead_log(dir: &Path) -> Result<()> {
    let script = "local db = assert(require('DBI').Connect('SQLite3', 'prosody.sqlite')); db:autocommit(true); \
        local set = assert(db:prepare('PRAGMA journal_mode = WAL')); assert(set:execute()); assert(set:fetch()[1] == 'wal')";
    lua(dir, script).context("the archive of Prosody")
}

fn lua(dir: &Path, script: &str) -> Result<()> {
    let ran = Command::new("lua5.4")
        .args(["-e", script])
        .current_dir(dir)
        .output();
    let ran = ran.context("lua5.4 is not installed")?;
    let said = String::from_utf8_lossy(&ran.stderr);
    ensure!(ran.status.success(), "{said}");
    Ok(())
}

/// The archive is in SQLite, and nothing leaves it.
const ARCHIVE: &str = r#"sql = { driver = "SQLite3", database = "prosody.sqlite" }
default_archive_policy = true
archive_expires_after = "never"
storage_archive_item_limit = 10000000"#;
