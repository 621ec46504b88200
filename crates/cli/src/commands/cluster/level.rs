//! `xmpp cluster level`: which rules and formats are in force, the releases of the members, and
//! what keeps the next level from coming into force.

use std::fmt::Write as _;
use std::ops::RangeInclusive;
use std::time::Duration;

use clap::Subcommand;
use serde::Serialize;
use xmpp_admin::connection::AdminClient;
use xmpp_admin::progress::say;
use xmpp_node_api::admin::Request;
use xmpp_node_api::status::{BuildStatus, LevelStatus, NodeStatus};

use crate::managed;
use crate::{Answer, Failure, Output, done, prompt};

#[derive(Debug, Subcommand)]
pub(crate) enum LevelCommand {
    /// Raise the feature level to the highest that all members support. Members cannot be
    /// downgraded afterwards.
    Raise {
        /// Skip the confirmation prompt.
        #[arg(long)]
        yes: bool,
    },
}

/// The level, and the release of each member.
#[derive(Debug, Serialize)]
struct Levels<'a> {
    level: LevelStatus,
    members: Vec<Member<'a>>,
    /// The defaults that change when the level rises to the highest that the node supports.
    #[serde(skip_serializing_if = "<[_]>::is_empty")]
    effects: Vec<&'static str>,
}

#[derive(Debug, Serialize)]
struct Member<'a> {
    name: &'a str,
    build: Option<BuildStatus>,
}

impl<'a> Levels<'a> {
    fn of(status: &'a NodeStatus) -> Self {
        let level = status.level.clone().unwrap_or_default();
        let own = BuildStatus {
            version: Some(status.version.clone()),
            supported: level.supported,
        };
        let mut members = vec![Member {
            name: &status.name,
            build: Some(own),
        }];
        members.extend(status.peers.iter().map(|peer| Member {
            name: &peer.name,
            build: peer.build.clone(),
        }));
        members.sort_by_key(|member| member.name);

        let rise = level.current + 1..=level.supported;
        let effects = effects_of(rise).map(|(_, it)| it).collect();
        Self {
            level,
            members,
            effects,
        }
    }

    /// The newest level that all members support, if the cluster can rise; else the next one, if
    /// this release has one.
    fn target(&self) -> Option<u16> {
        let next = self.level.next()?;
        let supported = |member: &Member<'_>| member.build.as_ref().map(|build| build.supported);
        let common = self.members.iter().map(supported).min().flatten();
        Some(common.unwrap_or(next).max(next))
    }

    /// Whether a member's last report, or the lack of one, rules out this release's highest level.
    fn is_held_back(&self) -> bool {
        let falls_short = self.target().is_some_and(|it| it < self.level.supported);
        falls_short || !self.level.blocked_by.is_empty()
    }

    fn text(&self) -> String {
        let mut text = format!("Level : {}\n", self.level.current);
        // Writing to a string cannot fail.
        for Member { name, build } in &self.members {
            let _ = match build {
                None => writeln!(text, "Member: {name} does not answer"),
                Some(BuildStatus { version, supported }) => {
                    let version = version.as_deref().unwrap_or("0.1.0");
                    writeln!(
                        text,
                        "Member: {name} runs {version}, which supports levels up to {supported}"
                    )
                }
            };
        }
        let _ = match (self.target(), self.level.blocked_by.as_slice()) {
            (None, _) => writeln!(text, "Next  : none, this release supports no higher level"),
            (Some(next), []) => writeln!(
                text,
                "Next  : {next}, with `xmpp cluster level raise` or automatically after timing.raise_level_after"
            ),
            (Some(next), blocked) => writeln!(
                text,
                "Next  : {next}, as soon as every member supports it: {}",
                blocked.join("; ")
            ),
        };
        text + &self.effects_text(self.level.supported)
    }

    fn effects_text(&self, to: u16) -> String {
        let effects = effects_of(self.level.current + 1..=to);
        effects
            .map(|(level, it)| format!("Effect: from level {level}, {it}\n"))
            .collect()
    }
}

/// Runs `xmpp cluster level`.
pub(super) async fn show(client: &AdminClient, output: Output) -> Result<Answer, Failure> {
    let status = client.status().await?;
    let levels = Levels::of(&status);
    Answer::of(output, &levels, || levels.text())
}

/// Runs `xmpp cluster level raise`.
pub(super) async fn raise(
    client: &AdminClient,
    yes: bool,
    output: Output,
) -> Result<Answer, Failure> {
    let mut status = client.status().await?;
    if Levels::of(&status).is_held_back() {
        // The last member of an upgrade may have started only just now.
        tokio::time::sleep(RELEASE_REPORT_TIMEOUT).await;
        status = client.status().await?;
    }

    let levels = Levels::of(&status);
    let level = &levels.level;
    let Some(to) = levels.target() else {
        return Answer::of(output, level, || {
            format!(
                "Success: the cluster is at level {}, the highest that {} supports\n",
                level.current, status.version
            )
        });
    };
    if !level.blocked_by.is_empty() {
        return Err(Failure::refused(
            format!(
                "cannot raise the feature level to {to}: {}",
                level.blocked_by.join("; ")
            ),
            managed::either(
                "upgrade or start these members; if a member is permanently lost, run `xmpp rescue \
                 <file>` on its directory, then `xmpp cluster remove <name>`",
                "upgrade or start these members: `kubectl xmpp plan <cluster>` shows the \
                 operator's next step, or why it is waiting; if a member's volume is permanently \
                 lost, run `kubectl annotate pod <pod> xmppcluster.dev/replace=volume`",
            ),
        ));
    }
    say(levels.effects_text(to));
    if !yes {
        let warning = format!(
            "raising the feature level to {to} cannot be undone, and prevents a downgrade to releases that do not support it"
        );
        prompt::confirmed(&warning, "raise", "--yes")?;
    }
    let text = format!("the cluster is at level {to}");
    done(client, output, &Request::RaiseLevel { to }, &text).await
}

/// What these levels change for an existing cluster.
fn effects_of(levels: RangeInclusive<u16>) -> impl Iterator<Item = (u16, &'static str)> {
    let all = [(10, EFFECTS_OF_10), (11, EFFECTS_OF_11)].into_iter();
    all.filter(move |(level, _)| levels.contains(level))
        .flat_map(|(level, effects)| effects.iter().map(move |it| (level, *it)))
}

const EFFECTS_OF_11: &[&str] = &[
    "a file stays while any stored message names it; files that none names are erased after 7 days, unless they may be encrypted (see `xmpp erasure files`)",
    "without a total quota of your own, files can take four fifths of the space that each member has for its store",
    "a room that is open until it gets a member becomes private when its owner adds one in an app",
];
const EFFECTS_OF_10: &[&str] = &[
    "all applications create private rooms, and post for a user only where that user may speak (undo: `xmpp app set NAME --private-rooms=false`)",
    "members-only rooms of users are persistent, and keep their history",
    "open rooms with members or groups stay open; the doctor lists them, and `xmpp room close` makes them private",
    "an incoming hook stops when its room ends, and a hook whose room is missing waits for `xmpp room add`",
    "files with a retention of 30 days last as long as archived messages, until you set a retention again; their total quota stays (see `xmpp chat show`)",
    "offline messages expire with the archive, and files with a room's messages; existing retentions begin that after 7 days (see `xmpp erasure list`)",
    "owners cannot end rooms that are read-only or have a retention",
    "uploads are refused when a tenth of the stores' disks is left",
    "a new password from an administrator, an application, a Secret or an import ends the user's sessions",
    "an OpenID Connect login without groups ends the issuer's memberships, if its app has had the claim before",
    "Jitsi neither shows the claims of tokens nor stores private chat, unless presence-identity or store-messages was set",
    "other rooms do not show the claims of tokens (undo: `xmpp domain set DOMAIN --show-claims`)",
    "an application learns of conferences only if it names Jitsi's domains, or has the format event_sync",
];

/// How long members need to learn each other's releases. They ask once a second.
const RELEASE_REPORT_TIMEOUT: Duration = Duration::from_secs(2);

#[cfg(test)]
mod tests {
    use xmpp_node_api::testing::sample;

    use super::*;

    #[test]
    fn the_target_is_the_newest_level_that_all_members_support() {
        for (others, target) in [
            ([Some(6), Some(7)], 6),
            ([Some(4), Some(6)], 4),
            ([None, Some(6)], 1),
        ] {
            let mut status = sample(1);
            status.level = Some(LevelStatus {
                supported: 6,
                ..LevelStatus::default()
            });
            for (peer, supported) in status.peers.iter_mut().zip(others) {
                peer.build = supported.map(|supported| BuildStatus {
                    version: None,
                    supported,
                });
            }
            let levels = Levels::of(&status);
            assert_eq!(levels.target(), Some(target), "{others:?}");
        }
    }

    #[test]
    fn the_text_names_every_release_and_what_blocks() {
        let mut status = sample(1);
        status.version = "0.2.0 (1a2b3c4)".to_owned();
        status.level = Some(LevelStatus {
            current: 0,
            supported: 1,
            blocked_by: vec!["xmpp2 is old".to_owned(), "xmpp3 is away".to_owned()],
        });
        status.peers[0].build = Some(BuildStatus {
            version: None,
            supported: 0,
        });
        let text = Levels::of(&status).text();
        assert_eq!(
            text,
            "Level : 0\n\
             Member: xmpp1 runs 0.2.0 (1a2b3c4), which supports levels up to 1\n\
             Member: xmpp2 runs 0.1.0, which supports levels up to 0\n\
             Member: xmpp3 does not answer\n\
             Next  : 1, as soon as every member supports it: xmpp2 is old; xmpp3 is away\n"
        );
    }
}
