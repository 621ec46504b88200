//! Keeps a pod or volume that was restored in another namespace away from its original.
//!
//! A copy has the addresses and credentials of its original, and its pods may start before an
//! operator sees them. So a node checks where it is before it opens its data. It starts with
//! another `XmppCluster`'s volume only if the operator says that this is a copy.
//!
//! The operator could not isolate a copy alone: the addresses of the database and the bucket are
//! in the replicated state, not only in the spec.

use std::fs;
use std::io::ErrorKind;
use std::path::Path;

use anyhow::{Context as _, ensure};
use xmpp_base::runtime::managed;
use xmpp_base::runtime::pod_address::PodAddress;
use xmpp_base::security::identity::write_atomically;
use xmpp_node_api::shell::word;
use xmpp_node_api::wire_text::{MANAGED_BY_PREFIX, VOLUME_OWNER};
use xmpp_replication::consensus::recovery::stored_members;

use super::settings::Settings;

/// What the operator says about the origin of the volume.
#[derive(Clone, Copy, Debug, Default)]
pub struct Origin<'a> {
    /// The `XmppCluster` that the volume was copied from, as `<namespace>/<name>`.
    pub copy_of: Option<&'a str>,
    /// The original cluster may still run, so this node must not use its external services.
    pub is_isolated: bool,
}

/// Checks that the node may start here, and isolates the process if `origin` asks for that.
///
/// # Errors
/// The pod or its volume belongs to another `XmppCluster`, or the volume cannot be used.
pub fn admit(settings: &Settings, origin: Origin<'_>) -> anyhow::Result<()> {
    if origin.is_isolated {
        managed::isolate();
    }

    let resource = managed::resource();
    let address = settings.advertise.to_string();
    let resource = resource.strip_prefix(MANAGED_BY_PREFIX);
    let Some((resource, own)) = resource.zip(PodAddress::parse(&address)) else {
        return Ok(());
    };

    // The downward API would change the pod template, and so replace the pods of running clusters.
    let read = |path| fs::read_to_string(path).unwrap_or_default();
    let hosts = read("/etc/hosts");
    let resolver = read("/etc/resolv.conf");
    let namespace = namespace_of(own.pod, &hosts, &resolver).unwrap_or(own.namespace);
    let here = format!("{namespace}/{}", own.cluster);
    for made_for in [resource, own.resource().as_str()] {
        ensure!(
            made_for == here,
            "this pod runs in the namespace {namespace}, but was configured for XmppCluster \
             {made_for}: its data is untouched; the operator replaces the pod once XmppCluster \
             {here} exists, is not paused, and is in a namespace that the operator watches"
        );
    }

    // A drill may use the database in its state, so it must not start with a copied volume.
    let origin = if managed::is_drill() {
        Origin::default()
    } else {
        origin
    };
    claim_volume(&settings.dir, own, origin)
}

/// The pod's namespace, from the files that the kubelet writes. A pod in the network of its Node
/// has no entry in `hosts`.
fn namespace_of<'a>(pod: &str, hosts: &'a str, resolver: &'a str) -> Option<&'a str> {
    let mut names = hosts.split_whitespace().filter_map(PodAddress::parse);
    if let Some(own) = names.find(|it| it.pod == pod) {
        return Some(own.namespace);
    }

    let search = resolver.lines().find_map(|it| it.strip_prefix("search"))?;
    let (namespace, rest) = search.split_whitespace().next()?.split_once('.')?;
    rest.starts_with("svc.").then_some(namespace)
}

/// Checks and records whose volume this is.
fn claim_volume(dir: &Path, own: PodAddress<'_>, origin: Origin<'_>) -> anyhow::Result<()> {
    let here = own.resource();
    let path = dir.join(OWNER);
    let recorded = match fs::read_to_string(&path) {
        Err(error) if error.kind() == ErrorKind::NotFound => None,
        read => Some(read.with_context(|| format!("cannot read {}", path.display()))?),
    };
    let owner = match &recorded {
        Some(owner) => owner.clone(),
        None if !dir.join("log").exists() => here.clone(),
        None => {
            // The node explains damaged files when it opens them.
            let Ok((_, addresses)) = stored_members(dir) else {
                return Ok(());
            };
            let members = addresses.iter().filter_map(|it| PodAddress::parse(it));
            let other = members.map(|it| it.resource()).find(|it| *it != here);
            other.unwrap_or_else(|| here.clone())
        }
    };

    // The operator reads the owner from the beginning of these two messages.
    let name = owner.rsplit('/').next().unwrap_or_default();
    ensure!(
        name == own.cluster,
        "{VOLUME_OWNER}{owner}, whose members cannot be renamed: its data is \
         untouched; restore the volumes for an XmppCluster named {name}, in any namespace"
    );
    ensure!(
        owner == here || origin.is_isolated || origin.copy_of == Some(owner.as_str()),
        "{VOLUME_OWNER}{owner}: its data is untouched; to start a separate \
         cluster with it, run `kubectl annotate xmc {name} -n {} --overwrite \
         xmppcluster.dev/copy-of={}:{}`",
        word(own.namespace),
        word(&owner),
        word(&here),
        name = word(name)
    );

    // An isolated volume keeps naming the original, in case the operator loses its record.
    let original = origin.copy_of.filter(|_| origin.is_isolated);
    let owner = original.unwrap_or(&here);
    if recorded.as_deref() != Some(owner) {
        fs::create_dir_all(dir).with_context(|| format!("cannot create {}", dir.display()))?;
        write_atomically(dir, OWNER, owner.as_bytes())?;
    }
    Ok(())
}

/// The file that names the volume's `XmppCluster`. Without it, the members' addresses tell.
const OWNER: &str = "xmppcluster";

#[cfg(test)]
mod tests {
    use xmpp_core::router::Router;
    use xmpp_replication::consensus::log::{LogOptions, SegmentLog};
    use xmpp_replication::consensus::{Local, recovery};

    use super::*;

    const ORIGINAL: &str = "xmpp-0.xmpp-nodes.chat.svc.cluster.local:7222";
    const COPY: &str = "xmpp-0.xmpp-nodes.drill.svc.cluster.local:7222";
    const STEP: &str = "xmpp -n drill --overwrite xmppcluster.dev/copy-of=chat/xmpp:drill/xmpp`";

    /// Why a node at this address does not start; empty if it does.
    fn refusal(dir: &Path, address: &str, origin: Origin<'_>) -> String {
        let own = PodAddress::parse(address).expect("a pod");
        let error = claim_volume(dir, own, origin).err();
        error.map(|it| it.to_string()).unwrap_or_default()
    }

    #[test]
    fn a_copied_volume_needs_the_word_of_the_operator_until_it_has_taken_over() {
        let dir = tempfile::tempdir().expect("a directory");
        let dir = dir.path();
        let untold = Origin::default();
        let copy = |is_isolated| Origin {
            copy_of: Some("chat/xmpp"),
            is_isolated,
        };
        assert_eq!(refusal(dir, ORIGINAL, untold), "");
        assert!(refusal(dir, COPY, untold).ends_with(STEP));

        let renamed = COPY.replace("xmpp", "other");
        assert!(refusal(dir, &renamed, copy(true)).contains("named xmpp"));

        assert_eq!(refusal(dir, COPY, copy(true)), "");
        assert!(refusal(dir, COPY, untold).ends_with(STEP));

        assert_eq!(refusal(dir, COPY, copy(false)), "");
        assert_eq!(refusal(dir, COPY, untold), "");
        assert!(refusal(dir, ORIGINAL, untold).contains("XmppCluster drill/xmpp"));
    }

    #[tokio::test]
    async fn a_volume_of_an_earlier_release_is_known_by_its_members() -> anyhow::Result<()> {
        let dir = tempfile::tempdir()?;
        let local = Local {
            id: 1,
            name: "xmpp-0".to_owned(),
            advertise: ORIGINAL.to_owned(),
            served_port: 5223,
        };
        recovery::restore(dir.path(), &local, "c1", Router::new(), 0).await?;
        drop(SegmentLog::open(
            &dir.path().join("log"),
            LogOptions::default(),
        )?);

        assert!(refusal(dir.path(), COPY, Origin::default()).ends_with(STEP));
        let other_domain = ORIGINAL.replace("cluster.local", "k8s.test");
        assert_eq!(refusal(dir.path(), &other_domain, Origin::default()), "");
        Ok(())
    }

    #[test]
    fn the_files_of_the_kubelet_name_the_namespace() {
        let hosts = "::1\tlocalhost\n10.0.0.7\txmpp-0.xmpp-nodes.drill.svc.k8s.test\txmpp-0\n";
        let resolver = "nameserver 10.0.0.1\nsearch other.svc.k8s.test svc.k8s.test\n";

        assert_eq!(namespace_of("xmpp-0", hosts, resolver), Some("drill"));
        assert_eq!(namespace_of("xmpp-1", hosts, resolver), Some("other"));
        assert_eq!(namespace_of("xmpp-0", "", "search example.test\n"), None);
    }
}
