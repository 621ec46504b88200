//! The vCard of a user (XEP-0054), which everybody may read.
//!
//! It is the item of a node without a name, and is kept without its photo. The photo is the user's
//! avatar (XEP-0398), so it is stored once, and only those see it who may read that.

use aws_lc_rs::digest::{SHA1_FOR_LEGACY_USE_ONLY, digest};
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;

use super::access::STRANGER;
use super::config::Config;
use super::directory::bare;
use super::publishing::{check_space, detached, put, remove_items};
use super::reading::Rows;
use super::{PepError, Request, avatar, directory, display_name};
use crate::error::StanzaCondition;
use crate::jid::BareJid;
use crate::modules::erasure;
use crate::router::{Effects, Router};
use crate::tag::{Child, checked, first_tag, parsed};
use crate::xml::{Xml, element};

pub(super) const VCARD: &str = "vcard-temp";
/// The longest vCard without its photo. Both must come in one page of the store.
const MAX_CARD_BYTES: usize = 128 << 10;

/// The picture in a vCard.
pub(super) struct Photo {
    pub(super) media_type: String,
    pub(super) base64: String,
    pub(super) bytes: usize,
    /// The picture's SHA-1 in hexadecimal (XEP-0153, 3.1).
    pub(super) hash: String,
}

impl Photo {
    /// The first picture that a vCard contains.
    pub(super) fn of(card: &Child<'_>) -> Result<Option<Self>, PepError> {
        let Some(photo) = card.children().find(is_picture) else {
            return Ok(None);
        };
        let base64: String = photo
            .text_of("BINVAL")
            .unwrap_or_default()
            .split_ascii_whitespace()
            .collect();
        let media_type = photo.text_of("TYPE").map(|it| it.trim().to_owned());
        Self::new(media_type, base64)
    }

    /// A picture, unless it is empty.
    pub(super) fn new(
        media_type: Option<String>,
        base64: String,
    ) -> Result<Option<Self>, PepError> {
        let refusal = PepError::new(StanzaCondition::BadRequest)
            .with_text("the BINVAL of PHOTO must be Base64");
        let bytes = BASE64_STANDARD.decode(&base64).map_err(|_| refusal)?;
        let hash = digest(&SHA1_FOR_LEGACY_USE_ONLY, &bytes);
        Ok((!bytes.is_empty()).then(|| Self {
            media_type: media_type
                .filter(|it| !it.is_empty())
                .unwrap_or_else(|| "application/octet-stream".to_owned()),
            base64,
            bytes: bytes.len(),
            hash: hash
                .as_ref()
                .iter()
                .flat_map(|it| [it >> 4, it & 15])
                .filter_map(|it| char::from_digit(it.into(), 16))
                .collect(),
        }))
    }
}

/// Whether this is a photo, and no link to one.
fn is_picture(child: &Child<'_>) -> bool {
    child.name == "PHOTO" && child.child("EXTVAL").is_none()
}

pub(super) fn set(cx: &mut Effects<'_>, request: &Request<'_>) -> Result<Xml, PepError> {
    request.require_owner(cx)?;
    let whole = detached(request.payload, &[checked(&request.iq.stanza.bytes)]);
    let card = parsed(&whole).ok_or(StanzaCondition::BadRequest)?;
    store(cx, request.owner, &card, true).map(|()| Xml::default())
}

/// The photo of a vCard, and the vCard without it.
pub(super) fn split(card: &Child<'_>) -> Result<(Option<Photo>, String), PepError> {
    let text = rebuilt(card, |it| !is_picture(it), "");
    if text.len() > MAX_CARD_BYTES {
        return Err(PepError::unacceptable(
            "a vCard may have 128 KiB beside its photo",
        ));
    }
    Ok((Photo::of(card)?, text))
}

/// Stores a vCard. If it has no photo and `is_whole` is set, the avatar is removed.
pub(super) fn store(
    cx: &mut Effects<'_>,
    owner: BareJid<'_>,
    card: &Child<'_>,
    is_whole: bool,
) -> Result<(), PepError> {
    let (photo, text) = split(card)?;
    let config = Config::for_node("");
    check_space(cx, owner, ("", &config), "", &text)?;
    let items = avatar::items_for(cx, owner, photo.as_ref())?;
    put(cx, owner, ("", config), "", &text);
    if photo.is_some() || is_whole {
        put_avatar(cx, owner, items, photo.is_some());
    }
    Ok(())
}

/// Publishes the result of [`avatar::items_for`].
pub(super) fn put_avatar(
    cx: &mut Effects<'_>,
    owner: BareJid<'_>,
    items: Vec<(&'static str, Config, String, Xml)>,
    has_photo: bool,
) {
    if items.is_empty() {
        return;
    }

    avatar::watch(cx, owner, avatar::METADATA, |cx| {
        for (name, config, id, payload) in items {
            put(cx, owner, (name, config), &id, &payload);
        }
        if !has_photo {
            remove_items(cx, owner, avatar::DATA, |node| {
                node.items.edit(std::mem::take)
            });
        }
    });
}

pub(super) fn get(
    router: &Router,
    owner: BareJid<'_>,
    reader: &str,
    rows: &mut Rows<'_>,
) -> Result<Xml, PepError> {
    let all = directory(router, owner);
    let card = all.node("").and_then(|it| it.items.last());
    let card =
        card.filter(|_| bare(reader) == owner.as_str() || !erasure::is_hidden(router, owner));
    let card = card.map(|it| rows.text(all.collection(), &it.payload));
    let photo = avatar::visible(router, owner, reader).map(|(media_type, item)| {
        let data = rows.text(all.collection(), &item.payload);
        let base64 = parsed(&data).map(|it| it.text()).unwrap_or_default();
        element("PHOTO").child(element("TYPE").text(media_type) + element("BINVAL").text(base64))
    });

    let stored = card.as_deref().and_then(parsed);
    let names = display_name::fields(router, owner, reader, stored.as_ref());

    // The answer equals that for a user who does not exist (XEP-0054, 3.3).
    let is_empty = card.is_none() && photo.is_none() && names.is_none();
    if is_empty && reader != STRANGER && bare(reader) != owner.as_str() {
        return Err(StanzaCondition::ServiceUnavailable.into());
    }

    let Some(stored) = stored else {
        let fields = names.into_iter().chain(photo);
        return Ok(element("vCard").ns(VCARD).children(fields));
    };
    let keeps_names = names.is_none();
    let is_kept = |it: &Child<'_>| keeps_names || !display_name::is_name(it);
    let more = names.unwrap_or_default() + photo.unwrap_or_default();
    Ok(Xml::checked(&rebuilt(&stored, is_kept, &more)))
}

/// An element with the children that are `kept`, and `more`.
pub(super) fn rebuilt(card: &Child<'_>, kept: impl Fn(&Child<'_>) -> bool, more: &str) -> String {
    let tag = first_tag(card.whole)
        .trim_end_matches('>')
        .trim_end_matches('/');
    let name = tag
        .trim_start_matches('<')
        .split_ascii_whitespace()
        .next()
        .unwrap_or_default();
    let children: String = card.children().filter(kept).map(|it| it.whole).collect();
    [tag, ">", &children, more, "</", name, ">"].concat()
}
