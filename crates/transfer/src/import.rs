//! Turns the records of an import into commands. What cannot be taken is left out with its reason,
//! and costs no other record anything.

mod grouping;
mod messages;
mod pubsub;
mod repair;
mod room;
mod xml;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use xmpp_core::jid::Jid;
use xmpp_core::modules::transfer::{Command, Contact, NewUser, Part, PepNode, Progress, Tally};
use xmpp_core::modules::{archive, erasure, incarnation, muc, pep, retention, transfer};
use xmpp_core::router::{self, Level, Router};
use xmpp_core::scram::{Credentials, Hash, Keys};
use xmpp_core::stanza::Kind;
use xmpp_node_api::admin::transfer::{self as api, LeftOut, Record, RecordData};
use xmpp_node_api::config::HIGHEST_STANZA_LIMIT;
use xmpp_node_api::time::Timestamp;
use xmpp_node_api::wire_text::import as reasons;

pub(crate) use self::messages::chunks;

/// The bytes of commands that are proposed together.
pub const WINDOW_BYTES: usize = 128 << 10;
/// The longest command that the log accepts.
pub(crate) const MAX_COMMAND_BYTES: usize = HIGHEST_STANZA_LIMIT + (32 << 10);
const ERASED: &str = "it was erased here, with its user or its room, or by clearing the room; pass \
     --include-erased to bring it back";
/// A command, and the index of the record that it comes from.
pub type Step = (usize, Command);

/// What is at a domain.
enum Service {
    Users,
    /// Rooms with these default settings.
    Rooms(muc::RoomSettings),
}

/// The operations on passwords, which need random numbers and the key of the cluster. Errors are
/// reasons for the report.
pub trait Secrets {
    /// The credentials for a password; `None` in a dry run.
    fn derive(&self, password: &str) -> Result<Option<Credentials>, &'static str>;
    /// Encrypts the credentials of a user.
    fn seal(&self, user: &Jid, credentials: &Credentials) -> Result<Vec<u8>, String>;
}

/// All that the conversion needs to know of the cluster.
pub struct Converter {
    services: BTreeMap<String, Service>,
    secrets: Box<dyn Secrets + Send>,
    now: Timestamp,
    max_users: u32,
    has_pep: bool,
    level: Level,
    archive: archive::Settings,
    parse: Box<xml::Parse>,
    router: Arc<Router>,
    includes_erased: bool,
    skips_removed: bool,
}

/// Notes what is left out of one record.
struct Omissions<'a> {
    record: usize,
    all: &'a mut Vec<LeftOut>,
    parse: &'a xml::Parse,
}

impl Omissions<'_> {
    fn note(&mut self, item: Option<usize>, reason: String) {
        self.all.push(LeftOut {
            record: self.record,
            item,
            reason,
        });
    }

    /// The elements of a list that can be converted.
    fn convert<T, U>(
        &mut self,
        list: Vec<T>,
        mut convert: impl FnMut(T) -> Result<U, String>,
    ) -> Vec<U> {
        let all = list.into_iter().enumerate();
        all.filter_map(|(at, it)| {
            convert(it)
                .map_err(|reason| self.note(Some(at), reason))
                .ok()
        })
        .collect()
    }

    /// The normalised form of an address that is no element of the record's list, such as that of a
    /// member.
    fn address(&mut self, text: &str, what: &str) -> Option<Jid> {
        (self.parse)(text)
            .map_err(|_| self.note(None, reasons::ADDRESS_SKIPPED.fill(what)))
            .ok()
    }
}

impl Converter {
    /// A converter for these records, in a cluster that may have `max_users`.
    pub fn new(
        router: &Router,
        records: &[Record],
        secrets: Box<dyn Secrets + Send>,
        now: Timestamp,
        max_users: u32,
    ) -> Self {
        let owners: BTreeSet<&str> = records.iter().map(|it| it.owner.as_str()).collect();
        let domains: BTreeSet<String> = owners
            .iter()
            .filter_map(|it| Some(Jid::parse(it).ok()?.domain().to_owned()))
            .collect();
        let services = domains.into_iter().filter_map(|domain| {
            if erasure::is_suspended(router, &domain) {
                return None;
            }
            let rooms = router
                .room_service_at(&domain)
                .map(|it| Service::Rooms(it.policy.defaults.clone()));
            let service = rooms.or_else(|| router.is_local(&domain).then_some(Service::Users))?;
            Some((domain, service))
        });

        let clone = Arc::new(router.clone());
        let domains = Arc::clone(&clone);
        Self {
            services: services.collect(),
            secrets,
            now,
            max_users,
            has_pep: pep::is_on(router),
            level: router.level(),
            archive: archive::settings(router),
            parse: Box::new(move |text| domains.parse_jid(text)),
            router: clone,
            includes_erased: false,
            skips_removed: false,
        }
    }

    /// Lets it convert what was erased in this cluster.
    #[must_use]
    pub const fn including_erased(mut self, includes: bool) -> Self {
        self.includes_erased = includes;
        self
    }

    /// Lets it refuse all records of a removed user or room whose name is still free.
    #[must_use]
    pub const fn skipping_removed(mut self, skips: bool) -> Self {
        self.skips_removed = skips;
        self
    }

    /// Refuses data of this time that a user or a room has lost by an erasure.
    fn check_erasure(&self, owner: &Jid, time: u64) -> Result<(), String> {
        let room = owner.entity();
        let cleared = room.and_then(|it| retention::erased_until(&self.router, it));
        let erased = cleared.or_else(|| incarnation::last_removal(&self.router, owner.as_str()));
        match erased.is_some_and(|it| time <= it) && !self.includes_erased {
            true => Err(ERASED.to_owned()),
            false => Ok(()),
        }
    }

    /// Refuses a record without a time of its own, if its user or room was removed.
    fn check_removal(&self, owner: &Jid, data: &RecordData) -> Result<(), String> {
        let room = owner.entity();
        let is_content = matches!(
            data,
            RecordData::Vcard(_) | RecordData::Private(_) | RecordData::Node(_)
        );
        let is_free = || room.is_some_and(|it| transfer::progress(&self.router, it).is_err());
        let is_skipped = is_content && !self.includes_erased || self.skips_removed && is_free();
        let removal = room.and_then(|it| retention::removed_at(&self.router, it));
        let removal = removal.or_else(|| incarnation::last_removal(&self.router, owner.as_str()));
        match is_skipped && removal.is_some() {
            true => Err(ERASED.to_owned()),
            false => Ok(()),
        }
    }

    /// The commands for the records, and what is left out.
    pub fn convert(&self, records: Vec<Record>) -> (Vec<Step>, Vec<LeftOut>) {
        let mut steps = Vec::new();
        let mut all = Vec::new();
        for (index, record) in records.into_iter().enumerate() {
            let mut omissions = Omissions {
                record: index,
                all: &mut all,
                parse: &*self.parse,
            };
            match self.commands(record, &mut omissions) {
                Ok(commands) => steps.extend(commands.into_iter().map(|it| (index, it))),
                Err(reason) => {
                    all.retain(|it| it.record != index);
                    all.push(LeftOut {
                        record: index,
                        item: None,
                        reason,
                    });
                }
            }
        }
        (steps, all)
    }

    fn commands(
        &self,
        Record { owner, mut data }: Record,
        omissions: &mut Omissions<'_>,
    ) -> Result<Vec<Command>, String> {
        let owner = xml::jid(&*self.parse, &owner)?;
        if owner.local().is_none() || !owner.is_bare() {
            return match data {
                RecordData::Node(node) if owner.is_bare() => {
                    self.service_commands(&owner, node, omissions)
                }
                _ => Err(reasons::INVALID_OWNER.to_owned()),
            };
        }
        let domain = owner.domain();
        let service = self
            .services
            .get(domain)
            .ok_or_else(|| reasons::DOMAIN_NOT_SERVED.fill(domain))?;
        let off = |what: &str| Err(reasons::SERVICE_DISABLED.fill(what));
        repair::record(&mut data, omissions);
        self.check_removal(&owner, &data)?;

        let mut switches = None;
        let part = match (data, service) {
            (RecordData::Vcard(_) | RecordData::Node(_), _) if !self.has_pep => {
                return off("PEP and vCards are");
            }
            (RecordData::Archive(_), _) if !self.archive.is_on => return off("the archive is"),
            (RecordData::Archive(messages), _) => {
                let is_room = matches!(service, Service::Rooms(_));
                let messages = omissions.convert(messages, |it| self.archived(&owner, is_room, it));
                return Ok(chunks(messages)
                    .map(|it| Command::Archive(owner.clone(), Progress::default(), it))
                    .collect());
            }
            (RecordData::Vcard(text), _) => Part::Vcard(xml::checked(&text)?),
            (RecordData::Room(room), Service::Rooms(defaults)) => {
                let mut data = room::convert(&room, defaults, omissions)?;
                let groups = grouping::of_room(&self.router, &owner, &room, &mut data, omissions);
                switches = room::switches(&self.router, &owner, &room, omissions);
                Part::of_room(data, room::extras(&room, self.level, omissions), groups)
            }
            (RecordData::Room(_), Service::Users) => {
                return Err(reasons::NOT_A_ROOM_SERVICE.fill(domain));
            }
            (_, Service::Rooms(_)) => return Err(reasons::NOT_A_USER_DOMAIN.fill(domain)),
            (RecordData::User(user), _) => return self.user(owner, user, omissions),
            (RecordData::Contacts(contacts), _) => {
                let mut tally = Tally::default();
                Part::Contacts(
                    omissions.convert(contacts, |it| self.contact(&owner, it, &mut tally)),
                )
            }
            (RecordData::Blocked(jids), _) => {
                let mut tally = Tally::default();
                Part::Blocked(
                    omissions.convert(jids, |jid| match xml::jid(&*self.parse, &jid)? {
                        jid if jid == owner => Err("a user cannot block itself".to_owned()),
                        jid => Ok(tally.blocked(jid.as_str()).map(|()| jid.to_string())?),
                    }),
                )
            }
            (RecordData::Private(text), _) => Part::Private(xml::checked(&text)?),
            (RecordData::ArchivePreferences(text), _) => {
                Part::ArchivePreferences(xml::checked(&text)?)
            }
            (RecordData::Node(node), _) => Part::Node(self.node(node, omissions)?),
            (RecordData::Waiting(messages), _) => {
                let messages = omissions.convert(messages, |it| self.waiting(&owner, it));
                return Ok(chunks(messages)
                    .map(|it| Command::Add(owner.clone(), Part::Waiting(it)))
                    .collect());
            }
        };
        let fault = match service {
            Service::Users => part.validation_error(),
            Service::Rooms(_) => part.validation_error_in_room(),
        };
        fault.map_or(Ok(()), Err)?;
        let further = switches.map(|it| Command::Add(owner.clone(), it));
        let command = Command::Add(owner, part);
        if router::Command::from(command.clone()).encode().len() > MAX_COMMAND_BYTES {
            return Err("the item exceeds 1 MiB".to_owned());
        }
        Ok([command].into_iter().chain(further).collect())
    }

    fn user(
        &self,
        owner: Jid,
        user: api::UserData,
        omissions: &mut Omissions<'_>,
    ) -> Result<Vec<Command>, String> {
        let credentials = self.credentials(&user).unwrap_or_else(|reason| {
            omissions.note(None, format!("{}: {reason}", reasons::PASSWORD_SKIPPED));
            None
        });
        let sealed = credentials.as_ref().map(|it| self.secrets.seal(&owner, it));
        let new = NewUser {
            sealed: sealed.transpose()?.unwrap_or_default(),
            missing_hash: credentials
                .and_then(|it| Hash::ALL.into_iter().find(|hash| !it.has(*hash))),
            is_disabled: user.disabled,
            max_users: self.max_users,
        };

        let groups = grouping::of_user(owner.domain(), user, self.level, omissions);
        let groups = groups.unwrap_or_else(|reason| {
            omissions.note(None, format!("{}: {reason}", reasons::GROUPS_SKIPPED));
            None
        });
        let groups = groups.map(|it| Command::Add(owner.clone(), it));
        Ok([Command::User(owner, new.into())]
            .into_iter()
            .chain(groups)
            .collect())
    }

    fn credentials(&self, user: &api::UserData) -> Result<Option<Credentials>, &'static str> {
        let keys = |hash, keys: &Option<api::ScramKeys>| {
            let decode = |text: &str| {
                BASE64_STANDARD
                    .decode(text)
                    .map_err(|_| reasons::SCRAM_NOT_BASE64)
            };
            let read = |it: &api::ScramKeys| {
                Keys::imported(
                    hash,
                    decode(&it.salt)?,
                    it.iterations,
                    [
                        decode(it.stored_key.expose())?,
                        decode(it.server_key.expose())?,
                    ],
                )
            };
            keys.as_ref().map(read).transpose()
        };
        match (
            keys(Hash::Sha1, &user.scram_sha_1)?,
            keys(Hash::Sha256, &user.scram_sha_256)?,
            &user.password,
        ) {
            (None, None, None) => Ok(None),
            (None, None, Some(password)) => self.secrets.derive(password.expose()),
            (sha1, sha256, _) => Ok(Some(Credentials::imported(sha1, sha256))),
        }
    }

    fn contact(
        &self,
        owner: &Jid,
        given: api::Contact,
        tally: &mut Tally,
    ) -> Result<(String, Contact), String> {
        let jid = xml::jid(&*self.parse, &given.jid)?.bare();
        if jid == *owner {
            return Err("a user cannot be its own contact".to_owned());
        }
        let mut contact = Contact::default();
        contact.groups = given.groups;
        (contact.name, contact.listed, contact.to, contact.from) =
            (given.name, !given.unlisted, given.to, given.from);
        contact.pending_out = given.pending_out && !given.to;
        contact.pending_in = (given.pending_in || given.unlisted) && !given.from;
        contact.approved = given.approved && !given.from;
        // Without its text, a request is still shown.
        let request = given
            .request
            .filter(|_| contact.pending_in)
            .and_then(|it| xml::stanza(&*self.parse, &it, Kind::Presence, owner.domain()).ok());
        if let Some(mut request) =
            request.filter(|it| it.stanza_type().as_deref() == Some("subscribe"))
        {
            (request.from, request.to) = (Some(jid.clone()), Some(owner.clone()));
            contact.keep_request(&request.to_routed());
        }
        tally.add_contact(jid.as_str(), &contact)?;
        Ok((jid.to_string(), contact))
    }

    fn node(&self, given: api::PepNode, omissions: &mut Omissions<'_>) -> Result<PepNode, String> {
        xml::text(&given.name)?;
        let expiry = (self.level < Level::PEP_EXPIRY).then_some(("pubsub#item_expire", "max"));
        for (field, usual) in [("pubsub#publish_model", "publishers")]
            .into_iter()
            .chain(expiry)
        {
            if given
                .config
                .get(field)
                .into_iter()
                .flatten()
                .any(|it| ![usual, "", "0"].contains(&it.as_str()))
            {
                omissions.note(None, reasons::SETTING_SKIPPED.fill(field));
            }
        }
        let mut node = PepNode {
            name: given.name,
            config: given.config,
            ..PepNode::default()
        };
        if given.items.len() > 1
            && node
                .config
                .get("pubsub#max_items")
                .is_none_or(Vec::is_empty)
        {
            node.config
                .insert("pubsub#max_items".to_owned(), vec!["max".to_owned()]);
        }
        for (jids, is_member) in [(given.members, true), (given.outcasts, false)] {
            let jids = jids
                .iter()
                .filter_map(|it| omissions.address(it, "an affiliation"));
            node.affiliations
                .extend(jids.map(|it| (it.bare_str().to_owned(), is_member)));
        }
        node.subscribers = given
            .subscribers
            .iter()
            .filter_map(|it| Some(omissions.address(it, "a subscription")?.to_string()))
            .collect();
        omissions.convert(given.items, |item| {
            xml::text(&item.id)?;
            let payload = xml::checked(&item.payload)?;
            node.validate_item(&item.id, &payload).map_or(Ok(()), Err)?;
            node.items.push((item.id, payload));
            Ok(())
        });
        Ok(node)
    }
}
