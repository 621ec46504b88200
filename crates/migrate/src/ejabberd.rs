//! What ejabberd's dump and its SQL database have in common. Their tables may come in any order.

mod compressed;
mod mnesia;
mod rooms;
mod sql;

use xmpp_node_api::admin::transfer::{Contact, NodeRoles, PepNode, RecordData, UserData};

pub(crate) use self::mnesia::read as read_dump;
use crate::erlang::Term;
use crate::piece::{self, Collector, Piece, SharedGroup, domain_of};
use crate::sorter::{Entry, Sorter};
use crate::xml::{CLIENT, Element};
use crate::{Error, Remark, pubsub};

const MUC_USER: &str = "http://jabber.org/protocol/muc#user";

/// Tables that only ejabberd needs.
const BOOKKEEPING: [&str; 17] = [
    "bosh",
    "caps_features",
    "muc_online_room",
    "muc_online_users",
    "proxy65",
    "pubsub_index",
    "pubsub_last_item",
    "pubsub_node_owner",
    "pubsub_orphan",
    "reg_users_counter",
    "roster_version",
    "route",
    "schema_version",
    "sm",
    "sqlite_sequence",
    "sqlite_stat1",
    "vcard_search",
];

/// Takes the rows of one source.
pub(crate) struct Rows<'a> {
    out: &'a mut Collector,
    /// The pieces of nodes and privacy lists, by the numbers under which their tables know them.
    numbered: Sorter,
    /// Whether a table had something of users or rooms.
    is_ejabberd: bool,
}

impl<'a> Rows<'a> {
    pub(crate) fn new(out: &'a mut Collector) -> Result<Self, Error> {
        Ok(Self {
            out,
            numbered: Sorter::new()?,
            is_ejabberd: false,
        })
    }

    /// Gives the numbered pieces to their owners.
    pub(crate) fn finish(mut self) -> Result<(), Error> {
        if !self.is_ejabberd {
            return Err("the source contains no ejabberd users, rooms or messages".into());
        }
        self.numbered.finish()?;
        let mut sorted = self.numbered.sorted()?;
        let mut link = <(String, String, String)>::default();
        while let Some(Entry {
            owner: number,
            time,
            piece,
        }) = sorted.next()?
        {
            let owner = &link.1;
            let name = &link.2;
            match piece {
                Piece::Link(owner, name) => link = (number, owner, name),
                _ if number != link.0 => self.out.note(Remark::OrphanedRow, ""),
                _ if owner.is_empty() => {}
                Piece::Rule(_, jid) => self.out.add(owner, Piece::Rule(name.clone(), jid))?,
                Piece::PendingSubscription if pubsub::is_service(owner) => {
                    self.out.leave_out(pubsub::PENDING, owner);
                }
                Piece::Member(jid, affiliation) => {
                    let mut node = PepNode {
                        name: name.clone(),
                        ..PepNode::default()
                    };
                    self.out.affiliate(owner, &mut node, &jid, &affiliation);
                    self.out.add(owner, Piece::node(node))?;
                }
                Piece::Data(data) => {
                    if let RecordData::Node(mut node) = *data {
                        node.subscribers.retain(|it| it != owner);
                        for item in node.items.iter_mut().filter(|_| !pubsub::is_service(owner)) {
                            item.publisher = None;
                            item.time = None;
                        }
                        self.out.add_at(
                            owner,
                            time,
                            Piece::node(PepNode {
                                name: name.clone(),
                                ..node
                            }),
                        )?;
                    }
                }
                _ => {}
            }
        }
        Ok(())
    }

    /// Skips a row that could not be read. `owner` is empty if it is not known.
    fn checked(&mut self, table: &str, owner: &str, read: Result<(), Error>) -> Result<(), Error> {
        let what = format!("rows of ejabberd's table `{table}`");
        // The owner of a pubsub row is not known, and the row cannot hide a user, a contact or a
        // ban.
        let is_content = [
            "archive",
            "archive_msg",
            "offline_msg",
            "push_session",
            "spool",
        ]
        .contains(&table);
        match is_content || table.starts_with("pubsub_") {
            true => self.out.skip(&what, (owner, owner), read),
            false => self.out.skip_state(&what, (owner, owner), read),
        }
    }

    fn unknown_table(&mut self, table: &str) {
        let what = match table {
            _ if BOOKKEEPING.contains(&table) => {
                return self.out.note(Remark::InternalTable(table), "");
            }
            "last" | "last_activity" => Remark::LastActivity,
            "push_session" => Remark::PushRegistration,
            "muc_registered" => Remark::RegisteredNickname,
            _ => Remark::UnsupportedTable(table),
        };
        self.out.leave_out(what, "");
    }

    /// A node, which is of PEP if its host is a user.
    fn node(&mut self, number: &str, host: &str, name: &str) -> Result<(), Error> {
        let node = PepNode {
            name: name.to_owned(),
            roles: pubsub::is_service(host).then(NodeRoles::default),
            ..PepNode::default()
        };

        self.out.add(host, Piece::node(node))?;
        self.of_node(number, 0, Piece::Link(host.to_owned(), name.to_owned()))
    }

    fn of_node(&mut self, number: &str, time: u64, piece: Piece) -> Result<(), Error> {
        self.numbered.push(&format!("node {number}"), time, &piece)
    }

    fn node_option(&mut self, number: &str, name: &str, value: &Term) -> Result<(), Error> {
        let values = match value {
            Term::Sequence(items) => items.iter().map(Term::lossy).collect(),
            _ if name == "max_items" && (value.is("unlimited") || value.is("infinity")) => {
                vec!["max".to_owned()]
            }
            _ => vec![value.lossy()],
        };
        self.of_node(
            number,
            0,
            Piece::node(PepNode {
                config: [(format!("pubsub#{name}"), values)].into(),
                ..PepNode::default()
            }),
        )
    }

    /// `is_approved` is `None` if the JID has no subscription.
    fn node_state(
        &mut self,
        number: &str,
        jid: &str,
        affiliation: &str,
        is_approved: Option<bool>,
    ) -> Result<(), Error> {
        if is_approved == Some(false) {
            self.of_node(number, 0, Piece::PendingSubscription)?;
        } else if is_approved == Some(true) {
            self.of_node(
                number,
                0,
                Piece::node(PepNode {
                    subscribers: vec![jid.to_owned()],
                    ..PepNode::default()
                }),
            )?;
        }
        self.of_node(
            number,
            0,
            Piece::Member(jid.to_owned(), affiliation.replace('_', "-")),
        )
    }

    /// `ask` tells who waits for an answer: `in`, `out` or `both`.
    fn contact(
        &mut self,
        owner: &str,
        mut contact: Contact,
        ask: &str,
        status: &str,
    ) -> Result<(), Error> {
        (contact.pending_in, contact.pending_out) = (
            matches!(ask, "in" | "both"),
            matches!(ask, "out" | "both" | "subscribe"),
        );
        contact.unlisted = ask == "in"
            && !contact.to
            && !contact.from
            && contact.name.is_empty()
            && contact.groups.is_empty();
        if contact.pending_in && !status.is_empty() {
            let presence = Element::new("presence", CLIENT).with_attribute("type", "subscribe");
            contact.request = Some(
                presence
                    .with([Element::new("status", CLIENT).with_text(status)])
                    .xml(),
            );
        }
        self.out.data(owner, RecordData::Contacts(vec![contact]))
    }

    fn private(&mut self, owner: &str, namespace: &str, xml: String) -> Result<(), Error> {
        match namespace {
            // A banned user keeps its password, and has this mark.
            "jabber:ejabberd:banned" if xml.contains("<bandate") || xml.contains("<reason") => {
                self.out.add(
                    owner,
                    Piece::user(UserData {
                        disabled: true,
                        ..UserData::default()
                    }),
                )
            }
            _ => self.out.data(owner, RecordData::Private(xml)),
        }
    }

    fn preferences(
        &mut self,
        owner: &str,
        default: &str,
        always: &Term,
        never: &Term,
    ) -> Result<(), Error> {
        let list = |jids: &Term| jids.items().iter().map(jid).collect::<Result<Vec<_>, _>>();
        self.out.add(
            owner,
            Piece::preferences(default, &list(always)?, &list(never)?),
        )
    }

    /// ejabberd stores a message of a room as its sender has sent it.
    fn room_message(
        &mut self,
        room: &str,
        (id, time): (&str, u64),
        mut message: Element,
        nick: &str,
        sender: &str,
    ) -> Result<(), Error> {
        self.out.has_rooms(domain_of(room));
        message.remove_children(|it| it.is("x", MUC_USER));
        let from = if nick.is_empty() {
            room.to_owned()
        } else {
            format!("{room}/{nick}")
        };
        let real = Element::new("x", MUC_USER)
            .with([Element::new("item", MUC_USER).with_attribute("jid", sender)]);
        let message = message
            .moved_to(CLIENT)
            .with_attribute("from", &from)
            .with((!nick.is_empty()).then_some(real));
        self.out
            .add_at(room, time, Piece::Archived(id.to_owned(), message.xml()))
    }

    /// Members see the groups that are displayed to theirs. Here they see their own, so only such a
    /// group is taken.
    fn group(&mut self, name: &str, host: &str, options: &Term) -> Result<(), Error> {
        let key = format!("{name}@{host}");
        let shown = options.get("displayed_groups").texts()?;
        let is_own = |it: &String| it == name || *it == key;
        if !self.out.wants(host) {
            return Ok(());
        }
        if !shown.iter().all(is_own) {
            self.out.remarks.left_out.add(Remark::GroupVisibility, &key);
        }
        if !shown.iter().any(is_own)
            || options.get("online_users").is("true")
            || options.get("disabled").is("true")
        {
            self.out.remarks.left_out.add(Remark::HiddenGroup, &key);
            return Ok(());
        }
        let labels = [options.get("label").lossy(), options.get("name").lossy()];
        let label = labels
            .into_iter()
            .find(|it| !it.is_empty())
            .unwrap_or_else(|| name.to_owned());
        self.out.groups.insert(
            key,
            SharedGroup {
                label,
                all_of: options.get("all_users").is("true").then(|| host.to_owned()),
            },
        );
        Ok(())
    }
}

/// The address in a tuple of localpart, domain and resource, or in a record `jid`.
fn jid(term: &Term) -> Result<String, Error> {
    let first = usize::from(term.at(0).is("jid"));
    let local = term.at(first).text()?;
    let domain = term.at(first + 1).text()?;
    let resource = term.at(first + 2).text()?;
    Ok([
        local,
        if local.is_empty() { "" } else { "@" },
        domain,
        if resource.is_empty() { "" } else { "/" },
        resource,
    ]
    .concat())
}

fn contact(jid: &str, name: &str, subscription: &str, groups: Vec<String>) -> Contact {
    Contact {
        groups,
        ..piece::contact(jid, name, subscription)
    }
}
