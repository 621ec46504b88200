//! Certificates, keys and secret files with which release 0.1.0 works keep working after the
//! upgrade, with a warning.

use std::fs;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use anyhow::{Result, ensure};
use callbridge::sidecar::{Sidecar, SidecarConfig};
use callbridge::{Bridge, Config, Secret, Security, Servers};
use tokio::time::timeout;

use super::node::{PATIENCE, soon};
use super::site::{Node, Site};
use super::{program, programs_of, this_build};

/// Puts blocks that release 0.1.0 skips into each file: of another format, misspelled, and disabled
/// by indentation.
const DUBIOUS: &str = r#"
other=xmpp2/own.crt
{ sed 's/^-----BEGIN/----BEGIN/' $other; cat ca.crt; openssl x509 -in $other -addtrust serverAuth -trustout; } >new
openssl crl2pkcs7 -nocrl -certfile $other >>new
mv new ca.crt
for file in own.crt own.key; do
    { sed 's/^/  /' xmpp2/$file; cat xmpp1/$file; } >new
    mv new xmpp1/$file
done
"#;

/// Names of bridges, and their secret files.
const SECRETS: [(&str, &str); 4] = [
    ("mark", "\u{feff}secret\r\n"),
    ("lines", "one\ntwo\n"),
    ("unseen", "secret\u{200b}\n"),
    ("blank", " secret\n"),
];

#[tokio::test]
#[ignore = "needs the programs of earlier releases: make test-all"]
async fn dubious_files_of_the_first_release_keep_working() -> Result<()> {
    let site = Site::new(|_| "")?;
    site.shell(DUBIOUS)?;
    let add = |name: &str| format!("callbridge add-secret {name} --secret-file ../{name}");
    let mut node = site.start(1, &programs_of("751e93e")?)?;
    soon(|| node.ask("cluster initialize"))?;
    for (name, content) in SECRETS {
        fs::write(site.path(name), content)?;
        soon(|| node.ask(&add(name)))?;
    }

    // The new program checks the configuration while the old one runs.
    let checked = warned(
        &site.path("xmpp1"),
        "xmpp-node",
        "--config node.toml --check",
    )?;
    for warning in [
        "peer.ca",
        "trust settings",
        "PKCS #7",
        "five hyphens",
        "peer.key",
    ] {
        ensure!(checked.contains(warning), "{checked}");
    }
    ensure!(warned(&site.path(""), "pki", "inspect ./ca.crt")?.contains("PKCS #7"));
    node.stop()?;
    let node = site.start(1, &this_build()?)?;
    site.alike(&[&node], 0)?;
    soon(|| {
        ensure!(node.log().contains("may be skipped"), "{}", node.log());
        Ok(())
    })?;

    // This bridge gets its secret without the mark, as since release 0.2.0.
    fs::copy(site.path("mark"), site.path("later"))?;
    let server = node.port(5223)?;
    for name in SECRETS.map(|(name, _)| name).into_iter().chain(["later"]) {
        let added = format!("--socket data/admin.sock {}", add(name));
        ensure!(warned(&site.path("xmpp1"), "xmpp", &added)?.contains("Warning: "));
        let probe = format!(
            "--name {name} --domain example.test --server {server} --secret-file {name} --ca ca.crt --probe"
        );
        let probed = warned(&site.path(""), "callbridge", &probe)?;
        ensure!(probed.contains(&format!("file={name}")), "{probed}");
        ensure!(probed.contains("file=ca.crt"), "{probed}");
    }
    side_car_accepts_both_readings(&site, &node).await
}

async fn side_car_accepts_both_readings(site: &Site, node: &Node) -> Result<()> {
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
        timeout(PATIENCE, component.registered()).await??;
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
