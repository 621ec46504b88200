//! Whom to contact about the service (XEP-0157). Administrators set the addresses, and service
//! discovery shows them.
//!
//! An `xmpp:` address follows a renamed user, and ends with its user or domain. Otherwise, reports
//! would go to the next holder of the name.

use std::collections::BTreeMap;

use percent_encoding::percent_decode_str;
use serde::{Deserialize, Serialize};

use crate::data_form::{DataForm, Field};
use crate::jid::{BareJid, Jid, percent_encoded};
use crate::module::{Entity, Event, Fact, Info, Module, Stored};
use crate::router::{ConfigureError, Digest, Effects, Level, Router, checksum, levels};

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

levels!(Command { Set => Level::CONTACT_ADDRESSES });

/// The addresses in force.
pub fn addresses(router: &Router) -> &Addresses {
    router.state(THIS)
}

impl Addresses {
    /// The purposes for which a user is a contact.
    pub fn purposes_of(&self, user: BareJid<'_>) -> impl Iterator<Item = &str> {
        let names_user =
            move |uri: &String| jid_in(uri).is_some_and(|it| it.bare_str() == user.as_str());
        self.0
            .iter()
            .filter(move |(_, uris)| uris.iter().any(names_user))
            .map(|(purpose, _)| purpose.as_str())
    }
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

    #[inline]
    fn holds(router: &Router, fact: Fact<'_>) -> bool {
        matches!(fact, Fact::Privileged(user) if addresses(router).purposes_of(user).next().is_some())
    }

    fn on(cx: &mut Effects<'_>, event: Event<'_>) {
        if let Event::DomainChanged(domain) = event
            && !cx.is_local(domain)
        {
            remove(cx, |_, jid| jid.domain() == domain);
        }
    }

    fn user_removed(cx: &mut Effects<'_>, user: BareJid<'_>, (): ()) {
        remove(cx, |_, jid| jid.bare_str() == user.as_str());
    }

    fn user_renamed(cx: &mut Effects<'_>, old: BareJid<'_>, new: BareJid<'_>) {
        if cx.level() < Level::NAMES_IN_SETTINGS {
            return;
        }

        let local = percent_encoded(new.local());
        let domain = new.domain();
        cx.change_state(THIS, |Addresses(all)| {
            for uri in all.values_mut().flatten() {
                if jid_in(uri).is_some_and(|it| it.bare_str() == old.as_str()) {
                    let rest = uri.find(ADDRESS_END).map_or("", |at| &uri[at..]);
                    *uri = format!("xmpp:{local}@{domain}{rest}");
                }
            }
        });
    }

    fn level_raised(cx: &mut Effects<'_>) {
        if cx.level() == Level::NAMES_IN_SETTINGS {
            remove(cx, |router, jid| {
                jid.entity()
                    .is_some_and(|it| router.holds(Fact::Vacated(it)))
            });
        }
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

fn remove(cx: &mut Effects<'_>, is_gone: impl Fn(&Router, &Jid) -> bool) {
    if cx.level() < Level::NAMES_IN_SETTINGS {
        return;
    }

    let router: &Router = cx;
    let mut kept = addresses(router).clone();
    kept.0.retain(|_, uris| {
        uris.retain(|uri| jid_in(uri).is_none_or(|it| !is_gone(router, &it)));
        !uris.is_empty()
    });
    cx.change_state(THIS, |it| *it = kept);
}

/// The bare JID in an `xmpp:` URI (RFC 5122).
fn jid_in(uri: &str) -> Option<Jid> {
    let (_, rest) = uri
        .split_once(':')
        .filter(|(scheme, _)| scheme.eq_ignore_ascii_case("xmpp"))?;
    let address = percent_decode_str(rest.split(ADDRESS_END).next()?);
    Jid::parse(&address.decode_utf8().ok()?).ok()
}

/// The characters that follow the bare JID in a URI.
const ADDRESS_END: [char; 3] = ['/', '?', '#'];
