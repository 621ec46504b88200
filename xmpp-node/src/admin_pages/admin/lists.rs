//! Searches in lists, and their pages.
//!
//! A page begins after the key of an entry, so an entry that is added or removed meanwhile makes no
//! other appear twice or not at all. The admin API pages users and rooms. It returns shorter lists
//! whole, and [`List`] pages them.

use maud::{Html, html};
use xmpp_node_api::admin::{Only, Search};
use xmpp_rules::similar::searchable;

use super::form::{Form, Kind};
use super::parts::url;

/// The entries of a list on one page.
const PAGE_ENTRIES: u32 = 50;

/// One page of the entries that match the search.
pub(super) struct List<'a, T> {
    pub(super) entries: Vec<&'a T>,
    pub(super) pager: Html,
}

impl<'a, T> List<'a, T> {
    /// `cursor` names the list in the query. `key` orders the entries and tells them apart, and is
    /// the text that is searched.
    pub(super) fn of(form: &Form, cursor: &str, all: &'a [T], key: impl Fn(&T) -> String) -> Self {
        let wanted = searchable(form.get("text"));
        let mut found: Vec<(String, &T)> = all.iter().map(|it| (key(it), it)).collect();
        found.retain(|(key, _)| {
            key.as_str() > form.get(cursor) && searchable(key).contains(&wanted)
        });
        found.sort_by(|one, other| one.0.cmp(&other.0));

        let has_more = found.len() > PAGE_ENTRIES as usize;
        found.truncate(PAGE_ENTRIES as usize);
        let next = found
            .last()
            .filter(|_| has_more)
            .map(|(key, _)| key.as_str());
        Self {
            pager: pager(form, cursor, next),
            entries: found.iter().map(|(_, it)| *it).collect(),
        }
    }
}

/// The text for a list without rows. It is `empty` only if nothing was searched.
pub(super) fn none<'a>(form: &Form, empty: &'a str) -> &'a str {
    form.given("text")
        .map_or(empty, |_| "Nothing matches this search.")
}

/// The search that the query of a list asks for.
pub(super) fn search(form: &Form) -> Search {
    Search {
        text: form.trimmed("text"),
        domain: form.given("domain"),
        only: serde_json::from_value::<Only>(form.get("only").into()).ok(),
        after: form.given("after"),
        member: None,
        limit: Some(PAGE_ENTRIES),
    }
}

/// The search of a page. On the page of an object, it keeps that object.
pub(super) fn search_form(form: &Form, label: &str, states: &[(&str, &str)]) -> Html {
    html! {
        form.filter method="get" action=(form.path()) role="search" {
            div.field.grows {
                label for="text" { (label) }
                input id="text" name="text" type="search" value=(form.get("text")) maxlength="200" autocapitalize="none" spellcheck="false";
            }
            @if form.given("name").is_some() { (form.hidden("name")) (form.hidden("domain")) }
            @else if form.given("domain").is_some() { (form.field(Kind::Name, "domain", "Domain", "")) }
            @if !states.is_empty() { (form.field(Kind::Choice(states), "only", "Show", "")) }
            button type="submit" { "Search" }
        }
    }
}

/// Links to the first and the next page of the same search.
pub(super) fn pager(form: &Form, cursor: &str, next: Option<&str>) -> Html {
    let page = |position| {
        let kept = form
            .pairs()
            .filter(|(name, _)| ![cursor, "done"].contains(name));
        url(
            form.path(),
            &Vec::from_iter(kept.chain([(cursor, position)])),
        )
    };
    let is_first = form.get(cursor).is_empty();
    html! {
        @if !is_first || next.is_some() {
            div.actions.pager {
                @if !is_first { a.button href=(page("")) { "First page" } }
                @if let Some(next) = next { a.button rel="next" href=(page(next)) { "Next page" } }
            }
        }
    }
}
