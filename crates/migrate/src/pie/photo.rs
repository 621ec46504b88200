//! The photo for an exported vCard. This server stores it only as the avatar (XEP-0398), which
//! other importers do not read.

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use xmpp_node_api::admin::transfer::PepNode;

use crate::xml::Element;

pub(super) const VCARD: &str = "vcard-temp";

/// The current avatar as a `<PHOTO/>`, if everybody may see it: a vCard is public.
pub(super) fn of(nodes: &[PepNode]) -> Option<Element> {
    let node = |name| nodes.iter().find(|it| it.name == name);
    let data = node("urn:xmpp:avatar:data")?;
    let access = data.config.get("pubsub#access_model");
    access.filter(|it| **it == ["open"])?;
    let metadata = &node("urn:xmpp:avatar:metadata")?.items.last()?.payload;
    let metadata = Element::parse(metadata).ok()?;
    let mut infos = metadata
        .named("info")
        .filter(|it| it.attribute("url").is_none());
    let (info, item) = infos.find_map(|info| {
        let id = info.attribute("id")?;
        Some((info, data.items.iter().find(|it| it.id == id)?))
    })?;
    let text = Element::parse(&item.payload).ok()?.text();
    let base64: String = text.split_ascii_whitespace().collect();
    // ejabberd stops its import at invalid Base64.
    let bytes = BASE64_STANDARD.decode(&base64).ok()?;
    let fields = [
        ("TYPE", info.attribute("type").unwrap_or_default()),
        ("BINVAL", &base64),
    ];
    let fields = fields.map(|(name, text)| Element::new(name, VCARD).with_text(text));
    (!bytes.is_empty()).then(|| Element::new("PHOTO", VCARD).with(fields))
}
