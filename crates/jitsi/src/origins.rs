//! Finds the variable that has decided a setting, so that messages can name it.

use xmpp_node_api::admin::{Jitsi, JitsiFeatures, JitsiLogin, TokenKeys};
use xmpp_node_api::config::ValidationError;

use crate::environment::{Refusal, Variables, is_set};
use crate::variables::{ACCOUNTS, RELAYS, SWITCHES, ldap};

/// The refusal of the variable that has caused a fault of these settings.
pub fn blame(variables: &Variables, jitsi: &Jitsi, error: &ValidationError) -> Refusal {
    let name = source(&error.key, jitsi, hidden_variable(variables));
    let feature = error.key.strip_prefix("features.");
    let reason = feature.map_or_else(
        || error.reason.clone(),
        |feature| format!("{feature} {}", error.reason),
    );
    Refusal::new(variables, name, &reason)
}

/// The variable that has given a feature this value; `None` if the value is only the default.
pub fn feature_variable(variables: &Variables, feature: &str, is_on: bool) -> Option<&'static str> {
    let own = match feature {
        "verify_subject" => Some("JWT_ENABLE_DOMAIN_VERIFICATION"),
        "message_moderation" => Some("ENABLE_MESSAGE_MODERATION"),
        _ => SWITCHES.iter().find(|it| it.0 == feature).map(|it| it.1),
    };
    let is_default = JitsiFeatures::default()
        .switches()
        .contains(&(feature, is_on));
    let in_lua = match feature {
        "hosts_are_moderators" => "XMPP_MUC_CONFIGURATION",
        "token_names" | "presence_identity" | "filter_direct_messages"
            if is_set(variables, "XMPP_MODULES") =>
        {
            "XMPP_MODULES"
        }
        _ => "XMPP_MUC_MODULES",
    };
    own.filter(|it| is_set(variables, it))
        .or_else(|| (!is_default).then_some(in_lua))
}

pub(crate) fn hidden_variable(variables: &Variables) -> &'static str {
    match is_set(variables, "XMPP_HIDDEN_DOMAIN") {
        true => "XMPP_HIDDEN_DOMAIN",
        false => "XMPP_RECORDER_DOMAIN",
    }
}

/// The variable from which a field of the request comes.
fn source(field: &str, jitsi: &Jitsi, hidden: &'static str) -> &'static str {
    let at = field
        .split(['[', ']'])
        .nth(1)
        .and_then(|it| it.parse::<usize>().ok());
    let account = at.and_then(|at| jitsi.accounts.get(at));
    let account =
        account.and_then(|it| ACCOUNTS.iter().find(|(program, ..)| *program == it.program));
    let relay = at.and_then(|at| jitsi.relays.get(at));
    let hosts = relay.and_then(|it| RELAYS.iter().find(|(kind, ..)| *kind == it.kind));
    let has_key_server = matches!(&jitsi.login, JitsiLogin::Tokens { tokens, .. } if matches!(tokens.keys, TokenKeys::KeyServer(_)));
    match (field.split('[').next().unwrap_or_default(), account, hosts) {
        ("accounts", Some((_, Some(user), ..)), _) if !field.ends_with("password") => user,
        ("accounts", Some((_, _, password, _)), _) => password,
        ("relays", ..) if field.ends_with("secret") => "TURN_CREDENTIALS",
        ("relays", ..) if field.ends_with("login") => "TURN_PASSWORD",
        ("relays", _, Some((_, hosts, _))) => hosts,
        ("relays", ..) => "TURN_HOST",
        ("auth_domain", ..) => "XMPP_AUTH_DOMAIN",
        ("guest_domain", ..) => "XMPP_GUEST_DOMAIN",
        ("hidden_domain", ..) => hidden,
        ("muc_domain", ..) => "XMPP_MUC_DOMAIN",
        ("internal_muc_domain", ..) => "XMPP_INTERNAL_MUC_DOMAIN",
        ("admins", ..) => "PROSODY_ADMINS",
        (field, ..) if field.starts_with("features.") => "XMPP_MUC_MODULES",
        ("login.tokens.keys", ..) if has_key_server => "JWT_ASAP_KEYSERVER",
        ("login.tokens.keys", ..) => "XMPP_CONFIGURATION",
        ("login.tokens.algorithm", ..) => "JWT_SIGN_TYPE",
        ("login.tokens.issuers", ..) => "JWT_ACCEPTED_ISSUERS",
        ("login.tokens.audiences", ..) => "JWT_ACCEPTED_AUDIENCES",
        (field, ..) => ldap::source(field).unwrap_or("XMPP_DOMAIN"),
    }
}
