//! DNS, the address check and the order of attempts, observed through trials.

use std::net::SocketAddr;

use tokio::sync::Notify;
use tokio::time::Instant;
use xmpp_core::modules::federation::{Address, Change};
use xmpp_core::router::LinkFailureKind;
use xmpp_core::srv::Target;
use xmpp_node_api::admin::TrialStep;

use super::super::negotiation::Pair;
use super::cluster::{Cluster, LOCAL, REMOTE, TARGET, tls_for};
use super::network::Listener;
use super::{SM, federated, seconds};

/// Publishes an SRV record after the earlier ones, and the address of its target.
fn publish(
    cluster: &Cluster,
    service: &str,
    host: &str,
    address: &str,
    listener: Option<Listener>,
) {
    let address: SocketAddr = address.parse().expect("an address");
    let mut world = cluster.network.world();
    let target = Target {
        priority: world.services.values().flatten().count() as u16,
        weight: 0,
        port: address.port(),
        host: format!("{host}."),
    };
    world
        .addresses
        .insert(target.host.clone(), vec![address.ip()]);
    let owner = format!("_{service}._tcp.{REMOTE}.");
    world.services.entry(owner).or_default().push(target);
    world.listeners.extend(listener.map(|it| (address, it)));
}

fn dialled(cluster: &Cluster) -> Vec<String> {
    let world = cluster.network.world();
    world.dialled.iter().map(ToString::to_string).collect()
}

async fn cause(cluster: &Cluster, remote: &str) -> Option<LinkFailureKind> {
    let links = cluster.links();
    let pair = Pair {
        local: LOCAL,
        remote,
    };
    let deadline = Instant::now() + seconds(60);
    let attempt = async {
        links
            .dial(
                pair,
                &links.discover(remote).await?,
                deadline,
                &Notify::new(),
            )
            .await
    };
    attempt.await.err().map(|it| it.cause)
}

async fn failed_step(cluster: &Cluster) -> Option<TrialStep> {
    let results = cluster.links().trial(LOCAL, REMOTE).await;
    let (last, earlier) = results.split_last().expect("a step");
    assert!(earlier.iter().all(|it| it.ok), "{results:?}");
    assert!(!last.ok || results.len() == 7, "{results:?}");
    (!last.ok).then_some(last.step)
}

#[tokio::test(start_paused = true)]
async fn targets_of_both_services_are_tried_in_order_and_a_silent_one_costs_a_second() {
    let cluster = federated(SM).await;
    let good = Listener::DirectTls(tls_for(REMOTE));
    publish(&cluster, "xmpp-server", "one.test", "[2001:db8::1]:1", None);
    publish(
        &cluster,
        "xmpps-server",
        "two.test",
        "192.0.2.2:2",
        Some(Listener::Silent),
    );
    publish(
        &cluster,
        "xmpp-server",
        "three.test",
        "192.0.2.3:3",
        Some(Listener::Silent),
    );
    publish(
        &cluster,
        "xmpps-server",
        "four.test",
        "192.0.2.4:4",
        Some(good),
    );
    publish(&cluster, "xmpp-server", "five.test", "192.0.2.5:5", None);
    let start = Instant::now();
    assert_eq!(cause(&cluster, REMOTE).await, None);
    assert_eq!(start.elapsed().as_secs(), 2);
    assert_eq!(
        dialled(&cluster),
        [
            "[2001:db8::1]:1",
            "192.0.2.2:2",
            "192.0.2.3:3",
            "192.0.2.4:4"
        ]
    );
}

#[tokio::test(start_paused = true)]
async fn a_private_address_is_dialled_only_if_it_is_allowed_or_fixed() {
    let cluster = Cluster::new().await;
    publish(&cluster, "xmpp-server", "one.test", "10.1.0.1:1", None);
    publish(
        &cluster,
        "xmpp-server",
        "two.test",
        "[::ffff:10.2.0.1]:2",
        None,
    );
    for remote in [REMOTE, "127.0.0.1", "[::1]"] {
        assert_eq!(
            cause(&cluster, remote).await,
            Some(LinkFailureKind::Forbidden)
        );
    }
    assert_eq!(failed_step(&cluster).await, Some(TrialStep::Address));
    assert_eq!(dialled(&cluster), [""; 0]);
    cluster
        .change(Change::Network("10.1.0.0/16".to_owned(), true))
        .await;
    assert_eq!(failed_step(&cluster).await, Some(TrialStep::Connect));
    let fixed = Address {
        host: "10.3.0.1".to_owned(),
        port: 3,
        direct_tls: false,
    };
    cluster
        .change(Change::Address(REMOTE.to_owned(), Some(fixed)))
        .await;
    cluster.network.world().lookups.clear();
    assert_eq!(
        cause(&cluster, REMOTE).await,
        Some(LinkFailureKind::Connect)
    );
    assert_eq!(dialled(&cluster), ["10.1.0.1:1", "10.3.0.1:3"]);
    assert!(cluster.network.world().lookups.is_empty());
}

#[tokio::test(start_paused = true)]
async fn a_missing_name_is_told_from_a_failure_of_dns() {
    let cluster = Cluster::new().await;
    assert_eq!(
        cause(&cluster, "bücher.test").await,
        Some(LinkFailureKind::NotFound)
    );
    let names = ["_xmpps-server._tcp.", "_xmpp-server._tcp.", ""];
    let names = names.map(|it| format!("{it}xn--bcher-kva.test."));
    assert_eq!(cluster.network.world().lookups, names);
    for failing in ["_xmpps", "_xmpp-", REMOTE] {
        cluster.network.world().failing_names = Some(failing);
        assert_eq!(cause(&cluster, REMOTE).await, Some(LinkFailureKind::Dns));
    }
}

#[tokio::test(start_paused = true)]
async fn the_target_dot_prevents_the_fallback_to_the_domain() {
    for service in ["xmpp-server", "xmpps-server"] {
        let cluster = federated(SM).await;
        publish(&cluster, service, "", "192.0.2.1:5269", None);
        assert_eq!(
            cause(&cluster, REMOTE).await,
            Some(LinkFailureKind::NotFound)
        );
        assert_eq!(failed_step(&cluster).await, Some(TrialStep::Dns));
        assert_eq!(dialled(&cluster), [""; 0]);
    }
}

#[tokio::test(start_paused = true)]
async fn a_certificate_for_the_target_is_refused_but_another_host_may_return() {
    let cluster = Cluster::new().await;
    let listener = Listener::StartTls(tls_for(TARGET));
    publish(
        &cluster,
        "xmpp-server",
        TARGET,
        "192.0.2.1:1",
        Some(listener),
    );
    assert_eq!(
        cause(&cluster, REMOTE).await,
        Some(LinkFailureKind::Certificate)
    );
    publish(&cluster, "xmpp-server", "down.test", "192.0.2.2:2", None);
    assert_eq!(
        cause(&cluster, REMOTE).await,
        Some(LinkFailureKind::Connect)
    );
    assert_eq!(failed_step(&cluster).await, Some(TrialStep::Certificate));
}

#[tokio::test(start_paused = true)]
async fn a_trial_needs_the_answer_to_its_own_ping() {
    let cluster = federated(SM).await;
    assert_eq!(failed_step(&cluster).await, None);
    cluster.network.world().return_path = None;
    assert_eq!(failed_step(&cluster).await, Some(TrialStep::Incoming));
    publish(
        &cluster,
        "xmpp-server",
        TARGET,
        "192.0.2.2:2",
        Some(Listener::Silent),
    );
    assert_eq!(failed_step(&cluster).await, Some(TrialStep::Tls));
}
