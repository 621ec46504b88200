//! What the readers find, and where they put it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::Ordering;

use serde::{Deserialize, Serialize};
use xmpp_node_api::admin::transfer::{Contact, PepItem, PepNode, RecordData, UserData};
use xmpp_node_api::admin::{AffiliationName, RoleName};

use crate::renames::Renames;
use crate::sorter::Sorter;
use crate::xml::{CLIENT, DELAY, Element, MAM};
use crate::{Error, Label, Options, Remark, Remarks, Restrictions, pubsub};

/// A part of what a user or a room has.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Piece {
    /// Tells whose the other pieces with the same number of a row are: the owner, and the name of
    /// its node or list.
    Link(String, String),
    /// Anything but messages. Several of one user, contact or node are merged.
    Data(Box<RecordData>),
    /// A contact, and one of its groups.
    RosterGroup(String, String),
    /// The key of a [`SharedGroup`] that the user is in, and the name under which the others see
    /// it.
    Member(String, String),
    /// The name of a privacy list, and for one of its rules the address that it blocks, if it does
    /// only that.
    Rule(String, Option<String>),
    /// The name of the privacy list that applies by default.
    DefaultList(String),
    /// A subscription to a node that was never approved or configured.
    PendingSubscription,
    /// A message that waits, and its time in microseconds. The order is that of the source.
    Waiting(String, u64),
    /// The id and the text of an archived message.
    Archived(String, String),
}

impl Piece {
    pub(crate) const fn rank(&self) -> u8 {
        match self {
            Self::Link(..) => 0,
            Self::Data(_)
            | Self::RosterGroup(..)
            | Self::Member(..)
            | Self::Rule(..)
            | Self::PendingSubscription
            | Self::DefaultList(_) => 1,
            Self::Waiting(..) => 2,
            Self::Archived(..) => 3,
        }
    }

    pub(crate) fn data(data: RecordData) -> Self {
        Self::Data(data.into())
    }

    pub(crate) fn user(user: UserData) -> Self {
        Self::data(RecordData::User(user))
    }

    pub(crate) fn node(node: PepNode) -> Self {
        Self::data(RecordData::Node(node))
    }

    pub(crate) fn item(node: &str, id: String, payload: String) -> Self {
        Self::node(PepNode {
            name: node.to_owned(),
            items: vec![PepItem::new(id, payload)],
            ..PepNode::default()
        })
    }

    /// Preferences of an archive (XEP-0441).
    pub(crate) fn preferences(default: &str, always: &[String], never: &[String]) -> Self {
        let list = |name, jids: &[String]| {
            Element::new(name, MAM)
                .with(jids.iter().map(|it| Element::new("jid", MAM).with_text(it)))
        };
        let prefs = Element::new("prefs", MAM)
            .with_attribute("default", default)
            .with([list("always", always), list("never", never)]);
        Self::data(RecordData::ArchivePreferences(prefs.xml()))
    }

    /// A message that has waited since the stamp that its server has added, or else since `time`.
    /// That stamp is added anew on delivery.
    pub(crate) fn waiting(mut message: Element, domain: &str, time: u64) -> Self {
        let is_stamp = |it: &Element| is_stamp(it, domain);
        let stamp = message
            .children()
            .find(|it| is_stamp(it))
            .and_then(|it| micros(it.attribute("stamp")?));
        message.remove_children(is_stamp);
        Self::Waiting(message.moved_to(CLIENT).xml(), stamp.unwrap_or(time))
    }
}

/// Whether a child of a waiting message is the time stamp of the server of this domain.
pub(crate) fn is_stamp(child: &Element, domain: &str) -> bool {
    child.is("delay", DELAY) && child.attribute("from").is_none_or(|it| it == domain)
}

/// A contact with a subscription as RFC 6121 names it.
pub(crate) fn contact(jid: &str, name: &str, subscription: &str) -> Contact {
    let to = matches!(subscription, "to" | "both");
    let from = matches!(subscription, "from" | "both");
    Contact {
        jid: jid.to_owned(),
        name: name.to_owned(),
        to,
        from,
        ..Contact::default()
    }
}

/// Somebody who asks for a subscription.
pub(crate) fn request(jid: &str, presence: Option<Element>) -> Contact {
    let request = presence.map(|it| it.moved_to(CLIENT).xml());
    Contact {
        jid: jid.to_owned(),
        pending_in: true,
        unlisted: true,
        request,
        ..Contact::default()
    }
}

/// An affiliation with a room as XEP-0045 names it.
pub(crate) fn affiliation(name: &str) -> Option<AffiliationName> {
    serde_json::from_value(name.into())
        .ok()
        .filter(|it| *it != AffiliationName::None)
}

/// A role in a room as XEP-0045 names it.
pub(crate) fn role(name: &str) -> Option<RoleName> {
    serde_json::from_value(name.into()).ok()
}

/// Microseconds since 1970 of a time as XEP-0082 writes it.
pub(crate) fn micros(stamp: &str) -> Option<u64> {
    stamp
        .trim()
        .parse::<jiff::Timestamp>()
        .ok()?
        .as_microsecond()
        .try_into()
        .ok()
}

pub(crate) fn domain_of(jid: &str) -> &str {
    jid.split_once('@').map_or(jid, |it| it.1)
}

/// A group whose members see each other.
pub(crate) struct SharedGroup {
    pub(crate) label: String,
    /// The domain whose users are all in it.
    pub(crate) all_of: Option<String>,
}

/// Takes what the readers find.
pub(crate) struct Collector {
    pub(crate) options: Options,
    pub(crate) sorter: Sorter,
    pub(crate) remarks: Remarks,
    /// The domains that have pieces, and all that are known to have rooms.
    pub(crate) domains: BTreeSet<String>,
    pub(crate) room_domains: BTreeSet<String>,
    pub(crate) groups: BTreeMap<String, SharedGroup>,
    /// The owners and domains of which something could not be read. An empty text stands for all.
    pub(crate) damaged: BTreeSet<String>,
    /// The users whose PEP settings could not be read, so that their nodes must not get the
    /// default access model.
    pub(crate) unknown_access: BTreeSet<String>,
    pub(crate) push_services: BTreeMap<String, u64>,
    pub(crate) pubsub_nodes: BTreeMap<String, BTreeSet<String>>,
    pub(crate) restrictions: BTreeMap<String, Restrictions>,
    /// Whether the source describes the groups of users. It then also names those of each room.
    pub(crate) has_group_details: bool,
    pub(crate) renames: Renames,
    /// When the newest file was written.
    pub(crate) written: Option<std::time::SystemTime>,
}

impl Collector {
    pub(crate) fn new(options: Options) -> Result<Self, Error> {
        let (domains, room_domains, groups) = Default::default();
        Ok(Self {
            renames: Renames::new(options.renames.clone()),
            unknown_access: BTreeSet::new(),
            pubsub_nodes: BTreeMap::new(),
            restrictions: BTreeMap::new(),
            has_group_details: false,
            written: None,
            options,
            sorter: Sorter::new()?,
            remarks: Remarks::default(),
            domains,
            room_domains,
            groups,
            damaged: BTreeSet::new(),
            push_services: BTreeMap::new(),
        })
    }

    /// Whether a domain is wanted. If not, that is noted.
    pub(crate) fn wants(&mut self, domain: &str) -> bool {
        let is_wanted = self.options.domains.is_empty()
            || self.options.domains.contains(&domain.to_lowercase());
        if !is_wanted
            && !self
                .remarks
                .notes
                .contains(Remark::DomainNotSelected(domain))
        {
            self.note(Remark::DomainNotSelected(domain), "");
        }
        is_wanted
    }

    pub(crate) fn add(&mut self, owner: &str, piece: Piece) -> Result<(), Error> {
        self.add_at(owner, 0, piece)
    }

    pub(crate) fn data(&mut self, owner: &str, data: RecordData) -> Result<(), Error> {
        self.add(owner, Piece::data(data))
    }

    /// Adds a piece whose place among the others depends on a time, in microseconds.
    pub(crate) fn add_at(&mut self, owner: &str, time: u64, piece: Piece) -> Result<(), Error> {
        self.options.progress.fetch_add(1, Ordering::Relaxed);
        let owner = &*self.renames.owner(owner)?;
        let domain = domain_of(owner);
        if !self.wants(domain) {
            return Ok(());
        }
        if let Piece::Data(data) = &piece
            && let RecordData::Node(node) = &**data
            && pubsub::is_service(owner)
        {
            let names = self.pubsub_nodes.entry(owner.to_owned()).or_default();
            names.extend(node.roles.is_some().then(|| node.name.clone()));
            let key = pubsub::sort_key(owner, &node.name);
            return self.sorter.push(&key, time, &piece);
        }

        if matches!(&piece, Piece::Data(it) if matches!(**it, RecordData::Room(_))) {
            self.has_rooms(domain);
        }
        if !matches!(piece, Piece::Member(..)) && !self.domains.contains(domain) {
            self.domains.insert(domain.to_owned());
        }
        self.sorter.push(owner, time, &piece)
    }

    pub(crate) fn has_rooms(&mut self, domain: &str) {
        if !self.room_domains.contains(domain) {
            self.room_domains.insert(domain.to_owned());
        }
    }

    /// Counts something that `owner`, an address or a domain, will not have here. The owner is
    /// empty if it is not known.
    pub(crate) fn leave_out(&mut self, what: impl Into<Label>, owner: &str) {
        if owner.is_empty() || self.wants(domain_of(owner)) {
            self.remarks.left_out.add(what, owner);
        }
    }

    /// Reports by `name` that a right or a restriction of `owner` will not hold here.
    pub(crate) fn differ(&mut self, what: &str, owner: &str, name: &str) {
        if self.wants(domain_of(owner)) {
            self.remarks.differences.add(what, name);
        }
    }

    /// Notes that something of `owner`, an address or a domain, could not be read, so that it does
    /// not count as deleted.
    pub(crate) fn damaged(&mut self, owner: &str) {
        self.damaged.insert(owner.to_lowercase());
    }

    /// Counts a push registration of `owner` with the app server at the address `service`.
    pub(crate) fn push_service(&mut self, owner: &str, service: &str) {
        if self.wants(domain_of(owner)) {
            let bare = service.split('/').next().unwrap_or(service);
            let domain = domain_of(bare).to_lowercase();
            *self.push_services.entry(domain).or_default() += 1;
        }
    }

    /// Restricts those PEP nodes of `owner` for which the source has no access model.
    pub(crate) fn restrict_nodes(&mut self, owner: &str) {
        let owner = self.renames.applied(owner);
        self.unknown_access.insert(owner.into_owned());
    }

    /// Gives somebody an affiliation, as XEP-0060 names it, with a node of `owner`.
    pub(crate) fn affiliate(
        &mut self,
        owner: &str,
        node: &mut PepNode,
        jid: &str,
        affiliation: &str,
    ) {
        match affiliation {
            _ if jid == owner => {}
            _ if pubsub::is_service(owner) => {
                pubsub::affiliate(self, owner, node, jid, affiliation);
            }
            "none" => {}
            "member" => node.members.push(jid.to_owned()),
            "outcast" => node.outcasts.push(jid.to_owned()),
            _ => {
                node.members
                    .extend((affiliation != "publish-only").then(|| jid.to_owned()));
                self.leave_out(Remark::PublishPermission, owner);
            }
        }
    }

    pub(crate) fn note(&mut self, what: impl Into<Label>, example: &str) {
        self.remarks.notes.add(what, example);
    }
}
