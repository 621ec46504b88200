//! Reads what `ejabberdctl dump` writes: a term that names the fields of each table, and then a
//! term for each row.

use std::collections::BTreeMap;

use xmpp_node_api::admin::transfer::{PepItem, RecordData};

use super::{Rows, contact, jid, rooms};
use crate::erlang::{self, Term};
use crate::input::{Input, TRUNCATED};
use crate::piece::{Collector, Piece, domain_of};
use crate::xml::{CLIENT, Content, Element};
use crate::{Error, keys, pubsub};

/// A row, with the names of its fields.
struct Row<'a>(&'a Term, &'a [String]);

impl<'a> Row<'a> {
    fn get(&self, field: &str) -> Result<&'a Term, Error> {
        let value = self
            .1
            .iter()
            .position(|it| it == field)
            .and_then(|at| self.0.items().get(at + 1));
        value.ok_or_else(|| Error::from(format!("a row lacks the field `{field}`")).fatal())
    }

    fn text(&self, field: &str) -> Result<&'a str, Error> {
        self.get(field)?.text()
    }

    /// The address with which the key of the row begins.
    fn owner(&self) -> Result<String, Error> {
        let key = self.0.at(1);
        Ok(format!("{}@{}", key.at(0).text()?, key.at(1).text()?))
    }
}

pub(crate) fn read(input: &mut Input, out: &mut Collector) -> Result<(), Error> {
    let header = erlang::next(input)?.ok_or(TRUNCATED)?;
    let mut fields = BTreeMap::new();
    for table in header.at(1).items() {
        fields.insert(table.at(0).text()?, table.at(1).get("attributes").texts()?);
    }
    let mut rows = Rows::new(out)?;
    while let Some(term) = erlang::next(input)? {
        let table = term.at(0).text()?;
        let names = fields
            .get(table)
            .ok_or("a row belongs to a table that is not listed in the dump's header")?;
        let row = Row(&term, names);
        if let Err(error) = rows.term(table, &row) {
            let owner = row.owner().ok().filter(|_| !table.starts_with("pubsub_"));
            rows.checked(table, &owner.unwrap_or_default(), Err(error))?;
        }
    }
    rows.finish()
}

impl Rows<'_> {
    fn term(&mut self, table: &str, row: &Row<'_>) -> Result<(), Error> {
        match table {
            "passwd" => self.passwd(&row.owner()?, row.get("password")?),
            "roster" => {
                let item = contact(
                    &jid(row.get("jid")?)?,
                    &row.get("name")?.lossy(),
                    row.text("subscription")?,
                    row.get("groups")?.items().iter().map(Term::lossy).collect(),
                );
                self.contact(
                    &row.owner()?,
                    item,
                    row.text("ask")?,
                    &row.get("askmessage")?.lossy(),
                )
            }
            "privacy" => self.privacy(&row.owner()?, row.get("default")?, row.get("lists")?),
            "vcard" => self.out.data(
                &row.owner()?,
                RecordData::Vcard(element(row.get("vcard")?, "vcard-temp")?.xml()),
            ),
            "private_storage" => self.private(
                &row.owner()?,
                row.get("usns")?.at(2).text()?,
                element(row.get("xml")?, CLIENT)?.xml(),
            ),
            "offline_msg" => {
                let owner = row.owner()?;
                let time = micros(row.get("timestamp")?)?;
                let message = element(row.get("packet")?, CLIENT)?
                    .with_attribute("from", &jid(row.get("from")?)?);
                self.out.add_at(
                    &owner,
                    time,
                    Piece::waiting(message, domain_of(&owner), time),
                )
            }
            "archive_msg" => {
                let owner = row.owner()?;
                let id = row.text("id")?;
                let time = micros(row.get("timestamp")?)?;
                let message = element(row.get("packet")?, CLIENT)?;
                match row.text("type")? {
                    "groupchat" => self.room_message(
                        &owner,
                        (id, time),
                        message,
                        &row.get("nick")?.lossy(),
                        &jid(row.get("peer")?)?,
                    ),
                    _ => self.out.add_at(
                        &owner,
                        time,
                        Piece::Archived(id.to_owned(), message.moved_to(CLIENT).xml()),
                    ),
                }
            }
            "archive_prefs" => self.preferences(
                &row.owner()?,
                row.text("default")?,
                row.get("always")?,
                row.get("never")?,
            ),
            "muc_room" => rooms::read(&row.owner()?, row.get("opts")?, self.out),
            "sr_group" => self.group(
                row.0.at(1).at(0).text()?,
                row.0.at(1).at(1).text()?,
                row.get("opts")?,
            ),
            "sr_user" => self.out.add(
                &row.owner()?,
                Piece::Member(jid(row.get("group_host")?)?, String::new()),
            ),
            "pubsub_node" | "pubsub_state" | "pubsub_item" => self.pubsub(table, row),
            _ => {
                self.unknown_table(table);
                if table == "push_session" {
                    let service = jid(row.get("service")?)?;
                    self.out.push_service(&row.owner()?, &service);
                }
                return Ok(());
            }
        }?;
        self.is_ejabberd = true;
        Ok(())
    }

    fn passwd(&mut self, owner: &str, password: &Term) -> Result<(), Error> {
        match password.items() {
            [_, stored, server, salt, .., iterations] => self.out.keys(
                owner,
                keys::from_base64([salt.text()?, stored.text()?, server.text()?]),
                iterations.number(),
            ),
            _ => self.out.password(owner, password.text()?),
        }
    }

    fn privacy(&mut self, owner: &str, default: &Term, lists: &Term) -> Result<(), Error> {
        if !default.is("none") {
            self.out
                .add(owner, Piece::DefaultList(default.text()?.to_owned()))?;
        }
        for list in lists.items() {
            for rule in list.at(1).items() {
                let blocks = rule.at(1).is("jid") && rule.at(3).is("deny") && rule.at(5).is("true");
                self.out.add(
                    owner,
                    Piece::Rule(
                        list.at(0).text()?.to_owned(),
                        blocks.then(|| jid(rule.at(2))).transpose()?,
                    ),
                )?;
            }
        }
        Ok(())
    }

    fn pubsub(&mut self, table: &str, row: &Row<'_>) -> Result<(), Error> {
        let first = row.0.at(1).at(0);
        let second = row.0.at(1).at(1).text()?;
        match table {
            "pubsub_node" => {
                let number = row.text("id")?;
                let host = if first.items().is_empty() {
                    first.text()?.to_owned()
                } else {
                    jid(first)?
                };
                self.node(number, &host, second)?;
                row.get("options")?
                    .items()
                    .iter()
                    .try_for_each(|it| self.node_option(number, it.at(0).text()?, it.at(1)))
            }
            "pubsub_state" => {
                let is_approved = row
                    .get("subscriptions")?
                    .items()
                    .iter()
                    .map(|it| it.at(0).is("subscribed"))
                    .max();
                self.node_state(second, &jid(first)?, row.text("affiliation")?, is_approved)
            }
            _ => {
                let payload = row
                    .get("payload")?
                    .items()
                    .iter()
                    .find(|it| it.at(0).is("xmlel"));
                let payload = payload
                    .map(|it| element(it, CLIENT))
                    .transpose()?
                    .map(|it| it.xml())
                    .unwrap_or_default();
                let item = PepItem::new(first.text()?.to_owned(), payload);

                let modification = row.get("modification")?;
                let time = micros(modification.at(0))?;
                let publisher = jid(modification.at(1)).unwrap_or_default();
                self.of_node(second, time, pubsub::item("", item, &publisher, Some(time)))
            }
        }
    }
}

/// A time as millions of seconds, seconds and microseconds.
fn micros(time: &Term) -> Result<u64, Error> {
    let sum = (0..3).try_fold(0_u64, |sum, at| {
        sum.checked_mul(1_000_000)?
            .checked_add(time.at(at).number()?)
    });
    sum.ok_or_else(|| "a timestamp is not a tuple of three numbers".into())
}

/// The element of a record `xmlel`. Its prefixes and their declarations stay as they are.
fn element(record: &Term, parent: &str) -> Result<Element, Error> {
    if !record.at(0).is("xmlel") {
        let cause = "a field does not store its XML as an `xmlel` record: upgrade ejabberd, which converts its tables to that format";
        return Err(Error::from(cause).fatal());
    }
    let mut element = Element::new(record.at(1).text()?, parent);
    for attribute in record.at(2).items() {
        match (attribute.at(0).text()?, attribute.at(1).text()?.to_owned()) {
            ("xmlns", namespace) => element.namespace = namespace,
            (name, value) => element.attributes.push((name.to_owned(), value)),
        }
    }
    for content in record.at(3).items() {
        element.content.push(match content.at(0).is("xmlcdata") {
            true => Content::Text(content.at(1).text()?.to_owned()),
            false => Content::Element(self::element(content, &element.namespace)?),
        });
    }
    Ok(element)
}
