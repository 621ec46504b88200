//! Edits of everything that a member reads at its start, with real objects. Whatever becomes of an
//! update, each pod has the files that belong to its template.

use std::collections::BTreeMap;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use proptest::prelude::*;
use serde_json::Value;
use xmpp_net::issue::Authority;

use super::domains::{requests, set_fields, started};
use super::member::Member;
use super::*;
use crate::api::hash;

const MISTYPED: &str = "xmpp-node:mistyped";

/// What a manifest says about the pods. Each number chooses one of three values.
#[derive(Clone, Copy, Debug, Default)]
struct Manifest {
    connections: usize,
    token: usize,
    ca: usize,
    is_mistyped: bool,
}

/// The key in the Secret `tokens`, which is also its content, and the algorithm.
const TOKENS: [(&str, &str); 3] = [("shared", "HS256"), ("public", "RS256"), ("other", "RS256")];

impl Manifest {
    fn fields(self) -> Value {
        let (key, algorithm) = TOKENS[self.token];
        let token = json!({ "keyRef": { "name": "tokens", "key": key }, "algorithm": algorithm });
        let tag = json!(format!("{} {} {}", self.connections, self.token, self.ca));
        json!({
            "image": self.is_mistyped.then_some(MISTYPED),
            "limits": { "connections": 5000 + self.connections },
            "trustedCA": { "configMapRef": { "name": format!("ca-{}", self.ca) } },
            "clients": { "enabled": true, "anonymous": { "enabled": true }, "token": token },
            "podTemplate": { "metadata": { "annotations": { "manifest": tag } } },
        })
    }
}

/// One member, with a StatefulSet's controller and a kubelet.
struct Cluster {
    world: World,
    _member: Member,
    ip: &'static str,
    cas: Vec<String>,
}

impl Cluster {
    async fn new(ip: &'static str) -> Self {
        let mut world = World::new();
        let keys = TOKENS.map(|(key, _)| (key, STANDARD.encode(key)));
        let tokens = json!({ "data": BTreeMap::from(keys) });
        world.server.put("secrets", "tokens", tokens);
        let cas = Vec::from_iter((0..3).map(|number| {
            let name = format!("ca-{number}");
            let ca = Authority::create(&name, Timestamp::now(), 30).expect("a CA");
            let map = json!({ "data": { "ca.crt": ca.certificate } });
            world.server.put("configmaps", &name, map);
            ca.certificate.trim().to_owned()
        }));

        set_fields(&mut world, &Manifest::default().fields());
        for _ in 0..2 {
            world.reconcile().await;
        }
        let mut cluster = Self {
            _member: member::start(&world.server, ip).await,
            world,
            ip,
            cas,
        };
        cluster.run(8).await;
        cluster
    }

    /// Reconciles, and checks the pod after each time.
    async fn run(&mut self, times: usize) {
        for _ in 0..times {
            self.run_controllers();
            self.check_files();
            self.world.reconcile().await;
            self.check_files();
        }
    }

    fn run_controllers(&self) {
        let server = &self.world.server;
        if server.get("pods", "xmpp-0").is_null() {
            server.run_pod("xmpp", "xmpp-0", self.ip);
            let mut pod = server.get("pods", "xmpp-0");
            let template = server.get("statefulsets", "xmpp")["spec"]["template"].take();
            pod["metadata"]["labels"]["controller-revision-hash"] = hash(&template).into();
            if node_container(&template)["image"] == MISTYPED {
                let state = json!({ "waiting": { "reason": "ImagePullBackOff" } });
                pod["status"]["containerStatuses"][0]["state"] = state;
            } else {
                pod["status"]["conditions"] = json!([{ "type": "Ready", "status": "True" }]);
            }
            server.put("pods", "xmpp-0", pod);
        }

        let mut set = server.get("statefulsets", "xmpp");
        set["status"]["updateRevision"] = hash(&set["spec"]["template"]).into();
        server.put("statefulsets", "xmpp", set);
    }

    /// Checks the pod that exists, and the one that the StatefulSet would create.
    fn check_files(&self) {
        let server = &self.world.server;
        let next = server.get("statefulsets", "xmpp")["spec"]["template"].take();
        for pod in [server.get("pods", "xmpp-0"), next] {
            let Some(tag) = pod["metadata"]["annotations"]["manifest"].as_str() else {
                continue;
            };
            let numbers = Vec::from_iter(tag.split(' ').flat_map(str::parse::<usize>));
            let (key, algorithm) = TOKENS[numbers[1]];

            let file = self.file(&pod, "config", "xmpp-0.toml");
            let config: toml::Table = file.parse().expect("TOML");
            let found = json!([
                config["limits"]["connections"],
                config["clients"]["token"]["algorithm"],
                self.file(&pod, "client-keys", "token.key"),
                self.file(&pod, "config", "trusted-ca.crt").trim(),
            ]);
            let ca = &self.cas[numbers[2]];
            assert_eq!(
                found,
                json!([5000 + numbers[0], algorithm, key, ca]),
                "{tag}"
            );
        }
    }

    /// A file as the kubelet would mount it now.
    fn file(&self, pod: &Value, volume: &str, name: &str) -> String {
        let mut volumes = pod["spec"]["volumes"].as_array().expect("volumes").iter();
        let volume = volumes.find(|it| it["name"] == volume).expect("a volume");
        let get = |resource, name: &Value| {
            let object = self
                .world
                .server
                .get(resource, name.as_str().expect("a name"));
            assert!(!object.is_null(), "{name} is gone");
            object
        };

        if volume["secret"].is_object() {
            let secret = get("secrets", &volume["secret"]["secretName"]);
            let content = STANDARD.decode(secret["data"][name].as_str().expect("a key"));
            return String::from_utf8(content.expect("Base64")).expect("text");
        }
        let sources = volume["projected"]["sources"].as_array();
        let sources = sources.map_or_else(|| std::slice::from_ref(volume), Vec::as_slice);
        let maps = sources
            .iter()
            .map(|it| get("configmaps", &it["configMap"]["name"]));
        let mut texts = maps.filter_map(|it| Some(it["data"][name].as_str()?.to_owned()));
        texts.next_back().expect("a key")
    }

    /// The ConfigMaps and Secrets that only some revisions have.
    fn variants(&self) -> usize {
        let is_variant = |it: &&String| it.contains("-config-") || it.contains("-client-keys");
        self.world.server.all().keys().filter(is_variant).count()
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 3, max_shrink_iters: 0, ..ProptestConfig::default() })]

    #[test]
    fn every_member_runs_one_whole_revision(
        edits in prop::collection::vec((0..3_usize, 0..3_usize, 0..3_usize, any::<bool>(), 1..10_usize), 6),
    ) {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
        runtime.expect("a runtime").block_on(Box::pin(async {
            let mut cluster = Cluster::new("127.88.64.1").await;
            for (connections, token, ca, is_mistyped, times) in edits {
                let manifest = Manifest { connections, token, ca, is_mistyped };
                set_fields(&mut cluster.world, &manifest.fields());
                cluster.run(times).await;
                // Both revisions, the pod and the template that was just replaced have two each.
                assert!(cluster.variants() <= 8, "objects are left over");
            }
        }));
    }
}

#[tokio::test]
async fn a_failed_update_names_all_that_is_not_in_force_and_no_value() {
    let mut cluster = Cluster::new("127.88.64.2").await;
    let manifest = Manifest {
        connections: 1,
        token: 1,
        ca: 1,
        is_mistyped: true,
    };
    let mut fields = manifest.fields();
    let node = json!({ "name": "xmpp-node", "env": [{ "name": "PASSWORD", "value": "s3cr3t" }] });
    fields["podTemplate"]["spec"] = json!({ "containers": [node], "enableServiceLinks": null });
    set_fields(&mut cluster.world, &fields);
    cluster.run(10).await;

    let (_, reason, message) = cluster.world.condition("Reconciled");
    assert_eq!(reason, "UpdateFailed");
    let names = "Not in force: annotations, enableServiceLinks, env, image, trustedCA, \
                 volumes.client-keys, clients.token, limits.connections. ";
    for part in [names, "keep their former pods", "the next attempt is at 20"] {
        assert!(message.contains(part), "{message}");
    }
    assert!(!message.contains("s3cr3t"), "{message}");
    assert_eq!(cluster.world.condition("UpdateAvailable").1, "PodsOutdated");

    set_fields(&mut cluster.world, &Manifest::default().fields());
    cluster.run(3).await;
    assert_eq!(cluster.world.condition("UpdateAvailable").1, "UpToDate");
    assert_eq!(cluster.variants(), 1);
}

#[tokio::test]
async fn no_pod_is_stopped_while_its_successor_would_lack_a_key() {
    let (mut world, _member) = started("127.88.64.3").await;
    let source = json!({ "secretKeyRef": { "name": "late", "key": "password" } });
    let node = json!({ "name": "xmpp-node", "env": [{ "name": "PASSWORD", "valueFrom": source }] });
    let fields = json!({ "podTemplate": { "spec": { "containers": [node] } } });
    let is_installed = |world: &World| {
        let set = world.server.get("statefulsets", "xmpp");
        set["spec"]["template"].to_string().contains("PASSWORD")
    };

    for (key, error) in [
        ("other", "Secret late does not exist"),
        ("password", "Secret late has no key password"),
    ] {
        requests(&mut world, &fields).await;
        let (_, reason, message) = world.condition("Reconciled");
        assert!(
            reason == "UpdateWaits" && message.contains(error),
            "{message}"
        );
        assert!(!is_installed(&world));

        let followed = world.try_reconcile().await.expect("it succeeds").followed;
        assert!(followed.contains(&("Secret", "late".to_owned())));
        domains::secret(&world, "late", &[key]);
    }

    world.reconcile().await;
    assert!(is_installed(&world));
    assert_eq!(world.condition("Reconciled").0, "True");
}
