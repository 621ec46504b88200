//! The signing keys of an issuer, found by its configuration (OpenID Connect Discovery, 4).
//!
//! The last keys stay in force until the issuer publishes another set, and a token that they verify
//! never waits for the issuer. Anybody can cause a fetch with an unknown `kid`, so all callers
//! share one fetch, and at most one begins in each [`MIN_INTERVAL`]. Wrong signatures cause at most
//! one in each [`DOUBT_INTERVAL`].

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use reqwest::StatusCode;
use serde::Deserialize;
use serde_json::Value;
use tokio::time::{Instant, sleep_until};
use xmpp_node_api::admin::{self, DirectoryFault};
use xmpp_node_api::config::ValidationError;

use crate::auth::directory::{authorities, fault};
use crate::auth::http_client::{HttpClient, body, causes};
use crate::auth::jwt::Tokens;
use crate::gate::PASS_FOR_LOGINS;

const MIN_INTERVAL: Duration = Duration::from_secs(1);
const DOUBT_INTERVAL: Duration = Duration::from_secs(10);
const REACH: &str = "check that the URL is correct and reachable from every node, and specify \
     the CA that issued the server's certificate";

pub(super) struct Issuer {
    url: String,
    client: HttpClient,
    keys: Mutex<Option<Arc<Tokens>>>,
    /// The response from which `keys` were read. Reading it again would repeat the warnings about
    /// skipped keys.
    published: Mutex<Vec<u8>>,
    endpoints: Mutex<Option<Endpoints>>,
    /// Why the last fetch has failed.
    last_error: Mutex<Option<DirectoryFault>>,
    /// Is locked during a fetch.
    last: tokio::sync::Mutex<Option<Attempt>>,
    /// When a wrong signature has last caused a fetch. Is locked during that fetch.
    doubted: tokio::sync::Mutex<Option<Instant>>,
}

struct Attempt {
    began: Instant,
    /// `None` if the caller went away before the end.
    ended: Option<(Instant, Result<Arc<Tokens>, DirectoryFault>)>,
}

#[derive(Deserialize)]
struct Configuration {
    issuer: String,
    jwks_uri: String,
}

/// What single sign-on needs of an issuer's configuration.
#[derive(Debug, Clone, Deserialize)]
pub(crate) struct Endpoints {
    #[serde(rename = "authorization_endpoint")]
    pub(crate) authorization: String,
    #[serde(rename = "token_endpoint")]
    pub(crate) token: String,
    #[serde(rename = "userinfo_endpoint")]
    pub(super) user_info: Option<String>,
    /// How clients can authenticate at the token endpoint.
    #[serde(rename = "token_endpoint_auth_methods_supported")]
    pub(super) methods: Option<Vec<String>>,
    #[serde(default, rename = "scopes_supported")]
    scopes: Vec<String>,
    #[serde(default, rename = "claims_supported")]
    pub(super) claims: Vec<String>,
}

/// The values of the parameter `scope` for the web client.
pub(crate) struct Scopes {
    pub(crate) first: String,
    /// For a second request, if the first is a guess and the issuer refuses it.
    pub(crate) fallback: Option<String>,
}

impl Endpoints {
    pub(crate) fn scopes_for(&self, settings: &admin::Oidc) -> Scopes {
        const USUAL: &str = "openid profile email";

        if let Some(chosen) = settings.scopes.as_ref().filter(|it| !it.is_empty()) {
            let mut scopes = vec!["openid"];
            scopes.extend(
                chosen
                    .iter()
                    .map(String::as_str)
                    .filter(|it| *it != "openid"),
            );
            return Scopes {
                first: scopes.join(" "),
                fallback: None,
            };
        }

        // Some issuers send groups only for this scope. Others list it because another client has
        // it, and refuse it to ours.
        let uses_groups = !(settings.login_groups.is_empty() && settings.shared_groups.is_empty());
        match uses_groups && self.scopes.iter().any(|it| it == "groups") {
            true => Scopes {
                first: format!("{USUAL} groups"),
                fallback: Some(USUAL.to_owned()),
            },
            false => Scopes {
                first: USUAL.to_owned(),
                fallback: None,
            },
        }
    }
}

impl Issuer {
    pub(super) fn new(settings: &admin::Oidc) -> Result<Self, ValidationError> {
        let authorities = authorities("oidc.ca", settings.ca.as_deref())?;
        Ok(Self {
            url: settings.issuer.clone(),
            client: HttpClient::new(PASS_FOR_LOGINS, &settings.issuer, authorities, 3),
            keys: Mutex::default(),
            published: Mutex::default(),
            endpoints: Mutex::default(),
            last_error: Mutex::default(),
            last: tokio::sync::Mutex::default(),
            doubted: tokio::sync::Mutex::default(),
        })
    }

    pub(super) fn discovery(&self) -> String {
        let base = self.url.trim_end_matches('/');
        format!("{base}/.well-known/openid-configuration")
    }

    pub(super) fn cached(&self) -> Option<Arc<Tokens>> {
        self.keys.lock().clone()
    }

    pub(super) fn last_error(&self) -> Option<DirectoryFault> {
        self.last_error.lock().clone()
    }

    pub(super) fn endpoints(&self) -> Option<Endpoints> {
        self.endpoints.lock().clone()
    }

    pub(super) fn inherit_keys(&self, former: &Self) {
        *self.endpoints.lock() = former.endpoints();
        *self.keys.lock() = former.cached();
        self.published.lock().clone_from(&former.published.lock());
    }

    /// The keys with which to verify a token.
    pub(super) async fn keys_for(&self, token: &str) -> Result<Arc<Tokens>, DirectoryFault> {
        match self.cached_for(token) {
            Some(keys) => Ok(keys),
            None => self.fetch().await,
        }
    }

    /// The keys with which to verify a token, if the issuer need not be asked.
    pub(super) fn cached_for(&self, token: &str) -> Option<Arc<Tokens>> {
        self.cached().filter(|it| !it.lacks_key_of(token))
    }

    /// The keys that have replaced those with which a signature has failed, if there are any. An
    /// issuer may publish a new key under the `kid` of an old one.
    pub(super) async fn successors(&self, failed: &Arc<Tokens>) -> Option<Arc<Tokens>> {
        let mut doubted = self.doubted.lock().await;
        // During an outage, the background task is already trying.
        if self.last_error().is_none() && doubted.is_none_or(|it| it.elapsed() >= DOUBT_INTERVAL) {
            let fetched = self.fetch().await;
            *doubted = Some(Instant::now());
            fetched.ok()?;
        }

        self.cached().filter(|it| !Arc::ptr_eq(it, failed))
    }

    /// The keys that the issuer has published since this call began, or a recent failure.
    pub(super) async fn fetch(&self) -> Result<Arc<Tokens>, DirectoryFault> {
        let asked = Instant::now();
        let mut last = self.last.lock().await;
        if let Some(Attempt { began, ended }) = &*last {
            match ended {
                Some((_, Ok(keys))) if asked < *began => return Ok(Arc::clone(keys)),
                Some((at, Err(fault))) if asked < *at + MIN_INTERVAL => return Err(fault.clone()),
                _ => sleep_until(*began + MIN_INTERVAL).await,
            }
        }
        let attempt = last.insert(Attempt {
            began: Instant::now(),
            ended: None,
        });
        let outcome = self.download().await.and_then(|it| self.adopt(it));
        *self.last_error.lock() = outcome.as_ref().err().cloned();
        attempt.ended = Some((Instant::now(), outcome.clone()));
        outcome
    }

    fn adopt(&self, set: Vec<u8>) -> Result<Arc<Tokens>, DirectoryFault> {
        if let Some(keys) = self.cached().filter(|_| *self.published.lock() == set) {
            return Ok(keys);
        }
        let keys = Tokens::of_key_set(&set).map(Arc::new);
        // A set without a usable key revokes the former ones. Any other response, such as a proxy's
        // error page, does not.
        if keys.is_ok()
            || serde_json::from_slice::<Value>(&set).is_ok_and(|it| it["keys"].is_array())
        {
            *self.keys.lock() = keys.clone().ok();
            *self.published.lock() = set;
        }
        keys.map_err(|it| without_keys(&it))
    }

    /// The key set (JWKS).
    async fn download(&self) -> Result<Vec<u8>, DirectoryFault> {
        let url = self.discovery();
        let failed = |what: String| fault("oidc.issuer", format!("{url}: {what}"), REACH);
        let page = self.get(&url).await.map_err(failed)?;
        let found: Configuration = serde_json::from_slice(&page).map_err(|_| {
            failed("is not an OpenID configuration with issuer and jwks_uri".to_owned())
        })?;
        if found.issuer != self.url {
            let fix = match found.issuer.contains("{tenantid}") {
                true => "set the issuer to this value, with your tenant ID in place of {tenantid}",
                false => "set the issuer to exactly this value, including any trailing slash",
            };
            let what = format!("the provider reports the issuer {}", found.issuer);
            return Err(fault("oidc.issuer", what, fix));
        }

        // Only an issuer on loopback can have a URL without TLS.
        let is_safe = |url: &str| {
            url.starts_with("https://")
                || url.starts_with("http://") && self.url.starts_with("http://")
        };
        let mut endpoints = serde_json::from_slice::<Endpoints>(&page).ok();
        if let Some(endpoints) = &mut endpoints {
            endpoints.user_info.take_if(|it| !is_safe(it));
        }
        *self.endpoints.lock() =
            endpoints.filter(|it| is_safe(&it.authorization) && is_safe(&it.token));

        let set = self.get(&found.jwks_uri).await;
        set.map_err(|it| without_keys(&it))
    }

    async fn get(&self, url: &str) -> Result<Vec<u8>, String> {
        let request = self.client.get().await?.get(url);
        let response = request.send().await.map_err(causes)?;
        match response.status() {
            StatusCode::OK => body(response).await,
            status => Err(format!("the server returned {status}")),
        }
    }
}

fn without_keys(reason: &str) -> DirectoryFault {
    let what = format!("cannot fetch the issuer's keys: {reason}");
    fault("oidc.issuer", what, REACH)
}
