//! Turns the converted records of a merge into complete lists for the module `origins`, and its
//! plans into a report.

mod former;
mod pubsub;
mod report;

use std::collections::{BTreeMap, BTreeSet};

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use xmpp_core::jid::Jid;
use xmpp_core::modules::muc::RoomExtras;
use xmpp_core::modules::origins::{self, Command, Details, List, Plan, Topic, Verdict};
use xmpp_core::modules::shared_roster::Membership;
use xmpp_core::modules::transfer::{self, Part, RoomGroups};
use xmpp_core::router::{self, Level, Router};
use xmpp_core::scram::{Credentials, Hash};
use xmpp_node_api::admin::merge::Merge;
use xmpp_node_api::admin::transfer::{LeftOut, Record, RecordData, UserData};

pub use self::former::{hold_retirements, spare_reused, take_freed, take_returning};
pub use self::pubsub::report_missing_nodes;
pub use self::report::report;
use crate::import::{MAX_COMMAND_BYTES, Step};

/// What must be known of a record after its conversion.
pub struct RecordSummary {
    owner: Option<Jid>,
    topic: Topic,
    password: Password,
    /// The name of a PEP node.
    node: Option<String>,
    /// Whether the record of a room says which groups have it.
    has_groups: bool,
}

/// The credentials of a user in the cluster.
#[derive(Default)]
pub struct Known {
    /// The credentials in force.
    pub present: Option<Credentials>,
    /// The credentials that imports have replaced.
    pub former: Vec<Credentials>,
}

/// How the password in a record relates to that of the user here.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Password {
    Same,
    Other,
    /// An import has replaced it.
    Former,
    /// Only the cluster has one, so the record stands for leftover files or a separate database of
    /// archives, and not for the account.
    OnlyHere,
}

impl RecordSummary {
    /// Takes out of a record what need not be converted: the items of a node, and a password that
    /// the user has here. `None` if the record has no place in a merge. `matches` checks a
    /// password in plain text.
    pub fn of(
        record: &mut Record,
        known: &Known,
        matches: impl Fn(&Credentials, &str) -> bool,
    ) -> Option<Self> {
        let mut password = Password::Same;
        let mut name = None;
        let has_groups = matches!(&record.data, RecordData::Room(it) if it.group_details.is_some());
        let topic = match &mut record.data {
            RecordData::User(user) => {
                password = compare(user, known.present.as_ref(), &matches);
                let was_used = |it| compare(user, Some(it), &matches) == Password::Same;
                if password == Password::Other && known.former.iter().any(was_used) {
                    password = Password::Former;
                }
                if password == Password::Same {
                    (user.scram_sha_1, user.scram_sha_256, user.password) = (None, None, None);
                }
                Topic::Accounts
            }
            RecordData::Room(_) => Topic::Affiliations,
            RecordData::Contacts(_) => Topic::Contacts,
            RecordData::Blocked(_) => Topic::Blocked,
            RecordData::Node(node) => {
                node.items.clear();
                name = Some(node.name.clone());
                match record.owner.contains('@') {
                    true => Topic::Nodes,
                    false => Topic::ServiceNodes,
                }
            }
            _ => return None,
        };
        Some(Self {
            owner: Jid::parse(&record.owner).ok(),
            topic,
            password,
            node: name,
            has_groups,
        })
    }

    /// Whether the record is a PEP node.
    pub fn is_node(&self) -> bool {
        self.topic == Topic::Nodes
    }
}

/// The indexes of the records of the PEP nodes that a plan holds back.
pub fn unconfirmed_nodes(summaries: &[RecordSummary], owner: &Jid, plan: &Plan) -> Vec<usize> {
    let mut found = Vec::new();
    for change in &plan.changes {
        if matches!(change.topic, Topic::Nodes | Topic::ServiceNodes)
            && change.verdict == Verdict::Unconfirmed
        {
            let is_meant = |it: &RecordSummary| {
                it.owner.as_ref() == Some(owner) && it.node.as_ref() == Some(&change.key)
            };
            found.extend((0..summaries.len()).filter(|at| is_meant(&summaries[*at])));
        }
    }
    found
}

fn compare(
    user: &UserData,
    present: Option<&Credentials>,
    matches: impl Fn(&Credentials, &str) -> bool,
) -> Password {
    let keys = [
        (Hash::Sha1, &user.scram_sha_1),
        (Hash::Sha256, &user.scram_sha_256),
    ];
    let keys: Vec<_> = keys
        .into_iter()
        .filter_map(|(hash, it)| Some((hash, it.as_ref()?)))
        .collect();
    let is_same = match (present, &user.password) {
        (Some(_), None) if keys.is_empty() && !user.disabled => return Password::OnlyHere,
        (_, None) if keys.is_empty() => true,
        (None, _) => false,
        (Some(present), Some(password)) if keys.is_empty() => matches(present, password.expose()),
        (Some(present), _) => keys.iter().all(|(hash, given)| {
            let (_, _, [stored, _]) = present.of(*hash).expose();
            BASE64_STANDARD
                .decode(given.stored_key.expose())
                .is_ok_and(|it| it == stored)
        }),
    };
    if is_same {
        Password::Same
    } else {
        Password::Other
    }
}

/// The lists of one owner, each with the index of its first record. The order of topics puts the
/// account first.
type Lists = BTreeMap<Topic, (usize, List)>;

/// The commands of a request, each with the index of a record. A list that is too long for the log
/// is added to `left_out`.
pub fn commands(
    router: &Router,
    request: &Merge,
    summaries: &[RecordSummary],
    steps: Vec<Step>,
    left_out: &mut Vec<LeftOut>,
) -> Vec<(usize, Command)> {
    let addresses = |all: &[String]| -> BTreeSet<Jid> {
        all.iter().filter_map(|it| Jid::parse(it).ok()).collect()
    };
    let incomplete = addresses(&request.incomplete);
    // A record that is left out must not count as deleted.
    let converted: BTreeSet<usize> = steps.iter().map(|it| it.0).collect();
    let failed = summaries
        .iter()
        .enumerate()
        .filter(|(at, _)| !converted.contains(at));
    let failed: BTreeSet<_> = failed
        .filter_map(|(_, it)| Some((it.owner.as_ref()?, it.topic)))
        .collect();
    let missing = addresses(&request.missing).into_iter().filter(|it| {
        let is_imported = |owner| match origins::source_of(router, owner) {
            Some(source) => is_followed(request, source),
            None => origins::is_unrecorded(router, owner),
        };
        it.is_bare() && it.entity().is_some_and(is_imported)
    });
    let mut commands: Vec<_> = missing.map(|it| (0, Command::Retire(it))).collect();
    let of_services = pubsub::commands(router, request, &steps);
    for (jid, mut lists) in gather(summaries, steps) {
        let Some(owner) = jid.entity() else { continue };
        let account = lists.get(&Topic::Accounts).map(|it| it.0);
        let lacks_account = account.is_some_and(|it| summaries[it].password == Password::OnlyHere);
        let source = match origins::source_of(router, owner) {
            None if lacks_account => None,
            Some(_) if lacks_account && origins::has_imported_password(router, owner) => None,
            Some(source) => is_followed(request, source).then(|| source.to_owned()),
            None => Some(request.source.clone()),
        };
        if let Some(record) = account.filter(|_| transfer::progress(router, owner).is_ok()) {
            for (topic, empty) in [
                (Topic::Groups, List::Groups(Membership::default())),
                (Topic::Contacts, List::Contacts(Vec::new())),
                (Topic::Blocked, List::Blocked(Vec::new())),
                (Topic::Nodes, List::Nodes(Vec::new())),
            ] {
                lists.entry(topic).or_insert((record, empty));
            }
        }
        // A source that says nothing about the archive of a room has it on.
        if let Some(record) = lists.get(&Topic::Affiliations).map(|it| it.0)
            && transfer::room_extras(router, owner) != RoomExtras::default()
        {
            let none = List::RoomExtras(RoomExtras::default());
            lists.entry(Topic::Archives).or_insert((record, none));
        }
        // An older export cannot name the groups of a room, so they stay.
        if let Some(record) = lists.get(&Topic::Affiliations).map(|it| it.0)
            && summaries[record].has_groups
            && router.level() >= Level::GROUP_SOURCES
            && RoomGroups::of(router, owner) != RoomGroups::default()
        {
            let none = List::RoomGroups(RoomGroups::default());
            lists.entry(Topic::RoomGroups).or_insert((record, none));
        }

        for (topic, (record, list)) in lists {
            let is_kept = request.keep.iter().any(|it| it == topic.name());
            let merge = origins::Merge {
                owner: jid.clone(),
                source: source.clone(),
                removes: !is_kept && !incomplete.contains(&jid) && !failed.contains(&(&jid, topic)),
                list,
            };
            let details = Details {
                keeps_withdrawn: request.keep_withdrawn,
                is_former_password: summaries[record].password == Password::Former,
                written: request.written.map(|it| it.unix_ms()),
            };
            let command = match router.level() >= Level::WITHDRAWN_ACCESS {
                true => Command::MergeWith(merge.into(), details.into()),
                false => Command::Merge(merge.into()),
            };
            if router::Command::from(command.clone()).encode().len() <= MAX_COMMAND_BYTES {
                commands.push((record, command));
            } else {
                left_out.push(LeftOut {
                    record,
                    item: None,
                    reason: "the item exceeds 1 MiB".to_owned(),
                });
            }
        }
    }

    // Subscribers must exist before their subscriptions.
    commands.extend(of_services);
    commands
}

fn is_followed(request: &Merge, source: &str) -> bool {
    request.source == source || request.follows.iter().any(|it| it == source)
}

/// The extras that came with a room. Its switches replace that list, so they must repeat them.
fn gathered_extras(lists: Option<&Lists>) -> RoomExtras {
    match lists.and_then(|it| it.get(&Topic::Archives)) {
        Some((_, List::RoomExtras(extras))) => extras.clone(),
        _ => RoomExtras::default(),
    }
}

/// The lists of each owner, in the order of the records.
fn gather(summaries: &[RecordSummary], steps: Vec<Step>) -> Vec<(Jid, Lists)> {
    let mut all: BTreeMap<Jid, Lists> = BTreeMap::new();
    for (record, command) in steps {
        let (owner, topic, list) = match command {
            transfer::Command::User(owner, user) => {
                let is_other = matches!(
                    summaries[record].password,
                    Password::Other | Password::Former
                );
                (owner, Topic::Accounts, List::Account(*user, is_other))
            }
            transfer::Command::Add(owner, part) => match part {
                Part::Room(it) => (owner, Topic::Affiliations, List::Room(it)),
                Part::RoomWith(it, extras) => {
                    let lists = all.entry(owner.clone()).or_default();
                    lists.insert(Topic::Archives, (record, List::RoomExtras(extras)));
                    (owner, Topic::Affiliations, List::Room(it))
                }
                Part::RoomOfGroups(it, extras, groups) => {
                    let lists = all.entry(owner.clone()).or_default();
                    lists.insert(Topic::Archives, (record, List::RoomExtras(extras)));
                    lists.insert(Topic::RoomGroups, (record, List::RoomGroups(groups)));
                    (owner, Topic::Affiliations, List::Room(it))
                }
                Part::ReadOnly(is_on) => {
                    let extras = gathered_extras(all.get(&owner));
                    (owner, Topic::Archives, List::RoomReadOnly(extras, is_on))
                }
                Part::Switches(switches, _) => {
                    let extras = gathered_extras(all.get(&owner));
                    (owner, Topic::Archives, List::RoomSwitches(switches, extras))
                }
                Part::GroupsWith(it) => (owner, Topic::Groups, List::GroupsWith(it)),
                Part::Groups(it) => (owner, Topic::Groups, List::Groups(it)),
                Part::Contacts(it) => (owner, Topic::Contacts, List::Contacts(it)),
                Part::Blocked(it) => (owner, Topic::Blocked, List::Blocked(it)),
                Part::Node(it) => (owner, Topic::Nodes, List::Nodes(vec![it])),
                _ => continue,
            },
            transfer::Command::Archive(..) => continue,
        };
        let lists = all.entry(owner).or_default();
        match (lists.get_mut(&topic).map(|it| &mut it.1), list) {
            (Some(List::Contacts(old)), List::Contacts(more)) => old.extend(more),
            (Some(List::Blocked(old)), List::Blocked(more)) => old.extend(more),
            (Some(List::Nodes(old)), List::Nodes(more)) => old.extend(more),
            (_, list) => drop(lists.insert(topic, (record, list))),
        }
    }
    let mut all = Vec::from_iter(all);
    all.sort_by_key(|(_, lists)| lists.values().map(|it| it.0).min());
    all
}
