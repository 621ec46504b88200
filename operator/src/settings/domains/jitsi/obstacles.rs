//! Finds what keeps the operator from applying Jitsi's chart at all. Anything else would drop an
//! access rule, or cut Jitsi's pods off.

use xmpp_jitsi::{Location, Reading, Refusal};
use xmpp_node_api::admin::{Jitsi, JitsiLogin};
use xmpp_node_api::dns_name;

use super::AT;
use super::merge::differs;
use crate::crd::JitsiSpec;
use crate::keyring::jitsi_chart::{Chart, shown};
use crate::model::Problem;

/// The maximum number of refusals that one message shows.
const MAX_SHOWN_REFUSALS: usize = 3;

/// `own` are the settings that the spec alone gives.
pub(super) fn check(
    asked: &JitsiSpec,
    chart: &Chart,
    reading: &Reading,
    own: &Jitsi,
) -> Result<(), Problem> {
    complete(asked, chart)?;

    let set = asked.prosody().unwrap_or_default();
    let mounts = chart.mounts.iter().map(|path| {
        format!(
            "StatefulSet {set}: the mount at {path} may replace Prosody's configuration or modules, which may control access: \
             remove it from prosody.custom, prosody.extraFiles or prosody.extraVolumeMounts if you do not need it"
        )
    });
    let refusals = reading.refusals.iter().filter(|it| !is_replaced(asked, it));
    let refusals: Vec<String> = refusals.map(Refusal::to_string).chain(mounts).collect();
    if !refusals.is_empty() {
        return Err(unsupported(&refusals));
    }

    same_domains(chart, own)?;
    login(asked, chart, own, &reading.jitsi.login)
}

pub(super) fn unsupported(refusals: &[String]) -> Problem {
    let first = refusals[..refusals.len().min(MAX_SHOWN_REFUSALS)].join(". ");
    let more = match refusals.len().saturating_sub(MAX_SHOWN_REFUSALS) {
        0 => String::new(),
        count => format!(" (and {count} more)"),
    };
    let message = format!("{AT}: change the values of Jitsi's chart: {first}{more}");
    Problem::new("UnsupportedInChart", message)
}

fn complete(asked: &JitsiSpec, chart: &Chart) -> Result<(), Problem> {
    if let Some(missing) = chart.missing.first() {
        let message = format!(
            "{AT}: Prosody in Jitsi's chart reads its settings from {missing}, which does not exist: create it, or remove it from \
             the chart's values"
        );
        return Err(Problem::new("ChartIncomplete", message));
    }

    // Otherwise a missing Secret reveals a wrong name.
    let named = asked.secrets.as_ref();
    let names_accounts = named.is_some_and(|it| it.jicofo.is_some() && it.jvb.is_some());
    let objects = asked.chart_objects();
    let is_installed = objects
        .iter()
        .any(|it| chart.objects.get(it) == Some(&true));
    match objects.first().filter(|_| names_accounts && !is_installed) {
        Some(object) => {
            let message = format!(
                "{AT}.release: {} does not exist, so Jitsi's access rules are unknown: install Jitsi's chart, correct {AT}.release \
                 or {AT}.fullname, or remove both fields",
                shown(object)
            );
            Err(Problem::new("ChartIncomplete", message))
        }
        None => Ok(()),
    }
}

/// Whether the spec supplies what a refused variable should have supplied.
fn is_replaced(asked: &JitsiSpec, refusal: &Refusal) -> bool {
    let name = refusal.variable.as_str();
    match name {
        // The accounts have their own checks.
        "JICOFO_AUTH_PASSWORD" | "JVB_AUTH_PASSWORD" => true,
        "JWT_APP_SECRET" => asked.tokens.is_some(),
        "JWT_APP_ID" => asked.tokens.is_some() && refusal.place == Location::Unset,
        "LDAP_FILTER" => false,
        _ if name.starts_with("LDAP_") => asked.directory.is_some(),
        _ => (name.starts_with("STUN_") || name.starts_with("TURN")) && !asked.relays.is_empty(),
    }
}

/// The domains are not taken over, because users and other fields of the spec depend on them.
fn same_domains(chart: &Chart, own: &Jitsi) -> Result<(), Problem> {
    let all = own.domains();
    for (field, name, ours) in [
        ("domain", "XMPP_DOMAIN", &own.domain),
        ("authDomain", "XMPP_AUTH_DOMAIN", &all.auth),
        ("guestDomain", "XMPP_GUEST_DOMAIN", &all.guest),
        ("hiddenDomain", "XMPP_HIDDEN_DOMAIN", &all.hidden),
        ("mucDomain", "XMPP_MUC_DOMAIN", &all.muc),
        (
            "internalMucDomain",
            "XMPP_INTERNAL_MUC_DOMAIN",
            &all.internal_muc,
        ),
    ] {
        let theirs = chart
            .variables
            .get(name)
            .map(|it| dns_name::normal(&it.value));
        if let Some(theirs) = theirs.filter(|it| !it.is_empty() && it != ours) {
            return Err(differs(chart, field, name, &format!("set it to {theirs}")));
        }
    }
    Ok(())
}

fn login(
    asked: &JitsiSpec,
    chart: &Chart,
    own: &Jitsi,
    theirs: &JitsiLogin,
) -> Result<(), Problem> {
    let fix = match (&own.login, theirs) {
        (_, JitsiLogin::Anonymous) => return Ok(()),
        // jicofo takes every address at the domain for logged in, and would make everybody a
        // moderator.
        (JitsiLogin::Anonymous, _) if asked.login.is_some() => {
            "remove the field, or set it to Passwords, Directory or Tokens; otherwise Jitsi treats every participant as authenticated"
        }
        (JitsiLogin::Anonymous, JitsiLogin::Passwords) if asked.users_from.is_none() => {
            "the chart does not contain Prosody's users, so list them in spec.jitsi.usersFrom, or set this field to Passwords and import them"
        }
        _ => return Ok(()),
    };
    Err(differs(chart, "login", "ENABLE_AUTH", fix))
}
