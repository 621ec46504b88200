//! A member is killed while everybody is online, and its devices resume at the others.

use std::net::SocketAddr;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result};
use futures::future::try_join_all;

use super::Day;
use crate::beside::day::desk::{Desk, Step};
use crate::company::content::text;
use crate::company::{Topic, address, seeded};
use crate::crowd::Session;

/// How one device got its session back.
pub(in crate::beside::day) struct Resumed {
    /// The time since the kill.
    pub(in crate::beside::day) after: Duration,
    pub(in crate::beside::day) retries: u32,
}

impl Day<'_> {
    /// Kills a member that the server has written off. Each person with a device there gets one
    /// message: half of them just before the kill, and the others just after it.
    pub(in crate::beside::day) async fn fail_over(&self, victim: usize) -> Result<Vec<Resumed>> {
        let (mut stranded, mut people) = (Vec::new(), Vec::new());
        for (person, device) in self.devices() {
            if self.node_of(person, device) == victim {
                let own = &self.people[person];
                let found = own.desks[device].get().zip(own.sessions[device].get());
                let (desk, session) = found.context("the morning comes first")?;
                desk.expect_loss();
                stranded.push((desk, session));
                people.push(person);
            }
        }
        people.dedup();
        let (early, late) = people.split_at(people.len() / 2);

        self.write_to(early, victim).await?;
        let killed = Instant::now();
        self.server.kill(victim).await;

        let port = |node: usize| self.server.nodes[node].client;
        let survivors: Vec<SocketAddr> = self.server.members().map(port).collect();
        let placed = stranded.into_iter().zip(survivors.into_iter().cycle());
        let resuming = placed.map(|((desk, session), to)| resume(desk, session, to, killed));
        let (resumed, ()) = tokio::try_join!(try_join_all(resuming), self.write_to(late, victim))?;
        Ok(resumed)
    }

    /// Sends each person a message. The senders are on other members, because these clients do not
    /// repeat their own stanzas when they resume.
    async fn write_to(&self, people: &[usize], victim: usize) -> Result<()> {
        // Nothing waits for this step: the end of the phase counts the messages that are missing.
        let step = Step::new();
        for &to in people {
            let contacts = self.present(self.company.contacts(to));
            let survives = |contact: &usize| self.node_of(*contact, 0) != victim;
            let from = contacts.into_iter().find(survives);
            let from = from.context("a person has no contact on another member")?;

            let children = text(&mut seeded(Topic::Failover, to), true);
            let desks = self.in_chat(from, to);
            let (_, message) = self.message(desks, &step, ("chat", &address(to)), &children);
            self.desk(from)?.send(message).await?;
        }
        Ok(())
    }
}

async fn resume(
    desk: &Desk,
    session: &Session,
    to: SocketAddr,
    killed: Instant,
) -> Result<Resumed> {
    let (handled, mut retries) = (desk.lost().await, 0);
    desk.continue_with(session.resume(to, handled, &mut retries).await?);
    Ok(Resumed {
        after: killed.elapsed(),
        retries,
    })
}
