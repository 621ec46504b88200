//! `xmpp domain`, `xmpp listen`, `xmpp certs` and `xmpp cluster trust` configure a node.
//!
//! Each command checks its arguments and writes keys of `node.toml`. A running node reads them at
//! its next start.

use std::io::ErrorKind;
use std::net::{IpAddr, SocketAddr};
use std::path::{Path, PathBuf};

use clap::Args;
use serde_json::json;
use xmpp_files::pem;
use xmpp_node_api::address::HostPort;
use xmpp_node_api::config::{name_fault, served_domain_fault};

use crate::home::interfaces::{self, Named};
use crate::home::node_file::NodeFile;
use crate::home::{Home, local, process};
use crate::pki::doubts;
use crate::{Answer, Failure, Output};
use xmpp_node::tls::{self, ComponentFiles};

/// Arguments of `xmpp domain <domain>`.
#[derive(Debug)]
pub(super) struct FirstDomain {
    pub(super) domain: String,
    /// Name of the node.
    pub(super) name: Option<String>,
}

/// Arguments of `xmpp listen`.
#[derive(Debug, Args)]
pub(super) struct ListenCommand {
    /// Name of the interface, or an address of this host.
    interface: String,
    /// Additional interfaces to listen on for bridges and clients. Other nodes do not use them.
    #[arg(value_name = "INTERFACE")]
    more: Vec<String>,
    /// Define a custom interface name for an address.
    #[arg(long = "interface", value_name = "NAME=ADDRESS", value_parser = interfaces::named)]
    named: Vec<Named>,
    /// Address that other nodes use to reach this node [default: the configured DNS name if any,
    /// otherwise the interface address].
    #[arg(long, value_name = "HOST[:PORT]", value_parser = crate::commands::cluster::peer_address)]
    advertise: Option<HostPort>,
}

/// Arguments of `xmpp certs`.
#[derive(Debug, Args)]
pub(super) struct CertsCommand {
    /// PEM file with the private key, or `none` to remove key and certificate.
    // The ids must differ from those of the global options --key and --certificate.
    #[arg(id = "own_key", value_name = "KEY")]
    key: String,
    /// PEM file with the certificate.
    #[arg(id = "own_certificate", value_name = "CERTIFICATE")]
    certificate: Option<PathBuf>,
    /// PEM file with the CA chain: the issuing CA first, then any intermediates, and the root
    /// last.
    bundle: Option<PathBuf>,
}

impl FirstDomain {
    pub(super) fn execute(self, home: &Home, output: Output) -> Result<Answer, Failure> {
        let faulty = |what: &str, rule: &str| Failure::Usage(format!("{what} {rule}"));
        if let Some(rule) = served_domain_fault(&self.domain) {
            return Err(faulty("the domain", rule));
        }
        let mut file = match &self.name {
            Some(name) => {
                if let Some(rule) = name_fault(name) {
                    return Err(faulty("--name", rule));
                }
                let file = match NodeFile::open(home)? {
                    Some(file) => file,
                    None => NodeFile::empty(home, name)?,
                };
                let known = file.text("node", "name");
                if known != Some(name)
                    && let Some(cluster) = home.cluster_id()
                {
                    let known = known.unwrap_or_default();
                    return Err(Failure::refused(
                        format!(
                            "this node is a member of cluster {cluster} under the name {known}, and cannot be renamed"
                        ),
                        "to start over, save the queued stanzas with `xmpp rescue <file>`, then run `xmpp reset`",
                    ));
                }
                file
            }
            None => NodeFile::open_or_new(home)?,
        };
        let changes = file.text("xmpp", "domain") != Some(&self.domain);
        if changes && let Some(cluster) = home.cluster_id() {
            return Err(Failure::refused(
                format!(
                    "this node belongs to cluster {cluster}, whose first domain cannot be changed"
                ),
                "add another domain with `xmpp domain add <domain>`; to start over, save the queued stanzas with `xmpp rescue <file>`, then run `xmpp reset`",
            ));
        }
        if let Some(name) = &self.name {
            file.set("node", "name", name.as_str());
        }
        file.set("xmpp", "domain", self.domain.as_str());
        file.save()?;
        let name = file.text("node", "name").unwrap_or_default();
        let value = json!({ "domain": self.domain, "node": name });
        Answer::of(output, &value, || {
            let text = format!("the domain is {}, and the node name is {name}", self.domain);
            success(home, &text)
        })
    }
}

impl ListenCommand {
    pub(super) fn execute(self, home: &Home, output: Output) -> Result<Answer, Failure> {
        let address = self.address(home, &self.interface)?;
        let mut also = Vec::new();
        for interface in &self.more {
            let further = self.address(home, interface)?;
            if further != address && !also.contains(&further) {
                also.push(further);
            }
        }
        let at = |port: u16| SocketAddr::new(address, port).to_string();
        let mut file = NodeFile::open_or_new(home)?;
        // What `xmpp chat listen` and `xmpp jitsi listen` have opened beside the port for clients
        // moves with it.
        let socket =
            |file: &NodeFile, section, key| file.text(section, key)?.parse::<SocketAddr>().ok();
        let before = socket(&file, "clients", "listen").map(|it| it.ip());
        let before = before.filter(|it| !it.is_unspecified());
        if let Some(now) =
            socket(&file, "clients", "websocket_listen").filter(|it| Some(it.ip()) == before)
        {
            file.set("clients", "websocket_listen", at(now.port()));
        }
        let before = before.filter(|_| file.has("clients", "http_listen"));
        for (section, key) in [("clients", "http_listen"), ("metrics", "listen")] {
            if let Some(now) = socket(&file, section, key).filter(|it| Some(it.ip()) == before) {
                file.set(section, key, at(now.port()));
            }
        }
        // A DNS name follows the host. An IP address is wrong after a move.
        let stays = socket(&file, "peer", "listen").is_some_and(|it| it.ip() == address);
        let kept = file
            .text("peer", "advertise")
            .filter(|it| stays || it.parse::<SocketAddr>().is_err())
            .map(str::to_owned);
        let [bridges, clients, direct, peer] = [
            ("component", "listen", 5223),
            ("clients", "listen", 5222),
            ("clients", "direct_listen", 5221),
            ("peer", "listen", 7222),
        ]
        .map(|(section, key, port)| {
            let moved = at(socket(&file, section, key).map_or(port, |it| it.port()));
            file.set(section, key, moved.as_str());
            moved
        });
        let advertise = self
            .advertise
            .as_ref()
            .map(ToString::to_string)
            .or(kept)
            .unwrap_or(peer);
        file.set("peer", "advertise", advertise.as_str());
        match also.is_empty() {
            true => file.unset("xmpp", "also_at"),
            false => {
                let list: toml_edit::Array = also.iter().map(ToString::to_string).collect();
                file.set("xmpp", "also_at", list);
            }
        }
        // Several nodes on one host have different loopback addresses, so the metrics port must use
        // the node's own.
        if address.is_loopback() {
            let port = socket(&file, "metrics", "listen").map_or(9090, |it| it.port());
            file.set("metrics", "listen", at(port));
        }
        file.save()?;
        let value = json!({
            "interface": self.interface,
            "address": address,
            "also_at": also,
            "advertise": advertise,
        });
        Answer::of(output, &value, || {
            let also = also.iter().map(|address| format!(", also at {address}"));
            let text = format!(
                "bridges connect to {bridges}, clients to {clients} and {direct}{}; other nodes connect to {advertise}",
                also.collect::<String>()
            );
            success(home, &text)
        })
    }

    fn address(&self, home: &Home, interface: &str) -> Result<IpAddr, Failure> {
        let address = interfaces::address(home, &self.named, interface)?;
        match address.is_unspecified() {
            true => Err(Failure::Usage(format!(
                "{address} is not reachable from other hosts; specify an interface or its address"
            ))),
            false => Ok(address),
        }
    }
}

impl CertsCommand {
    pub(super) fn execute(self, home: &Home, output: Output) -> Result<Answer, Failure> {
        let mut file = NodeFile::open_or_new(home)?;
        // A node without a trust bundle trusts only its own certificate.
        let own = file.text("component", "certificate").map(str::to_owned);
        let lonely =
            file.text("peer", "ca").is_none() && (file.text("peer", "trust") == own.as_deref());
        // Members that were invited know each other by the certificates of their own CA.
        let sections: &[&str] = match file.has("cluster", "ca_dir") && file.has("peer", "ca") {
            true => &["component"],
            false => &["component", "peer"],
        };
        let Some(certificate) = self.certificate else {
            if self.key != "none" {
                return Err(Failure::Usage(
                    "the certificate is missing: run `xmpp certs <key> <certificate> [<bundle>]` or `xmpp certs none`".to_owned(),
                ));
            }
            for key in ["certificate", "key", "chain"] {
                sections.iter().for_each(|section| file.unset(section, key));
            }
            if lonely {
                file.unset("peer", "trust");
            }
            file.save()?;
            return Answer::of(output, &json!({}), || {
                success(home, "removed the certificate from the configuration")
            });
        };
        let named = |path: &Path| located(home, path);
        let key = named(Path::new(&self.key))?;
        let certificate = named(&certificate)?;
        let bundle = self.bundle.as_deref().map(named).transpose()?;
        let files = ComponentFiles {
            certificate: home.dir().join(&certificate),
            key: home.dir().join(&key),
            chain: bundle.as_ref().map(|bundle| home.dir().join(bundle)),
            client_ca: None,
            domain: file.text("xmpp", "domain").unwrap_or_default().to_owned(),
        };
        tls::check_component(&files).map_err(|faults| {
            let faults = faults.iter().map(|fault| fault.reason.as_str());
            Failure::refused(faults.collect::<Vec<_>>().join("\n"), MEND)
        })?;
        for path in [
            Some(&files.certificate),
            Some(&files.key),
            files.chain.as_ref(),
        ] {
            path.map(|path| home.adopt(path)).transpose()?;
        }
        for section in sections {
            file.set(section, "certificate", text(&certificate)?);
            file.set(section, "key", text(&key)?);
        }
        match &bundle {
            Some(bundle) => file.set("component", "chain", text(bundle)?),
            None => file.unset("component", "chain"),
        }
        if lonely {
            file.set("peer", "trust", text(&certificate)?);
            file.set("admin", "listen", "off");
        }
        file.save()?;
        let value = json!({ "key": key, "certificate": certificate, "bundle": bundle });
        Answer::of(output, &value, || {
            let text = format!(
                "{} and {} match and are now configured for the node",
                key.display(),
                certificate.display()
            );
            success(home, &text) + &warnings(&files)
        })
    }
}

/// What `pki verify` finds in a certificate that a node can use, but that some clients refuse.
fn warnings(files: &ComponentFiles) -> String {
    let read = |path: &PathBuf| pem::certificates(&std::fs::read(path).ok()?).ok();
    let bundle = files.chain.as_ref().and_then(read).unwrap_or_default();
    let doubts = read(&files.certificate).and_then(|own| doubts(&own, &bundle).ok());
    let doubts = doubts.unwrap_or_default().into_iter();
    let doubts = doubts.map(|doubt| format!("Warning: {}\nFix: {}\n", doubt.problem, doubt.fix));
    let bundles = [&files.certificate].into_iter().chain(&files.chain);
    doubts.chain(bundles.map(|path| skipped(path))).collect()
}

/// A line for each block of a file of certificates that is skipped or ambiguous.
fn skipped(path: &Path) -> String {
    let found = pem::warnings(
        &std::fs::read(path).unwrap_or_default(),
        pem::Wanted::Certificate,
    );
    let line = |fault| {
        format!(
            "Warning: {}: a PEM block may be skipped: {fault}\n",
            path.display()
        )
    };
    found.iter().map(line).collect()
}

/// Runs `xmpp cluster trust`.
pub(super) fn trust(home: &Home, bundle: &Path, output: Output) -> Result<Answer, Failure> {
    let bundle = located(home, bundle)?;
    let path = home.dir().join(&bundle);
    let count = tls::check_bundle(&path).map_err(|faults| {
        let faults = faults.iter().map(|fault| fault.reason.as_str());
        Failure::refused(faults.collect::<Vec<_>>().join("\n"), MEND)
    })?;
    home.adopt(&path)?;
    let mut file = NodeFile::open_or_new(home)?;
    file.unset("peer", "ca");
    file.set("peer", "trust", text(&bundle)?);
    // Pinned certificates carry no roles, and the admin port needs roles.
    file.set("admin", "listen", "off");
    file.save()?;
    let value = json!({ "bundle": bundle, "certificates": count });
    Answer::of(output, &value, || {
        let text = format!(
            "other nodes are authenticated with the {count} certificate(s) in {}",
            bundle.display()
        );
        success(home, &text) + &skipped(&path)
    })
}

/// How to fix files that do not belong together.
const MEND: &str = "correct these files or specify others, and try again; nothing was changed";

/// The path to write: relative for a file in the node's directory, absolute for any other. Links in
/// it stay links, since ACME clients and Kubernetes renew certificates behind them.
fn located(home: &Home, path: &Path) -> Result<PathBuf, Failure> {
    let absent = || {
        let text = format!(
            "{}: no such file in {} or in the current directory",
            path.display(),
            home.dir().display()
        );
        Failure::Usage(text)
    };
    if path.is_relative() && is_readable(&home.dir().join(path))? {
        return Ok(path.to_owned());
    }
    let whole = absolute(path).map_err(|_| absent())?;
    if !is_readable(&whole)? {
        return Err(absent());
    }
    // A relative path keeps working when the directory is moved.
    let inside = absolute(home.dir()).ok();
    let inside = inside.and_then(|dir| whole.strip_prefix(dir).map(Path::to_owned).ok());
    Ok(inside.unwrap_or(whole))
}

/// The absolute form of a path. The system names the working directory without its links, and the
/// shell with them.
fn absolute(path: &Path) -> std::io::Result<PathBuf> {
    let here = std::env::current_dir().ok();
    let shown = std::env::var_os("PWD").map(PathBuf::from);
    let shown = shown.filter(|it| it.is_absolute() && it.canonicalize().ok() == here);
    std::path::absolute(shown.unwrap_or_default().join(path))
}

/// Whether there is such a file.
///
/// # Errors
/// It cannot be read, or a directory on the way to it.
fn is_readable(path: &Path) -> Result<bool, Failure> {
    let found = match std::fs::metadata(path) {
        Ok(found) if found.is_file() => std::fs::File::open(path).map(drop),
        Ok(_) => return Ok(false),
        Err(error) => Err(error),
    };
    match found {
        Err(error) if error.kind() == ErrorKind::PermissionDenied => Err(local(path, &error)),
        found => Ok(found.is_ok()),
    }
}

fn text(path: &Path) -> Result<&str, Failure> {
    path.to_str()
        .ok_or_else(|| Failure::Usage(format!("{}: the name is not valid UTF-8", path.display())))
}

/// The message, with a hint to restart a running node.
pub(super) fn success(home: &Home, text: &str) -> String {
    let runs = process::holder(home).ok().flatten().is_some();
    let next = match runs {
        true => "; the change takes effect after you run `xmpp disable` and `xmpp enable`",
        false => "",
    };
    format!("Success: {text}{next}\n")
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use super::*;

    #[test]
    fn a_link_to_a_certificate_stays_a_link() {
        let (node, live) = (tempfile::tempdir(), tempfile::tempdir());
        let (node, live) = (node.expect("made"), live.expect("made"));
        let home = Home::new(node.path().to_owned());
        std::fs::write(live.path().join("fullchain1.pem"), "").expect("written");
        let link = live.path().join("fullchain.pem");
        symlink("fullchain1.pem", &link).expect("made");
        let inside = node.path().join("own.pem");
        symlink(&link, &inside).expect("made");
        let kept = |path: &Path| located(&home, path).map_err(|_| "refused");
        assert_eq!(kept(&link), Ok(link.clone()));
        assert_eq!(kept(&inside), Ok(PathBuf::from("own.pem")));
        assert_eq!(kept(&live.path().join("absent.pem")), Err("refused"));
    }
}
