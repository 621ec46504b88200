//! Converts between the events and the webhook of an application in requests, and those in the
//! state.

use reqwest::Url;
use xmpp_base::security::sealing::{SealingError, SealingKey};
use xmpp_core::modules::events::{Format, Settings, Webhook, feeds, max_feeds};
use xmpp_core::router::{ConfigureError, Level, Router};
use xmpp_node_api::admin::{self, AdminError, ErrorCode, Secret, WebhookFormat};
use xmpp_replication::consensus::ConsensusError;

use super::bridges::not_initialized;
use crate::node::Node;
use crate::node::webhooks::{addresses, secrets};

impl Node {
    /// The current events and webhook of an application.
    pub(super) fn current_events(&self, name: &str) -> Option<Settings> {
        feeds(&self.streams.applied.router())
            .get(name)?
            .settings
            .clone()
    }

    /// The events and webhook that a request asks for. It starts the store, which events need.
    pub(super) async fn wanted_events(
        &self,
        wanted: &admin::Application,
        keep_previous: bool,
    ) -> Result<Option<Settings>, AdminError> {
        if wanted.events.is_empty() {
            return Ok(None);
        }
        if self.streams.applied.router().level() < Level::EVENTS {
            let error = ConsensusError::Refused(ConfigureError::LevelTooLow);
            return Err(self.level_failure(error, Level::EVENTS));
        }
        check_count(&self.streams.applied.router(), &wanted.name)?;

        let key = self
            .streams
            .sealing
            .load_full()
            .ok_or_else(not_initialized)?;
        let old = self.current_events(&wanted.name).and_then(|it| it.webhook);
        let update = Update {
            key: &key,
            application: &wanted.name,
            old: old.unwrap_or_default(),
            keep_previous,
        };
        let settings = Settings {
            types: wanted.events.clone(),
            webhook: wanted
                .webhook
                .as_ref()
                .map(|it| update.apply(it))
                .transpose()?,
        };

        self.require_store().await?;
        Ok(Some(settings))
    }

    /// The current settings with only the newest signing secret.
    pub(super) fn retired_events(&self, name: &str) -> Option<Settings> {
        let mut settings = self.current_events(name)?;
        if let Some(webhook) = &mut settings.webhook {
            webhook.secrets = Vec::from_iter(webhook.secrets.pop());
        }
        Some(settings)
    }

    /// The current settings with the newest signing secret and a new one.
    pub(super) fn rotated_events(&self, name: &str) -> Result<Option<Settings>, AdminError> {
        let mut settings = self.retired_events(name);
        if let Some(webhook) = settings.as_mut().and_then(|it| it.webhook.as_mut()) {
            let key = self
                .streams
                .sealing
                .load_full()
                .ok_or_else(not_initialized)?;
            webhook.secrets.push(new_secret(&key, name)?);
        }
        Ok(settings)
    }

    /// The newest signing secret in these settings, unless the application has it already.
    pub(super) fn added_secret(&self, name: &str, new: Option<&Settings>) -> Option<Secret> {
        let old = self.current_events(name).and_then(|it| it.webhook);
        let newest = new?.webhook.as_ref()?.secrets.last()?;
        if old.is_some_and(|it| it.secrets.contains(newest)) {
            return None;
        }

        let key = self.streams.sealing.load_full()?;
        secrets::open(&key, name, newest)
    }
}

/// A webhook without its secrets.
pub(super) fn shown(webhook: &Webhook) -> admin::Webhook {
    admin::Webhook {
        url: webhook.url.clone(),
        format: match webhook.format {
            Format::Standard => WebhookFormat::Standard,
            Format::EventSync => WebhookFormat::EventSync,
        },
        ca: webhook.ca.clone(),
        authorization: None,
        secrets: None,
    }
}

fn check_count(router: &Router, name: &str) -> Result<(), AdminError> {
    let others = feeds(router).iter().filter(|(other, _)| *other != name);
    let most = max_feeds(router.level());
    if others.filter(|(_, it)| it.settings.is_some()).count() < most {
        return Ok(());
    }

    let text = format!("events: {most} applications already have events, which is the maximum");
    Err(AdminError::new(ErrorCode::Conflict, text).with_fix(
        match router.level() < Level::MORE_FEEDS {
            true => "raise the cluster level to 9, or remove the events of another application",
            false => "remove the events of another application",
        },
    ))
}

/// The change of a webhook.
struct Update<'a> {
    key: &'a SealingKey,
    application: &'a str,
    old: Webhook,
    /// Whether a single new signing secret joins the previous one.
    keep_previous: bool,
}

impl Update<'_> {
    fn apply(&self, wanted: &admin::Webhook) -> Result<Webhook, AdminError> {
        let url = addresses::parse(&wanted.url).map_err(|it| invalid("url", it))?;
        if let Some(pem) = &wanted.ca {
            xmpp_files::pem::certificates(pem.as_bytes()).map_err(|it| invalid("ca", it))?;
        }

        // A new receiver must not get the credentials of the previous one.
        let is_same = Url::parse(&self.old.url).is_ok_and(|it| it.origin() == url.origin());
        let authorization = match &wanted.authorization {
            Some(value) if value.expose().is_empty() => None,
            Some(value) => Some(self.seal(value)?),
            None => self.old.authorization.clone().filter(|_| is_same),
        };

        Ok(Webhook {
            url: wanted.url.clone(),
            format: match wanted.format {
                WebhookFormat::Standard => Format::Standard,
                WebhookFormat::EventSync => Format::EventSync,
            },
            ca: wanted.ca.clone(),
            authorization,
            secrets: match &wanted.secrets {
                Some(given) => self.signing_secrets(given)?,
                None if self.old.secrets.is_empty() => {
                    vec![new_secret(self.key, self.application)?]
                }
                None => self.old.secrets.clone(),
            },
        })
    }

    fn signing_secrets(&self, given: &[Secret]) -> Result<Vec<Vec<u8>>, AdminError> {
        if given.iter().any(|it| secrets::signing_key(it).is_none()) {
            let rule = "each must be whsec_ followed by 24 to 64 random bytes in Base64";
            return Err(invalid("secrets", rule));
        }

        let new = given.iter().map(|it| self.seal(it));
        let new = new.collect::<Result<Vec<_>, _>>()?;
        let previous = self.old.secrets.iter().rfind(|it| !new.contains(it));
        let previous = previous.filter(|_| self.keep_previous && new.len() == 1);

        Ok(previous.cloned().into_iter().chain(new).collect())
    }

    /// A known secret keeps its ciphertext, so that a repeated request does not restart the
    /// webhook.
    fn seal(&self, secret: &Secret) -> Result<Vec<u8>, AdminError> {
        let mut known = self.old.secrets.iter().chain(&self.old.authorization);
        match known
            .find(|it| secrets::open(self.key, self.application, it).as_ref() == Some(secret))
        {
            Some(sealed) => Ok(sealed.clone()),
            None => secrets::seal(self.key, self.application, secret).map_err(internal),
        }
    }
}

fn new_secret(key: &SealingKey, application: &str) -> Result<Vec<u8>, AdminError> {
    let secret = secrets::generate().map_err(internal)?;
    secrets::seal(key, application, &secret).map_err(internal)
}

fn invalid(field: &str, rule: impl std::fmt::Display) -> AdminError {
    AdminError::new(ErrorCode::Invalid, format!("webhook.{field}: {rule}"))
}

fn internal(error: SealingError) -> AdminError {
    AdminError::new(ErrorCode::Internal, error.to_string())
}
