//! What an import tells: what the source has, what is left out, and what must be done first.

use std::collections::{BTreeMap, BTreeSet};

use bytesize::ByteSize;
use serde::Serialize;
use xmpp_migrate::{DomainKind, Label, Named, Names, Notes, RecordKind, Remarks};
use xmpp_node_api::admin::merge::{Differences, MergeOutcome};
use xmpp_node_api::admin::transfer::RecordData;

use super::access::DOUBT;
use super::other_servers::OtherServers;
use crate::terminal::inline;

/// The most names of one kind of change in the text. JSON has more.
pub(super) const MAX_SHOWN_CHANGES: usize = 20;

/// The number of entries of each [`RecordKind`].
#[derive(Debug, Default, Serialize)]
pub(super) struct Found(pub(super) BTreeMap<Label, u64>);

impl Found {
    pub(super) fn count(&mut self, data: &RecordData) {
        let (kind, count) = RecordKind::of(data);
        *self.0.entry(kind.into()).or_default() += count;
    }

    pub(super) fn text(&self) -> String {
        self.0
            .iter()
            .rev()
            .filter(|it| *it.1 > 0)
            .map(|(kind, count)| format!("{count:>10}  {}\n", kind.text))
            .collect()
    }
}

/// What one pass over a source has found, and what the node has answered.
#[derive(Debug, Default, Serialize)]
pub(super) struct Totals {
    pub(super) found: Found,
    pub(super) new_users: u64,
    /// About the bytes that are added to each budget, and to the store.
    pub(super) budgets: BTreeMap<String, u64>,
    pub(super) store_bytes: u64,
    /// How many more users `clients.users` allows, and its value.
    #[serde(skip)]
    pub(super) user_space: Option<(u64, u64)>,
    /// The maximum number of rooms, if the cluster reports it.
    #[serde(skip)]
    pub(super) max_rooms: Option<u64>,
    #[serde(flatten)]
    pub(super) remarks: Remarks,
    /// What follows the source in the users and rooms of an earlier import.
    pub(super) changes: Names,
    /// The changes that give access back and need `--current`, by topic. They are differences too.
    #[serde(skip)]
    pub(super) unconfirmed_access: Names,
    /// The existing users whom the import disables, by the reason.
    #[serde(skip)]
    pub(super) disabled: Names,
    /// The users who were removed here, and whom the import adds again.
    #[serde(skip)]
    pub(super) returning: BTreeSet<String>,
    pub(super) other_servers: OtherServers,
    /// The number of removed entries, and that of all entries, by topic.
    #[serde(skip)]
    pub(super) removals: BTreeMap<String, (u64, u64)>,
    /// Whether the administrator has said that the source is incomplete, so that what it lacks is
    /// no difference.
    #[serde(skip)]
    pub(super) keeps_missing: bool,
}

impl Totals {
    // The texts are JSON keys of the report, so they must not be reworded after a release.
    pub(super) fn add_differences(&mut self, found: Differences) {
        self.add_access(&found);

        let topic = found.topic.as_str();
        let count = found.count;
        if found.outcome == MergeOutcome::Removed {
            self.removals.entry(topic.to_owned()).or_default().0 += count;
        }
        let subject = match topic {
            "removed_users" | "reused_names" | "locked_users" => "users".to_owned(),
            "reused_rights" | "vacant_rights" | "confusable_rights" => {
                "contacts and affiliations".to_owned()
            }
            "failed_changes" => "entries".to_owned(),
            "pubsub_settings" => "pubsub settings, affiliations and subscriptions".to_owned(),
            _ => topic_text(topic),
        };
        let (list, what) = match (found.outcome, topic) {
            (_, "removed_users") => (
                &mut self.remarks.differences,
                "imported as disabled, because they were removed or renamed in this cluster: enable or remove each",
            ),
            (_, "reused_names") => (
                &mut self.remarks.differences,
                "skipped, because they were removed or renamed in this cluster and somebody else has the name",
            ),
            (_, "reused_rights") => (
                &mut self.remarks.differences,
                "skipped, because they belong to a former user whose name somebody else has now",
            ),
            (_, "vacant_rights") => (
                &mut self.remarks.differences,
                "skipped, because they belong to a user who was removed or renamed in this cluster",
            ),
            (_, "confusable_rights") => (
                &mut self.remarks.differences,
                "skipped, because apps cannot tell the name of their user from another one: use --rename",
            ),
            (_, "failed_changes") => (
                &mut self.remarks.differences,
                "not updated, because the cluster has refused the change: fix the cause of the skipped data, and import again",
            ),
            (_, "locked_users") => (
                &mut self.changes,
                "still disabled by their directory, whatever the source says",
            ),
            (MergeOutcome::Unconfirmed, _) => (
                &mut self.remarks.differences,
                "left as they are, because the change gives access back or comes from an outdated export: confirm with --yes",
            ),
            (MergeOutcome::Updated, "accounts" | "room_archives") => {
                (&mut self.changes, "disabled, as in the source")
            }
            (MergeOutcome::Updated, _) => (&mut self.changes, "updated from the source"),
            (MergeOutcome::Removed, "accounts" | "room_archives") => {
                (&mut self.changes, "enabled, as in the source")
            }
            (MergeOutcome::Removed, "users") => (
                &mut self.changes,
                "disabled, because the source no longer has them",
            ),
            (MergeOutcome::Removed, "rooms") => (
                &mut self.changes,
                "destroyed, because the source no longer has them",
            ),
            (MergeOutcome::Removed, _) => (
                &mut self.changes,
                "removed, because the source no longer has them",
            ),
            (MergeOutcome::Withheld, _) if self.keeps_missing => return,
            (MergeOutcome::Withheld, _) => (
                &mut self.remarks.differences,
                "kept, because the source may be incomplete or damaged",
            ),
            (MergeOutcome::Kept, "users" | "rooms" | "pubsub_nodes") => (
                &mut self.remarks.differences,
                "kept although the source no longer has them, because they may be in use in this cluster",
            ),
            (MergeOutcome::Kept, _) => (
                &mut self.remarks.differences,
                "kept, because they were changed in this cluster or are not known to come from this source",
            ),
        };
        let text = format!("{subject} {what}");
        let names = found.names;
        list.extend(&Names([(text, Named { count, names })].into()));
    }

    fn add_access(&mut self, found: &Differences) {
        if found.topic == "removed_users" {
            self.returning.extend(found.names.iter().cloned());
        }

        let (list, text) = match (found.outcome, found.topic.as_str()) {
            (MergeOutcome::Unconfirmed, topic) => (&mut self.unconfirmed_access, topic_text(topic)),
            (MergeOutcome::Removed, "users") => (
                &mut self.disabled,
                "the source no longer has them".to_owned(),
            ),
            (MergeOutcome::Updated, "accounts") => (
                &mut self.disabled,
                "they are disabled in the source".to_owned(),
            ),
            _ => return,
        };

        let count = found.count;
        let names = found.names.clone();
        list.extend(&Names([(text, Named { count, names })].into()));
    }
}

/// A topic of a merge, for people.
pub(super) fn topic_text(topic: &str) -> String {
    topic.replace("pep_", "PEP ").replace('_', " ")
}

/// Something that must be done before an import.
#[derive(Debug, Serialize)]
pub(super) struct Step {
    pub(super) why: String,
    pub(super) fix: String,
}

#[derive(Debug, Serialize)]
pub(super) struct Report {
    pub(super) dry_run: bool,
    pub(super) formats: BTreeSet<&'static str>,
    pub(super) domains: BTreeMap<String, DomainKind>,
    #[serde(flatten)]
    pub(super) totals: Totals,
    pub(super) steps: Vec<Step>,
    /// The removals that need `--yes`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) unconfirmed: Vec<String>,
    /// Why the import has not come to its end.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) interrupted: Option<String>,
}

impl Report {
    pub(super) fn text(&self) -> String {
        let totals = &self.totals;
        let formats: Vec<_> = self.formats.iter().copied().collect();
        let domains: Vec<_> = self.domains.keys().map(|it| inline(it)).collect();
        let mut text = format!(
            "Source: {}, with {}\n{}",
            formats.join(" and "),
            domains.join(", "),
            totals.found.text()
        );
        text += &section("Skipped", &totals.remarks.left_out);
        text += &section("Notes", &totals.remarks.notes);
        text += &totals.other_servers.text();
        text += &named_section(
            "Changes since the previous import",
            &totals.changes,
            MAX_SHOWN_CHANGES,
        );
        text += &named_section(
            "Differences from the source",
            &totals.remarks.differences,
            usize::MAX,
        );
        if !self.unconfirmed.is_empty() {
            text += &format!(
                "\n{}. If it is complete, add --yes. If not, add --keep-missing.\n",
                inline(&doubts_text(&self.unconfirmed))
            );
        }
        if !totals.unconfirmed_access.0.is_empty() {
            text += &format!("\n{DOUBT}. If it is the current export, add --current.\n");
        }
        if self.dry_run && totals.user_space.is_some() {
            let needs = totals
                .budgets
                .iter()
                .map(|(name, bytes)| (name.as_str(), *bytes))
                .chain([("the store", totals.store_bytes)]);
            let needs: String = needs
                .filter(|it| it.1 > 0)
                .map(|(name, bytes)| format!("{:>10}  {name}\n", ByteSize(bytes).to_string()))
                .collect();
            text += &format!(
                "\nThe import adds about:\n{:>10}  users\n{needs}",
                totals.new_users
            );
        }
        let differs = !totals.remarks.differences.0.is_empty();
        let but = if totals.remarks.left_out.0.is_empty() {
            ""
        } else {
            ", except the skipped entries"
        };
        text + &match (&self.interrupted, self.dry_run) {
            (Some(why), _) => format!(
                "\nThe import was interrupted: {why}\nRun the same command again to resume. No duplicates are created.\n"
            ),
            (None, true) if self.steps.is_empty() => {
                format!("\nNothing was changed. Run without --dry-run to import this data{but}.\n")
            }
            (None, true) => format!(
                "\nNothing was changed. Do this first, then repeat the dry run:\n{}\n",
                steps_text(&self.steps)
            ),
            (None, false) if differs => format!(
                "\nImported all data{but}, but rights or visibility differ from the source. Review the differences above.\n"
            ),
            (None, false) => format!("\nSuccess: imported all data{but}.\n"),
        }
    }
}

/// A sentence without its full stop.
pub(super) fn doubts_text(doubts: &[String]) -> String {
    format!(
        "The source may be incomplete: to match it, the import must {}",
        doubts.join(", and ")
    )
}

/// Lists the `max` first names of each text.
pub(super) fn named_section(title: &str, all: &Names, max: usize) -> String {
    let mut lines = Vec::new();
    for (text, Named { count, names }) in &all.0 {
        lines.push(format!("{count:>10}  {}:", inline(text)));
        lines.extend(
            names
                .iter()
                .take(max)
                .map(|it| format!("{:14}{}", "", inline(it))),
        );
        let rest = count.saturating_sub(names.len().min(max) as u64);
        lines.extend((rest > 0).then(|| format!("{:14}and {rest} more", "")));
    }
    if lines.is_empty() {
        String::new()
    } else {
        format!("\n{title}:\n{}\n", lines.join("\n"))
    }
}

pub(super) fn steps_text(steps: &[Step]) -> String {
    steps
        .iter()
        .map(|it| format!("  {}:\n    {}", inline(&it.why), inline(&it.fix)))
        .collect::<Vec<_>>()
        .join("\n")
}

pub(super) fn section(title: &str, notes: &Notes) -> String {
    let lines = notes.0.values().map(|note| {
        let more = if note.examples.len() >= 3 && note.count > 3 {
            ", ..."
        } else {
            ""
        };
        let examples = if note.examples.is_empty() {
            String::new()
        } else {
            format!(" ({}{more})", note.examples.join(", "))
        };
        format!(
            "{:>10}  {}{}\n",
            note.count,
            inline(&note.text),
            inline(&examples)
        )
    });
    if notes.0.is_empty() {
        String::new()
    } else {
        format!("\n{title}:\n{}", lines.collect::<String>())
    }
}
