//! The tables of ejabberd's SQL database, with the column `server_host` or without it.

use xmpp_node_api::admin::transfer::{PepItem, RecordData};

use super::compressed::{self, Decoded};
use super::{Rows, contact, rooms};
use crate::erlang::Term;
use crate::piece::{Piece, domain_of, micros};
use crate::tables::Row;
use crate::xml::{CLIENT, Element};
use crate::{Error, Remark, keys, pubsub};

const ONLY_BODY: &str =
    "extensions of archived messages whose compressed XML is damaged (the body is imported)";

impl Rows<'_> {
    pub(crate) fn row(&mut self, row: &Row<'_>) -> Result<(), Error> {
        self.read_row(row).or_else(|error| {
            let owner = match row.table {
                "muc_room" => room_of(row),
                _ => self.owner(row),
            };
            self.checked(row.table, &owner.unwrap_or_default(), Err(error))
        })
    }

    fn read_row(&mut self, row: &Row<'_>) -> Result<(), Error> {
        match row.table {
            "users" => self.user(row),
            "rosterusers" => {
                let subscription = word(row.text("subscription")?, &["both", "to", "from"]);
                let item = contact(
                    row.text("jid")?,
                    &row.lossy("nick")?,
                    subscription,
                    Vec::new(),
                );
                self.contact(
                    &self.owner(row)?,
                    item,
                    word(row.text("ask")?, &["both", "in", "out", "subscribe"]),
                    &row.lossy("askmessage")?,
                )
            }
            "rostergroups" => self.out.add(
                &self.owner(row)?,
                Piece::RosterGroup(row.text("jid")?.to_owned(), row.lossy("grp")?),
            ),
            "privacy_default_list" => self.out.add(
                &self.owner(row)?,
                Piece::DefaultList(row.text("name")?.to_owned()),
            ),
            "privacy_list" => self.of_list(
                row,
                Piece::Link(self.owner(row)?, row.text("name")?.to_owned()),
            ),
            "privacy_list_data" => {
                let blocks = row.text("t")? == "j"
                    && row.text("action")? == "d"
                    && matches!(row.text("match_all")?, "1" | "t" | "true");
                self.of_list(
                    row,
                    Piece::Rule(
                        String::new(),
                        blocks.then_some(row.text("value")?.to_owned()),
                    ),
                )
            }
            "vcard" => self.out.data(
                &self.owner(row)?,
                RecordData::Vcard(row.text("vcard")?.to_owned()),
            ),
            "private_storage" => self.private(
                &self.owner(row)?,
                row.text("namespace")?,
                row.text("data")?.to_owned(),
            ),
            "spool" => self.waiting(row),
            "archive" => self.archived(row),
            "archive_prefs" => self.preferences(
                &self.owner(row)?,
                row.text("def")?,
                &Term::parse(row.required("always")?)?,
                &Term::parse(row.required("never")?)?,
            ),
            "muc_room" => rooms::read(
                &room_of(row)?,
                &Term::parse(row.required("opts")?)?,
                self.out,
            ),
            "sr_group" => self.group(
                row.text("name")?,
                &self.host(row)?,
                &Term::parse(row.required("opts")?)?,
            ),
            "sr_user" => self.out.add(
                row.text("jid")?,
                Piece::Member(
                    format!("{}@{}", row.text("grp")?, self.host(row)?),
                    String::new(),
                ),
            ),
            "pubsub_node" => self.node(row.text("nodeid")?, row.text("host")?, row.text("node")?),
            "pubsub_node_option" => self.option(row),
            "pubsub_state" => self.state(row),
            "pubsub_item" => self.item(row),
            "prosody" | "prosodyarchive" => Err(Error::from(
                "Prosody's SQL storage is not supported: convert it to files with prosody-migrator",
            )
            .fatal()),
            table => {
                self.unknown_table(table);
                if table == "push_session" {
                    let owner = self.owner(row)?;
                    self.out.push_service(&owner, row.text("service")?);
                }
                return Ok(());
            }
        }?;
        self.is_ejabberd = true;
        Ok(())
    }

    fn host(&self, row: &Row<'_>) -> Result<String, Error> {
        match (
            row.optional("server_host")?,
            &self.out.options.database_domain,
        ) {
            (Some(host), _) => Ok(host.to_owned()),
            (None, Some(host)) => Ok(host.clone()),
            (None, None) => Err(Error::from(
                "this database does not record the domain of its users: specify it with --database-domain",
            ).fatal()),
        }
    }

    fn owner(&self, row: &Row<'_>) -> Result<String, Error> {
        match row.text("username")? {
            // The archive of a room has its whole address there.
            room if row.table == "archive" && room.contains('@') => Ok(room.to_owned()),
            name => Ok([name, "@", &self.host(row)?].concat()),
        }
    }

    fn option(&mut self, row: &Row<'_>) -> Result<(), Error> {
        let number = row.text("nodeid")?;
        let name = row.text("name")?;
        match Term::parse(row.required("val")?) {
            Ok(value) => self.node_option(number, name, &value),
            Err(error) => {
                if name == "access_model" {
                    self.node_option(number, name, &Term::Atom("whitelist".to_owned()))?;
                }
                let place = format!("{name} of node {number}");
                self.out.skip("PEP settings", ("", &place), Err(error))
            }
        }
    }

    fn item(&mut self, row: &Row<'_>) -> Result<(), Error> {
        let item = PepItem::new(
            row.text("itemid")?.to_owned(),
            row.text("payload")?.to_owned(),
        );
        let publisher = row.optional("publisher").ok().flatten();
        let time = row.text("modification")?.replace(':', "").parse().ok();

        let piece = pubsub::item("", item, publisher.unwrap_or_default(), time);
        self.of_node(row.text("nodeid")?, time.unwrap_or_default(), piece)
    }

    fn state(&mut self, row: &Row<'_>) -> Result<(), Error> {
        let affiliation = match row.text("affiliation")? {
            "o" => "owner",
            "p" => "publisher",
            "u" => "publish-only",
            "m" => "member",
            "c" => "outcast",
            _ => "none",
        };
        let subscriptions = row.text("subscriptions")?.split_terminator(',');
        let is_approved = subscriptions.map(|it| it.starts_with("s:")).max();
        self.node_state(
            row.text("nodeid")?,
            row.text("jid")?,
            affiliation,
            is_approved,
        )
    }

    fn of_list(&mut self, row: &Row<'_>, piece: Piece) -> Result<(), Error> {
        self.numbered
            .push(&format!("list {}", row.text("id")?), 0, &piece)
    }

    fn user(&mut self, row: &Row<'_>) -> Result<(), Error> {
        let owner = self.owner(row)?;
        let password = row.text("password")?;
        match (
            row.optional("serverkey")?.unwrap_or_default(),
            row.optional("salt")?.unwrap_or_default(),
        ) {
            ("", "") => self.out.password(&owner, password),
            (server, salt) => {
                // The name of a hash function other than SHA-1 may precede the key.
                let stored = password.rsplit(':').next().unwrap_or_default();
                self.out.keys(
                    &owner,
                    keys::from_base64([salt, stored, server]),
                    row.text("iterationcount")?.parse().ok(),
                )
            }
        }
    }

    fn waiting(&mut self, row: &Row<'_>) -> Result<(), Error> {
        let owner = self.owner(row)?;
        let Ok(message) = Element::parse(row.text("xml")?) else {
            self.out.leave_out(Remark::MalformedMessage, &owner);
            return Ok(());
        };
        let time = row
            .optional("created_at")?
            .and_then(|it| micros(&format!("{it}Z")))
            .unwrap_or_default();
        self.out.add_at(
            &owner,
            row.text("seq")?.parse().unwrap_or_default(),
            Piece::waiting(message, domain_of(&owner), time),
        )
    }

    fn archived(&mut self, row: &Row<'_>) -> Result<(), Error> {
        let is_room = row.text("kind")? == "groupchat" && row.text("username")?.contains('@');
        let owner = self.owner(row)?;
        let id = row.text("timestamp")?;
        let time = id
            .parse()
            .map_err(|_| "the value in the column `timestamp` is not a number")?;
        let message = if row.required("xml")?.first() == Some(&compressed::VERSION) {
            self.decompressed(row, &owner)?
        } else if is_room {
            Element::parse(row.text("xml")?).ok()
        } else {
            let message = Piece::Archived(id.to_owned(), row.text("xml")?.to_owned());
            return self.out.add_at(&owner, time, message);
        };
        match message {
            Some(message) if is_room => self.room_message(
                &owner,
                (id, time),
                message,
                &row.lossy("nick")?,
                row.text("peer")?,
            ),
            Some(message) => {
                self.out
                    .add_at(&owner, time, Piece::Archived(id.to_owned(), message.xml()))
            }
            None => {
                self.out.leave_out(Remark::MalformedMessage, &owner);
                Ok(())
            }
        }
    }

    /// `None` if nothing of the message can be read.
    fn decompressed(&mut self, row: &Row<'_>, owner: &str) -> Result<Option<Element>, Error> {
        let body = row.lossy("txt")?;
        Ok(
            match compressed::decode(row.required("xml")?, owner, row.text("peer")?) {
                Ok(Decoded::Whole(message)) => Some(message),
                Ok(Decoded::StartTag(message)) if !body.is_empty() => {
                    self.out.leave_out(ONLY_BODY, owner);
                    Some(message.with([Element::new("body", CLIENT).with_text(&body)]))
                }
                Ok(Decoded::StartTag(_)) | Err(_) => None,
            },
        )
    }
}

fn room_of(row: &Row<'_>) -> Result<String, Error> {
    Ok([row.text("name")?, "@", row.text("host")?].concat())
}

/// The word whose capital initial a column has.
fn word(initial: &str, words: &[&'static str]) -> &'static str {
    words
        .iter()
        .find(|it| it[..1].eq_ignore_ascii_case(initial))
        .unwrap_or(&"none")
}
