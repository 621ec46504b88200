//! Configures ejabberd. The nodes of its cluster find one another by their addresses, without the
//! daemon `epmd`, and talk to each other without TLS.

mod company;

use std::fs;
use std::net::Ipv4Addr;
use std::path::PathBuf;
use std::process::Command;

use anyhow::{Context as _, Result};
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use serde_json::{Map, Value, json};
use xmpp_demo::site::DOMAIN;
use xmpp_tests::crowd::PASSWORD;

use super::{Link, Site, postgresql};
use crate::population::{ITERATIONS, Population, SALT, keys};

/// Writes the configuration, and returns the command that runs a node. The nodes of a cluster talk
/// to each other at the port `distribution`.
pub(super) fn command(site: &Site<'_>, distribution: Option<u16>) -> Result<Command> {
    let (dir, address) = (site.dir, site.ports.tls.ip());
    let config = dir.join("ejabberd.yml");
    fs::write(&config, format!("{:#}", configuration(site)?))?;

    let mut command = Command::new("erl");
    command.args([
        "-noinput",
        "-mnesia",
        "dir",
        &format!("{:?}", dir.join("mnesia")),
    ]);
    if let Some(port) = distribution {
        let interface = format!("{{{address}}}").replace('.', ",");
        command
            .args(["-name", &format!("ejabberd@{address}")])
            .args(["-start_epmd", "false", "-erl_epmd_port", &port.to_string()])
            .args(["-kernel", "inet_dist_use_interface", &interface]);
    }
    if let Some((company, database)) = site.company.zip(site.database) {
        company::load(database, company)?;
    }
    if site.company.is_some() || site.link.is_some() || site.has_api || site.population.has_pubsub {
        // Busy waiting would count as CPU time, and take the cores from PostgreSQL.
        command.args(["+sbwt", "none", "+sbwtdcpu", "none", "+sbwtdio", "none"]);
    }
    let prepare = match address == Ipv4Addr::LOCALHOST {
        true if site.company.is_some() => "ok".to_owned(),
        true => populate(site.domain, site.population),
        false => "ok = ejabberd_cluster:join('ejabberd@127.0.0.1')".to_owned(),
    };
    command
        .arg("-eval")
        .arg(format!("{{ok, _}} = application:ensure_all_started(ejabberd), (fun() -> {prepare}, ok end)(), io:put_chars({READY:?})."))
        .env("EJABBERD_CONFIG_PATH", config)
        .env("EJABBERD_LOG_PATH", dir.join("ejabberd.log"))
        .env("SPOOL_DIR", dir)
        // The first node writes a random cookie here, by which all nodes trust each other.
        .env("HOME", dir.join(".."))
        .env("ERL_LIBS", library().context("ejabberd is not installed")?)
        .env("ERL_CRASH_DUMP", "/dev/null");
    Ok(command)
}

/// Expressions of Erlang that write users and rosters into the tables of Mnesia. Rosters are held
/// in memory, as ours are; by default each is read from a file.
fn populate(domain: &str, population: Population) -> String {
    let [stored, server] = keys().map(|key| BASE64_STANDARD.encode(key));
    let (salt, users) = (BASE64_STANDARD.encode(SALT), population.users);
    let distances: Vec<usize> = population.distances().collect();
    let move_roster = match population.contacts {
        0 => "",
        _ => {
            "mnesia:change_table_copy_type(roster, node(), ram_copies), ram_copies = mnesia:table_info(roster, storage_type),"
        }
    };
    format!(
        r#"{move_roster} Host = <<{domain:?}>>,
        Names = list_to_tuple([<<"user", (integer_to_binary(N))/binary>> || N <- lists:seq(0, {users} - 1)]),
        Keys = {{scram, <<{stored:?}>>, <<{server:?}>>, <<{salt:?}>>, sha256, {ITERATIONS}}},
        [mnesia:dirty_write({{passwd, {{U, Host}}, Keys}}) || U <- tuple_to_list(Names)],
        [mnesia:dirty_write({{roster, {{U, Host, J}}, {{U, Host}}, J, <<>>, both, none, [], <<>>, []}})
            || N <- lists:seq(0, {users} - 1), U <- [element(N + 1, Names)], D <- {distances:?},
            J <- [{{element((N + D) rem {users} + 1, Names), Host, <<>>}}]]"#
    )
}

/// The configuration as JSON, which is YAML too.
fn configuration(site: &Site<'_>) -> Result<Value> {
    let (ports, pem) = (site.ports, site.dir.join("server.pem"));
    fs::write(
        &pem,
        [fs::read(site.certificate)?, fs::read(site.key)?].concat(),
    )?;
    let host = |bridge| {
        (
            format!("{bridge}.{DOMAIN}"),
            json!({ "password": PASSWORD }),
        )
    };
    let hosts: Map<_, _> = site.bridges.iter().map(host).collect();
    let service = |port: u16, tls: bool| {
        json!({
            "module": "ejabberd_service", "ip": ports.tls.ip(), "port": port, "tls": tls, "certfile": pem,
            "global_routes": false, "hosts": hosts, "max_fsm_queue": PLENTY,
        })
    };
    let clients = json!({
        "module": "ejabberd_c2s", "ip": ports.client.ip(), "port": ports.client.port(), "tls": true,
        "backlog": 128, "max_fsm_queue": PLENTY,
    });
    let mut all = json!({
        "hosts": [site.domain],
        "loglevel": "error",
        "certfiles": [pem],
        "acme": { "auto": false },
        // A stanza for a bridge that is away must not look for another server.
        "s2s_access": "none",
        "auth_password_format": "scram",
        "auth_scram_hash": "sha256",
        "max_fsm_queue": PLENTY,
        "shaper_rules": { "max_user_sessions": PLENTY },
        "listen": [service(ports.tls.port(), true), service(ports.plain.port(), false), clients],
        "modules": {
            "mod_disco": {},
            "mod_ping": {},
            "mod_stream_mgmt": { "max_ack_queue": PLENTY, "ack_timeout": 3600 },
            "mod_muc": {
                "max_users": PLENTY, "max_user_conferences": PLENTY, "default_room_options": { "max_users": PLENTY },
            },
        },
    });
    if site.population.contacts > 0 {
        all["modules"]["mod_roster"] = json!({});
    }
    if site.population.has_pubsub {
        all["modules"]["mod_pubsub"] = json!({ "plugins": ["flat"] });
    }
    if let Some(database) = site.database {
        all["sql_type"] = "pgsql".into();
        all["sql_server"] = "127.0.0.1".into();
        all["sql_port"] = database.port.into();
        all["sql_database"] = postgresql::NAME.into();
        all["sql_username"] = postgresql::NAME.into();
        all["modules"]["mod_mam"] = json!({ "db_type": "sql", "default": "always" });
    }
    if site.has_api {
        serve_api(&mut all, site);
    }
    if let Some(link) = site.link {
        federate(&mut all, site, link);
    }
    if site.company.is_some() {
        company::configure(&mut all);
    }
    Ok(all)
}

/// Callers on loopback need no credentials, which is the cheapest of ejabberd's checks.
fn serve_api(all: &mut Value, site: &Site<'_>) {
    let address = site.ports.plain;
    all["listen"][1] = json!({
        "module": "ejabberd_http", "ip": address.ip(), "port": address.port(), "tls": true,
        "backlog": 128, "request_handlers": { "/api/v1": "mod_http_api" },
    });
    all["modules"]["mod_admin_extra"] = json!({});
    all["api_permissions"] = json!({
        "back end": { "who": { "ip": "127.0.0.0/8" }, "what": ["send_message", "status"] },
    });
}

/// The domains are IP addresses, which the certificate does not name, so ejabberd falls back to
/// dialback.
fn federate(all: &mut Value, site: &Site<'_>, link: &Link<'_>) {
    all["s2s_access"] = "all".into();
    all["s2s_use_starttls"] = "required".into();
    all["ca_file"] = json!(site.ca);
    all["outgoing_s2s_port"] = link.remote_port.into();
    all["modules"]["mod_s2s_dialback"] = json!({});
    if let Some(listeners) = all["listen"].as_array_mut() {
        listeners.push(json!({
            "module": "ejabberd_s2s_in", "ip": link.domain, "port": link.port, "max_fsm_queue": PLENTY,
        }));
    }
}

/// The folder with the package's `ejabberd-VERSION`, which is in the one of the processor's
/// architecture, unless `ERL_LIBS` names another.
fn library() -> Option<PathBuf> {
    if let Some(named) = std::env::var_os("ERL_LIBS") {
        return Some(named.into());
    }
    let entries = |dir: PathBuf| fs::read_dir(dir).into_iter().flatten().flatten();
    let is_it = |entry: fs::DirEntry| entry.file_name().to_string_lossy().starts_with("ejabberd-");
    let mut places = entries("/usr/lib".into()).map(|entry| entry.path());
    places.find(|place| entries(place.clone()).any(is_it))
}

/// The tables for PostgreSQL.
pub(super) const SCHEMA: &str = "/usr/share/ejabberd/sql/pg.sql";
/// What a node prints once it has its users, or has joined.
pub(super) const READY: &str = "ready to be measured";
/// A limit that no load reaches.
const PLENTY: u32 = 1_000_000;
