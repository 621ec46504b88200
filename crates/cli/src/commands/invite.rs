//! `xmpp invite` makes an invitation for further hosts, or revokes all invitations.

use clap::Args;
use xmpp_admin::connection::AdminClient;
use xmpp_node_api::admin::{Invitation, Invite, call};
use xmpp_node_api::time::parse_duration;

use crate::{Answer, Failure, Output};

/// What stands before an invitation in the line that people copy.
pub(super) const COMMAND: &str = "xmpp join ";

/// Arguments of `xmpp invite`.
#[derive(Debug, Args)]
pub(crate) struct InviteCommand {
    /// Lifetime of the invitation, such as 10m. The maximum is 24h [default: 1h].
    #[arg(long, value_name = "TIME", value_parser = seconds)]
    valid_for: Option<u32>,
    /// Revoke the invitations of all members instead of creating one. Hosts that have already
    /// joined are not affected.
    #[arg(long, conflicts_with = "valid_for")]
    revoke: bool,
}

impl InviteCommand {
    pub(crate) async fn execute(
        self,
        client: &AdminClient,
        output: Output,
    ) -> Result<Answer, Failure> {
        let wanted = Invite {
            valid_seconds: self.valid_for,
            revoke: self.revoke,
        };
        let made = ask(client, wanted).await?;
        let answer = Answer::of(output, &made, || {
            match (made.revoked, &made.unreached[..]) {
                (None, _) => text(&made),
                (Some(count), []) => {
                    format!("Success: revoked {count} invitation(s); no valid invitation remains\n")
                }
                (Some(count), unreached) => format!(
                    "Warning: revoked {count} invitation(s), but these members did not answer: {}\nFix: repeat the command on those members if they are running; a node's invitations expire when it stops\n",
                    unreached.join(", ")
                ),
            }
        })?;
        let found = !made.unreached.is_empty();
        Ok(Answer { found, ..answer })
    }
}

pub(super) async fn ask(client: &AdminClient, wanted: Invite) -> Result<Invitation, Failure> {
    Ok(*client.request(call::Invite(Box::new(wanted))).await?)
}

/// The line that joins further hosts, after a sentence about it.
pub(super) fn text(made: &Invitation) -> String {
    let until = made.expires.map(|it| it.shown()).unwrap_or_default();
    let invitation = made.invitation.as_ref().map_or("", |it| it.expose());
    // Shells take the brackets of an IPv6 address for a pattern.
    let quote = if invitation.contains('[') { "'" } else { "" };
    format!(
        "Run this line on each additional host before {until} UTC, and keep it secret:\n{COMMAND}{quote}{invitation}{quote}\n"
    )
}

fn seconds(text: &str) -> Result<u32, &'static str> {
    let seconds = parse_duration(text).ok().map(|it| it.as_secs());
    seconds
        .and_then(|it| u32::try_from(it).ok())
        .filter(|it| Invite::SECONDS.contains(it))
        .ok_or("must be a duration from 1s to 24h, such as 10m")
}
