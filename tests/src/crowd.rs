//! The users of a [`Lab`], and many clients that connect at once.

use std::process::Command;
use std::sync::Arc;

use anyhow::{Context as _, Result, ensure};
use futures::{StreamExt as _, TryStreamExt as _, stream};
use xmpp_demo::site::DOMAIN;
use xmpp_node_api::admin::{Request, Secret};

use crate::client::Clients;
use crate::lab::Lab;

/// The most connections that are opened at once.
const AT_ONCE: usize = 32;
/// The password of all users.
pub const PASSWORD: &str = "correct horse battery staple";
/// Clients are spread over so many users, since a user with thousands of resources is slow on some
/// servers.
pub const USERS: usize = 128;

/// The name of a user.
pub fn user(number: usize) -> String {
    format!("user{number}")
}

/// Adds a user.
///
/// # Errors
/// If the first node refuses.
pub async fn put_user(lab: &Lab, name: &str) -> Result<()> {
    let request = Request::PutUser {
        name: name.to_owned(),
        password: Secret::new(PASSWORD.to_owned()),
        replace: false,
    };
    lab.cluster.call(0, &request).await?;
    Ok(())
}

/// Clients that trust the nodes of a lab. All users have the password that [`put_user`] gives them.
///
/// # Errors
/// If the lab has no CA.
pub fn trusting(lab: &Lab) -> Result<Arc<Clients>> {
    let callbridge::Security::Tls { ca } = lab.cluster.bridge_config("spare1").security else {
        anyhow::bail!("bridges of the lab use TLS");
    };
    Ok(Arc::new(Clients::new(&ca, PASSWORD)?))
}

/// Lets all nodes show a self-signed certificate with an RSA key, which [`trusting`] and new
/// bridges then trust.
///
/// # Errors
/// If the program `openssl` is missing, or a node refuses the certificate.
pub async fn show_rsa(lab: &Lab, bits: u32) -> Result<()> {
    let pki = lab.cluster.dir().join("pki");
    let words = format!(
        "req -x509 -newkey rsa:{bits} -noenc -days 2 -subj /CN={DOMAIN} -addext subjectAltName=DNS:{DOMAIN} \
         -addext basicConstraints=critical,CA:FALSE -keyout rsa.key -out public-ca.crt"
    );
    let mut openssl = Command::new("openssl");
    let made = openssl.args(words.split(' ')).current_dir(&pki).output();
    let made = made.context("cannot run openssl")?;
    let said = String::from_utf8_lossy(&made.stderr);
    ensure!(made.status.success(), "openssl: {said}");
    std::fs::rename(pki.join("rsa.key"), pki.join("component.key"))?;
    std::fs::write(
        pki.join("component.crt"),
        std::fs::read(pki.join("public-ca.crt"))?,
    )?;
    for node in 0..lab.cluster.sites().len() {
        lab.cluster.call(node, &Request::Reload {}).await?;
    }
    Ok(())
}

/// Runs `make` `count` times, a few at once, and returns the results in order.
///
/// # Errors
/// The first one of `make`.
pub async fn crowd<T>(count: usize, make: impl AsyncFn(usize) -> Result<T>) -> Result<Vec<T>> {
    stream::iter(0..count)
        .map(|number| make(number))
        .buffered(AT_ONCE)
        .try_collect()
        .await
}
