//! One HTTPS connection to the API of our cluster or of ejabberd.

use anyhow::{Context as _, Result, ensure};
use reqwest::Client;
use serde_json::{Value, json};
use xmpp_demo::site::DOMAIN;
use xmpp_node_api::admin::{API_PATH, Application, Request, Scope, Secret, Webhook};

use crate::server::Server;

pub(in crate::beside) const APPLICATION: &str = "bench";
const TOKEN: &str = "the-token-of-the-back-end-in-benchmarks";

pub(super) struct BackEnd {
    http: Client,
    /// The name of a request follows it.
    url: String,
    is_ours: bool,
}

/// Adds the application as which back ends call our cluster.
pub(in crate::beside) async fn put_application(
    server: &Server,
    webhook: Option<String>,
) -> Result<()> {
    let application = Application {
        name: APPLICATION.to_owned(),
        scopes: vec![Scope::SendAs, Scope::Users],
        requests_per_second: Some(100_000),
        events: webhook
            .iter()
            .map(|_| "message.created".to_owned())
            .collect(),
        webhook: webhook.map(|url| Webhook {
            url,
            ..Webhook::default()
        }),
        ..Application::default()
    };
    let put = Request::PutApplication {
        application: Box::new(application),
        tokens: Some(vec![Secret::new(TOKEN.to_owned())]),
        keep_previous: false,
        kept_tokens: Vec::new(),
    };

    let lab = server.lab().context("the cluster is ours")?;
    lab.cluster.call(0, &put).await?;
    Ok(())
}

impl BackEnd {
    /// Connects to a node, so that the handshake precedes the measurement. Numbers beyond the last
    /// node begin again with the first.
    pub(super) async fn connect(server: &Server, node: usize) -> Result<Self> {
        let (http, origin) = server.https(node)?;
        let this = Self {
            http,
            url: format!("{origin}{API_PATH}"),
            is_ours: server.lab().is_some(),
        };
        match this.is_ours {
            true => this.post("find_users", &json!({ "limit": 1 })).await?,
            false => this.post("status", &json!({})).await?,
        }
        Ok(this)
    }

    /// Sends a message from one user to another. ejabberd has no keys.
    pub(super) async fn send(&self, (from, to): (&str, &str), text: &str, key: &str) -> Result<()> {
        let (from, to) = (format!("{from}@{DOMAIN}"), format!("{to}@{DOMAIN}"));
        let fields = match self.is_ours {
            true => json!({ "from": from, "to": to, "text": text, "key": key }),
            false => json!({ "type": "chat", "from": from, "to": to, "subject": "", "body": text }),
        };
        self.post("send_message", &fields).await
    }

    async fn post(&self, name: &str, fields: &Value) -> Result<()> {
        let mut request = self.http.post(format!("{}{name}", self.url));
        if self.is_ours {
            request = request.bearer_auth(TOKEN);
        }

        let request = request.header("content-type", "application/json");
        let response = request.body(fields.to_string()).send().await?;
        let (status, body) = (response.status(), response.bytes().await?);
        ensure!(
            status.is_success(),
            "{name}: {status}: {}",
            body.escape_ascii()
        );
        Ok(())
    }
}
