//! Reads a connection URL as libpq does. No error repeats the URL, which has a password.
//!
//! `tokio-postgres` parses the URL. This module first takes out what the driver would refuse
//! although libpq accepts it, such as `sslmode=verify-full` and `sslrootcert`.

use std::net::IpAddr;
use std::time::Duration;

use rustls::version::{TLS12, TLS13};
use tokio_postgres::Config;
use tokio_postgres::config::{Host, SslMode, TargetSessionAttrs};
use tokio_postgres_rustls::MakeRustlsConnect;

use super::connection::described;
use super::tls;

/// The default and the maximum of `connect_timeout`.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
const MAX_CONNECT: Duration = Duration::from_secs(30);

/// What a connection needs.
pub(super) struct Server {
    /// All settings but the hosts.
    pub(super) config: Config,
    pub(super) hosts: Vec<Endpoint>,
    /// How long one address may take to connect and to log in.
    pub(super) timeout: Duration,
    pub(super) tls: MakeRustlsConnect,
}

/// A host of the URL, or one address of it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Endpoint {
    pub(super) host: Host,
    pub(super) address: Option<IpAddr>,
    pub(super) port: u16,
}

/// The parameters of a URL.
struct Parameters<'a> {
    mode: Option<&'a str>,
    tls: tls::Wanted,
    /// How many ports they name.
    ports: usize,
    /// The parameters that the driver reads, in its spelling.
    others: Vec<String>,
}

impl std::fmt::Display for Endpoint {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match &self.host {
            Host::Tcp(name) => write!(f, "{name}:{}", self.port),
            Host::Unix(folder) => write!(f, "{}:{}", folder.display(), self.port),
        }
    }
}

impl<'a> Parameters<'a> {
    fn read(query: &'a str) -> Result<Self, String> {
        let mut all = Self {
            mode: None,
            tls: tls::Wanted {
                checks_name: false,
                sends_name: true,
                versions: vec![&TLS13, &TLS12],
            },
            ports: 0,
            others: Vec::new(),
        };
        for pair in query.split('&').filter(|it| !it.is_empty()) {
            all.take(pair)?;
        }
        Ok(all)
    }

    fn take(&mut self, pair: &'a str) -> Result<(), String> {
        let (key, value) = pair.split_once('=').unwrap_or((pair, ""));
        let refused = |why: &str| Err(format!("{key}: {why}"));
        match (key, value) {
            ("sslmode", _) => self.mode = Some(value),
            ("sslrootcert", "system") => self.mode = self.mode.or(Some("verify-full")),
            ("ssl", "true") | ("requiressl", "1") => self.mode = self.mode.or(Some("require")),
            ("sslsni", "0" | "1") => self.tls.sends_name = value == "1",
            ("ssl_min_protocol_version", "TLSv1.3") => self.tls.versions.retain(|it| **it == TLS13),
            ("ssl_max_protocol_version", "TLSv1.2") => self.tls.versions.retain(|it| **it == TLS12),
            ("keepalives_count", _) => self.others.push(format!("keepalives_retries={value}")),
            ("fallback_application_name", _) => {
                self.others.insert(0, format!("application_name={value}"))
            }
            ("host", _) => self
                .others
                .extend(value.split(',').map(|it| format!("host={it}"))),
            ("port", _) => {
                self.ports += value.split(',').count();
                self.others.push(pair.to_owned());
            }
            // Nodes behave like this anyway, or the parameter changes nothing that they do.
            (
                "target_session_attrs",
                "any" | "read-write" | "read-only" | "primary" | "prefer-standby",
            )
            | ("gssencmode", "disable" | "prefer")
            | ("sslcertmode", "disable" | "allow")
            | ("ssl_min_protocol_version", "TLSv1" | "TLSv1.1" | "TLSv1.2")
            | ("ssl_max_protocol_version", "TLSv1.3")
            | ("requiressl", "0")
            | (
                "client_encoding" | "sslcompression" | "krbsrvname" | "gsslib" | "gssdelegation",
                _,
            ) => {}
            ("target_session_attrs", _) => {
                return refused(
                    "must be primary or read-write, because nodes write to the database",
                );
            }
            ("gssencmode" | "sslcertmode", _) => {
                return refused("must be disable, because nodes log in with a password");
            }
            ("ssl_min_protocol_version" | "ssl_max_protocol_version", _) => {
                return refused("must be TLSv1.2 or TLSv1.3");
            }
            ("sslsni", _) => return refused("must be 0 or 1"),
            ("require_auth", _) => {
                return refused("not supported; to allow only SCRAM, use channel_binding=require");
            }
            (
                "sslrootcert" | "sslcert" | "sslkey" | "sslpassword" | "sslcrl" | "sslcrldir"
                | "passfile" | "service",
                _,
            ) => {
                return refused(
                    "file parameters are not supported: specify the CA separately from the URL, and log in \
                     with a password",
                );
            }
            _ => self.others.push(pair.to_owned()),
        }
        Ok(())
    }
}

impl Server {
    pub(super) fn new(url: &str, ca: Option<&str>) -> Result<Self, String> {
        // Else a part of the password would be taken for the host, and be shown.
        if url.matches('@').count() > 1 {
            return Err(
                "the URL contains more than one `@`: encode each `@` in the password as %40"
                    .to_owned(),
            );
        }
        let host = url.find('@').unwrap_or(0);
        let (base, query) = match url[host..].split_once('?') {
            Some((rest, query)) => (&url[..host + rest.len()], query),
            None => (url, ""),
        };
        let mut parameters = Parameters::read(query)?;
        let parsed: Config = format!("{base}?{}", parameters.others.join("&"))
            .parse()
            .map_err(|error| described(&error))?;
        if parsed.get_user().is_none() || parsed.get_hosts().is_empty() {
            return Err("the URL must include a user and a host".to_owned());
        }
        let default = ca.map_or("prefer", |_| "verify-full");
        let mode = parameters.mode.unwrap_or(default);
        let mut config = without_hosts(&parsed);
        // The driver's default of two hours is longer than firewalls remember a connection.
        if !url.contains("keepalives_idle") {
            config.keepalives_idle(KEEPALIVE_DELAY);
        }
        config.ssl_mode(match mode {
            "disable" => SslMode::Disable,
            "allow" | "prefer" => SslMode::Prefer,
            "verify-ca" if ca.is_none() => return Err("sslmode=verify-ca needs a CA".to_owned()),
            "require" | "verify-ca" | "verify-full" => SslMode::Require,
            _ => {
                return Err(
                    "sslmode: must be disable, allow, prefer, require, verify-ca or verify-full"
                        .to_owned(),
                );
            }
        });
        // A standby may lack what the cursor promises.
        config.target_session_attrs(TargetSessionAttrs::ReadWrite);
        parameters.tls.checks_name = mode == "verify-full";
        Ok(Self {
            config,
            hosts: hosts(&parsed, parameters.ports)?,
            timeout: parsed
                .get_connect_timeout()
                .map_or(CONNECT_TIMEOUT, |it| MAX_CONNECT.min(*it)),
            tls: tls::connector(&parameters.tls, ca)?,
        })
    }

    /// Hosts, ports and the database, for messages.
    pub(super) fn location(&self) -> String {
        let name = self.config.get_dbname().or_else(|| self.config.get_user());
        let hosts: Vec<_> = self.hosts.iter().map(Endpoint::to_string).collect();
        format!("{}/{}", hosts.join(","), name.unwrap_or_default())
    }
}

/// The last `overriding` ports are those of the parameter `port`, which replace the others.
fn hosts(parsed: &Config, overriding: usize) -> Result<Vec<Endpoint>, String> {
    let hosts = parsed.get_hosts();
    let addresses = parsed.get_hostaddrs();
    let mut ports = parsed.get_ports();
    if overriding > 0 && ports.len() != hosts.len() {
        ports = &ports[ports.len().saturating_sub(overriding)..];
    }
    if ports.len() > 1 && ports.len() != hosts.len() {
        return Err("port: specify one port, or one for each host".to_owned());
    }
    if !addresses.is_empty() && addresses.len() != hosts.len() {
        return Err("hostaddr: specify one address for each host".to_owned());
    }
    let endpoint = |(at, host): (usize, &Host)| Endpoint {
        host: host.clone(),
        address: addresses.get(at).copied(),
        port: *ports.get(at).or_else(|| ports.first()).unwrap_or(&5432),
    };
    Ok(hosts.iter().enumerate().map(endpoint).collect())
}

/// The driver can add a host to its settings, but not remove one.
fn without_hosts(parsed: &Config) -> Config {
    let mut config = Config::new();
    config
        .user(parsed.get_user().unwrap_or_default())
        .application_name(parsed.get_application_name().unwrap_or("xmpp-node"))
        .ssl_negotiation(parsed.get_ssl_negotiation())
        .channel_binding(parsed.get_channel_binding())
        .keepalives(parsed.get_keepalives())
        .keepalives_idle(parsed.get_keepalives_idle());
    if let Some(password) = parsed.get_password() {
        config.password(password);
    }
    if let Some(name) = parsed.get_dbname() {
        config.dbname(name);
    }
    if let Some(options) = parsed.get_options() {
        config.options(options);
    }
    if let Some(timeout) = parsed.get_tcp_user_timeout() {
        config.tcp_user_timeout(*timeout);
    }
    if let Some(interval) = parsed.get_keepalives_interval() {
        config.keepalives_interval(interval);
    }
    if let Some(retries) = parsed.get_keepalives_retries() {
        config.keepalives_retries(retries);
    }
    config
}

const KEEPALIVE_DELAY: Duration = Duration::from_secs(60);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_url_is_read_as_libpq_reads_it() {
        let url =
            "postgres://ann:a?b%40c@one.test,two.test:6432/chat?sslmode=require&application_name=x";
        let server = Server::new(url, None).expect("a URL");
        assert_eq!(server.location(), "one.test:5432,two.test:6432/chat");
        assert_eq!(server.config.get_password(), Some(&b"a?b@c"[..]));
        assert_eq!(server.config.get_ssl_mode(), SslMode::Require);
        assert_eq!(server.config.get_application_name(), Some("x"));
    }

    #[test]
    fn the_parameters_of_libpq_are_accepted() {
        let url = "postgres://ann@/chat?host=one.test,two.test&port=1,2&target_session_attrs=primary&gssencmode=disable&client_encoding=UTF8\
            &keepalives_count=3&sslsni=0&application_name=x&fallback_application_name=y&connect_timeout=2&ssl_min_protocol_version=TLSv1.3";
        let server = Server::new(url, None).expect("a URL");
        assert_eq!(server.location(), "one.test:1,two.test:2/chat");
        assert_eq!(server.config.get_keepalives_retries(), Some(3));
        assert_eq!(server.config.get_application_name(), Some("x"));
        assert_eq!(server.timeout, Duration::from_secs(2));
        let server = Server::new("postgres://ann@db.test/chat?port=6432", None).expect("a URL");
        assert_eq!(server.location(), "db.test:6432/chat");
    }

    #[test]
    fn a_bad_url_is_refused_without_its_password() {
        for (rest, ca, why) in [
            ("@hunter2@db.test/chat", None, "%40"),
            ("@db.test:port/chat", None, "port"),
            ("@/chat", None, "a host"),
            ("@db.test/chat?sslmode=on", None, "sslmode: must be"),
            ("@db.test/chat?sslmode=verify-ca", None, "needs a CA"),
            (
                "@db.test/chat?sslrootcert=/ca.crt",
                None,
                "separately from the URL",
            ),
            ("@db.test/chat?gssencmode=require", None, "must be disable"),
            (
                "@db.test/chat?target_session_attrs=standby",
                None,
                "primary",
            ),
            (
                "@db.test/chat?require_auth=md5",
                None,
                "to allow only SCRAM",
            ),
            ("@a.test,b.test/chat?port=1,2,3", None, "one for each host"),
            ("@db.test/chat?colour=red", None, "colour"),
            ("@db.test/chat", Some("nothing"), "the CA"),
        ] {
            let refused = Server::new(&format!("postgresql://ann:hunter2{rest}"), ca).err();
            let refused = refused.expect(rest);
            assert!(
                refused.contains(why) && !refused.contains("hunter2"),
                "{refused}"
            );
        }
    }
}
