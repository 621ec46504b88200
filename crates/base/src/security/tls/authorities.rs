//! The two CAs of a cluster that `xmpp init` has made, and the certificates that they issue. Every
//! member has both with their keys, so the loss of a host loses nothing.
//!
//! | Files, each `.crt` and `.key` | Are | Valid for |
//! |---|---|---|
//! | `internal-ca` | the CA by which nodes know each other | 20 years |
//! | `internal-node` | this node's certificate for other nodes, followed by that of the CA | 20 years |
//! | `domain-ca` | the CA for clients and bridges | 20 years |
//! | `domain-node` | this node's certificate for them, for the domain and `*.<domain>` | a year; the node renews it |
//!
//! A shorter life of `internal-node` would protect nothing, since the key of its CA lies beside it.
//! Apple's systems refuse server certificates of more than 825 days from any CA. People install
//! `domain-ca` on their devices, so name constraints (RFC 5280, 4.2.1.10) confine it to the domain.

pub mod backup;
pub mod shared;

use std::fmt;
use std::path::Path;

use anyhow::{Context as _, Result, anyhow};
use jiff::Timestamp;
use rcgen::{
    BasicConstraints, CertificateParams, CertificateSigningRequestParams, CidrSubnet,
    DistinguishedName, DnType, ExtendedKeyUsagePurpose, GeneralSubtree, IsCa, Issuer, KeyPair,
    KeyUsagePurpose, NameConstraints, PublicKeyData, SanType,
};
use rustix::process::geteuid;
use rustls::pki_types::CertificateDer;
use serde::{Deserialize, Serialize};
use x509_parser::prelude::{FromDer as _, X509Certificate};
use xmpp_files::private::write_private;
use xmpp_files::{bounded, pem};
use xmpp_net::issue::{Facts, set_validity};
use xmpp_node_api::admin::Secret;

use super::PeerIdentity;
use crate::runtime::config_file;
use crate::security::identity::write_atomically;
use crate::security::sealing::random;
use crate::system;

/// The internal CA and the domain CA, with their keys.
#[derive(Debug, Serialize, Deserialize)]
pub struct Authorities {
    internal: Authority,
    domain: Authority,
}

#[derive(Debug, Serialize, Deserialize)]
struct Authority {
    certificate: String,
    key: Secret,
}

/// The names of the files of a certificate and its key.
#[derive(Clone, Copy, Debug)]
pub struct Files {
    /// The file name of the certificate.
    pub certificate: &'static str,
    /// The file name of the key.
    pub key: &'static str,
}

/// The key by which a node proves who it is to other nodes. It never leaves its host.
pub struct NodeKey(KeyPair);

impl fmt::Debug for NodeKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("NodeKey")
    }
}

impl NodeKey {
    /// A new key.
    ///
    /// # Errors
    /// The system gave no random numbers.
    pub fn generate() -> Result<Self> {
        Ok(Self(KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256)?))
    }

    /// A certificate request (PKCS #10) in PEM.
    ///
    /// # Errors
    /// The system gave no random numbers.
    pub fn request(&self) -> Result<String> {
        let request = CertificateParams::default().serialize_request(&self.0)?;
        Ok(request.pem()?)
    }
}

impl Authorities {
    /// New CAs for the cluster of a domain.
    ///
    /// # Errors
    /// The system gave no random numbers.
    pub fn create(domain: &str) -> Result<Self> {
        let within = NameConstraints {
            permitted_subtrees: vec![GeneralSubtree::DnsName(domain.to_owned())],
            excluded_subtrees: vec![
                GeneralSubtree::IpAddress(CidrSubnet::V4([0; 4], [0; 4])),
                GeneralSubtree::IpAddress(CidrSubnet::V6([0; 16], [0; 16])),
            ],
        };
        // Stores of certificates confuse CAs of the same name.
        let tag = u32::from_le_bytes(random()?);
        Ok(Self {
            internal: Authority::create(&format!("XMPP internal CA {tag:08x}"), None)?,
            domain: Authority::create(&format!("XMPP CA {tag:08x} of {domain}"), Some(within))?,
        })
    }

    /// Reads them from a node's directory.
    ///
    /// # Errors
    /// A file cannot be read.
    pub fn read(dir: &Path) -> Result<Self> {
        Ok(Self {
            internal: Authority::read(dir, INTERNAL_CA)?,
            domain: Authority::read(dir, DOMAIN_CA)?,
        })
    }

    /// The certificate of the internal CA.
    ///
    /// # Errors
    /// It is damaged.
    pub fn internal(&self) -> Result<CertificateDer<'static>> {
        first(&self.internal.certificate).context(INTERNAL_CA.certificate)
    }

    /// The certificate of the CA for clients and bridges.
    ///
    /// # Errors
    /// It is damaged.
    pub fn domain(&self) -> Result<CertificateDer<'static>> {
        first(&self.domain.certificate).context(DOMAIN_CA.certificate)
    }

    /// Issues the certificate of a node, and appends that of the CA. Only the key is taken from the
    /// request.
    ///
    /// # Errors
    /// The request is damaged or not signed by its key, or the CA is damaged.
    pub fn sign(&self, name: &str, request: &str) -> Result<String> {
        let request = CertificateSigningRequestParams::from_pem(request)
            .context("the certificate request")?;
        let mut params = leaf(name, system::jiff_now(), LONG_DAYS)?;
        let role = PeerIdentity::node(name).uri();
        params.subject_alt_names = vec![SanType::URI(role.try_into()?)];
        params
            .extended_key_usages
            .push(ExtendedKeyUsagePurpose::ClientAuth);
        self.internal.sign(&params, &request.public_key)
    }

    /// Writes all files of a node into its directory. `certificate` is what [`Self::sign`] gave for
    /// `key`.
    ///
    /// # Errors
    /// A file cannot be written, or a CA is damaged.
    pub fn install(
        &self,
        dir: &Path,
        domain: &str,
        key: &NodeKey,
        certificate: &str,
    ) -> Result<()> {
        let served_key = KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256)?;
        let served = self.domain.serve(domain, &served_key, system::jiff_now())?;
        let internal = &self.internal;
        let of_domain = &self.domain;
        for (files, certificate, key) in [
            (INTERNAL_CA, &*internal.certificate, internal.key.expose()),
            (DOMAIN_CA, &*of_domain.certificate, of_domain.key.expose()),
            (INTERNAL_NODE, certificate, &*key.0.serialize_pem()),
            (DOMAIN_NODE, &*served, &*served_key.serialize_pem()),
        ] {
            write(dir, files.certificate, certificate)?;
            write(dir, files.key, key)?;
        }
        Ok(())
    }
}

/// Renews the node's certificate for clients and bridges after two thirds of its life, and returns
/// whether it did. The key stays, so one file changes, atomically. A certificate of another CA is
/// left alone.
///
/// # Errors
/// A file cannot be read or written, or is damaged.
pub fn renew(dir: &Path, domain: &str, now: Timestamp) -> Result<bool> {
    let present = read(dir, DOMAIN_NODE.certificate)?;
    let facts = Facts::read(&present).context(DOMAIN_NODE.certificate)?;
    // A certificate that is not valid yet was issued while the clock was wrong.
    if !facts.is_due(now) && facts.not_before <= now {
        return Ok(false);
    }
    let authority = Authority::read(dir, DOMAIN_CA)?;
    if !authority.has_issued(&present)? {
        return Ok(false);
    }
    let key = KeyPair::from_pem(&read(dir, DOMAIN_NODE.key)?).context(DOMAIN_NODE.key)?;
    let renewed = authority.serve(domain, &key, now)?;
    write(dir, DOMAIN_NODE.certificate, &renewed).map(|()| true)
}

/// [`renew`] for a node that does not run, by its configuration file. A node that was off for
/// months has missed its renewal.
///
/// # Errors
/// As [`renew`]. Faults of the configuration file are left to whoever loads it.
pub fn renew_before_start(file: &Path) -> Result<bool> {
    let Ok(config) = config_file::read_text(file).and_then(|it| config_file::parse(&it)) else {
        return Ok(false);
    };
    let Some(dir) = config.cluster.ca_dir else {
        return Ok(false);
    };
    renew(
        &file.parent().unwrap_or(file).join(dir),
        &config.xmpp.domain,
        system::jiff_now(),
    )
}

impl Authority {
    fn create(name: &str, name_constraints: Option<NameConstraints>) -> Result<Self> {
        let mut params = dated(name, system::jiff_now(), LONG_DAYS)?;
        params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
        if name_constraints.is_some() {
            // The constraints say nothing about mail and programs.
            params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth];
        }
        params.name_constraints = name_constraints;
        let key = KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256)?;
        Ok(Self {
            certificate: params.self_signed(&key)?.pem(),
            key: Secret::new(key.serialize_pem()),
        })
    }

    fn read(dir: &Path, files: Files) -> Result<Self> {
        Ok(Self {
            certificate: read(dir, files.certificate)?,
            key: Secret::new(read(dir, files.key)?),
        })
    }

    /// Whether a certificate names this CA as its issuer.
    fn has_issued(&self, certificate: &str) -> Result<bool> {
        let leaf = first(certificate)?;
        let ca = first(&self.certificate)?;
        let leaf = X509Certificate::from_der(&leaf)?.1;
        let ca = X509Certificate::from_der(&ca)?.1;
        Ok(leaf.issuer() == ca.subject())
    }

    /// Issues a certificate for clients and bridges.
    fn serve(&self, domain: &str, key: &KeyPair, now: Timestamp) -> Result<String> {
        let mut params = leaf(domain, now, SERVED_DAYS)?;
        for name in [domain.to_owned(), format!("*.{domain}")] {
            let name = SanType::DnsName(name.try_into()?);
            params.subject_alt_names.push(name);
        }
        self.sign(&params, key)
    }

    /// The certificate, followed by that of this CA.
    fn sign(&self, params: &CertificateParams, key: &impl PublicKeyData) -> Result<String> {
        let own = KeyPair::from_pem(self.key.expose()).context("the key of the CA")?;
        let issuer = Issuer::from_ca_cert_pem(&self.certificate, own)
            .context("the certificate of the CA")?;
        Ok(params.signed_by(key, &issuer)?.pem() + &self.certificate)
    }
}

fn leaf(name: &str, now: Timestamp, days: i64) -> Result<CertificateParams> {
    let mut params = dated(name, now, days)?;
    params.is_ca = IsCa::ExplicitNoCa;
    params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
    params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth];
    params.use_authority_key_identifier_extension = true;
    Ok(params)
}

fn dated(name: &str, now: Timestamp, days: i64) -> Result<CertificateParams> {
    let mut params = CertificateParams::default();
    params.distinguished_name = DistinguishedName::new();
    // RFC 5280, ub-common-name.
    let name: String = name.chars().take(64).collect();
    params.distinguished_name.push(DnType::CommonName, name);
    // The library would derive it from the key, which a renewal keeps. Firefox refuses a serial
    // number that it knows.
    params.serial_number = Some(random::<16>()?.to_vec().into());
    set_validity(&mut params, now, days);
    Ok(params)
}

fn first(text: &str) -> Result<CertificateDer<'static>> {
    let all = pem::certificates(text.as_bytes()).map_err(|fault| anyhow!("{fault}"))?;
    all.into_iter().next().context("has no certificate")
}

fn read(dir: &Path, name: &str) -> Result<String> {
    read_file(&dir.join(name))
}

fn read_file(path: &Path) -> Result<String> {
    let bytes = bounded::read(path, bounded::MAX_BYTES)
        .map_err(|reason| anyhow!("{}: {reason}", path.display()))?;
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

fn write(dir: &Path, name: &str, text: &str) -> Result<()> {
    let path = dir.join(name);
    // Root gives the file to the owner of the directory. systemd kills a node that even tries that.
    if geteuid().is_root() {
        write_private(&path, text.as_bytes()).with_context(|| path.display().to_string())
    } else {
        write_atomically(dir, name, text.as_bytes()).map_err(Into::into)
    }
}

/// The CA by which nodes know each other.
pub const INTERNAL_CA: Files = Files {
    certificate: "internal-ca.crt",
    key: "internal-ca.key",
};
/// What the node shows to other nodes.
pub const INTERNAL_NODE: Files = Files {
    certificate: "internal-node.crt",
    key: "internal-node.key",
};
/// The CA that clients and bridges trust.
pub const DOMAIN_CA: Files = Files {
    certificate: "domain-ca.crt",
    key: "domain-ca.key",
};
/// What the node shows to clients and bridges.
pub const DOMAIN_NODE: Files = Files {
    certificate: "domain-node.crt",
    key: "domain-node.key",
};

const LONG_DAYS: i64 = 7_305;
const SERVED_DAYS: i64 = 365;

#[cfg(test)]
mod tests;
