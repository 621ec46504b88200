//! The errors of requests about the publish-subscribe service.

use xmpp_base::runtime::managed;
use xmpp_core::error::{ErrorType, StanzaCondition};
use xmpp_core::jid::Jid;
use xmpp_core::modules::pubsub::{self, Action, NodeId, Order};
use xmpp_core::router::{Bounce, Router};
use xmpp_node_api::admin::{AdminError, ErrorCode};

use crate::admin::requests::sending::errors::{Attempt, limited};

/// Names what has an address of the service.
pub(super) fn taken(router: &Router) -> AdminError {
    let domains = router.domains().keys().map(String::as_str);
    let mut addresses = domains.chain([router.domain()]).map(pubsub::address);
    let address = addresses.find(|it| router.is_domain_taken(it));
    let address = address.unwrap_or_else(|| pubsub::address("<domain>"));

    let holder = if router.bridge(&address).is_some() {
        "bridge"
    } else if router.is_local(&address) {
        "domain"
    } else {
        "room service"
    };
    let text = format!("the publish-subscribe service needs the address of the {holder} {address}");
    AdminError::conflict(text).with_fix(format!(
        "move the {holder} to another address first, or {}",
        managed::either("use `--without pubsub`", "remove spec.chat.pubsub")
    ))
}

pub(super) fn no_node(id: NodeId<'_>) -> AdminError {
    let text = format!("node: {} has no node {:?}", id.service, id.name);
    AdminError::new(ErrorCode::NotFound, text)
        .with_fix("check the name with `xmpp pubsub list`, or create it with `xmpp pubsub add`")
}

/// Rights for a mistyped name would go to whoever gets that name later.
pub(super) fn require_user(router: &Router, field: &str, jid: &Jid) -> Result<(), AdminError> {
    let is_local_user = jid.entity().is_some() && router.is_local(jid.domain());
    if is_local_user && router.user(jid.bare_str()).is_none() {
        let text = format!("{field}: there is no user {}", jid.bare_str());
        return Err(AdminError::new(ErrorCode::UnknownUser, text)
            .with_fix("check the address, or create the user first"));
    }
    Ok(())
}

pub(super) fn rejected(
    router: &Router,
    order: &Order,
    bounce: &Bounce,
    attempt: Attempt<'_>,
) -> AdminError {
    let id = NodeId {
        service: &order.service,
        name: &order.node,
    };
    let condition = bounce.condition();
    let (code, fix) = match (condition, &order.action) {
        _ if !pubsub::settings(router).is_on => return off(),
        (StanzaCondition::ItemNotFound, Action::Retract { .. })
            if pubsub::node(router, id).is_some() =>
        {
            (ErrorCode::NotFound, "check the item's ID")
        }
        (StanzaCondition::ItemNotFound, _) => return no_node(id),
        (StanzaCondition::Forbidden, Action::Publish { .. } | Action::Retract { .. }) => (
            ErrorCode::Forbidden,
            "make the user a publisher with `xmpp pubsub set NODE --publisher USER`",
        ),
        (StanzaCondition::ResourceConstraint, Action::Set { .. }) => {
            let fix =
                "remove unused affiliations, subscribers or nodes, or raise the budget pubsub";
            return refusal(order, bounce, attempt, ErrorCode::Conflict)
                .with_fix(fix)
                .at_limit();
        }
        (StanzaCondition::ResourceConstraint, _) => (ErrorCode::TooManyRequests, "retry later"),
        _ if condition.error_type() == ErrorType::Wait => (ErrorCode::Unavailable, "retry later"),
        (StanzaCondition::BadRequest | StanzaCondition::NotAcceptable, _) => {
            (ErrorCode::Invalid, COMPARE)
        }
        _ => (ErrorCode::Conflict, COMPARE),
    };

    let error = refusal(order, bounce, attempt, code).with_fix(fix);
    match bounce.limit() {
        Some(limit) => limited(error, limit, attempt.began),
        None => error,
    }
}

fn refusal(order: &Order, bounce: &Bounce, attempt: Attempt<'_>, code: ErrorCode) -> AdminError {
    let mut text = format!(
        "node: the request of {} for {:?} was rejected with {}",
        attempt.from,
        order.node,
        bounce.condition()
    );
    if let Some(reason) = &bounce.text {
        text.extend([": ", reason.as_str()]);
    }
    AdminError::new(code, text)
}

fn off() -> AdminError {
    AdminError::conflict("the publish-subscribe service is off").with_fix(switch_on())
}

pub(crate) fn switch_on() -> String {
    managed::either(
        "run `xmpp chat set --with pubsub`",
        "set spec.chat.pubsub of XmppCluster <cluster> to true",
    )
}

const COMPARE: &str = "correct the request; `xmpp pubsub show` has a node's settings and members";
