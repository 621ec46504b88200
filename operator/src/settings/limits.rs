//! Compares the cluster's limits and budgets with those that the spec names, and checks them
//! against the memory of a member. Pure.
//!
//! What the spec does not name keeps its value. What it stops naming gets back the value that it
//! had before.

use std::collections::BTreeMap;

use xmpp_node_api::admin::{ClusterLimits, LimitChange};
use xmpp_node_api::config::Limits;
use xmpp_node_api::status::SizeStatus;
use xmpp_rules::size::Size;

use crate::api::quantity;
use crate::crd::XmppClusterSpec;

const QUEUE_STANZAS: &str = "session_queue_stanzas";
const QUEUE_BYTES: &str = "session_queue_bytes";
const STATE_BYTES: &str = "state_bytes";
/// Precedes the name of a module.
const BUDGET: &str = "budgets.";

/// Limits and budgets by their keys.
pub type Values = BTreeMap<String, u64>;

/// The values that limits had before the spec named them; `None` is the default.
pub type FormerValues = BTreeMap<String, Option<u64>>;

/// *Pure.* The values that the spec names. As in the members' files, `spec.config` overrides
/// `spec.limits`.
pub fn desired(spec: &XmppClusterSpec) -> Values {
    let asked = spec.limits.clone().unwrap_or_default();
    let limits = [
        (QUEUE_STANZAS, asked.session_queue_stanzas),
        (QUEUE_BYTES, asked.session_queue_bytes),
        (STATE_BYTES, None),
    ];
    let limits = limits.into_iter().filter_map(|(key, own)| {
        let section = spec.config.as_ref().and_then(|it| it.get("limits"));
        let value = section.and_then(|it| it[key].as_i64()).or(own)?;
        Some((key.to_owned(), u64::try_from(value).ok()?))
    });
    let budgets = asked.budgets.iter();
    let budgets = budgets.map(|(module, size)| (format!("{BUDGET}{module}"), bytes(&size.0)));
    limits.chain(budgets).collect()
}

/// *Pure.* The change that gives the cluster the `desired` values, and the `former` ones of all
/// others; `None` if it has them.
pub fn change(
    desired: &Values,
    former: &FormerValues,
    actual: &ClusterLimits,
    size: Size,
) -> Option<LimitChange> {
    let mut all = former.clone();
    all.extend(desired.iter().map(|(key, it)| (key.clone(), Some(*it))));

    let mut change = LimitChange::default();
    for (key, value) in all {
        let present = value_of(&key, actual);
        let is_unknown = present.is_none() && !desired.contains_key(&key);
        // A budget that equals its default by chance would change with `state_bytes`.
        if is_unknown || (value.is_some() && value == present) {
            continue;
        }

        let limit = usize::try_from(value.unwrap_or_else(|| default_of(&key, actual, size))).ok();
        match key.as_str() {
            QUEUE_STANZAS => change.session_queue_stanzas = limit,
            QUEUE_BYTES => change.session_queue_bytes = limit,
            STATE_BYTES => change.state_bytes = limit,
            _ => {
                let module = key.trim_start_matches(BUDGET);
                change.budgets.insert(module.to_owned(), value);
            }
        }
    }
    (change != LimitChange::default()).then_some(change)
}

/// *Pure.* Adds the present values of the limits that the spec names for the first time. A cluster
/// that has the wanted value already may have got it from the spec when it was initialised.
pub fn with_new(
    former: &FormerValues,
    desired: &Values,
    actual: &ClusterLimits,
    size: Size,
) -> FormerValues {
    let mut all = former.clone();
    for (key, value) in desired {
        let own =
            value_of(key, actual).filter(|it| it != value && *it != default_of(key, actual, size));
        all.entry(key.clone()).or_insert(own);
    }
    all
}

/// *Pure.* Whether the spec raises a value that takes memory.
pub fn takes_more_memory(desired: &Values, actual: &ClusterLimits) -> bool {
    in_memory(desired).any(|(key, value)| value_of(key, actual).is_some_and(|it| it < value))
}

/// *Pure.* Why the values do not fit into the memory `limit` of a member, if they do not. A
/// snapshot needs as much again as the state.
pub fn memory_problem(limit: &str, desired: &Values) -> Option<String> {
    let sum = in_memory(desired).fold(0, |sum: u64, (_, value)| sum.saturating_add(value));
    let needed = sum.saturating_mul(2);
    (needed > bytes(limit)).then(|| {
        format!(
            "spec.limits.budgets and spec.config.limits.state_bytes add up to {}Mi, so a member needs {}Mi, \
             but spec.resources.limits.memory is {limit}: raise the memory limit, or lower the budgets",
            sum.div_ceil(1 << 20),
            needed.div_ceil(1 << 20)
        )
    })
}

/// *Pure.* Why `spec.expectedUsers` cannot take effect in a cluster whose size is `actual`: the
/// memory limit or the value is too low. `was_named` tells whether the spec has set that size.
pub fn size_problem(
    spec: &XmppClusterSpec,
    actual: Option<SizeStatus>,
    was_named: bool,
) -> Option<String> {
    let users = spec.expected_users();
    let limit = bytes(&spec.memory_limit(crate::crd::MemoryDefaults::Current));
    let size = Size::new(users);
    if let Some(why) =
        users.and_then(|_| size.validate_memory(limit, "spec.resources.limits.memory"))
    {
        return Some(format!(
            "spec.expectedUsers: {why}: lower spec.expectedUsers, or raise or remove the memory limit"
        ));
    }

    let actual = actual.filter(|_| users.is_some() || was_named)?;
    let why = size.validate_shrinking(Size::new(actual.expected_users), actual.users)?;
    Some(format!(
        "spec.expectedUsers: {why}: set it to at least {}",
        Size::covering(actual.users)
    ))
}

fn in_memory(values: &Values) -> impl Iterator<Item = (&str, u64)> {
    let all = values.iter().map(|(key, value)| (key.as_str(), *value));
    all.filter(|(key, _)| *key == STATE_BYTES || key.starts_with(BUDGET))
}

fn value_of(key: &str, actual: &ClusterLimits) -> Option<u64> {
    match key {
        QUEUE_STANZAS => Some(actual.session_queue_stanzas),
        QUEUE_BYTES => Some(actual.session_queue_bytes),
        STATE_BYTES => Some(actual.state_bytes),
        _ => Some(actual.budgets.get(key.strip_prefix(BUDGET)?)?.limit),
    }
}

fn default_of(key: &str, actual: &ClusterLimits, size: Size) -> u64 {
    let default = Limits::default();
    match key {
        QUEUE_STANZAS => default.session_queue_stanzas as u64,
        QUEUE_BYTES => default.session_queue_bytes as u64,
        STATE_BYTES => size.state_bytes(),
        _ => size.budget(key.trim_start_matches(BUDGET), actual.state_bytes),
    }
}

fn bytes(size: &str) -> u64 {
    // The API server accepts only quantities.
    let thousandths = quantity(size).unwrap_or_default();
    u64::try_from(thousandths / 1000).unwrap_or(u64::MAX)
}
