//! `xmpp join` makes this host a member of the cluster that has invited it. Nothing is written
//! before the invitation was accepted.

use std::io::IsTerminal as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::Args;
use serde::Serialize;
use tokio::time::sleep;
use xmpp_admin::connection::{AdminClient, ClientError};
use xmpp_admin::progress::{say, with_wait_notice};
use xmpp_base::security::identity::PASSWORDS;
use xmpp_base::security::tls::authorities::{Authorities, NodeKey};
use xmpp_base::security::tls::invitation::enrolment::EnrolmentError;
use xmpp_base::security::tls::invitation::{Invitation, Malformed};
use xmpp_files::private::write_private;
use xmpp_node_api::admin::{Request, Secret};
use xmpp_node_api::config::validate_served_domain;
use xmpp_node_api::status::MemberRole;

use crate::commands::cluster::catching_up::{note, until_complete, with_progress};
use crate::commands::cluster::join::until_voter;
use crate::commands::invite;
use crate::dns_records::Records;
use crate::home::cluster_file::Unfinished;
use crate::home::{Home, local};
use crate::new_node::{Credentials, Host, Options, failed, occupied, ports, unfinished};
use crate::{Answer, Failure, Output, lifecycle, prompt};

/// Seconds in which a leader reaches a new member, also from far away.
const REACH_SECONDS: u32 = 8;

/// Arguments of `xmpp join`.
#[derive(Debug, Args)]
pub(crate) struct JoinCommand {
    /// Invitation printed by `xmpp init` or `xmpp invite`. Other users of this host can see
    /// command-line arguments, so prefer the prompt or --invitation-file [default: a prompt,
    /// or standard input].
    #[arg(value_parser = secret)]
    invitation: Option<Secret>,
    /// File with the invitation, or `-` for standard input.
    #[arg(long, value_name = "FILE", conflicts_with = "invitation")]
    invitation_file: Option<PathBuf>,
    #[command(flatten)]
    host: Options,
}

#[derive(Debug, Serialize)]
struct Joined {
    node: String,
    domain: String,
    voters: usize,
    tolerated_failures: u32,
    web_pages: String,
    #[serde(flatten)]
    records: Records,
}

impl JoinCommand {
    pub(crate) async fn execute(self, home: &Home, output: Output) -> Result<Answer, Failure> {
        let mut host = Host::open(home, self.host, Unfinished::Join)?;
        let invitation = read(self.invitation, self.invitation_file.as_deref())?;
        let (domain, web_passwords) = match host.is_member {
            true => (configure_again(&mut host, &invitation).await?, None),
            false => configure(&mut host, &invitation).await?,
        };
        let joined = join(&host, &invitation, domain, web_passwords).await;
        let joined = joined.map_err(unfinished)?;
        host.finish()?;
        Answer::of(output, &joined, || joined.text())
    }
}

/// Gets a certificate and writes the files of the node. Returns the domain and the accounts of the
/// web pages.
async fn configure(
    host: &mut Host<'_>,
    invitation: &Invitation,
) -> Result<(String, Option<Secret>), Failure> {
    let key = NodeKey::generate().map_err(failed)?;
    let enrol = invitation.enrol(&host.name, key.request().map_err(failed)?);
    let enrolled = with_wait_notice(&format!("contacting {}", invitation.address), enrol).await;
    let (enrolled, own) = enrolled.map_err(|error| not_enrolled(invitation, error))?;
    if validate_served_domain(&enrolled.domain).is_some() {
        return Err(not_enrolled(invitation, EnrolmentError::Malformed));
    }
    let credentials = Credentials {
        authorities: enrolled.authorities,
        key,
        certificate: enrolled.certificate,
    };
    let domain = enrolled.domain;
    let address = host.address.unwrap_or(own);
    host.configure(&domain, address, Some(credentials)).await?;
    Ok((domain, enrolled.web_passwords))
}

/// Applies the options to a node that the cluster has admitted in an earlier run, and returns the
/// domain. The node has its certificate, so the invitation may have expired.
async fn configure_again(host: &mut Host<'_>, invitation: &Invitation) -> Result<String, Failure> {
    let ca = Authorities::read(host.home.dir()).and_then(|it| it.internal());
    if !invitation.pins(&ca.map_err(failed)?) {
        return Err(occupied(host.home));
    }
    let domain = host.file.text("xmpp", "domain");
    let domain = domain.unwrap_or_default().to_owned();
    let address = host.address.map_or_else(|| ports::guess(host.home), Ok)?;
    host.configure(&domain, address, None).await?;
    Ok(domain)
}

async fn join(
    host: &Host<'_>,
    invitation: &Invitation,
    domain: String,
    web_passwords: Option<Secret>,
) -> Result<Joined, Failure> {
    let client = host.start().await?;
    if host.has_moved && is_unreached(&client).await {
        // The cluster goes on trying the old address. It has given the node nothing, so a new node
        // can take its place.
        lifecycle::stop(host.home).await?;
        host.home.remove_state()?;
        host.start().await?;
    }
    if let Some(accounts) = web_passwords {
        let file = host.home.state()?.join(PASSWORDS);
        write_private(&file, accounts.expose().as_bytes()).map_err(|error| local(&file, &error))?;
    }
    let request = Request::Join {
        address: invitation.address.clone(),
        bridges: Vec::new(),
    };
    let waiting = "joining: waiting for this node to catch up with the cluster";
    let joined = tokio::select! {
        joined = with_wait_notice(waiting, with_progress(&client, until_voter(&client, &request))) => joined,
        () = stays_unreached(&client) => return Err(unreached(host)),
    };
    // A node that was admitted in an earlier run goes on joining by itself, and may be done
    // already.
    if let Err(error) = joined
        && !lifecycle::votes(&client).await
    {
        return Err(error);
    }

    let waiting = "joining: waiting for the store to be copied";
    let status = with_wait_notice(waiting, with_progress(&client, until_complete(&client))).await?;
    say(note(&status));
    let others = status
        .peers
        .iter()
        .filter(|it| it.role == MemberRole::Voter);
    Ok(Joined {
        node: host.name.clone(),
        domain,
        voters: 1 + others.count(),
        tolerated_failures: status.tolerated_failures(),
        web_pages: host.web_pages(),
        records: Records::of(&client).await?,
    })
}

/// Whether the cluster has admitted the node, and no leader has ever reached it.
async fn is_unreached(client: &AdminClient) -> bool {
    let status = client.status().await;
    status.is_ok_and(|it| it.cluster_id.is_some() && it.term == 0)
}

/// Ends only if that has lasted for [`REACH_SECONDS`] seconds.
async fn stays_unreached(client: &AdminClient) {
    let mut seconds = 0;
    while seconds < REACH_SECONDS {
        sleep(Duration::from_secs(1)).await;
        seconds = if is_unreached(client).await {
            seconds + 1
        } else {
            0
        };
    }
}

fn unreached(host: &Host<'_>) -> Failure {
    let address = host.file.text("peer", "advertise").unwrap_or_default();
    Failure::refused(
        format!(
            "the cluster admitted {}, but cannot reach it at {address}",
            host.name
        ),
        "open that TCP port to the other hosts, or set the correct address with --listen or --advertise; `xmpp cluster status -o wide` on a member shows the cause",
    )
}

impl Joined {
    fn text(&self) -> String {
        let survives = match self.tolerated_failures {
            0 if self.voters < 3 => "three members are required to tolerate one failure".to_owned(),
            0 => "it tolerates no failure until more of them are ready: see `xmpp cluster status`"
                .to_owned(),
            lost => format!("the cluster tolerates the failure of {lost} member(s)"),
        };
        format!(
            "Success: {} has joined the cluster for {}, which has {} members; {survives}\n\n{}",
            self.node,
            self.domain,
            self.voters,
            self.records.text()
        )
    }
}

fn secret(text: &str) -> Result<Secret, std::convert::Infallible> {
    Ok(Secret::new(text.to_owned()))
}

fn read(argument: Option<Secret>, file: Option<&Path>) -> Result<Invitation, Failure> {
    let text = match (argument, file) {
        (Some(text), _) if text.expose() != "-" => text.expose().to_owned().into(),
        (_, Some(file)) => prompt::read_text(file)?,
        _ if std::io::stdin().is_terminal() => prompt::unseen("Invitation: ")?.into(),
        _ => prompt::read_text(Path::new("-"))?,
    };
    found_in(&text).map_err(|fault| {
        Failure::Usage(format!(
            "{fault}; copy the whole line that `xmpp init` or `xmpp invite` printed"
        ))
    })
}

/// The invitation in a text, which may be all that `xmpp init` or `xmpp invite` has printed.
fn found_in(text: &str) -> Result<Invitation, Malformed> {
    let mut lines = text.lines();
    let line = lines.find_map(|line| line.trim_start().strip_prefix(invite::COMMAND));
    line.unwrap_or(text).trim().trim_matches('\'').parse()
}

fn not_enrolled(invitation: &Invitation, error: EnrolmentError) -> Failure {
    let address = &invitation.address;
    let fix = match error {
        EnrolmentError::Refused(error) => return Failure::Client(ClientError::Refused(error)),
        EnrolmentError::Unreachable(_) => format!(
            "the inviting member must be running, and its TCP port {} must be open to this host. To join through another \
             member, run `xmpp invite` on that member",
            address.port()
        ),
        EnrolmentError::Handshake(
            rustls::Error::InvalidMessage(_)
            | rustls::Error::NoApplicationProtocol
            | rustls::Error::AlertReceived(rustls::AlertDescription::NoApplicationProtocol),
        ) => format!(
            "port {} is not a peer port; use the address exactly as `xmpp invite` printed it",
            address.port()
        ),
        EnrolmentError::OtherCluster => "create a new invitation with `xmpp invite` on any member. Possible causes: the invitation \
        was copied incorrectly, the port is not a peer port, or the inviting node was reinstalled. The remote host could not be \
        verified, so the invitation's secret was not sent".to_owned(),
        EnrolmentError::Handshake(_) => "check this host's clock. Also check that the address points to the member, not to a proxy \
        that terminates TLS".to_owned(),
        EnrolmentError::Malformed => "use the same release on all hosts".to_owned(),
    };
    Failure::refused(format!("cannot join through {address}: {error}"), fix)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_invitation_is_found_in_all_that_people_paste() {
        let rest = format!("{}/{}", "0".repeat(64), "S".repeat(32));
        for address in ["192.0.2.30:7222", "[2001:db8::1]:7222"] {
            let plain = format!("{address}/{rest}");
            let printed = invite::text(&xmpp_node_api::admin::Invitation {
                invitation: Some(Secret::new(plain.clone())),
                ..Default::default()
            });
            for text in [
                plain.clone(),
                format!("  {plain}\r\n"),
                format!("xmpp join {plain}"),
                format!("Success\n\n{printed}\nPublish these\n"),
            ] {
                let found = found_in(&text).map(|it| it.text());
                assert_eq!(found, Ok(Secret::new(plain.clone())), "{text}");
            }
        }
    }
}
