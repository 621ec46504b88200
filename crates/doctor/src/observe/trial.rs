//! Tries the steps of a bridge: finds servers, connects, secures the connection, opens a stream,
//! does the handshake, and disconnects.
//!
//! It asks for XEP-0198 in its header, so the handshake only authenticates and does not disturb the
//! present stream of the bridge. A server without this attribute in its own header would bind the
//! stream, so it gets no handshake.

use std::net::SocketAddr;

use futures::future::join_all;
use rustls::RootCertStore;
use rustls::pki_types::ServerName;
use secrecy::{ExposeSecret as _, SecretString};
use tokio::time::timeout;
use xmpp_protocol::error::StreamCondition;
use xmpp_protocol::xml::element;
use xmpp_protocol::{handshake, ns};

use super::ports::{ANSWER_TIMEOUT, connect};
use crate::facts::{Attempt, Distrust, Outcome, Trial};
use crate::trust;
use crate::wire::{Wire, WireError, secure};

/// The bridge to try.
#[derive(Clone, Debug)]
pub struct Role {
    /// Name of the bridge.
    pub bridge: String,
    /// The bridge's presumed secret.
    pub secret: SecretString,
    /// Another reading of the secret's file, which is tried if the first is refused.
    pub former_secret: Option<SecretString>,
}

/// Tries all servers, each with its name from DNS or the caller.
pub(super) async fn play(
    role: &Role,
    domain: &str,
    servers: Vec<(String, Option<SocketAddr>)>,
    given: usize,
    roots: Option<&RootCertStore>,
) -> Trial {
    let attempts = servers.into_iter().map(async |(server, address)| {
        let outcome = match address {
            None => Outcome::NotConnected(format!("No DNS A or AAAA records for {server}")),
            Some(address) => {
                let attempt = timeout(
                    ANSWER_TIMEOUT,
                    with_either_secret(role, domain, address, roots),
                );
                attempt.await.unwrap_or_else(|_| {
                    let reason = format!("no answer within {} s", ANSWER_TIMEOUT.as_secs());
                    Outcome::NotOpened(None, reason)
                })
            }
        };
        Attempt {
            server,
            address,
            outcome,
        }
    });
    Trial {
        bridge: role.bridge.clone(),
        given,
        attempts: join_all(attempts).await,
    }
}

async fn with_either_secret(
    role: &Role,
    domain: &str,
    address: SocketAddr,
    roots: Option<&RootCertStore>,
) -> Outcome {
    let outcome = attempt(role, &role.secret, domain, address, roots).await;
    match (&outcome, &role.former_secret) {
        (Outcome::Refused(StreamCondition::NotAuthorized), Some(former)) => {
            attempt(role, former, domain, address, roots).await
        }
        _ => outcome,
    }
}

async fn attempt(
    role: &Role,
    secret: &SecretString,
    domain: &str,
    address: SocketAddr,
    roots: Option<&RootCertStore>,
) -> Outcome {
    let tcp = match connect(address).await {
        Ok(tcp) => tcp,
        Err(reason) => return Outcome::NotConnected(reason),
    };
    let Ok(name) = ServerName::try_from(domain.to_owned()) else {
        return Outcome::NotSecured(format!("{domain:?} is not a domain name"));
    };
    let (stream, chain) = match secure(tcp, name, &[]).await {
        Ok(secured) => secured,
        Err(error) => {
            let inner = error.get_ref().and_then(|inner| inner.downcast_ref());
            return match inner {
                Some(rustls::Error::InvalidMessage(_)) => Outcome::NotTls(error.to_string()),
                _ => Outcome::NotSecured(error.to_string()),
            };
        }
    };
    // As a bridge does, this sends the handshake only to a trusted server.
    let Some(leaf) = chain.first() else {
        return Outcome::NotSecured("the server presented no certificate".to_owned());
    };
    if !leaf.covers(domain) {
        return Outcome::NotSecured(format!(
            "the server's certificate is not valid for {domain}"
        ));
    }
    let now = super::now();
    if now < leaf.not_before || now > leaf.not_after {
        let from = leaf.not_before.shown();
        let to = leaf.not_after.shown();
        return Outcome::NotSecured(format!(
            "the server's certificate is valid from {from} to {to} only"
        ));
    }
    let trust = roots.map(|roots| trust::judge(&chain, roots));
    match trust {
        None => return Outcome::NotSecured("no CA is trusted (--trust)".to_owned()),
        Some(Err(Distrust::UnknownIssuer)) => {
            return Outcome::NotSecured(format!(
                "no trusted CA issued the certificate {}",
                leaf.shown()
            ));
        }
        Some(Err(Distrust::Other(reason))) => return Outcome::NotSecured(reason),
        Some(Ok(())) => {}
    }
    let jid = format!("{}.{domain}", role.bridge);
    let unopened = |error: WireError| match error {
        WireError::Stream(condition) => Outcome::NotOpened(
            Some(condition),
            format!("the stream was closed with {}", condition.as_str()),
        ),
        error => Outcome::NotOpened(None, error.to_string()),
    };
    let opened = Wire::open(stream, ns::COMPONENT_ACCEPT, &jid, true).await;
    let (mut wire, header) = match opened {
        Ok(opened) => opened,
        Err(error) => return unopened(error),
    };
    let id = header.id.filter(|_| header.management);
    let Some(id) = id else {
        return match wire.element().await {
            Err(error @ WireError::Stream(_)) => unopened(error),
            _ => {
                let reason = "the server does not authenticate without binding";
                Outcome::NotOpened(None, reason.to_owned())
            }
        };
    };
    let digest = handshake::digest(&id, secret.expose_secret().as_bytes());
    let sent = wire.send(&element("handshake").text(digest)).await;
    let answer = match sent {
        Ok(()) => wire.element().await,
        Err(error) => Err(error),
    };
    match answer {
        Ok(answer) if answer.is("handshake", ns::COMPONENT_ACCEPT) => {
            wire.close().await;
            Outcome::Accepted
        }
        Ok(_) => Outcome::NotOpened(None, "the server did not answer the handshake".to_owned()),
        Err(WireError::Stream(
            condition @ (StreamCondition::NotAuthorized | StreamCondition::PolicyViolation),
        )) => Outcome::Refused(condition),
        Err(error) => unopened(error),
    }
}
