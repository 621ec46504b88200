//! A synthetic company that has chatted for three years. The same [`Size`] always gives the same
//! data, apart from its timestamps.
//!
//! This module decides who knows whom; `content` generates what each person and room has stored.
//! All numbers are assumptions, not measurements of a real company. Nothing but room memberships is
//! held in memory.

pub(crate) mod content;
pub(crate) mod import;

use std::collections::BTreeSet;
use std::ops::Range;

use fastrand::Rng;
use xmpp_demo::site::DOMAIN;
use xmpp_node_api::time::Timestamp;
use xmpp_tests::crowd::user;

/// The options of a company.
#[derive(Debug, Clone, Copy)]
pub struct Size {
    /// Number of accounts, at least [`MIN_PEOPLE`].
    pub people: usize,
    /// Members of the shared roster group; by default a tenth of the people, at most 1000.
    pub group: Option<usize>,
    /// Whether avatars, key bundles and archives are small. That saves disk space, but no memory.
    pub is_lean: bool,
    /// Whether everybody logs in. Otherwise, a tenth of the people have left the company.
    pub is_all_online: bool,
}

/// People and rooms, both numbered from 0.
pub(crate) struct Company {
    pub(crate) people: usize,
    /// The first people are in the shared roster group.
    pub(crate) group: usize,
    /// The members of each room. The first one is its owner.
    pub(crate) members: Vec<Vec<usize>>,
    /// The rooms of each person.
    pub(crate) rooms: Vec<Vec<usize>>,
    /// The number of people who have left. They have the last numbers.
    former: usize,
    is_lean: bool,
    /// The Unix time of the morning, in seconds.
    morning: u64,
}

impl Company {
    pub(crate) fn new(size: Size) -> Self {
        let people = size.people;
        let count = people * ROOMS_OF_PERSON / MEMBERS;
        let members: Vec<_> = (0..count)
            .map(|room| choose_members(room, people))
            .collect();
        let mut rooms = vec![Vec::new(); people];
        for (room, members) in members.iter().enumerate() {
            for &person in members {
                rooms[person].push(room);
            }
        }
        let group = size.group.unwrap_or_else(|| MAX_GROUP.min(people / 10));
        Self {
            people,
            group: group.min(people),
            members,
            rooms,
            former: if size.is_all_online { 0 } else { people / 10 },
            is_lean: size.is_lean,
            morning: Timestamp::now().unix_ms() / 1000,
        }
    }

    /// This company, with stored messages that are `days` older.
    pub(crate) fn aged(self, days: u32) -> Self {
        Self {
            morning: self.morning - u64::from(days) * 24 * 3600,
            ..self
        }
    }

    /// The people who log in.
    pub(crate) const fn active(&self) -> Range<usize> {
        0..self.people - self.former
    }

    /// The items of a person's own roster, which are the nearest numbers on a ring. All
    /// subscriptions are mutual.
    pub(crate) fn contacts(&self, person: usize) -> BTreeSet<usize> {
        let distances = 1..=(CONTACTS / 2).min(self.people - 1);
        let both = |distance| [person + distance, person + self.people - distance];
        distances
            .flat_map(both)
            .map(|it| it % self.people)
            .collect()
    }

    /// The contacts and the other members of the shared group.
    pub(crate) fn roster(&self, person: usize) -> BTreeSet<usize> {
        let mut all = self.contacts(person);
        if person < self.group {
            all.extend((0..self.group).filter(|other| *other != person));
        }
        all
    }
}

/// Room sizes are distributed exponentially: most rooms are small, and a few are large.
fn choose_members(room: usize, people: usize) -> Vec<usize> {
    let mut rng = seeded(Topic::Members, room);
    let more = -(1.0 - rng.f64()).ln() * (MEMBERS as f64 - 2.5);
    let size = (3 + more as usize).min(MAX_MEMBERS).min(people);
    let mut members = Vec::new();
    while members.len() < size {
        let person = rng.usize(..people);
        if !members.contains(&person) {
            members.push(person);
        }
    }
    members
}

/// What random numbers are used for.
#[derive(Clone, Copy)]
pub(crate) enum Topic {
    Members,
    Devices,
    Nodes,
    Archive,
    Offline,
    RoomArchive,
    Script,
    Failover,
}

/// An independent generator for each topic of each person or room, so that they can be generated in
/// any order.
pub(crate) fn seeded(topic: Topic, number: usize) -> Rng {
    Rng::with_seed((topic as u64) << 32 | number as u64).fork()
}

pub(crate) fn address(person: usize) -> String {
    format!("{}@{DOMAIN}", user(person))
}

pub(crate) fn full_name(person: usize) -> String {
    format!("Person {person:05}")
}

/// The roster group in which contacts list a person.
pub(crate) fn team(person: usize) -> String {
    format!("Team {}", person / 20)
}

pub(crate) fn room_name(room: usize) -> String {
    format!("project{room}")
}

pub(crate) fn room_address(room: usize) -> String {
    format!("{}@{}", room_name(room), room_service())
}

pub(crate) fn room_service() -> String {
    format!("conference.{DOMAIN}")
}

pub(crate) fn room_title(room: usize) -> String {
    format!("Project {room}")
}

/// The smallest company that has a room, a shared group and a person who has left.
pub const MIN_PEOPLE: usize = 20;
/// The name of the shared roster group.
pub(crate) const GROUP: &str = "Staff";
const CONTACTS: usize = 50;
const MAX_GROUP: usize = 1000;
/// The rooms of a person, on average.
const ROOMS_OF_PERSON: usize = 10;
/// The members of a room, on average.
const MEMBERS: usize = 25;
const MAX_MEMBERS: usize = 900;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_company_is_reproducible_and_has_the_documented_shape() {
        let size = Size {
            people: 10_000,
            group: None,
            is_lean: false,
            is_all_online: false,
        };
        let (company, again) = (Company::new(size), Company::new(size));
        assert_eq!(company.members, again.members);
        assert_eq!(company.nodes(7), again.nodes(7));
        assert_eq!(
            (company.members.len(), company.active().len()),
            (4000, 9000)
        );
        let memberships: usize = company.rooms.iter().map(Vec::len).sum();
        assert!((95_000..105_000).contains(&memberships), "{memberships}");
        for (person, items) in [(0, 999 + 25), (500, 999), (5000, 50), (9999, 50)] {
            let roster = company.roster(person);
            assert_eq!(roster.len(), items);
            assert!(
                roster
                    .iter()
                    .all(|it| company.roster(*it).contains(&person))
            );
        }
    }
}
