//! Secret files keep matching the secrets that release 0.1.0 has stored from them.

use std::fs;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use anyhow::{Result, ensure};
use callbridge::sidecar::{Sidecar, SidecarConfig};
use callbridge::{Bridge, Config, Secret, Security, Servers};
use tokio::time::timeout;
use xmpp_admin::connection::{AdminClient, Endpoint};
use xmpp_core::router::Level;
use xmpp_node_api::admin::{self, Request};

use super::node::{TIMEOUT, soon};
use super::site::{Node, Site};
use super::{program, this_build};

/// Names of bridges, and their secret files.
const SECRETS: [(&str, &str); 4] = [
    ("mark", "\u{feff}secret\r\n"),
    ("lines", "one\ntwo\n"),
    ("unseen", "secret\u{200b}\n"),
    ("blank", " secret\n"),
];

#[tokio::test]
async fn dubious_secrets_of_the_first_release_keep_working() -> Result<()> {
    let site = Site::new(|_| "")?;
    let node = site.start(1, &this_build()?)?;
    soon(|| node.ask("cluster initialize"))?;
    site.alike(&[&node], Level::NEWEST.0.into())?;

    // The first release removed only the line ends at the end of a file.
    let client = AdminClient::new(Endpoint::Socket(site.path("xmpp1/data/admin.sock")));
    for (name, content) in SECRETS {
        fs::write(site.path(name), content)?;
        let secret = content.trim_end_matches(['\r', '\n']).to_owned();
        let (name, secret) = (name.to_owned(), Some(admin::Secret::new(secret)));
        client.call(&Request::PutBridge { name, secret }).await?;
    }

    // This bridge gets its secret without the mark, as since release 0.2.0.
    fs::copy(site.path("mark"), site.path("later"))?;
    let server = node.port(5223)?;
    for name in SECRETS.map(|(name, _)| name).into_iter().chain(["later"]) {
        let added = format!(
            "--socket data/admin.sock callbridge add-secret {name} --secret-file ../{name}"
        );
        ensure!(warned(&site.path("xmpp1"), "xmpp", &added)?.contains("Warning: "));
        let probe = format!(
            "--name {name} --domain example.test --server {server} --secret-file {name} --ca ca.crt --probe"
        );
        let probed = warned(&site.path(""), "callbridge", &probe)?;
        ensure!(probed.contains(&format!("file={name}")), "{probed}");
    }
    side_car_accepts_both_interpretations(&site, &node).await
}

async fn side_car_accepts_both_interpretations(site: &Site, node: &Node) -> Result<()> {
    let bridge = |secret, security, server: std::net::SocketAddr| {
        let mut config = Config::new("mark", "example.test", secret, security);
        config.servers = Servers::List(vec![server.into()]);
        config.timing.stop = Duration::ZERO;
        config
    };
    let (file, ca) = (Secret::File(site.path("mark")), site.path("ca.crt"));
    let upstream = bridge(file.clone(), Security::Tls { ca }, node.port(5223)?);
    let side_car = Sidecar::bind(upstream, SidecarConfig::new(node.port(0)?, file)).await?;
    let address = side_car.local_addr()?;
    let stop = tokio_util::sync::CancellationToken::new();
    let running = tokio::spawn(side_car.run(stop.clone(), |_| ()));
    for secret in ["secret", "\u{feff}secret"] {
        let config = bridge(Secret::text(secret), Security::LoopbackOnly, address);
        let (component, _receiver) = Bridge::start(config)?;
        timeout(TIMEOUT, component.registered()).await??;
        component.stop().await;
    }
    stop.cancel();
    running.await??;
    Ok(())
}

/// Runs a program of this build, which must succeed, and returns what it wrote to standard error.
fn warned(dir: &Path, name: &str, arguments: &str) -> Result<String> {
    let mut command = Command::new(program(name)?);
    let output = command
        .args(arguments.split(' '))
        .current_dir(dir)
        .output()?;
    let errors = String::from_utf8(output.stderr)?;
    ensure!(output.status.success(), "{name} {arguments}: {errors}");
    Ok(errors)
}
