//! Converts between the events, the webhook and the approval hook of an application in requests,
//! and those in the state.

use reqwest::Url;
use xmpp_base::security::sealing::SealingKey;
use xmpp_core::modules::applications::approval::{self, Hook};
use xmpp_core::modules::applications::{Application, Scope};
use xmpp_core::modules::events::{Format, Settings, Webhook, feeds, max_feeds};
use xmpp_core::router::{Level, Router};
use xmpp_node_api::admin::{
    self, AdminError, ApprovalFallback, ApprovalHook, Secret, WebhookFormat,
};

use super::chat::require_store;
use super::state::{Reader, Writer};
use crate::node::webhooks::{addresses, secrets};

const WEBHOOK: &str = "webhook";

/// The settings of an application for which the cluster calls its back end.
#[derive(Clone, Default)]
pub(super) struct Callbacks {
    pub(super) events: Option<Settings>,
    pub(super) approval: Option<Hook>,
}

impl Callbacks {
    /// The callbacks that an application has at present.
    pub(super) fn of(router: &Router, name: &str) -> Self {
        Self {
            events: feeds(router).get(name).and_then(|it| it.settings.clone()),
            approval: approval::hooks(router).get(name).cloned(),
        }
    }

    /// The sealed signing secrets, oldest first. The webhook and the approval hook have the same.
    pub(super) fn secrets(&self) -> &[Vec<u8>] {
        let receiver = self
            .webhook()
            .or_else(|| Some(&self.approval.as_ref()?.receiver));
        receiver.map_or(&[], |it| &it.secrets)
    }

    /// These callbacks with only the newest signing secret.
    pub(super) fn retired(self) -> Self {
        let newest = Vec::from_iter(self.secrets().last().cloned());
        self.with_secrets(&newest)
    }

    pub(super) fn webhook(&self) -> Option<&Webhook> {
        self.events.as_ref()?.webhook.as_ref()
    }

    fn with_secrets(mut self, secrets: &[Vec<u8>]) -> Self {
        let webhook = self.events.as_mut().and_then(|it| it.webhook.as_mut());
        let hook = self.approval.as_mut().map(|it| &mut it.receiver);
        for receiver in webhook.into_iter().chain(hook) {
            receiver.secrets = secrets.to_vec();
        }
        self
    }
}

/// The settings that a request asks for. It starts the store, which events need.
pub(super) async fn wanted_callbacks(
    state: &Writer,
    wanted: &admin::Application,
    keep_previous: bool,
) -> Result<Callbacks, AdminError> {
    let has_events = !wanted.events.is_empty();
    if has_events {
        state.require_level(Level::EVENTS)?;
        check_count(&state.router(), &wanted.name)?;
    }

    let key = state.sealing_key()?;
    let old = Callbacks::of(&state.router(), &wanted.name);
    let update = |field| Update {
        key: &key,
        application: &wanted.name,
        field,
        old: Webhook {
            secrets: old.secrets().to_vec(),
            ..old
                .webhook()
                .filter(|_| field == WEBHOOK)
                .cloned()
                .unwrap_or_default()
        },
        keep_previous,
    };

    let webhook = wanted.webhook.as_ref().map(|it| update(WEBHOOK).apply(it));
    let events = Settings {
        types: wanted.events.clone(),
        webhook: webhook.transpose()?,
    };
    let approval = match &wanted.approve {
        None => old.approval.clone(),
        Some(hook) if hook.url.is_empty() => None,
        Some(hook) => Some(update("approve").approval_hook(hook)?),
    };
    if has_events {
        require_store(state).await?;
    }

    let new = Callbacks {
        events: has_events.then_some(events),
        approval,
    };
    let secrets = new.secrets().to_vec();
    Ok(new.with_secrets(&secrets))
}

/// The current settings with the newest signing secret and a new one.
pub(super) fn rotated_callbacks(state: &Reader, name: &str) -> Result<Callbacks, AdminError> {
    let old = Callbacks::of(&state.router(), name);
    let Some(newest) = old.secrets().last().cloned() else {
        return Ok(old);
    };

    let key = state.sealing_key()?;
    Ok(old.with_secrets(&[newest, new_secret(&key, name)?]))
}

/// The newest signing secret in these settings, unless the application has it already.
pub(super) fn added_secret(state: &Reader, name: &str, new: &Callbacks) -> Option<Secret> {
    let newest = new.secrets().last()?;
    if Callbacks::of(&state.router(), name)
        .secrets()
        .contains(newest)
    {
        return None;
    }

    let key = state.sealing_key().ok()?;
    secrets::open(&key, name, newest)
}

/// Checks that an application may have an approval hook.
pub(super) fn check_approver(router: &Router, application: &Application) -> Result<(), AdminError> {
    let name = &application.name;
    if !application.has(Scope::History) {
        let text =
            format!("scopes: the approval hook of {name} reads messages, so it needs history");
        return Err(AdminError::invalid(text).with_fix("add the scope history, or remove the hook"));
    }
    if approval::domains(router, application).next().is_none() {
        let text = format!("domains: the approval hook checks senders, but {name} has only rooms");
        return Err(AdminError::invalid(text)
            .with_fix("add the domain of the users whose messages it approves"));
    }

    match approval::rival(router, application) {
        None => Ok(()),
        Some((other, domain)) => {
            let text =
                format!("approve: application {other} already approves messages from {domain}");
            Err(AdminError::conflict(text)
                .with_fix("a domain has one approval hook: remove the other one first"))
        }
    }
}

/// An approval hook without its secrets.
pub(super) fn shown_approval(hook: &Hook) -> ApprovalHook {
    ApprovalHook {
        url: hook.receiver.url.clone(),
        fallback: match hook.allows_on_failure {
            true => ApprovalFallback::Allow,
            false => ApprovalFallback::Refuse,
        },
        timeout_ms: *hook.timeout,
        ca: hook.receiver.ca.clone(),
        secrets: None,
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
    let max = max_feeds(router.level());
    if others.filter(|(_, it)| it.settings.is_some()).count() < max {
        return Ok(());
    }

    let text = format!("events: {max} applications already have events, which is the maximum");
    Err(
        AdminError::conflict(text).with_fix(match router.level() < Level::MORE_FEEDS {
            true => "raise the cluster level to 9, or remove the events of another application",
            false => "remove the events of another application",
        }),
    )
}

/// The change of a webhook or an approval hook.
struct Update<'a> {
    key: &'a SealingKey,
    application: &'a str,
    /// The hook's name in the request.
    field: &'static str,
    old: Webhook,
    /// Whether a single new signing secret joins the previous one.
    keep_previous: bool,
}

impl Update<'_> {
    fn apply(&self, wanted: &admin::Webhook) -> Result<Webhook, AdminError> {
        let url = addresses::parse(&wanted.url).map_err(|it| self.invalid("url", it))?;
        if let Some(pem) = &wanted.ca {
            xmpp_files::pem::stored_certificates(pem).map_err(|it| self.invalid("ca", it))?;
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

    fn approval_hook(&self, wanted: &ApprovalHook) -> Result<Hook, AdminError> {
        let receiver = admin::Webhook {
            url: wanted.url.clone(),
            ca: wanted.ca.clone(),
            secrets: wanted.secrets.clone(),
            ..admin::Webhook::default()
        };
        let mut hook = Hook {
            receiver: self.apply(&receiver)?,
            allows_on_failure: wanted.fallback == ApprovalFallback::Allow,
            ..Hook::default()
        };
        // The command that stores a timeout checks the cluster's level.
        if let Some(timeout) = hook.timeout.get_mut(Level::APPROVAL_TIMEOUTS) {
            *timeout = wanted.timeout_ms;
        }
        Ok(hook)
    }

    fn invalid(&self, key: &str, rule: impl std::fmt::Display) -> AdminError {
        AdminError::invalid(format!("{}.{key}: {rule}", self.field))
    }

    fn signing_secrets(&self, given: &[Secret]) -> Result<Vec<Vec<u8>>, AdminError> {
        if given.iter().any(|it| secrets::signing_key(it).is_none()) {
            let rule = "each must be whsec_ followed by 24 to 64 random bytes in Base64";
            return Err(self.invalid("secrets", rule));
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
            None => secrets::seal(self.key, self.application, secret).map_err(AdminError::internal),
        }
    }
}

fn new_secret(key: &SealingKey, application: &str) -> Result<Vec<u8>, AdminError> {
    let secret = secrets::generate().map_err(AdminError::internal)?;
    secrets::seal(key, application, &secret).map_err(AdminError::internal)
}
