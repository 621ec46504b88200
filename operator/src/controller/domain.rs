//! Detects the DNS domain of the Kubernetes cluster from the search list of the operator's pod.

use tracing::{info, warn};
use xmpp_net::dns::search_domains;

/// *Reads.* The configured domain, or else the detected one, or else the default of Kubernetes.
pub fn cluster_domain(configured: Option<String>) -> String {
    let search = search_domains();
    let detected = detect(&search);

    let configured = configured.filter(|it| !it.is_empty());
    let domain = configured.unwrap_or_else(|| detected.unwrap_or("cluster.local").to_owned());
    match detected.filter(|it| *it != domain) {
        Some(detected) => warn!(
            domain,
            detected, "clusterDomain differs from the DNS domain of the operator's pod"
        ),
        None => info!(domain, "using this DNS domain for the Kubernetes cluster"),
    }
    domain
}

/// The kubelet writes `<namespace>.svc.<domain> svc.<domain> <domain>`.
fn detect(search: &[String]) -> Option<&str> {
    search.windows(2).find_map(|pair| {
        let (_, parent) = pair[0].split_once('.')?;
        let domain = parent.strip_prefix("svc.").filter(|_| parent == pair[1])?;
        Some(domain.trim_end_matches('.'))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_search_list_of_a_pod_names_a_domain() {
        for (search, domain) in [
            ("a.svc.k8s.test svc.k8s.test k8s.test lan", Some("k8s.test")),
            (
                "svc.svc.k8s.test. svc.k8s.test. k8s.test.",
                Some("k8s.test"),
            ),
            ("svc.example.test example.test", None),
            ("", None),
        ] {
            let search: Vec<String> = search.split(' ').map(str::to_owned).collect();
            assert_eq!(detect(&search), domain, "{search:?}");
        }
    }
}
