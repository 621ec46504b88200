//! The member's applications.

use serde_json::{Value, json};
use xmpp_node_api::admin::{AdminError, Application, ErrorCode};

use super::State;

impl State {
    pub(super) fn answer_for_restore(&mut self, request: &str) -> Result<Value, AdminError> {
        if request == "discard_restored_ca" {
            self.restored_ca = None;
            return Ok(json!({}));
        }

        let mut answer = json!({ "domain_ca": self.restored_ca, "applications": {} });
        for (name, (settings, tokens)) in &self.settings.applications {
            let ids: Vec<_> = tokens.iter().map(|it| id(it)).collect();
            let secret = json!(settings)["webhook"]["secrets"][0].clone();
            answer["applications"][name] = json!({ "token_ids": ids, "signing_secret": secret });
        }
        Ok(answer)
    }

    pub(super) fn answer_for_applications(
        &mut self,
        request: &str,
        name: &str,
        fields: &Value,
    ) -> Result<Value, AdminError> {
        assert!(self.level >= 7, "the level has no applications");
        let all = &mut self.settings.applications;

        let answer = match request {
            "list_applications" => return Ok(all.values().map(shown).collect()),
            "put_application" => {
                let mut new: Application =
                    serde_json::from_value(fields["application"].clone()).expect("settings");
                if let Some(error) = new.validation_error() {
                    return Err(AdminError::new(ErrorCode::Invalid, error.to_string()));
                }

                assert!(
                    self.level >= 9 || new.approve.is_none(),
                    "the release lacks the field"
                );

                let token = fields["tokens"][0].as_str().expect("a token").to_owned();
                let kept = fields["kept_tokens"].as_array();
                assert!(
                    self.level >= 8 || kept.is_none(),
                    "the release lacks the field"
                );

                let (old, mut tokens) = all.remove(name).unwrap_or_default();
                new.private_rooms = new.private_rooms.or(old.private_rooms);
                tokens.retain(|it| *it != token);
                let previous = tokens.pop_if(|_| fields["keep_previous"] == true);
                tokens.retain(|it| kept.is_some_and(|kept| kept.contains(&id(it))));
                tokens.extend(previous.into_iter().chain([token]));
                all.insert(name.to_owned(), (new, tokens));
                shown(&all[name])
            }
            "retire_application_token" => {
                let (_, tokens) = all.get_mut(name).expect("an application");
                tokens.drain(..tokens.len() - 1);
                json!({})
            }
            "remove_application" => {
                all.remove(name).expect("an application");
                json!({})
            }
            other => panic!("no pass of these tests asks for {other}"),
        };

        self.index += 1;
        Ok(answer)
    }
}

fn id(token: &str) -> Value {
    crate::api::hash(&json!(token)).into()
}

fn shown((application, tokens): &(Application, Vec<String>)) -> Value {
    let mut application = application.clone();
    if let Some(webhook) = &mut application.webhook {
        (webhook.authorization, webhook.secrets) = (None, None);
    }
    application.approve.take_if(|it| it.url.is_empty());
    if let Some(hook) = &mut application.approve {
        hook.secrets = None;
    }
    json!({ "application": application, "rotating": tokens.len() > 1 })
}
