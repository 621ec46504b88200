//! `xmpp user invite`, `reset-password` and `invitation`: links with which people choose their own
//! passwords.

use std::fmt::Write as _;

use clap::{Args, Subcommand, ValueEnum};
use qrcode::render::unicode::Dense1x2;
use qrcode::{EcLevel, QrCode};
use xmpp_admin::connection::{AdminClient, unpack};
use xmpp_admin::progress::say;
use xmpp_doctor::{Platform, setup};
use xmpp_node_api::admin::{
    InvitationKind, InvitationLink, Request, Secret, UserInvitation, UserInvitations, call,
};
use xmpp_node_api::time::parse_duration;

use super::typed_user;
use crate::terminal::inline;
use crate::{Answer, Failure, Output, done, typed_name};

#[derive(Debug, Args)]
pub(crate) struct Invite {
    /// Name or address of the new user [default: the person chooses a name].
    #[arg(value_parser = typed_user)]
    name: Option<String>,
    /// Domain in which the person chooses a name [default: the first domain].
    #[arg(long, value_parser = typed_name, conflicts_with = "name")]
    domain: Option<String>,
    /// Name by which others see the new user.
    #[arg(long, value_name = "TEXT")]
    display_name: Option<String>,
    /// Group whose contacts and rooms the new user gets. It is created if it does not exist. Can
    /// be repeated.
    #[arg(long, value_name = "NAME")]
    group: Vec<String>,
    /// Further room that the new user joins. Can be repeated.
    #[arg(long, value_name = "ROOM")]
    room: Vec<String>,
    /// Number of people who can create an account with the link, at most 10000. More than one
    /// requires `xmpp domain set --multi-use-invitations` [default: 1].
    #[arg(long, value_name = "NUMBER", value_parser = clap::value_parser!(u32).range(1..=10_000))]
    uses: Option<u32>,
    /// Lifetime of the link, such as 12h or 30d. The maximum is 90d [default: 7d].
    #[arg(long, value_name = "TIME", value_parser = seconds)]
    valid_for: Option<u32>,
    /// How to print the QR code.
    #[arg(long, value_enum, default_value = "dark")]
    qr: Qr,
}

#[derive(Debug, Args)]
pub(crate) struct ResetPassword {
    /// Name or address of the user.
    #[arg(value_parser = typed_user)]
    name: String,
    /// Lifetime of the link, such as 12h or 7d. The maximum is 90d [default: 1d].
    #[arg(long, value_name = "TIME", value_parser = seconds)]
    valid_for: Option<u32>,
    /// How to print the QR code.
    #[arg(long, value_enum, default_value = "dark")]
    qr: Qr,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum Qr {
    /// For a terminal with a dark background.
    Dark,
    /// For a terminal with a light background.
    Light,
    /// Print no QR code.
    None,
}

#[derive(Debug, Subcommand)]
pub(crate) enum InvitationCommand {
    /// List the pending invitations and password resets, and show the settings.
    List {
        /// List only those for or by this user.
        #[arg(value_parser = typed_user)]
        name: Option<String>,
    },
    /// Revoke an invitation or password reset.
    #[command(visible_alias = "revoke")]
    Remove {
        /// ID of the invitation, as printed by `xmpp user invitation list`, or its link.
        id: String,
    },
    /// Set who may invite new users, and the URL of landing pages.
    #[command(group = clap::ArgGroup::new("change").required(true).multiple(true))]
    Set {
        /// Full address or domain of users who may invite new users from their apps. Can be
        /// repeated. Replaces the current list.
        #[arg(long, value_name = "ADDRESS", group = "change")]
        inviter: Vec<String>,
        /// Let only administrators invite new users. This is the default.
        #[arg(long, group = "change", conflicts_with = "inviter")]
        no_inviters: bool,
        /// Public URL of the HTTPS port. An empty value restores the default, which is the URL for
        /// file uploads.
        #[arg(long, group = "change")]
        url: Option<String>,
    },
}

impl Invite {
    pub(super) async fn execute(
        self,
        client: &AdminClient,
        output: Output,
    ) -> Result<Answer, Failure> {
        let request = call::InviteUser {
            name: self.name,
            domain: self.domain,
            valid_seconds: self.valid_for,
            display_name: self.display_name,
            groups: self.group,
            rooms: self.room,
            uses: self.uses.filter(|it| *it > 1),
        };
        let response = crate::access::change(client, &request.into()).await?;
        let link: InvitationLink = unpack("the node", response)?;
        answer(client, output, &link, self.qr).await
    }
}

impl ResetPassword {
    pub(super) async fn execute(
        self,
        client: &AdminClient,
        output: Output,
    ) -> Result<Answer, Failure> {
        let request = call::ResetPassword {
            name: self.name,
            valid_seconds: self.valid_for,
        };
        let response = crate::access::change(client, &request.into()).await?;
        let link: InvitationLink = unpack("the node", response)?;
        answer(client, output, &link, self.qr).await
    }
}

impl InvitationCommand {
    pub(super) async fn execute(
        self,
        client: &AdminClient,
        output: Output,
    ) -> Result<Answer, Failure> {
        match self {
            Self::List { name } => {
                let list = client.request(call::ListUserInvitations { name }).await?;
                Answer::of(output, &list, || render_list(&list))
            }
            Self::Remove { id } => {
                let id = Secret::new(id);
                let revoked = client.request(call::RevokeUserInvitation { id }).await?;
                Answer::of(output, &revoked, || {
                    format!("Success: revoked invitation {}\n", revoked.id)
                })
            }
            Self::Set {
                inviter,
                no_inviters,
                url,
            } => {
                let inviters = (no_inviters || !inviter.is_empty()).then_some(inviter);
                let request = Request::SetUserInvitations { inviters, url };
                done(
                    client,
                    output,
                    &request,
                    "updated the settings for invitations",
                )
                .await
            }
        }
    }
}

/// Prints a new link, and warns if the invitee's devices will not trust the server.
async fn answer(
    client: &AdminClient,
    output: Output,
    link: &InvitationLink,
    qr: Qr,
) -> Result<Answer, Failure> {
    // The link cannot be shown again, so a failure here must not hide it.
    let status = client.status().await.ok();
    let mut private = status.iter().flat_map(|it| &it.private_certificates);
    let private = private.find(|it| it.domain == link.invitation.domain());

    let mut text = render_link(link, qr);
    if let Some(private) = private {
        let warning = setup::invitation_warning(private, link.url.is_some());
        let fix = setup::public_certificate().on(&Platform::current());
        say(format_args!("Warning: {warning}\nFix: {fix}\n"));

        if let Some(fingerprint) = &private.ca_fingerprint {
            let _ = writeln!(text, "CA fingerprint (SHA-256): {fingerprint}");
        }
    }
    Answer::of(output, link, || text)
}

fn render_link(link: &InvitationLink, qr: Qr) -> String {
    let UserInvitation {
        id,
        kind,
        address,
        expires,
        ..
    } = &link.invitation;
    let purpose = match kind {
        InvitationKind::Reset => {
            format!("sets a new password for {address} and ends the user's sessions")
        }
        _ if address.contains('@') => format!("creates the user {address}"),
        _ => format!("creates a user at {address}"),
    };
    let mut text = qr_code(link.uri.expose(), qr).unwrap_or_default();
    let _ = writeln!(
        text,
        "Invitation {id} {purpose}.\nIt works {}, until {} UTC. Keep it secret; it cannot be shown again.\n\nLink for apps: {}",
        link.invitation.how_often(),
        expires.shown(),
        link.uri.expose()
    );
    match &link.url {
        Some(url) => text + &format!("Link to send:  {}\n", url.expose()),
        None => {
            text + "To also get a link for browsers, set the public URL of the HTTPS port: xmpp user invitation set --url URL\n"
        }
    }
}

/// `None` if none is wanted, or if the link is too long for one.
fn qr_code(link: &str, qr: Qr) -> Option<String> {
    // A block has the colour of the text, and scanners expect dark modules on a light ground.
    let (dark, light) = match qr {
        Qr::Dark => (Dense1x2::Light, Dense1x2::Dark),
        Qr::Light => (Dense1x2::Dark, Dense1x2::Light),
        Qr::None => return None,
    };
    let code = QrCode::with_error_correction_level(link, EcLevel::L).ok()?;
    Some(code.render().dark_color(dark).light_color(light).build() + "\n\n")
}

fn render_list(list: &UserInvitations) -> String {
    let line = |[id, kind, expires, address]: [&str; 4]| {
        inline(&format!("{id:<12}  {kind:<18}  {expires:<20}  {address}")) + "\n"
    };
    let mut text = match list.invitations.is_empty() {
        true => "There are no pending invitations.\n".to_owned(),
        false => line(["ID", "KIND", "EXPIRES (UTC)", "ADDRESS"]),
    };
    for it in &list.invitations {
        let address = match &it.creator {
            Some(creator) if *creator != it.address => format!("{}, by {creator}", it.address),
            None if it.application.is_some() => {
                format!("{}, by {}", it.address, it.described_creator())
            }
            _ => it.address.clone(),
        };
        text += &line([&it.id, it.kind.as_str(), &it.expires.shown(), &address]);
        let uses = it.uses.map(|uses| ("Uses left", uses.to_string()));
        for (label, value) in uses.into_iter().chain(it.welcome()) {
            text += &line(["", "", "", &format!("{label}: {value}")]);
        }
    }
    let inviters = list.inviters.iter().map(String::as_str);
    let inviters: Vec<&str> = ["administrators"].into_iter().chain(inviters).collect();
    let url = list.url.as_deref().unwrap_or("none");
    text + &format!(
        "\nMay invite new users: {}\nLanding pages:        {url}\n",
        inviters.join(", ")
    )
}

fn seconds(text: &str) -> Result<u32, &'static str> {
    let seconds = match text.strip_suffix('d') {
        Some(days) => days.parse::<u32>().ok().map(|it| u64::from(it) * 86_400),
        None => parse_duration(text).ok().map(|it| it.as_secs()),
    };
    seconds
        .and_then(|it| u32::try_from(it).ok())
        .filter(|it| UserInvitation::SECONDS.contains(it))
        .ok_or("must be a duration from 1s to 90d, such as 12h")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lifetime_may_be_given_in_days() {
        assert_eq!([seconds("90d"), seconds("2h")], [Ok(7_776_000), Ok(7200)]);
        for bad in ["91d", "0d", "7", "d", "4294967295d"] {
            assert!(seconds(bad).is_err(), "{bad}");
        }
    }

    #[test]
    fn the_margin_of_a_qr_code_is_light_on_either_background() {
        let margin = |qr| qr_code("xmpp:a.test", qr)?.chars().next();
        let margins = [Qr::Dark, Qr::Light, Qr::None].map(margin);
        assert_eq!(margins, [Some('\u{2588}'), Some(' '), None]);
    }
}
