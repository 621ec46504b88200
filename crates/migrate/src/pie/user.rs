//! The children of `<user/>` in XEP-0227, and those of a room.

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use xmpp_node_api::admin::transfer::{
    Contact, NodeRoles, PepItem, PepNode, RecordData, RoomData, UserData,
};

use super::{
    DRAFT, EXTENSION, PIE, PRIVACY, PRIVATE, PUBSUB_OWNER, ROSTER, Reader, SCRAM, extension,
};
use crate::input::utf8;
use crate::piece::{self, Collector, Piece, domain_of};
use crate::xml::{CLIENT, Element, MAM};
use crate::{Error, Remark, keys, pubsub};

const TIGASE_PLAIN: &str = "tigase:xep-0227:sasl:0#plain";

/// Reads the rest of the child that has this start tag.
pub(super) fn part(
    owner: &str,
    reader: &mut Reader<'_>,
    start: Element,
    out: &mut Collector,
) -> Result<(), Error> {
    match (start.name.as_str(), start.namespace.as_str()) {
        ("presence", CLIENT | PIE | DRAFT) if start.attribute("type") == Some("subscribe") => {
            let request = Some(reader.verbatim()?.stanza(&start));
            let read = start.required("from").and_then(|from| {
                let contact = Contact {
                    request,
                    ..piece::request(from.split('/').next().unwrap_or_default(), None)
                };
                out.data(owner, RecordData::Contacts(vec![contact]))
            });
            out.skip("subscription requests", (owner, owner), read)
        }
        ("vCard", "vcard-temp") => out.data(owner, RecordData::Vcard(reader.verbatim()?.payload())),
        ("query", PRIVATE) => {
            while let Some(start) = reader.inner_child()? {
                let is_prefixed =
                    start.is("storage", "storage:bookmarks") && reader.declares_prefix();
                let mut text = reader.verbatim()?.payload();
                // The server takes a list of bookmarks apart, so its children must not depend on
                // its start tag.
                if is_prefixed && let Ok(mut list) = Element::parse(&text) {
                    list.attributes.clear();
                    text = list.xml();
                }
                out.data(owner, RecordData::Private(text))?;
            }
            Ok(())
        }
        _ => {
            let read = structured(owner, reader.fill(start)?, out);
            out.skip_state("elements", (owner, owner), read)
        }
    }
}

/// A child that contains no XML of a user.
fn structured(owner: &str, part: Element, out: &mut Collector) -> Result<(), Error> {
    if part.namespace != EXTENSION {
        extension::report_misplaced(owner, &part, out);
    }

    match (part.name.as_str(), part.namespace.as_str()) {
        ("scram-credentials", SCRAM) => {
            let texts = ["salt", "stored-key", "server-key"].map(|it| part.text_of(it));
            out.keys(
                owner,
                keys::from_base64(texts.each_ref().map(String::as_str)),
                part.text_of("iter-count").trim().parse().ok(),
            )
        }
        ("plain-credentials", TIGASE_PLAIN) => {
            let password = BASE64_STANDARD.decode(part.text_of("password").trim());
            out.password(
                owner,
                &utf8(password.map_err(|_| "a password is not Base64")?)?,
            )
        }
        ("query", ROSTER) => {
            let mut contacts = Vec::new();
            for item in part.named("item") {
                let read = contact(item).map(|it| contacts.push(it));
                out.skip("contacts", (owner, owner), read)?;
            }
            out.data(owner, RecordData::Contacts(contacts))
        }
        ("query", PRIVACY) => privacy(owner, &part, out),
        ("pubsub", PUBSUB_OWNER) => part.children().try_for_each(|it| {
            let read = node(owner, it, out);
            if read.is_err() {
                out.restrict_nodes(owner);
            }
            out.skip_state("PEP settings", (owner, owner), read)
        }),
        ("prefs", MAM) => out.data(owner, RecordData::ArchivePreferences(part.xml())),
        ("account", EXTENSION) => {
            extension::report_unknown(owner, &part, out);
            // A value that is not understood must not enable the user.
            let disabled = part.attribute("disabled").is_some_and(|it| it != "false");
            let mut user = UserData {
                disabled,
                display_name: part.attribute("name").unwrap_or_default().to_owned(),
                ..UserData::default()
            };

            // Damaged details cost the groups, but must not enable the user.
            let read = details(&part, "group-details").and_then(|groups| {
                user.groups = part.named("group").map(Element::text).collect();
                user.group_details = groups;
                user.lifecycle = details(&part, "lifecycle")?;
                Ok(())
            });
            out.has_group_details |= user.group_details.is_some();
            out.add(owner, Piece::user(user)).and(read)
        }
        ("config", EXTENSION) => {
            extension::report_unknown(owner, &part, out);
            let mut room: Box<RoomData> = serde_json::from_str(&part.text()).map_err(
                |_| "a room's <config/> element is damaged or was written by a newer release",
            )?;
            room.group_details = details(&part, "group-details")?;
            room.retention = details(&part, "retention")?;
            for (name, _) in room.settings.switches() {
                let attribute = name.replace('_', "-");
                let value = part.attribute(&attribute).map(str::parse).transpose();
                let value = value.map_err(|_| {
                    format!("the attribute {attribute} of a room's <config/> must be true or false")
                })?;
                room.settings.set_switch(name, value);
            }
            out.data(owner, RecordData::Room(room))
        }
        _ => {
            unknown(owner, &part, out);
            Ok(())
        }
    }
}

/// The JSON in a child, if there is one of this name.
fn details<T: serde::de::DeserializeOwned>(
    parent: &Element,
    name: &str,
) -> Result<Option<T>, Error> {
    parent.child(name).map(json).transpose()
}

pub(super) fn json<T: serde::de::DeserializeOwned>(element: &Element) -> Result<T, Error> {
    serde_json::from_str(&element.text()).map_err(|_| {
        let name = &element.name;
        format!("a <{name}/> element is damaged or was written by a newer release").into()
    })
}

pub(super) fn unknown(owner: &str, element: &Element, out: &mut Collector) {
    let tag = format!("{} xmlns='{}'", element.name, element.namespace);
    out.leave_out(Remark::UnknownElement(&tag), owner);
}

fn contact(item: &Element) -> Result<Contact, Error> {
    let value = |name| item.attribute(name).unwrap_or_default();
    Ok(Contact {
        groups: item.named("group").map(Element::text).collect(),
        pending_out: value("ask") == "subscribe",
        approved: matches!(value("approved"), "true" | "1"),
        ..piece::contact(item.required("jid")?, value("name"), value("subscription"))
    })
}

fn privacy(owner: &str, query: &Element, out: &mut Collector) -> Result<(), Error> {
    if let Some(name) = query.child("default").and_then(|it| it.attribute("name")) {
        out.add(owner, Piece::DefaultList(name.to_owned()))?;
    }
    for list in query.named("list") {
        for rule in list.named("item") {
            let blocks = rule.attribute("type") == Some("jid")
                && rule.attribute("action") == Some("deny")
                && rule.children().next().is_none();
            let jid = rule
                .attribute("value")
                .filter(|_| blocks)
                .map(str::to_owned);
            out.add(owner, Piece::Rule(list.required("name")?.to_owned(), jid))?;
        }
    }
    Ok(())
}

fn node(owner: &str, part: &Element, out: &mut Collector) -> Result<(), Error> {
    let mut node = PepNode {
        name: part.required("node")?.to_owned(),
        roles: pubsub::is_service(owner).then(NodeRoles::default),
        ..PepNode::default()
    };
    match part.name.as_str() {
        "configure" => {
            for field in part.named("x").flat_map(|it| it.named("field")) {
                let values: Vec<_> = field.named("value").map(Element::text).collect();
                // Prosody writes a field without a value for its default.
                let name = field
                    .attribute("var")
                    .filter(|it| *it != "FORM_TYPE" && !values.is_empty());
                node.config.extend(name.map(|it| (it.to_owned(), values)));
            }
            node.config
                .entry("pubsub#access_model".to_owned())
                .or_insert_with(|| vec!["presence".to_owned()]);
        }
        "affiliations" => {
            for it in part.named("affiliation") {
                out.affiliate(
                    owner,
                    &mut node,
                    it.required("jid")?,
                    it.required("affiliation")?,
                );
            }
        }
        "subscriptions" => {
            for it in part.named("subscription") {
                // Prosody misspells the attribute.
                match it
                    .attribute("subscription")
                    .or_else(|| it.attribute("subscribed"))
                {
                    Some("subscribed") => node.subscribers.push(it.required("jid")?.to_owned()),
                    _ => out.leave_out(Remark::UnapprovedSubscription, owner),
                }
            }
        }
        _ => unknown(owner, part, out),
    }
    out.add(owner, Piece::node(node))
}

pub(super) fn item(
    owner: &str,
    reader: &mut Reader<'_>,
    items: &Element,
    item: &Element,
    out: &mut Collector,
) -> Result<(), Error> {
    let mut payload = String::new();
    if reader.inner_child()?.is_some() {
        payload = reader.verbatim()?.payload();
        reader.skip()?;
    } else if !pubsub::is_service(owner) {
        out.leave_out(Remark::EmptyPepItem, owner);
        return Ok(());
    }

    let read = items.required("node").and_then(|node| {
        let id = item.required("id")?.to_owned();
        let piece = if pubsub::is_service(owner) {
            let publisher = item.attribute("publisher").unwrap_or_default();
            let time = item.attribute("stamp").and_then(piece::micros);
            pubsub::item(node, PepItem::new(id, payload), publisher, time)
        } else {
            Piece::item(node, id, payload)
        };
        out.add(owner, piece)
    });
    out.skip("PEP items", (owner, owner), read)
}

/// See [`Piece::waiting`].
pub(super) fn waiting(
    owner: &str,
    reader: &mut Reader<'_>,
    start: &Element,
    time: u64,
    out: &mut Collector,
) -> Result<(), Error> {
    let mut stamp = None;
    let message = reader.verbatim_without("delay", |it| {
        let is_stamp = piece::is_stamp(it, domain_of(owner));
        stamp = stamp.or_else(|| piece::micros(it.attribute("stamp").filter(|_| is_stamp)?));
        is_stamp
    })?;
    out.add(
        owner,
        Piece::Waiting(message.stanza(start), stamp.unwrap_or(time)),
    )
}

pub(super) fn archived(
    owner: &str,
    reader: &mut Reader<'_>,
    result: &Element,
    out: &mut Collector,
) -> Result<(), Error> {
    let mut time = None;
    let mut text = None;
    while let Some(forwarded) = reader.inner_child()? {
        while let Some(child) = reader.inner_child()? {
            match (forwarded.name.as_str(), child.name.as_str()) {
                ("forwarded", "message") if text.is_none() => {
                    text = Some(reader.verbatim()?.stanza(&child))
                }
                ("forwarded", "delay") if time.is_none() => {
                    time = child.attribute("stamp").and_then(piece::micros);
                    reader.skip()?;
                }
                _ => reader.skip()?,
            }
        }
    }
    let id = result.attribute("id").unwrap_or_default().to_owned();
    let read = match (time, text) {
        (Some(time), Some(text)) => out.add_at(owner, time, Piece::Archived(id, text)),
        (None, _) => Err(
            "an archived message lacks a <delay/> with a stamp in the format 2026-01-31T12:00:00Z"
                .into(),
        ),
        (_, None) => Err("a <result/> element in an archive contains no <message/> element".into()),
    };
    out.skip("messages", (owner, owner), read)
}
