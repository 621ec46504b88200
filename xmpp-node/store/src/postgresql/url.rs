//! Reads a connection URL as libpq does, and makes the TLS settings for its `sslmode`. No error repeats the URL, which has a password.

use std::sync::Arc;
use std::time::Duration;

use rustls::{ClientConfig, RootCertStore};
use tokio_postgres::Config;
use tokio_postgres::config::{Host, SslMode, TargetSessionAttrs};
use tokio_postgres_rustls::MakeRustlsConnect;
use xmpp_node_client::tls::{Judge, Shown, Verifier, provider};

use super::connection::described;

/// How long one address of the server may take to accept a connection.
const DIAL: Duration = Duration::from_secs(2);

/// What a connection needs.
pub(super) struct Server {
    pub(super) config: Config,
    pub(super) tls: MakeRustlsConnect,
}

/// Trusts the certificates of these CAs for any name, or without CAs any certificate.
#[derive(Debug)]
struct AnyName(Option<RootCertStore>);

impl Judge for AnyName {
    fn judge(&self, shown: &Shown<'_>) -> Result<(), rustls::Error> {
        self.0
            .as_ref()
            .map_or(Ok(()), |roots| shown.issued_by(roots).map(drop))
    }
}

impl Server {
    pub(super) fn new(url: &str, ca: Option<&str>) -> Result<Self, String> {
        // Else a part of the password would be taken for the host, and be shown.
        if url.matches('@').count() > 1 {
            return Err("the URL has several `@`: write those of the password as %40".to_owned());
        }
        let host = url.find('@').unwrap_or(0);
        let (base, query) = match url[host..].split_once('?') {
            Some((rest, query)) => (&url[..host + rest.len()], query),
            None => (url, ""),
        };
        let (mut mode, mut others) = (None, Vec::new());
        for pair in query.split('&').filter(|it| !it.is_empty()) {
            match pair.split_once('=') {
                Some(("sslmode", value)) => mode = Some(value),
                Some(("sslrootcert", "system")) => mode = mode.or(Some("verify-full")),
                Some((key @ ("sslrootcert" | "sslcert" | "sslkey"), _)) => {
                    return Err(format!(
                        "{key}: nodes read no files for PostgreSQL: give the CA beside the URL, and log in with a password"
                    ));
                }
                _ => others.push(pair),
            }
        }
        let mut config: Config = format!("{base}?{}", others.join("&"))
            .parse()
            .map_err(|error| described(&error))?;
        if config.get_user().is_none() || config.get_hosts().is_empty() {
            return Err("the URL must name a user and a host".to_owned());
        }
        let roots = ca.map(roots).transpose()?;
        let default = ca.map_or("prefer", |_| "verify-full");
        let mode = mode.unwrap_or(default);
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
        if config.get_connect_timeout().is_none() {
            config.connect_timeout(DIAL);
        }
        if config.get_application_name().is_none() {
            config.application_name("xmpp-node");
        }
        let tls = ClientConfig::builder_with_provider(provider())
            .with_safe_default_protocol_versions()
            .map_err(|error| error.to_string())?;
        let mut tls = match mode {
            "verify-full" => tls.with_root_certificates(roots.unwrap_or_else(system_roots)),
            _ => tls
                .dangerous()
                .with_custom_certificate_verifier(Arc::new(Verifier(AnyName(roots)))),
        }
        .with_no_client_auth();
        tls.alpn_protocols = vec![b"postgresql".to_vec()];
        let tls = MakeRustlsConnect::new(tls);
        Ok(Self { config, tls })
    }

    /// Hosts, ports and the database, for messages.
    pub(super) fn place(&self) -> String {
        let (config, ports) = (&self.config, self.config.get_ports());
        let hosts = config.get_hosts().iter().enumerate().map(|(at, host)| {
            let port = ports.get(at).or_else(|| ports.first()).unwrap_or(&5432);
            match host {
                Host::Tcp(name) => format!("{name}:{port}"),
                Host::Unix(folder) => format!("{}:{port}", folder.display()),
            }
        });
        let name = config.get_dbname().or_else(|| config.get_user());
        let hosts = hosts.collect::<Vec<_>>().join(",");
        format!("{hosts}/{}", name.unwrap_or_default())
    }
}

fn roots(pem: &str) -> Result<RootCertStore, String> {
    let certificates = xmpp_files::pem::certificates(pem.as_bytes())
        .map_err(|fault| format!("the CA: {fault}"))?;
    let mut roots = RootCertStore::empty();
    for certificate in certificates {
        roots
            .add(certificate)
            .map_err(|error| format!("the CA: {error}"))?;
    }
    Ok(roots)
}

fn system_roots() -> RootCertStore {
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
    roots
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_url_is_read_as_libpq_reads_it() {
        let url =
            "postgres://ann:a?b%40c@one.test,two.test:6432/chat?sslmode=require&application_name=x";
        let server = Server::new(url, None).expect("a URL");
        assert_eq!(server.place(), "one.test:5432,two.test:6432/chat");
        assert_eq!(server.config.get_password(), Some(&b"a?b@c"[..]));
        assert_eq!(server.config.get_ssl_mode(), SslMode::Require);
        assert_eq!(server.config.get_application_name(), Some("x"));
    }

    #[test]
    fn a_bad_url_is_refused_without_its_password() {
        for (rest, ca, why) in [
            ("@hunter2@db.test/chat", None, "%40"),
            ("@db.test:port/chat", None, "port"),
            ("@/chat", None, "a host"),
            ("@db.test/chat?sslmode=on", None, "sslmode: must be"),
            ("@db.test/chat?sslmode=verify-ca", None, "needs a CA"),
            ("@db.test/chat?sslrootcert=/ca.crt", None, "beside the URL"),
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
