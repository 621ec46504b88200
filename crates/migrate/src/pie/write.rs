//! Writes records as XEP-0227. Prosody reads only the first element of each kind, so all nodes of a
//! user are gathered in memory.

use std::fmt::Display;
use std::io::{self, Write};

use xmpp_node_api::admin::transfer::{
    Contact, Message, PepNode, Record, RecordData, ScramKeys, UserData,
};
use xmpp_node_api::config::HIGHEST_STANZA_LIMIT;

use super::{
    ARCHIVE, EXTENSION, FORWARD, PIE, PRIVACY, PRIVATE, PUBSUB, PUBSUB_OWNER, ROSTER, SCRAM,
    for_ejabberd, photo,
};
use crate::xml::{CLIENT, DELAY, Element, MAM, Verbatim};
use crate::{Label, Notes, RecordKind, Remark, Restrictions, pubsub};

const FORMS: &str = "jabber:x:data";

/// One document. It takes the records of a user or a room in the order of an export, and those of a
/// domain one after another.
pub struct Writer<W> {
    out: W,
    host: Option<String>,
    /// The end tag of the open user or room.
    end_tag: Option<&'static str>,
    is_for_ejabberd: bool,
    /// Whether the records that come now are those of a room.
    is_room: bool,
    has_archive: bool,
    vcard: Option<String>,
    private: String,
    waiting: String,
    nodes: Vec<PepNode>,
    left_out: Notes,
}

impl<W: Write> Writer<W> {
    /// Begins a document.
    ///
    /// # Errors
    /// The errors of `out`.
    pub fn new(mut out: W) -> io::Result<Self> {
        writeln!(
            out,
            "<?xml version='1.0' encoding='UTF-8'?>\n<server-data xmlns='{PIE}'>"
        )?;
        let (private, waiting, nodes) = Default::default();
        Ok(Self {
            out,
            host: None,
            end_tag: None,
            is_for_ejabberd: false,
            is_room: false,
            has_archive: false,
            vcard: None,
            private,
            waiting,
            nodes,
            left_out: Notes::default(),
        })
    }

    /// Writes only what ejabberd can import, in the form that it expects. It reads standard
    /// credentials without an error, but wrongly.
    #[must_use]
    pub fn for_ejabberd(self) -> Self {
        Self {
            is_for_ejabberd: true,
            ..self
        }
    }

    /// Adds a record.
    ///
    /// # Errors
    /// The errors of the output.
    pub fn add(&mut self, Record { owner, mut data }: Record) -> io::Result<()> {
        if matches!(data, RecordData::User(_) | RecordData::Room(_)) {
            self.is_room = matches!(data, RecordData::Room(_));
        }
        let is_wanted = !self.is_for_ejabberd
            || for_ejabberd::adapt(&owner, self.is_room, &mut data, &mut self.left_out);
        if !is_wanted || !self.check(&owner, &mut data) {
            return Ok(());
        }
        match data {
            RecordData::User(user) => {
                self.begin(&owner, Element::new("user", PIE), "</user>")?;
                account(&user)?
                    .iter()
                    .try_for_each(|it| self.line(&it.xml()))
            }
            RecordData::Room(mut room) => {
                let groups = details("group-details", room.group_details.take())?;
                let retention = details("retention", room.retention.take())?;
                let mut config = Element::new("config", EXTENSION);
                // Switches are attributes, because an unknown field in the JSON would lose the
                // whole room.
                for (name, value) in room.settings.switches() {
                    room.settings.set_switch(name, None);
                    if let Some(is_on) = value {
                        config = config.with_attribute(&name.replace('_', "-"), &is_on.to_string());
                    }
                }

                self.begin(&owner, Element::new("room", EXTENSION), "</room>")?;
                self.line(
                    &config
                        .with_text(&serde_json::to_string(&room)?)
                        .with(groups)
                        .with(retention)
                        .xml(),
                )
            }
            RecordData::Contacts(contacts) => {
                self.line(
                    &Element::new("query", ROSTER)
                        .with(contacts.iter().filter(|it| !it.unlisted).map(item))
                        .xml(),
                )?;
                contacts
                    .iter()
                    .filter(|it| it.pending_in)
                    .try_for_each(|it| self.line(&request(it)))
            }
            RecordData::Blocked(jids) => self.line(&privacy(&jids).xml()),
            RecordData::Vcard(text) => {
                self.vcard = Some(text);
                Ok(())
            }
            RecordData::ArchivePreferences(text) => self.line(&text),
            RecordData::Archive(messages) => self.archive(&messages),
            RecordData::Private(text) => {
                self.private.push_str(&text);
                Ok(())
            }
            RecordData::Waiting(messages) => {
                messages.iter().for_each(|it| self.wait(&owner, it));
                Ok(())
            }
            RecordData::Node(node) if pubsub::is_service(&owner) => {
                if self.host.as_ref() != Some(&owner) || node.roles.is_some() {
                    let service = Element::new("pubsub-service", EXTENSION);
                    self.begin(&owner, service, "</pubsub-service>")?;
                }
                if node.roles.is_some() {
                    let all = Element::new("pubsub", PUBSUB_OWNER).with(settings(&node));
                    self.line(&all.xml())?;
                }
                writeln!(
                    self.out,
                    "<pubsub xmlns='{PUBSUB}'>{}</pubsub>",
                    items(&node)
                )
            }
            RecordData::Node(node) => {
                match self.nodes.last_mut().filter(|it| it.name == node.name) {
                    Some(last) => last.items.extend(node.items),
                    None => self.nodes.push(node),
                }
                Ok(())
            }
        }
    }

    /// Adds the restrictions of a domain.
    ///
    /// # Errors
    /// The errors of the output.
    pub fn restrict(&mut self, host: &str, restrictions: &Restrictions) -> io::Result<()> {
        if self.is_for_ejabberd {
            let reason = "restrictions of domains: not supported by ejabberd's importer";
            self.left_out.add(reason, host);
            return Ok(());
        }

        self.enter(host)?;
        let text = serde_json::to_string(restrictions)?;
        self.line(
            &Element::new("restrictions", EXTENSION)
                .with_text(&text)
                .xml(),
        )
    }

    /// What was left out since the last call, because it is not well-formed or ejabberd cannot
    /// import it.
    pub fn take_left_out(&mut self) -> Notes {
        std::mem::take(&mut self.left_out)
    }

    /// Ends the document, and returns the output.
    ///
    /// # Errors
    /// The errors of the output.
    pub fn finish(mut self) -> io::Result<W> {
        self.end_owner()?;
        self.line(if self.host.is_some() {
            "</host>\n</server-data>"
        } else {
            "</server-data>"
        })?;
        self.out.flush().map(|()| self.out)
    }

    fn line(&mut self, text: &str) -> io::Result<()> {
        writeln!(self.out, "{text}")
    }

    fn begin(&mut self, owner: &str, element: Element, end_tag: &'static str) -> io::Result<()> {
        let (name, host) = owner.split_once('@').unwrap_or(("", owner));
        self.enter(host)?;
        self.end_tag = Some(end_tag);
        self.line(&element.with_attribute("name", name).start_tag())
    }

    /// Ends the open user or room, and opens the element of this host if another one is open.
    fn enter(&mut self, host: &str) -> io::Result<()> {
        self.end_owner()?;
        if self.host.as_deref() != Some(host) {
            if self.host.replace(host.to_owned()).is_some() {
                self.line("</host>")?;
            }
            self.line(
                &Element::new("host", PIE)
                    .with_attribute("jid", host)
                    .start_tag(),
            )?;
        }
        Ok(())
    }

    /// Adds the declarations that the texts of a record need in a document, and removes the texts
    /// that would make it malformed. Returns whether anything is left.
    fn check(&mut self, owner: &str, data: &mut RecordData) -> bool {
        let mut keeps = |kind: Label, name: &dyn Display, text: &mut String| {
            let checked = Verbatim::parse(text).map(|it| *text = it.text);
            if checked.is_err() {
                let reason = kind.with_reason("the XML is not well-formed");
                self.left_out
                    .add(reason, format!("{owner} {name}").trim_end());
            }
            checked.is_ok()
        };
        match data {
            RecordData::User(_) | RecordData::Room(_) | RecordData::Blocked(_) => {}
            RecordData::Vcard(text) => return keeps(RecordKind::Vcards.into(), &"", text),
            RecordData::ArchivePreferences(text) => {
                return keeps(RecordKind::ArchivePreferences.into(), &"", text);
            }
            RecordData::Private(text) => return keeps(RecordKind::PrivateXml.into(), &"", text),
            RecordData::Archive(all) => all.retain_mut(|it| {
                keeps(RecordKind::ArchivedMessages.into(), &it.id, &mut it.stanza)
            }),
            RecordData::Waiting(all) => all.retain_mut(|it| {
                keeps(RecordKind::OfflineMessages.into(), &it.time, &mut it.stanza)
            }),
            RecordData::Node(node) => node.items.retain_mut(|it| {
                let kind = match pubsub::is_service(owner) {
                    true if it.payload.is_empty() => return true,
                    true => RecordKind::PubsubItems,
                    false => RecordKind::PepItems,
                };
                keeps(
                    kind.into(),
                    &format_args!("{} {}", node.name, it.id),
                    &mut it.payload,
                )
            }),
            RecordData::Contacts(all) => {
                for it in all {
                    it.request.take_if(|text| {
                        !keeps(Remark::SubscriptionRequestText.into(), &it.jid, text)
                    });
                }
            }
        }
        true
    }

    fn wait(&mut self, owner: &str, message: &Message) {
        let stamp = delay(message)
            .with_attribute("from", crate::piece::domain_of(owner))
            .xml();
        self.waiting.push_str(&with_child(&message.stanza, &stamp));
    }

    fn archive(&mut self, messages: &[Message]) -> io::Result<()> {
        if !std::mem::replace(&mut self.has_archive, true) {
            self.line(&Element::new("archive", ARCHIVE).start_tag())?;
        }
        for it in messages {
            let result = Element::new("result", MAM)
                .with_attribute("id", &it.id)
                .start_tag();
            writeln!(
                self.out,
                "{result}<forwarded xmlns='{FORWARD}'>{}{}</forwarded></result>",
                delay(it).xml(),
                it.stanza
            )?;
        }
        Ok(())
    }

    fn end_owner(&mut self) -> io::Result<()> {
        if std::mem::take(&mut self.has_archive) {
            self.line("</archive>")?;
        }
        let mut nodes = std::mem::take(&mut self.nodes);
        if let Some(card) = with_photo(self.vcard.take(), &nodes) {
            self.line(&card)?;
        }
        if self.is_for_ejabberd {
            nodes.clear();
        }
        let gathered = [
            ("query", PRIVATE, std::mem::take(&mut self.private)),
            ("offline-messages", PIE, std::mem::take(&mut self.waiting)),
            (
                "pubsub",
                PUBSUB_OWNER,
                nodes.iter().flat_map(settings).map(|it| it.xml()).collect(),
            ),
            ("pubsub", PUBSUB, nodes.iter().map(items).collect()),
        ];
        for (name, namespace, content) in gathered.iter().filter(|it| !it.2.is_empty()) {
            writeln!(self.out, "<{name} xmlns='{namespace}'>{content}</{name}>")?;
        }
        self.end_tag.take().map_or(Ok(()), |it| self.line(it))
    }
}

/// Appends a child to the text of a well-formed element.
fn with_child(text: &str, child: &str) -> String {
    match text.strip_suffix("/>") {
        Some(tag) => {
            let name = tag.trim_start_matches('<').split_ascii_whitespace().next();
            format!("{tag}>{child}</{}>", name.unwrap_or_default())
        }
        None => {
            let (content, end) = text.split_at(text.rfind("</").unwrap_or_default());
            [content, child, end].concat()
        }
    }
}

/// The vCard as clients see it, unless the photo would make it too large for an import.
fn with_photo(card: Option<String>, nodes: &[PepNode]) -> Option<String> {
    let Some(photo) = photo::of(nodes) else {
        return card;
    };
    let empty = Element::new("vCard", photo::VCARD).xml();
    let whole = with_child(card.as_ref().unwrap_or(&empty), &photo.xml());
    Some(whole)
        .filter(|it| it.len() <= HIGHEST_STANZA_LIMIT)
        .or(card)
}

/// An element with the JSON of a value, if there is one.
fn details(name: &str, value: Option<impl serde::Serialize>) -> io::Result<Option<Element>> {
    let text = value.as_ref().map(serde_json::to_string).transpose()?;
    Ok(text.map(|it| Element::new(name, EXTENSION).with_text(&it)))
}

fn account(user: &UserData) -> io::Result<Vec<Element>> {
    let keys = |mechanism, keys: &ScramKeys| {
        let iterations = keys.iterations.to_string();
        let texts = [
            ("iter-count", &*iterations),
            ("salt", &keys.salt),
            ("server-key", keys.server_key.expose()),
            ("stored-key", keys.stored_key.expose()),
        ];
        let children = texts.map(|(name, text)| Element::new(name, SCRAM).with_text(text));
        Element::new("scram-credentials", SCRAM)
            .with_attribute("mechanism", mechanism)
            .with(children)
    };
    let more = Element::new("account", EXTENSION)
        .with_attribute("disabled", if user.disabled { "true" } else { "" })
        .with_attribute("name", &user.display_name)
        .with(
            user.groups
                .iter()
                .map(|it| Element::new("group", EXTENSION).with_text(it)),
        );
    let more = more
        .with(details("group-details", user.group_details.as_ref())?)
        .with(details("lifecycle", user.lifecycle.as_ref())?);

    let more = Some(more).filter(|it| !it.attributes.is_empty() || !it.content.is_empty());
    let sha_1 = user.scram_sha_1.as_ref();
    let sha_256 = user.scram_sha_256.as_ref();
    let all = [
        sha_1.map(|it| keys("SCRAM-SHA-1", it)),
        sha_256.map(|it| keys("SCRAM-SHA-256", it)),
        more,
    ];
    Ok(all.into_iter().flatten().collect())
}

fn item(contact: &Contact) -> Element {
    let subscription = match (contact.to, contact.from) {
        (true, true) => "both",
        (true, false) => "to",
        (false, true) => "from",
        (false, false) => "none",
    };
    Element::new("item", ROSTER)
        .with_attribute("jid", &contact.jid)
        .with_attribute("name", &contact.name)
        .with_attribute("subscription", subscription)
        .with_attribute("ask", if contact.pending_out { "subscribe" } else { "" })
        .with_attribute("approved", if contact.approved { "true" } else { "" })
        .with(
            contact
                .groups
                .iter()
                .map(|it| Element::new("group", ROSTER).with_text(it)),
        )
}

fn request(contact: &Contact) -> String {
    let plain = || {
        Element::new("presence", CLIENT)
            .with_attribute("type", "subscribe")
            .with_attribute("from", &contact.jid)
            .xml()
    };
    contact.request.clone().unwrap_or_else(plain)
}

/// XEP-0227 has blocked addresses only as a privacy list (XEP-0191, 5).
fn privacy(jids: &[String]) -> Element {
    let named = |name| Element::new(name, PRIVACY).with_attribute("name", "blocklist");
    let rules = jids.iter().enumerate().map(|(order, jid)| {
        let rule = Element::new("item", PRIVACY)
            .with_attribute("type", "jid")
            .with_attribute("value", jid);
        rule.with_attribute("action", "deny")
            .with_attribute("order", &order.to_string())
    });
    Element::new("query", PRIVACY).with([named("default"), named("list").with(rules)])
}

fn delay(message: &Message) -> Element {
    Element::new("delay", DELAY).with_attribute("stamp", &message.time.to_string())
}

fn settings(node: &PepNode) -> impl Iterator<Item = Element> {
    let of_node = |name| Element::new(name, PUBSUB_OWNER).with_attribute("node", &node.name);
    let field = |name: &str, values: &[String]| {
        Element::new("field", FORMS)
            .with_attribute("var", name)
            .with(
                values
                    .iter()
                    .map(|it| Element::new("value", FORMS).with_text(it)),
            )
    };
    let form = Element::new("x", FORMS)
        .with_attribute("type", "submit")
        .with([
            field("FORM_TYPE", &[format!("{PUBSUB}#node_config")]).with_attribute("type", "hidden")
        ])
        .with(
            node.config
                .iter()
                .filter(|it| !it.1.is_empty())
                .map(|(name, values)| field(name, values)),
        );
    let list = |name, value, jids: &[String]| {
        jids.iter()
            .map(|it| {
                Element::new(name, PUBSUB_OWNER)
                    .with_attribute("jid", it)
                    .with_attribute(name, value)
            })
            .collect::<Vec<_>>()
    };
    let roles = node.roles.clone().unwrap_or_default();
    let affiliations = of_node("affiliations")
        .with(list("affiliation", "owner", &roles.owners))
        .with(list("affiliation", "publisher", &roles.publishers))
        .with(list("affiliation", "member", &node.members))
        .with(list("affiliation", "outcast", &node.outcasts));
    let subscriptions =
        of_node("subscriptions").with(list("subscription", "subscribed", &node.subscribers));
    [
        of_node("configure").with([form]),
        affiliations,
        subscriptions,
    ]
    .into_iter()
    .filter(|it| !it.content.is_empty())
}

fn items(node: &PepNode) -> String {
    let mut text = Element::new("items", PUBSUB)
        .with_attribute("node", &node.name)
        .start_tag();
    for item in &node.items {
        let stamp = item.time.map(|it| it.to_string());
        text.extend([
            &Element::new("item", PUBSUB)
                .with_attribute("id", &item.id)
                .with_attribute("publisher", item.publisher.as_deref().unwrap_or_default())
                .with_attribute("stamp", &stamp.unwrap_or_default())
                .start_tag(),
            item.payload.as_str(),
            "</item>",
        ]);
    }
    text + "</items>"
}
