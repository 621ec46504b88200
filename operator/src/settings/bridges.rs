//! Compares the bridges in the cluster with those of the spec, and lists the requests that bring
//! them in line. Pure.
//!
//! A changed secret is added beside the old one, so that no bridge is cut off. The old one is
//! retired after [`OVERLAP_WINDOW`]. A bridge whose secret may be somebody else's is removed and
//! added again instead, which ends its streams and returns its queue to the senders.

pub mod holders;
mod reserved;

use std::collections::BTreeMap;
use std::time::Duration;

use jiff::Timestamp;
use xmpp_node_api::admin::{Bridge, BridgeLimits, Request, Secret};

/// Time for which the old secret is accepted beside the new one: longer than the kubelet takes to
/// refresh a mounted Secret.
pub const OVERLAP_WINDOW: Duration = Duration::from_secs(600);

/// A bridge as the cluster should have it.
#[derive(Clone, Default, PartialEq, Eq, Hash)]
pub struct Desired {
    /// The bridge's secret. If that is not known, the bridge keeps the secret that it has.
    pub secret: Option<String>,
    /// Other interpretations of the same value. A bridge that has one of them keeps it, since its
    /// program may read the value so.
    pub other_interpretations: Vec<String>,
    /// The bridge's own bounds.
    pub limits: BridgeLimits,
    /// The bridge may have several connections.
    pub shared: bool,
    /// The bridge acts for users. Only the spec can grant that, and no `XmppBridge`.
    pub gateway: bool,
    /// `limits` and `shared` are not known, so the bridge keeps those that it has.
    pub keeps_settings: bool,
    /// Secrets of earlier generations may be revoked, or those of a previous holder of the name.
    /// A restore can bring them back.
    pub own_from: u64,
}

/// All changes that bring the cluster's bridges in line with the spec.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Changes {
    /// The requests, in order. Each may be repeated safely.
    pub requests: Vec<Request>,
    /// Bridges with two accepted secrets, each with the time since when.
    pub rotating: BTreeMap<String, Timestamp>,
    /// The generation of each wanted secret that its bridge already has.
    pub generations: BTreeMap<String, u64>,
    /// A bridge is removed because of [`Desired::own_from`].
    pub replaces: bool,
}

/// *Pure.* Compares the bridges in the cluster (`actual`) with those that it should have
/// (`desired`). `rotating` comes from the last status.
pub fn changes(
    desired: &BTreeMap<String, Desired>,
    actual: &[Bridge],
    rotating: &BTreeMap<String, Timestamp>,
    now: Timestamp,
) -> Changes {
    let mut changes = Changes::default();
    let mut missing: BTreeMap<&String, &Desired> = desired.iter().collect();
    for bridge in actual {
        let name = &bridge.name;
        let Some(asked) = desired.get(name).filter(|it| it.owns(bridge)) else {
            changes.replaces |= desired.contains_key(name);
            changes
                .requests
                .push(Request::RemoveBridge { name: name.clone() });
            continue;
        };

        missing.remove(name);
        changes
            .requests
            .extend(privileges(name, asked, bridge.gateway));
        if !asked.keeps_settings {
            changes
                .requests
                .extend(settings(name, asked, bridge.limits, bridge.shared));
        }
        changes.rotate(bridge, asked, *rotating.get(name).unwrap_or(&now), now);
    }

    for (name, desired) in missing {
        let Some(secret) = &desired.secret else {
            continue;
        };
        changes.requests.push(Request::PutBridge {
            name: name.clone(),
            secret: Some(Secret::new(secret.clone())),
        });
        changes
            .requests
            .extend(settings(name, desired, BridgeLimits::default(), false));
        changes.requests.extend(privileges(name, desired, false));
    }
    changes
}

impl Desired {
    /// The generation of the bridge's newest secret, if that is the wanted one.
    fn generation_in(&self, bridge: &Bridge) -> Option<u64> {
        let newest = bridge.secrets.last()?;
        let actual = newest.secret.as_ref()?.expose();
        let mut interpretations = self.secret.iter().chain(&self.other_interpretations);
        interpretations
            .any(|it| it == actual)
            .then_some(newest.generation)
    }

    fn owns(&self, bridge: &Bridge) -> bool {
        let newest = bridge.secrets.last().map_or(0, |it| it.generation);
        newest >= self.own_from || self.generation_in(bridge).is_some()
    }
}

impl Changes {
    /// Begins a rotation, or ends the one that began at `since`.
    fn rotate(&mut self, bridge: &Bridge, desired: &Desired, since: Timestamp, now: Timestamp) {
        let (name, Some(secret)) = (&bridge.name, &desired.secret) else {
            return;
        };
        let retire = (bridge.secrets.len() > 1).then(|| Request::RetireSecret {
            name: name.clone(),
            generation: bridge.secrets[0].generation,
        });

        let Some(generation) = desired.generation_in(bridge) else {
            self.requests.extend(retire);
            self.requests.push(Request::RotateBridge {
                name: name.clone(),
                secret: Some(Secret::new(secret.clone())),
            });
            self.rotating.insert(name.clone(), now);
            return;
        };

        self.generations.insert(name.clone(), generation);
        if now.duration_since(since)
            >= jiff::SignedDuration::try_from(OVERLAP_WINDOW).unwrap_or_default()
        {
            self.requests.extend(retire);
        } else if retire.is_some() {
            self.rotating.insert(name.clone(), since);
        }
    }
}

/// The requests for a bridge with these `limits`. If `shared` is set, the bridge may have several
/// connections.
fn settings(
    name: &str,
    desired: &Desired,
    limits: BridgeLimits,
    shared: bool,
) -> impl Iterator<Item = Request> {
    let limit = (desired.limits != limits).then(|| Request::LimitBridge {
        name: name.to_owned(),
        limits: desired.limits,
    });
    let share = (desired.shared != shared).then(|| Request::ShareBridge {
        name: name.to_owned(),
        shared: desired.shared,
    });
    limit.into_iter().chain(share)
}

fn privileges(name: &str, desired: &Desired, is_gateway: bool) -> Option<Request> {
    (desired.gateway != is_gateway).then(|| Request::SetGateway {
        name: name.to_owned(),
        gateway: desired.gateway,
    })
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use xmpp_node_api::admin::BridgeSecret;

    fn actual(name: &str, secrets: &[&str]) -> Bridge {
        let secret = |(at, secret): (usize, &&str)| BridgeSecret {
            generation: at as u64 + 1,
            secret: Some(Secret::new((*secret).to_owned())),
        };
        Bridge {
            name: name.to_owned(),
            domain: "example.test".to_owned(),
            secrets: secrets.iter().enumerate().map(secret).collect(),
            limits: BridgeLimits::default(),
            shared: false,
            gateway: false,
        }
    }

    /// As [`bounded`], where no bridge has bounds of its own and none is shared.
    fn requests(desired: &[(&str, Option<&str>)], actual: &[Bridge], minutes: i64) -> Vec<String> {
        bounded(desired, &BTreeMap::new(), actual, minutes)
    }

    fn bounded(
        desired: &[(&str, Option<&str>)],
        limits: &BTreeMap<String, BridgeLimits>,
        actual: &[Bridge],
        minutes: i64,
    ) -> Vec<String> {
        asked(desired, (limits, &BTreeSet::new()), actual, minutes)
    }

    fn asked(
        desired: &[(&str, Option<&str>)],
        (limits, shared): (&BTreeMap<String, BridgeLimits>, &BTreeSet<String>),
        actual: &[Bridge],
        minutes: i64,
    ) -> Vec<String> {
        let now: Timestamp = "2026-03-01T12:00:00Z".parse().expect("a time");
        let desired = desired.iter().map(|(name, secret)| {
            let desired = Desired {
                secret: secret.map(str::to_owned),
                other_interpretations: secret
                    .map(|secret| format!("{secret}\n"))
                    .into_iter()
                    .collect(),
                limits: limits.get(*name).copied().unwrap_or_default(),
                shared: shared.contains(*name),
                ..Desired::default()
            };
            ((*name).to_owned(), desired)
        });
        let since = BTreeMap::from([("cb1".to_owned(), now)]);
        let at = now + jiff::SignedDuration::from_mins(minutes);
        let changes = changes(&desired.collect(), actual, &since, at);
        let name = |request: &Request| {
            let value = serde_json::to_value(request).expect("plain data");
            format!(
                "{} {}",
                request.name(),
                value[request.name()]["name"].as_str().expect("a name")
            )
        };
        changes.requests.iter().map(name).collect()
    }

    #[test]
    fn each_difference_has_its_request() {
        let one = [("cb1", Some("s1"))];
        assert_eq!(requests(&one, &[], 0), ["put_bridge cb1"]);
        assert_eq!(requests(&one, &[actual("cb1", &["s1"])], 0), [""; 0]);
        assert_eq!(
            requests(&one, &[actual("cb1", &["s0"])], 0),
            ["rotate_bridge cb1"]
        );
        assert_eq!(
            requests(&[], &[actual("cb1", &["s1"])], 0),
            ["remove_bridge cb1"]
        );
        assert_eq!(
            requests(&one, &[actual("cb1", &["s1", "s0"])], 0),
            ["retire_secret cb1", "rotate_bridge cb1"]
        );
    }

    #[test]
    fn a_secret_that_an_earlier_release_read_otherwise_is_not_replaced() {
        let actual = [actual("cb1", &["s1\n"])];
        assert_eq!(requests(&[("cb1", Some("s1"))], &actual, 0), [""; 0]);
        let changed = requests(&[("cb1", Some("s2"))], &actual, 0);
        assert_eq!(changed, ["rotate_bridge cb1"]);
    }

    #[test]
    fn bounds_are_set_where_they_are_not_what_they_should_be() {
        let bounds = BridgeLimits {
            stanzas_per_second: Some(5),
            ..BridgeLimits::default()
        };
        let limits = BTreeMap::from([("cb1".to_owned(), bounds)]);
        let one = [("cb1", Some("s1"))];
        let has = |limits| Bridge {
            limits,
            ..actual("cb1", &["s1"])
        };
        let none = BridgeLimits::default();
        assert_eq!(
            bounded(&one, &limits, &[], 0),
            ["put_bridge cb1", "limit_bridge cb1"]
        );
        assert_eq!(
            bounded(&one, &limits, &[has(none)], 0),
            ["limit_bridge cb1"]
        );
        assert_eq!(bounded(&one, &limits, &[has(bounds)], 0), [""; 0]);
        assert_eq!(requests(&one, &[has(bounds)], 0), ["limit_bridge cb1"]);
        assert_eq!(
            bounded(&[("cb1", None)], &limits, &[has(none)], 0),
            ["limit_bridge cb1"]
        );
    }

    #[test]
    fn a_gateway_that_passes_to_a_namespace_loses_its_privileges() {
        let of_namespace = Desired {
            keeps_settings: true,
            ..Desired::default()
        };
        let desired = BTreeMap::from([("cb1".to_owned(), of_namespace)]);
        let gateway = Bridge {
            gateway: true,
            ..actual("cb1", &["s1"])
        };

        let changes = changes(
            &desired,
            &[gateway],
            &BTreeMap::new(),
            Timestamp::UNIX_EPOCH,
        );
        let withdrawal = Request::SetGateway {
            name: "cb1".to_owned(),
            gateway: false,
        };
        assert_eq!(changes.requests, [withdrawal]);
    }

    #[test]
    fn a_bridge_is_shared_as_long_as_it_should_be() {
        let (none, cb1) = (BTreeMap::new(), BTreeSet::from(["cb1".to_owned()]));
        let one = [("cb1", Some("s1"))];
        let is = |shared| Bridge {
            shared,
            ..actual("cb1", &["s1"])
        };
        let requests =
            |shared: &BTreeSet<String>, actual: &[Bridge]| asked(&one, (&none, shared), actual, 0);
        assert_eq!(requests(&cb1, &[]), ["put_bridge cb1", "share_bridge cb1"]);
        assert_eq!(requests(&cb1, &[is(false)]), ["share_bridge cb1"]);
        assert_eq!(requests(&cb1, &[is(true)]), [""; 0]);
        assert_eq!(
            requests(&BTreeSet::new(), &[is(true)]),
            ["share_bridge cb1"]
        );
    }

    #[test]
    fn a_secret_of_a_previous_holder_or_from_a_backup_gets_no_overlap() {
        for (secret, own_from, expected) in [
            (Some("new"), 1, &["rotate_bridge"][..]),
            (Some("new"), 2, &["remove_bridge", "put_bridge"]),
            (None, 2, &["remove_bridge"]),
            (Some("old"), 2, &[]),
        ] {
            let desired = Desired {
                secret: secret.map(str::to_owned),
                own_from,
                ..Desired::default()
            };
            let (desired, actual) = (
                [("cb1".to_owned(), desired)].into(),
                [actual("cb1", &["old"])],
            );
            let found = changes(&desired, &actual, &BTreeMap::new(), Timestamp::UNIX_EPOCH);
            let found: Vec<&str> = found.requests.iter().map(Request::name).collect();
            assert_eq!(found, expected, "{secret:?} {own_from}");
        }
    }

    #[test]
    fn an_old_secret_ends_after_the_overlap_only() {
        let (one, both) = ([("cb1", Some("s1"))], [actual("cb1", &["s0", "s1"])]);
        assert_eq!(requests(&one, &both, 9), [""; 0]);
        assert_eq!(requests(&one, &both, 10), ["retire_secret cb1"]);
    }

    #[test]
    fn a_bridge_whose_secret_is_not_known_is_left_alone() {
        assert_eq!(
            requests(&[("cb1", None)], &[actual("cb1", &["s1"])], 0),
            [""; 0]
        );
        assert_eq!(requests(&[("cb1", None)], &[], 0), [""; 0]);
    }
}
