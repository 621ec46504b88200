//! Requests about bridges and their secrets. Any member fulfils them.

use secrecy::ExposeSecret as _;
use subtle::ConstantTimeEq as _;
use xmpp_admin::nearest::instead;
use xmpp_base::runtime::managed;
use xmpp_core::modules::gateways::{self, is_gateway};
use xmpp_core::router::{self, Command, ConfigureError};
use xmpp_net::secret::new_secret;
use xmpp_node_api::admin::{AdminError, Bridge, BridgeLimits, BridgeSecret, ErrorCode, Secret};
use xmpp_node_api::config::validate_domain;

use super::state::ProposalError::Refused;
use super::state::{Reader, Writer};
use crate::node::status::bridge_name;

/// `cb1.example.test` for `cb1`.
fn bridge_domain(state: &Reader, name: &str) -> Result<String, AdminError> {
    let domain = format!("{name}.{}", state.first_domain());
    match validate_domain(&domain) {
        None => Ok(domain),
        Some(_) => Err(AdminError::invalid(format!(
            "name: {domain} is not a valid DNS name of at most 253 bytes"
        ))
        .with_fix("give the bridge a shorter name")),
    }
}

pub(super) fn list_bridges(state: &Reader, reveal: bool) -> Vec<Bridge> {
    let bridges: Vec<_> = {
        let router = state.router();
        let all = router.bridges();
        all.map(|(domain, it)| (domain.to_owned(), it.secrets.clone()))
            .collect()
    };
    let key = state.sealing_key().ok().filter(|_| reveal);
    let open = |domain: &str, sealed: &[u8]| {
        let opened = key.as_ref()?.open(domain, sealed).ok()?;
        let text = String::from_utf8_lossy(opened.expose_secret());
        Some(Secret::new(text.into_owned()))
    };

    let all = bridges.iter().map(|(domain, secrets)| {
        let secrets = secrets.iter().map(|it| BridgeSecret {
            generation: it.generation.into(),
            secret: open(domain, &it.sealed),
        });
        described(state, domain, secrets.collect())
    });
    all.collect()
}

pub(super) async fn put_bridge(
    state: &Writer,
    name: &str,
    secret: Option<Secret>,
) -> Result<Bridge, AdminError> {
    let domain = bridge_domain(state, name)?;
    let (secret, sealed) = seal(state, &domain, secret)?;
    let command = Command::PutBridge {
        domain: &domain,
        sealed: &sealed,
    };
    let put = configure(state, name, &command).await;
    let generation = generation_of(state, &domain, &secret);
    match (put, generation) {
        (Ok(()), Some(generation)) => Ok(with_secret(state, &domain, generation.into(), secret)),
        // Somebody has removed the bridge again.
        (Ok(()), None) => Err(unknown_bridge(state, name)),
        // The request was repeated, and the bridge has this secret already.
        (Err(error), Some(generation)) if error.code == ErrorCode::BridgeExists => {
            Ok(with_secret(state, &domain, generation.into(), secret))
        }
        (Err(error), _) => Err(error),
    }
}

pub(super) async fn rotate_bridge(
    state: &Writer,
    name: &str,
    secret: Option<Secret>,
) -> Result<Bridge, AdminError> {
    let domain = bridge_domain(state, name)?;
    let expected = state
        .router()
        .bridge(&domain)
        .map(router::Bridge::generation);
    let expected = expected.ok_or_else(|| unknown_bridge(state, name))?;
    let (secret, sealed) = seal(state, &domain, secret)?;
    if generation_of(state, &domain, &secret) == Some(expected) {
        // The request was repeated, and the bridge has this secret already.
        return Ok(with_secret(state, &domain, expected.into(), secret));
    }
    configure(
        state,
        name,
        &Command::RotateSecret {
            domain: &domain,
            expected,
            sealed: &sealed,
        },
    )
    .await?;
    Ok(with_secret(state, &domain, u64::from(expected) + 1, secret))
}

pub(super) async fn retire_secret(
    state: &Writer,
    name: &str,
    generation: u64,
) -> Result<(), AdminError> {
    let domain = bridge_domain(state, name)?;
    // No bridge has a generation that is out of range.
    let generation = u32::try_from(generation).unwrap_or(u32::MAX);
    let retire = Command::RetireSecret {
        domain: &domain,
        generation,
    };
    configure(state, name, &retire).await
}

pub(super) async fn limit_bridge(
    state: &Writer,
    name: &str,
    limits: BridgeLimits,
) -> Result<(), AdminError> {
    let domain = bridge_domain(state, name)?;
    let limits = router::BridgeLimits {
        stanzas_per_second: limits.stanzas_per_second.unwrap_or_default(),
        bytes_per_second: limits.bytes_per_second.unwrap_or_default(),
        queue_stanzas: limits.queue_stanzas.unwrap_or_default(),
        queue_bytes: limits.queue_bytes.unwrap_or_default(),
    };
    let command = Command::LimitBridge {
        domain: &domain,
        limits,
    };
    configure(state, name, &command).await
}

pub(super) async fn share_bridge(
    state: &Writer,
    name: &str,
    shared: bool,
) -> Result<(), AdminError> {
    let domain = &bridge_domain(state, name)?;
    configure(state, name, &Command::ShareBridge { domain, shared }).await
}

pub(super) async fn remove_bridge(state: &Writer, name: &str) -> Result<(), AdminError> {
    let domain = &bridge_domain(state, name)?;
    configure(state, name, &Command::RemoveBridge { domain }).await
}

pub(super) async fn set_gateway(state: &Writer, name: &str, is_on: bool) -> Result<(), AdminError> {
    let command = gateways::Command::Set(bridge_domain(state, name)?, is_on).into();
    match state.propose(&command).await {
        Err(Refused(ConfigureError::Unknown)) => Err(unknown_bridge(state, name)),
        other => Ok(other?),
    }
}

fn unknown_bridge(state: &Reader, name: &str) -> AdminError {
    let router = state.router();
    let known: Vec<String> = router
        .bridges()
        .map(|(domain, _)| bridge_name(state.first_domain(), domain))
        .collect();
    drop(router);
    let known = known.iter().map(String::as_str);
    AdminError::new(
        ErrorCode::UnknownBridge,
        format!("name: there is no bridge {name}"),
    )
    .with_fix(instead(name, known, "xmpp callbridge list"))
}

/// The newest generation of the bridge's secrets that equals this one.
fn generation_of(state: &Reader, domain: &str, secret: &Secret) -> Option<u32> {
    let key = state.sealing_key().ok()?;
    let secrets = state.router().bridge(domain)?.secrets.clone();
    let same = |sealed: &[u8]| {
        let opened = key.open(domain, sealed).ok();
        let given = secret.expose().as_bytes();
        opened.is_some_and(|opened| opened.expose_secret().ct_eq(given).into())
    };
    let mut newest_first = secrets.iter().rev();
    newest_first.find_map(|secret| same(&secret.sealed).then_some(secret.generation))
}

/// A bridge as answers show it.
fn described(state: &Reader, domain: &str, secrets: Vec<BridgeSecret>) -> Bridge {
    let router = state.router();
    let stored = router.bridge(domain);
    Bridge {
        name: bridge_name(state.first_domain(), domain),
        domain: state.first_domain().to_owned(),
        secrets,
        limits: stored.map(|it| shown(it.limits)).unwrap_or_default(),
        shared: stored.is_some_and(router::Bridge::is_shared),
        gateway: stored.is_some() && is_gateway(&router, domain),
    }
}

fn with_secret(state: &Reader, domain: &str, generation: u64, secret: Secret) -> Bridge {
    let secret = Some(secret);
    described(state, domain, vec![BridgeSecret { generation, secret }])
}

fn seal(
    state: &Reader,
    domain: &str,
    secret: Option<Secret>,
) -> Result<(Secret, Vec<u8>), AdminError> {
    let key = state.sealing_key()?;
    let secret = match secret {
        Some(secret) => secret,
        None => new_secret().map_err(AdminError::internal)?,
    };
    let sealed = key
        .seal(domain, secret.expose().as_bytes())
        .map_err(AdminError::internal)?;
    Ok((secret, sealed))
}

async fn configure(state: &Writer, bridge: &str, command: &Command<'_>) -> Result<(), AdminError> {
    state.require_cluster()?;
    match state.propose(command).await {
        Err(Refused(ConfigureError::Exists)) => Err(AdminError::new(
            ErrorCode::BridgeExists,
            format!("name: bridge {bridge} already exists"),
        )
        .with_fix("rotate the secret of the existing bridge, or remove the bridge first")),
        Err(Refused(ConfigureError::NameOfService))
            if matches!(command, Command::PutBridge { domain, .. }
                if xmpp_core::modules::pubsub::serves(&state.router(), domain)) =>
        {
            let text =
                format!("name: the publish-subscribe service already uses the name {bridge}");
            Err(AdminError::conflict(text).with_fix(managed::either(
                "choose another name for the bridge, or run `xmpp chat set --without pubsub`",
                "choose another name for the bridge, or set spec.chat.pubsub to false",
            )))
        }
        Err(Refused(ConfigureError::NameOfService)) => Err(AdminError::conflict(format!(
            "name: the room service already uses the name {bridge}"
        ))
        .with_fix(managed::either(
            "move the rooms to another domain with `xmpp room serve`; or choose another name \
             for the bridge",
            "move the rooms to another domain with spec.rooms.domain; or choose another name \
             for the bridge",
        ))),
        Err(Refused(ConfigureError::Unknown)) => Err(unknown_bridge(state, bridge)),
        Err(Refused(ConfigureError::Full)) => Err(AdminError::new(
            ErrorCode::Unavailable,
            "name: the cluster has the maximum number of bridges",
        )
        .with_fix("remove an unused bridge first")),
        Err(Refused(ConfigureError::Rotating)) => Err(AdminError::conflict(format!(
            "name: bridge {bridge} already has two valid secrets"
        ))
        .with_fix(
            "configure the component with the newer secret, retire the older secret, \
             then rotate the secret again",
        )),
        Err(Refused(ConfigureError::UnknownSecret)) => Err(AdminError::invalid(format!(
            "generation: bridge {bridge} has no secret of that generation"
        ))
        .with_fix("list the bridge's secrets to see their generations")),
        Err(Refused(ConfigureError::Newest)) => Err(AdminError::conflict(format!(
            "generation: the newest secret of bridge {bridge} cannot be retired"
        ))
        .with_fix("rotate the secret first, or remove the bridge")),
        other => Ok(other?),
    }
}

fn shown(limits: router::BridgeLimits) -> BridgeLimits {
    let some = |value: u64| (value > 0).then_some(value);
    let few = |value: u32| (value > 0).then_some(value);
    BridgeLimits {
        stanzas_per_second: few(limits.stanzas_per_second),
        bytes_per_second: some(limits.bytes_per_second),
        queue_stanzas: few(limits.queue_stanzas),
        queue_bytes: some(limits.queue_bytes),
    }
}
