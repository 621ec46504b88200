//! A new operator takes over running clusters, and their owners go on changing them.

use serde_json::json;

use super::*;
use crate::build::tests::cluster;
use crate::build::{self, Inputs};

/// What the API server has of a cluster whose members run.
struct World {
    set: Object,
    config: Object,
}

fn objects(cluster: &Cluster) -> Result<Vec<Object>> {
    let inputs = Inputs {
        replicas: cluster.spec.replicas,
        ..Inputs::default()
    };
    build::objects(cluster, &inputs)
}

/// As another release of the operator would build them.
fn otherwise(cluster: &Cluster) -> Result<Vec<Object>> {
    let mut objects = objects(cluster)?;
    for object in &mut objects {
        object.edit(|object| {
            if let Some(files) = object["data"].as_object_mut() {
                for text in files.values_mut() {
                    *text = format!("{}# new\n", text.as_str().unwrap_or_default()).into();
                }
            }
        });
    }
    let set = stateful_set(&mut objects).expect("built");
    set.edit(|it| it["spec"]["template"]["spec"]["hostname"] = "new".into());
    Ok(objects)
}

impl World {
    /// Applies a reconciliation's objects, with a default that the API server adds to the template.
    fn new(mut objects: Vec<Object>, cluster: &Cluster) -> Self {
        let set = stateful_set(&mut objects).expect("built");
        set.edit(|it| it["spec"]["template"]["spec"]["schedulerName"] = "default-scheduler".into());
        set.edit(|it| it["spec"]["template"]["metadata"]["creationTimestamp"] = Value::Null);
        let set = set.clone();
        let name = cluster.names.config();
        let config = objects.iter().find(|one| one.name() == name);
        Self {
            set,
            config: config.expect("built").clone(),
        }
    }

    fn started(cluster: &Cluster) -> Self {
        let (objects, update) = build(cluster, None, objects).expect("built");
        assert_eq!(update, None, "nothing runs yet");
        Self::new(objects, cluster)
    }

    /// A cluster that an operator before 0.2.0 has left.
    fn unmarked(cluster: &Cluster) -> Self {
        let mut world = Self::started(cluster);
        world
            .set
            .edit(|it| it["metadata"]["annotations"] = json!({}));
        world
    }

    /// Runs a reconciliation: applies what it builds, and returns the update that waits, and
    /// whether the pods are replaced.
    fn reconcile(
        &mut self,
        cluster: &Cluster,
        seen: bool,
        by: impl Fn(&Cluster) -> Result<Vec<Object>>,
    ) -> (Option<Update>, bool) {
        let running = Running {
            set: &self.set,
            config: Some(&self.config),
            revisions: &Revisions::default(),
            spec_was_seen: seen,
            level: Some(11),
            releases: &Releases::default(),
        };
        let (objects, update) = build(cluster, Some(running), by).expect("built");
        let after = Self::new(objects, cluster);
        let replaced =
            after.set.to_json()["spec"]["template"] != self.set.to_json()["spec"]["template"];
        let read_anew = after.config.to_json()["data"] != self.config.to_json()["data"];
        assert!(replaced || !read_anew, "the files belong to the template");
        *self = after;
        (update, replaced)
    }
}

/// This cluster under an operator that was installed with another image.
fn upgraded(cluster: &Cluster) -> Cluster {
    let mut after = cluster.clone();
    after.settings.image = "xmpp-node:0.10.0".to_owned();
    after
}

#[test]
fn a_route_that_the_owner_adds_takes_effect_at_once_and_one_that_was_there_restarts_nothing() {
    let routed = upgraded(&cluster("browsers"));
    let mut bare = routed.clone();
    let clients = bare.spec.clients.as_mut().expect("served");
    clients.web_socket.as_mut().expect("served").http_route = None;
    let mut world = World::started(&bare);
    assert_eq!(world.reconcile(&routed, false, objects), (None, true));

    // Operator 0.2.0 wrote the same hash with a route and without.
    let mut world = World::started(&cluster("browsers"));
    world
        .set
        .edit(|it| it["metadata"]["annotations"][ASKED] = hash(&pod_fields(&bare.spec)).into());
    let (update, replaced) = world.reconcile(&routed, true, otherwise);
    assert!(update.is_some() && !replaced);
}

#[test]
fn a_new_operator_restarts_nothing_until_the_owner_lets_it() {
    let old = cluster("small");
    for unmarked in [false, true] {
        let mut world = match unmarked {
            true => World::unmarked(&old),
            false => World::started(&old),
        };
        let mut new = upgraded(&old);
        for _ in 0..3 {
            let (update, replaced) = world.reconcile(&new, true, otherwise);
            assert!(!replaced, "unmarked: {unmarked}");
            let update = update.expect("it waits");
            assert!(update.change.contains("xmpp-node:0.10.0"), "{update:?}");
            new.annotations
                .insert(UPDATE.to_owned(), "another".to_owned());
        }
        let (update, _) = world.reconcile(&new, true, otherwise);
        let id = update.expect("it waits").id;
        new.annotations.insert(UPDATE.to_owned(), id);
        assert_eq!(world.reconcile(&new, true, otherwise), (None, true));
        assert_eq!(image(world.set.pod_spec()), "xmpp-node:0.10.0");
        new.annotations.clear();
        assert_eq!(
            world.reconcile(&new, true, otherwise),
            (None, false),
            "it is done"
        );
    }
}

#[test]
fn a_policy_lets_every_update() {
    let old = cluster("small");
    let mut world = World::started(&old);
    let mut new = upgraded(&old);
    new.spec.update_policy = Some(UpdatePolicy::Automatic);
    assert_eq!(world.reconcile(&new, true, otherwise), (None, true));
}

#[test]
fn what_the_owner_changes_takes_effect_at_once_and_brings_no_other_image() {
    let old = cluster("small");
    for unmarked in [false, true] {
        let mut world = match unmarked {
            true => World::unmarked(&old),
            false => World::started(&old),
        };
        let mut new = upgraded(&old);
        new.spec.resources = serde_json::from_value(json!({ "limits": { "memory": "3Gi" } })).ok();
        let (update, replaced) = world.reconcile(&new, false, objects);
        assert!(replaced && update.is_some(), "unmarked: {unmarked}");
        let template = world.set.to_json()["spec"]["template"].clone();
        assert_eq!(image(world.set.pod_spec()), "xmpp-node:0.9.0");
        let limits = &template["spec"]["containers"][0]["resources"]["limits"];
        assert_eq!(limits["memory"], "3Gi");
        let (update, replaced) = world.reconcile(&new, true, objects);
        assert!(!replaced && update.is_some());

        new.spec.image = Some("xmpp-node:mine".to_owned());
        assert_eq!(world.reconcile(&new, false, objects), (None, true));
        assert_eq!(image(world.set.pod_spec()), "xmpp-node:mine");
    }
}

#[test]
fn fields_that_do_not_count_change_no_pod() {
    let before = cluster("full");
    let mut after = before.clone();
    after.spec.replicas = 7;
    after.spec.bridges.clear();
    after.spec.storage = None;
    after.spec.expose = None;
    after.spec.drain_seconds = Some(5);
    after.spec.service_template = None;
    after.spec.update_policy = Some(UpdatePolicy::Automatic);
    after.spec.paused = !after.spec.paused;
    assert_eq!(pod_fields(&before.spec), pod_fields(&after.spec));
    let template = |cluster: &Cluster| {
        let mut objects = objects(cluster).expect("built");
        stateful_set(&mut objects)
            .expect("built")
            .raw_pod_template()
            .clone()
    };
    assert_eq!(template(&before), template(&after));
}

/// The hash of an unchanged spec must not depend on the release, or a new operator would take it
/// for a change by the owner.
#[test]
fn the_hash_of_a_spec_lasts() {
    let hash_of = |which| {
        let mut spec = cluster(which).spec;
        // The hashes are of the time before these fields.
        (spec.pod_template, spec.config, spec.jitsi, spec.web) = (None, None, None, None);
        spec.expected_users = None;
        spec.image = spec
            .image
            .map(|_| "registry.example.test/xmpp-node:0.2.0".to_owned());
        spec.common_metadata = None;
        spec.trusted_ca = None;
        // The example had this limit before it set the expected number of users.
        if let Some(limits) = spec.resources.as_mut().and_then(|it| it.limits.as_mut()) {
            limits.memory = Some("2Gi".to_owned());
        }
        // The example has this port only for its chat.
        if let Some(clients) = &mut spec.clients {
            clients.web_socket = None;
        }
        hash(&pod_fields(&spec))
    };
    assert_eq!(hash_of("small"), "4a82012c76eab2807bb2ed4adeca699d");
    assert_eq!(hash_of("full"), "d9f4bb78e906c9333b3cad706abaa88e");
}

#[test]
fn a_downgrade_needs_consent_whatever_the_policy_says() {
    let mut old = cluster("small");
    old.settings.image = "xmpp-node:0.10.0".to_owned();
    old.spec.update_policy = Some(UpdatePolicy::Automatic);
    let mut world = World::started(&old);
    let mut new = old.clone();
    new.settings.image = "xmpp-node:0.9.9".to_owned();
    let (update, replaced) = world.reconcile(&new, true, objects);
    let update = update.expect("it waits");
    assert!(!replaced && update.needs_consent && update.change.contains("downgrade"));
    assert_eq!(update.waits, WaitsFor::Owner);
    new.annotations.insert(UPDATE.to_owned(), update.id);
    assert_eq!(world.reconcile(&new, true, objects), (None, true));

    let mut world = World::started(&old);
    let mut new = old;
    new.settings.image = "xmpp-node:0.11.0".to_owned();
    assert_eq!(
        world.reconcile(&new, true, objects),
        (None, true),
        "the next one"
    );
}

#[test]
fn there_is_no_way_back_to_a_release_that_lacks_the_level() {
    let old = cluster("small");
    let mut world = World::started(&old);
    let mut new = old.clone();
    new.settings.image = "xmpp-node:0.8.0".to_owned();
    let (update, _) = world.reconcile(&new, true, objects);
    let update = update.expect("it waits");
    assert_eq!(update.waits, WaitsFor::Release);
    new.annotations.insert(UPDATE.to_owned(), update.id);
    assert!(
        !world.reconcile(&new, true, objects).1,
        "consent does not help"
    );

    // The owner names it, and changes something else with it.
    let mut new = old;
    new.spec.image = Some("other/xmpp-node:0.8.0".to_owned());
    new.spec.resources = serde_json::from_value(json!({ "limits": { "memory": "3Gi" } })).ok();
    let (_, replaced) = world.reconcile(&new, false, objects);
    let template = world.set.pod_spec();
    assert!(replaced && image(template) == "xmpp-node:0.9.0");
    let running = Running {
        set: &world.set,
        config: None,
        revisions: &Revisions::default(),
        spec_was_seen: true,
        level: Some(11),
        releases: &Releases::default(),
    };
    let message = running.refuses(&new).expect("it is refused");
    for word in ["spec.image", "0.8.0", "level 11", "xmpp-node:0.9.0"] {
        assert!(message.contains(word), "{message}");
    }
    let at_level = |level| Running { level, ..running }.refuses(&new);
    assert_eq!((at_level(Some(10)), at_level(None)), (None, None));

    new.spec.image = Some("xmpp-node:0.7.0".to_owned());
    let level = Some(9);
    let message = Running { level, ..running }.refuses(&new);
    assert!(
        message
            .expect("it is refused")
            .contains("beyond release 0.8.0")
    );
}

/// An edit of a field that counts also applies an update that waits for approval.
#[test]
fn only_these_fields_count_as_edits_of_the_pods() {
    let schema = json!(schemars::schema_for!(XmppClusterSpec));
    let fields = schema["properties"].as_object().expect("fields").keys();
    let mut fields: Vec<&str> = fields.map(String::as_str).collect();
    fields.retain(|it| !NOT_OF_PODS.contains(it));
    fields.sort_unstable();

    assert_eq!(
        fields.join(" "),
        "clients commonMetadata config domain expectedUsers image imagePullPolicy jitsi limits \
         podTemplate resources tls trustedCA web"
    );
}

#[test]
fn another_spelling_of_a_quantity_restarts_nothing() {
    let with = |cpu: Value, memory: Value| {
        let mut cluster = cluster("small");
        let limits = json!({ "cpu": cpu, "memory": memory, "example.test/card": 1 });
        cluster.spec.resources =
            serde_json::from_value(json!({ "limits": limits })).expect("resources");
        cluster
    };
    let mut world = World::started(&with(json!("500m"), json!("1Gi")));
    assert!(
        world
            .set
            .raw_pod_template()
            .to_string()
            .contains("example.test/card")
    );

    let same = with(json!(0.5), json!(1 << 30));
    assert_eq!(world.reconcile(&same, false, objects), (None, false));
    assert!(!world.reconcile(&same, false, otherwise).1);

    let more = with(json!(1), json!(1 << 30));
    assert_eq!(world.reconcile(&more, false, objects), (None, true));
    assert_eq!(world.reconcile(&more, true, objects), (None, false));
}
