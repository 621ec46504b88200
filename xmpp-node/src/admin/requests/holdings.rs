//! The request that lists what names have in rooms and publish-subscribe nodes. Any member fulfils
//! it.

use xmpp_core::jid::BareJid;
use xmpp_core::modules::muc::Affiliation;
use xmpp_core::modules::pubsub::{self, NodeId};
use xmpp_core::router::Router;
use xmpp_node_api::admin::{AdminError, Holding, Holdings};

use super::groups::of_field;
use super::state::Reader;
use super::users::user_name;
use crate::auth::domains::address;

pub(super) fn list_holdings(state: &Reader, names: &[String]) -> Result<Holdings, AdminError> {
    let mut all = Holdings::default();
    for name in names {
        let name = user_name(state, name).map_err(|it| of_field("names", it))?;
        let jid = address(&name, state.first_domain());
        let Some(user) = BareJid::of(&jid) else {
            continue;
        };

        let router = state.router();
        let rooms = router.rooms_of_user(user, "", MAX_ENTRIES);
        all.incomplete |= rooms.len() == MAX_ENTRIES;

        let nodes = pubsub::naming(&router, user.as_str());
        let nodes = nodes
            .iter()
            .filter_map(|it| in_node(&router, NodeId::of(it), user));
        let rooms = rooms
            .iter()
            .filter_map(|(room, _)| in_room(&router, *room, user));
        all.holdings
            .extend(nodes.chain(rooms).take(MAX_ENTRIES + 1));

        if all.holdings.len() > MAX_ENTRIES {
            all.holdings.truncate(MAX_ENTRIES);
            all.incomplete = true;
            break;
        }
    }
    Ok(all)
}

fn in_room(router: &Router, name: BareJid<'_>, user: BareJid<'_>) -> Option<Holding> {
    let room = router.room(name.as_str())?;
    let own = room.affiliations.get(user.as_str());
    let own = own.filter(|_| !room.is_group_member(user.as_str()))?;

    let of_service = &router.room_service_at(name.domain())?.owners;
    let owners = room
        .affiliations
        .iter()
        .filter(|(_, it)| **it == Affiliation::Owner);
    let mut owners = of_service.iter().chain(owners.map(|(jid, _)| jid));
    Some(Holding {
        user: user.to_string(),
        address: name.to_string(),
        affiliation: Some(own.as_str().to_owned()),
        last_owner: *own == Affiliation::Owner && owners.all(|it| it == user.as_str()),
        ..Holding::default()
    })
}

fn in_node(router: &Router, id: NodeId<'_>, user: BareJid<'_>) -> Option<Holding> {
    let node = pubsub::node(router, id)?;
    let jid = user.as_str();

    Some(Holding {
        user: jid.to_owned(),
        address: id.service.to_owned(),
        node: Some(id.name.to_owned()),
        affiliation: node.affiliation(jid).map(|it| it.as_str().to_owned()),
        last_owner: node.owners().eq([jid]),
        subscribed: node.subscriptions_of(jid).next().is_some(),
        items: node.items_of(jid).count() as u64,
        item_ids: node
            .items_of(jid)
            .take(MAX_ITEM_IDS)
            .map(str::to_owned)
            .collect(),
    })
}

/// The entries of one answer. The router is locked while they are read.
const MAX_ENTRIES: usize = 10_000;
const MAX_ITEM_IDS: usize = 10;
