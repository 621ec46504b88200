//! Changes publish-subscribe nodes for an administrator or an application. `apply` decides about
//! rights and limits, as it does for a client.

use xmpp_core::jid::Jid;
use xmpp_core::modules::applications::Application;
use xmpp_core::modules::pubsub::{self, Action, Affiliation, NodeId, Order};
use xmpp_core::modules::sending::{self, Command, Key, Receipt, Verdict};
use xmpp_core::router::Router;
use xmpp_node_api::admin::{AdminError, NewItem, PublishedItem, PubsubNodeChange};

use super::{FIELD_PREFIX, completed, errors, pubsub_domain, stanza};
use crate::admin::requests::rooms::{any_address, normalised};
use crate::admin::requests::sending::errors::{Attempt, invalid, receipt, unknown_outcome};
use crate::admin::requests::sending::{catch_up_with, new_attempt, propose_message, sender_of};
use crate::admin::requests::state::{Reader, Writer};
use crate::connection::StreamContext;

/// Who acts at the service of a domain, in one attempt.
struct Actor<'a> {
    application: Option<&'a Application>,
    domain: Jid,
    /// A user, or the domain for an administrator.
    author: Jid,
    attempt: u64,
}

pub(crate) async fn set_pubsub_node(
    state: &Writer,
    streams: &StreamContext,
    change: &PubsubNodeChange,
) -> Result<(), AdminError> {
    let actor = actor(state, change.domain.as_deref(), None, None)?;
    let action = action_of(&state.router(), actor.domain.as_str(), change)?;
    submit(state, streams, &actor, &change.node, action, None)
        .await
        .map(drop)
}

pub(crate) async fn remove_pubsub_node(
    state: &Writer,
    streams: &StreamContext,
    domain: Option<&str>,
    node: &str,
) -> Result<(), AdminError> {
    let actor = actor(state, domain, None, None)?;
    submit(state, streams, &actor, node, Action::Remove, None)
        .await
        .map(drop)
}

pub(crate) async fn publish_item(
    state: &Writer,
    streams: &StreamContext,
    item: &NewItem,
    application: Option<&Application>,
) -> Result<PublishedItem, AdminError> {
    if let Some(domain) = &item.domain {
        catch_up_with(state, &streams.contact, domain).await;
    }
    let actor = actor(
        state,
        item.domain.as_deref(),
        item.from.as_deref(),
        application,
    )?;

    let id = |attempt| {
        item.id
            .clone()
            .unwrap_or_else(|| sending::origin_id(attempt))
    };
    let action = Action::Publish {
        id: id(actor.attempt),
        payload: stanza::without_declaration(item.xml.expose()).to_owned(),
    };
    let receipt = submit(
        state,
        streams,
        &actor,
        &item.node,
        action,
        key_of(item, &actor),
    )
    .await?;

    // With a key, an earlier attempt may have published the item.
    Ok(PublishedItem {
        id: id(receipt.attempt),
    })
}

pub(crate) async fn retract_item(
    state: &Writer,
    streams: &StreamContext,
    domain: Option<&str>,
    node: &str,
    id: String,
    from: Option<&str>,
    application: Option<&Application>,
) -> Result<(), AdminError> {
    let actor = actor(state, domain, from, application)?;
    submit(state, streams, &actor, node, Action::Retract { id }, None)
        .await
        .map(drop)
}

fn actor<'a>(
    state: &Reader,
    domain: Option<&str>,
    from: Option<&str>,
    application: Option<&'a Application>,
) -> Result<Actor<'a>, AdminError> {
    let domain = pubsub_domain(state, domain).map_err(|error| match application {
        // The advice for administrators suggests other domains.
        Some(_) => error.with_fix("name a domain of users, or omit `domain`"),
        None => error,
    })?;

    let from = from.map(|it| match it.contains('@') {
        true => normalised("from", it),
        false => normalised("from", &format!("{it}@{domain}")),
    });
    let author = match (from.transpose()?, application) {
        (from, Some(application)) => sender_of(application, from)?,
        (from, None) => from.unwrap_or_else(|| domain.clone()),
    };

    Ok(Actor {
        application,
        domain,
        author,
        attempt: new_attempt()?,
    })
}

async fn submit(
    state: &Writer,
    streams: &StreamContext,
    actor: &Actor<'_>,
    node: &str,
    action: Action,
    key: Option<Key>,
) -> Result<Receipt, AdminError> {
    let order = Order {
        service: pubsub::address(actor.domain.as_str()),
        node: node.to_owned(),
        action,
    };

    let began = state.now();
    let verdict = || sending::verdict(&state.router(), actor.attempt, key.as_ref());
    if verdict().is_none() {
        let stanza = stanza::equivalent(&order, &actor.author, streams.limits.framer)?;
        let command = Command::Pubsub {
            token: actor.application.and_then(|it| it.tokens.first().copied()),
            author: actor.author.clone(),
            attempt: actor.attempt,
            key: key.clone(),
            order: order.clone(),
        };
        propose_message(state, streams, &stanza, command).await?;
    }

    let attempt = Attempt {
        caller: actor.application.map_or("", |it| it.name.as_str()),
        from: &actor.author,
        to: &actor.domain,
        began,
    };
    match verdict().ok_or_else(unknown_outcome)? {
        Verdict::Bounced(it) => Err(errors::rejected(&state.router(), &order, &it, attempt)),
        other => receipt(&state.router(), other, attempt),
    }
}

fn action_of(
    router: &Router,
    domain: &str,
    change: &PubsubNodeChange,
) -> Result<Action, AdminError> {
    let id = NodeId {
        service: &pubsub::address(domain),
        name: &change.node,
    };
    let node = pubsub::node(router, id);
    if let Some(fault) = change.validation_error_if_new().filter(|_| node.is_none()) {
        return Err(invalid(&fault.key, &fault.reason));
    }

    // An owner may have named a domain without a dot, which would be taken for a user.
    let whole = |text: &str| match node
        .is_some_and(|it| it.affiliation(text).is_some() || it.is_subscribed(text))
    {
        true => text.to_owned(),
        false => completed(domain, text),
    };

    let mut affiliations = Vec::new();
    for (text, name) in &change.affiliations {
        let jid = match name.as_str() {
            "none" => whole(text),
            _ => completed(domain, text),
        };
        let jid = any_address(router, "affiliations", &jid)?;
        let affiliation = Affiliation::parse(name);
        if affiliation.is_some() {
            errors::require_user(router, "affiliations", &jid)?;
        } else if name != "none" {
            let rule = format!("{name:?} is not owner, publisher, member, outcast or none");
            return Err(invalid("affiliations", rule));
        }
        affiliations.push((jid, affiliation));
    }

    let mut subscriptions = Vec::new();
    for (text, &subscribes) in &change.subscriptions {
        let jid = router.parse_jid(&match subscribes {
            true => completed(domain, text),
            false => whole(text),
        });
        let jid = jid.map_err(|error| invalid("subscriptions", format!("{text:?}: {error}")))?;
        if subscribes {
            errors::require_user(router, "subscriptions", &jid)?;
        }
        subscriptions.push((jid, subscribes));
    }

    // Being a member means nothing else than being on the whitelist.
    let mut settings = change.settings.clone();
    if node.is_none() && change.affiliations.values().any(|it| it == "member") {
        let model = settings.entry("access_model".to_owned());
        model.or_insert_with(|| "whitelist".to_owned());
    }

    let fields = settings.into_iter();
    let fields = fields.map(|(key, value)| (format!("{FIELD_PREFIX}{key}"), value));
    Ok(Action::Set {
        fields: fields.collect(),
        affiliations,
        subscriptions,
    })
}

fn key_of(item: &NewItem, actor: &Actor<'_>) -> Option<Key> {
    let key = item.key.as_deref()?;
    let fields = [
        key,
        actor.domain.as_str(),
        item.node.as_str(),
        item.id.as_deref().unwrap_or_default(),
        item.from.as_deref().unwrap_or_default(),
        item.xml.expose(),
    ];

    Some(Key {
        caller: actor
            .application
            .map(|it| it.name.clone())
            .unwrap_or_default(),
        hash: sending::hash(&[key]),
        request: sending::hash(&fields),
    })
}
