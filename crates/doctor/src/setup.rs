//! What is left to set up in a cluster. These are no faults: a trial needs none of them.

use xmpp_node_api::shell::word;
use xmpp_node_api::status::{NodeStatus, PrivateCertificate, WebClientStatus};

use crate::fix::Fix;

/// A part of a complete installation.
#[derive(Debug)]
pub struct Step {
    /// The step's name.
    pub title: &'static str,
    /// `None` if it is done.
    pub gap: Option<UnmetRequirement>,
}

/// What a step still lacks.
#[derive(Debug)]
pub struct UnmetRequirement {
    /// What users or administrators notice.
    pub effect: String,
    /// How to complete the step.
    pub fix: Fix,
}

/// The steps that apply to a cluster. One without chat services needs none of those for apps.
pub fn steps(status: &NodeStatus, has_backup: bool) -> Vec<Step> {
    let is_member = status.cluster_id.is_some();
    let has_chat = status.store.is_some() || status.push.is_some();
    let all = [
        (has_chat, "Public certificate", certificate(status)),
        (has_chat, "Push notifications", push(status)),
        (is_member, "Backups", backups(status, has_backup)),
        (has_chat, "Relay for calls", relay(status)),
        (is_member, "Three members", members(status)),
    ];
    all.into_iter()
        .filter_map(|(applies, title, gap)| applies.then_some(Step { title, gap }))
        .collect()
}

/// How to get a certificate that all devices trust.
pub fn public_certificate() -> Fix {
    Fix::either(
        "get a public certificate with `xmpp acme enable`, or install one with `xmpp domain set \
         <domain> --certificate-file <file> --key-file <file>`",
        "get a public certificate with spec.tls.issuerRef of XmppCluster <cluster>, or name its \
         Secret in spec.tls.secretRef",
    )
}

/// What a private CA means for somebody who gets an invitation.
pub fn invitation_warning(private: &PrivateCertificate, has_page: bool) -> String {
    let consequence = match (private.ca_fingerprint.is_some(), has_page) {
        (true, true) => "The link offers the CA, so send its fingerprint too",
        (false, true) => {
            "The link does not offer the CA, which is not limited to the cluster's domains"
        }
        (_, false) => "Install it there first",
    };
    format!(
        "the certificate of {} is from a private CA, so apps warn or refuse to connect until the \
         person's device trusts that CA. {consequence}",
        private.domain
    )
}

/// Why a node cannot serve the web client, as words that follow "the web client is".
#[must_use]
pub fn web_client_gap(client: &WebClientStatus) -> String {
    match &client.mismatched_version {
        Some(version) => format!("installed from another release ({version})"),
        None => "not installed".to_owned(),
    }
}

/// How a member gets the files of the web client.
pub fn install_web_client() -> Fix {
    Fix::either(
        "on every member, install the package xmpp-web-client of the member's release, or run \
         `scripts/web-client /usr/share/xmpp-node/web-client` in a clone of that release",
        "set spec.image of XmppCluster <cluster> to an image that was built with \
         XMPP_WEB_CLIENT=yes",
    )
}

/// Why the apps from public stores get no push notifications.
pub fn push(status: &NodeStatus) -> Option<UnmetRequirement> {
    let Some(push) = &status.push else {
        return Some(UnmetRequirement {
            effect: "phones get no notifications, because push is off".to_owned(),
            fix: Fix::either(
                "run `xmpp chat enable --with push`",
                "set spec.chat.push of XmppCluster <cluster> to true",
            ),
        });
    };
    if let Some(domain) = push.restricted_domains.first() {
        return Some(UnmetRequirement {
            effect: format!("public apps need federation between {domain} and their app servers"),
            fix: allow_push(status, domain),
        });
    }

    let mut names = status.federation.iter().flat_map(|it| &it.names);
    let untrusted =
        names.find(|it| it.name == it.domain && (it.private_ca || it.lacks_certificate))?;
    Some(UnmetRequirement {
        effect: format!(
            "public app servers do not trust the certificate of {}",
            untrusted.name
        ),
        fix: public_certificate(),
    })
}

/// How to let a domain reach all app servers. A domain that federates keeps its allow list.
pub(crate) fn allow_push(status: &NodeStatus, domain: &str) -> Fix {
    let mut names = status.federation.iter().flat_map(|it| &it.names);
    let federates = names.any(|it| it.name == domain);
    let section = match status.serves.as_ref().is_none_or(|it| it.domain == domain) {
        true => "spec.federation".to_owned(),
        false => format!("the entry for {domain} in spec.federation.domains"),
    };

    match federates {
        true => Fix::either(
            format!(
                "run `xmpp federation set {domain} --push`",
                domain = word(domain)
            ),
            format!("set `push: true` in {section} of XmppCluster <cluster>"),
        ),
        false => Fix::either(
            format!(
                "run `xmpp federation enable {domain} --mode push`",
                domain = word(domain)
            ),
            format!("set `mode: Push` in {section} of XmppCluster <cluster>"),
        ),
    }
}

/// How a new host joins the cluster of this member. Only the cluster's own CA can invite one.
pub fn add_host(status: &NodeStatus) -> Fix {
    // `xmpp init` and `xmpp join` write this file.
    let file = &status.peer_certificate.certificate_file;
    Fix::either(
        match file.ends_with("internal-node.crt") {
            true => format!(
                "run `xmpp invite` on {}, and the printed `xmpp join` command on each new host",
                status.name
            ),
            false => format!(
                "configure and start each new node like {}, then run `xmpp cluster join {}` on it",
                status.name,
                word(&status.address)
            ),
        },
        "set spec.replicas of XmppCluster <cluster> to 3, 5 or 7",
    )
}

fn certificate(status: &NodeStatus) -> Option<UnmetRequirement> {
    let private = status.private_certificates.first().map(|it| &it.domain);
    let mut lacking = status.chat_domains().filter(|it| it.lacks_certificate);
    let domain = private.or_else(|| Some(&lacking.next()?.name))?;
    Some(UnmetRequirement {
        effect: format!("apps and browsers do not trust the certificate of {domain} by default"),
        fix: public_certificate(),
    })
}

/// Scheduled backups that fail are a finding.
fn backups(status: &NodeStatus, has_backup: bool) -> Option<UnmetRequirement> {
    let effect = match status.backups {
        Some(it) if it.last_success.is_some() && it.max_age_seconds.is_some() => return None,
        _ if has_backup => "no scheduled backup has been stored",
        _ => "no reachable member has created a backup",
    };
    Some(UnmetRequirement {
        effect: effect.to_owned(),
        fix: Fix::either(
            "run `xmpp backup <directory> --recipient <public key> --keep 14` from a nightly timer",
            "set spec.backup of XmppCluster <cluster>",
        ),
    })
}

fn relay(status: &NodeStatus) -> Option<UnmetRequirement> {
    let mut relays = status.web_apps.iter().flat_map(|it| &it.relays);
    let has_relay = relays.any(|it| it.kind.starts_with("turn"))
        || status.chat_domains().any(|it| it.relays > 0);
    (!has_relay).then(|| UnmetRequirement {
        effect: "calls fail between devices that cannot connect directly".to_owned(),
        fix: Fix::either(
            "add a TURN server as `[[relay]]` to node.toml on every member, and restart each",
            "add a TURN server to spec.clients.relays of XmppCluster <cluster>",
        ),
    })
}

fn members(status: &NodeStatus) -> Option<UnmetRequirement> {
    (status.peers.len() < 2).then(|| UnmetRequirement {
        effect: "the service stops if one member fails".to_owned(),
        fix: add_host(status),
    })
}

#[cfg(test)]
mod tests {
    use xmpp_node_api::status::{FederatedName, FederationStatus, PushStatus};
    use xmpp_node_api::testing::sample;

    use super::*;

    #[test]
    fn a_cluster_without_chat_has_no_steps_for_apps() {
        let titles = Vec::from_iter(steps(&sample(1), false).iter().map(|it| it.title));
        assert_eq!(titles, ["Backups", "Three members"]);
    }

    #[test]
    fn push_needs_federation_and_then_a_public_certificate() {
        let domain = "example.test".to_owned();
        let fix = |status: &NodeStatus| push(status).map(|it| it.fix.on_hosts).unwrap_or_default();
        let federated = |private_ca| {
            let name = FederatedName {
                name: domain.clone(),
                domain: domain.clone(),
                private_ca,
                ..FederatedName::default()
            };
            Some(Box::new(FederationStatus {
                names: vec![name],
                ..FederationStatus::default()
            }))
        };

        let mut status = sample(1);
        status.push = Some(PushStatus {
            restricted_domains: vec![domain.clone()],
            ..PushStatus::default()
        });
        assert!(fix(&status).contains("enable example.test --mode push"));

        // The mode `push` would end the federation with an allow list.
        status.federation = federated(true);
        assert!(fix(&status).contains("set example.test --push"));

        status.push = Some(PushStatus::default());
        assert!(fix(&status).contains("xmpp acme enable"));
        status.federation = federated(false);
        assert_eq!(fix(&status), "");
    }
}
