//! A throw-away CA and certificates, for tests only.

use std::path::PathBuf;

use rcgen::{
    BasicConstraints, CertificateParams, CertifiedIssuer, DnType, ExtendedKeyUsagePurpose, IsCa,
    KeyPair, KeyUsagePurpose, SanType, SerialNumber, SignatureAlgorithm,
};
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject as _;
use tempfile::TempDir;

use super::{ComponentFiles, PeerFiles, PeerIdentity, TlsFiles, Trust};

/// A directory of PEM files under one CA.
pub struct TestPki {
    dir: TempDir,
    ca: CertifiedIssuer<'static, KeyPair>,
}

/// The content of a certificate.
#[derive(Default)]
pub struct Leaf<'a> {
    /// DNS names.
    pub dns: &'a [&'a str],
    /// URI names.
    pub uris: &'a [&'a str],
    /// The year of its end; 0: far away.
    pub until: i32,
    /// Usable by clients only.
    pub client_only: bool,
    /// Usable by servers only.
    pub server_only: bool,
}

impl TestPki {
    /// Creates a CA in a temporary directory.
    #[expect(clippy::new_without_default, reason = "it writes files")]
    pub fn new() -> Self {
        Self::with(&rcgen::PKCS_ECDSA_P256_SHA256)
    }

    /// Creates a CA with Ed25519. Its signatures have a fixed length, so handshakes have one too.
    pub fn with_fixed_lengths() -> Self {
        Self::with(&rcgen::PKCS_ED25519)
    }

    fn with(algorithm: &'static SignatureAlgorithm) -> Self {
        let dir = tempfile::tempdir().expect("a temporary directory");
        let ca = authority("internal", algorithm);
        let pki = Self { dir, ca };
        pki.write("ca.crt", &pki.ca.pem());
        pki
    }

    /// The path of a file in the directory.
    pub fn path(&self, file: &str) -> PathBuf {
        self.dir.path().join(file)
    }

    /// Writes a file into the directory.
    pub fn write(&self, file: &str, content: &str) {
        std::fs::write(self.path(file), content).expect("the directory is ours");
    }

    /// Writes `<name>.crt` and `<name>.key`, signed by the CA.
    pub fn issue(&self, name: &str, leaf: &Leaf<'_>) {
        self.issue_by(&self.ca, name, leaf);
    }

    /// Writes `<name>.crt` and `<name>.key`, signed by a CA that nobody knows.
    pub fn issue_foreign(&self, name: &str, leaf: &Leaf<'_>) {
        self.issue_by(&authority("foreign", self.ca.key().algorithm()), name, leaf);
    }

    /// Writes `<name>.crt` and `<name>.key` for an identity.
    pub fn issue_role(&self, name: &str, identity: &PeerIdentity) {
        self.issue(
            name,
            &Leaf {
                uris: &[&identity.uri()],
                ..Leaf::default()
            },
        );
    }

    /// Writes `<name>.crt` and `<name>.key`, signed by itself and, as openssl does it, a CA.
    pub fn issue_self_signed(&self, name: &str) {
        let own = authority(name, self.ca.key().algorithm());
        self.write(&format!("{name}.crt"), &own.pem());
        self.write(&format!("{name}.key"), &own.key().serialize_pem());
    }

    /// The certificate in `<name>.crt`.
    pub fn read_der(&self, name: &str) -> CertificateDer<'static> {
        CertificateDer::from_pem_file(self.path(&format!("{name}.crt"))).expect("issued before")
    }

    /// The files of a node of that name, all issued.
    pub fn node(&self, name: &str, domain: &str) -> TlsFiles {
        let component = format!("{name}-component");
        self.issue(
            &component,
            &Leaf {
                dns: &[domain],
                ..Leaf::default()
            },
        );
        self.issue_role(name, &PeerIdentity::node(name));
        TlsFiles {
            component: ComponentFiles {
                certificate: self.path(&format!("{component}.crt")),
                key: self.path(&format!("{component}.key")),
                chain: None,
                client_ca: None,
                domain: domain.to_owned(),
            },
            users: None,
            peer: PeerFiles {
                role: Some(PeerIdentity::node(name)),
                ..self.client(name)
            },
        }
    }

    /// The files of an internal client, issued before under that name.
    pub fn client(&self, name: &str) -> PeerFiles {
        PeerFiles {
            certificate: self.path(&format!("{name}.crt")),
            key: self.path(&format!("{name}.key")),
            trust: Trust::Ca(self.path("ca.crt")),
            role: None,
        }
    }

    fn issue_by(&self, ca: &CertifiedIssuer<'static, KeyPair>, name: &str, leaf: &Leaf<'_>) {
        let key = KeyPair::generate_for(ca.key().algorithm()).expect("a key");
        let dns = leaf
            .dns
            .iter()
            .map(|&name| name.to_owned())
            .collect::<Vec<_>>();
        let mut params = CertificateParams::new(dns).expect("names in ASCII");
        for &uri in leaf.uris {
            params
                .subject_alt_names
                .push(SanType::URI(uri.try_into().expect("a URI in ASCII")));
        }
        if !leaf.server_only {
            params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ClientAuth];
        }
        if !leaf.client_only {
            params
                .extended_key_usages
                .push(ExtendedKeyUsagePurpose::ServerAuth);
        }
        if leaf.until != 0 {
            params.not_after = rcgen::date_time_ymd(leaf.until, 1, 1);
        }
        params.serial_number = Some(serial_number(&key));
        let certificate = params.signed_by(&key, ca).expect("the CA signs");
        self.write(&format!("{name}.crt"), &certificate.pem());
        self.write(&format!("{name}.key"), &key.serialize_pem());
    }
}

fn authority(
    name: &str,
    algorithm: &'static SignatureAlgorithm,
) -> CertifiedIssuer<'static, KeyPair> {
    let mut params = CertificateParams::default();
    params.distinguished_name.push(DnType::CommonName, name);
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    params.key_usages = vec![KeyUsagePurpose::KeyCertSign];
    let key = KeyPair::generate_for(algorithm).expect("a key");
    params.serial_number = Some(serial_number(&key));
    CertifiedIssuer::self_signed(params, key).expect("a CA signs itself")
}

/// A number for this key. Unlike the default, it never begins with a zero, which DER would omit.
fn serial_number(key: &KeyPair) -> SerialNumber {
    [&[1], &key.public_key_raw()[..16]].concat().into()
}
