//! A web service that checks passwords. It gets one POST for each log-in, and its redirections are
//! not followed.

use reqwest::StatusCode;
use reqwest::header::CONTENT_TYPE;
use serde::Deserialize;
use xmpp_base::security::sealing;
use xmpp_core::jid::Jid;
use xmpp_core::scram::Password;
use xmpp_node_api::admin::{self, DirectoryFault};
use xmpp_node_api::config::ValidationError;

use super::{Answer, Failure, Person, SharedGroup, authorities, fault};
use crate::auth::http_client::{HttpClient, body};
use crate::gate::PASS_FOR_LOGINS;

pub(super) struct Hook {
    settings: admin::Hook,
    client: HttpClient,
}

#[derive(Deserialize)]
#[serde(tag = "result", rename_all = "snake_case")]
enum Reply {
    Yes {
        user: Option<String>,
        user_id: Option<Id>,
        name: Option<String>,
        groups: Option<Vec<String>>,
    },
    No,
    Gone,
    Unavailable,
}

/// A value that identifies a person, and that no other person ever gets.
#[derive(Deserialize)]
#[serde(untagged)]
pub(super) enum Id {
    Text(String),
    Number(i64),
}

pub(super) fn subject(id: Option<Id>) -> Result<String, DirectoryFault> {
    match id {
        None => Ok("hook".to_owned()),
        Some(Id::Number(id)) => Ok(format!("hook:id {id}")),
        Some(Id::Text(id)) if (1..=255).contains(&id.len()) => Ok(format!("hook:id {id}")),
        Some(Id::Text(_)) => Err(fault(
            "hook.url",
            "the response has an invalid user_id",
            "return an integer, or a string of 1 to 255 bytes",
        )),
    }
}

impl Hook {
    pub(super) fn new(settings: &admin::Hook) -> Result<Self, ValidationError> {
        let client = HttpClient::new(
            PASS_FOR_LOGINS,
            &settings.url,
            authorities("hook.ca", settings.ca.as_deref())?,
            0,
        );
        Ok(Self {
            settings: settings.clone(),
            client,
        })
    }

    pub(super) async fn check(
        &self,
        domain: &str,
        local: &str,
        password: &Password,
    ) -> Result<Answer, Failure> {
        let unreached = |what: String| {
            fault(
                "hook.url",
                what,
                "check that the hook responds to every node within 5 s, and specify the CA that \
                 issued the hook's certificate",
            )
        };
        let question =
            serde_json::json!({ "user": local, "domain": domain, "password": password.expose() })
                .to_string();
        let request = self
            .client
            .get()
            .await
            .map_err(unreached)?
            .post(&self.settings.url);
        let request = request
            .bearer_auth(self.settings.secret.expose())
            .header(CONTENT_TYPE, "application/json");
        let response = request.body(question).send().await.map_err(|it| Failure {
            is_repeatable: it.is_connect(),
            fault: unreached(self.client.route().causes(it)),
        })?;
        let form = r#"the hook must return status 200 with {"result":"yes"}, "no" or "gone""#;
        match response.status() {
            StatusCode::OK => {}
            status @ (StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN) => {
                return Err(fault(
                    "hook.secret",
                    format!("the hook returned {status}"),
                    "configure the same secret in the hook and the cluster; the hook must return status 200 even for a wrong password",
                ).into());
            }
            status => {
                return Err(Failure {
                    fault: fault("hook.url", format!("the hook returned {status}"), form),
                    is_repeatable: status == StatusCode::SERVICE_UNAVAILABLE,
                });
            }
        }
        // The error of the parser could quote the password.
        let reply = serde_json::from_slice(&body(response).await.map_err(unreached)?)
            .map_err(|_| fault("hook.url", "the response has an invalid format", form))?;
        match reply {
            // A database may ignore accents, and find one user by many names.
            Reply::Yes {
                user: Some(user), ..
            } if Jid::localpart(&user).ok().as_deref() != Some(local) => {
                Ok(Answer::No(String::new()))
            }
            Reply::Yes {
                user_id,
                name,
                groups,
                ..
            } => Ok(Answer::Yes(Person {
                local: local.to_owned(),
                subject: subject(user_id)?,
                aliases: Vec::new(),
                modified: None,
                password_changed: None,
                display_name: name.unwrap_or_default(),
                groups: groups
                    .map(|all| SharedGroup::select(all.iter().map(|it| SharedGroup::of_value(it)))),
            })),
            Reply::No => Ok(Answer::No(String::new())),
            Reply::Gone => Ok(Answer::Gone),
            Reply::Unavailable => Err(Failure {
                fault: fault(
                    "hook.url",
                    "the hook reports that it is unavailable",
                    "check the hook's log",
                ),
                is_repeatable: true,
            }),
        }
    }

    /// Logs in as somebody who cannot exist.
    pub(super) async fn try_out(&self, domain: &str) -> Result<String, DirectoryFault> {
        let random = || {
            format!(
                "trial-{:016x}",
                sealing::random()
                    .map(u64::from_le_bytes)
                    .unwrap_or_default()
            )
        };
        match self
            .check(domain, &random(), &Password::new(random()))
            .await
            .map_err(|it| it.fault)?
        {
            Answer::Yes(_) => Err(fault(
                "hook.url",
                "the hook accepts a random name with a random password",
                "change the hook to reject every login without the correct password",
            )),
            Answer::No(_) | Answer::Gone => {
                Ok("the hook is reachable and rejects a random name".to_owned())
            }
        }
    }
}
