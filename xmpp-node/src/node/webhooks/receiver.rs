//! Signs and sends the requests of one webhook or approval hook.
//!
//! It follows no redirect and uses no proxy, which would both bypass the rules for addresses. The
//! body of a response is never shown.

use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwapOption;
use aws_lc_rs::hmac;
use reqwest::header::{AUTHORIZATION, CONTENT_TYPE};
use reqwest::redirect::Policy;
use reqwest::{Client, StatusCode, Url};
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject as _;
use xmpp_base::security::sealing::{SealingError, SealingKey};
use xmpp_base::system;
use xmpp_core::modules::events::Webhook;
use xmpp_node_api::admin::Secret;
use xmpp_outgoing::{Route, Trust};

use super::addresses::{self, Lookup, Resolver};
use super::secrets;
use crate::auth::http_client;
use crate::gate::Pass;

const TIMEOUT: Duration = Duration::from_secs(15);

/// The receiver of a webhook.
#[derive(Debug)]
pub(in crate::node) struct Receiver {
    url: Url,
    client: Client,
    keys: Vec<hmac::Key>,
    authorization: Option<Secret>,
}

/// One request.
pub(in crate::node) struct Post {
    /// The header `webhook-id`.
    pub(in crate::node) id: String,
    /// What is appended to the path of the URL.
    pub(in crate::node) path: Option<&'static str>,
    /// JSON.
    pub(in crate::node) body: String,
}

impl Receiver {
    pub(in crate::node) async fn open(
        pass: Pass,
        sealing: &ArcSwapOption<SealingKey>,
        application: &str,
        webhook: &Webhook,
    ) -> Result<Self, String> {
        let sealing = sealing.load_full().ok_or("this node has no sealing key")?;
        let application = application.to_owned();
        let webhook = webhook.clone();

        let build = move || Self::new(pass, &application, &webhook, &sealing, addresses::system);
        let built = system::spawn_blocking(build).await;
        built.map_err(|it| it.to_string())?
    }

    /// Blocks while it reads the CAs of the system.
    fn new(
        pass: Pass,
        application: &str,
        webhook: &Webhook,
        sealing: &SealingKey,
        lookup: Lookup,
    ) -> Result<Self, String> {
        let url = addresses::parse(&webhook.url).map_err(|it| it.to_string())?;
        let client = client(pass, &url, webhook.ca.as_deref(), lookup);
        let client = client.map_err(|it| format!("{it:#}"))?;

        let open = |sealed: &Vec<u8>| {
            let secret = secrets::open(sealing, application, sealed);
            secret.ok_or_else(|| SealingError::DoesNotOpen.to_string())
        };
        let signing: Result<Vec<_>, _> = webhook.secrets.iter().map(open).collect();

        Ok(Self {
            url,
            client,
            keys: signing?.iter().filter_map(secrets::signing_key).collect(),
            authorization: webhook.authorization.as_ref().map(open).transpose()?,
        })
    }

    /// Whether the receiver's server gives any response. Some receivers take each request to their
    /// path for an event, so this asks for the root.
    pub(in crate::node) async fn is_reachable(&self) -> bool {
        let root = self.url.origin().ascii_serialization();
        self.client.head(root).send().await.is_ok()
    }

    /// Returns the status of the response, or why there is none.
    pub(in crate::node) async fn send(&self, post: Post) -> Result<StatusCode, String> {
        Ok(self.exchange(&post).await?.0)
    }

    /// Returns the status of the response and its body, or why that cannot be read.
    pub(in crate::node) async fn exchange(
        &self,
        Post { id, path, body }: &Post,
    ) -> Result<(StatusCode, Result<Vec<u8>, String>), String> {
        let mut url = self.url.clone();
        if let Some(path) = path {
            url.set_path(&format!("{}{path}", self.url.path().trim_end_matches('/')));
        }

        let seconds = system::now().unix_ms() / 1000;
        let signatures = secrets::signatures(&self.keys, id, seconds, body);
        let mut request = self
            .client
            .post(url)
            .header(CONTENT_TYPE, "application/json")
            .header("webhook-id", id)
            .header("webhook-timestamp", seconds)
            .header("webhook-signature", signatures);
        if let Some(authorization) = &self.authorization {
            request = request.header(AUTHORIZATION, authorization.expose());
        }

        let response = request.body(body.clone()).send().await;
        let response = response.map_err(|it| Route::Direct.causes(it))?;
        // The connection is only reused once the body was read.
        Ok((response.status(), http_client::body(response).await))
    }
}

fn client(pass: Pass, url: &Url, ca: Option<&str>, lookup: Lookup) -> anyhow::Result<Client> {
    let own = CertificateDer::pem_slice_iter(ca.unwrap_or_default().as_bytes());
    let own: Vec<_> = own.collect::<Result<_, _>>()?;
    let trust = match ca {
        None if url.scheme() == "https" => Trust::SystemAnd(&[]),
        _ => Trust::Only(&own),
    };

    let builder = pass
        .http(Route::Direct, trust)?
        .timeout(TIMEOUT)
        .redirect(Policy::none())
        .dns_resolver(Arc::new(Resolver::new(url, lookup)));
    Ok(builder.build()?)
}

#[cfg(test)]
mod tests {
    use std::io;

    use parking_lot::Mutex;

    use super::*;

    #[tokio::test]
    async fn each_attempt_asks_the_resolver_and_a_failure_hides_the_url() {
        static ASKED: Mutex<Vec<String>> = Mutex::new(Vec::new());
        let record: Lookup = |name| {
            ASKED.lock().push(name);
            Box::pin(async { Err(io::Error::other("only recorded")) })
        };

        // Even a client that ignored the resolver would reach only this socket.
        let own = std::net::TcpListener::bind("127.0.0.1:0").expect("a free port");
        let port = own.local_addr().expect("bound").port();
        let webhook = Webhook {
            url: format!("http://localhost:{port}/events?key=hidden"),
            ..Webhook::default()
        };
        let sealing = SealingKey::generate().expect("random numbers");
        let pass = crate::gate::pass(&Default::default()).expect("no copy");
        let receiver = Receiver::new(pass, "shop", &webhook, &sealing, record).expect("valid");

        for _ in 0..2 {
            let post = Post {
                id: "1-1".to_owned(),
                path: None,
                body: "{}".to_owned(),
            };
            let cause = receiver.send(post).await.expect_err("no address");
            assert!(
                cause.contains("only recorded") && !cause.contains("hidden"),
                "{cause}"
            );
        }
        assert_eq!(*ASKED.lock(), ["localhost"; 2]);
    }
}
