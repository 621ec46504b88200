//! Finds the destinations that a manifest names, as a NetworkPolicy can express them.
//!
//! A policy knows no host names, so the port of a URL is allowed to all addresses. For a Service,
//! a policy applies to the target port, which the URL does not tell and the operator may not read.
//! So all TCP ports of the pods in the Service's namespace are allowed too.
//!
//! Hosts and ports come from the text of a URL as it was given. A parser would normalise or refuse
//! some URLs that clusters have in force, and so change their rules.

use std::collections::BTreeSet;

use crate::crd::{PodTemplate, ProxySource, S3Spec};
use crate::keyring::Secrets;
use crate::model::cluster::Cluster;
use crate::model::names::{CONTAINER, JOB_CONTAINER, Names};

/// Where pods may connect.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Destinations {
    /// TCP ports at any address.
    pub ports: BTreeSet<u16>,
    /// Namespaces with all TCP ports of their pods.
    pub namespaces: BTreeSet<String>,
}

impl Destinations {
    /// *Pure.* Those of the members' token keys, webhooks, directories, store and proxy.
    pub fn of_members(cluster: &Cluster, secrets: &Secrets) -> Self {
        let spec = &cluster.spec;
        let names = &cluster.names;

        let mut all = Self::of_directories(cluster, secrets);
        all.extend(Self::of_store(cluster, secrets));
        for url in spec.key_urls().chain(spec.callback_urls()) {
            all.add_url(names, url);
        }
        for url in proxies(spec.pod_template.as_ref(), CONTAINER, secrets) {
            all.add_proxy(names, &url);
        }
        all
    }

    /// *Pure.* Those of the directories, and of the logins that Jitsi's chart names.
    pub fn of_directories(cluster: &Cluster, secrets: &Secrets) -> Self {
        let of_chart = secrets.chart.urls();
        let of_chart = of_chart.iter().map(String::as_str);

        let mut all = Self::default();
        for url in cluster.spec.directory_urls().chain(of_chart) {
            all.add_url(&cluster.names, url);
        }
        all
    }

    /// *Pure.* Those of the database and of the bucket for files.
    pub fn of_store(cluster: &Cluster, secrets: &Secrets) -> Self {
        let mut all = Self::of_database(cluster, secrets);
        if let Some(bucket) = cluster.spec.upload().and_then(|it| it.s3) {
            all.add_bucket(&cluster.names, &bucket);
        }
        all
    }

    /// *Pure.* Those of the Jobs: the buckets of backups, their proxies, and the database, which is
    /// checked and cleared when a cluster goes back to a backup.
    pub fn of_jobs(cluster: &Cluster, secrets: &Secrets) -> Self {
        let spec = &cluster.spec;
        let names = &cluster.names;
        let target = spec.backup.as_ref().and_then(|it| it.s3.as_ref());
        let source = spec.restore_from.as_ref().and_then(|it| it.s3.as_ref());

        let mut all = Self::of_database(cluster, secrets);
        for bucket in target.into_iter().chain(source) {
            all.add_bucket(names, bucket);
            for url in ProxySource::VARIABLES
                .map(|it| bucket.env.get(it))
                .into_iter()
                .flatten()
            {
                all.add_proxy(names, url);
            }
        }
        for url in proxies(spec.job_pod_template(), JOB_CONTAINER, secrets) {
            all.add_proxy(names, &url);
        }
        all
    }

    fn of_database(cluster: &Cluster, secrets: &Secrets) -> Self {
        let url = cluster.spec.postgresql().and_then(|it| {
            let (url, _) = it.named();
            text(secrets, url.kind, url.name, url.key)
        });

        let mut all = Self::default();
        if let Some(url) = url {
            all.add_database(&cluster.names, url.trim());
        }
        all
    }

    /// Adds all of `other`.
    pub fn extend(&mut self, other: Self) {
        self.ports.extend(other.ports);
        self.namespaces.extend(other.namespaces);
    }

    fn add_bucket(&mut self, names: &Names, bucket: &S3Spec) {
        match &bucket.endpoint {
            Some(url) => self.add_url(names, url),
            None => self.ports.extend([443]),
        }
    }

    /// Programs also accept a proxy without a scheme.
    fn add_proxy(&mut self, names: &Names, url: &str) {
        let url = url.trim();
        if url.contains("://") {
            self.add_url(names, url);
        } else if !url.is_empty() {
            self.add_url(names, &format!("http://{url}"));
        }
    }

    fn add_url(&mut self, names: &Names, url: &str) {
        let Some((scheme, rest)) = url.split_once("://") else {
            return;
        };
        let usual = match scheme {
            "https" => 443,
            "ldap" => 389,
            "ldaps" => 636,
            "socks5" | "socks5h" => 1080,
            _ => 80,
        };

        let authority = rest.split(['/', '?', '#']).next().unwrap_or_default();
        let address = authority.rsplit('@').next().unwrap_or_default();
        self.add_address(names, address, usual);
    }

    /// A connection URL may have several hosts, and the parameters `host` and `port`.
    fn add_database(&mut self, names: &Names, url: &str) {
        let rest = url.split_once("://").map_or(url, |(_, rest)| rest);
        let rest = rest.split_once('@').map_or(rest, |(_, rest)| rest);
        let (location, parameters) = rest.split_once('?').unwrap_or((rest, ""));
        let values = |key: &'static str| {
            let lists = parameters
                .split('&')
                .filter_map(move |it| it.strip_prefix(key));
            lists.flat_map(|it| it.split(','))
        };

        let addresses = location.split('/').next().unwrap_or_default().split(',');
        for address in addresses.chain(values("host=")) {
            self.add_address(names, address, 5432);
        }
        self.ports.extend(values("port=").filter_map(port));
    }

    fn add_address(&mut self, names: &Names, address: &str, usual: u16) {
        let (host, number) = match address.rsplit_once(':') {
            Some((host, given)) if !given.is_empty() && !address.ends_with(']') => {
                (host, port(given))
            }
            _ => (address.trim_end_matches(':'), Some(usual)),
        };
        self.ports.extend(number);
        self.namespaces.extend(namespace_of(names, host));
    }
}

fn port(text: &str) -> Option<u16> {
    text.parse().ok().filter(|it| *it != 0)
}

/// The namespace of the Service with this name.
fn namespace_of(names: &Names, host: &str) -> Option<String> {
    let host = host.to_ascii_lowercase();
    let is_absolute = host.ends_with('.');
    let host = host.trim_end_matches('.');
    let zone = format!(".{}", names.zone);
    let labels: Vec<&str> = host
        .strip_suffix(&zone)
        .unwrap_or(host)
        .split('.')
        .collect();

    let namespace = match labels[..] {
        [service] if is_label(service) && service != "localhost" => names.namespace.as_str(),
        // The resolver of a pod looks for such a Service before it asks for a public name.
        [_, namespace] if !is_absolute && !PUBLIC.contains(&namespace) => namespace,
        [_, .., namespace, "svc"] => namespace,
        _ => return None,
    };
    is_label(namespace).then(|| namespace.to_owned())
}

/// A value that is no label would make the API server refuse the whole policy.
fn is_label(text: &str) -> bool {
    let is_plain = text
        .bytes()
        .all(|it| it.is_ascii_alphanumeric() || it == b'-');
    is_plain && (1..64).contains(&text.len()) && text.trim_matches('-') == text
}

/// The values of the proxy variables that a template gives to a container.
fn proxies(template: Option<&PodTemplate>, container: &str, secrets: &Secrets) -> Vec<String> {
    let sources = template.map(|it| it.proxy_sources(container));
    let values = sources.into_iter().flatten().filter_map(|it| match it {
        ProxySource::Value(url) => Some(url),
        ProxySource::Key { kind, name, key } => text(secrets, kind, name, key),
    });
    values.map(str::to_owned).collect()
}

fn text<'a>(secrets: &'a Secrets, kind: &str, name: &str, key: &str) -> Option<&'a str> {
    let objects = match kind {
        "Secret" => &secrets.given,
        _ => &secrets.maps,
    };
    str::from_utf8(objects.get(name)?.as_ref()?.get(key)?).ok()
}

/// Last labels by which a name with two labels counts as public, and not as `SERVICE.NAMESPACE`.
const PUBLIC: [&str; 5] = ["com", "example", "net", "org", "test"];

#[cfg(test)]
mod tests {
    use super::*;
    use crate::build::tests::cluster;

    fn found(add: fn(&mut Destinations, &Names, &str), url: &str) -> String {
        let mut all = Destinations::default();
        add(&mut all, &cluster("small").names, url);
        let ports = all.ports.iter().map(u16::to_string);
        Vec::from_iter(ports.chain(all.namespaces)).join(" ")
    }

    #[test]
    fn each_form_of_a_service_name_opens_its_namespace_and_no_other_name_does() {
        for (url, expected) in [
            ("https://keycloak/realms/a", "443 calls"),
            ("https://keycloak.auth", "443 auth"),
            ("https://Keycloak.Auth.svc:8443/", "8443 auth"),
            ("ldap://ldap.auth.svc.cluster.local.", "389 auth"),
            ("ldaps://ldap-0.ldap.auth.svc.cluster.local", "636 auth"),
            ("https://example.com", "443"),
            ("https://example.de./", "443"),
            ("https://id.example.de", "443"),
            ("http://localhost:8080", "8080"),
            ("https://192.0.2.1", "443"),
            ("https://[2001:db8::1]", "443"),
            ("https://[2001:db8::1]:8443", "8443"),
            ("https://a.no_label.svc:0", ""),
            ("no URL", ""),
        ] {
            assert_eq!(found(Destinations::add_url, url), expected, "{url}");
        }
    }

    #[test]
    fn a_proxy_may_have_credentials_and_lack_a_scheme() {
        for (url, expected) in [
            ("http://ann:1234@squid.egress.svc", "80 egress"),
            ("proxy.example.test:3128\n", "3128"),
            ("socks5://192.0.2.1", "1080"),
            ("", ""),
        ] {
            assert_eq!(found(Destinations::add_proxy, url), expected, "{url}");
        }
    }

    #[test]
    fn each_server_of_a_connection_url_is_found() {
        for (url, expected) in [
            ("postgresql://a:1234@pg-rw.db/chat", "5432 db"),
            ("postgres://pg.a.svc:6432,[2001:db8::1]/chat", "5432 6432 a"),
            ("postgresql:///chat?host=pg.a,pg.b&port=1,2", "1 2 5432 a b"),
        ] {
            assert_eq!(found(Destinations::add_database, url), expected, "{url}");
        }
    }
}
