//! Checks and converts a record of a publish-subscribe service.

use xmpp_core::jid::Jid;
use xmpp_core::modules::pubsub::{self, Affiliation};
use xmpp_core::modules::transfer::{Command, Part, ServiceItem, ServiceNode};
use xmpp_core::modules::{erasure, origins};
use xmpp_core::router;
use xmpp_node_api::admin::transfer as api;
use xmpp_node_api::time::Timestamp;
use xmpp_node_api::wire_text::import as reasons;

use super::{Converter, MAX_COMMAND_BYTES, Omissions, xml};

impl Converter {
    pub(super) fn service_commands(
        &self,
        owner: &Jid,
        mut given: api::PepNode,
        omissions: &mut Omissions<'_>,
    ) -> Result<Vec<Command>, String> {
        let domain = owner.as_str().split_once('.').map_or("", |it| it.1);
        if !pubsub::serves(&self.router, owner.as_str())
            || erasure::is_suspended(&self.router, domain)
        {
            return Err(format!(
                "the cluster has no publish-subscribe service at {owner}"
            ));
        }
        check_name("the name of a node", &given.name)?;

        let items = std::mem::take(&mut given.items);
        let items = omissions.convert(items, |it| self.service_item(owner, it));
        let items = (!items.is_empty()).then(|| Part::ServiceItems(given.name.clone(), items));
        let node = self.service_node(given, omissions);
        let node = node.map(|it| Part::ServiceNode(it.into()));

        let commands = node.into_iter().chain(items).map(|part| {
            let command = Command::Add(owner.clone(), part);
            match router::Command::from(command.clone()).encode().len() <= MAX_COMMAND_BYTES {
                true => Ok(command),
                false => Err("the item exceeds 1 MiB".to_owned()),
            }
        });
        commands.collect()
    }

    /// `None` for a record that has only items.
    fn service_node(
        &self,
        given: api::PepNode,
        omissions: &mut Omissions<'_>,
    ) -> Option<ServiceNode> {
        let roles = given.roles?;
        let mut node = ServiceNode {
            name: given.name,
            config: given.config,
            ..ServiceNode::default()
        };
        for value in node.config.values_mut().flatten() {
            value.retain(xml::allows);
        }

        for (jids, affiliation) in [
            (given.members, Affiliation::Member),
            (roles.publishers, Affiliation::Publisher),
            (roles.owners, Affiliation::Owner),
            (given.outcasts, Affiliation::Outcast),
        ] {
            for jid in jids
                .iter()
                .filter_map(|it| omissions.address(it, "an affiliation"))
            {
                node.affiliations
                    .insert(jid.bare_str().to_owned(), affiliation);
            }
        }
        for jid in &given.subscribers {
            let jid = omissions.address(jid, "a subscription");
            node.subscribers.extend(jid.map(|it| it.to_string()));
        }

        for loss in node.repair(self.level) {
            omissions.note(None, format!("{}{loss}", reasons::ONLY));
        }
        Some(node)
    }

    fn service_item(&self, owner: &Jid, given: api::PepItem) -> Result<ServiceItem, String> {
        check_name("the id of an item", &given.id)?;
        let payload = match given.payload.trim() {
            "" => String::new(),
            text => xml::checked(text)?,
        };

        // The next holder of a name must not be able to replace the items of the former one.
        let is_freed = |it: &Jid| {
            it.entity()
                .is_some_and(|it| origins::is_freed(&self.router, it))
        };
        let publisher = given.publisher.and_then(|it| (self.parse)(&it).ok());
        if let Some(publisher) = &publisher {
            self.check_erasure(publisher, given.time.map_or(0, Timestamp::unix_ms))?;
        }
        let publisher = publisher
            .as_ref()
            .filter(|it| !is_freed(it))
            .unwrap_or(owner);

        Ok(ServiceItem {
            id: given.id,
            publisher: publisher.bare_str().to_owned(),
            time: given.time.unwrap_or(self.now).unix_ms(),
            payload,
        })
    }
}

fn check_name(what: &str, name: &str) -> Result<(), String> {
    match name.len() {
        1..=1023 => xml::text(name),
        _ => Err(format!("{what} must have 1 to 1023 bytes")),
    }
}
