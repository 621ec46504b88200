//! The request `export`. Any member fulfils it.
//!
//! A page ends after [`PAGE_BYTES`] of texts. Its `next` is the number of records that were given, or the id of the last row of the archive.

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use secrecy::ExposeSecret as _;
use xmpp_core::jid::{BareJid, Jid};
use xmpp_core::modules::store::{self, Collection, Failure, Query, RowId};
use xmpp_core::modules::transfer::{self, Part, PepNode, RoomData, Text};
use xmpp_core::modules::{accounts, archive, muc, shared_roster};
use xmpp_core::router::Router;
use xmpp_core::scram::{Credentials, Hash};
use xmpp_node_api::admin::transfer::{self as api, Exported, Record, RecordData};
use xmpp_node_api::admin::{AdminError, AffiliationName, ErrorCode, RoomSettings, Secret};
use xmpp_node_api::time::Timestamp;

use super::rooms::{changes, normalised};
use crate::node::Node;

const PAGE_BYTES: usize = 512 << 10;
/// The most waiting messages, or items of a node, in one record. So many of the largest stanzas still fit into an answer.
const RECORD_ITEMS: usize = 16;

impl Node {
    pub(super) async fn export(
        &self,
        owner: &str,
        after: Option<&str>,
    ) -> Result<Exported, AdminError> {
        let jid: Jid = normalised("owner", owner)?;
        let unknown = || {
            AdminError::new(
                ErrorCode::UnknownUser,
                format!("owner: there is no user and no room {jid}"),
            )
            .with_fix("give a whole address of `xmpp user list` or `xmpp room list`")
        };
        let owner = jid.entity().ok_or_else(unknown)?;
        let (row, given) = match after.map(|it| (it.parse::<RowId>(), it.parse::<usize>())) {
            None => (None, 0),
            Some((Ok(row), _)) => (Some(row), usize::MAX),
            Some((_, Ok(given))) => (None, given),
            Some(_) => {
                return Err(AdminError::new(
                    ErrorCode::Invalid,
                    "after: is not the `next` of a page",
                ));
            }
        };
        let (parts, user, collection, cursor) = {
            let router = self.streams.applied.router();
            let parts = if row.is_some() {
                Vec::new()
            } else {
                transfer::export(&router, owner).ok_or_else(unknown)?
            };
            let user = self.user_data(&router, owner).filter(|_| after.is_none());
            (
                parts,
                user,
                transfer::archive_of(&router, owner),
                store::journal(&router).last(),
            )
        };
        let record = |data| Record {
            owner: owner.to_string(),
            data,
        };
        let mut page = Exported {
            records: user.map(RecordData::User).map(record).into_iter().collect(),
            next: None,
        };
        let mut bytes = 0;
        for (at, part) in parts.into_iter().flat_map(split).enumerate().skip(given) {
            if bytes >= PAGE_BYTES {
                page.next = Some(at.to_string());
                return Ok(page);
            }
            page.records.extend(
                self.record_data(part, cursor, &mut bytes)
                    .await?
                    .map(record),
            );
        }
        if let Some(collection) = collection {
            let (messages, next) = self.archive_page(collection, row, cursor).await?;
            page.records
                .extend((!messages.is_empty()).then(|| record(RecordData::Archive(messages))));
            page.next = next.map(|it| it.to_string());
        }
        Ok(page)
    }

    fn user_data(&self, router: &Router, user: BareJid<'_>) -> Option<api::UserData> {
        let sealed = &router.user(user.as_str())?.credentials.sealed;
        let opened = self
            .streams
            .sealing
            .load()
            .as_ref()
            .and_then(|key| key.open(user.as_str(), sealed).ok());
        let account = accounts::account(router, user.as_str())?;
        // The keys of a user of a directory are those of a password that no longer works.
        let credentials = opened
            .filter(|_| account.subject.is_none())
            .and_then(|it| Credentials::decode(it.expose_secret()));
        let keys = |hash| {
            let (salt, iterations, keys) = credentials
                .as_ref()
                .filter(|it| it.has(hash))?
                .of(hash)
                .expose();
            let [stored_key, server_key] = keys.map(|it| Secret::new(BASE64_STANDARD.encode(it)));
            Some(api::ScramKeys {
                iterations,
                salt: BASE64_STANDARD.encode(salt),
                stored_key,
                server_key,
            })
        };
        let membership = shared_roster::membership(router, user.as_str())
            .cloned()
            .unwrap_or_default();
        Some(api::UserData {
            scram_sha_1: keys(Hash::Sha1),
            scram_sha_256: keys(Hash::Sha256),
            password: None,
            disabled: account.disabled.is_some(),
            groups: membership.groups,
            display_name: membership.name,
        })
    }

    /// Converts a part, and adds the length of its texts to `bytes`. `None` if it has nothing, or nothing any more.
    async fn record_data(
        &self,
        part: Part<Text>,
        cursor: u64,
        bytes: &mut usize,
    ) -> Result<Option<RecordData>, AdminError> {
        Ok(match part {
            Part::Room(room) => Some(RecordData::Room(room_data(*room).into())),
            Part::Groups(_) => None,
            Part::Contacts(all) => (!all.is_empty())
                .then(|| RecordData::Contacts(all.into_iter().map(contact).collect())),
            Part::Blocked(jids) => (!jids.is_empty()).then_some(RecordData::Blocked(jids)),
            Part::Private(text) => Some(RecordData::Private(text)),
            Part::ArchivePreferences(text) => Some(RecordData::ArchivePreferences(text)),
            Part::Vcard(text) => self.text(text, cursor, bytes).await?.map(RecordData::Vcard),
            Part::Waiting(all) => {
                *bytes += all.iter().map(|it| it.size() as usize).sum::<usize>();
                let message = |it: &transfer::Message| api::Message {
                    id: String::new(),
                    time: Timestamp::from_unix_ms(it.time),
                    stanza: it.stanza().exported(),
                };
                Some(RecordData::Waiting(all.iter().map(message).collect()))
            }
            Part::Node(PepNode {
                name,
                config,
                affiliations,
                subscribers,
                items,
            }) => {
                let with = |wanted: bool| {
                    affiliations
                        .iter()
                        .filter(|(_, it)| **it == wanted)
                        .map(|(jid, _)| jid.clone())
                        .collect()
                };
                let mut node = api::PepNode {
                    name,
                    config,
                    members: with(true),
                    outcasts: with(false),
                    subscribers,
                    items: Vec::new(),
                };
                for (id, text) in items {
                    node.items.extend(
                        self.text(text, cursor, bytes)
                            .await?
                            .map(|payload| api::PepItem { id, payload }),
                    );
                }
                Some(RecordData::Node(node))
            }
        })
    }

    /// `None` if its owner has replaced it meanwhile.
    async fn text(
        &self,
        text: Text,
        cursor: u64,
        bytes: &mut usize,
    ) -> Result<Option<String>, AdminError> {
        let text = match text {
            Text::Inline(text) => Some(text),
            Text::Stored(collection, id) => match self
                .streams
                .store
                .query(
                    cursor,
                    Query {
                        ids: vec![id],
                        ..Query::of(collection)
                    },
                )
                .await
            {
                Ok(page) => page
                    .rows
                    .first()
                    .map(|it| String::from_utf8_lossy(&it.data.0).into_owned()),
                Err(Failure::NotFound) => None,
                Err(Failure::Unavailable) => return Err(no_store()),
            },
        };
        *bytes += text.as_ref().map_or(0, String::len);
        Ok(text)
    }

    /// The messages after a row, and the last of their rows if more follow.
    async fn archive_page(
        &self,
        collection: Collection,
        after: Option<RowId>,
        cursor: u64,
    ) -> Result<(Vec<api::Message>, Option<RowId>), AdminError> {
        let store = &self.streams.store;
        let mut answer = store
            .query(
                cursor,
                Query {
                    after: after.into_iter().collect(),
                    ..Query::of(collection)
                },
            )
            .await;
        if let (Err(Failure::NotFound), Some(expired)) = (&answer, after) {
            answer = store
                .query(
                    cursor,
                    Query {
                        times: expired.time..=u64::MAX,
                        ..Query::of(collection)
                    },
                )
                .await;
        }
        let page = answer.map_err(|_| no_store())?;
        let messages = page.rows.iter().map(|row| api::Message {
            id: archive::id_of(row),
            time: Timestamp::from_unix_ms(row.id.time),
            stanza: String::from_utf8_lossy(&row.data.0).into_owned(),
        });
        Ok((
            messages.collect(),
            page.rows
                .last()
                .filter(|_| !page.is_complete)
                .map(|it| it.id),
        ))
    }
}

fn split(part: Part<Text>) -> Vec<Part<Text>> {
    match part {
        Part::Waiting(all) => all
            .chunks(RECORD_ITEMS)
            .map(|it| Part::Waiting(it.to_vec()))
            .collect(),
        Part::Node(mut node) if node.items.len() > RECORD_ITEMS => {
            let items = std::mem::take(&mut node.items);
            items
                .chunks(RECORD_ITEMS)
                .map(|it| {
                    Part::Node(PepNode {
                        items: it.to_vec(),
                        ..node.clone()
                    })
                })
                .collect()
        }
        part => vec![part],
    }
}

fn contact((jid, it): (String, transfer::Contact)) -> api::Contact {
    api::Contact {
        jid,
        request: it.request().map(|it| it.exported()),
        to: it.to,
        from: it.from,
        pending_out: it.pending_out,
        pending_in: it.pending_in,
        approved: it.approved,
        unlisted: !it.listed,
        name: it.name,
        groups: it.groups,
    }
}

fn room_data(room: RoomData) -> api::RoomData {
    let affiliations = room.affiliations.into_iter().map(|(jid, it)| {
        let name = match it {
            muc::Affiliation::Outcast => AffiliationName::Outcast,
            muc::Affiliation::None => AffiliationName::None,
            muc::Affiliation::Member => AffiliationName::Member,
            muc::Affiliation::Admin => AffiliationName::Admin,
            muc::Affiliation::Owner => AffiliationName::Owner,
        };
        (jid, name)
    });
    api::RoomData {
        settings: RoomSettings {
            password: Some(Secret::new(room.settings.password.clone())),
            ..changes::settings(&room.settings)
        },
        affiliations: affiliations.collect(),
        nicks: room.nicks,
        subject: room.subject,
        subject_by: room.subject_by,
    }
}

fn no_store() -> AdminError {
    AdminError::new(ErrorCode::Unavailable, "owner: no store answers")
        .with_fix("look at `xmpp store status`, and ask again")
}
