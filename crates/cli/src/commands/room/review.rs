//! `xmpp room review`: the members who may have added themselves by registering a nickname.

use std::collections::BTreeMap;

use clap::Args;
use xmpp_admin::connection::AdminClient;
use xmpp_node_api::admin::{AffiliationName, Request, RoomSettings, call};

use crate::terminal::inline;
use crate::{Answer, Failure, Output, prompt};

#[derive(Debug, Args)]
pub(crate) struct Review {
    /// Name of the room, or its full address if it is not in the default service [default: all
    /// rooms].
    name: Option<String>,
    /// Confirm the listed members of this room.
    #[arg(long, requires = "name", conflicts_with = "remove")]
    keep: bool,
    /// End the memberships of the listed members of this room.
    #[arg(long, requires = "name")]
    remove: bool,
    /// Skip the confirmation prompt for --remove.
    #[arg(long)]
    yes: bool,
}

/// The addresses of members, by the address of their room.
type Members = BTreeMap<String, Vec<String>>;

impl Review {
    pub(super) async fn execute(
        self,
        client: &AdminClient,
        output: Output,
    ) -> Result<Answer, Failure> {
        let found = find(client, self.name.clone()).await?;

        let summary = if found.is_empty() {
            "No members await a review"
        } else if self.keep {
            affiliate(client, &found, AffiliationName::Member).await?;
            if find(client, self.name).await? == found {
                return Err(Failure::refused(
                    "the cluster cannot record a confirmation at its present feature level",
                    "check `xmpp cluster level`, and repeat this command after the level has risen",
                ));
            }
            "Success: confirmed these members"
        } else if self.remove {
            if !self.yes {
                let warning = format!(
                    "These memberships will end, even those of invited users who have only reserved a nickname: {}",
                    inline(
                        &found
                            .values()
                            .flatten()
                            .cloned()
                            .collect::<Vec<_>>()
                            .join(", ")
                    )
                );
                prompt::confirmed(&warning, "remove", "--yes")?;
            }
            affiliate(client, &found, AffiliationName::None).await?;
            "Success: removed these members"
        } else {
            "These members may have added themselves. Decide for one with `xmpp room set ROOM` and --member or \
             --unaffiliate, or for all with `xmpp room review ROOM` and --keep or --remove"
        };

        Answer::of(output, &found, || {
            let mut text = String::new();
            for (room, members) in &found {
                text += &format!("Room      : {}\n", inline(room));
                text.extend(
                    members
                        .iter()
                        .map(|it| format!("Member    : {}\n", inline(it))),
                );
            }
            format!("{text}{summary}\n")
        })
    }
}

async fn find(client: &AdminClient, name: Option<String>) -> Result<Members, Failure> {
    let names = match name {
        Some(name) => vec![name],
        None => {
            let rooms = super::list(client).await?.rooms.into_iter();
            rooms
                .filter(|it| it.needs_review)
                .map(|it| it.jid)
                .collect()
        }
    };

    let mut found = Members::new();
    for name in names {
        let details = client.request(call::ShowRoom { name }).await?;
        for member in details
            .affiliations
            .into_iter()
            .filter(|it| it.self_registered)
        {
            found
                .entry(details.room.jid.clone())
                .or_default()
                .push(member.jid);
        }
    }
    Ok(found)
}

async fn affiliate(
    client: &AdminClient,
    found: &Members,
    new: AffiliationName,
) -> Result<(), Failure> {
    for (room, members) in found {
        for batch in members.chunks(BATCH_SIZE) {
            let request = Request::SetRoom {
                name: room.clone(),
                settings: RoomSettings::default(),
                affiliations: batch.iter().map(|it| (it.clone(), new)).collect(),
                bookmark: None,
            };
            crate::access::change(client, &request).await?;
        }
    }
    Ok(())
}

/// The most affiliations in one request.
const BATCH_SIZE: usize = 100;
