//! Configures Prosody.

use std::fmt::Write as _;
use std::fs;
use std::process::Command;

use anyhow::Result;
use xmpp_demo::site::DOMAIN;

use super::Site;
use crate::crowd::PASSWORD;
use crate::server::{USERS, user};

/// Writes configuration and users, and returns the command that runs the server.
pub(super) fn command(site: &Site<'_>) -> Result<Command> {
    let Site {
        dir,
        ports,
        certificate,
        key,
        bridges,
        ..
    } = site;
    let [tls, plain, client] = [ports.tls, ports.plain, ports.client].map(|address| address.port());
    let (mam, storage) = match site.archives {
        true => (r#", "mam""#, ARCHIVE),
        false => ("", ""),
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
ssl = {{ certificate = {certificate:?}, key = {key:?} }}
modules_enabled = {{ "disco", "ping", "saslauth", "smacks", "net_multiplex"{mam} }}
modules_disabled = {{ "s2s", "s2s_auth_certs", "offline" }}
authentication = "internal_hashed"
password_hash = "SHA-256"
{storage}
VirtualHost "{DOMAIN}"
Component "conference.{DOMAIN}" "muc"
-- Rooms beyond this number would be swapped to disk.
muc_room_cache_size = 10000
"#
    );
    for bridge in *bridges {
        writeln!(
            text,
            "Component \"{bridge}.{DOMAIN}\"\ncomponent_secret = {PASSWORD:?}"
        )?;
    }
    let config = dir.join("prosody.cfg.lua");
    fs::write(&config, text)?;

    // Prosody replaces a password by its keys at the first login.
    let accounts = dir.join(DOMAIN.replace('.', "%2e")).join("accounts");
    fs::create_dir_all(&accounts)?;
    for name in (0..USERS).map(user) {
        fs::write(
            accounts.join(name + ".dat"),
            format!("return {{ password = {PASSWORD:?} }}"),
        )?;
    }
    let mut command = Command::new("prosody");
    command.arg("-F").arg("--config").arg(config);
    Ok(command)
}

/// Only the archive is in SQLite, and nothing leaves it.
const ARCHIVE: &str = r#"storage = { archive = "sql" }
sql = { driver = "SQLite3", database = "prosody.sqlite" }
default_archive_policy = true
archive_expires_after = "never"
storage_archive_item_limit = 10000000"#;
