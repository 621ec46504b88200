//! Checks of event types, webhooks, and positions among events.

use super::{count, field, first};
use crate::admin::{EVENT_TYPES, MAX_EVENTS, MAX_WAIT_SECONDS, Secret, Webhook, WebhookFormat};
use crate::config::ValidationError;
use crate::url_text::UrlText;

const MAX_HEADER_BYTES: usize = 4096;

/// Checks the event types and the webhook of an application.
pub(in crate::admin) fn settings(
    events: &[String],
    webhook: Option<&Webhook>,
) -> Option<ValidationError> {
    let unknown = events.iter().any(|it| !is_pattern(it)).then(|| {
        let types = EVENT_TYPES.join(", ");
        ValidationError::new(
            "events",
            format!("must be among {types}, message.*, user.*, room.*, member.* and *"),
        )
    });

    first([
        count("events", events.len(), 0..=EVENT_TYPES.len()),
        unknown,
        webhook.and_then(|it| validate_webhook(events, it)),
    ])
}

/// Checks the approval hook of an application.
pub(in crate::admin) fn approval_hook(
    hook: &crate::admin::ApprovalHook,
) -> Option<ValidationError> {
    let secrets = hook.secrets.as_ref();
    first([
        rule(
            "approve.url",
            hook.url.is_empty() || is_url(&hook.url),
            "must be a URL without credentials, such as https://shop.example.test/approve",
        ),
        // The client's pings wait meanwhile, and it must not take the connection for lost.
        rule(
            "approve.timeout_ms",
            hook.timeout_ms.is_none_or(|it| (100..=5000).contains(&it)),
            "must be 100 to 5000",
        ),
        super::ca("approve.ca", hook.ca.as_deref()),
        secrets.and_then(|it| count("approve.secrets", it.len(), 1..=2)),
    ])
}

/// Checks the fields of `read_events`.
pub(in crate::admin) fn read(
    after: Option<&str>,
    wait_seconds: Option<u32>,
    limit: Option<u32>,
) -> Option<ValidationError> {
    let may_wait = wait_seconds.is_none_or(|it| it <= MAX_WAIT_SECONDS);
    let is_limit = limit.is_none_or(|it| (1..=MAX_EVENTS).contains(&it));

    first([
        after.and_then(position),
        rule("wait_seconds", may_wait, "must be 0 to 60"),
        rule("limit", is_limit, "must be 1 to 100"),
    ])
}

/// Checks the field `after`.
pub(in crate::admin) fn position(after: &str) -> Option<ValidationError> {
    let is_digit = |it| matches!(it, b'0'..=b'9' | b'a'..=b'f');
    let is_id = after.len() == 28 && after.bytes().all(is_digit);

    rule(
        "after",
        is_id || matches!(after, "start" | "now"),
        "must be the ID of an event, the `next` of a page, `start` or `now`",
    )
}

fn is_pattern(pattern: &str) -> bool {
    EVENT_TYPES.contains(&pattern)
        || ["*", "message.*", "user.*", "room.*", "member.*"].contains(&pattern)
}

fn validate_webhook(events: &[String], webhook: &Webhook) -> Option<ValidationError> {
    let has_rooms = events.iter().any(|it| it == "*" || it == "room.*");
    let is_header = |it: &Secret| {
        let value = it.expose();
        value.len() <= MAX_HEADER_BYTES && value.bytes().all(|it| matches!(it, b' '..=b'~'))
    };
    let secrets = webhook.secrets.as_ref();

    first([
        rule(
            "events",
            !events.is_empty(),
            "must name the types that the webhook receives, such as message.missed or *",
        ),
        rule(
            "events",
            has_rooms || webhook.format != WebhookFormat::EventSync,
            "must contain room.* for the format event_sync",
        ),
        rule(
            "webhook.url",
            is_url(&webhook.url),
            "must be a URL such as https://shop.example.test/chat; put credentials into `authorization`",
        ),
        super::ca("webhook.ca", webhook.ca.as_deref()),
        rule(
            "webhook.authorization",
            webhook.authorization.iter().all(is_header),
            "must be one line of at most 4096 ASCII characters",
        ),
        secrets.and_then(|it| count("webhook.secrets", it.len(), 1..=2)),
    ])
}

/// The node parses the URL and judges its address.
fn is_url(url: &str) -> bool {
    let authority = UrlText::http(url).map(|it| it.authority());
    authority.is_some_and(|it| !it.is_empty() && !it.contains(['@', '\\']))
}

fn rule(name: &str, is_valid: bool, rule: &str) -> Option<ValidationError> {
    field(name, (!is_valid).then_some(rule))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_fault_names_its_field() {
        let url = "https://shop.example.test/chat?key=1";
        for (events, webhook, expected) in [
            ("message.missed room.*", json!({"url": url}), None),
            ("*", json!({"url": url, "format": "event_sync"}), None),
            ("message.deleted member.*", json!(null), None),
            ("message.sent", json!(null), Some("events")),
            ("", json!({"url": url}), Some("events")),
            (
                "room.ended",
                json!({"url": url, "format": "event_sync"}),
                Some("events"),
            ),
            (
                "*",
                json!({"url": "shop.example.test"}),
                Some("webhook.url"),
            ),
            (
                "*",
                json!({"url": "https://a:b@example.test"}),
                Some("webhook.url"),
            ),
            (
                "*",
                json!({"url": url, "authorization": "a\nb"}),
                Some("webhook.authorization"),
            ),
            (
                "*",
                json!({"url": url, "secrets": []}),
                Some("webhook.secrets"),
            ),
        ] {
            let events: Vec<_> = events.split_whitespace().map(str::to_owned).collect();
            let webhook: Option<Webhook> = serde_json::from_value(webhook).expect("a webhook");

            let fault = settings(&events, webhook.as_ref()).map(|it| it.to_string());
            let key = fault.as_deref().and_then(|it| it.split(':').next());
            assert_eq!(key, expected, "{events:?} {webhook:?}");
        }
    }
}
