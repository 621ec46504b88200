//! Turns `spec.jitsi` and the settings of Jitsi's chart into the request that sets Jitsi up, and
//! tells whether its programs are there.

mod merge;
mod obstacles;
#[cfg(test)]
mod tests;

use xmpp_jitsi::Location;
use xmpp_node_api::admin::{
    Jitsi, JitsiAccount, JitsiFeatures, JitsiLogin, JitsiProgram, JitsiStatus, Relay, RelayLogin,
    Request, Secret,
};
use xmpp_node_api::config::{self, Transport};
use xmpp_node_api::status::{ClientRefusalCause, NodeStatus};

use self::merge::{Merged, merge};
use super::{directory, given, tokens, value};
use crate::crd::{AccountSource, JitsiLoginKind, JitsiSpec, RelayKind, RelaySpec, RelayTransport};
use crate::keyring::Secrets;
use crate::model::names::Names;
use crate::model::{Problem, Verdict};

const AT: &str = "spec.jitsi";

/// The request, and a contradiction between spec and chart that does not hold it back.
pub(crate) fn request(
    asked: &JitsiSpec,
    secrets: &Secrets,
) -> Result<(Request, Option<Problem>), Problem> {
    let merged = settings(asked, secrets)?;
    let request = Request::SetJitsi(Box::new(merged.jitsi));
    Ok((request, merged.contradiction))
}

/// *Pure.* The variables of the chart by which the settings differ from those that the spec alone
/// would give.
pub fn adopted_variables(asked: &JitsiSpec, secrets: &Secrets) -> Vec<&'static str> {
    let merged = settings(asked, secrets);
    merged
        .map(|it| it.adopted.into_iter().collect())
        .unwrap_or_default()
}

fn settings(asked: &JitsiSpec, secrets: &Secrets) -> Result<Merged, Problem> {
    let (chart, reading) = (&secrets.chart, secrets.chart.read());
    let own = of_spec(asked, secrets, &reading.jitsi.accounts)?;
    obstacles::check(asked, chart, &reading, &own)?;
    let validate = |it: &Jitsi| Request::SetJitsi(Box::new(it.clone())).validation_error();
    let own_error = validate(&own);
    let merged = merge(asked, chart, own, reading.jitsi);
    // The caller reports a problem that the spec has by itself.
    match validate(&merged.jitsi).filter(|it| own_error.is_none_or(|own| own.key != it.key)) {
        Some(problem) => {
            let refusal = xmpp_jitsi::blame(&chart.variables, &merged.jitsi, &problem);
            Err(obstacles::unsupported(&[refusal.to_string()]))
        }
        None => Ok(merged),
    }
}

/// The settings that the spec alone gives, with the accounts that Prosody has.
fn of_spec(
    asked: &JitsiSpec,
    secrets: &Secrets,
    of_chart: &[JitsiAccount],
) -> Result<Jitsi, Problem> {
    let mut jitsi = domains(asked);
    for source in asked.accounts() {
        // The chart may read a password from elsewhere, for example by `existingSecretName`.
        let location = Location::of(
            &secrets.chart.variables,
            &format!("{}_PASSWORD", source.keys),
        );
        let is_elsewhere =
            !source.is_named && location != Location::Object(format!("Secret {}", source.secret));
        match of_chart
            .iter()
            .find(|it| is_elsewhere && it.program == source.program)
        {
            Some(found) => jitsi.accounts.push(found.clone()),
            None => jitsi.accounts.extend(account(&source, secrets)?),
        }
    }

    jitsi.login = match asked.login.unwrap_or_default() {
        JitsiLoginKind::Anonymous => JitsiLogin::Anonymous,
        JitsiLoginKind::Passwords => JitsiLogin::Passwords,
        JitsiLoginKind::Directory => JitsiLogin::Directory(directory(
            AT,
            &asked.directory.clone().unwrap_or_default(),
            secrets,
        )?),
        JitsiLoginKind::Tokens => JitsiLogin::Tokens {
            tokens: tokens(AT, &asked.tokens.clone().unwrap_or_default(), secrets)?,
            allow_empty: asked.allow_empty_token.unwrap_or_default(),
        },
    };
    jitsi.guests = asked.guests.unwrap_or_default();

    let relays = asked.relays.iter().map(|it| relay(it, secrets));
    jitsi.relays = relays.collect::<Result<_, _>>()?;
    let features = asked.features.as_ref();
    jitsi.features = features.map(JitsiFeatures::from).unwrap_or_default();
    jitsi.admins.clone_from(&asked.admins);
    Ok(jitsi)
}

/// The domains of users and rooms that the spec names, or that follow from it.
pub(super) fn names(asked: &JitsiSpec) -> [String; 8] {
    let jitsi = domains(asked);
    let all = jitsi.domains();
    [
        format!("lobby.{}", jitsi.domain),
        format!("breakout.{}", jitsi.domain),
        jitsi.domain,
        all.auth,
        all.guest,
        all.hidden,
        all.muc,
        all.internal_muc,
    ]
}

fn domains(asked: &JitsiSpec) -> Jitsi {
    Jitsi {
        domain: asked.domain().to_owned(),
        auth_domain: asked.auth_domain.clone(),
        guest_domain: asked.guest_domain.clone(),
        hidden_domain: asked.hidden_domain.clone(),
        muc_domain: asked.muc_domain.clone(),
        internal_muc_domain: asked.internal_muc_domain.clone(),
        ..Jitsi::default()
    }
}

/// The account of a program; `None` if the release does not have that program.
fn account(source: &AccountSource, secrets: &Secrets) -> Result<Option<JitsiAccount>, Problem> {
    let AccountSource {
        program,
        field,
        secret,
        keys,
        is_named,
    } = source;
    let data = given(secrets, secret);
    if data.is_none() && !is_named {
        if !matches!(program, JitsiProgram::Jicofo | JitsiProgram::Jvb) {
            return Ok(None);
        }
        let message = format!(
            "{AT}.release: Secret {secret} does not exist: install Jitsi's chart with that release name in \
             this namespace, or set {AT}.secrets.{field} to a Secret with the key {keys}_PASSWORD"
        );
        return Err(Problem::new("SecretMissing", message));
    }

    let at = if *is_named {
        format!("{AT}.secrets.{field}")
    } else {
        format!("{AT}.release")
    };
    let key = format!("{keys}_USER");
    let has_user = data
        .and_then(|data| data.get(&key))
        .is_some_and(|it| !it.is_empty());
    let user = has_user
        .then(|| value(&at, secrets, secret, &key))
        .transpose()?;
    let user = user.map(|user| user.expose().to_owned());
    let password = value(&at, secrets, secret, &format!("{keys}_PASSWORD"))?;

    // The check of the whole request could not name the Secret.
    let alone = Request::PutUser {
        name: user.clone().unwrap_or_else(|| program.user().to_owned()),
        password: password.clone(),
        replace: true,
    };
    if let Some(problem) = alone.validation_error() {
        let end = if problem.key == "name" {
            "USER"
        } else {
            "PASSWORD"
        };
        let message = format!("{at}: Secret {secret}: {keys}_{end} {}", problem.reason);
        return Err(Problem::new("SecretIncomplete", message));
    }

    Ok(Some(JitsiAccount {
        program: *program,
        user,
        password,
    }))
}

fn relay(asked: &RelaySpec, secrets: &Secrets) -> Result<Relay, Problem> {
    let (kind, port, transport) = match asked.kind {
        RelayKind::Stun => (config::RelayKind::Stun, 3478, RelayTransport::Udp),
        RelayKind::Turn => (config::RelayKind::Turn, 3478, RelayTransport::Udp),
        RelayKind::Turns => (config::RelayKind::Turns, 5349, RelayTransport::Tcp),
    };
    let secret = asked
        .secret_name
        .as_deref()
        .map(|name| relay_secret(name, secrets));
    let ttl = asked.ttl.as_deref().unwrap_or("24h");
    let count: u32 = ttl.trim_end_matches(['m', 'h']).parse().unwrap_or_default();
    let ttl_seconds = count.saturating_mul(if ttl.ends_with('h') { 3600 } else { 60 });

    Ok(Relay {
        kind,
        host: asked.host.to_ascii_lowercase(),
        port: asked.port.and_then(|it| it.try_into().ok()).unwrap_or(port),
        transport: match asked.transport.unwrap_or(transport) {
            RelayTransport::Udp => Transport::Udp,
            RelayTransport::Tcp => Transport::Tcp,
        },
        login: secret.transpose()?.map(|secret| RelayLogin::Secret {
            secret,
            ttl_seconds,
        }),
    })
}

fn relay_secret(name: &str, secrets: &Secrets) -> Result<Secret, Problem> {
    let has_ours = given(secrets, name).is_some_and(|data| data.contains_key("secret"));
    let key = if has_ours {
        "secret"
    } else {
        "TURN_CREDENTIALS"
    };
    value(&format!("{AT}.relays.secretName"), secrets, name, key)
}

/// *Pure.* The condition that tells whether jicofo and a videobridge are there. `members` are the
/// statuses of all members.
pub fn presence(names: &Names, jitsi: Option<&JitsiStatus>, members: &[&NodeStatus]) -> Verdict {
    let verdict = |holds, reason: &str, message| Verdict {
        kind: "JitsiConnected",
        holds,
        reason: reason.to_owned(),
        message,
    };
    let Some(jitsi) = jitsi else {
        return verdict(
            None,
            "NotKnown",
            "no leader has confirmed the Jitsi configuration".to_owned(),
        );
    };

    let bridges = || jitsi.videobridges.iter().filter(|it| it.connected);
    let (reason, what) = match (jitsi.focus_connected, bridges().next()) {
        (true, _) if bridges().any(|it| it.seen_by_focus) => {
            let message = "jicofo is connected, and a videobridge is available".to_owned();
            return verdict(Some(true), "Connected", message);
        }
        (true, Some(bridge)) => {
            let message = format!(
                "jicofo is not in {}, the room that the videobridges joined: set the same JVB_BREWERY_MUC \
                 for jicofo and the videobridges, or restart jicofo",
                bridge.brewery
            );
            return verdict(Some(false), "OtherBrewery", message);
        }
        (true, None) => ("NoVideobridge", "no videobridge is connected"),
        (false, _) => ("NoJicofo", "jicofo is not connected"),
    };

    let mut refusals = members.iter().flat_map(|node| &node.client_refusals);
    match refusals.find(|it| it.cause == ClientRefusalCause::JitsiPassword) {
        Some(refusal) => {
            let remedy = "restart its pod, because the Secret is read only at startup";
            let message = format!("{what}: {}; {remedy}", refusal.detail.trim_end_matches('.'));
            verdict(Some(false), "WrongPassword", message)
        }
        None => {
            let map = names.jitsi();
            let message = format!(
                "{what}: check that its pod is running and uses XMPP_SERVER from ConfigMap {map}"
            );
            verdict(Some(false), reason, message)
        }
    }
}
