//! Compares messages with a search as people type it: without case and accents, and in a room by
//! nickname or address. Has no side effects.

use xmpp_core::jid::BareJid;
use xmpp_core::modules::archive::FoundMessage;
use xmpp_core::modules::muc;
use xmpp_core::modules::store::{MAX_PAGE_ROWS, Query};
use xmpp_core::router::Router;
use xmpp_node_api::admin::MessageSearch;
use xmpp_rules::similar::searchable;

use crate::node::messages::bare;

pub(super) struct Likeness {
    words: Vec<String>,
    sender: Option<Sender>,
}

/// Who has written in a room.
struct Sender {
    nick: String,
    /// The address, if one was typed, with its occupant ids.
    address: Option<(String, Vec<String>)>,
}

impl Likeness {
    /// `None` if the search has nothing that a store would compare too strictly.
    pub(super) fn of(router: &Router, search: &MessageSearch, owner: BareJid<'_>) -> Option<Self> {
        let words = search.text.iter();
        let words = Vec::from_iter(
            words
                .flat_map(|it| it.expose().split_whitespace())
                .map(searchable),
        );

        let with = search.with.as_deref();
        let sender = with
            .filter(|_| router.is_service(owner.domain()))
            .map(|typed| {
                let address = router
                    .parse_jid(typed)
                    .ok()
                    .filter(|it| it.local().is_some());
                let with_ids = |it: String| {
                    let ids = muc::occupant_ids(router, owner, &it);
                    (it, ids)
                };
                Sender {
                    nick: searchable(typed),
                    address: address.map(|it| with_ids(it.bare_str().to_owned())),
                }
            });
        (!words.is_empty() || sender.is_some()).then_some(Self { words, sender })
    }

    /// The query for all rows that may fit.
    pub(super) fn widened(&self, query: &Query) -> Query {
        Query {
            words: Vec::new(),
            peer: query.peer.clone().filter(|_| self.sender.is_none()),
            limit: MAX_PAGE_ROWS,
            ..query.clone()
        }
    }

    /// The query for the rows that fit exactly, as far as a store can tell.
    pub(super) fn narrowed(&self, query: &Query) -> Query {
        match self.sender.as_ref().and_then(|it| it.address.as_ref()) {
            Some(_) => Query {
                words: query.words.clone(),
                ..self.widened(query)
            },
            None => query.clone(),
        }
    }

    pub(super) fn fits(&self, message: &FoundMessage) -> bool {
        let has_words = || {
            let text = searchable(&message.text);
            self.words.iter().all(|it| text.contains(it))
        };
        self.sender.as_ref().is_none_or(|it| it.has_sent(message)) && has_words()
    }
}

impl Sender {
    fn has_sent(&self, message: &FoundMessage) -> bool {
        let nick = message.stored.from.split_once('/').map(|(_, nick)| nick);
        let has_address = |(address, ids): &(String, Vec<String>)| {
            let references = message.references();
            references.occupant_id.is_some_and(|it| ids.contains(&it))
                || references.real_jid.is_some_and(|it| bare(&it) == address)
        };
        nick.is_some_and(|it| searchable(it) == self.nick) || self.address.iter().any(has_address)
    }
}
