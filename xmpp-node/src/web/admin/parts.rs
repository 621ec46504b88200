//! What the pages have in common: links, names, numbers, tables, messages, and the search.

use axum::http::StatusCode;
use axum::response::{IntoResponse as _, Redirect};
use maud::{Markup, html};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use xmpp_doctor::Platform;
use xmpp_node_api::admin::{AdminError, Only, Search};
use xmpp_web::page::with_commands;

use super::Page;
use super::form::{Form, Kind};

/// The entries of a list on one page.
const PAGE: u32 = 50;

/// A path with a query, in which empty values are left out.
pub(super) fn url(path: &str, query: &[(&str, &str)]) -> String {
    const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC
        .remove(b'.')
        .remove(b'-')
        .remove(b'_')
        .remove(b'@');
    let mut url = path.to_owned();
    for (at, (name, value)) in query
        .iter()
        .filter(|(_, value)| !value.is_empty())
        .enumerate()
    {
        url += &format!(
            "{}{name}={}",
            if at == 0 { '?' } else { '&' },
            utf8_percent_encode(value, ESCAPED)
        );
    }
    url
}

/// The URL of a page about one user, room or domain.
pub(super) fn about(path: &str, name: &str) -> String {
    url(path, &[("name", name)])
}

/// Leads to the page that reports a change. A reload of that page does not repeat the change.
pub(super) fn done(path: &str, name: &str, what: &str) -> Page {
    Ok(Redirect::to(&url(path, &[("name", name), ("done", what)])).into_response())
}

/// The report of a change. The query only chooses among `texts`, so a foreign link cannot put words
/// into the page.
pub(super) fn report(form: &Form, texts: &[(&str, &str)]) -> Markup {
    let found = texts.iter().find(|(what, _)| *what == form.get("done"));
    html! { @if let Some((_, text)) = found { p.done role="status" { (text) } } }
}

/// A text that somebody else has chosen. It cannot change the direction of the text around it.
pub(super) fn text(text: &str) -> Markup {
    let is_shown = |it: &char| *it == '\n' || !xmpp_files::text::is_unseen(*it);
    html! { bdi { (text.chars().filter(is_shown).collect::<String>()) } }
}

/// A number in groups of three digits.
pub(super) fn number(value: u64) -> String {
    match value {
        0..1000 => value.to_string(),
        _ => format!("{}\u{202f}{:03}", number(value / 1000), value % 1000),
    }
}

pub(super) fn count(value: u64, noun: &str) -> String {
    format!(
        "{} {noun}{}",
        number(value),
        if value == 1 { "" } else { "s" }
    )
}

/// A table whose rows become blocks on a phone. The first cell of a row is its heading, and an
/// empty cell has no label there.
pub(super) fn table<const N: usize>(
    columns: [&str; N],
    rows: impl IntoIterator<Item = [Markup; N]>,
    none: &str,
) -> Markup {
    render_table(columns, rows, none, None)
}

/// A [`table`] whose last column holds links. Only screen readers announce its heading.
pub(super) fn action_table<const N: usize>(
    columns: [&str; N],
    rows: impl IntoIterator<Item = [Markup; N]>,
    none: &str,
) -> Markup {
    render_table(columns, rows, none, Some(N - 1))
}

fn render_table<const N: usize>(
    columns: [&str; N],
    rows: impl IntoIterator<Item = [Markup; N]>,
    none: &str,
    action_column: Option<usize>,
) -> Markup {
    let rows: Vec<_> = rows.into_iter().collect();
    let is_action = |at: usize| action_column == Some(at);
    let is_used = |at: usize| at == 0 || rows.iter().any(|row| !row[at].0.is_empty());
    let columns: Vec<_> = columns
        .into_iter()
        .enumerate()
        .filter(|(at, _)| is_used(*at))
        .collect();
    html! {
        @if rows.is_empty() { p.none { (with_commands(none)) } } @else {
            table.stack.list {
                thead { tr { @for (at, name) in &columns { th scope="col" { span.unseen[is_action(*at)] { (name) } } } } }
                tbody {
                    @for row in &rows {
                        tr {
                            th scope="row" { (row[0]) }
                            @for (at, name) in columns.iter().skip(1) {
                                td.action[is_action(*at)] data-label=[(!row[*at].0.is_empty() && !is_action(*at)).then_some(name)] { (row[*at]) }
                            }
                        }
                    }
                }
            }
        }
    }
}

/// The heading of the last column of an [`action_table`].
pub(super) const ACTION: &str = "Action";

/// The search that the query of a list asks for.
pub(super) fn search(form: &Form) -> Search {
    let given = |name| Some(form.trimmed(name)).filter(|it| !it.is_empty());
    Search {
        text: form.trimmed("text"),
        domain: given("domain"),
        only: serde_json::from_value::<Only>(form.get("only").into()).ok(),
        after: given("after"),
        member: None,
        limit: Some(PAGE),
    }
}

pub(super) fn search_form(form: &Form, label: &str, states: &[(&str, &str)]) -> Markup {
    html! {
        form.filter method="get" action=(form.path()) role="search" {
            div.field.grows {
                label for="text" { (label) }
                input id="text" name="text" type="search" value=(form.get("text")) maxlength="200" autocapitalize="none" spellcheck="false";
            }
            @if !form.get("domain").is_empty() { (form.field(Kind::Name, "domain", "Domain", form.get("domain"), "")) }
            (form.field(Kind::Choice(states), "only", "Show", form.get("only"), ""))
            button type="submit" { "Search" }
        }
    }
}

/// Links to the first and the next page of the same search.
pub(super) fn pager(form: &Form, next: Option<&str>) -> Markup {
    let page = |after| {
        let kept = |name| (name, form.get(name));
        url(
            form.path(),
            &[kept("text"), kept("domain"), kept("only"), ("after", after)],
        )
    };
    let is_first = form.get("after").is_empty();
    html! {
        @if !is_first || next.is_some() {
            div.actions.pager {
                @if !is_first { a.button href=(page("")) { "First page" } }
                @if let Some(next) = next { a.button rel="next" href=(page(next)) { "Next page" } }
            }
        }
    }
}

pub(super) fn status(error: &AdminError) -> StatusCode {
    StatusCode::from_u16(error.code.http_status()).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR)
}

/// An error and its fix as sentences, without the name that its field has in the API.
pub(super) fn explanation(error: &AdminError) -> Markup {
    let parts = error
        .message
        .split_once(": ")
        .filter(|(field, _)| !field.contains(' '));
    let message = parts.map_or(&*error.message, |(_, message)| message);
    html! { (sentence(message)) @if let Some(fix) = &error.fix { " " (sentence(&Platform::current().runnable(fix))) } }
}

fn sentence(text: &str) -> Markup {
    let first = text.split(' ').next().unwrap_or_default();
    let text = match first {
        "must" | "has" | "is" => format!("This {text}"),
        // An address keeps its spelling.
        _ if first.is_empty() || !first.bytes().all(|it| it.is_ascii_lowercase()) => {
            text.to_owned()
        }
        _ => text[..1].to_ascii_uppercase() + &text[1..],
    };
    html! { (with_commands(&text)) @if !text.is_empty() && !text.ends_with(['.', '?']) { "." } }
}
