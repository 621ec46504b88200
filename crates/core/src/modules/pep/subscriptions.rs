//! Explicit subscriptions (XEP-0060, 6.1, 6.2 and 8.8), and the affiliations member and outcast
//! (8.9).
//!
//! The subscriptions to all nodes of a user take at most [`MAX_SUBSCRIBER_BYTES`], apart from what
//! the user may store. Remote JIDs that are no contacts can fill half of that, and those of one
//! domain have at most [`MAX_SUBSCRIPTIONS_PER_DOMAIN`] subscriptions. Blocked ones lose their
//! subscriptions when another needs the space.

use std::collections::{BTreeMap, BTreeSet};

use super::access::readable;
use super::config::SendLast;
use super::directory::{Directory, Node, bare, entry_size};
use super::notifications::notify_of_subscriber;
use super::publishing::check_growth;
use super::reading::send_last;
use super::{OWNER, PUBSUB, PepError, Request, THIS, change_node, directory, existing};
use crate::error::StanzaCondition;
use crate::jid::{BareJid, Jid};
use crate::modules::{blocking, federation, muc, roster};
use crate::router::{Effects, Level, Party, Priority, Router};
use crate::tag::Child;
use crate::xml::{Element, Xml, element};

/// About 2500 subscriptions.
const MAX_SUBSCRIBER_BYTES: u64 = 256 << 10;
/// Subscriptions of one bare JID and its resources to a node. A further one replaces the oldest,
/// since resources come and go.
const MAX_SUBSCRIPTIONS_PER_JID: usize = 8;
const MAX_SUBSCRIPTIONS_PER_DOMAIN: usize = 128;

pub(super) fn subscribe(
    cx: &mut Effects<'_>,
    request: &Request<'_>,
    name: &str,
    action: &Child<'_>,
) -> Result<Xml, PepError> {
    let owner = request.owner;
    let from = request.from;
    let jid = own_jid(from, action).ok_or(PepError::bad("invalid-jid"))?;
    if cx.is_temporary(request.iq.sender) {
        return Err(PepError::ANONYMOUS);
    }
    let node = readable(cx, owner, name, from.as_str())?;
    let sends_last = node.config.notifies && node.config.send_last != SendLast::Never;
    if !node.subscribers.contains(&jid) {
        let size = entry_size(jid.len());
        if cx.level() >= Level::REMOTE_CONTACT_SHARES && exceeds_remote_share(cx, request) {
            drop_blocked(cx, owner);
        }
        if directory(cx, owner).subscriber_bytes() + size > MAX_SUBSCRIBER_BYTES
            || exceeds_remote_share(cx, request)
        {
            return Err(PepError::full("this account has too many subscribers")
                .with("too-many-subscriptions"));
        }
        // Anybody can subscribe to the open nodes of all, and must leave space for their keys.
        let party = Party::User(owner.to_jid());
        let bytes = size + cx.budget(THIS).limit / 4;
        if cx.claim(THIS, &party, bytes, Priority::Optional).is_err() {
            return Err(PepError::no_space(cx));
        }
        change_node(cx, owner, name, |Node { subscribers, .. }| {
            let mut own =
                (0..subscribers.len()).filter(|at| bare(&subscribers[*at]) == from.bare_str());
            if let (Some(oldest), true) = (own.next(), own.count() + 1 >= MAX_SUBSCRIPTIONS_PER_JID)
            {
                subscribers.remove(oldest);
            }
            subscribers.push(jid.clone());
        });
        index(cx, owner, [from.bare_str()]);
        notify_of_subscriber(cx, owner, name, &jid, true);
    }
    if sends_last {
        let to = if cx.is_local(from.domain()) {
            from.as_str()
        } else {
            &jid
        };
        send_last(cx, request.iq.sender, to, owner, name);
    }
    Ok(element("pubsub")
        .ns(PUBSUB)
        .child(subscription(&jid).attr("node", name).empty()))
}

/// Whether the sender is at another server, and its subscription would take space that contacts and
/// local users need.
fn exceeds_remote_share(router: &Router, request: &Request<'_>) -> bool {
    let owner = request.owner;
    let from = request.from;
    if !router.is_route(request.iq.sender) || roster::is_listed(router, owner, from.bare_str()) {
        return false;
    }
    let all = directory(router, owner);
    let budget = router.budget(THIS);
    let party = federation::party_name(from.domain());
    let subscribers = all.nodes().flat_map(|(_, it)| &it.subscribers);
    let of_domain = subscribers.filter(|it| {
        let domain = bare(it).rsplit('@').next().unwrap_or_default();
        router.is_remote(domain) && federation::party_name(domain) == party
    });
    all.subscriber_bytes() > MAX_SUBSCRIBER_BYTES / 2
        || budget.used > budget.limit / 2
        || of_domain.count() >= MAX_SUBSCRIPTIONS_PER_DOMAIN
}

/// Ends the subscriptions of blocked remote JIDs that are no contacts.
fn drop_blocked(cx: &mut Effects<'_>, owner: BareJid<'_>) {
    let is_blocked = |jid: &&String| {
        let domain = bare(jid).rsplit('@').next().unwrap_or_default();
        cx.is_remote(domain)
            && (federation::is_blocked(cx, domain)
                || blocking::has_blocked(cx, owner.as_str(), jid))
            && !roster::is_listed(cx, owner, bare(jid))
    };
    let of_nodes = directory(cx, owner).nodes().map(|(name, node)| {
        let blocked = node.subscribers.iter().filter(is_blocked).cloned();
        (name.to_owned(), blocked.collect::<BTreeSet<_>>())
    });
    let of_nodes: Vec<_> = of_nodes.filter(|(_, it)| !it.is_empty()).collect();

    for (name, blocked) in of_nodes {
        change_node(cx, owner, &name, |node| {
            node.subscribers.retain(|it| !blocked.contains(it));
        });
    }
}

pub(super) fn unsubscribe(
    cx: &mut Effects<'_>,
    request: &Request<'_>,
    name: &str,
    action: &Child<'_>,
) -> Result<Xml, PepError> {
    let jid = own_jid(request.from, action).ok_or(StanzaCondition::Forbidden)?;
    let node = directory(cx, request.owner).node(name);
    if !node.is_some_and(|it| it.subscribers.contains(&jid)) {
        readable(cx, request.owner, name, request.from.as_str())?;
        return Err(PepError::new(StanzaCondition::UnexpectedRequest).with("not-subscribed"));
    }
    change_node(cx, request.owner, name, |node| {
        node.subscribers.retain(|it| *it != jid)
    });
    index(cx, request.owner, [bare(&jid)]);
    notify_of_subscriber(cx, request.owner, name, &jid, false);
    Ok(Xml::default())
}

/// The JID that a request names, if that is the sender's bare JID or one of its resources.
pub(in crate::modules) fn own_jid(from: &Jid, action: &Child<'_>) -> Option<String> {
    let jid = action.value("jid")?;
    let own = from.bare_str();
    let resource = &jid[bare(&jid).len()..];
    let is_own = bare(&jid).eq_ignore_ascii_case(own)
        && resource.len() != 1
        && resource.len() <= crate::jid::MAX_PART_BYTES;
    is_own.then(|| [own, resource].concat())
}

pub(in crate::modules) fn subscription(jid: &str) -> Element<'static> {
    element("subscription")
        .attr("jid", jid)
        .attr("subscription", "subscribed")
}

fn affiliation(is_member: bool) -> &'static str {
    if is_member { "member" } else { "outcast" }
}

/// The nodes of the owner, or the one with this name.
fn nodes<'a>(
    router: &'a Router,
    owner: BareJid<'_>,
    name: &'a str,
) -> impl Iterator<Item = (&'a str, &'a Node)> + use<'a> {
    let all = directory(router, owner).nodes();
    all.filter(move |(it, _)| !it.is_empty() && (name.is_empty() || *it == name))
}

/// The subscriptions of the sender (XEP-0060, 5.6).
pub(super) fn list_own(router: &Router, request: &Request<'_>, name: &str) -> Xml {
    let all = nodes(router, request.owner, name).flat_map(|(name, node)| {
        let own = node
            .subscribers
            .iter()
            .filter(|it| bare(it) == request.from.bare_str());
        own.map(move |jid| subscription(jid).attr("node", name).empty())
    });
    element("pubsub")
        .ns(PUBSUB)
        .child(element("subscriptions").children(all))
}

/// The affiliations of the sender (XEP-0060, 5.7).
pub(super) fn list_own_affiliations(router: &Router, request: &Request<'_>, name: &str) -> Xml {
    let all = nodes(router, request.owner, name).filter_map(|(name, node)| {
        let own = node
            .affiliations
            .get(request.from.bare_str())
            .copied()
            .map(affiliation);
        let own = own.or_else(|| request.is_of_owner().then_some("owner"))?;
        Some(
            element("affiliation")
                .attr("node", name)
                .attr("affiliation", own)
                .empty(),
        )
    });
    element("pubsub")
        .ns(PUBSUB)
        .child(element("affiliations").children(all))
}

pub(super) fn list(router: &Router, owner: BareJid<'_>, name: &str) -> Result<Xml, PepError> {
    let all = existing(router, owner, name)?
        .subscribers
        .iter()
        .map(|it| subscription(it).empty());
    Ok(element("pubsub")
        .ns(OWNER)
        .child(element("subscriptions").attr("node", name).children(all)))
}

/// The owner ends subscriptions. Nobody can be subscribed by somebody else, or anybody could be
/// sent anything.
pub(super) fn end(
    cx: &mut Effects<'_>,
    owner: BareJid<'_>,
    name: &str,
    action: &Child<'_>,
) -> Result<Xml, PepError> {
    existing(cx, owner, name)?;
    let ends = |it: &Child<'_>| it.value("subscription").as_deref() == Some("none");
    let jids = action
        .children()
        .map(|it| it.value("jid").filter(|_| ends(&it)));
    let jids: BTreeSet<_> = jids.collect::<Option<_>>().ok_or(PepError::unacceptable(
        "an owner can only set the subscription of a JID to none",
    ))?;
    change_node(cx, owner, name, |node| {
        node.subscribers.retain(|it| !jids.contains(it.as_str()))
    });
    index(cx, owner, jids.iter().map(|it| bare(it)));
    Ok(Xml::default())
}

pub(super) fn list_affiliations(
    router: &Router,
    owner: BareJid<'_>,
    name: &str,
) -> Result<Xml, PepError> {
    let others = existing(router, owner, name)?
        .affiliations
        .iter()
        .map(|(jid, it)| (jid.as_str(), affiliation(*it)));
    let all = [(owner.as_str(), "owner")].into_iter().chain(others);
    let all = all.map(|(jid, it)| {
        element("affiliation")
            .attr("jid", jid)
            .attr("affiliation", it)
            .empty()
    });
    Ok(element("pubsub")
        .ns(OWNER)
        .child(element("affiliations").attr("node", name).children(all)))
}

pub(super) fn affiliate(
    cx: &mut Effects<'_>,
    owner: BareJid<'_>,
    name: &str,
    action: &Child<'_>,
) -> Result<Xml, PepError> {
    let old = &existing(cx, owner, name)?.affiliations;
    let mut changes = BTreeMap::new();
    for change in action.children() {
        let jid = change.value("jid").and_then(|it| muc::bare_address(&it));
        let jid = jid.ok_or(PepError::bad("invalid-jid"))?;
        let new = match (
            jid.as_str() == owner.as_str(),
            change.value("affiliation").as_deref(),
        ) {
            (_, None) | (true, Some("owner")) => continue,
            (false, Some("member")) => Some(true),
            (false, Some("outcast")) => Some(false),
            (false, Some("none")) => None,
            _ => {
                return Err(PepError::unacceptable(
                    "the account is the only owner, and others can be member, outcast or none",
                ));
            }
        };
        changes.insert(jid.as_str().to_owned(), new);
    }
    let added = changes
        .iter()
        .filter(|(jid, new)| new.is_some() && !old.contains_key(*jid));
    check_growth(
        cx,
        owner,
        name,
        added.map(|(jid, _)| entry_size(jid.len())).sum(),
    )?;
    change_node(cx, owner, name, |node| {
        for (jid, new) in &changes {
            match new {
                Some(is_member) => node.affiliations.insert(jid.clone(), *is_member),
                None => node.affiliations.remove(jid),
            };
        }
    });
    index(cx, owner, changes.keys().map(String::as_str));
    Ok(Xml::default())
}

/// Notes whether the nodes of an owner name these bare JIDs, after a change.
pub(super) fn index<'a>(
    cx: &mut Effects<'_>,
    owner: BareJid<'_>,
    jids: impl IntoIterator<Item = &'a str>,
) {
    let named: BTreeSet<&str> = directory(cx, owner)
        .nodes()
        .flat_map(|(_, it)| it.named())
        .collect();
    let users = jids.into_iter().filter(|it| cx.local_user(it).is_some());
    let keys: Vec<_> = users
        .map(|it| (format!("{it}/{owner}"), named.contains(it)))
        .collect();
    for (key, is_named) in keys {
        cx.change_state(THIS, |it| match is_named {
            true => it.named.insert(key, ()),
            false => it.named.remove(&key),
        });
    }
}

/// The users at whose nodes a user has a subscription or an affiliation.
pub(super) fn owners_naming(router: &Router, user: &str) -> Vec<String> {
    let prefix = format!("{user}/");
    let keys = router.state(THIS).named.after(prefix.as_str());
    keys.map_while(|(key, ())| key.strip_prefix(&prefix))
        .map(String::from)
        .collect()
}

/// Moves the subscriptions and affiliations of a renamed user, and updates the index of its own
/// nodes.
pub(super) fn rename(cx: &mut Effects<'_>, old: BareJid<'_>, new: BareJid<'_>) {
    let own = directory(cx, new).clone();
    let named = || own.nodes().flat_map(|(_, it)| it.named());
    let both = [old.as_str(), new.as_str()];
    index(cx, old, named());
    let owners = owners_naming(cx, old.as_str());
    for owner in owners.iter().filter_map(|it| BareJid::of(it)).chain([new]) {
        let nodes = directory(cx, owner).nodes();
        let nodes = nodes.filter(|(_, it)| it.named().any(|it| both.contains(&it)));
        for name in nodes.map(|(name, _)| name.to_owned()).collect::<Vec<_>>() {
            change_node(cx, owner, &name, |node| {
                node.rename(old, new);
                node.affiliations.remove(owner.as_str());
            });
        }
        index(cx, owner, both);
    }
    index(cx, new, named());
}

/// Ends what a removed user was to others, and they to the user. The next user of this name must
/// not be a member of anything.
pub(super) fn forget(cx: &mut Effects<'_>, user: BareJid<'_>, removed: &Directory) {
    index(cx, user, removed.nodes().flat_map(|(_, it)| it.named()));
    for owner in owners_naming(cx, user.as_str())
        .iter()
        .filter_map(|it| BareJid::of(it))
    {
        let nodes = directory(cx, owner)
            .nodes()
            .filter(|(_, it)| it.named().any(|it| it == user.as_str()));
        for name in nodes.map(|(name, _)| name.to_owned()).collect::<Vec<_>>() {
            change_node(cx, owner, &name, |node| {
                node.subscribers.retain(|it| bare(it) != user.as_str());
                node.affiliations.remove(user.as_str());
            });
        }
        index(cx, owner, [user.as_str()]);
    }
}

/// Ends what was granted to names of a removed domain that had no account. Its next tenant could
/// create them.
pub(super) fn forget_domain(cx: &mut Effects<'_>, domain: &str) {
    let infix = format!("@{domain}/");
    let keys = cx.state(THIS).named.after("").map(|(key, ())| key);
    let keys: Vec<String> = keys.filter(|it| it.contains(&infix)).cloned().collect();

    for key in keys {
        if let Some(user) = BareJid::of(bare(&key)) {
            forget(cx, user, &Directory::EMPTY);
        }
        // `index` skips a domain that is no longer local.
        cx.change_state(THIS, |it| it.named.remove(&key));
    }
}
