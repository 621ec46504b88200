//! Checks of requests that need no knowledge of the cluster: bounds on what a request adds to the
//! replicated state.

pub(super) mod abuse;
pub(super) mod acme;
pub(super) mod applications;
pub(super) mod chat;
pub(super) mod domains;
pub(super) mod events;
pub(super) mod invitations;
pub(super) mod roster;
pub(super) mod store;
mod upload;

use std::ops::RangeInclusive;

use super::{
    BridgeLimits, Directory, DomainPart, ErasureTarget, KnownBridge, LimitChange,
    MAX_ERASURE_TARGETS, MAX_GRACE_SECONDS, MAX_PAGE, RoomSettings, Search, Secret,
};
use crate::config::{ValidationError, validate_domain, validate_name, validate_not_international};

/// Maximum length of a user name in bytes (RFC 7622, 3.3).
pub const MAX_USER_BYTES: usize = 1023;
/// The maximum size of CAs in PEM, in bytes. The whole bundle of Debian or of a cloud provider
/// fits.
pub const MAX_CA_BYTES: usize = 256 << 10;
/// Maximum length of a bridge secret or user password, in bytes.
pub const MAX_SECRET_BYTES: usize = 1024;
/// Maximum number of voters in a membership change; more voters have no benefit.
pub const MAX_VOTERS: usize = 16;
/// Maximum number of peer addresses in a request; sufficient for the largest cluster.
pub(super) const MAX_ADDRESSES: usize = 32;
/// Maximum number of room creators, of service-wide owners, and of affiliation changes per request.
pub(super) const MAX_ROOM_LISTS: usize = 100;
/// Maximum number of bridges in a join request, which is also the maximum per cluster.
const MAX_KNOWN_BRIDGES: usize = 4096;

/// The range of a budget. Snapshots stay within their size limit even if all budgets are at the
/// maximum.
const BUDGET_BYTES: RangeInclusive<u64> = 1 << 16..=8 << 30;

pub(super) fn first<const N: usize>(
    faults: [Option<ValidationError>; N],
) -> Option<ValidationError> {
    faults.into_iter().flatten().next()
}

pub(super) fn field(name: &str, rule: Option<&str>) -> Option<ValidationError> {
    rule.map(|rule| ValidationError::new(name, rule))
}

/// The first wrong entry of a list.
pub(super) fn entries(
    name: &str,
    list: &[String],
    validate: impl Fn(&str) -> Option<&'static str>,
) -> Option<ValidationError> {
    let validate = |entry: &String| Some(format!("{entry:?} {}", validate(entry)?));
    field(name, list.iter().find_map(validate).as_deref())
}

pub(super) fn count(
    name: &str,
    count: usize,
    range: RangeInclusive<usize>,
) -> Option<ValidationError> {
    let rule = || format!("must have {} to {} entries", range.start(), range.end());
    (!range.contains(&count)).then(|| ValidationError::new(name, rule()))
}

pub(super) fn bridge_name(name: &str) -> Option<ValidationError> {
    field("name", validate_bridge(name))
}

pub(super) fn address(name: &str) -> Option<ValidationError> {
    field("name", validate_address(name))
}

pub(super) fn validate_generation(generation: u64) -> Option<ValidationError> {
    let valid = (1..=u64::from(u32::MAX)).contains(&generation);
    field("generation", (!valid).then_some("must be 1 to 4294967295"))
}

pub(super) fn validate_device(device: &str) -> Option<ValidationError> {
    let valid = device.len() == 12 && device.bytes().all(|it| it.is_ascii_hexdigit());
    let rule = "must be the id of a device as printed by `xmpp user show`: 12 hexadecimal digits";
    field("device", (!valid).then_some(rule))
}

pub(super) fn validate_resource(resource: &str) -> Option<ValidationError> {
    let valid = (1..=MAX_USER_BYTES).contains(&resource.len());
    field("resource", (!valid).then_some("must have 1 to 1023 bytes"))
}

pub(super) fn keeps_login(keep: &[DomainPart]) -> bool {
    use DomainPart as Part;
    let logins = [Part::Tokens, Part::Directory, Part::Anonymous];
    logins.iter().any(|it| keep.contains(it))
}

pub(super) fn validate_directory(directory: Option<&Directory>) -> Option<ValidationError> {
    domains::directory("directory", directory?).err()
}

pub(super) fn validate_service(
    domain: Option<&str>,
    creators: &[String],
    owners: &[String],
) -> Option<ValidationError> {
    let rule = domain.and_then(|it| validate_not_international(it).or_else(|| validate_domain(it)));
    field("domain", rule)
        .or_else(|| count("creators", creators.len(), 0..=MAX_ROOM_LISTS))
        .or_else(|| count("owners", owners.len(), 0..=MAX_ROOM_LISTS))
}

pub(super) fn validate_budgets(change: &LimitChange) -> Option<ValidationError> {
    change.budgets.iter().find_map(|(module, bytes)| {
        let outside = bytes.is_some_and(|bytes| !BUDGET_BYTES.contains(&bytes));
        let rule = outside.then_some("must be 65536 to 8589934592 bytes");
        field(&format!("budgets.{module}"), rule)
    })
}

pub(super) fn validate_grace(seconds: u64) -> Option<ValidationError> {
    let rule =
        (seconds > MAX_GRACE_SECONDS).then_some("must be at most 315360000 seconds (ten years)");
    field("grace_seconds", rule)
}

pub(super) fn validate_rooms(rooms: &[String]) -> Option<ValidationError> {
    count("rooms", rooms.len(), 0..=MAX_ERASURE_TARGETS)
        .or_else(|| entries("rooms", rooms, validate_address))
}

pub(super) fn validate_targets(targets: &[ErasureTarget]) -> Option<ValidationError> {
    if targets.len() > MAX_ERASURE_TARGETS {
        return Some(ValidationError::new(
            "targets",
            "must have at most 1000 entries",
        ));
    }
    targets.iter().enumerate().find_map(|(index, target)| {
        let field = format!("targets[{index}]");
        let rule = match target {
            ErasureTarget::User { name } => validate_address(name),
            ErasureTarget::RoomService { domain: name } | ErasureTarget::Domain { name } => {
                return domains::name(&field, name).err();
            }
            ErasureTarget::Archive { days } | ErasureTarget::Files { days } => {
                chat::validate_days(*days)
            }
            ErasureTarget::RoomArchive { name, days } => {
                validate_address(name).or_else(|| chat::validate_days(*days))
            }
            ErasureTarget::OfflineMessages {}
            | ErasureTarget::RoomFiles {}
            | ErasureTarget::LeftFiles {} => None,
        };
        rule.map(|rule| ValidationError::new(&field, rule))
    })
}

/// The name of a bridge is one label of a DNS name, so it is never the XMPP domain or below another
/// bridge.
fn validate_bridge(name: &str) -> Option<&'static str> {
    let dotted = name
        .contains('.')
        .then_some("must not contain '.': the name is the first label of the bridge's address");
    validate_not_international(name)
        .or_else(|| validate_name(name))
        .or(dotted)
}

pub(super) fn validate_known_bridges(bridges: &[KnownBridge]) -> Option<ValidationError> {
    if bridges.len() > MAX_KNOWN_BRIDGES {
        return Some(ValidationError::new(
            "bridges",
            "must have at most 4096 entries",
        ));
    }
    bridges.iter().find_map(|bridge| {
        let rule = validate_bridge(&bridge.name).or_else(|| validate_secret(&bridge.secret))?;
        Some(ValidationError::new(
            "bridges",
            format!("{}: {rule}", bridge.name),
        ))
    })
}

/// Checks the name as far as possible here; the node also applies the profile for XMPP addresses.
fn validate_user(name: &str) -> Option<&'static str> {
    let good = (1..=MAX_USER_BYTES).contains(&name.len()) && !name.contains(['@', '/']);
    (!good).then_some(
        "must have 1 to 1023 bytes, and neither '@' nor '/': the name is the part \
         of the address before '@'",
    )
}

/// Validates a user or room name, optionally followed by `@` and a domain.
pub(super) fn validate_address(name: &str) -> Option<&'static str> {
    match name.split_once('@') {
        Some((local, domain)) if validate_domain(&domain.to_ascii_lowercase()).is_none() => {
            validate_user(local)
        }
        _ => validate_user(name),
    }
}

pub(super) fn validate_search(search: &Search) -> Option<ValidationError> {
    if search.text.len() > MAX_USER_BYTES {
        Some(ValidationError::new("text", "must have at most 1023 bytes"))
    } else if search.after.as_ref().is_some_and(|it| !it.contains('@')) {
        Some(ValidationError::new(
            "after",
            "must be the value of `next` from the previous page",
        ))
    } else {
        let outside = search.limit.is_some_and(|it| !(1..=MAX_PAGE).contains(&it));
        outside.then(|| ValidationError::new("limit", "must be 1 to 1000"))
    }
}

/// The addresses are public and returned in one response, so their number and length are limited.
pub(super) fn validate_uris(uris: &[String]) -> Option<&'static str> {
    let is_uri = |uri: &String| {
        let (scheme, rest) = uri.split_once(':').unwrap_or_default();
        !scheme.is_empty()
            && scheme.bytes().all(|it| it.is_ascii_alphabetic())
            && (1..=255).contains(&rest.len())
            && rest.bytes().all(|it| it.is_ascii_graphic())
    };
    (uris.len() > 8 || !uris.iter().all(is_uri)).then_some("must be at most 8 URIs, such as mailto:admin@example.test, each in ASCII, without spaces and with at most 255 bytes after the scheme")
}

impl RoomSettings {
    /// The first field that is out of range, with the rule that it violates.
    #[must_use]
    pub fn validation_error(&self) -> Option<ValidationError> {
        validate_room(self)
    }
}

fn validate_room(settings: &RoomSettings) -> Option<ValidationError> {
    if settings
        .max_occupants
        .is_some_and(|max| !(1..=1000).contains(&max))
    {
        return Some(ValidationError::new(
            "settings.max_occupants",
            "must be 1 to 1000",
        ));
    }
    // These texts go into XML, which has no way to write most control characters.
    let is_bad = |it: char| {
        it.is_control() && !matches!(it, '\n' | '\t') || matches!(it, '\u{fffe}' | '\u{ffff}')
    };
    let texts = [
        ("settings.title", settings.title.as_deref()),
        ("settings.description", settings.description.as_deref()),
        (
            "settings.password",
            settings.password.as_ref().map(Secret::expose),
        ),
    ];
    let (field, _) = texts
        .into_iter()
        .find(|(_, text)| text.is_some_and(|it| it.len() > 1023 || it.contains(is_bad)))?;
    Some(ValidationError::new(
        field,
        "must have at most 1023 bytes, and no control characters",
    ))
}

pub(super) fn validate_limits(limits: &BridgeLimits) -> Option<ValidationError> {
    let wide = |value: Option<u32>| value.map(u64::from);
    [
        (
            "stanzas_per_second",
            wide(limits.stanzas_per_second),
            1,
            1_000_000,
        ),
        ("bytes_per_second", limits.bytes_per_second, 1024, 1 << 30),
        ("queue_stanzas", wide(limits.queue_stanzas), 1, 1_000_000),
        ("queue_bytes", limits.queue_bytes, 1 << 16, 1 << 28),
    ]
    .into_iter()
    .find_map(|(field, value, min, max)| {
        let outside = value.is_some_and(|value| !(min..=max).contains(&value));
        outside.then(|| {
            ValidationError::new(format!("limits.{field}"), format!("must be {min} to {max}"))
        })
    })
}

pub(super) fn validate_secret(secret: &Secret) -> Option<&'static str> {
    let good = (1..=MAX_SECRET_BYTES).contains(&secret.expose().len());
    (!good).then_some("must have 1 to 1024 bytes")
}

/// Checks the size of CAs in PEM.
pub(super) fn ca(name: &str, pem: Option<&str>) -> Option<ValidationError> {
    let length = pem.map(str::len).filter(|it| *it > MAX_CA_BYTES)?;
    let rule = format!(
        "has {length} bytes, and the limit is {MAX_CA_BYTES}: keep only the CAs that are needed"
    );
    Some(ValidationError::new(name, rule))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::address::HostPort;
    use crate::admin::Request;
    use crate::status::NodeId;

    fn faulty(request: &Request, field: &str) {
        let error = request.validation_error();
        assert_eq!(
            error.as_ref().map(|error| error.key.as_str()),
            Some(field),
            "{request:?}"
        );
    }

    const LONG: usize = 64;

    fn bad_names() -> Vec<String> {
        let words = [
            "",
            "-cb1",
            "cb1-",
            "CB1",
            "cb 1",
            "cb1.b",
            "xn--bcher-kva",
            "example.test",
            "c\u{f6}",
        ];
        let mut names: Vec<String> = words.map(str::to_owned).to_vec();
        names.push("a".repeat(LONG));
        names
    }

    #[test]
    fn names_of_bridges_are_checked_in_each_request_that_changes_one() {
        for name in bad_names() {
            let name = || name.clone();
            for request in [
                Request::PutBridge {
                    name: name(),
                    secret: None,
                },
                Request::RotateBridge {
                    name: name(),
                    secret: None,
                },
                Request::RetireSecret {
                    name: name(),
                    generation: 1,
                },
                Request::LimitBridge {
                    name: name(),
                    limits: BridgeLimits::default(),
                },
                Request::ShareBridge {
                    name: name(),
                    shared: true,
                },
                Request::RemoveBridge { name: name() },
            ] {
                faulty(&request, "name");
            }
        }
        let good = Request::PutBridge {
            name: "a".repeat(LONG - 1),
            secret: None,
        };
        assert_eq!(good.validation_error(), None);
    }

    #[test]
    fn secrets_have_bounds_and_the_fault_does_not_show_them() {
        let with = |length: usize| Some(Secret::new("s".repeat(length)));
        for (length, good) in [
            (0, false),
            (1, true),
            (MAX_SECRET_BYTES, true),
            (MAX_SECRET_BYTES + 1, false),
        ] {
            for request in [
                Request::PutBridge {
                    name: "cb1".into(),
                    secret: with(length),
                },
                Request::RotateBridge {
                    name: "cb1".into(),
                    secret: with(length),
                },
            ] {
                if good {
                    assert_eq!(request.validation_error(), None);
                } else {
                    faulty(&request, "secret");
                    let text = request.validation_error().map(|error| error.to_string());
                    assert!(!text.unwrap_or_default().contains("sss"));
                }
            }
        }
    }

    #[test]
    fn bridges_of_a_node_that_joins_have_names_and_secrets() {
        let join = |name: &str, secret: &str| Request::Join {
            address: "xmpp1:7222".parse().expect("an address"),
            bridges: vec![KnownBridge {
                name: name.into(),
                secret: Secret::new(secret.into()),
            }],
        };
        assert_eq!(join("cb1", "s").validation_error(), None);
        faulty(&join("CB1", "s"), "bridges");
        faulty(&join("cb1", ""), "bridges");
    }

    #[test]
    fn limits_of_bridges_have_bounds() {
        let with = |limits: BridgeLimits| Request::LimitBridge {
            name: "cb1".into(),
            limits,
        };
        let none = BridgeLimits::default();
        assert_eq!(with(none).validation_error(), None);
        let bad = [
            (
                "limits.stanzas_per_second",
                BridgeLimits {
                    stanzas_per_second: Some(0),
                    ..none
                },
            ),
            (
                "limits.bytes_per_second",
                BridgeLimits {
                    bytes_per_second: Some(1023),
                    ..none
                },
            ),
            (
                "limits.queue_stanzas",
                BridgeLimits {
                    queue_stanzas: Some(1_000_001),
                    ..none
                },
            ),
            (
                "limits.queue_bytes",
                BridgeLimits {
                    queue_bytes: Some(1),
                    ..none
                },
            ),
        ];
        for (field, limits) in bad {
            faulty(&with(limits), field);
        }
    }

    #[test]
    fn users_have_names_and_passwords_with_bounds() {
        for name in ["", "a@", "a@b@c", "a/b", &"a".repeat(MAX_USER_BYTES + 1)] {
            faulty(&Request::RemoveUser { name: name.into() }, "name");
        }
        let put = |length: usize| Request::PutUser {
            name: "juliet".into(),
            password: Secret::new("s".repeat(length)),
            replace: false,
        };
        faulty(&put(0), "password");
        faulty(&put(MAX_SECRET_BYTES + 1), "password");
        assert_eq!(put(1).validation_error(), None);
    }

    #[test]
    fn searches_have_bounds() {
        let find = |json| {
            serde_json::from_value(json)
                .map(Request::FindUsers)
                .expect("a search")
        };
        for (field, value) in [
            ("limit", 0.into()),
            ("limit", 1001.into()),
            ("after", "ann".into()),
            ("text", serde_json::Value::from("a".repeat(1024))),
        ] {
            faulty(&find(serde_json::json!({ field: value })), field);
        }
        let good = serde_json::json!({"limit": 1000, "after": "ann@example.test"});
        assert_eq!(find(good).validation_error(), None);
    }

    #[test]
    fn rooms_have_a_domain_and_short_lists() {
        let serve = |domain: &str, creators: usize, owners: usize| Request::ServeRooms {
            domain: Some(domain.to_owned()),
            creators: vec!["a@b".to_owned(); creators],
            owners: vec!["a@b".to_owned(); owners],
        };
        assert_eq!(
            serve("conference.example.test", 100, 100).validation_error(),
            None
        );
        for domain in ["", "a b", "127.0.0.1", "xn--bcher-kva.test"] {
            faulty(&serve(domain, 0, 0), "domain");
        }
        faulty(&serve("rooms.test", 101, 0), "creators");
        faulty(&serve("rooms.test", 0, 101), "owners");
    }

    #[test]
    fn generations_cluster_ids_members_and_voters_have_bounds() {
        for generation in [0, 1 << 32] {
            let request = Request::RetireSecret {
                name: "cb1".into(),
                generation,
            };
            faulty(&request, "generation");
        }
        for cluster_id in [String::new(), "a b".into(), "c".repeat(LONG + 1)] {
            faulty(&Request::Initialize { cluster_id }, "cluster_id");
        }
        let somewhere: HostPort = "xmpp1:7222".parse().expect("an address");
        for number in [0, MAX_ADDRESSES + 1] {
            let addresses = vec![somewhere.clone(); number];
            faulty(&Request::Reach { addresses }, "addresses");
        }
        let learner = Request::AddLearner {
            id: NodeId(7),
            name: "n".repeat(LONG),
            peer: "xmpp1:7222".parse().expect("an address"),
        };
        faulty(&learner, "name");
        for ids in [0..0, 0..17] {
            let ids = ids.map(NodeId).collect();
            faulty(&Request::ChangeVoters { ids }, "ids");
        }
    }
}
