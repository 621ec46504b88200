//! The display name in the vCard and the nickname.

use super::*;
use xmpp_core::jid::{BareJid, Jid};
use xmpp_core::modules::shared_roster::{self, Membership};

fn set_name(world: &mut World, user: &str, name: &str) {
    let user = Jid::parse(&bare(user)).expect("valid");
    let membership = Membership::new(name, ["Sales".to_owned()]).expect("valid");
    let command = shared_roster::Command::Set(user, membership);
    world.harness.propose(1, &command.into());
}

fn card_for(world: &mut World, reader: &str) -> String {
    world.request(reader, "get", ANN, "<vCard xmlns='vcard-temp'/>")
}

#[test]
fn only_those_who_know_a_user_get_the_display_name() {
    let mut world = World::new();
    set_name(&mut world, "ann", "Ann & Co");
    set_name(&mut world, "bob", "");

    for reader in ["ann", "bob"] {
        let card = card_for(&mut world, reader);
        assert!(card.contains("<FN>Ann &amp; Co</FN>"), "{card}");
    }
    assert_eq!(card_for(&mut world, "cat"), "service-unavailable");

    let search = xmpp_core::modules::self_service::Command::Set {
        domain: DOMAIN.to_owned(),
        search: Some(true),
        self_removal: None,
        multi_use_invitations: None,
    };
    world.harness.propose(1, &search.into());
    assert!(card_for(&mut world, "cat").contains("<FN>"));
}

#[test]
fn a_new_display_name_replaces_the_old_one_but_no_chosen_name() {
    for (chosen, shown, nick) in [
        ("Old", "New", Some("New")),
        ("Own", "Own", Some("Own")),
        ("", "New", None),
    ] {
        let mut world = World::new();
        set_name(&mut world, "ann", "Old");
        let card = format!("<vCard xmlns='vcard-temp'><FN>{chosen}</FN><URL>u</URL></vCard>");
        world.request("ann", "set", ANN, &card);
        let publish = format!(
            "<publish node='{0}'><item><nick xmlns='{0}'>{chosen}</nick></item></publish>",
            ns::NICK
        );
        world.pubsub("ann", "set", ANN, &publish);

        set_name(&mut world, "ann", "New");

        let card = card_for(&mut world, "ann");
        assert!(card.contains(&format!("<FN>{shown}</FN>")), "{card}");
        assert!(
            card.contains("<URL>") && card.matches("<FN").count() == 1,
            "{card}"
        );
        let ann = BareJid::of(ANN).expect("valid");
        assert_eq!(
            pep::profile::nickname(&world.harness.router, ann).as_deref(),
            nick
        );
    }
}
