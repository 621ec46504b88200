//! The requests that a node makes for a login: to the issuer's token endpoint (RFC 6749,
//! 4.1.3) and to its UserInfo endpoint (OpenID Connect Core, 5.3).
//!
//! They carry secrets, so they follow no redirect. Bounds: a node has [`MAX_CALLS`] of them under
//! way for a domain, and further ones wait for [`QUEUE_TIMEOUT`].

use std::sync::Arc;
use std::time::Duration;

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use reqwest::header::{ACCEPT, CONTENT_TYPE};
use reqwest::{RequestBuilder, StatusCode};
use serde::Deserialize;
use serde_json::{Map, Value};
use tokio::sync::Semaphore;
use tokio::time::timeout;
use xmpp_node_api::admin::{self, Secret};
use xmpp_node_api::config::ValidationError;

use super::Endpoints;
use crate::auth::directory::{authorities, clean};
use crate::auth::http_client::{HttpClient, body, causes};
use crate::gate::PASS_FOR_LOGINS;

/// The way to the issuer, for all logins of a domain.
pub(super) struct Connection {
    http: HttpClient,
    calls: Semaphore,
}

/// The web client, as it is registered at the issuer.
pub(super) struct Client {
    id: String,
    secret: Option<Secret>,
    connection: Arc<Connection>,
}

/// The answer of the token endpoint.
#[derive(Clone, Deserialize)]
pub(super) struct Issued {
    pub(super) id_token: Secret,
    pub(super) access_token: Option<Secret>,
}

/// Why a request has failed. The texts are for the administrator.
#[derive(Debug, thiserror::Error)]
pub(super) enum Failure {
    /// A later attempt can succeed.
    #[error("{0}")]
    Unavailable(String),
    /// The issuer does not accept the client's ID and secret, or its access token is of no use.
    #[error("{0}")]
    ClientRefused(String),
    #[error("{0}")]
    Refused(String),
}

/// How the client authenticates (RFC 6749, 2.3.1).
#[derive(Clone, Copy)]
enum Method<'a> {
    Public,
    Basic(&'a Secret),
    Post(&'a Secret),
}

/// RFC 6749, 5.2.
#[derive(Default, Deserialize)]
#[serde(default)]
struct ErrorResponse {
    error: String,
    error_description: String,
}

impl Connection {
    pub(super) fn new(settings: &admin::Oidc) -> Result<Self, ValidationError> {
        let authorities = authorities("oidc.ca", settings.ca.as_deref())?;
        Ok(Self {
            http: HttpClient::new(PASS_FOR_LOGINS, &settings.issuer, authorities, 0),
            calls: Semaphore::new(MAX_CALLS),
        })
    }

    /// The claims about the owner of an access token.
    pub(super) async fn user_info(
        &self,
        url: &str,
        token: &Secret,
    ) -> Result<Map<String, Value>, Failure> {
        let http = self.http.get().await.map_err(Failure::Unavailable)?;
        let request = self.send(http.get(url).bearer_auth(token.expose()));
        let answer = timeout(USER_INFO_TIMEOUT, request).await;

        match answer.map_err(|_| Failure::Unavailable("it has timed out".to_owned()))?? {
            (StatusCode::OK, claims) => serde_json::from_slice(&claims).map_err(|_| {
                Failure::Refused("the response is signed, encrypted or not JSON".to_owned())
            }),
            (status @ StatusCode::UNAUTHORIZED, _) => Err(Failure::ClientRefused(format!(
                "the server returned {status}"
            ))),
            (status, _) => Err(Failure::Refused(format!("the server returned {status}"))),
        }
    }

    async fn send(&self, request: RequestBuilder) -> Result<(StatusCode, Vec<u8>), Failure> {
        let permit = timeout(QUEUE_TIMEOUT, self.calls.acquire()).await;
        let _permit =
            permit.map_err(|_| Failure::Unavailable("too many requests wait".to_owned()))?;

        let response = request.header(ACCEPT, "application/json").send().await;
        let response = response.map_err(|it| Failure::Unavailable(causes(it)))?;
        let status = response.status();
        let passing = [StatusCode::REQUEST_TIMEOUT, StatusCode::TOO_MANY_REQUESTS];
        if status.is_server_error() || passing.contains(&status) {
            let text = format!("the server returned {status}");
            return Err(Failure::Unavailable(text));
        }
        Ok((status, body(response).await.map_err(Failure::Unavailable)?))
    }
}

impl Client {
    /// `None` if the settings name no client.
    pub(super) fn new(settings: &admin::Oidc, connection: &Arc<Connection>) -> Option<Self> {
        let secret = settings.client_secret.clone();
        Some(Self {
            id: settings.client_id.clone().filter(|it| !it.is_empty())?,
            secret: secret.filter(|it| !it.expose().is_empty()),
            connection: Arc::clone(connection),
        })
    }

    pub(super) fn id(&self) -> &str {
        &self.id
    }

    pub(super) const fn has_secret(&self) -> bool {
        self.secret.is_some()
    }

    /// Exchanges an authorization code for tokens.
    pub(super) async fn redeem(
        &self,
        endpoints: &Endpoints,
        code: &Secret,
        verifier: &Secret,
        redirect_uri: &str,
    ) -> Result<Issued, Failure> {
        let grant = [
            ("grant_type", "authorization_code"),
            ("redirect_uri", redirect_uri),
            ("code", code.expose()),
            ("code_verifier", verifier.expose()),
        ];
        let answer = self.grant(endpoints, &grant).await?;
        serde_json::from_slice(&answer)
            .map_err(|_| Failure::Refused("the response has no ID token".to_owned()))
    }

    /// The issuer's error, if it does not accept the client. An issuer authenticates the client
    /// before it reads the grant, so an invalid grant suffices. A code would need a redirect URI.
    pub(super) async fn refusal(&self, endpoints: &Endpoints) -> Option<String> {
        let grant = [
            ("grant_type", "refresh_token"),
            ("refresh_token", "test-of-the-client"),
        ];
        match self.grant(endpoints, &grant).await {
            Err(Failure::ClientRefused(error)) => Some(error),
            Ok(_) | Err(Failure::Unavailable(_) | Failure::Refused(_)) => None,
        }
    }

    /// Asks the token endpoint. Discovery lists the methods of all clients, and some issuers accept
    /// only the one that is registered for ours.
    async fn grant(
        &self,
        endpoints: &Endpoints,
        grant: &[(&str, &str)],
    ) -> Result<Vec<u8>, Failure> {
        let post = |method| self.post(&endpoints.token, grant, method);
        let Some(secret) = &self.secret else {
            return post(Method::Public).await;
        };

        let offers = |method: &str| endpoints.methods.iter().flatten().any(|it| it == method);
        let offers_post = offers("client_secret_post");
        if offers("client_secret_basic") || !offers_post {
            let answer = post(Method::Basic(secret)).await;
            if !offers_post || !matches!(answer, Err(Failure::ClientRefused(_))) {
                return answer;
            }
        }
        post(Method::Post(secret)).await
    }

    async fn post(
        &self,
        url: &str,
        grant: &[(&str, &str)],
        method: Method<'_>,
    ) -> Result<Vec<u8>, Failure> {
        let http = self.connection.http.get().await;
        let mut request = http.map_err(Failure::Unavailable)?.post(url);
        let mut fields = grant.to_vec();
        match method {
            Method::Public => fields.push(("client_id", &self.id)),
            Method::Basic(secret) => {
                request = request.basic_auth(encoded(&self.id), Some(encoded(secret.expose())));
            }
            Method::Post(secret) => {
                fields.extend([("client_id", &*self.id), ("client_secret", secret.expose())]);
            }
        }

        let form: Vec<String> = fields
            .iter()
            .map(|(name, value)| format!("{name}={}", encoded(value)))
            .collect();
        let request = request.header(CONTENT_TYPE, "application/x-www-form-urlencoded");
        match self.connection.send(request.body(form.join("&"))).await? {
            (StatusCode::OK, answer) => Ok(answer),
            (status, answer) => Err(self.failure(status, &answer, grant)),
        }
    }

    /// Reads an error of the token endpoint, which may quote the request.
    fn failure(&self, status: StatusCode, answer: &[u8], grant: &[(&str, &str)]) -> Failure {
        let ErrorResponse {
            error,
            error_description,
        } = serde_json::from_slice(answer).unwrap_or_default();

        let codes = grant.iter().filter(|(name, _)| name.starts_with("code"));
        let secrets = self.secret.iter().map(Secret::expose);
        let mut text = format!("{} {error} {error_description}", status.as_u16());
        for secret in secrets.chain(codes.map(|(_, value)| *value)) {
            if !secret.is_empty() {
                text = text.replace(secret, "...").replace(&encoded(secret), "...");
            }
        }
        let text = clean(text.trim_end(), MAX_QUOTED);

        // Google reports a missing secret as an invalid request.
        let lacks_secret = !self.has_secret() && error_description.contains("client_secret");
        if status == StatusCode::UNAUTHORIZED || error == "invalid_client" || lacks_secret {
            Failure::ClientRefused(text)
        } else {
            Failure::Refused(text)
        }
    }
}

fn encoded(text: &str) -> String {
    const RESERVED: &AsciiSet = &NON_ALPHANUMERIC
        .remove(b'-')
        .remove(b'.')
        .remove(b'_')
        .remove(b'~');
    utf8_percent_encode(text, RESERVED).to_string()
}

const MAX_CALLS: usize = 32;
const QUEUE_TIMEOUT: Duration = Duration::from_secs(2);
/// Short, because a login may be able to go on without the answer.
const USER_INFO_TIMEOUT: Duration = Duration::from_secs(3);
/// The maximum number of characters that the log quotes of an error.
const MAX_QUOTED: usize = 200;
