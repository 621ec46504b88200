//! Reports the posts that incoming hooks have refused, and the hooks without a room.

use xmpp_core::modules::applications::{self, hooks, refusals};
use xmpp_core::router::Router;
use xmpp_node_api::admin::HookRefusal;
use xmpp_node_api::time::Timestamp;

pub(crate) fn last_refusal(router: &Router, application: &str) -> Option<HookRefusal> {
    refusals::last(router, application).map(|it| HookRefusal {
        application: application.to_owned(),
        time: Timestamp::from_unix_ms(it.at),
        cause: it.cause.clone(),
        recovered: it.recovered,
    })
}

pub(super) fn last_refusals(router: &Router) -> Vec<HookRefusal> {
    let all = applications::all(router);
    all.filter_map(|it| last_refusal(router, &it.name))
        .collect()
}

pub(super) fn without_room(router: &Router) -> Vec<String> {
    let all = applications::all(router).filter(|it| hooks::lacks_room(router, it));
    all.map(|it| it.name.clone()).collect()
}
