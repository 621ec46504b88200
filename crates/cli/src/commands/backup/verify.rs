//! `xmpp backup verify` checks a backup with the files that it needs, or all backups of a directory
//! or bucket.
//!
//! Most files have checksums in clear, which find accidental damage without a key. With the key,
//! each file is also decrypted, which authenticates it, and its state is rebuilt from the chain.

use std::collections::BTreeMap;
use std::io;

use clap::Args;
use serde::Serialize;
use xmpp_admin::progress::say;
use xmpp_backup::age::{Key, Kind};
use xmpp_backup::chain::Known;
use xmpp_backup::{BackupError, Locked, Replay};
use xmpp_node_api::wire_text::ERROR_PREFIX;

use super::address::{Chosen, Source};
use super::chain::{self, Broken, Member};
use super::location::Location;
use super::progress::{Meter, ProgressOption};
use super::secrets::OpenWith;
use super::shown::{printable, write_report};
use super::{blocking, is_on, local};
use crate::{Answer, Failure, Output, managed};

const STEP: &str = "verifying";

#[derive(Debug, Args)]
pub(super) struct VerifyCommand {
    #[command(flatten)]
    source: Source,
    /// In a directory or bucket, verify only the newest backup and its chain [env:
    /// XMPP_BACKUP_VERIFY_NEWEST=true].
    #[arg(long)]
    newest: bool,
    #[command(flatten)]
    open: OpenWith,
    #[command(flatten)]
    progress: ProgressOption,
}

#[derive(Debug, Default, Serialize)]
struct Report {
    /// Whether the contents were checked, and not only the checksums.
    decrypted: bool,
    /// The verdict on each backup by its name, which sorts by time.
    backups: BTreeMap<String, Verdict>,
}

#[derive(Debug, Serialize)]
struct Verdict {
    status: Status,
    #[serde(skip_serializing_if = "Option::is_none")]
    problem: Option<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
enum Status {
    Ok,
    Missing,
    Damaged,
    /// The file is intact, but one that it needs is not.
    BrokenChain,
    /// The backup cannot be read, or needs a key that was not given.
    Unchecked,
}

impl VerifyCommand {
    pub(super) async fn execute(self, output: Output) -> Result<Answer, Failure> {
        let meter = Meter::new(self.progress, output);
        let with = self.open;
        if is_on(super::identify::VARIABLE) {
            return super::identify::report(&self.source, with, meter, output).await;
        }

        let report = match self.source.all().await? {
            Some((location, mut names)) => {
                if self.newest || is_on("XMPP_BACKUP_VERIFY_NEWEST") {
                    names = vec![self.source.newest(&names)?.0.to_owned()];
                }
                blocking(move || Report::of_files(&location, &names, &with, &meter)).await?
            }
            None => {
                let chosen = self.source.choose().await?;
                blocking(move || Report::of_one(&chosen, &with, &meter)).await?
            }
        };

        if let Err(warning) = write_report(&report.line()) {
            say(format_args!(
                "Warning: {}\nFix: {}\n",
                warning.problem, warning.fix
            ));
        }
        let mut answer = Answer::of(output, &report, || report.text())?;
        answer.found = report.failed() > 0;
        Ok(answer)
    }
}

impl Report {
    fn of_one(chosen: &Chosen, with: &OpenWith, meter: &Meter) -> Result<Self, Failure> {
        let name = chosen.place.to_string();
        let (input, bytes) = chosen
            .read(meter)
            .map_err(|error| local(name.as_ref(), &error))?;
        let mut report = Self::default();
        let file = match (Locked::read(input), &chosen.file) {
            (Ok(file), Some((location, name)))
                if file.head.chained.is_some()
                    || (file.head.has_checksum()
                        && !with.is_given()
                        && file.kind() == Kind::Recipients) =>
            {
                return Self::of_files(location, std::slice::from_ref(name), with, meter);
            }
            (Ok(file), _) => file,
            (Err(error), _) => {
                report.fail(&Broken::new(&name, error));
                return Ok(report);
            }
        };
        let key = with.key(file.kind())?;
        let needs = chain::parent(&file.head).map(|it| printable(&it.name));
        let _watch = meter.watch(STEP, bytes);
        report.decrypted = true;
        match file.open(&key).and_then(|mut it| it.check()) {
            Ok(()) => report.pass(&name, needs.as_deref()),
            Err(error) => report.fail(&Broken::new(&name, error)),
        }
        Ok(report)
    }

    /// `names` begin with the newest, whose chain usually includes the next ones.
    fn of_files(
        location: &Location,
        names: &[String],
        with: &OpenWith,
        meter: &Meter,
    ) -> Result<Self, Failure> {
        let key = with
            .is_given()
            .then(|| with.key(Kind::Passphrase))
            .transpose()?;
        let mut report = Self {
            decrypted: key.is_some(),
            ..Self::default()
        };
        let mut chains: Vec<(Vec<Member>, Option<Broken>)> = Vec::new();
        let watch = meter.watch("finding the backups", None);
        for name in names {
            if chains
                .iter()
                .flat_map(|it| &it.0)
                .any(|it| it.name == *name)
            {
                continue;
            }
            chains.push(match Member::read(location, name, meter) {
                Ok(last) => {
                    let (mut members, broken) = chain::ancestors(location, &last.head, meter);
                    members.push(last);
                    (members, broken)
                }
                Err(broken) => (Vec::new(), Some(broken)),
            });
        }
        drop(watch);
        let total = chains.iter().flat_map(|it| &it.0).map(|it| it.bytes).sum();
        let _watch = meter.watch(STEP, Some(total));
        for (members, broken) in chains {
            let mut needs = broken.inspect(|it| report.fail(it)).map(|it| it.name);
            let mut replay = Replay::default();
            for (at, member) in members.iter().enumerate() {
                let replay = needs
                    .is_none()
                    .then_some((&mut replay, at + 1 < members.len()));
                match check(location, member, key.as_ref(), replay, meter) {
                    Ok(()) => {
                        report.pass(&member.name, needs.as_deref());
                        // Only the next backup needs the index, not a restore.
                        if let Err(error) = member.add_index(location, meter, &mut Known::default())
                        {
                            report.fail(&Broken::new(&member.name, error));
                        }
                    }
                    Err(error) => {
                        report.fail(&Broken::new(&member.name, error));
                        needs = Some(member.name.clone());
                    }
                }
            }
        }
        Ok(report)
    }

    /// Notes an intact file, which may need one that is not.
    fn pass(&mut self, name: &str, needs: Option<&str>) {
        let verdict = Verdict {
            status: needs.map_or(Status::Ok, |_| Status::BrokenChain),
            problem: needs.map(|it| format!("the file is intact, but a restore also needs {it}")),
        };
        self.backups.entry(name.to_owned()).or_insert(verdict);
    }

    fn fail(&mut self, broken: &Broken) {
        let fault = broken
            .error
            .get_ref()
            .and_then(|it| it.downcast_ref::<BackupError>());
        let status = match (broken.error.kind(), fault) {
            (io::ErrorKind::NotFound, _) => Status::Missing,
            (_, Some(BackupError::Closed(_) | BackupError::Newer)) => Status::Unchecked,
            (io::ErrorKind::InvalidData, _) => Status::Damaged,
            _ => Status::Unchecked,
        };
        let problem = (status != Status::Missing).then(|| broken.error.to_string());
        self.backups
            .insert(broken.name.clone(), Verdict { status, problem });
    }

    fn failed(&self) -> usize {
        self.backups
            .values()
            .filter(|it| it.status != Status::Ok)
            .count()
    }

    /// The result in one line. The oldest file with a problem is the cause of the others.
    fn line(&self) -> String {
        let count = self.backups.len();
        let failed = self.failed();
        if let Some((name, verdict)) = self.backups.iter().find(|it| it.1.status != Status::Ok) {
            let problem = verdict.problem.as_deref().unwrap_or("the file is missing");
            return format!(
                "{failed} of {count} backup(s) failed verification: {name}: {problem}\n"
            );
        }

        let newest = self.backups.keys().next_back().map_or("", String::as_str);
        let result = if self.decrypted {
            "can be decrypted"
        } else {
            "have correct checksums"
        };
        format!("{count} backup(s) up to {newest} {result}\n")
    }

    fn text(&self) -> String {
        let mut text = String::new();
        for (name, Verdict { status, problem }) in &self.backups {
            let status = match status {
                Status::Ok => "ok",
                Status::Missing => "missing",
                Status::Damaged => "damaged",
                Status::BrokenChain => "broken chain",
                Status::Unchecked => "unchecked",
            };
            let problem = problem
                .as_ref()
                .map(|it| format!(": {it}"))
                .unwrap_or_default();
            text += &format!("{status:12}  {name}{problem}\n");
        }
        let count = self.backups.len();
        text + &match (self.failed(), self.decrypted) {
            (0, true) => format!("Success: {count} backup(s) are complete and can be decrypted\n"),
            (0, false) => format!(
                "Success: the checksums of {count} backup(s) are correct; {} to test decryption too\n",
                managed::either(
                    "add --identity or --passphrase-file",
                    "set spec.backup.verify.identityRef"
                )
            ),
            (failed, _) => format!(
                "{ERROR_PREFIX}{failed} of {count} backup(s) failed verification\nFix: replace missing or damaged files from a copy, or create a new backup; restore only a backup that is ok\n"
            ),
        }
    }
}

/// `replay` has read the files before this one, unless one of them is broken, and says whether
/// another file follows.
fn check(
    location: &Location,
    member: &Member,
    key: Option<&Key>,
    replay: Option<(&mut Replay, bool)>,
    meter: &Meter,
) -> io::Result<()> {
    let Some(key) = key else {
        return member.check(location, meter);
    };
    let mut file = member.locked(location, meter)?.open(key)?;
    match replay {
        Some((replay, is_continued)) => replay.whole(file, is_continued, &mut io::sink()).map(drop),
        None => file.check(),
    }
}
