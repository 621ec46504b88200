//! The domains at which users are. The first one is fixed when the cluster is initialised; further
//! ones come and go by commands.
//!
//! Commands, snapshots and the admin API give a user a *name*: the localpart in the first domain,
//! and the bare JID in any other. A localpart has no `@`, so the data of releases that knew one
//! domain needs no migration.

use serde::{Deserialize, Serialize};
use xmpp_protocol::MAX_DOMAINS;

use super::{ConfigureError, Context, Effects, Router};
use crate::jid::{BareJid, Jid};
use crate::module::Event;

/// The settings of a domain.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Domain {
    /// The domain's ways to log in, its certificate and its relays, sealed. Only nodes read them.
    pub sealed: Vec<u8>,
}

impl Router {
    /// The user that a JID at an XMPP domain names, whether or not it exists.
    pub(crate) fn local_user<'a>(&self, jid: &'a str) -> Option<BareJid<'a>> {
        BareJid::of(jid).filter(|it| self.is_local(it.domain()))
    }

    /// Whether users can be at this domain.
    pub fn is_local(&self, domain: &str) -> bool {
        domain == self.domain || self.domains.contains_key(domain)
    }

    /// The settings of domains. The first domain is among them only if its settings replace those
    /// in the nodes' files.
    pub fn domains(&self) -> &std::collections::BTreeMap<String, Domain> {
        &self.domains
    }

    /// The name of a user: see the module documentation.
    pub fn name_of<'a>(&self, user: BareJid<'a>) -> &'a str {
        if user.domain() == self.domain {
            user.local()
        } else {
            user.as_str()
        }
    }

    /// The JID of the user with this name.
    pub(super) fn jid_named(&self, name: &str) -> Option<Jid> {
        match BareJid::of(name) {
            Some(jid) => (jid.as_str() == name && self.is_local(jid.domain()))
                .then(|| Jid::from_normalized(name).ok())?,
            None => Jid::from_normalized(&format!("{name}@{}", self.domain)).ok(),
        }
    }

    /// Whether users, a bridge or a service have this domain.
    pub fn is_domain_taken(&self, domain: &str) -> bool {
        self.is_local(domain) || self.bridges.contains_key(domain) || self.is_service(domain)
    }

    /// Reads an address that a person has written. The result depends on the version of Unicode, so
    /// `apply` must not use this.
    ///
    /// # Errors
    /// The part that is not valid. Other servers may have more names than this one.
    pub fn parse_jid(&self, text: &str) -> Result<Jid, crate::jid::JidError> {
        Jid::parse_for(text, |domain| self.is_domain_taken(domain))
    }

    /// The domains of users, bridges and services, without those that a wildcard stands for.
    pub(crate) fn taken_domains(&self) -> impl Iterator<Item = &str> {
        let named = self
            .domains
            .keys()
            .chain(self.bridges.keys())
            .chain([&self.domain]);
        named.map(String::as_str).chain(self.services())
    }

    /// The domain that lists a service or a bridge in service discovery: the nearest one above it,
    /// or else the first.
    pub(crate) fn domain_above<'a>(&'a self, name: &'a str) -> &'a str {
        let mut above = name.match_indices('.').map(|(at, _)| &name[at + 1..]);
        above.find(|it| self.is_local(it)).unwrap_or(&self.domain)
    }

    /// Adds or changes a domain; without `settings`, removes it. The first domain only loses its
    /// settings.
    pub(super) fn put_domain(
        &mut self,
        name: &str,
        settings: Option<&Domain>,
        ends_anonymous: bool,
        context: &mut Context,
    ) -> Result<(), ConfigureError> {
        match settings {
            Some(settings) => self.set_domain(name, settings, context)?,
            None => self.check_removal(name)?,
        }
        if ends_anonymous || settings.is_none() && name != self.domain {
            self.effects(context).end_anonymous(name);
        }
        if settings.is_none() {
            self.domains.remove(name);
        }
        self.emit(Event::DomainChanged(name), context);
        Ok(())
    }

    fn set_domain(
        &mut self,
        name: &str,
        settings: &Domain,
        context: &mut Context,
    ) -> Result<(), ConfigureError> {
        if !self.is_local(name) && self.is_domain_taken(name) {
            return Err(ConfigureError::Exists);
        }
        if !self.is_local(name) && self.domains.len() >= MAX_DOMAINS {
            return Err(ConfigureError::Full);
        }
        self.before_taking(name, context);
        self.domains.insert(name.to_owned(), settings.clone());
        Ok(())
    }

    /// Each user with a password must be removed before, by a command of its own: removing
    /// thousands at once would stop the cluster.
    fn check_removal(&self, name: &str) -> Result<(), ConfigureError> {
        if !self.domains.contains_key(name) {
            return Err(ConfigureError::Unknown);
        }
        let is_used =
            name != self.domain && self.users.at(name).any(|(_, user)| !user.is_temporary());
        if is_used {
            Err(ConfigureError::InUse)
        } else {
            Ok(())
        }
    }
}

impl Effects<'_> {
    /// Ends the sessions of the anonymous users at a domain.
    pub(crate) fn end_anonymous(&mut self, domain: &str) {
        let anonymous = self.users.at(domain).filter(|(_, it)| it.is_temporary());
        let sessions = anonymous.flat_map(|(_, user)| user.sessions.values().copied());
        for session in sessions.collect::<Vec<_>>() {
            self.end_client(session);
        }
    }

    /// Removes a domain that has no users but anonymous ones.
    pub(crate) fn remove_domain(&mut self, name: &str) -> Result<(), ConfigureError> {
        self.router.put_domain(name, None, true, self.context)
    }
}
