//! What `xmpp app` prints about applications.

use serde::Serialize;
use xmpp_node_api::admin::{
    API_PATH, Application, ApplicationState, ApprovalFallback, DEFAULT_REQUESTS_PER_SECOND,
    HOOK_PATH, Scope, WebhookFormat,
};
use xmpp_node_api::shell::word;

use crate::terminal::inline;
use crate::{Answer, Failure, Output, managed};

/// The answer of the admin API, with the URL that the application uses.
#[derive(Serialize)]
struct Changed<'a> {
    #[serde(flatten)]
    state: &'a ApplicationState,
    #[serde(skip_serializing_if = "Option::is_none")]
    api_url: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    hook_url: Option<String>,
}

/// The result of a command that has changed an application.
pub(super) fn changed(
    output: Output,
    state: &ApplicationState,
    what: &str,
) -> Result<Answer, Failure> {
    let changed = Changed {
        state,
        api_url: api_url(state),
        hook_url: state.token.as_ref().and_then(|_| hook_url(state)),
    };
    let note = match state.token.is_some() || state.signing_secret.is_some() {
        true => "\nStore the credentials now: they are not shown again.\n",
        false => "",
    };
    Answer::of(output, &changed, || {
        let name = &state.application.name;
        format!(
            "Success: application {name} {what}\n{}{note}",
            details(state)
        )
    })
}

pub(super) fn details(state: &ApplicationState) -> String {
    let it = &state.application;
    let status = state.webhook_status.as_ref();
    let domains = match it.domains.is_empty() {
        true => "the first domain and its room services, except those of Jitsi".to_owned(),
        false => it.domains.join(", "),
    };
    let rate = it
        .requests_per_second
        .unwrap_or(DEFAULT_REQUESTS_PER_SECOND);
    let webhook = it.webhook.as_ref().map(|it| match it.format {
        WebhookFormat::Standard => it.url.clone(),
        WebhookFormat::EventSync => format!("{} (event_sync)", it.url),
    });
    let approve = it.approve.as_ref().map(|it| {
        let fate = match it.fallback {
            ApprovalFallback::Refuse => "are refused",
            ApprovalFallback::Allow => "pass",
        };
        let timeout = it.timeout_ms.map(|it| format!("; timeout {it} ms"));
        format!(
            "{} (messages {fate} while it fails{})",
            it.url,
            timeout.unwrap_or_default()
        )
    });
    let failure = status.and_then(|it| it.failure.as_ref());
    let refusal = state.last_refusal.as_ref().map(|it| {
        let since = match it.recovered {
            true => " (a later post was accepted)",
            false => "",
        };
        format!("{} UTC{since}: {}", it.time.shown(), it.cause)
    });
    let rotation = managed::either(
        format!(
            "the old credentials are valid until you run `xmpp app retire {}`",
            word(&it.name)
        ),
        "the old credentials are valid for ten minutes after their replacement",
    );
    let token = state.token.as_ref().filter(|_| it.post_to.is_none());
    let private_rooms = it
        .scopes
        .contains(&Scope::Rooms)
        .then(|| match it.private_rooms {
            Some(true) => "yes".to_owned(),
            _ => "no".to_owned(),
        });

    let rows = [
        ("Application", Some(it.name.clone())),
        ("User", it.user.clone()),
        ("Domains", Some(domains)),
        ("Scopes", Some(scopes(it))),
        ("Private rooms", private_rooms),
        ("Posts to", it.post_to.clone()),
        ("Last refusal", refusal),
        (
            "Rate limit",
            Some(format!("{rate} requests per second on each node")),
        ),
        ("Approval hook", approve),
        ("Events", Some(it.events.join(","))),
        ("Webhook", webhook),
        ("Delivered to", status.and_then(|it| it.delivered.clone())),
        ("Pending events", status.map(|it| it.pending.to_string())),
        (
            "Pending since",
            status.and_then(|it| Some(it.oldest?.shown())),
        ),
        ("Last failure", failure.map(|it| it.cause.clone())),
        ("Last gap", status.and_then(|it| Some(it.last_gap?.shown()))),
        ("Rotation", state.rotating.then_some(rotation)),
        ("API URL", api_url(state)),
        ("Hook URL", hook_url(state)),
        ("Token", token.map(|it| it.expose().to_owned())),
        (
            "Signing secret",
            state
                .signing_secret
                .as_ref()
                .map(|it| it.expose().to_owned()),
        ),
    ];
    let line = |(label, value): (&str, Option<String>)| {
        let value = value.filter(|it| !it.is_empty())?;
        Some(format!("{label:<14} : {}\n", inline(&value)))
    };
    rows.into_iter().filter_map(line).collect()
}

pub(super) fn table(all: &[ApplicationState]) -> String {
    if all.is_empty() {
        return "No application exists\n".to_owned();
    }

    let heading = ["NAME", "ACCESS", "EVENTS", "WEBHOOK"].map(str::to_owned);
    let rows: Vec<[String; 4]> = [heading].into_iter().chain(all.iter().map(row)).collect();
    let width = |column: usize| rows.iter().map(|it| it[column].chars().count()).max();
    let [first, second, third] = [0, 1, 2].map(|it| width(it).unwrap_or_default());

    let line = |[name, access, events, webhook]: &[String; 4]| {
        inline(&format!(
            "{name:<first$}  {access:<second$}  {events:<third$}  {webhook}"
        )) + "\n"
    };
    rows.iter().map(line).collect()
}

fn row(state: &ApplicationState) -> [String; 4] {
    let it = &state.application;
    let hook = it.post_to.as_ref().map(|to| format!("posts to {to}"));
    let webhook = state.webhook_status.as_ref().map(|it| match it.failure {
        Some(_) => format!("failing, {} pending", it.pending),
        None => format!("{} pending", it.pending),
    });

    let cells = [
        it.name.clone(),
        hook.unwrap_or_else(|| scopes(it))
            + if approves(it) {
                "; approves messages"
            } else {
                ""
            },
        it.events.join(","),
        webhook.unwrap_or_default(),
    ];
    cells.map(|it| if it.is_empty() { "-".to_owned() } else { it })
}

pub(super) fn approves(application: &Application) -> bool {
    application
        .approve
        .as_ref()
        .is_some_and(|it| !it.url.is_empty())
}

pub(super) fn scopes(application: &Application) -> String {
    let names: Vec<_> = application.scopes.iter().map(|it| it.name()).collect();
    names.join(",")
}

fn api_url(state: &ApplicationState) -> Option<String> {
    let path = API_PATH.trim_end_matches('/');
    (!state.application.scopes.is_empty()).then(|| format!("{}{path}", base(state)))
}

fn hook_url(state: &ApplicationState) -> Option<String> {
    state.application.post_to.as_ref()?;
    let token = state.token.as_ref().map_or("TOKEN", |it| it.expose());
    Some(format!("{}{HOOK_PATH}{token}", base(state)))
}

fn base(state: &ApplicationState) -> &str {
    state
        .url
        .as_deref()
        .unwrap_or("https://HOST:PORT")
        .trim_end_matches('/')
}
