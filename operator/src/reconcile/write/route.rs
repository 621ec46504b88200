//! Reads what controllers say of the Ingress for browsers, or of the route and its TLS policy, for
//! the condition `RouteReady`. Pure.

use serde_json::Value;

use crate::api::Object;
use crate::model::Verdict;

/// Type of the condition.
pub(in crate::reconcile) const KIND: &str = "RouteReady";

/// The condition, from the objects as they were found.
pub(in crate::reconcile) fn condition(route: Option<&Object>, policy: Option<&Object>) -> Verdict {
    let verdict = |holds, reason: &str, message: String| Verdict {
        kind: KIND,
        holds,
        reason: reason.to_owned(),
        message,
    };

    let of_route = route.and_then(|it| refusal(it, "parents", "parentRef"));
    let of_policy = || policy.and_then(|it| refusal(it, "ancestors", "ancestorRef"));
    if let Some((reason, message)) = of_route.or_else(of_policy) {
        return verdict(Some(false), reason, message);
    }

    let Some(route) = route else {
        return verdict(None, "Pending", "there is no HTTPRoute yet".to_owned());
    };
    let has_accepted = |gateway: &Value| {
        let answers = list(&route.dynamic().data["status"]["parents"]);
        let answers = answers.filter(|it| is_same(&it["parentRef"], gateway, route));
        let mut conditions = answers.flat_map(|answer| current(answer, route));
        conditions.any(|it| it["type"] == "Accepted" && it["status"] == "True")
    };
    match list(&route.dynamic().data["spec"]["parentRefs"]).find(|it| !has_accepted(it)) {
        Some(silent) => {
            let message = format!(
                "Gateway {} has not accepted HTTPRoute {} yet: check that the Gateway exists and that its \
                 controller is running",
                text(&silent["name"]),
                route.name()
            );
            verdict(None, "Pending", message)
        }
        None => verdict(
            Some(true),
            "Accepted",
            "every Gateway has accepted the route".to_owned(),
        ),
    }
}

/// The condition for an Ingress as it was found, and for the Secret with its certificate.
pub(super) fn of_ingress(ingress: Option<&Object>, secret: &str, has_secret: bool) -> Verdict {
    let balancer = ingress.and_then(|it| it.ingress_status()?.load_balancer.as_ref());
    let addresses = balancer.and_then(|it| it.ingress.as_ref());
    let has_address = addresses.is_some_and(|it| !it.is_empty());

    let (holds, reason, message) = match (has_secret, has_address) {
        (false, _) => (
            Some(false),
            "SecretMissing",
            format!(
                "spec.clients.webSocket.ingress.tlsSecretName: Secret {secret} does not exist: create it with \
                 `kubectl create secret tls`, or wait until cert-manager has issued it"
            ),
        ),
        (true, false) => (
            None,
            "Pending",
            "the Ingress has no address yet: check that an ingress controller is running, and that \
             spec.clients.webSocket.ingress.className names its class"
                .to_owned(),
        ),
        (true, true) => (
            Some(true),
            "Accepted",
            "the Ingress has an address and a certificate".to_owned(),
        ),
    };

    Verdict {
        kind: KIND,
        holds,
        reason: reason.to_owned(),
        message,
    }
}

/// Reason and message of the first Gateway that refuses an object. Its status lists `answers`, each
/// with a `reference` to a Gateway.
fn refusal<'a>(object: &'a Object, answers: &str, reference: &str) -> Option<(&'a str, String)> {
    list(&object.dynamic().data["status"][answers]).find_map(|answer| {
        let decides = |it: &&Value| it["type"] == "Accepted" || it["type"] == "ResolvedRefs";
        let refused = current(answer, object)
            .filter(decides)
            .find(|it| it["status"] == "False")?;
        let message = format!(
            "spec.clients.webSocket.httpRoute: Gateway {} rejected {} {}: {}",
            text(&answer[reference]["name"]),
            object.kind(),
            object.name(),
            text(&refused["message"])
        );
        Some((text(&refused["reason"]), message))
    })
}

/// The conditions of an answer that are about the object as it is now.
fn current<'a>(answer: &'a Value, object: &Object) -> impl Iterator<Item = &'a Value> {
    let generation = object.meta().generation;
    list(&answer["conditions"]).filter(move |it| {
        it["observedGeneration"]
            .as_i64()
            .is_none_or(|seen| Some(seen) >= generation)
    })
}

/// Whether two references name the same Gateway and listener. Some controllers fill in the
/// namespace.
fn is_same(one: &Value, other: &Value, route: &Object) -> bool {
    let own = &Value::from(route.namespace());
    let key = |it: &Value| {
        [
            &it["name"],
            it.get("namespace").unwrap_or(own),
            &it["sectionName"],
        ]
        .map(Value::clone)
    };
    key(one) == key(other)
}

fn list(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn an_ingress_needs_its_secret_and_an_address() {
        let with = |addresses| json!({ "status": { "loadBalancer": { "ingress": addresses } } });
        let (served, unserved) = (with(json!([{ "ip": "192.0.2.1" }])), with(json!([])));
        for (ingress, has_secret, holds, reason) in [
            (Some(&served), true, Some(true), "Accepted"),
            (Some(&served), false, Some(false), "SecretMissing"),
            (Some(&unserved), true, None, "Pending"),
            (None, true, None, "Pending"),
        ] {
            let ingress = ingress.map(|it| Object::of_kind("Ingress", it.clone()));
            let told = of_ingress(ingress.as_ref(), "chat-tls", has_secret);
            assert_eq!((told.holds, &*told.reason), (holds, reason), "{ingress:?}");
        }
    }

    #[test]
    fn the_condition_follows_what_gateways_say_of_the_present_generation() {
        let said = |kind: &str, status: &str, seen: i64| json!([{ "type": kind, "status": status, "reason": "Why", "message": "because", "observedGeneration": seen }]);
        let route = |conditions: Value| {
            json!({
                "kind": "HTTPRoute",
                "metadata": { "name": "r", "namespace": "calls", "generation": 2 },
                "spec": { "parentRefs": [{ "name": "public" }] },
                "status": { "parents": [{ "parentRef": { "name": "public", "namespace": "calls" }, "conditions": conditions }] },
            })
        };
        let policy = |conditions: Value| json!({ "status": { "ancestors": [{ "conditions": conditions }] } });
        for (of_route, of_policy, holds, reason) in [
            (
                said("Accepted", "True", 2),
                Value::Null,
                Some(true),
                "Accepted",
            ),
            (Value::Null, Value::Null, None, "Pending"),
            (said("Accepted", "True", 1), Value::Null, None, "Pending"),
            (said("Accepted", "False", 1), Value::Null, None, "Pending"),
            (
                said("Accepted", "False", 2),
                Value::Null,
                Some(false),
                "Why",
            ),
            (
                said("ResolvedRefs", "False", 2),
                Value::Null,
                Some(false),
                "Why",
            ),
            (
                said("Accepted", "True", 2),
                said("Accepted", "False", 1),
                Some(false),
                "Why",
            ),
        ] {
            let (route, policy) = (route(of_route), policy(of_policy));
            let found = [&route, &policy].map(|it| Object::from_json(it.clone()));
            let told = condition(Some(&found[0]), Some(&found[1]));
            assert_eq!(
                (told.holds, &*told.reason),
                (holds, reason),
                "{route} {policy}"
            );
        }
    }
}
