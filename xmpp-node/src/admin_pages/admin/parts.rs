//! What the pages have in common: links, names, numbers, tables and messages.

use axum::http::StatusCode;
use bytesize::ByteSize;
use maud::{Html, html};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use xmpp_admin_pages::page::with_commands;
use xmpp_node_api::admin::{AdminError, ErasureSize};

use super::advice::advice;

/// A path with a query, in which empty values are left out.
pub(super) fn url(path: &str, query: &[(&str, &str)]) -> String {
    const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC
        .remove(b'.')
        .remove(b'-')
        .remove(b'_')
        .remove(b'@');
    let mut url = path.to_owned();
    for (name, value) in query.iter().filter(|(_, value)| !value.is_empty()) {
        let separator = if url.contains('?') { '&' } else { '?' };
        let [name, value] = [name, value].map(|it| utf8_percent_encode(it, ESCAPED));
        url += &format!("{separator}{name}={value}");
    }
    url
}

/// The URL of a page about one user, room or domain.
pub(super) fn about(path: &str, name: &str) -> String {
    url(path, &[("name", name)])
}

/// A text that somebody else has chosen. It cannot change the direction of the text around it.
pub(super) fn text(text: &str) -> Html {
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
    rows: impl IntoIterator<Item = [Html; N]>,
    none: &str,
) -> Html {
    render_table(columns, rows, none, None)
}

/// A [`table`] whose last column holds links. Only screen readers announce its heading.
pub(super) fn action_table<const N: usize>(
    columns: [&str; N],
    rows: impl IntoIterator<Item = [Html; N]>,
    none: &str,
) -> Html {
    render_table(columns, rows, none, Some(N - 1))
}

fn render_table<const N: usize>(
    columns: [&str; N],
    rows: impl IntoIterator<Item = [Html; N]>,
    none: &str,
    action_column: Option<usize>,
) -> Html {
    let rows: Vec<_> = rows.into_iter().collect();
    let is_action = |at: usize| action_column == Some(at);
    let is_empty = |cell: &Html| cell.clone().into_string().is_empty();
    let is_used = |at: usize| at == 0 || rows.iter().any(|row| !is_empty(&row[at]));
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
                                td.action[is_action(*at)] data-label=[(!is_empty(&row[*at]) && !is_action(*at)).then_some(name)] { (row[*at]) }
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

pub(super) fn status(error: &AdminError) -> StatusCode {
    StatusCode::from_u16(error.code.http_status()).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR)
}

/// An error and its fix as sentences, without the name that its field has in the API.
pub(super) fn explanation(error: &AdminError) -> Html {
    let parts = error
        .message
        .split_once(": ")
        .filter(|(field, _)| !field.contains(' '));
    let message = parts.map_or(&*error.message, |(_, message)| message);
    html! { (sentence(message)) @if let Some(fix) = &error.fix { " " (advice(fix)) } }
}

/// The amounts of an erasure as a list; `None` if there are none.
pub(super) fn amounts(size: &ErasureSize) -> Option<String> {
    size.described(|it| ByteSize(it).to_string())
}

pub(super) fn sentence(text: &str) -> Html {
    let first = text.split(' ').next().unwrap_or_default();
    let text = match first {
        "must" | "has" | "is" | "was" => format!("This {text}"),
        // An address keeps its spelling.
        _ if first.is_empty() || !first.bytes().all(|it| it.is_ascii_lowercase()) => {
            text.to_owned()
        }
        _ => text[..1].to_ascii_uppercase() + &text[1..],
    };
    html! { (with_commands(&text)) @if !text.is_empty() && !text.ends_with(['.', '?']) { "." } }
}
