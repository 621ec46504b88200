//! Checks each new HTTP URL that a user gives. Callers store and compare the text as it was given.
//!
//! A cluster may have stored URLs that no client can use, and a change of other settings sends
//! them again. So [`Request::validation_error`] still accepts them, and the node calls
//! [`Request::validate_new_urls`] with the URLs that it has.

use url::{Host, ParseError, Url};

use crate::admin::{Directory, Domain, JitsiLogin, Request, TokenKeys, Tokens, Upload};
use crate::config::ValidationError;
use crate::url_text::{UrlText, host_and_port};

/// The name of a field in a request, and the URL in it.
pub type UrlField<'a> = (String, &'a str);

/// Parses an `https` or `http` URL without credentials.
///
/// # Errors
/// What to correct. It repeats nothing of the URL, which may contain a secret.
pub fn parse(text: &str) -> Result<Url, &'static str> {
    // Like a browser, `url` repairs spaces, backslashes and missing slashes. The stored text would
    // keep them.
    let written = UrlText::http(text)
        .filter(|_| !text.contains('\\'))
        .ok_or(INVALID_FORM)?;
    if written.authority().contains('@') {
        return Err(HAS_CREDENTIALS);
    }

    let url = Url::parse(text).map_err(|error| match error {
        ParseError::InvalidPort => INVALID_PORT,
        _ => INVALID_HOST,
    })?;

    let (host, port) = host_and_port(written.authority());
    if port == Some("") || url.port() == Some(0) {
        return Err(INVALID_PORT);
    }

    let is_host = match url.host() {
        Some(Host::Domain(_)) => is_host_name(host),
        // `url` reads 10.0.1 as 10.0.0.1, and 010.0.0.1 as 8.0.0.1.
        Some(Host::Ipv4(address)) => address.to_string() == host,
        Some(Host::Ipv6(_)) => true,
        None => false,
    };
    is_host.then_some(url).ok_or(INVALID_HOST)
}

/// Underscores are allowed, because the names of containers often have them.
fn is_host_name(host: &str) -> bool {
    let is_allowed = |it: u8| it.is_ascii_alphanumeric() || b"-_".contains(&it);
    host.split_terminator('.')
        .all(|label| !label.is_empty() && label.bytes().all(is_allowed))
}

impl Request {
    /// The first malformed HTTP URL that is not among the `stored` ones of the request's object.
    #[must_use]
    pub fn validate_new_urls(&self, stored: &[String]) -> Option<ValidationError> {
        self.http_urls()
            .into_iter()
            // An empty text selects a default, or `Self::validation_error` refuses it.
            .filter(|(_, url)| !url.is_empty() && !stored.iter().any(|it| it == url))
            .find_map(|(field, url)| Some(ValidationError::new(field, parse(url).err()?)))
    }

    fn http_urls(&self) -> Vec<UrlField<'_>> {
        match self {
            Self::PutDomain { domain, .. } => domain.http_urls(),
            Self::SetJitsi(jitsi) => Vec::from_iter(match &jitsi.login {
                JitsiLogin::Tokens { tokens, .. } => keys_url("login.tokens", tokens),
                JitsiLogin::Directory(it) => directory_url("login.directory", it),
                JitsiLogin::Anonymous | JitsiLogin::Passwords => None,
            }),
            Self::TryDirectory(trial) => trial
                .directory
                .iter()
                .filter_map(|it| directory_url("directory", it))
                .collect(),
            Self::SetChat(chat) => chat.upload.iter().flat_map(Upload::http_urls).collect(),
            Self::SetAcme(acme) => vec![("directory".to_owned(), &acme.directory)],
            Self::SetUserInvitations { url: Some(url), .. } => vec![("url".to_owned(), url)],
            Self::PutApplication { application, .. } => {
                let webhook = application
                    .webhook
                    .iter()
                    .map(|it| ("webhook.url", &it.url));
                let hook = application
                    .approve
                    .iter()
                    .map(|it| ("approve.url", &it.url));
                let urls = webhook.chain(hook);
                urls.map(|(key, url)| (key.to_owned(), url.as_str()))
                    .collect()
            }
            _ => Vec::new(),
        }
    }
}

impl Domain {
    /// The HTTP URLs of its token keys and its directory.
    #[must_use]
    pub fn http_urls(&self) -> Vec<UrlField<'_>> {
        let keys = self.tokens.as_ref().and_then(|it| keys_url("tokens", it));
        let directory = self
            .directory
            .as_ref()
            .and_then(|it| directory_url("directory", it));
        keys.into_iter().chain(directory).collect()
    }
}

impl Upload {
    /// The public URL of uploads, and the endpoint of their bucket.
    #[must_use]
    pub fn http_urls(&self) -> Vec<UrlField<'_>> {
        let mut urls = vec![("upload.url".to_owned(), self.url.as_str())];
        if let Some(bucket) = &self.bucket {
            urls.push(("upload.bucket.endpoint".to_owned(), &bucket.endpoint));
        }
        urls
    }
}

fn keys_url<'a>(field: &str, tokens: &'a Tokens) -> Option<UrlField<'a>> {
    match &tokens.keys {
        TokenKeys::JwksUrl(url) | TokenKeys::KeyServer(url) => Some((format!("{field}.keys"), url)),
        TokenKeys::Key(_) | TokenKeys::Jwks(_) => None,
    }
}

fn directory_url<'a>(field: &str, directory: &'a Directory) -> Option<UrlField<'a>> {
    match directory {
        Directory::Oidc(it) => Some((format!("{field}.oidc.issuer"), &it.issuer)),
        Directory::Hook(it) => Some((format!("{field}.hook.url"), &it.url)),
        Directory::Ldap(_) => None,
    }
}

const INVALID_FORM: &str = "must be a URL such as https://example.test/path, with at most 2048 \
     ASCII characters and without spaces or backslashes";
const HAS_CREDENTIALS: &str = "must be a URL without a user or a password";
const INVALID_PORT: &str =
    "the port in the URL is invalid: use 1 to 65535, and put a slash before the path";
const INVALID_HOST: &str = "the host in the URL is invalid: use a DNS name, an IPv4 address such \
     as 192.0.2.1, or an IPv6 address in brackets";

#[cfg(test)]
mod tests;
