//! Whom to contact about the service (XEP-0157). Administrators set the addresses, and service discovery shows them.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::data_form::{DataForm, Field};
use crate::module::{Entity, Info, Module, Stored};
use crate::router::{ConfigureError, Digest, Effects, Level, Router, checksum};

/// The registered purposes of addresses.
pub const PURPOSES: [&str; 7] = [
    "abuse", "admin", "feedback", "sales", "security", "status", "support",
];

#[derive(Clone, Copy)]
pub(crate) struct ContactAddresses(());

const THIS: ContactAddresses = ContactAddresses(());

/// URIs by their purposes.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Addresses(pub BTreeMap<String, Vec<String>>);

/// The commands of this module.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Replaces the addresses of the purposes that it names. An empty list removes them.
    Set(Addresses),
}

/// The addresses in force.
#[must_use]
pub fn addresses(router: &Router) -> &Addresses {
    router.state(THIS)
}

impl Stored for Addresses {
    /// The admin API bounds the few addresses, so they need no budget.
    fn size(&self) -> u64 {
        0
    }

    fn checksum(&self) -> u64 {
        let lists = self
            .0
            .iter()
            .map(|(purpose, uris)| checksum(&(purpose, &uris.join(" "))));
        lists.fold(0, u64::wrapping_add)
    }
}

impl Module for ContactAddresses {
    const SINCE: Level = Level::CONTACT_ADDRESSES;
    const XEPS: &[(u16, &str)] = &[(157, "Contact Addresses for XMPP Services")];

    type State = Addresses;
    type User = ();
    type Session = ();
    type Command = Command;

    fn command(cx: &mut Effects<'_>, command: Command) -> Result<(), ConfigureError> {
        let Command::Set(Addresses(new)) = command;
        cx.change_state(THIS, |Addresses(all)| {
            all.extend(new);
            all.retain(|_, uris| !uris.is_empty());
        });
        Ok(())
    }

    fn digest_configuration(addresses: &Addresses, digest: &mut Digest) {
        addresses.0.iter().for_each(|it| digest.add(&it));
    }

    fn describe(router: &Router, entity: Entity<'_>, info: &mut Info) {
        let Addresses(all) = router.state(THIS);
        let field = |(purpose, uris)| {
            Field::new(format!("{purpose}-addresses"), "list-multi", "").values(uris)
        };
        if matches!(entity, Entity::Server(_)) && !all.is_empty() {
            let form = DataForm::result("http://jabber.org/network/serverinfo");
            info.forms.push(form.with(all.iter().map(field)));
        }
    }
}
