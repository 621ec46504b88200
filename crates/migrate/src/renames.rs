//! Imports users and rooms under new names, and changes the references to them.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::mem::take;

use xmpp_node_api::admin::transfer::RecordData;

use crate::Error;
use crate::xml::{CLIENT, Content, Element};

/// The attributes that contain an address.
const ATTRIBUTES: [&str; 5] = ["from", "to", "jid", "by", "sender"];

pub(crate) struct Renames {
    /// See [`crate::Options::renames`].
    new_names: BTreeMap<String, String>,
    targets: BTreeSet<String>,
    /// The old addresses that the source has not had so far.
    unused: BTreeSet<String>,
}

impl Renames {
    pub(crate) fn new(new_names: BTreeMap<String, String>) -> Self {
        Self {
            targets: new_names.values().cloned().collect(),
            unused: new_names.keys().cloned().collect(),
            new_names,
        }
    }

    /// The address under which the data of this user or room is imported. Fails if two owners would
    /// be merged.
    pub(crate) fn owner<'a>(&mut self, owner: &'a str) -> Result<Cow<'a, str>, Error> {
        if self.new_names.is_empty() {
            return Ok(owner.into());
        }
        let key = owner.to_lowercase();
        self.unused.remove(&key);
        if self.targets.contains(&key) && !self.new_names.contains_key(&key) {
            let cause = format!("--rename: the source already contains {key}; choose another name");
            return Err(Error::from(cause).fatal());
        }
        Ok(self.applied(owner))
    }

    /// Fails if an old address was not found, which is probably a typo.
    pub(crate) fn check_used(&self) -> Result<(), Error> {
        self.unused.first().map_or(Ok(()), |old| {
            Err(format!("--rename: the source contains no user or room {old}").into())
        })
    }

    /// A bare or full address after the renaming.
    pub(crate) fn applied<'a>(&self, jid: &'a str) -> Cow<'a, str> {
        let (bare, resource) = jid.split_at(jid.find('/').unwrap_or(jid.len()));
        match self.new_names.get(&bare.to_lowercase()) {
            Some(new) => format!("{new}{resource}").into(),
            None => jid.into(),
        }
    }

    /// Changes all addresses in a record. The text of a message stays as it was written.
    pub(crate) fn apply(&self, data: &mut RecordData) {
        if self.new_names.is_empty() {
            return;
        }
        let address = |jid: &mut String| {
            self.address(jid);
        };
        match data {
            RecordData::User(_) | RecordData::Vcard(_) => {}
            RecordData::Room(room) => {
                self.keys(&mut room.affiliations);
                self.keys(&mut room.nicks);
                if let Some(details) = &mut room.group_details {
                    details.members.iter_mut().for_each(address);
                }
                if let Some(reasons) = &mut room.ban_reasons {
                    self.keys(reasons);
                }
            }
            RecordData::Contacts(all) => all.iter_mut().map(|it| &mut it.jid).for_each(address),
            RecordData::Blocked(all) => all.iter_mut().for_each(address),
            RecordData::Private(text) | RecordData::ArchivePreferences(text) => self.xml(text),
            RecordData::Node(node) => {
                let lists = [&mut node.members, &mut node.outcasts, &mut node.subscribers];
                lists.into_iter().flatten().for_each(address);
                if let Some(roles) = &mut node.roles {
                    let lists = [&mut roles.owners, &mut roles.publishers];
                    lists.into_iter().flatten().for_each(address);
                }
                for item in &mut node.items {
                    if let Some(publisher) = &mut item.publisher {
                        self.address(publisher);
                        continue;
                    }
                    // Bookmarks and read markers have an address as their id.
                    self.address(&mut item.id);
                    self.xml(&mut item.payload);
                }
            }
            RecordData::Waiting(all) | RecordData::Archive(all) => {
                all.iter_mut().for_each(|it| self.xml(&mut it.stanza));
            }
        }
    }

    /// Returns whether the address has changed.
    fn address(&self, jid: &mut String) -> bool {
        let Cow::Owned(new) = self.applied(jid) else {
            return false;
        };
        *jid = new;
        true
    }

    /// An entry of the renamed user replaces one that a former owner of the new name has left.
    fn keys<T>(&self, map: &mut BTreeMap<String, T>) {
        let mut renamed = Vec::new();
        for (mut jid, value) in take(map) {
            if self.address(&mut jid) {
                renamed.push((jid, value));
            } else {
                map.insert(jid, value);
            }
        }
        map.extend(renamed);
    }

    fn xml(&self, text: &mut String) {
        if let Ok(mut root) = Element::parse(text)
            && self.element(&mut root)
        {
            // A stanza may rely on the namespace of its stream.
            if root.namespace.is_empty() {
                root = root.moved_to(CLIENT);
            }
            *text = root.xml();
        }
    }

    fn element(&self, element: &mut Element) -> bool {
        let mut is_changed = false;
        for (name, value) in &mut element.attributes {
            is_changed |= ATTRIBUTES.contains(&name.as_str()) && self.address(value);
        }
        for content in &mut element.content {
            is_changed |= match content {
                Content::Element(child) => self.element(child),
                Content::Text(text) => element.name == "jid" && self.address(text),
            };
        }
        is_changed
    }
}
