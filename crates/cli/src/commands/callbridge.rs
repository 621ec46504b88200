//! `xmpp callbridge`: the Call Bridges and their secrets.
//!
//! While a node has no cluster, its bridges are kept in its directory, see
//! [`crate::home::bridge_file`].

mod limits;

use std::io::IsTerminal as _;
use std::path::{Path, PathBuf};

use clap::Subcommand;
use xmpp_files::secret::Interpretations;
use xmpp_node_api::admin::{Bridge, ErrorCode, Request, Response, Secret, call};
use zeroize::Zeroizing;

use self::limits::{LimitOptions, Set, bounds, limits_after};
use crate::home::Home;
use crate::home::bridge_file::{self, BridgeFile};
use crate::prompt::{self, first_reading, interpretations};
use crate::target::Target;
use crate::{Answer, Failure, Output, done, managed, typed_name};
use xmpp_admin::connection::{AdminClient, ClientError, Obstacle};
use xmpp_admin::nearest::instead;
use xmpp_net::secret::new_secret;
use xmpp_node_api::shell::word;

#[derive(Debug, Subcommand)]
pub(super) enum CallbridgeCommand {
    /// Add a bridge and print its secret.
    Add {
        /// Name of the bridge.
        #[arg(value_parser = typed_name)]
        name: String,
        /// File with the bridge's secret, or `-` for standard input [default: generate a secret].
        #[arg(long, value_name = "FILE")]
        secret_file: Option<PathBuf>,
        /// Allow up to 16 concurrent connections.
        #[arg(long)]
        shared: bool,
        /// Let the bridge manage the contacts, bookmarks and sent messages that users have at its
        /// domain (XEP-0356).
        #[arg(long)]
        gateway: bool,
    },
    /// Add a bridge with an existing secret from another node or server.
    AddSecret {
        /// Name of the bridge.
        #[arg(value_parser = typed_name)]
        name: String,
        /// File with the bridge's secret, or `-` for standard input [default: a prompt, or
        /// standard input].
        #[arg(long, value_name = "FILE")]
        secret_file: Option<PathBuf>,
    },
    /// List the bridges.
    List {
        /// Print the secrets too.
        #[arg(long)]
        reveal: bool,
    },
    /// Show one bridge.
    Show {
        /// Name of the bridge.
        #[arg(value_parser = typed_name)]
        name: String,
        /// Print the secrets too.
        #[arg(long)]
        reveal: bool,
    },
    /// Change the limits of a bridge, allow multiple connections, or make it a gateway. Omitted
    /// options keep their values.
    Set(Set),
    /// Set and print a new secret for a bridge. The old secret remains valid until you run
    /// `retire`.
    Rotate {
        /// Name of the bridge.
        #[arg(value_parser = typed_name)]
        name: String,
        /// File with the new secret, or `-` for standard input [default: generate a secret].
        #[arg(long, value_name = "FILE")]
        secret_file: Option<PathBuf>,
    },
    /// Revoke the old secret of a bridge after `rotate`.
    Retire {
        /// Name of the bridge.
        #[arg(value_parser = typed_name)]
        name: String,
    },
    /// Change the limits of a bridge. Omitted limits keep their values. Without options, all limits
    /// are removed.
    #[command(hide = true)]
    Limit {
        /// Name of the bridge.
        #[arg(value_parser = typed_name)]
        name: String,
        #[command(flatten)]
        limits: LimitOptions,
    },
    /// Allow up to 16 concurrent connections for a bridge.
    #[command(hide = true)]
    Share {
        /// Name of the bridge.
        #[arg(value_parser = typed_name)]
        name: String,
        /// Allow only one connection, and close all but the oldest.
        #[arg(long)]
        off: bool,
    },
    /// Remove a bridge and close its connections.
    Remove {
        /// Name of the bridge.
        #[arg(value_parser = typed_name)]
        name: String,
    },
}

impl CallbridgeCommand {
    pub(super) async fn execute(self, target: &Target, output: Output) -> Result<Answer, Failure> {
        if !matches!(self, Self::List { .. } | Self::Show { .. }) {
            managed::refuse("spec.bridges")?;
        }
        let rewrites = matches!(self, Self::Set(_) | Self::Limit { .. });
        let client = &target.client()?.with_current_reads(rewrites);
        if let Some(home) = target.set_up()
            && !belongs(&home, client).await?
        {
            return self.keep(&home, output);
        }
        match self {
            Self::Add {
                name,
                secret_file,
                shared,
                gateway,
            } => {
                let secret = secret_file.as_deref().map(interpretations).transpose()?;
                let mut bridge = put(client, &name, secret).await?;
                if gateway && !bridge.gateway {
                    let name = name.clone();
                    client.call(&Request::SetGateway { name, gateway }).await?;
                    bridge.gateway = true;
                }
                if shared && !bridge.shared {
                    client.call(&Request::ShareBridge { name, shared }).await?;
                    bridge.shared = true;
                }
                Answer::of(output, &bridge, || render(&bridge))
            }
            Self::AddSecret { name, secret_file } => {
                let secret = Some(known_secret(secret_file.as_deref())?);
                accepted(&name, &put(client, &name, secret).await?, output)
            }
            Self::Rotate { name, secret_file } => {
                let secret = secret_file.as_deref().map(first_reading).transpose()?;
                let bridge = client.request(call::RotateBridge { name, secret }).await?;
                Answer::of(output, &bridge, || render(&bridge))
            }
            Self::List { reveal } => {
                let bridges = list(client, reveal).await?;
                let text = |bridge: &Bridge| match output {
                    Output::Wide => render(bridge) + &generations(bridge),
                    _ => render(bridge),
                };
                Answer::of(output, &bridges, || bridges.iter().map(text).collect())
            }
            Self::Retire { name } => {
                let bridges = list(client, false).await?;
                let bridge = bridges.iter().find(|bridge| bridge.name == name);
                let bridge = bridge.ok_or_else(|| unknown(&name, &bridges))?;
                let [old, _] = bridge.secrets.as_slice() else {
                    return Err(Failure::refused(
                        format!("bridge {name} has no old secret to revoke"),
                        format!(
                            "first create a new secret with `xmpp callbridge rotate {name}`",
                            name = word(&name)
                        ),
                    ));
                };
                let text = format!("revoked the old secret of {name}");
                let generation = old.generation;
                done(
                    client,
                    output,
                    &Request::RetireSecret { name, generation },
                    &text,
                )
                .await
            }
            Self::Show { name, reveal } => show(&name, &list(client, reveal).await?, output),
            Self::Set(set) => set.execute(client, output).await,
            Self::Limit { name, limits } => {
                let limits = limits_after(client, &name, limits.read()).await?;
                let text = match limits.is_empty() {
                    true => format!("{name} has no individual limits"),
                    false => format!("{name} has these limits: {}", bounds(&limits)),
                };
                done(
                    client,
                    output,
                    &Request::LimitBridge { name, limits },
                    &text,
                )
                .await
            }
            Self::Share { name, off } => {
                let text = match off {
                    false => format!("{name} can have up to 16 concurrent connections"),
                    true => format!("{name} is limited to one connection"),
                };
                let shared = !off;
                done(
                    client,
                    output,
                    &Request::ShareBridge { name, shared },
                    &text,
                )
                .await
            }
            Self::Remove { name } => {
                let text = format!("removed {name}");
                done(client, output, &Request::RemoveBridge { name }, &text).await
            }
        }
    }
}

impl CallbridgeCommand {
    /// Does the same in the directory of a node without a cluster.
    fn keep(self, home: &Home, output: Output) -> Result<Answer, Failure> {
        let mut kept = BridgeFile::read(home)?;
        match self {
            Self::Add { gateway: true, .. } => Err(Failure::refused(
                "--gateway requires a cluster, and the node is not in a cluster yet",
                "add the bridge without --gateway, and run `xmpp callbridge set <name> --gateway` once the node is in a cluster",
            )),
            Self::Add { shared: true, .. } => Err(Failure::refused(
                "--shared requires a cluster, and the node is not in a cluster yet",
                "add the bridge without --shared, and run `xmpp callbridge set <name> --shared` once the node is in a cluster",
            )),
            Self::Add {
                name, secret_file, ..
            } => {
                let domain = bridge_file::domain(home)?;
                if kept.has(&name) {
                    return Err(Failure::refused(
                        format!("bridge {name} already exists"),
                        "run `xmpp callbridge list --reveal` to see its secret",
                    ));
                }
                let secret = match secret_file {
                    Some(file) => first_reading(&file)?,
                    None => new_secret().map_err(|error| Failure::Local(error.to_string()))?,
                };
                kept.put(&name, secret.clone())?;
                kept.save(home)?;
                let bridge = bridge_file::shown(&name, &domain, Some(secret));
                Answer::of(output, &bridge, || render(&bridge))
            }
            Self::AddSecret { name, secret_file } => {
                let secret = known_secret(secret_file.as_deref())?.first;
                kept.put(&name, Secret::new(secret.to_string()))?;
                kept.save(home)?;
                accepted(&name, &Response::Done {}, output)
            }
            Self::List { reveal } => {
                let bridges = match kept.len() {
                    0 => Vec::new(),
                    _ => kept.list(&bridge_file::domain(home)?, reveal),
                };
                Answer::of(output, &bridges, || bridges.iter().map(render).collect())
            }
            Self::Remove { name } => {
                if !kept.forget(&name) {
                    return Err(unknown(&name, &kept.list("", false)));
                }
                kept.save(home)?;
                Answer::of(output, &Response::Done {}, || {
                    format!("Success: removed {name}\n")
                })
            }
            Self::Show { name, reveal } => show(
                &name,
                &kept.list(&bridge_file::domain(home)?, reveal),
                output,
            ),
            Self::Set(_)
            | Self::Rotate { .. }
            | Self::Retire { .. }
            | Self::Limit { .. }
            | Self::Share { .. } => Err(Failure::refused(
                "this command requires a cluster, and the node is not in a cluster yet",
                "initialize or join a cluster first, or remove the bridge and add it again",
            )),
        }
    }
}

/// Reads or asks for the secret that a bridge has already.
fn known_secret(file: Option<&Path>) -> Result<Interpretations, Failure> {
    if file.is_some() || !std::io::stdin().is_terminal() {
        return interpretations(file.unwrap_or_else(|| Path::new("-")));
    }
    let typed = prompt::secret(None, QUESTION)?;
    prompt::interpretations_of("the input", typed.expose().as_bytes())
        .map_err(|fault| Failure::Usage(format!("the input {fault}")))
}

/// Adds a bridge, with a random secret if none is given. A bridge that is there already may have
/// the secret in either reading.
async fn put(
    client: &AdminClient,
    name: &str,
    secret: Option<Interpretations>,
) -> Result<Bridge, ClientError> {
    let request = |secret: Option<&Zeroizing<String>>| call::PutBridge {
        name: name.to_owned(),
        secret: secret.map(|secret| Secret::new(secret.to_string())),
    };
    let (first, former) = secret.map(|read| (read.first, read.former)).unzip();
    match (
        client.request(request(first.as_ref())).await,
        former.flatten(),
    ) {
        (Err(ClientError::Refused(error)), Some(former))
            if error.code == ErrorCode::BridgeExists =>
        {
            client.request(request(Some(&former))).await
        }
        (answer, _) => answer,
    }
}

/// Whether the node belongs to a cluster, which then has the bridges.
async fn belongs(home: &Home, client: &AdminClient) -> Result<bool, Failure> {
    match client.status().await {
        Ok(status) => Ok(status.cluster_id.is_some()),
        // The node is disabled. If it belongs to a cluster, the request to it will fail with a
        // hint.
        Err(ClientError::Unreachable { obstacle, .. }) if obstacle != Obstacle::Permission => {
            Ok(home.cluster_id().is_some())
        }
        Err(error) => Err(error.into()),
    }
}

fn show(name: &str, bridges: &[Bridge], output: Output) -> Result<Answer, Failure> {
    let bridge = bridges.iter().find(|it| it.name == name);
    let bridge = bridge.ok_or_else(|| unknown(name, bridges))?;
    Answer::of(output, bridge, || render(bridge))
}

fn unknown(name: &str, bridges: &[Bridge]) -> Failure {
    let known = bridges.iter().map(|bridge| &*bridge.name);
    let fix = instead(name, known, "xmpp callbridge list");
    Failure::refused(format!("bridge {name} does not exist"), fix)
}

fn accepted(
    name: &str,
    response: &impl serde::Serialize,
    output: Output,
) -> Result<Answer, Failure> {
    Answer::of(output, response, || {
        format!("Success: added {name} with the given secret\n")
    })
}

async fn list(client: &AdminClient, reveal: bool) -> Result<Vec<Bridge>, Failure> {
    Ok(client.request(call::ListBridges { reveal }).await?)
}

/// Prints one block for a bridge, with a line for each valid secret.
fn render(bridge: &Bridge) -> String {
    let mut text = format!(
        "***\nCallbridge : {}\nDomain     : {}\n",
        bridge.name, bridge.domain
    );
    for (age, entry) in bridge.secrets.iter().rev().enumerate() {
        let label = if age == 0 { "Secret    " } else { "Old secret" };
        let secret = entry.secret.as_ref().map_or(MASK, Secret::expose);
        text.push_str(&format!("{label} : {secret}\n"));
    }
    if !bridge.limits.is_empty() {
        text.push_str(&format!("Limits     : {}\n", bounds(&bridge.limits)));
    }
    if bridge.gateway {
        text.push_str("Gateway    : acts for users within its domain\n");
    }
    if bridge.shared {
        text.push_str("Shared     : by up to 16 connections\n");
    }
    text
}

fn generations(bridge: &Bridge) -> String {
    let generations = bridge
        .secrets
        .iter()
        .rev()
        .map(|entry| entry.generation.to_string());
    format!(
        "Generation : {}\n",
        generations.collect::<Vec<_>>().join(", ")
    )
}

/// The prompt for a secret.
const QUESTION: &str = "Enter callbridge secret";

const MASK: &str = "********";

#[cfg(test)]
mod tests {
    use xmpp_node_api::admin::BridgeLimits;

    use proptest::prelude::*;
    use xmpp_node_api::admin::BridgeSecret;
    use zeroize::Zeroizing;

    use super::*;
    use crate::commands::import::bridge_list::{Input, Options, read};

    proptest! {
            #[test]
            fn what_is_listed_can_be_imported_again(
                secrets in prop::collection::vec("[A-Za-z0-9+/:\"'\\\\$]{8,24}", 1..8),
            ) {
                let bridge = |(at, secret): (usize, &String)| Bridge {
                    name: format!("cb{at}"),
                    domain: "example.test".to_owned(),
                    secrets: ["an old secret", secret]
                        .iter()
                        .enumerate()
                        .map(|(at, secret)| BridgeSecret {
                            generation: at as u64 + 1,
                            secret: Some(Secret::new((*secret).to_owned())),
                        })
                        .collect(),
                    limits: BridgeLimits { queue_stanzas: Some(7), ..BridgeLimits::default() },
                    shared: false,
    gateway: false,
                };
                let text: String = secrets.iter().enumerate().map(bridge).map(|bridge| render(&bridge)).collect();
                let input = Input { name: "list".to_owned(), text: Zeroizing::new(text) };
                let found = read(&[input], &Options::default()).expect("what we print");
                let got: Vec<_> = found.bridges.iter().map(|bridge| bridge.secret.as_ref().map(|secret| secret.to_string())).collect();
                let expected: Vec<_> = secrets.iter().cloned().map(Some).collect();
                prop_assert_eq!(got, expected);
                prop_assert_eq!(found.skipped, Vec::<String>::new());
            }
        }
}
