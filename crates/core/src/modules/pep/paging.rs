//! The pages of a list (XEP-0059).
//!
//! A UID is usually the id of an entry. But Movim asks for older items with `<before/>` and the UID
//! of `<last/>`, because ejabberd lists the newest items first. Here that would turn the page by a
//! single item. So paging that begins with `max_items` uses UIDs that stand for a whole page: the
//! entries before either of its ends are those before the page, and likewise after it.

use super::PepError;
use crate::error::StanzaCondition;
use crate::ns;
use crate::router::checksum;
use crate::tag::Child;
use crate::xml::{Xml, element};

/// How the pages of a kind of list are chosen.
#[derive(Clone, Copy, Default)]
pub(super) struct Paging {
    /// Whether a request without `<set/>` gets the end of the list.
    pub(super) prefers_last: bool,
    /// The `max_items` of a request without `<set/>`.
    pub(super) max_items: Option<usize>,
    /// Whether a UID can stand for a page.
    pub(super) has_page_uids: bool,
}

#[derive(Clone, Copy)]
enum End {
    First,
    Last,
}

/// A page of a list whose entries have so much text, and the element that says which these are
/// (XEP-0059). A plain request gets no such element if it gets all.
pub(in crate::modules) fn page_of<'a, T>(
    all: &'a [T],
    set: Option<&Child<'_>>,
    id: impl Fn(&T) -> &str,
    text_bytes: impl Fn(&T) -> usize,
) -> Result<(&'a [T], Xml), PepError> {
    /// Other servers end a stream for a stanza that is twice as long.
    const MAX_PAGE_BYTES: usize = 240 << 10;
    const MARKUP_BYTES: usize = 48;

    page(all, set, id, Paging::default(), |entries, from_end| {
        let mut bytes = 0;
        let fits = |entry: &&T| {
            bytes += MARKUP_BYTES + text_bytes(entry);
            bytes <= MAX_PAGE_BYTES
        };
        match from_end {
            true => entries.iter().rev().take_while(fits).count(),
            false => entries.iter().take_while(fits).count(),
        }
    })
}

/// `fitting` says for how many of some entries a page has space, counted from their start or end.
pub(super) fn page<'a, T>(
    all: &'a [T],
    set: Option<&Child<'_>>,
    id_of: impl Fn(&T) -> &str,
    paging: Paging,
    fitting: impl Fn(&[T], bool) -> usize,
) -> Result<(&'a [T], Xml), PepError> {
    let text = |name: &str| set?.text_of(name);
    let mut follows_page_uid = false;
    let mut place = |uid: String, end: End| {
        let by_id = all.iter().position(|it| id_of(it) == uid);
        let by_page = || {
            let wanted = end.in_page_uid(&uid).filter(|_| paging.has_page_uids)?;
            all.iter().position(|it| checksum(id_of(it)) == wanted)
        };
        follows_page_uid |= by_id.is_none();
        by_id.or_else(by_page).ok_or(StanzaCondition::ItemNotFound)
    };

    let max = number(text("max").as_deref())?.min(paging.max_items.unwrap_or(usize::MAX));
    let after = text("after").map(|it| place(it, End::Last)).transpose()?;
    let before = text("before").filter(|it| !it.is_empty());
    let before = before.map(|it| place(it, End::First)).transpose()?;
    let start = after.map_or(0, |it| it + 1);
    let end = before.unwrap_or(all.len());

    let between = all.get(start..end).unwrap_or_default();
    let range = if set.is_none() && paging.prefers_last || text("before").is_some() {
        end - fitting(between, true).min(max)..end
    } else {
        start..start + fitting(between, false).min(max)
    };
    let page = all.get(range.clone()).unwrap_or_default();
    if set.is_none() && paging.max_items.is_none() && page.len() == all.len() {
        return Ok((page, Xml::default()));
    }

    let ends = page.first().zip(page.last()).map(|(first, last)| {
        let ids = [id_of(first), id_of(last)];
        let [first, last] = if follows_page_uid {
            [End::First.page_uid(ids), End::Last.page_uid(ids)]
        } else if paging.max_items.is_some() && page.len() > 1 {
            // Nothing is newer, so only the way to older items needs it.
            [ids[0].to_owned(), End::Last.page_uid(ids)]
        } else {
            ids.map(String::from)
        };
        element("first").attr("index", range.start).text(first) + element("last").text(last)
    });
    let content = ends.unwrap_or_default() + element("count").text(all.len());
    Ok((page, element("set").ns(ns::RESULT_SET).child(content)))
}

impl End {
    /// The UID of this end of the page whose first and last entries have these ids. It has their
    /// checksums, because Movim puts it into a URL.
    fn page_uid(self, ids: [&str; 2]) -> String {
        let [first, last] = ids.map(checksum);
        let end = match self {
            Self::Last if first != last => "last",
            Self::First | Self::Last => "first",
        };
        format!("{end}-{first:016x}-{last:016x}")
    }

    /// The checksum of the id at this end of the page that a UID stands for.
    fn in_page_uid(self, uid: &str) -> Option<u64> {
        let (_, checksums) = uid.split_once('-')?;
        let (first, last) = checksums.split_once('-')?;
        let chosen = match self {
            Self::First => first,
            Self::Last => last,
        };
        u64::from_str_radix(chosen, 16).ok()
    }
}

/// A limit of a request, which may have none.
pub(super) fn number(text: Option<&str>) -> Result<usize, PepError> {
    let refusal =
        PepError::new(StanzaCondition::BadRequest).with_text("the most items must be a number");
    text.map_or(Ok(usize::MAX), |it| it.trim().parse().map_err(|_| refusal))
}
