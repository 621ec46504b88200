//! Walks through all users or all rooms in steps. Between two steps the router is unlocked, and the
//! node serves its streams.

use xmpp_core::jid::BareJid;
use xmpp_core::modules::applications::Application;
use xmpp_core::router::{Router, User};
use xmpp_node_api::admin::{DEFAULT_PAGE, Search};
use xmpp_rules::similar::searchable;

use super::state::Reader;

/// The entries of one step, which takes a fraction of a millisecond.
pub(super) const STEP_ENTRIES: usize = 256;

/// Users or rooms, in a fixed order.
pub(super) type Entries<'a, V> = Box<dyn Iterator<Item = (BareJid<'a>, &'a V)> + 'a>;

/// A search, prepared for comparisons.
pub(super) struct Filter {
    words: Vec<String>,
    domain: Option<String>,
    after: String,
    limit: usize,
}

impl Filter {
    pub(super) fn of(search: &Search) -> Self {
        Self {
            words: search.text.split_whitespace().map(searchable).collect(),
            domain: search.domain.as_deref().map(str::to_lowercase),
            after: search.after.clone().unwrap_or_default(),
            limit: search.limit.unwrap_or(DEFAULT_PAGE) as usize,
        }
    }

    /// All entries on one page.
    pub(super) fn all() -> Self {
        Self {
            limit: usize::MAX,
            ..Self::of(&Search::default())
        }
    }

    /// Whether the address is in the domain, and it or one of the `texts` contains each word.
    pub(super) fn fits<'a>(
        &self,
        jid: BareJid<'a>,
        texts: impl IntoIterator<Item = &'a str>,
    ) -> bool {
        let has_words = || {
            let texts = Vec::from_iter(texts.into_iter().chain([jid.as_str()]).map(searchable));
            (self.words.iter()).all(|word| texts.iter().any(|it| it.contains(word)))
        };
        self.domain.as_deref().is_none_or(|it| it == jid.domain())
            && (self.words.is_empty() || has_words())
    }
}

/// Whether a caller may learn of the users or rooms at a domain. An administrator is `None`.
pub(super) fn sees(caller: Option<&Application>, router: &Router, domain: &str) -> bool {
    caller.is_none_or(|it| it.covers(router, domain))
}

/// A page of what `take` makes of the entries, and the address after which the next page
/// begins, if there is one.
pub(super) async fn page<V: 'static, T>(
    state: &Reader,
    filter: &Filter,
    entries_after: impl for<'a> Fn(&'a Router, &str) -> Entries<'a, V>,
    take: impl Fn(&Router, BareJid<'_>, &V) -> Option<T>,
) -> (Vec<T>, Option<String>) {
    let mut page = Vec::new();
    let mut last_taken = String::new();
    let mut after = filter.after.clone();
    loop {
        {
            let router = state.router();
            let mut last = None;
            for (jid, entry) in entries_after(&router, &after).take(STEP_ENTRIES) {
                last = Some(jid);
                let Some(taken) = take(&router, jid, entry) else {
                    continue;
                };
                if page.len() == filter.limit {
                    return (page, Some(last_taken));
                }
                page.push(taken);
                jid.as_str().clone_into(&mut last_taken);
            }
            let Some(last) = last else {
                return (page, None);
            };
            after = last.to_string();
        }
        tokio::task::yield_now().await;
    }
}

pub(super) fn users_after<'a>(router: &'a Router, jid: &str) -> Entries<'a, User> {
    Box::new(router.users_after(jid))
}
