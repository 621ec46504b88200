//! The part of the spec that concerns certificates: the one that members present, and those that bridges need.

use kube::KubeSchema;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{CaRef, XmppClusterSpec};

/// The certificate that members present, from exactly one of `generated`, `secretRef` and `issuerRef`, and the certificates that bridges need.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[x_kube(validation = Rule::new("(has(self.generated) ? 1 : 0) + (has(self.secretRef) ? 1 : 0) + (has(self.issuerRef) ? 1 : 0) == 1").message("tls must have exactly one of generated, secretRef and issuerRef"))]
pub struct TlsSpec {
    /// The operator makes a CA, issues the certificate and renews it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub generated: Option<Generated>,
    /// The certificate comes from a Secret of type `kubernetes.io/tls`, such as cert-manager writes. Its keys are `tls.crt`,
    /// `tls.key` and `ca.crt`; the latter is copied into the Secrets of bridges. A new certificate is used without a restart.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub secret_ref: Option<SecretRef>,
    /// The certificate is issued and renewed by cert-manager. The operator makes a Certificate for the XMPP domain.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub issuer_ref: Option<IssuerRef>,
    /// Requires a certificate of every bridge, in addition to its secret. It must be for the bridge's address and issued by one of
    /// these CAs. Changed CAs are used without a restart. Default: bridges need no certificate.
    #[serde(default, rename = "bridgeCA", skip_serializing_if = "Option::is_none")]
    pub bridge_ca: Option<CaRef>,
}

/// The operator's own CA, which has no settings.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
pub struct Generated {}

/// An issuer of cert-manager.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(deny_unknown_fields)]
pub struct IssuerRef {
    /// Its name.
    #[schemars(length(min = 1, max = 253))]
    pub name: String,
    /// Its kind: `Issuer` (default), `ClusterIssuer`, or that of another issuer.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 63))]
    pub kind: Option<String>,
    /// Its API group. Default `cert-manager.io`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253))]
    pub group: Option<String>,
}

/// A Secret in the same namespace.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(deny_unknown_fields)]
pub struct SecretRef {
    /// Name of the Secret.
    #[schemars(
        length(min = 1, max = 253),
        regex(pattern = r"^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$")
    )]
    pub name: String,
}

impl SecretRef {
    /// Whether a field that may be left out was left out. The API server accepts no empty name.
    #[must_use]
    pub const fn is_absent(&self) -> bool {
        self.name.is_empty()
    }
}

impl XmppClusterSpec {
    /// The user's own certificate, if there is one.
    #[must_use]
    pub fn tls_secret(&self) -> Option<&str> {
        let given = self.tls.as_ref()?.secret_ref.as_ref()?;
        Some(&given.name)
    }

    /// The issuer of cert-manager, if it is to make the certificate.
    #[must_use]
    pub fn issuer(&self) -> Option<&IssuerRef> {
        self.tls.as_ref()?.issuer_ref.as_ref()
    }

    /// Where the CAs of bridges' certificates are, if bridges must show one.
    #[must_use]
    pub fn bridge_ca(&self) -> Option<&CaRef> {
        self.tls.as_ref()?.bridge_ca.as_ref()
    }
}
