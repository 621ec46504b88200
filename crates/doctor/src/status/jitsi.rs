//! Findings about Jitsi Meet: no conference works without jicofo, a videobridge that jicofo sees,
//! and ports for both and for browsers. An installation may also store or show more than Jitsi's
//! Prosody does.

use xmpp_node_api::admin::{JitsiStatus, Videobridge};
use xmpp_node_api::shell::word;
use xmpp_node_api::status::NodeStatus;
use xmpp_rules::Level;

use crate::code::Code;
use crate::finding::{Finding, Severity, node_object};
use crate::fix::Fix;

pub(super) fn findings(status: &NodeStatus) -> Vec<Finding> {
    let Some(jitsi) = &status.jitsi else {
        return Vec::new();
    };
    let mut found: Vec<Finding> = ports(status, jitsi).into_iter().collect();
    // A node that is not ready may not know who has come since.
    if status.ready.ok {
        found.extend(focus(jitsi));
        found.extend(videobridges(jitsi));
        let level = status.level.as_ref().map_or(0, |it| it.current);
        found.extend(privacy(jitsi, Level(level)));
    }
    found
}

fn privacy(jitsi: &JitsiStatus, level: Level) -> Vec<Finding> {
    let domain = &jitsi.domain;
    let finding = |code: Code, feature: &str, what: &str| {
        let cause = if jitsi.chosen.iter().any(|it| it == feature) {
            "an administrator has set it"
        } else if level < Level::JITSI_CHAT {
            "it cannot be changed before cluster level 9"
        } else {
            "Jitsi was set up before cluster level 9"
        };
        // The level rises unattended, which must not change the doctor's exit code.
        Finding::new(code, Severity::Notice, format!("domain {domain}"), what)
            .with_evidence_line(format!("the feature {feature} is on, because {cause}"))
    };

    let mut found = Vec::new();
    if jitsi.archives_chat {
        let what = "the private chat of conferences stays in the archive of each participant who has an account";
        let fix = Fix::new("to store no further messages, ").and(Fix::either(
            format!(
                "run `xmpp jitsi setup --domain {domain} --without store-messages`",
                domain = word(domain)
            ),
            "set spec.jitsi.features.storeMessages of XmppCluster <cluster> to false",
        ));
        found.push(finding(Code::JitsiChatArchived, "store_messages", what).with_fix(fix));
    }
    if jitsi.shows_claims {
        let what =
            "all participants, including guests, see context.user and context.group of each token";
        let fix = Fix::new(
            "remove the module presence_identity from Jitsi's variables if they list it, and ",
        );
        let fix = fix.and(Fix::either(
            format!(
                "run `xmpp jitsi setup --domain {domain} --without presence-identity`",
                domain = word(domain)
            ),
            "set spec.jitsi.features.presenceIdentity of XmppCluster <cluster> to false",
        ));
        found.push(finding(Code::JitsiClaimsShown, "presence_identity", what).with_fix(fix));
    }
    found
}

fn ports(status: &NodeStatus, jitsi: &JitsiStatus) -> Option<Finding> {
    let serves = status.serves.as_ref()?;
    let has_websocket = status
        .web_apps
        .as_ref()
        .is_some_and(|it| it.websocket.is_some());
    let missing = [
        (
            serves.client.is_none(),
            "clients.listen is disabled, but jicofo and the videobridges require it",
        ),
        (
            serves.http.is_none() && !has_websocket,
            "clients.http_listen and clients.websocket_listen are disabled, but browsers require \
             one of them",
        ),
        // If jicofo is connected, the installation works without that proxy.
        (
            serves.http.is_none() && has_websocket && !jitsi.focus_connected,
            "clients.http_listen is disabled, but the proxy for Jitsi requires it",
        ),
    ];
    let missing: Vec<String> = missing
        .into_iter()
        .filter(|(is, _)| *is)
        .map(|(_, what)| what.to_owned())
        .collect();
    let name = &status.name;
    (!missing.is_empty()).then(|| {
        Finding::new(
            Code::JitsiPortMissing,
            Severity::Warning,
            node_object(name),
            format!("Jitsi cannot use {name}"),
        )
        .with_evidence(missing)
        .with_fix(Fix::either(
            format!(
                "on {name}, run `xmpp jitsi listen <address of Jitsi's host>`, then `xmpp disable` \
                 and `xmpp enable`"
            ),
            "set spec.jitsi of XmppCluster <cluster>, and the operator opens the ports",
        ))
    })
}

fn focus(jitsi: &JitsiStatus) -> Option<Finding> {
    (!jitsi.focus_connected).then(|| {
        Finding::new(
            Code::JicofoMissing,
            Severity::Fault,
            format!("user {}", jitsi.focus),
            "jicofo is not connected, so no conference can start",
        )
        .with_evidence_line(format!("{} is not connected to any node", jitsi.focus))
        .with_fix(format!("start jicofo; {CONNECT}"))
    })
}

fn videobridges(jitsi: &JitsiStatus) -> Vec<Finding> {
    let connected = || jitsi.videobridges.iter().filter(|it| it.connected);
    if connected().next().is_none() {
        let what = "no videobridge is connected, so conferences with more than two participants \
            have no audio or video";
        let user = &jitsi.videobridge_user;
        let finding = Finding::new(
            Code::VideobridgeMissing,
            Severity::Fault,
            format!("user {user}"),
            what,
        );
        return vec![
            finding
                .with_evidence_line(format!(
                    "no videobridge has announced itself through the account {user}"
                ))
                .with_fix(format!("start a videobridge; {CONNECT}")),
        ];
    }
    let severity = match connected().any(|it| it.seen_by_focus) {
        true => Severity::Warning,
        false => Severity::Fault,
    };
    let unseen = |bridge: &Videobridge| {
        let what = "jicofo cannot use a videobridge because jicofo is not in the room that the \
            videobridge joined";
        Finding::new(
            Code::VideobridgeUnseen,
            severity,
            format!("videobridge {}", bridge.name),
            what,
        )
        .with_evidence_line(format!("the videobridge is in {}", bridge.brewery))
        .with_fix(
            "set the same JVB_BREWERY_MUC and XMPP_INTERNAL_MUC_DOMAIN for jicofo and the \
             videobridge; if the values already match, restart jicofo",
        )
    };
    // Without jicofo, that finding says it all.
    connected()
        .filter(|it| jitsi.focus_connected && !it.seen_by_focus)
        .map(unseen)
        .collect()
}

const CONNECT: &str = "if it is already running, check its log for login errors: XMPP_SERVER must \
    point to port 5222 of the nodes, and XMPP_AUTH_DOMAIN and the password must match the \
    cluster's settings";

#[cfg(test)]
mod tests {
    use xmpp_node_api::testing::sample;

    use super::*;

    #[test]
    fn archived_chat_and_shown_claims_are_notices_at_any_level() {
        assert!(privacy(&JitsiStatus::default(), Level(9)).is_empty());

        let jitsi = JitsiStatus {
            archives_chat: true,
            shows_claims: true,
            chosen: vec!["presence_identity".to_owned()],
            ..JitsiStatus::default()
        };
        let found = |level| {
            privacy(&jitsi, Level(level))
                .iter()
                .map(|it| format!("{} {:?}", it.code, it.severity))
                .collect::<Vec<_>>()
        };
        assert_eq!(
            found(9),
            ["jitsi_chat_archived Notice", "jitsi_claims_shown Notice"]
        );
        assert_eq!(
            found(8),
            ["jitsi_chat_archived Notice", "jitsi_claims_shown Notice"]
        );
    }

    #[test]
    fn a_conference_needs_jicofo_and_a_videobridge_that_it_sees() {
        let found = |focus_connected, bridges: &[(bool, bool)]| {
            let mut status = sample(2);
            let bridge = |&(connected, seen_by_focus)| Videobridge {
                connected,
                seen_by_focus,
                ..Videobridge::default()
            };
            status.jitsi = Some(JitsiStatus {
                focus_connected,
                videobridges: bridges.iter().map(bridge).collect(),
                ..JitsiStatus::default()
            });
            status.serves = None;
            findings(&status)
                .iter()
                .map(|it| format!("{} {:?}", it.code, it.severity))
                .collect::<Vec<_>>()
                .join(", ")
        };
        assert_eq!(found(true, &[(true, true), (false, true)]), "");
        assert_eq!(found(false, &[(true, false)]), "jicofo_missing Fault");
        assert_eq!(found(true, &[(false, true)]), "videobridge_missing Fault");
        assert_eq!(found(true, &[(true, false)]), "videobridge_unseen Fault");
        assert_eq!(
            found(true, &[(true, false), (true, true)]),
            "videobridge_unseen Warning"
        );
    }
}
