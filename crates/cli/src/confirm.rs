//! The confirmation of commands that erase users' data: they say how much, ask, and repeat the
//! amount after their success. Others keep the
//! settings that they do not name.
//!
//! A command asks if standard input and standard error are terminals. Otherwise it runs in a
//! script, where [`InScripts`] decides.

use std::cell::Cell;
use std::io::IsTerminal as _;

use bytesize::ByteSize;
use xmpp_admin::connection::AdminClient;
use xmpp_admin::progress::say;
use xmpp_node_api::admin::{
    ErasureScope, ErasureSize, ErasureTarget, MAX_ERASURE_TARGETS, Settings, call,
};

use crate::{Failure, prompt};

/// What a command does without a terminal and without `--yes`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum InScripts {
    /// The command erases.
    Proceeds,
    /// The command fails with the text of the question.
    NeedsYes,
}

/// A change that erases data.
#[derive(Debug)]
pub(crate) struct Erasure<'a> {
    /// What happens, as a sentence without its full stop.
    pub(crate) warning: String,
    pub(crate) targets: &'a [ErasureTarget],
    /// Single rooms.
    pub(crate) rooms: &'a [String],
    /// The word that confirms it.
    pub(crate) word: &'a str,
    pub(crate) in_scripts: InScripts,
}

impl Erasure<'_> {
    /// Succeeds if the command may go on. One that proceeds in scripts asks only if there is
    /// something to erase.
    pub(crate) async fn confirm(self, client: &AdminClient, yes: bool) -> Result<(), Failure> {
        let size = self.ask(client, yes, |size| size).await?;
        size.into_iter().for_each(note_erased);
        Ok(())
    }

    /// Like [`Self::confirm`], for a command that erases only a `part` of what its targets have, or
    /// does so later. Returns the amount, if it is known.
    pub(crate) async fn ask(
        self,
        client: &AdminClient,
        yes: bool,
        part: fn(ErasureSize) -> ErasureSize,
    ) -> Result<Option<ErasureSize>, Failure> {
        if !self.targets.is_empty() || !self.rooms.is_empty() {
            warn_of_held_deletions(client).await;
        }

        let size = self.measure(client).await.map(part);
        let proceeds = self.in_scripts == InScripts::Proceeds;
        if yes || (proceeds && !is_interactive()) {
            // The command itself reports what is wrong.
            return Ok(size.ok());
        }
        let size = size?;
        let amount = match described(&size) {
            Some(amounts) => format!("This permanently erases {amounts}"),
            None if proceeds => return Ok(None),
            None => "No stored data is erased".to_owned(),
        };
        prompt::confirmed(&format!("{}. {amount}", self.warning), self.word, "--yes")?;
        Ok(Some(size))
    }

    /// Long lists take several requests, and data that is in the scope of two of them is counted
    /// twice.
    async fn measure(&self, client: &AdminClient) -> Result<ErasureSize, Failure> {
        let targets = self
            .targets
            .chunks(MAX_TARGETS_PER_REQUEST)
            .map(|it| ErasureScope {
                targets: it.to_vec(),
                ..ErasureScope::default()
            });
        let rooms = self
            .rooms
            .chunks(MAX_TARGETS_PER_REQUEST)
            .map(|it| ErasureScope {
                rooms: it.to_vec(),
                ..ErasureScope::default()
            });
        let mut sum = ErasureSize::default();
        for scope in targets.chain(rooms) {
            let size = client.request(call::MeasureErasure(scope)).await?;
            sum.users += size.users;
            sum.rooms += size.rooms;
            sum.messages += size.messages;
            sum.incomplete |= size.incomplete;
            sum.waiting += size.waiting;
            sum.file_bytes += size.file_bytes;
            sum.deletions_wait |= size.deletions_wait;
        }
        Ok(sum)
    }
}

/// The amounts as a list for people; `None` if there are none.
pub(crate) fn described(size: &ErasureSize) -> Option<String> {
    size.described(|it| ByteSize(it).to_string())
}

/// Notes what the command is about to erase.
pub(crate) fn note_erased(size: ErasureSize) {
    ERASED.set(Some(size));
}

/// Repeats that amount. Call it once the command has succeeded.
pub(crate) fn report_erased() {
    if let Some(amounts) = ERASED.take().as_ref().and_then(described) {
        say(format_args!("Erased: {amounts}\n"));
    }
}

thread_local! {
    /// A command runs on the thread that later prints its result.
    static ERASED: Cell<Option<ErasureSize>> = const { Cell::new(None) };
}

/// Says that an erasure leaves files in the bucket, if it does. The command itself reports a node
/// that does not answer.
pub(crate) async fn warn_of_held_deletions(client: &AdminClient) {
    let status = client.status().await.ok();
    if status
        .and_then(|it| it.awaits_takeover?.deletions)
        .is_some()
    {
        say(
            "Warning: this cluster was restored, so the deletion of erased files in the bucket waits\n\
             Fix: if the original is permanently gone, run `xmpp cluster take-over`\n",
        );
    }
}

/// Asks at a terminal before settings are reset that the command does not name. A script proceeds.
pub(crate) fn reset_of_settings(warning: &str, yes: bool) -> Result<(), Failure> {
    match yes || !is_interactive() {
        true => Ok(()),
        false => prompt::confirmed(warning, "replace", "--yes"),
    }
}

/// The settings from which a partial change starts.
pub(crate) async fn current_settings(
    client: &AdminClient,
    domain: Option<&str>,
) -> Result<Settings, Failure> {
    let domain = domain.map(str::to_owned);
    Ok(*client.request(call::RevealSettings { domain }).await?)
}

/// Whether somebody can see a question, and answer it.
pub(crate) fn is_interactive() -> bool {
    std::io::stdin().is_terminal() && std::io::stderr().is_terminal()
}

/// This many addresses of usual length fit into the body of a request.
const MAX_TARGETS_PER_REQUEST: usize = MAX_ERASURE_TARGETS / 2;
