//! The tables of ejabberd's SQL database, with the column `server_host` or without it.

use xmpp_node_api::admin::transfer::RecordData;

use super::{Rows, contact, rooms};
use crate::erlang::Term;
use crate::piece::{Piece, domain_of, micros};
use crate::tables::Row;
use crate::xml::Element;
use crate::{Error, keys};

const DAMAGED: &str = "stored messages whose XML is damaged";

impl Rows<'_> {
    pub(crate) fn row(&mut self, row: &Row<'_>) -> Result<(), Error> {
        match row.table {
            "users" => self.user(row),
            "rosterusers" => {
                let subscription = word(row.text("subscription")?, &["both", "to", "from"]);
                let item = contact(
                    row.text("jid")?,
                    row.text("nick")?,
                    subscription,
                    Vec::new(),
                );
                self.contact(
                    &self.owner(row)?,
                    item,
                    word(row.text("ask")?, &["both", "in", "out", "subscribe"]),
                    row.text("askmessage")?,
                )
            }
            "rostergroups" => self.out.add(
                &self.owner(row)?,
                Piece::RosterGroup(row.text("jid")?.to_owned(), row.text("grp")?.to_owned()),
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
                &Term::parse(row.text("always")?)?,
                &Term::parse(row.text("never")?)?,
            ),
            "muc_room" => rooms::read(
                &format!("{}@{}", row.text("name")?, row.text("host")?),
                &Term::parse(row.text("opts")?)?,
                self.out,
            ),
            "sr_group" => self.group(
                row.text("name")?,
                &self.host(row)?,
                &Term::parse(row.text("opts")?)?,
            ),
            "sr_user" => self.out.add(
                row.text("jid")?,
                Piece::Member(
                    format!("{}@{}", row.text("grp")?, self.host(row)?),
                    String::new(),
                ),
            ),
            "pubsub_node" => self.node(row.text("nodeid")?, row.text("host")?, row.text("node")?),
            "pubsub_node_option" => self.node_option(
                row.text("nodeid")?,
                row.text("name")?,
                &Term::parse(row.text("val")?)?,
            ),
            "pubsub_state" => {
                let names = [
                    ("o", "owner"),
                    ("p", "publisher"),
                    ("u", "publish-only"),
                    ("m", "member"),
                    ("c", "outcast"),
                ];
                let (letter, is_subscribed) = (
                    row.text("affiliation")?,
                    row.text("subscriptions")?
                        .split(',')
                        .any(|it| it.starts_with("s:")),
                );
                let affiliation = names
                    .iter()
                    .find(|it| it.0 == letter)
                    .map_or("none", |it| it.1);
                self.node_state(
                    row.text("nodeid")?,
                    row.text("jid")?,
                    affiliation,
                    is_subscribed,
                )
            }
            "pubsub_item" => {
                let time = row
                    .text("modification")?
                    .replace(':', "")
                    .parse()
                    .unwrap_or_default();
                self.of_node(
                    row.text("nodeid")?,
                    time,
                    Piece::item(
                        "",
                        row.text("itemid")?.to_owned(),
                        row.text("payload")?.to_owned(),
                    ),
                )
            }
            "prosody" | "prosodyarchive" => Err(
                "Prosody's SQL storage is not supported: convert it to files with prosody-migrator"
                    .into(),
            ),
            table => {
                self.unknown_table(table);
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
            (None, None) => Err(
                "this database does not record the domain of its users: specify it with --database-domain"
                    .into(),
            ),
        }
    }

    fn owner(&self, row: &Row<'_>) -> Result<String, Error> {
        Ok([row.text("username")?, "@", &self.host(row)?].concat())
    }

    fn of_list(&mut self, row: &Row<'_>, piece: Piece) -> Result<(), Error> {
        self.numbered
            .push(&format!("list {}", row.text("id")?), 0, &piece)
    }

    fn user(&mut self, row: &Row<'_>) -> Result<(), Error> {
        let (owner, password) = (self.owner(row)?, row.text("password")?);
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
            self.out.leave_out(DAMAGED, &owner);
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
        let owner = if is_room {
            row.text("username")?.to_owned()
        } else {
            self.owner(row)?
        };
        let id = row.text("timestamp")?;
        let time = id
            .parse()
            .map_err(|_| "the value in the column `timestamp` is not a number")?;
        if row.bytes("xml").is_some_and(|it| it.first() == Some(&1)) {
            self.out.leave_out(
                "archived messages in ejabberd's own compression (`compress_xml`)",
                &owner,
            );
            return Ok(());
        }
        match (is_room, row.text("xml")?) {
            (false, text) => self.out.add_at(
                &owner,
                time,
                Piece::Archived(id.to_owned(), text.to_owned()),
            ),
            (true, text) => match Element::parse(text) {
                Ok(message) => self.room_message(
                    &owner,
                    (id, time),
                    message,
                    row.text("nick")?,
                    row.text("peer")?,
                ),
                Err(_) => {
                    self.out.leave_out(DAMAGED, &owner);
                    Ok(())
                }
            },
        }
    }
}

/// The word whose capital initial a column has.
fn word(initial: &str, words: &[&'static str]) -> &'static str {
    words
        .iter()
        .find(|it| it[..1].eq_ignore_ascii_case(initial))
        .unwrap_or(&"none")
}
