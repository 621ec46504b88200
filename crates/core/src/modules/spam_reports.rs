//! Spam reports (XEP-0377): a user who blocks a JID can also report it. Reports wait for an
//! administrator, and are sent nowhere else.
//!
//! Bounds: [`MAX_REPORTS`] in all and [`MAX_OF_REPORTER`] of one user; a further one replaces the
//! oldest. A user has one report for each JID. A report expires after [`RETENTION`], and ends with
//! the user who has made it or whom it names.

use serde::{Deserialize, Serialize};

use super::clock;
use crate::jid::{BareJid, Jid};
use crate::module::{Event, Iq, Module, Outcome, Stored, Target};
use crate::ns;
use crate::router::{
    ChecksumHasher, ChecksumInput, ChecksummedMap, ConfigureError, Effects, Level, Router, Shared,
    levels,
};
use crate::tag::Child;

/// The maximum number of reports.
pub const MAX_REPORTS: usize = 1000;
const MAX_OF_REPORTER: usize = 50;
/// How long a report is kept, in milliseconds.
const RETENTION: u64 = 90 * 86_400_000;
const MAX_TEXT_BYTES: usize = 1024;
const MAX_STANZA_IDS: usize = 8;
const MAX_ID_BYTES: usize = 128;
/// Versions 0.2 and 0.3 of the standard.
const REPORTING: [&str; 2] = ["urn:xmpp:reporting:0", "urn:xmpp:reporting:1"];

#[derive(Clone, Copy)]
pub(crate) struct SpamReports(());

const THIS: SpamReports = SpamReports(());

/// What a user has reported.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Report {
    /// The bare JID of the user.
    pub reporter: Jid,
    /// The JID or domain that the user has blocked.
    pub reported: Jid,
    /// The reason that the user has given.
    pub reason: Reason,
    /// The user's own words, cut to 1 KiB.
    pub text: String,
    /// The ids of up to 8 messages, as the user's client knows them.
    pub stanza_ids: Vec<String>,
    /// When the report was made, in milliseconds since 1970.
    pub time: u64,
}

/// Why a JID was reported.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Reason {
    /// The JID has sent unwanted messages.
    Spam,
    /// Any other reason.
    Abuse,
}

impl Reason {
    /// `spam` or `abuse`.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Spam => "spam",
            Self::Abuse => "abuse",
        }
    }
}

/// The commands of this module.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Removes the reports with these numbers, as far as they exist.
    Dismiss(Vec<u64>),
}

levels!(Command { Dismiss => Level::SPAM_REPORTS });

/// All reports with their numbers, oldest first.
pub fn reports(
    router: &Router,
) -> impl DoubleEndedIterator<Item = (u64, &Report)> + ExactSizeIterator {
    let all = router.state(THIS).by_number.iter();
    all.map(|(number, report)| (*number, report))
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Reports {
    by_number: Shared<ChecksummedMap<u64, Report>>,
    last_number: u64,
}

impl Reports {
    fn numbers(&self, is_chosen: impl Fn(&Report) -> bool) -> Vec<u64> {
        let chosen = self.by_number.iter().filter(|(_, it)| is_chosen(it));
        chosen.map(|(number, _)| *number).collect()
    }

    fn remove(&mut self, numbers: &[u64]) {
        for number in numbers {
            self.by_number.to_mut().remove(number);
        }
    }

    fn remove_if(&mut self, is_removed: impl Fn(&Report) -> bool) {
        self.remove(&self.numbers(is_removed));
    }

    fn add(&mut self, new: Report) {
        self.remove_if(|it| it.reporter == new.reporter && it.reported == new.reported);
        let own = self.numbers(|it| it.reporter == new.reporter);
        if own.len() >= MAX_OF_REPORTER {
            self.remove(&own[..1]);
        } else if self.by_number.len() >= MAX_REPORTS {
            self.by_number.to_mut().pop_first();
        }
        self.last_number += 1;
        self.by_number.to_mut().insert(self.last_number, new);
    }
}

impl ChecksumInput for Report {
    fn feed(&self, hasher: &mut ChecksumHasher) {
        hasher.bytes(&postcard::to_stdvec(self).unwrap_or_default());
    }
}

impl Stored for Reports {
    /// [`MAX_REPORTS`] bounds it.
    fn size(&self) -> u64 {
        0
    }

    fn checksum(&self) -> u64 {
        self.by_number.checksum() ^ self.last_number
    }
}

impl Module for SpamReports {
    const SINCE: Level = Level::SPAM_REPORTS;
    const FEATURES: &[&str] = &[REPORTING[1]];
    const XEPS: &[(u16, &str)] = &[(377, "Spam Reporting")];

    type State = Reports;
    type User = ();
    type Session = ();
    type Command = Command;

    /// Leaves the answer to `blocking`. A report counts also if the blocklist is full.
    fn iq(cx: &mut Effects<'_>, iq: &Iq<'_>) -> Option<Outcome> {
        let (Target::Own(user), ("set", "block", ns::BLOCKING)) = (iq.target, iq.request) else {
            return None;
        };
        let block = iq.stanza.children().next();
        let block = block.filter(|_| !cx.is_anonymous(user))?;
        let now = clock::creation_time(cx);
        let items = block.children().filter(|it| it.name == "item");
        for report in items
            .filter_map(|it| read(user, &it, now))
            .take(MAX_OF_REPORTER)
        {
            let message = report.stanza_ids.first().map(String::as_str);
            cx.emit(Event::Reported(user, &report.reported, message));
            cx.change_state(THIS, |it| it.add(report));
        }
        None
    }

    fn on(cx: &mut Effects<'_>, event: Event<'_>) {
        if matches!(event, Event::Tick)
            && let Some(due) = Self::expiry(cx.state(THIS))
            && let Some(now) = clock::due(cx, due, RETENTION)
        {
            cx.change_state(THIS, |all| all.remove_if(|it| it.time + RETENTION <= now));
        }
    }

    fn command(
        cx: &mut Effects<'_>,
        Command::Dismiss(numbers): Command,
    ) -> Result<(), ConfigureError> {
        cx.change_state(THIS, |it| it.remove(&numbers));
        Ok(())
    }

    fn user_removed(cx: &mut Effects<'_>, user: BareJid<'_>, (): ()) {
        cx.change_state(THIS, |all| all.remove_if(|it| names(it, user)));
    }

    fn user_renamed(cx: &mut Effects<'_>, old: BareJid<'_>, new: BareJid<'_>) {
        cx.change_state(THIS, |all| {
            for number in all.numbers(|it| names(it, old)) {
                let reports = all.by_number.to_mut();
                let Some(mut report) = reports.remove(&number) else {
                    continue;
                };
                for jid in [&mut report.reporter, &mut report.reported] {
                    if jid.entity() == Some(old) {
                        *jid = new.to_jid();
                    }
                }
                reports.insert(number, report);
            }
        });
    }

    fn expiry(all: &Reports) -> Option<u64> {
        let (_, oldest) = all.by_number.first_key_value()?;
        Some(oldest.time + RETENTION)
    }
}

fn names(report: &Report, user: BareJid<'_>) -> bool {
    [&report.reporter, &report.reported]
        .iter()
        .any(|it| it.entity() == Some(user))
}

/// The report in an item of `<block/>`, if it has one.
fn read(reporter: BareJid<'_>, item: &Child<'_>, time: u64) -> Option<Report> {
    let is_report = |it: &Child<'_>| REPORTING.iter().any(|name| it.is("report", name));
    let report = item.children().find(is_report)?;
    let is_spam = report.child("spam").is_some()
        || report.value("reason").as_deref() == Some("urn:xmpp:reporting:spam");
    let text = report.text_of("text").unwrap_or_default();
    let ids = report.children().filter(|it| it.name == "stanza-id");
    let ids = ids.filter_map(|it| it.value("id"));
    Some(Report {
        reporter: reporter.to_jid(),
        reported: Jid::from_normalized(&item.value("jid")?).ok()?,
        reason: if is_spam { Reason::Spam } else { Reason::Abuse },
        text: text[..text.floor_char_boundary(MAX_TEXT_BYTES)].to_owned(),
        stanza_ids: ids
            .filter(|it| it.len() <= MAX_ID_BYTES)
            .take(MAX_STANZA_IDS)
            .map(String::from)
            .collect(),
        time,
    })
}
