//! The variables that add modules and lines of Lua to Prosody. Known ones become settings. All
//! others are refused, since they may be somebody's access control.

use xmpp_node_api::admin::JitsiFeatures;

use super::reader::Reader;
use crate::env_file::name_length;

/// The options for tokens that have no variable of their own.
#[derive(Default)]
pub(super) struct Lua {
    pub(super) keys_url: Option<String>,
    pub(super) room_optional: bool,
}

/// Reads all such variables, also those that only later images have.
pub(super) fn read(env: &mut Reader<'_>, features: &mut JitsiFeatures) -> Lua {
    let mut lua = Lua::default();
    let is_ours = |name: &&str| {
        ["XMPP_", "GLOBAL_", "PROSODY_"]
            .iter()
            .any(|it| name.starts_with(it))
    };
    // In this order GLOBAL_CONFIG comes first, which the others overrule.
    for name in env.names().filter(is_ours) {
        if name.ends_with("_MODULES") {
            for module in env.list(name) {
                self::module(env, name, &module, features);
            }
        } else if name.ends_with("_CONFIGURATION") || name == "GLOBAL_CONFIG" {
            let separator = if name == "GLOBAL_CONFIG" { "\\n" } else { "," };
            let lines = env
                .text(name)
                .unwrap_or_default()
                .split(separator)
                .flat_map(str::lines)
                .map(str::trim);
            for line in lines.filter(|it| !it.is_empty()) {
                match line.contains("event_sync_component") {
                    true => env.refuse(name, &unsupported("event_sync_component")),
                    false => option(env, name, line, &mut lua, features),
                }
            }
        }
    }
    if features.all_moderators && env.is_set("JWT_ACCEPTED_ALLOWNER_ISSUERS") {
        env.refuse(
            "JWT_ACCEPTED_ALLOWNER_ISSUERS",
            "this server cannot restrict muc_allowners to specific issuers",
        );
    }
    lua
}

fn module(env: &mut Reader<'_>, name: &str, module: &str, features: &mut JitsiFeatures) {
    let option = match module {
        "muc_message_moderation" => Some(&mut features.message_moderation),
        "filter_direct_messages" => Some(&mut features.filter_direct_messages),
        "presence_identity" => Some(&mut features.presence_identity),
        "force_async_transcription" => Some(&mut features.async_transcription),
        _ => None,
    };
    if let Some(option) = option {
        *option = Some(true);
        return;
    }

    let switch = match module {
        "token_affiliation" | "token_affiliation_legacy" => &mut features.token_affiliation,
        "lobby_autostart" => &mut features.lobby_autostart,
        "token_lobby_autostart" => &mut features.token_lobby_autostart,
        "token_lobby_bypass" => &mut features.token_lobby_bypass,
        "token_lobby_ondemand" => &mut features.token_lobby_on_demand,
        "token_no_wildcard" => &mut features.token_no_wildcard,
        // This one is loaded on the domain of participants.
        "frozen_nick" => {
            features.token_names = true;
            return;
        }
        "muc_wait_for_host" => &mut features.wait_for_host,
        "muc_allowners" => &mut features.all_moderators,
        "filter_messages" => &mut features.filter_messages,
        "muc_resource_validate" => &mut features.validate_nicks,
        "muc_domain_mapper" => &mut features.tenants,
        "filter_iq_jibri" | "filter_iq_rayo" => return env.note_filter(name, module),
        "muc_filter_access" if name == "XMPP_INTERNAL_MUC_MODULES" => return,
        _ if BUILT_IN.split(' ').any(|it| it == module) => return,
        _ if REPORTING.split(' ').any(|it| it == module) => {
            return env.skip(
                format!("{module} in {name}"),
                "this reporting-only module is not supported",
            );
        }
        "rate_limit" | "muc_rate_limit" => {
            return env.skip(
                format!("{module} in {name}"),
                "each node has its own limits",
            );
        }
        _ => return env.refuse(name, &unsupported(module)),
    };
    if name == CONFERENCES {
        *switch = true;
    } else if !env.list(CONFERENCES).iter().any(|it| it == module) {
        env.refuse(
            name,
            &format!(
                "{module} applies to whole conferences: move it to {CONFERENCES}, or remove it"
            ),
        );
    }
}

/// Why a module is refused.
fn unsupported(module: &str) -> String {
    match module {
        "event_sync" | "event_sync_component" => format!(
            "{module} is replaced by a webhook that posts the same room events. Remove the module, and use its api_prefix as the URL: \
             on hosts, run `xmpp app add meetings --events 'room.*' --webhook URL --webhook-format event_sync`; \
             on Kubernetes, add the events room.* and a webhook with the format event_sync to spec.applications"
        ),
        "token_moderation" => format!(
            "this server has no module {module}; use token_affiliation, which reads the claim context.user.moderator"
        ),
        "token_lobby_bypass_for_initiator" => format!(
            "this server has no module {module}; use token_lobby_bypass, and set the claim context.user.lobby_bypass for moderators"
        ),
        _ if name_length(module) == module.len() => {
            format!("this server has no module {module}; {REMOVE}")
        }
        _ => format!("this server has no module with that name; {REMOVE}"),
    }
}

fn option(
    env: &mut Reader<'_>,
    name: &str,
    line: &str,
    lua: &mut Lua,
    features: &mut JitsiFeatures,
) {
    let (key, rest) = line.split_at(name_length(line));
    let Some(value) = rest
        .trim_start()
        .strip_prefix('=')
        .filter(|_| !key.is_empty())
    else {
        return env.refuse(
            name,
            &format!("has Lua code that is not of the form name = value; {REMOVE}"),
        );
    };
    let value = value.trim_end_matches(';').trim();
    let of_hosts = matches!(name, "XMPP_CONFIGURATION" | "GLOBAL_CONFIG");
    let of_rooms = matches!(name, "XMPP_MUC_CONFIGURATION" | "GLOBAL_CONFIG");
    match (key, value.parse::<bool>()) {
        ("cache_keys_url", _) if of_hosts => match string(value) {
            Some(url) => lua.keys_url = Some(url),
            None => env.refuse(name, "cache_keys_url must be a URL in quotes"),
        },
        ("asap_require_room_claim", Ok(required)) if of_hosts => lua.room_optional = !required,
        ("wait_for_host_disable_auto_owners", Ok(off)) if of_rooms => {
            features.hosts_are_moderators &= !off
        }
        ("muc_max_occupants", _) if of_rooms => {
            let max = value.trim_matches(['"', '\'']).parse().ok();
            match max.filter(|it| (1..=1000).contains(it)) {
                // The images write MAX_PARTICIPANTS after these lines.
                Some(_) if env.is_set("MAX_PARTICIPANTS") => {}
                Some(max) => features.max_participants = Some(max),
                None => env.refuse(name, "muc_max_occupants must be a number from 1 to 1000"),
            }
        }
        ("disable_cascading_set", Ok(_))
        | ("muc_room_locking" | "muc_room_allow_persistent" | "muc_tombstones", Ok(false))
        | (
            "muc_room_default_public_jids" | "consider_bosh_secure" | "consider_websocket_secure",
            Ok(true),
        ) => {}
        ("cross_domain_bosh" | "cross_domain_websocket", Ok(true)) => {
            env.skip(
                format!("{key} in {name}"),
                "allowed origins are set by clients.websocket_origins",
            );
        }
        _ => env.refuse(
            name,
            &format!("this server does not support this value of {key}; {REMOVE}"),
        ),
    }
}

/// The value of a string in quotes.
fn string(literal: &str) -> Option<String> {
    let quote = literal
        .chars()
        .next()
        .filter(|it| matches!(it, '"' | '\''))?;
    unescaped(literal[1..].strip_suffix(quote)?, quote)
}

/// What Lua reads between two such quotes; none if the text ends the string, or has a rare escape.
pub(super) fn unescaped(text: &str, quote: char) -> Option<String> {
    let mut value = String::new();
    let mut rest = text.chars();
    while let Some(next) = rest.next() {
        value.push(match next {
            '\\' => match rest.next()? {
                'n' => '\n',
                same @ ('\\' | '"' | '\'') => same,
                _ => return None,
            },
            _ if next == quote => return None,
            _ => next,
        });
    }
    Some(value)
}

const CONFERENCES: &str = "XMPP_MUC_MODULES";
const REMOVE: &str = "this setting may control access, so remove it only if you do not need it";
/// Modules whose work this server always does, or does by another variable.
const BUILT_IN: &str = "persistent_lobby muc_hide_all muc_meeting_id muc_password_whitelist jitsi_permissions \
    jitsi_session features_identity conference_duration external_services smacks bosh websocket ping \
    token_verification muc_max_occupants muc_lobby_rooms muc_breakout_rooms muc_displayname polls av_moderation speakerstats \
    room_metadata room_destroy limits_exception";
/// Modules that decide nothing.
const REPORTING: &str = "muc_census muc_size measure_message_count measure_stanza_counts http_openmetrics log_ringbuffer \
    debug_traceback jibri_session";
