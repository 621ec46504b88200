//! Federation with other XMPP servers.

use std::collections::BTreeSet;

use kube::KubeSchema;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use super::domains::DOMAIN;
use super::{CaRef, XmppClusterSpec};

/// Federation with other XMPP servers. `mode`, `allow`, `push` and `rejectStrangers` apply to
/// `spec.domain`.
#[skip_serializing_none]
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[x_kube(validation = Rule::new("!has(self.allow) || has(self.mode)").message("allow needs a mode: set mode to List to federate only with these domains"))]
pub struct FederationSpec {
    /// The remote domains that users can reach. Default `Open`.
    pub mode: Option<FederationModeKind>,
    /// The remote domains of the mode `List`, each with its subdomains. At most 200.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 200), inner(length(min = 1, max = 253), regex(pattern = DOMAIN)))]
    pub allow: Vec<String>,
    /// In the mode `List`, also allows push notifications through any app server. Default false.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub push: bool,
    /// Rejects messages from remote users who are not contacts. Default false.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub reject_strangers: bool,
    /// Additional local domains that federate, at most 32. Domains that are not listed do not
    /// federate.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 32))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["name".into()]))]
    pub domains: Vec<FederatedDomain>,
    /// The room services and publish-subscribe services that remote users may use, such as
    /// `conference.example.test`. At most 32. The domain that a service belongs to needs the
    /// mode `List` or `Open`. By default, all rooms are closed to remote users.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 32), inner(length(min = 1, max = 253), regex(pattern = DOMAIN)))]
    pub room_services: Vec<String>,
    /// The names of the bridges that federate, at most 32. By default, no bridge federates.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(
        length(max = 32),
        inner(
            length(min = 1, max = 40),
            regex(pattern = r"^[a-z0-9]([a-z0-9-]*[a-z0-9])?$")
        )
    )]
    pub bridges: Vec<String>,
    /// Blocked remote domains, each with its subdomains. At most 1000. Domains that were blocked
    /// with `kubectl xmpp federation block` also stay blocked.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 1000), inner(length(min = 1, max = 253), regex(pattern = DOMAIN)))]
    pub blocked: Vec<String>,
    /// The address at which other servers can report abuse, such as `mailto:abuse@example.test`.
    #[schemars(length(min = 3, max = 256), regex(pattern = r"^[a-z]+:[!-~]+$"))]
    pub abuse_address: Option<String>,
    /// CAs that are trusted for all remote servers, in addition to the public CAs.
    pub ca: Option<CaRef>,
    /// Certificates or CAs that are each trusted only for one remote domain. At most 64. Requires
    /// cluster level 7.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["domain".into()]))]
    pub trusted: Vec<TrustedDomain>,
    /// Private networks in which DNS may place remote servers, such as `10.0.0.0/8`. At most 64.
    /// By default, members connect only to public addresses and to those in `addresses`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(
        length(max = 64),
        inner(
            length(min = 4, max = 49),
            regex(pattern = r"^[0-9a-fA-F:.]+/[0-9]{1,3}$")
        )
    )]
    pub allowed_networks: Vec<String>,
    /// Fixed addresses of remote domains, which replace their SRV records. At most 64.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["domain".into()]))]
    pub addresses: Vec<RemoteAddressSpec>,
}

/// A local domain that federates.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[x_kube(validation = Rule::new("!has(self.allow) || has(self.mode)").message("allow needs a mode: set mode to List to federate only with these domains"))]
pub struct FederatedDomain {
    /// The name of a domain in `spec.domains`. If it equals `spec.domain`, this entry overrides
    /// the settings for that domain.
    #[schemars(length(min = 1, max = 253), regex(pattern = DOMAIN))]
    pub name: String,
    /// The remote domains that its users can reach. Default `Open`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mode: Option<FederationModeKind>,
    /// The remote domains of the mode `List`, each with its subdomains. At most 200.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 200), inner(length(min = 1, max = 253), regex(pattern = DOMAIN)))]
    pub allow: Vec<String>,
    /// In the mode `List`, also allows push notifications through any app server. Default false.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub push: bool,
    /// Rejects messages from remote users who are not contacts. Default false.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub reject_strangers: bool,
}

/// The federation mode of a domain.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Copy, Debug, PartialEq, Eq)]
pub enum FederationModeKind {
    /// The domain does not federate.
    Disabled,
    /// Only push notifications through remote app servers are allowed.
    Push,
    /// Only the remote domains in `allow` are allowed.
    List,
    /// All remote domains are allowed unless they are blocked.
    Open,
}

/// What is trusted for one remote domain, in addition to the CAs for all domains.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct TrustedDomain {
    /// The remote domain, with its subdomains.
    #[schemars(length(min = 1, max = 253), regex(pattern = DOMAIN))]
    pub domain: String,
    /// The certificate of its CA, or the server's own certificate, which may be self-signed.
    pub ca: CaRef,
}

/// The fixed address of a remote domain.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct RemoteAddressSpec {
    /// The remote domain. Its subdomains, such as its room service, need their own entries.
    #[schemars(length(min = 1, max = 253), regex(pattern = DOMAIN))]
    pub domain: String,
    /// DNS name or IP address of the server, which may be private. Use the full name of a Service,
    /// such as `xmpp.chat.svc.cluster.local`.
    #[schemars(
        length(min = 1, max = 253),
        regex(pattern = r"^[a-zA-Z0-9:]([-a-zA-Z0-9.:]*[a-zA-Z0-9:])?$")
    )]
    pub host: String,
    /// The server's port. Default 5269, or 5270 with `directTLS`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 65_535))]
    pub port: Option<i32>,
    /// Uses direct TLS (XEP-0368) instead of STARTTLS. Default false.
    #[serde(
        default,
        rename = "directTLS",
        skip_serializing_if = "std::ops::Not::not"
    )]
    pub direct_tls: bool,
}

impl RemoteAddressSpec {
    /// The port, with its default.
    pub fn port(&self) -> u16 {
        let given = self.port.and_then(|it| u16::try_from(it).ok());
        given.unwrap_or_else(|| crate::model::names::SERVER_PORTS[usize::from(self.direct_tls)].1)
    }
}

impl XmppClusterSpec {
    /// The domains of users that `federation` names, including disabled ones.
    pub fn federated_domains(&self) -> Vec<FederatedDomain> {
        let Some(asked) = &self.federation else {
            return Vec::new();
        };
        let mut all = asked.domains.clone();
        if all.iter().all(|it| it.name != self.domain) {
            all.push(FederatedDomain {
                name: self.domain.clone(),
                mode: asked.mode,
                allow: asked.allow.clone(),
                push: asked.push,
                reject_strangers: asked.reject_strangers,
            });
        }
        all
    }

    /// The domains, room services and bridges to which other servers connect. Each needs SRV
    /// records and a certificate.
    pub fn federated_names(&self) -> BTreeSet<String> {
        let domains = self.federated_domains().into_iter();
        let domains = domains.filter(|it| it.mode != Some(FederationModeKind::Disabled));
        let mut names: BTreeSet<String> = domains.map(|it| it.name).collect();
        if let Some(asked) = self.federation.as_ref().filter(|_| !names.is_empty()) {
            names.extend(asked.room_services.iter().cloned());
            names.extend(
                asked
                    .bridges
                    .iter()
                    .map(|it| format!("{it}.{}", self.domain)),
            );
        }
        names
    }

    /// The names for the certificate of `spec.tls`, beginning with `spec.domain`. An additional
    /// domain with its own certificate must also cover its room services.
    pub fn certificate_names(&self) -> Vec<String> {
        let is_within = |name: &str, domain: &str| {
            name.strip_suffix(domain)
                .is_some_and(|it| it.is_empty() || it.ends_with('.'))
        };
        let has_own = |name: &str| {
            let mut further = self.domains.iter().filter(|it| it.name != self.domain);
            further.any(|it| it.tls.is_some() && is_within(name, &it.name))
        };
        let further = self.federated_names().into_iter();
        let further = further.filter(|it| *it != self.domain && !has_own(it));
        [self.domain.clone()].into_iter().chain(further).collect()
    }
}
