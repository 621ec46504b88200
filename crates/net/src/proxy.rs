//! Reads the variables that name outgoing proxies, and selects the proxy for a URL.
//!
//! An empty variable counts as unset. `NO_PROXY` is a list with commas. An entry is `*`, a network,
//! or an address or domain with an optional port. A domain includes its subdomains, and may begin
//! with `.` or `*.`.
//!
//! The matcher of `hyper-util`, which `reqwest` uses, knows neither ports nor `*.` in `NO_PROXY`.
//! It also has only one convention, whereas `kubectl xmpp` must choose the proxy that kubectl
//! chooses.

use std::fmt::{self, Write as _};
use std::net::IpAddr;

use hyper::http::uri::Authority;
use ipnet::IpNet;

/// Whose conventions apply where programs read the variables differently.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Convention {
    /// `ALL_PROXY` is the default of the other variables, and `.example.com` includes
    /// `example.com`. Link-local addresses, where clouds serve credentials, are always direct.
    Node,
    /// Go's convention: loopback addresses are always direct.
    Kubectl,
}

/// The URL of a proxy. It is shown without its credentials.
#[derive(Clone, PartialEq, Eq)]
pub struct Proxy {
    scheme: String,
    /// Percent-encoded, with the final `@`; or empty.
    credentials: String,
    address: Authority,
}

/// The proxies that the variables name.
#[derive(Clone, Debug)]
pub struct Proxies {
    convention: Convention,
    http: Option<Proxy>,
    https: Option<Proxy>,
    /// `NO_PROXY` in lowercase.
    exceptions: String,
}

impl Proxy {
    /// Reads `[SCHEME://][USER[:PASSWORD]@]HOST[:PORT]`. The default scheme is `http`.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        let text = text.trim();
        let (scheme, rest) = text.split_once("://").unwrap_or(("http", text));
        let scheme = scheme.to_ascii_lowercase();
        let (credentials, rest) = match rest.rsplit_once('@') {
            Some((credentials, rest)) => (encoded(credentials) + "@", rest),
            None => (String::new(), rest),
        };

        let address = rest.split('/').next()?;
        let address = match split_port(address) {
            (_, Some(port)) if port.parse::<u16>().is_err() => return None,
            // HTTP libraries know no default port for SOCKS.
            (_, None) if scheme.starts_with("socks") => format!("{address}:1080"),
            _ => address.to_owned(),
        };
        let is_scheme = scheme.bytes().all(|it| it.is_ascii_alphanumeric());
        is_scheme.then_some(Self {
            scheme,
            credentials,
            address: address.parse().ok()?,
        })
    }

    /// The scheme, in lowercase.
    #[must_use]
    pub fn scheme(&self) -> &str {
        &self.scheme
    }

    /// The URL with the credentials.
    #[must_use]
    pub fn expose(&self) -> String {
        format!("{}://{}{}", self.scheme, self.credentials, self.address)
    }
}

impl fmt::Display for Proxy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}://{}", self.scheme, self.address)
    }
}

impl fmt::Debug for Proxy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl Proxies {
    /// The proxies that the variables of this process name. As in other programs, a value that is
    /// no URL is ignored.
    #[must_use]
    pub fn from_env(convention: Convention) -> Self {
        Self::read(convention, |name| std::env::var(name).ok())
    }

    fn read(convention: Convention, variable: impl Fn(&str) -> Option<String>) -> Self {
        let is_node = convention == Convention::Node;
        let value = |name: &str| {
            let values = [variable(name), variable(&name.to_ascii_lowercase())];
            let mut values = values.into_iter().flatten();
            values.find(|it| !it.is_empty())
        };
        let proxy = |name: &str| Proxy::parse(&value(name)?);

        let default = proxy("ALL_PROXY").filter(|_| is_node);
        Self {
            convention,
            http: proxy("HTTP_PROXY").or_else(|| default.clone()),
            https: proxy("HTTPS_PROXY").or(default),
            exceptions: value("NO_PROXY").unwrap_or_default().to_ascii_lowercase(),
        }
    }

    /// The proxy for HTTPS, or else that for HTTP.
    #[must_use]
    pub fn any(&self) -> Option<&Proxy> {
        self.https.as_ref().or(self.http.as_ref())
    }

    /// The proxy for a URL with these parts, or `None` for a direct connection.
    #[must_use]
    pub fn select(&self, scheme: &str, host: &str, port: Option<u16>) -> Option<&Proxy> {
        let (proxy, port) = match scheme {
            "https" => (&self.https, port.unwrap_or(443)),
            _ => (&self.http, port.unwrap_or(80)),
        };
        let host = bare(host).to_ascii_lowercase();

        let mut exceptions = self.exceptions.split(',').map(str::trim);
        let is_direct =
            self.is_always_direct(&host) || exceptions.any(|it| self.matches(it, &host, port));
        proxy.as_ref().filter(|_| !is_direct)
    }

    fn is_always_direct(&self, host: &str) -> bool {
        match (self.convention, host.parse::<IpAddr>()) {
            (Convention::Node, Ok(IpAddr::V4(address))) => address.is_link_local(),
            // AWS serves credentials in this network.
            (Convention::Node, Ok(IpAddr::V6(address))) => {
                address.segments()[..2] == [0xfd00, 0xec2]
            }
            (Convention::Node, Err(_)) => false,
            (Convention::Kubectl, Ok(address)) => address.to_canonical().is_loopback(),
            (Convention::Kubectl, Err(_)) => host == "localhost",
        }
    }

    /// Whether an entry of `NO_PROXY` includes a destination.
    fn matches(&self, entry: &str, host: &str, port: u16) -> bool {
        let address = host.parse::<IpAddr>().ok();
        if entry == "*" {
            return true;
        }
        if let Ok(network) = entry.parse::<IpNet>() {
            return address.is_some_and(|it| network.contains(&it));
        }

        let (name, only_port) = split_port(entry);
        if only_port.is_some_and(|it| it.parse() != Ok(port)) {
            return false;
        }
        let name = bare(name);
        if address.is_some() {
            return name.parse().ok() == address;
        }

        let (domain, includes_itself) = match (name.strip_prefix("*."), name.strip_prefix('.')) {
            (Some(domain), _) => (domain, false),
            (None, Some(domain)) => (domain, self.convention == Convention::Node),
            (None, None) => (name, true),
        };
        let labels = host.strip_suffix(domain).filter(|_| !domain.is_empty());
        labels.is_some_and(|it| it.ends_with('.') || (it.is_empty() && includes_itself))
    }
}

/// A host without the brackets of IPv6 and the final dot of DNS.
fn bare(host: &str) -> &str {
    host.trim_start_matches('[').trim_end_matches([']', '.'])
}

/// The host and the port of `HOST[:PORT]`. An IPv6 address has a port only after brackets.
fn split_port(text: &str) -> (&str, Option<&str>) {
    match text.rsplit_once(':') {
        Some((host, port)) if host.ends_with(']') || !host.contains(':') => {
            (host, Some(port).filter(|it| !it.is_empty()))
        }
        _ => (text, None),
    }
}

/// Encodes the characters of credentials that a URL cannot have, and keeps what is encoded.
fn encoded(credentials: &str) -> String {
    let mut text = String::new();
    for byte in credentials.bytes() {
        if byte.is_ascii_alphanumeric() || b"-._~%:".contains(&byte) {
            text.push(char::from(byte));
        } else {
            let _ = write!(text, "%{byte:02X}");
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use hyper::Uri;

    use super::*;

    /// The host of the proxy that a node selects, and of the one that kubectl selects.
    fn selected(variables: &[(&str, &str)], url: &str) -> [String; 2] {
        let url: Uri = url.parse().expect("a URL");
        let variable = |name: &str| {
            let found = variables.iter().find(|it| it.0 == name);
            found.map(|it| it.1.to_owned())
        };
        [Convention::Node, Convention::Kubectl].map(|convention| {
            let proxies = Proxies::read(convention, variable);
            let (scheme, host) = url.scheme_str().zip(url.host()).expect("absolute");
            let proxy = proxies.select(scheme, host, url.port_u16());
            proxy.map_or("", |it| it.address.host()).to_owned()
        })
    }

    #[test]
    fn each_form_of_an_exception_includes_its_destinations_and_no_others() {
        const DIRECT: [&str; 2] = ["", ""];
        const PROXIED: [&str; 2] = ["p", "p"];
        for (exceptions, host, expected) in [
            ("", "a.test", PROXIED),
            (" , .,:443,/,[", "a.test.", PROXIED),
            ("b.test, *", "192.0.2.1", DIRECT),
            ("A.test,", "a.TEST", DIRECT),
            ("a.test", "x.y.a.test.", DIRECT),
            ("a.test", "aa.test", PROXIED),
            (".a.test", "x.a.test", DIRECT),
            (".a.test", "a.test", ["", "p"]),
            ("*.a.test", "x.a.test", DIRECT),
            ("*.a.test", "a.test", PROXIED),
            ("a.test:443", "a.test", DIRECT),
            ("a.test:443", "a.test:6443", PROXIED),
            ("192.0.2.9/24", "192.0.2.1:6443", DIRECT),
            ("192.0.2.0/25", "192.0.2.128", PROXIED),
            ("192.0.2.1:6443", "192.0.2.1:6443", DIRECT),
            ("2.1", "192.0.2.1", PROXIED),
            ("2001:db8::/32", "[2001:db8::1]", DIRECT),
            ("2001:db8:0::1", "[2001:db8::1]:6443", DIRECT),
            ("[2001:db8::1]:443", "[2001:db8::1]", DIRECT),
            ("[2001:db8::1]:443", "[2001:db8::1]:6443", PROXIED),
            ("", "localhost", ["p", ""]),
            ("", "127.0.0.2", ["p", ""]),
            ("", "[::1]", ["p", ""]),
            ("", "169.254.170.23", ["", "p"]),
            ("", "[fd00:ec2::23]", ["", "p"]),
            ("", "169.254.a.test", PROXIED),
        ] {
            let variables = [("HTTPS_PROXY", "p:1"), ("no_proxy", exceptions)];
            let found = selected(&variables, &format!("https://{host}"));
            assert_eq!(found, expected, "{host} with {exceptions}");
        }
    }

    #[test]
    fn the_scheme_selects_the_variable() {
        let all = [
            ("https_proxy", "a"),
            ("HTTPS_PROXY", "b"),
            ("ALL_PROXY", "c"),
        ];
        assert_eq!(selected(&all, "https://a.test"), ["b", "b"]);
        assert_eq!(selected(&all, "http://a.test"), ["c", ""]);

        let emptied = [("https_proxy", "a"), ("HTTPS_PROXY", "")];
        assert_eq!(selected(&emptied, "https://a.test"), ["a", "a"]);
    }

    #[test]
    fn credentials_are_encoded_and_never_shown() {
        for (text, exposed, shown) in [
            ("p:3128", "http://p:3128", "http://p:3128"),
            ("HTTPS://a:b%40@p/", "https://a:b%40@p", "https://p"),
            ("a:1/b@c@[::1]", "http://a:1%2Fb%40c@[::1]", "http://[::1]"),
            ("socks5://a@p", "socks5://a@p:1080", "socks5://p:1080"),
        ] {
            let proxy = Proxy::parse(text).expect(text);
            assert_eq!([proxy.expose(), format!("{proxy:?}")], [exposed, shown]);
        }
        for text in ["", "http://", "a:secret", "a:se://cret@p", "a b"] {
            assert_eq!(Proxy::parse(text), None, "{text}");
        }
    }
}
