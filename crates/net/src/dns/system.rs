//! Reads `/etc/resolv.conf` as tolerantly as the C library: what cannot be used is skipped.
//!
//! hickory parses the file, but would reject a whole line or all of it for one wrong word.

use std::net::IpAddr;

use hickory_resolver::config::{ConnectionConfig, NameServerConfig, ResolverConfig, ResolverOpts};
use hickory_resolver::net::NetError;
use hickory_resolver::proto::rr::Name;
use hickory_resolver::system_conf::parse_resolv_conf;

pub(super) fn read_system_conf() -> Result<(ResolverConfig, ResolverOpts), NetError> {
    parse(&std::fs::read("/etc/resolv.conf").unwrap_or_default())
}

/// hickory rejects a whole line or file for one wrong word, so it gets only the words that it
/// understands.
pub(super) fn parse(file: &[u8]) -> Result<(ResolverConfig, ResolverOpts), NetError> {
    let mut tidy = String::new();
    let mut servers = 0;
    let mut needs_tcp = false;
    for line in String::from_utf8_lossy(file).lines() {
        let line = line.trim_start_matches('\u{feff}').split(['#', ';']).next();
        let mut words = line.unwrap_or_default().split_whitespace();
        match words.next() {
            Some("nameserver") if servers < MAX_SERVERS => {
                let without_zone = words.next().and_then(|it| it.split('%').next());
                if let Some(address) = without_zone.and_then(|it| it.parse::<IpAddr>().ok()) {
                    tidy += &format!("nameserver {address}\n");
                    servers += 1;
                }
            }
            Some(key @ ("search" | "domain")) => {
                let names = words.filter(|it| it.is_ascii() && Name::from_str_relaxed(it).is_ok());
                let max = if key == "domain" { 1 } else { usize::MAX };
                let names: Vec<&str> = names.take(max).collect();
                if !names.is_empty() {
                    tidy += &format!("{key} {}\n", names.join(" "));
                }
            }
            Some("options") => {
                for option in words {
                    needs_tcp |= option == "use-vc";
                    let dots = option.strip_prefix("ndots:");
                    if option == "edns0" || dots.is_some_and(|it| it.parse::<u8>().is_ok()) {
                        tidy += &format!("options {option}\n");
                    }
                }
            }
            _ => {}
        }
    }
    if servers == 0 {
        tidy += "nameserver 127.0.0.1\n";
    }

    let (config, options) = parse_resolv_conf(tidy)?;
    let adapted = |server: &NameServerConfig| match needs_tcp {
        true => NameServerConfig::new(server.ip, true, vec![ConnectionConfig::tcp()]),
        false => server.clone(),
    };
    let servers = config.name_servers().iter().map(adapted).collect();
    let domain = config.domain().cloned();
    let search = config.search().to_vec();
    Ok((ResolverConfig::from_parts(domain, search, servers), options))
}

/// The C library uses only three.
const MAX_SERVERS: usize = 6;
