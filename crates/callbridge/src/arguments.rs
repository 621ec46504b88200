//! The arguments of the `callbridge` command, and their conversion to the library's configuration.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use anyhow::{Context, bail};
use callbridge::config::{ConfigError, OwnCertificate};
use callbridge::sidecar::SidecarConfig;
use callbridge::{Config, HostPort, Secret, Security, Servers};
use clap::{Parser, ValueEnum};
use xmpp_admin_pages::{Certificate, CertificateFiles};
use xmpp_files::bounded;

use crate::saved_settings::SavedSettings;

/// Connects a Call Bridge to an XMPP cluster, with automatic failover.
#[derive(Debug, Parser)]
#[command(name = "callbridge", version = xmpp_node_api::version::VERSION)]
pub(crate) struct Arguments {
    /// Service binding directory that contains the files `name`, `domain`, `secret`, `ca.crt`,
    /// `srv` and `server`. Other flags override these files
    #[arg(long, env = "CALLBRIDGE_BINDING", value_name = "DIR")]
    binding: Option<PathBuf>,
    /// Unique name of the bridge
    #[arg(long, env = "CALLBRIDGE_NAME")]
    name: Option<String>,
    /// XMPP domain
    #[arg(long, env = "CALLBRIDGE_DOMAIN")]
    domain: Option<String>,
    /// File that contains the bridge's shared secret
    #[arg(long, env = "CALLBRIDGE_SECRET_FILE", value_name = "FILE")]
    secret_file: Option<PathBuf>,
    /// PEM file of trusted CAs
    #[arg(long, env = "CALLBRIDGE_CA", value_name = "FILE")]
    ca: Option<PathBuf>,
    /// PEM file with the bridge's client certificate, if the server requires one
    #[arg(
        long,
        env = "CALLBRIDGE_CERTIFICATE",
        value_name = "FILE",
        requires = "key"
    )]
    certificate: Option<PathBuf>,
    /// PEM file with the certificate's private key
    #[arg(
        long,
        env = "CALLBRIDGE_KEY",
        value_name = "FILE",
        requires = "certificate"
    )]
    key: Option<PathBuf>,
    /// DNS name of the SRV records [default: _xmpp-component._tcp.<domain>]
    #[arg(
        long,
        env = "CALLBRIDGE_SRV",
        value_name = "NAME",
        conflicts_with = "server"
    )]
    srv: Option<String>,
    /// Server to use instead of SRV records; can be repeated
    #[arg(
        long,
        env = "CALLBRIDGE_SERVER",
        value_name = "HOST:PORT",
        value_delimiter = ','
    )]
    server: Vec<HostPort>,
    /// DNS server [default: the system's DNS servers]
    #[arg(long, env = "CALLBRIDGE_DNS", value_name = "IP:PORT")]
    dns: Option<SocketAddr>,
    /// Run as a sidecar proxy: listen on this loopback address for an unmodified XMPP component
    #[arg(long, env = "CALLBRIDGE_SIDECAR", value_name = "IP:PORT")]
    sidecar: Option<SocketAddr>,
    /// File that contains the local component's secret [default: the bridge's secret]
    #[arg(
        long,
        env = "CALLBRIDGE_SIDECAR_SECRET_FILE",
        value_name = "FILE",
        requires = "sidecar"
    )]
    sidecar_secret_file: Option<PathBuf>,
    /// Directory in which the web page saves its settings (name, domain, secret and server). Other
    /// flags and --binding override the saved values
    #[arg(long, env = "CALLBRIDGE_STATE_DIR", value_name = "DIR")]
    pub(crate) state_dir: Option<PathBuf>,
    /// Serve the web page over HTTPS at this address. A non-loopback address requires
    /// --web-certificate
    #[arg(long, env = "CALLBRIDGE_WEB", value_name = "IP:PORT")]
    web: Option<SocketAddr>,
    /// PEM file with the certificate of the web page [default: self-signed, for a loopback address
    /// only]
    #[arg(
        long,
        env = "CALLBRIDGE_WEB_CERTIFICATE",
        value_name = "FILE",
        requires_all = ["web", "web_key"]
    )]
    web_certificate: Option<PathBuf>,
    /// PEM file with the certificate's private key
    #[arg(
        long,
        env = "CALLBRIDGE_WEB_KEY",
        value_name = "FILE",
        requires = "web_certificate"
    )]
    web_key: Option<PathBuf>,
    /// Password file of the web page, written by `xmpp web add` [default: web-passwords in
    /// --state-dir]
    #[arg(
        long,
        env = "CALLBRIDGE_WEB_PASSWORDS",
        value_name = "FILE",
        requires = "web"
    )]
    web_passwords: Option<PathBuf>,
    /// Connect without TLS, to loopback addresses only
    #[arg(long, conflicts_with = "ca")]
    plain_loopback: bool,
    /// Connect, send a test message to the bridge's own address, and exit. The probe fails if the
    /// message is not received within two minutes
    #[arg(long, conflicts_with_all = ["sidecar", "web"])]
    pub(crate) probe: bool,
    /// Print the bridge's state as JSON lines
    #[arg(long)]
    pub(crate) status: bool,
    /// Format of the log on standard error
    #[arg(
        long,
        env = "CALLBRIDGE_LOG_FORMAT",
        value_name = "FORMAT",
        value_enum,
        default_value = "text"
    )]
    pub(crate) log_format: LogFormat,
}

/// Format of the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum LogFormat {
    /// Human-readable text
    Text,
    /// One JSON object per line
    Json,
}

impl Arguments {
    /// The bridge's configuration.
    pub(crate) fn config(&self) -> anyhow::Result<Config> {
        let saved = self.saved()?;
        let name = self
            .value(&self.name, "name", &saved.name)?
            .context("the bridge's name is not set (--name)")?;
        let domain = self
            .value(&self.domain, "domain", &saved.domain)?
            .context("the domain is not set (--domain)")?;
        let secret = self
            .secret(&saved)
            .context("the secret is not set (--secret-file)")?;
        let security = match (&self.ca, self.bound("ca.crt")) {
            _ if self.plain_loopback => Security::LoopbackOnly,
            (Some(ca), _) => Security::Tls { ca: ca.clone() },
            (None, Some(ca)) => Security::BoundTls { ca },
            (None, None) => bail!("the CA certificate is not set (--ca)"),
        };
        let mut config = Config::new(name, domain, secret, security);
        config.dns = self.dns;
        let certificate = self.certificate.clone().zip(self.key.clone());
        config.certificate = certificate.map(|(chain, key)| OwnCertificate { chain, key });
        config.servers = match self.servers(&saved)? {
            list if list.is_empty() => Servers::Srv {
                owner: self.value(&self.srv, "srv", "")?,
            },
            list => Servers::List(list),
        };
        config.check()?;
        Ok(config)
    }

    /// The configuration of the side-car, if --sidecar is given.
    pub(crate) fn sidecar(&self, config: &Config) -> Option<SidecarConfig> {
        let secret = self.sidecar_secret_file.clone().map(Secret::File);
        Some(SidecarConfig::new(
            self.sidecar?,
            secret.unwrap_or_else(|| config.secret.clone()),
        ))
    }

    /// The configuration of the web page, if --web is given.
    pub(crate) fn web(&self) -> anyhow::Result<Option<WebPage>> {
        let Some(listen) = self.web else {
            return Ok(None);
        };
        let certificate = match (&self.web_certificate, &self.web_key) {
            (Some(certificate), Some(key)) => Certificate::read(CertificateFiles {
                certificate: certificate.clone(),
                key: key.clone(),
                chain: None,
            }),
            _ if listen.ip().is_loopback() => Certificate::self_made(),
            _ => bail!(
                "--web {listen} is not a loopback address, so --web-certificate and --web-key are required"
            ),
        };
        let state = self.state_dir.as_ref();
        let passwords = self.web_passwords.clone();
        let passwords = passwords.or_else(|| Some(state?.join("web-passwords")));
        Ok(Some(WebPage {
            listen,
            certificate: certificate.map_err(anyhow::Error::msg)?,
            passwords: passwords.context("--web needs --web-passwords or --state-dir")?,
        }))
    }

    /// Whether the web page has a form for the settings.
    pub(crate) fn has_form(&self) -> bool {
        self.web.is_some() && self.state_dir.is_some()
    }

    /// The flag or binding that overrides a field of the form, with its value, except for the
    /// secret.
    pub(crate) fn fixed(&self, field: &str) -> Option<(String, String)> {
        let flag = |value: &Option<String>| Some((format!("--{field}"), value.clone()?));
        let given = match field {
            "name" => flag(&self.name),
            "domain" => flag(&self.domain),
            "secret" => self
                .secret_file
                .is_some()
                .then(|| ("--secret-file".to_owned(), String::new())),
            "server" if !self.server.is_empty() => {
                let list: Vec<String> = self.server.iter().map(ToString::to_string).collect();
                Some(("--server".to_owned(), list.join(", ")))
            }
            "server" if self.srv.is_some() => Some(("--srv".to_owned(), String::new())),
            _ => None,
        };
        given.or_else(|| {
            let path = self.bound(field)?;
            let text = if field == "secret" {
                String::new()
            } else {
                text(&path).ok()?
            };
            path.exists()
                .then(|| (path.display().to_string(), text.trim().to_owned()))
        })
    }

    /// The settings of the form; empty without --state-dir.
    pub(crate) fn saved(&self) -> anyhow::Result<SavedSettings> {
        let dir = self.state_dir.as_deref();
        dir.map_or_else(|| Ok(SavedSettings::default()), SavedSettings::read)
    }

    /// Whether there is a secret.
    pub(crate) fn has_secret(&self) -> bool {
        match self.secret(&self.saved().unwrap_or_default()) {
            Some(Secret::File(path)) => path.exists(),
            Some(Secret::Text(_)) => true,
            None => false,
        }
    }

    /// The given servers; empty to use SRV records.
    fn servers(&self, saved: &SavedSettings) -> anyhow::Result<Vec<HostPort>> {
        if !self.server.is_empty() || self.srv.is_some() {
            return Ok(self.server.clone());
        }
        let text = self.value(&None, "server", &saved.server)?;
        Ok(addresses(&text.unwrap_or_default())?)
    }

    /// The value of a flag, else the content of the binding's file, else the form's setting.
    fn value(
        &self,
        flag: &Option<String>,
        file: &str,
        saved: &str,
    ) -> anyhow::Result<Option<String>> {
        if flag.is_some() {
            return Ok(flag.clone());
        }
        let Some(path) = self.bound(file).filter(|path| path.exists()) else {
            return Ok(Some(saved.to_owned()).filter(|saved| !saved.is_empty()));
        };
        match text(&path)?.trim() {
            "" => bail!("{} is empty", path.display()),
            text => Ok(Some(text.to_owned())),
        }
    }

    /// The secret: the file of the flag, else that of the binding, else the form's setting. The
    /// file of the binding may appear later.
    fn secret(&self, saved: &SavedSettings) -> Option<Secret> {
        let bound = self.bound("secret");
        let there = bound.clone().filter(|path| path.exists());
        let file = self.secret_file.clone().or(there);
        match (file, saved.secret.is_empty()) {
            (Some(file), _) => Some(Secret::File(file)),
            (None, false) => Some(Secret::text(&*saved.secret)),
            (None, true) => bound.map(Secret::File),
        }
    }

    /// Path of a file of the binding.
    fn bound(&self, file: &str) -> Option<PathBuf> {
        Some(self.binding.as_ref()?.join(file))
    }
}

/// Configuration of the web page.
#[derive(Debug)]
pub(crate) struct WebPage {
    pub(crate) listen: SocketAddr,
    pub(crate) certificate: Certificate,
    pub(crate) passwords: PathBuf,
}

/// Reads addresses separated by commas or blanks.
pub(crate) fn addresses(text: &str) -> Result<Vec<HostPort>, ConfigError> {
    let parts = text.split([',', ' ', '\n', '\r', '\t']);
    parts
        .filter(|part| !part.is_empty())
        .map(str::parse)
        .collect()
}

/// The text of a file of the binding.
fn text(path: &Path) -> anyhow::Result<String> {
    let bytes =
        bounded::read(path, bounded::MAX_BYTES).with_context(|| path.display().to_string())?;
    let text = xmpp_files::text::decode(&bytes).with_context(|| path.display().to_string())?;
    Ok(text.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_service_binding_directory_is_enough() {
        let directory = tempfile::tempdir().expect("a directory");
        for (file, text) in [
            ("name", "cb1\n"),
            ("domain", "example.test"),
            ("srv", "_x._tcp.elsewhere.test"),
        ] {
            std::fs::write(directory.path().join(file), text).expect("written");
        }
        let path = directory.path().to_str().expect("a path");
        let arguments = Arguments::parse_from(["callbridge", "--binding", path]);
        let config = arguments.config().expect("complete");
        assert_eq!(config.jid(), "cb1.example.test");
        assert_eq!(config.srv_owner(), "_x._tcp.elsewhere.test");
        assert_eq!(
            config.security,
            Security::BoundTls {
                ca: directory.path().join("ca.crt")
            }
        );
        let arguments = Arguments::parse_from(["callbridge", "--binding", path, "--name", "cb2"]);
        assert_eq!(arguments.config().expect("complete").name, "cb2");
    }

    #[test]
    fn flags_rule_over_the_binding_and_the_binding_over_the_form() {
        let (binding, state) = (
            tempfile::tempdir().expect("a directory"),
            tempfile::tempdir().expect("a directory"),
        );
        let saved = SavedSettings {
            name: "form".to_owned(),
            domain: "form.test".to_owned(),
            server: "n1.form.test:7000, n2.form.test".to_owned(),
            secret: "hidden".to_owned(),
        };
        saved.write(state.path()).expect("written");
        std::fs::write(binding.path().join("domain"), "bound.test\n").expect("written");
        let at =
            |directory: &tempfile::TempDir| directory.path().to_str().expect("a path").to_owned();
        let (bound, saved) = (at(&binding), at(&state));
        let given = [
            "callbridge",
            "--plain-loopback",
            "--state-dir",
            &saved,
            "--binding",
            &bound,
        ];
        let parsed = Arguments::parse_from(given.into_iter().chain(["--name", "flag"]));
        let config = parsed.config().expect("complete");
        assert_eq!(config.jid(), "flag.bound.test");
        assert!(
            matches!(&config.servers, Servers::List(list) if list.len() == 2),
            "{config:?}"
        );
        assert_eq!(
            parsed.fixed("name"),
            Some(("--name".to_owned(), "flag".to_owned()))
        );
        assert_eq!(parsed.fixed("domain").expect("it is bound").1, "bound.test");
        assert_eq!(parsed.fixed("server"), None);
        assert!(parsed.has_secret());
        let srv = Arguments::parse_from(given.into_iter().chain(["--srv", "_x._tcp.test"]));
        assert_eq!(srv.config().expect("complete").srv_owner(), "_x._tcp.test");
    }

    #[test]
    fn a_page_that_others_can_reach_needs_a_certificate() {
        let given = ["callbridge", "--state-dir", "/nowhere", "--web"];
        let web = |address| Arguments::parse_from(given.into_iter().chain([address])).web();
        assert!(web("127.0.0.1:0").expect("a certificate is made").is_some());
        let error = web("0.0.0.0:8446").expect_err("no certificate");
        assert!(error.to_string().contains("--web-certificate"), "{error}");
    }

    #[test]
    fn what_is_missing_is_named() {
        let arguments = Arguments::parse_from(["callbridge", "--name", "cb1"]);
        let error = arguments.config().expect_err("no domain");
        assert!(error.to_string().contains("--domain"), "{error}");
    }
}
