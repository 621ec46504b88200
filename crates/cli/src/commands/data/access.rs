//! Asks before an import gives access back, and warns after it has disabled users.

use xmpp_admin::progress::say;
use xmpp_migrate::Named;

use super::previous::Previous;
use super::report::{MAX_SHOWN_CHANGES, Report, Totals, doubts_text, named_section};
use crate::terminal::inline;
use crate::{Failure, confirm, managed, prompt};

pub(super) const DOUBT: &str = "The source may be an older export: to match it, the import must give access back or undo later changes";

/// Asks at a terminal about the doubtful changes. A script imports without them.
pub(super) fn confirm_changes(previous: &mut Previous, report: &mut Report) -> Result<(), Failure> {
    if !confirm::is_interactive() {
        if !report.unconfirmed.is_empty() {
            previous.withhold_doubtful(&report.totals);
        }
        return Ok(());
    }

    let given_back = &report.totals.unconfirmed_access;
    if !given_back.0.is_empty() {
        let list = named_section("Changes that need a confirmation", given_back, usize::MAX);
        say(format_args!("{list}"));
        prompt::confirmed(DOUBT, "grant", "--current")?;
        previous.request.keep_withdrawn = false;
    }

    if !report.unconfirmed.is_empty() {
        let doubts = doubts_text(&std::mem::take(&mut report.unconfirmed));
        let warning = format!("{doubts}. To import without removing anything, use --keep-missing");
        prompt::confirmed(&warning, "remove", "--yes")?;
    }
    Ok(())
}

/// Warns on standard error, since a script that imports in batches does not expect this.
pub(super) fn warn_of_disabled(totals: &Totals) {
    let enable = managed::either("xmpp user enable", "kubectl xmpp user enable");
    for (why, Named { count, names }) in &totals.disabled.0 {
        let first = &names[..names.len().min(MAX_SHOWN_CHANGES)];
        let first = Vec::from_iter(first.iter().filter_map(|it| it.split(' ').next()));
        let more = if *count > first.len() as u64 {
            ", ..."
        } else {
            ""
        };
        say(format_args!(
            "Warning: the import has disabled {count} user(s), because {why}: {}{more}\n",
            inline(&first.join(", "))
        ));
    }

    if !totals.disabled.0.is_empty() {
        say(format_args!(
            "Fix: if you do not want that, run `{enable}` for each; import a partial export with --keep-missing\n"
        ));
    }
}
