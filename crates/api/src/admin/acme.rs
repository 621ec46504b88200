//! Certificates from a public CA by ACME (RFC 8555).

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use crate::time::Timestamp;

/// The ACME settings of a cluster.
#[skip_serializing_none]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Acme {
    /// Whether the cluster orders and presents certificates. Default `false`.
    pub enabled: bool,
    /// The HTTPS URL of the CA's directory. Required if `enabled` is set.
    pub directory: String,
    /// Whether you accept the CA's terms of service. Required if `enabled` is set.
    pub terms_accepted: bool,
    /// The email address at which the CA can contact you.
    pub email: Option<String>,
    /// The CA certificates that the directory's TLS certificate is verified with, in PEM; by
    /// default those of the system.
    pub ca: Option<String>,
    /// The port on which members answer HTTP-01 challenges. Default 80; another port requires a
    /// proxy on port 80.
    pub port: u16,
    /// Whether to order certificates without first testing that each name leads to a member.
    /// Default `false`.
    pub skip_check: bool,
    /// The names that get no certificate, at most 100.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub exclude: Vec<String>,
    /// How often the settings were stored. If `set_acme` has this field, it fails with `conflict`
    /// unless the number is current.
    pub generation: Option<u64>,
}

impl Default for Acme {
    fn default() -> Self {
        Self {
            enabled: false,
            directory: String::new(),
            terms_accepted: false,
            email: None,
            ca: None,
            port: 80,
            skip_check: false,
            exclude: Vec::new(),
            generation: None,
        }
    }
}

/// The ACME certificates of a cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct AcmeStatus {
    /// The names that need a certificate, sorted. Empty while ACME is disabled.
    pub names: Vec<AcmeName>,
    /// A name of the members to which other web servers can redirect challenges.
    pub redirect_host: String,
    /// The addresses on which the responding node cannot answer challenges, each with the reason.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub port_errors: Vec<String>,
}

/// The ACME settings and certificates of a cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct AcmeState {
    /// The settings.
    pub settings: Acme,
    /// The certificates.
    pub status: AcmeStatus,
}

/// The certificate of one DNS name.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct AcmeName {
    /// The DNS name.
    pub name: String,
    /// When the newest certificate expires; absent if none was issued.
    pub expires: Option<Timestamp>,
    /// The length of that certificate's whole period of validity.
    pub lifetime_seconds: Option<u64>,
    /// When the next certificate is ordered; absent while an order is pending.
    pub next_attempt: Option<Timestamp>,
    /// Whether members present the certificate that was set for the domain instead.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub overridden: bool,
    /// Why the last attempt failed; absent after a success.
    pub failure: Option<AcmeFailure>,
}

/// A failure to get a certificate.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct AcmeFailure {
    /// The time of the first failure in a row.
    pub since: Timestamp,
    /// The cause of the last failure.
    pub cause: String,
    /// What to do, one suggestion on each line.
    pub fix: String,
}

impl AcmeStatus {
    /// The redirect that another web server needs if it has the DNS name `name`.
    #[must_use]
    pub fn redirect(&self, name: &str) -> String {
        let host = &self.redirect_host;
        let path = "/.well-known/acme-challenge/";
        format!(
            "redirect http://{name}{path} to http://{host}{path} (nginx: `location {path} {{ return 301 http://{host}$request_uri; }}`)"
        )
    }
}
