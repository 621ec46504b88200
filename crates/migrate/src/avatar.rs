//! Keeps the photo of a vCard public.
//!
//! Everybody may read a vCard, but ejabberd also has its photo in PEP nodes that only contacts may
//! read. This server stores the picture once, and the access model of those nodes also applies to
//! the vCard (XEP-0398).

use std::collections::BTreeMap;

use xmpp_node_api::admin::transfer::PepNode;

use crate::xml::Element;

/// The line of the migration report for users whose photo [`keep_public`] cannot keep public.
pub(crate) const HIDDEN_PHOTO_REMARK: &str = "public vCard photos that are replaced by a different avatar with restricted access: \
     the user must set the photo again";

const DATA: &str = "urn:xmpp:avatar:data";
const METADATA: &str = "urn:xmpp:avatar:metadata";
const ACCESS: &str = "pubsub#access_model";

/// Opens the nodes of the avatar unless they have a picture that the vCard lacks. Returns whether
/// strangers will see a photo if the vCard has one.
pub(crate) fn keep_public(card: &str, nodes: &mut BTreeMap<String, PepNode>) -> bool {
    let Some(data) = nodes.get(DATA) else {
        return true;
    };
    let is_open = data.config.get(ACCESS).is_some_and(|it| *it == ["open"]);
    if is_open {
        return true;
    }
    let Some(photo) = photo_of(card) else {
        return true;
    };
    let is_photo = |text: &str| Element::parse(text).is_ok_and(|it| compact(&it.text()) == photo);
    if !data.items.iter().all(|it| is_photo(&it.payload)) {
        return false;
    }
    for name in [DATA, METADATA] {
        if let Some(node) = nodes.get_mut(name) {
            node.config
                .insert(ACCESS.to_owned(), vec!["open".to_owned()]);
        }
    }
    true
}

fn photo_of(card: &str) -> Option<String> {
    let card = Element::parse(card).ok()?;
    Some(compact(&card.child("PHOTO")?.text_of("BINVAL"))).filter(|it| !it.is_empty())
}

/// Base64 without line breaks and padding.
fn compact(base64: &str) -> String {
    base64.replace(|it: char| it.is_ascii_whitespace() || it == '=', "")
}

#[cfg(test)]
mod tests {
    use xmpp_node_api::admin::transfer::PepItem;

    use super::*;

    #[test]
    fn only_the_picture_of_the_vcard_becomes_public() {
        for (photo, expected) in [("AA\nAA", (true, 2)), ("BBBB", (false, 0)), ("", (true, 0))] {
            let card = format!(
                "<vCard xmlns='vcard-temp'><PHOTO><BINVAL>{photo}</BINVAL></PHOTO></vCard>"
            );
            let node = PepNode {
                items: vec![PepItem::new(
                    "1".to_owned(),
                    format!("<data xmlns='{DATA}'>AAAA</data>"),
                )],
                ..PepNode::default()
            };
            let mut nodes =
                BTreeMap::from([DATA, METADATA].map(|it| (it.to_owned(), node.clone())));
            let is_public = keep_public(&card, &mut nodes);
            let opened = nodes.values().filter(|it| it.config.contains_key(ACCESS));
            assert_eq!((is_public, opened.count()), expected, "{photo}");
        }
    }
}
