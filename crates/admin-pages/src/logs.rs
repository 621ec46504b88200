//! The page with the log, where users can filter, export and clear it.

use std::sync::Arc;
use std::time::Duration;

use axum::extract::Query;
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse as _, Redirect, Response};
use axum::routing::{get, post};
use axum::{Extension, Router};
use futures::StreamExt as _;
use maud::{Html, html};
use serde::Deserialize;
use tracing::Level;

use crate::live::{prepend, swap};
use crate::log::{Filter, Line, MAX_LINES, Mark, ring};
use crate::page::csrf;
use crate::sessions::Visitor;
use crate::site::Site;

pub(crate) fn router() -> Router {
    Router::new()
        .route("/logs", get(page))
        .route("/logs/events", get(events))
        .route("/logs/export", get(export))
        .route("/logs/clear", post(clear))
}

/// The fields of the form. An invalid level counts as `info`.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct Asked {
    level: String,
    text: String,
    format: String,
}

impl Asked {
    fn filter(&self) -> Filter {
        Filter {
            level: self.level.parse().unwrap_or(Level::INFO),
            text: self.text.chars().take(MAX_TEXT_CHARS).collect(),
        }
    }
}

async fn page(
    Extension(site): Extension<Site>,
    Extension(visitor): Extension<Visitor>,
    Query(asked): Query<Asked>,
) -> Response {
    let filter = asked.filter();
    let query = query(&filter);
    let lines = ring().newest(&filter, 0, MAX_SHOWN);
    let main = html! {
        h1 { "Logs" }
        form.filter method="get" action="/logs" role="search" {
            div.field {
                label for="level" { "Minimum logging level" }
                select id="level" name="level" {
                    @for level in LEVELS {
                        option value=(level) selected[level == filter.level] { (level) }
                    }
                }
            }
            div.field.grows {
                label for="text" { "Message contains" }
                input id="text" name="text" type="search" value=(filter.text) maxlength=(MAX_TEXT_CHARS);
            }
            button type="submit" { "Filter" }
        }
        div.actions {
            a.button href=(format!("/logs/export?format=text&{query}")) download { "Export as text" }
            a.button href=(format!("/logs/export?format=json&{query}")) download { "Export as JSON lines" }
            @if site.may_change(&visitor) {
                form method="post" action="/logs/clear" {
                    (csrf(&visitor))
                    button.quiet type="submit" { "Clear the log" }
                }
            }
        }
        table.log {
            caption {
                "This page shows up to " (MAX_SHOWN) " matching lines, newest first. Times are UTC. The last "
                (MAX_LINES) " lines are kept, and an export includes all of them that match."
            }
            (head())
            (table_body(&lines))
        }
    };
    site.page(
        &visitor,
        "Logs",
        "/logs",
        Some(&format!("/logs/events?{query}")),
        main,
    )
}

/// Sends new lines in batches, and all lines after the log was cleared.
async fn events(
    Extension(site): Extension<Site>,
    Extension(visitor): Extension<Visitor>,
    Query(asked): Query<Asked>,
) -> Response {
    let filter = asked.filter();
    let changes = ring().changes();
    // The first event contains the lines since the page was loaded.
    let begin = (changes, filter, None::<Mark>);
    let events = futures::stream::unfold(begin, |(mut changes, filter, seen)| async move {
        if seen.is_some() {
            tokio::time::sleep(GATHER_WINDOW).await;
            changes.changed().await.ok()?;
        }
        let now = *changes.borrow_and_update();
        let event = match seen {
            Some(seen) if seen.cleared == now.cleared => {
                let lines = ring().newest(&filter, seen.last, MAX_SHOWN);
                (!lines.is_empty()).then(|| prepend(&rows(&lines).into_string()))
            }
            _ => Some(swap(
                &table_body(&ring().newest(&filter, 0, MAX_SHOWN)).into_string(),
            )),
        };
        Some((event, (changes, filter, Some(now))))
    });
    site.events(visitor, events.filter_map(async |event| event))
}

async fn export(Query(asked): Query<Asked>) -> Response {
    let mut lines = ring().newest(&asked.filter(), 0, MAX_LINES);
    lines.reverse();
    let (kind, name, text): (_, _, String) = match asked.format.as_str() {
        "json" => (
            "application/jsonl; charset=utf-8",
            "log.jsonl",
            lines.iter().map(|line| as_json(line)).collect(),
        ),
        _ => (
            "text/plain; charset=utf-8",
            "log.txt",
            lines.iter().map(|line| as_text(line)).collect(),
        ),
    };
    let disposition = format!("attachment; filename=\"{name}\"");
    (
        [
            (header::CONTENT_TYPE, kind.to_owned()),
            (header::CONTENT_DISPOSITION, disposition),
        ],
        text,
    )
        .into_response()
}

async fn clear(
    Extension(site): Extension<Site>,
    Extension(visitor): Extension<Visitor>,
) -> Response {
    if !site.may_change(&visitor) {
        return site.trouble(StatusCode::FORBIDDEN, "Your account is read-only.");
    }
    let count = ring().clear();
    tracing::info!("{count} log messages cleared by \"{}\"", visitor.name());
    Redirect::to("/logs").into_response()
}

fn as_text(line: &Line) -> String {
    format!("{} {:5} {}\n", line.at.shown(), line.level, line.message)
}

fn as_json(line: &Line) -> String {
    let json = serde_json::json!({ "time": line.at, "level": line.level.as_str(), "message": line.message });
    format!("{json}\n")
}

fn table_body(lines: &[Arc<Line>]) -> Html {
    html! { tbody id="log-rows" data-most=(MAX_SHOWN) { (rows(lines)) } }
}

/// Lines as a table, for other pages.
pub fn table(lines: &[Arc<Line>]) -> Html {
    html! {
        @if lines.is_empty() { p { "None." } }
        @else {
            table.log {
                (head())
                tbody { (rows(lines)) }
            }
        }
    }
}

fn head() -> Html {
    html! {
        thead { tr { th scope="col" { "Date" } th scope="col" { "Time" } th scope="col" { "Logging level" } th scope="col" { "Message" } } }
    }
}

fn rows(lines: &[Arc<Line>]) -> Html {
    html! {
        @for line in lines {
            @let shown = line.at.shown();
            @let (date, time) = shown.split_once(' ').unwrap_or((&shown, ""));
            tr.(line.level.as_str().to_lowercase()) {
                td { (date) } td { (time) } td.level { (line.level) } td.message { (line.message) }
            }
        }
    }
}

/// The filter as an escaped query string.
fn query(filter: &Filter) -> String {
    let plain = |b: u8| b.is_ascii_alphanumeric() || matches!(b, b'-' | b'_' | b'.');
    let text: String = filter
        .text
        .bytes()
        .map(|b| {
            if plain(b) {
                char::from(b).to_string()
            } else {
                format!("%{b:02X}")
            }
        })
        .collect();
    format!("level={}&text={text}", filter.level)
}

const LEVELS: [Level; 5] = [
    Level::ERROR,
    Level::WARN,
    Level::INFO,
    Level::DEBUG,
    Level::TRACE,
];
/// The most rows on the page. More would be slow on a phone, and exports contain all.
const MAX_SHOWN: usize = 200;
const MAX_TEXT_CHARS: usize = 100;
/// Lines within this time are sent together.
const GATHER_WINDOW: Duration = Duration::from_millis(200);

#[cfg(test)]
mod tests {
    use xmpp_node_api::time::Timestamp;

    use super::*;

    #[test]
    fn a_line_is_exported_as_people_and_as_programs_read_it() {
        let line = Line {
            number: 1,
            at: Timestamp::from_unix_ms(1_577_837_278_042),
            level: Level::WARN,
            message: "stream \"lost\" <&".to_owned(),
        };
        assert_eq!(
            as_text(&line),
            "2020-Jan-01 00:07:58 WARN  stream \"lost\" <&\n"
        );
        let json: serde_json::Value = serde_json::from_str(&as_json(&line)).expect("JSON");
        assert_eq!(json["time"], "2020-01-01T00:07:58.042Z");
        assert_eq!(json["message"], "stream \"lost\" <&");
        let html = rows(&[Arc::new(line)]).into_string();
        assert!(html.contains("stream &quot;lost&quot; &lt;&amp;"), "{html}");
    }

    #[test]
    fn a_filter_survives_its_query() {
        let text = "a&b=ü \"%".to_owned();
        let filter = Filter {
            level: Level::WARN,
            text,
        };
        assert_eq!(query(&filter), "level=WARN&text=a%26b%3D%C3%BC%20%22%25");
    }
}
