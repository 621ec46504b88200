//! The CAs by which members check the certificates of bridges (`tls.bridgeCA`) and of clients
//! (`clients.clientCA`), and those that they add to the CAs of the system (`trustedCA`).
//!
//! **Members get a copy of each CA**, in the ConfigMap of their configuration. The copy is replaced
//! only by another good CA, so a faulty or deleted original disturbs no member. Members read a
//! changed CA again by themselves. For this reason the copy is not part of the hash of the
//! configuration, by which pods are restarted. Only `trustedCA` is, because members read it once.
//!
//! **A CA that was never good holds back both the ConfigMap and the StatefulSet.** Without the file
//! a member would not start, and without the setting it would accept peers that the resource
//! excludes. Members that run stay as they are meanwhile.
//!
//! Bound: a bundle of CAs has at most [`MAX_CA_BYTES`] bytes.

use rustls::RootCertStore;
use xmpp_files::pem;
use xmpp_node_api::admin::MAX_CA_BYTES;

use super::{Secrets, pem_text};
use crate::crd::CaRef;
use crate::model::Problem;
use crate::model::cluster::Cluster;

/// A CA for members.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Ca {
    /// The resource names no CA.
    #[default]
    NotAsked,
    /// The current CA, or the last good one, in PEM.
    Known(String),
    /// The resource names a CA, and there never was a good one.
    Unknown,
}

/// The CAs for members.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Cas {
    /// The CAs for bridges' certificates.
    pub bridges: Ca,
    /// The CAs for clients' certificates.
    pub clients: Ca,
    /// The CAs for the servers to which members connect.
    pub trusted: Ca,
}

impl Cas {
    /// Whether members can get every CA that the resource names.
    pub fn are_known(&self) -> bool {
        ![&self.bridges, &self.clients, &self.trusted].contains(&&Ca::Unknown)
    }
}

impl Ca {
    /// The CA in PEM, if members get one.
    pub fn pem(&self) -> Option<&str> {
        match self {
            Self::Known(pem) => Some(pem),
            Self::NotAsked | Self::Unknown => None,
        }
    }
}

/// The CAs that members get. `kept` contains the copies that they have, in the order of [`Cas`].
pub fn cas(cluster: &Cluster, secrets: &Secrets, kept: [Option<&str>; 3]) -> Cas {
    let [bridges, clients, trusted] = kept;
    let known = |asked: Option<&CaRef>, kept: Option<&str>| {
        let Some(asked) = asked else {
            return Ca::NotAsked;
        };
        let good = read_ca(asked, secrets).ok();
        good.or_else(|| kept.map(str::to_owned))
            .map_or(Ca::Unknown, Ca::Known)
    };
    Cas {
        bridges: known(cluster.spec.bridge_ca(), bridges),
        clients: known(cluster.spec.client_ca(), clients),
        trusted: known(cluster.spec.trusted_ca.as_ref(), trusted),
    }
}

/// The problem of a CA that the resource names.
pub fn ca_problem(cluster: &Cluster, secrets: &Secrets, cas: &Cas) -> Option<Problem> {
    let asked = [
        ("spec.tls.bridgeCA", cluster.spec.bridge_ca(), &cas.bridges),
        (
            "spec.clients.clientCA",
            cluster.spec.client_ca(),
            &cas.clients,
        ),
        (
            "spec.trustedCA",
            cluster.spec.trusted_ca.as_ref(),
            &cas.trusted,
        ),
    ];
    asked.into_iter().find_map(|(field, asked, known)| {
        let asked = asked?;
        let problem = read_ca(asked, secrets).err()?;
        let after = match known {
            Ca::Known(_) => "members keep using the last valid CA",
            Ca::NotAsked | Ca::Unknown => "members are not updated until this is fixed",
        };
        let (kind, name, _) = asked.source();
        Some(problem.at(&format!("{field}: {kind} {name}")).then(after))
    })
}

/// The CAs at a place that the resource names, in PEM.
///
/// # Errors
/// What is wrong with the object.
pub fn read_ca(asked: &CaRef, secrets: &Secrets) -> Result<String, Problem> {
    let (kind, name, key) = asked.source();
    let of_secret = kind == "Secret";
    let found = if of_secret {
        &secrets.given
    } else {
        &secrets.maps
    };
    let Some(data) = found.get(name).and_then(Option::as_ref) else {
        let reason = if of_secret {
            "SecretMissing"
        } else {
            "ConfigMapMissing"
        };
        return Err(Problem::new(
            reason,
            format!("does not exist: create it with the key {key}"),
        ));
    };
    let Some(bytes) = data.get(key).filter(|bytes| !bytes.is_empty()) else {
        let reason = if of_secret {
            "SecretIncomplete"
        } else {
            "ConfigMapIncomplete"
        };
        let what =
            format!("has no {key}: add the PEM-encoded CA under that key, or specify another key");
        return Err(Problem::new(reason, what));
    };
    let unreadable = |what: &str| Err(Problem::new("CaUnreadable", format!("{key} {what}")));
    let pem = pem_text(bytes);
    if pem.len() > MAX_CA_BYTES {
        return unreadable(&format!(
            "has more than {MAX_CA_BYTES} bytes: keep only the CAs that are needed"
        ));
    }
    // The copy is in a ConfigMap, which more people may read than Secrets.
    if pem.contains("PRIVATE KEY") {
        return unreadable("contains a private key: put only certificates there");
    }
    let mut roots = RootCertStore::empty();
    let all = match pem::certificates(bytes) {
        Ok(all) => all,
        Err(problem) => return unreadable(&problem.to_string()),
    };
    if all.into_iter().all(|one| roots.add(one).is_ok()) {
        Ok(pem)
    } else {
        unreadable(
            "contains something other than certificates in PEM format: remove everything except the CA",
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::build::tests::cluster;
    use crate::keyring::Data;
    use xmpp_net::issue::Authority;

    fn asking() -> Cluster {
        let mut cluster = cluster("full");
        cluster.spec.trusted_ca = None;
        let given = |name: &str| crate::crd::CaKeyRef {
            name: name.to_owned(),
            key: None,
        };
        let tls = cluster.spec.tls.as_mut().expect("the full example");
        tls.bridge_ca = Some(CaRef {
            secret_ref: Some(given("devices")),
            config_map_ref: None,
        });
        let clients = cluster.spec.clients.as_mut().expect("the full example");
        clients.client_ca = Some(CaRef {
            secret_ref: None,
            config_map_ref: Some(given("people")),
        });
        cluster
    }

    fn holding(pem: &str) -> Option<Data> {
        Some(Data::from([("ca.crt".to_owned(), pem.as_bytes().to_vec())]))
    }

    #[test]
    fn the_last_good_ca_is_kept_and_what_is_wrong_is_said() {
        let cluster = asking();
        let now = "2026-03-01T12:00:00Z".parse().expect("a time");
        let pair = Authority::create("a CA", now, 30).expect("made");
        let mut secrets = Secrets::default();
        let said = |secrets: &Secrets, kept: Option<&str>| {
            let cas = cas(&cluster, secrets, [kept; 3]);
            let Problem { reason, message } =
                ca_problem(&cluster, secrets, &cas).unwrap_or_default();
            (cas.are_known(), reason, message)
        };
        let (known, reason, message) = said(&secrets, None);
        assert!(!known);
        assert_eq!(reason, "SecretMissing");
        for word in [
            "spec.tls.bridgeCA",
            "Secret devices",
            "ca.crt",
            "not updated",
        ] {
            assert!(message.contains(word), "{message}");
        }
        assert!(said(&secrets, Some("old")).2.contains("last valid"));
        secrets
            .given
            .insert("devices".to_owned(), holding(&pair.certificate));
        let (known, reason, message) = said(&secrets, None);
        assert!(!known && message.contains("spec.clients.clientCA: ConfigMap people"));
        assert_eq!(reason, "ConfigMapMissing");
        let bad = [
            ("", "ConfigMapIncomplete"),
            ("rubbish", "CaUnreadable"),
            (&format!("{}{}", pair.certificate, pair.key), "CaUnreadable"),
            (&"x".repeat(MAX_CA_BYTES + 1), "CaUnreadable"),
        ];
        for (pem, expected) in bad {
            secrets.maps.insert("people".to_owned(), holding(pem));
            let (known, reason, message) = said(&secrets, Some("old"));
            assert!(known && !message.contains("PRIVATE"), "{message}");
            assert_eq!(reason, expected);
        }
        secrets
            .maps
            .insert("people".to_owned(), holding(&pair.certificate));
        assert_eq!(said(&secrets, Some("old")), (true, "", String::new()));
        let cas = cas(&cluster, &secrets, [Some("old"), None, None]);
        assert_eq!(cas.bridges.pem(), Some(pair.certificate.as_str()));
        assert_eq!(cas.clients.pem(), Some(pair.certificate.as_str()));
    }

    #[test]
    fn a_ca_is_read_as_a_node_reads_it() {
        let (cluster, now) = (asking(), "2026-03-01T12:00:00Z".parse().expect("a time"));
        let ca = Authority::create("a CA", now, 30)
            .expect("made")
            .certificate;
        let read = |bytes: Vec<u8>| {
            let mut secrets = Secrets::default();
            let data = Data::from([("ca.crt".to_owned(), bytes)]);
            secrets.given.insert("devices".to_owned(), Some(data));
            read_ca(cluster.spec.bridge_ca().expect("asked"), &secrets)
        };
        let wide = format!("\u{feff}{ca}");
        let wide = wide.encode_utf16().flat_map(u16::to_le_bytes).collect();
        assert_eq!(read(wide).as_ref(), Ok(&ca));
        let latin = read([b"M\xfcller\n", ca.as_bytes()].concat());
        assert!(latin.is_ok_and(|text| text.ends_with(&ca)));
        let der = pem::certificates(ca.as_bytes()).expect("one")[0].to_vec();
        let problem = read(der).expect_err("no PEM").message;
        assert!(problem.contains("openssl x509 -inform der"), "{problem}");
    }
}
