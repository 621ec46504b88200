//! An API server as far as reconciliations need one: the objects of one namespace in memory, and a
//! list of everything that was written.
//!
//! The resources of other namespaces have that as a prefix, as in `team/secrets`.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::extract::State;
use axum::http::{Method, StatusCode, Uri};
use axum::response::{IntoResponse as _, Response};
use axum::{Json, Router};
use kube::Client;
use parking_lot::{Mutex, MutexGuard};
use serde_json::{Value, json};

/// Kinds of programs that this cluster does not have.
const NOT_INSTALLED: [&str; 4] = [
    "backendtlspolicies",
    "certificates",
    "dnsendpoints",
    "httproutes",
];

/// The server. Clones share its content.
#[derive(Clone, Default)]
pub(super) struct Server(Arc<Mutex<Content>>);

#[derive(Default)]
struct Content {
    /// Objects by resource and name, such as `secrets` and `xmpp-public-ca`.
    objects: BTreeMap<(String, String), Value>,
    written: Vec<String>,
    /// Number of changes, for resource versions.
    changes: u64,
    /// A resource of which nothing is accepted.
    refused: Option<&'static str>,
    /// A resource for which every request fails, and the status code.
    hidden: Option<(&'static str, u16)>,
    /// Changes each StatefulSet before it is stored, as an admission webhook does.
    webhook: Option<fn(&mut Value)>,
    /// The kinds of [`NOT_INSTALLED`] are there too.
    has_all_kinds: bool,
    /// The last server-side apply of each object.
    applied: BTreeMap<(String, String), Value>,
}

impl Server {
    pub(super) fn client(&self) -> Client {
        let router = Router::new().fallback(answer).with_state(self.clone());
        Client::new(router, "calls")
    }

    pub(super) fn get(&self, resource: &str, name: &str) -> Value {
        let key = (resource.to_owned(), name.to_owned());
        let found = self.content().objects.get(&key).cloned();
        found.unwrap_or_default()
    }

    pub(super) fn put(&self, resource: &str, name: &str, mut object: Value) {
        object["metadata"]["name"] = name.into();
        object["metadata"]["uid"] = format!("uid-of-{name}").into();
        let key = (resource.to_owned(), name.to_owned());
        self.content().objects.insert(key, object);
    }

    /// Removes an object, as a user or the garbage collector does.
    pub(super) fn remove(&self, resource: &str, name: &str) {
        let key = (resource.to_owned(), name.to_owned());
        self.content().objects.remove(&key);
    }

    /// From now on refuses to write objects of this resource.
    pub(super) fn refuse(&self, resource: &'static str) {
        self.content().refused = Some(resource);
    }

    /// From now on answers all requests for this resource with this status code.
    pub(super) fn hide(&self, resource: &'static str, code: u16) {
        self.content().hidden = Some((resource, code));
    }

    /// Gives each claim the volume that it requests, as a provisioner does.
    pub(super) fn bind_claims(&self) {
        for ((resource, _), claim) in &mut self.content().objects {
            if resource == "persistentvolumeclaims" {
                let capacity = claim["spec"]["resources"]["requests"].clone();
                claim["status"] = json!({ "phase": "Bound", "capacity": capacity });
            }
        }
    }

    /// From now on changes each StatefulSet that is written.
    pub(super) fn install(&self, webhook: fn(&mut Value)) {
        self.content().webhook = Some(webhook);
    }

    /// From now on knows the kinds of other programs.
    pub(super) fn install_all_kinds(&self) {
        self.content().has_all_kinds = true;
    }

    /// All objects, by resource and name with a blank between them.
    pub(super) fn all(&self) -> BTreeMap<String, Value> {
        let all = self.content().objects.clone().into_iter();
        all.map(|((resource, name), it)| (format!("{resource} {name}"), it))
            .collect()
    }

    /// Replaces all objects by those of another server.
    pub(super) fn copy_from(&self, other: &Self) {
        let (mut this, other) = (self.content(), other.content());
        (this.objects, this.applied) = (other.objects.clone(), other.applied.clone());
    }

    /// Adds a line to the list of what was written.
    pub(super) fn note(&self, line: String) {
        self.content().written.push(line);
    }

    /// Takes the list of what was written since the last call.
    pub(super) fn written(&self) -> Vec<String> {
        std::mem::take(&mut self.content().written)
    }

    /// Creates and runs a pod, as the StatefulSet's controller and the kubelet do.
    pub(super) fn run_pod(&self, set: &str, pod: &str, ip: &str) {
        let mut found = self.get("statefulsets", set);
        found["status"] = json!({
            "observedGeneration": found["metadata"]["generation"],
            "updateRevision": "r1",
        });
        let mut created = found["spec"]["template"].clone();
        created["metadata"]["labels"]["controller-revision-hash"] = "r1".into();
        created["status"] = json!({ "podIP": ip, "containerStatuses": [{
            "name": "xmpp-node", "image": "", "imageID": "", "ready": true, "restartCount": 0,
            "state": { "running": {} },
        }] });
        self.put("statefulsets", set, found);
        self.put("pods", pod, created);
    }

    fn content(&self) -> MutexGuard<'_, Content> {
        self.0.lock()
    }
}

async fn answer(State(server): State<Server>, method: Method, uri: Uri, body: String) -> Response {
    let path = uri.path().split_once("/namespaces/");
    let (_, path) = path.expect("an object of a namespace");
    let (prefix, path) = match path.split_once('/') {
        Some(("calls", path)) => (String::new(), path.to_owned()),
        Some((other, path)) => (format!("{other}/"), path.to_owned()),
        None => (String::new(), format!("namespaces/{path}")),
    };
    let mut path = path.splitn(3, '/');
    let resource = prefix + path.next().unwrap_or_default();
    let resource = resource.as_str();
    let (name, part) = (path.next(), path.next());
    let body: Value = serde_json::from_str(&body).unwrap_or_default();
    let mut content = server.content();
    if let Some((_, code)) = content.hidden.filter(|it| it.0 == resource) {
        return failure(StatusCode::from_u16(code).expect("a code"), "", "hidden");
    }
    if resource == "events" && method != Method::GET {
        let reason = body["reason"].as_str().unwrap_or_default();
        content.written.push(format!("event {reason}"));
        return (StatusCode::CREATED, Json(body)).into_response();
    }
    let Some(name) = name.or_else(|| body["metadata"]["name"].as_str()) else {
        // Every selector of the operator means the cluster's own objects but those of the proxy,
        // and no others have labels here.
        let of_resource = content.objects.iter().filter(|((of, _), _)| of == resource);
        let own = of_resource.filter(|(_, one)| one["metadata"]["labels"].is_object());
        let own = own
            .filter(|(_, one)| one["metadata"]["labels"]["app.kubernetes.io/component"] != "proxy");
        let items: Vec<&Value> = own.map(|(_, one)| one).collect();
        return Json(json!({ "metadata": {}, "items": items })).into_response();
    };
    if NOT_INSTALLED.contains(&resource) && !content.has_all_kinds {
        // This is all that an API server says about a group that it does not know.
        return (StatusCode::NOT_FOUND, "404 page not found\n").into_response();
    }
    let key = (resource.to_owned(), name.to_owned());
    let verb = match method {
        Method::GET => {
            return match content.objects.get(&key) {
                Some(found) => Json(found).into_response(),
                None => missing(),
            };
        }
        Method::POST => "create",
        Method::PATCH => "patch",
        Method::DELETE => "delete",
        other => panic!("no pass of these tests needs {other}"),
    };
    let subresource = part.map(|part| format!("/{part}")).unwrap_or_default();
    let line = format!("{verb} {resource}{subresource} {name}");
    let is_dry_run = uri.query().is_some_and(|it| it.contains("dryRun=All"));
    if !is_dry_run {
        content.written.push(line);
    }
    if content.refused == Some(resource) {
        return failure(StatusCode::FORBIDDEN, "Forbidden", "denied by a policy");
    }
    if verb == "create" && content.objects.contains_key(&key) {
        return failure(StatusCode::CONFLICT, "AlreadyExists", "it exists");
    }
    if is_dry_run {
        return Json(body).into_response();
    }
    if verb == "delete" {
        let gone = content.objects.remove(&key);
        return gone.map_or_else(missing, |gone| Json(gone).into_response());
    }
    let before = content.objects.get(&key).cloned().unwrap_or_default();
    let mut object = before.clone();
    let is_apply = verb == "patch"
        && part.is_none()
        && uri.query().is_some_and(|it| it.contains("force=true"));
    if is_apply && let Some(last) = content.applied.insert(key.clone(), body.clone()) {
        prune(&mut object, &last, &body);
    }
    match part {
        Some(part) => object[part] = body[part].clone(),
        None => merge(&mut object, &body),
    }
    if let (Some(webhook), "statefulsets") = (content.webhook, resource) {
        webhook(&mut object);
    }
    if let Err(message) = allocate_node_ports(&content, &before, &mut object) {
        return failure(StatusCode::UNPROCESSABLE_ENTITY, "Invalid", &message);
    }
    object["metadata"]["uid"] = format!("uid-of-{name}").into();
    object["metadata"]["generation"] = 1.into();
    if object != before {
        content.changes += 1;
        object["metadata"]["resourceVersion"] = content.changes.to_string().into();
    }
    content.objects.insert(key, object.clone());
    Json(object).into_response()
}

/// Gives each port of an external Service the number that it asks for or has, or else a new one.
fn allocate_node_ports(
    content: &Content,
    before: &Value,
    object: &mut Value,
) -> Result<(), String> {
    if !matches!(
        object["spec"]["type"].as_str(),
        Some("NodePort" | "LoadBalancer")
    ) {
        return Ok(());
    }

    let ports = |it: &Value| it["spec"]["ports"].as_array().cloned().unwrap_or_default();
    let others = content.objects.values().filter(|it| *it != before);
    let taken: Vec<Value> = others.flat_map(ports).collect();
    let desired = object["spec"]["ports"].as_array_mut().expect("ports");
    for (port, new) in desired.iter_mut().zip(31_000 + 6 * content.changes..) {
        let number = port["nodePort"].clone();
        if number.is_null() {
            let kept = ports(before)
                .into_iter()
                .find(|it| it["name"] == port["name"]);
            port["nodePort"] = kept.map_or_else(|| new.into(), |it| it["nodePort"].clone());
        } else if taken.iter().any(|it| it["nodePort"] == number) {
            return Err(format!(
                "spec.ports[0].nodePort: Invalid value: {number}: provided port is already allocated"
            ));
        }
    }
    Ok(())
}

fn missing() -> Response {
    failure(StatusCode::NOT_FOUND, "NotFound", "not found")
}

fn failure(code: StatusCode, reason: &str, message: &str) -> Response {
    let status = json!({
        "status": "Failure", "code": code.as_u16(), "reason": reason, "message": message,
    });
    (code, Json(status)).into_response()
}

/// Removes the fields that the `last` apply had and the `next` one lacks.
fn prune(object: &mut Value, last: &Value, next: &Value) {
    let (Some(fields), Some(last)) = (object.as_object_mut(), last.as_object()) else {
        return;
    };
    for (key, value) in last {
        match (fields.get_mut(key), next.get(key)) {
            (Some(field), Some(next)) => prune(field, value, next),
            _ => drop(fields.remove(key)),
        }
    }
}

/// Fields that are missing from the patch stay, like those of other field managers.
fn merge(object: &mut Value, patch: &Value) {
    match (&mut *object, patch) {
        (Value::Object(fields), Value::Object(patch)) => {
            for (key, value) in patch {
                merge(fields.entry(key).or_insert(Value::Null), value);
            }
            fields.retain(|_, value| !value.is_null());
        }
        _ => *object = patch.clone(),
    }
}
