//! Polls. Any occupant can ask and answer, and a newcomer gets all polls with their votes.
//!
//! Bounds: a command has less than [`MAX_COMMAND_BYTES`], and a room has [`MAX_POLLS`] polls.

use serde::{Deserialize, Serialize};

use super::notice::notice;
use super::site::Service;
use super::state::{check_space, display_name};
use super::{REFUSED, Request, Site, change, conference, permissions};
use crate::error::StanzaCondition;
use crate::jid::BareJid;
use crate::modules::muc;
use crate::router::Effects;

const MAX_COMMAND_BYTES: usize = 1024;
const MAX_POLLS: usize = 128;

/// A poll without its votes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Poll {
    id: String,
    /// The nick and the display name of who has asked.
    sender: (String, Option<String>),
    question: String,
    answers: Vec<String>,
}

#[derive(Serialize, Deserialize)]
#[serde(
    tag = "command",
    rename_all = "kebab-case",
    rename_all_fields = "camelCase"
)]
enum Command {
    NewPoll {
        poll_id: String,
        question: String,
        answers: Vec<Answer>,
    },
    AnswerPoll {
        poll_id: String,
        answers: Vec<bool>,
    },
}

#[derive(Serialize, Deserialize)]
struct Answer {
    name: String,
    #[serde(skip_deserializing, skip_serializing_if = "Vec::is_empty")]
    voters: Vec<Voter>,
}

#[derive(Serialize)]
struct Voter {
    id: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    name: Option<String>,
}

/// A command with its sender.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Signed<'a> {
    #[serde(flatten)]
    command: &'a Command,
    sender_id: &'a str,
    #[serde(skip_serializing_if = "Option::is_none")]
    sender_name: Option<&'a str>,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct OldPoll<'a> {
    poll_id: &'a str,
    sender_id: &'a str,
    #[serde(skip_serializing_if = "Option::is_none")]
    sender_name: Option<&'a str>,
    question: &'a str,
    answers: Vec<Answer>,
}

#[derive(Serialize)]
struct OldPolls<'a> {
    command: &'static str,
    polls: Vec<OldPoll<'a>>,
}

pub(super) fn command(cx: &mut Effects<'_>, request: &Request<'_>) -> Result<(), StanzaCondition> {
    let seat = request.seat(cx, None)?;
    let text = request.child("json-message")?.text();
    let command: Command = Some(text)
        .filter(|it| it.len() < MAX_COMMAND_BYTES)
        .and_then(|it| serde_json::from_str(&it).ok())
        .ok_or(REFUSED)?;
    let room = seat.room()?;
    let name = seat.occupant(cx).and_then(display_name);
    let found = conference(cx, room).ok_or(REFUSED)?;
    let (Command::NewPoll { poll_id, .. } | Command::AnswerPoll { poll_id, .. }) = &command;
    match (
        &command,
        found.polls.iter().find(|(_, it)| it.id == *poll_id),
    ) {
        (Command::NewPoll { .. }, Some(_)) => return Err(StanzaCondition::NotAllowed),
        (Command::NewPoll { .. }, None)
            if !permissions::passes(
                cx,
                request.sender,
                room,
                "pollCreationRestricted",
                "create-polls",
            ) =>
        {
            return Err(StanzaCondition::NotAllowed);
        }
        (
            Command::NewPoll {
                question, answers, ..
            },
            None,
        ) if !answers.is_empty() && found.polls.len() < MAX_POLLS => {
            check_space(cx, room)?;
            let answers = answers.iter().map(|it| it.name.clone()).collect();
            let poll = Poll {
                id: poll_id.clone(),
                sender: (seat.nick.clone(), name.clone()),
                question: question.clone(),
                answers,
            };
            change(cx, room, |it| {
                it.polls.insert(&format!("{:03}", it.polls.len()), poll)
            });
        }
        (Command::AnswerPoll { answers, .. }, Some((number, poll)))
            if (1..=poll.answers.len()).contains(&answers.len()) =>
        {
            let votes = (0..poll.answers.len()).map(|at| {
                (
                    format!("{number}/{at}/{}", seat.nick),
                    answers.get(at) == Some(&true),
                )
            });
            let changed: Vec<(String, bool)> = votes
                .filter(|(key, chosen)| found.votes.contains_key(key) != *chosen)
                .collect();
            if changed.is_empty() {
                return Ok(());
            }
            check_space(cx, room)?;
            change(cx, room, |it| {
                for (key, chosen) in changed {
                    if chosen {
                        it.votes.insert(&key, name.clone())
                    } else {
                        drop(it.votes.remove(&key))
                    }
                }
            });
        }
        _ => return Err(REFUSED),
    }
    let signed = Signed {
        command: &command,
        sender_id: &seat.nick,
        sender_name: name.as_deref(),
    };
    muc::send_to_each(
        cx,
        room,
        &notice(request.site, Service::Polls, None, signed),
        |_, _| true,
    );
    Ok(())
}

pub(super) fn greet(cx: &mut Effects<'_>, site: &Site, room: BareJid<'_>, nick: &str) {
    let Some(found) = conference(cx, room).filter(|it| !it.polls.is_empty()) else {
        return;
    };
    let polls = found.polls.iter().map(|(number, poll)| {
        let voters = |at| {
            found
                .votes
                .below(format!("{number}/{at}/"))
                .map(|(id, name)| Voter {
                    id: id.to_owned(),
                    name: name.clone(),
                })
                .collect()
        };
        let answers = poll.answers.iter().enumerate().map(|(at, name)| Answer {
            name: name.clone(),
            voters: voters(at),
        });
        OldPoll {
            poll_id: &poll.id,
            sender_id: &poll.sender.0,
            sender_name: poll.sender.1.as_deref(),
            question: &poll.question,
            answers: answers.collect(),
        }
    });
    let stanza = notice(
        site,
        Service::Polls,
        None,
        OldPolls {
            command: "old-polls",
            polls: polls.collect(),
        },
    );
    muc::send_to_one(cx, room, nick, &stanza);
}
