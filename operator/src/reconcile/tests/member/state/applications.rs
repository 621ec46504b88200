//! The member's applications.

use serde_json::{Value, json};
use xmpp_node_api::admin::{AdminError, Application, ErrorCode};

use super::State;

impl State {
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
                let new: Application =
                    serde_json::from_value(fields["application"].clone()).expect("settings");
                if let Some(fault) = new.fault() {
                    return Err(AdminError::new(ErrorCode::Invalid, fault.to_string()));
                }

                let token = fields["tokens"][0].as_str().expect("a token").to_owned();
                let old = all.remove(name).filter(|_| fields["keep_previous"] == true);
                let previous =
                    old.and_then(|(_, tokens)| tokens.into_iter().rfind(|it| *it != token));
                all.insert(
                    name.to_owned(),
                    (new, previous.into_iter().chain([token]).collect()),
                );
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

fn shown((application, tokens): &(Application, Vec<String>)) -> Value {
    let mut application = application.clone();
    if let Some(webhook) = &mut application.webhook {
        (webhook.authorization, webhook.secrets) = (None, None);
    }
    json!({ "application": application, "rotating": tokens.len() > 1 })
}
