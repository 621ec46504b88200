//! Seals, opens and renews the certificate that all members present to clients.

use std::path::Path;

use anyhow::{Context as _, Result, anyhow};
use jiff::Timestamp;
use rcgen::KeyPair;
use secrecy::ExposeSecret as _;
use xmpp_net::issue::Facts;
use xmpp_node_api::admin::{self, Secret};

use super::{Authority, DOMAIN_CA, DOMAIN_NODE, first, read};
use crate::security::sealing::SealingKey;
use crate::security::tls::Shown;

/// A certificate with its sealed key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Sealed {
    /// The certificate and that of its CA, in PEM.
    pub chain: String,
    /// The key in PEM, sealed.
    pub key: Vec<u8>,
}

/// The node's certificate from the domain CA; `None` if the node presents another one, `own`.
pub fn of_node(dir: &Path, own: &Shown, sealing: &SealingKey) -> Result<Option<Sealed>> {
    let chain = read(dir, DOMAIN_NODE.certificate)?;
    if !own.is_like(&first(&chain)?) || !Authority::read(dir, DOMAIN_CA)?.has_issued(&chain)? {
        return Ok(None);
    }

    let key = Secret::new(read(dir, DOMAIN_NODE.key)?);
    let key = sealing.seal(LABEL, key.expose().as_bytes())?;
    Ok(Some(Sealed { chain, key }))
}

/// The certificate for handshakes, and its dates.
pub fn open(shared: &Sealed, domain: &str, sealing: &SealingKey) -> Result<(Shown, Facts)> {
    let facts = Facts::read(&shared.chain).context("the certificate is malformed")?;
    let pair = admin::Certificate {
        chain: shared.chain.clone(),
        key: key(shared, sealing)?,
    };
    let (shown, _) = Shown::of_domain(domain, &pair).map_err(|fault| anyhow!("{fault}"))?;
    Ok((shown, facts))
}

/// The next certificate for the same key; `None` if it is not due, or is from another CA.
pub fn renewed(
    dir: &Path,
    shared: &Sealed,
    domain: &str,
    sealing: &SealingKey,
    now: Timestamp,
) -> Result<Option<Sealed>> {
    let facts = Facts::read(&shared.chain).context("the certificate is malformed")?;
    if !facts.is_due(now) && facts.not_before <= now {
        return Ok(None);
    }

    let authority = Authority::read(dir, DOMAIN_CA)?;
    if !authority.has_issued(&shared.chain)? {
        return Ok(None);
    }

    let pair = KeyPair::from_pem(key(shared, sealing)?.expose())?;
    Ok(Some(Sealed {
        chain: authority.serve(domain, &pair, now)?,
        key: shared.key.clone(),
    }))
}

fn key(shared: &Sealed, sealing: &SealingKey) -> Result<Secret> {
    let key = sealing.open(LABEL, &shared.key)?;
    Ok(Secret::new(str::from_utf8(key.expose_secret())?.to_owned()))
}

/// What is authenticated with the sealed key.
const LABEL: &str = "key of the shared certificate";
