//! The options of `xmpp app add` and `xmpp app set`.

use std::path::PathBuf;

use clap::builder::NonEmptyStringValueParser;
use clap::{Args, ValueEnum};
use xmpp_node_api::admin::{
    Application, ApprovalFallback, ApprovalHook, Scope, Secret, Webhook, WebhookFormat,
};
use xmpp_node_api::shell::word;

use crate::kept::Kept;
use crate::{Failure, prompt, typed_name};

#[derive(Debug, Default, PartialEq, Eq, Args)]
pub(crate) struct Options {
    /// Requests that it may make: users, rooms, send, send_as, history, events, erase. With
    /// `users`, it can set passwords, and so take accounts over.
    #[arg(long, alias = "scope", value_delimiter = ',')]
    scopes: Vec<Scope>,
    /// Make the rooms that it creates members-only and unlisted by default, and let it post for a
    /// user only where that user may speak [default: true].
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    private_rooms: Option<bool>,
    /// Give it an incoming hook in Slack's format that posts to this room, or to a user's full
    /// address.
    #[arg(long, value_name = "ROOM")]
    post_to: Option<String>,
    /// Domains of the users and rooms on which it may act [default: the first domain and its room
    /// services, except those of Jitsi].
    #[arg(long, alias = "domain", value_delimiter = ',', value_parser = typed_name)]
    domains: Vec<String>,
    /// User as whom it sends [default: a new user with the name of the application].
    #[arg(long)]
    user: Option<String>,
    /// Rate limit on each node [default: 100].
    #[arg(long, value_name = "COUNT")]
    requests_per_second: Option<u32>,
    /// Types of events to record, such as `message.missed`, `room.*` or `*`.
    #[arg(long, alias = "event", value_name = "TYPES", value_delimiter = ',')]
    events: Vec<String>,
    /// Post the events to this URL.
    #[arg(long, value_name = "URL")]
    webhook: Option<String>,
    /// Format of the webhook's requests [default: standard].
    #[arg(long, value_name = "FORMAT")]
    webhook_format: Option<Format>,
    /// PEM file with the CA of the webhook's certificate [default: the CAs of the system].
    #[arg(long, value_name = "FILE")]
    webhook_ca: Option<PathBuf>,
    /// File with the value of the webhook's Authorization header; `-` for standard input.
    #[arg(long, value_name = "FILE")]
    webhook_authorization_file: Option<PathBuf>,
    /// Ask this URL before a message or item from a client of its domains is accepted. Needs the
    /// scope `history`.
    #[arg(long, value_name = "URL", value_parser = NonEmptyStringValueParser::new())]
    approve: Option<String>,
    /// What happens to messages while that hook fails [default: refuse].
    #[arg(long, value_name = "ACTION")]
    approve_fallback: Option<Fallback>,
    /// How long that hook has for an answer, from 100 to 5000 [default: 2000].
    #[arg(long, value_name = "MILLISECONDS")]
    approve_timeout_ms: Option<u32>,
    /// PEM file with the CA of that hook's certificate [default: the CAs of the system].
    #[arg(long, value_name = "FILE")]
    approve_ca: Option<PathBuf>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Fallback {
    /// Their senders get a temporary error.
    Refuse,
    /// They pass unchecked.
    Allow,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Format {
    /// Signed pages of events.
    Standard,
    /// Single room events, like the Prosody module for Jitsi.
    #[value(name = "event_sync", alias = "event-sync")]
    EventSync,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
pub(crate) enum Clearable {
    Scopes,
    PrivateRooms,
    PostTo,
    Domains,
    User,
    RequestsPerSecond,
    Events,
    Webhook,
    WebhookCa,
    WebhookAuthorization,
    Approve,
    ApproveCa,
}

impl Options {
    /// The settings after `clear`, and then these options.
    pub(super) fn applied_to(
        &self,
        mut new: Application,
        clear: &[Clearable],
    ) -> Result<Application, Failure> {
        if *self == Self::default() && clear.is_empty() {
            return Err(Failure::Misuse {
                message: format!("no setting of application {} was given", new.name),
                fix: "use --post-to for an incoming hook, --scopes for requests, or --events with --webhook".to_owned(),
            });
        }

        // The node keeps the user. Naming it would allow an existing account to be adopted.
        new.user = None;
        for setting in clear {
            setting.reset(&mut new);
        }

        replace(&mut new.scopes, &self.scopes);
        replace(&mut new.domains, &self.domains);
        replace(&mut new.events, &self.events);
        new.private_rooms = self.private_rooms.or(new.private_rooms);
        new.post_to = self.post_to.clone().or(new.post_to);
        new.user = self.user.clone().or(new.user);
        new.requests_per_second = self.requests_per_second.or(new.requests_per_second);
        self.change_webhook(&mut new.webhook)?;
        self.change_approval(&mut new.approve)?;
        Ok(new)
    }

    fn change_approval(&self, hook: &mut Option<ApprovalHook>) -> Result<(), Failure> {
        if let Some(url) = &self.approve {
            hook.get_or_insert_default().url.clone_from(url);
        }
        if self.approve_fallback.is_none()
            && self.approve_timeout_ms.is_none()
            && self.approve_ca.is_none()
        {
            return Ok(());
        }

        let Some(hook) = hook.as_mut().filter(|it| !it.url.is_empty()) else {
            let text =
                "--approve-fallback, --approve-timeout-ms and --approve-ca require --approve";
            return Err(Failure::Usage(text.to_owned()));
        };
        match self.approve_fallback {
            Some(Fallback::Refuse) => hook.fallback = ApprovalFallback::Refuse,
            Some(Fallback::Allow) => hook.fallback = ApprovalFallback::Allow,
            None => {}
        }
        hook.timeout_ms = self.approve_timeout_ms.or(hook.timeout_ms);
        if let Some(file) = &self.approve_ca {
            hook.ca = Some(prompt::read_ca(file)?);
        }
        Ok(())
    }

    fn change_webhook(&self, webhook: &mut Option<Webhook>) -> Result<(), Failure> {
        if let Some(url) = &self.webhook {
            webhook.get_or_insert_default().url.clone_from(url);
        }

        let missing = |option| Failure::Usage(format!("{option} requires --webhook"));
        if let Some(format) = self.webhook_format {
            let webhook = webhook
                .as_mut()
                .ok_or_else(|| missing("--webhook-format"))?;
            webhook.format = match format {
                Format::Standard => WebhookFormat::Standard,
                Format::EventSync => WebhookFormat::EventSync,
            };
        }
        if let Some(file) = &self.webhook_ca {
            let webhook = webhook.as_mut().ok_or_else(|| missing("--webhook-ca"))?;
            webhook.ca = Some(prompt::read_ca(file)?);
        }
        if let Some(file) = &self.webhook_authorization_file {
            let webhook = webhook
                .as_mut()
                .ok_or_else(|| missing("--webhook-authorization-file"))?;
            webhook.authorization = Some(prompt::read_secret(file)?);
        }
        Ok(())
    }

    /// What the command has not named, and what now grants more than before.
    pub(super) fn kept(&self, old: &Application, new: &Application) -> Option<Kept> {
        if old.post_to.is_some() && !new.scopes.is_empty() {
            let replace = format!(
                "`xmpp app rotate {0}` and `xmpp app retire {0}`",
                word(&new.name)
            );
            return Some(Kept::new(
                "the token in the hook's URL now has scopes",
                replace,
            ));
        }

        let allows = |it: &ApprovalHook| it.fallback == ApprovalFallback::Allow;
        if self.approve.is_some()
            && self.approve_fallback.is_none()
            && new.approve.iter().any(allows)
        {
            return Some(Kept::new(
                "messages pass unchecked while the approval hook fails",
                "--approve-fallback refuse",
            ));
        }

        let is_extended =
            !self.domains.is_empty() && self.scopes.is_empty() && !new.scopes.is_empty();
        is_extended.then(|| {
            let scopes = super::shown::scopes(new);
            let domains = new.domains.join(", ");
            Kept::new(
                format!("the scopes {scopes} apply to {domains}"),
                "--scopes or --clear scopes",
            )
        })
    }
}

impl Clearable {
    fn reset(self, application: &mut Application) {
        match (self, &mut application.webhook) {
            (Self::Scopes, _) => application.scopes.clear(),
            (Self::PrivateRooms, _) => application.private_rooms = Some(true),
            (Self::PostTo, _) => application.post_to = None,
            (Self::Domains, _) => application.domains.clear(),
            (Self::User, _) => application.user = Some(String::new()),
            (Self::RequestsPerSecond, _) => application.requests_per_second = None,
            (Self::Events, webhook) => {
                *webhook = None;
                application.events.clear();
            }
            (Self::Webhook, webhook) => *webhook = None,
            (Self::WebhookCa, Some(webhook)) => webhook.ca = None,
            (Self::WebhookAuthorization, Some(webhook)) => {
                webhook.authorization = Some(Secret::new(String::new()));
            }
            (Self::WebhookCa | Self::WebhookAuthorization, None) => {}
            // An empty URL removes the hook.
            (Self::Approve, _) => {
                application.approve = application
                    .approve
                    .as_ref()
                    .map(|_| ApprovalHook::default());
            }
            (Self::ApproveCa, _) => application.approve.iter_mut().for_each(|it| it.ca = None),
        }
    }
}

fn replace<T: Clone>(list: &mut Vec<T>, given: &[T]) {
    if !given.is_empty() {
        *list = given.to_vec();
    }
}
