//! Tells the operator which cluster made a backup, so that it can recognize a drill.

use super::address::Source;
use super::progress::Meter;
use super::secrets::OpenWith;
use super::{Shown, blocking, open};
use crate::{Answer, Failure, Output};

/// Makes `xmpp backup verify` read only the beginning of the backup.
pub(super) const VARIABLE: &str = "XMPP_BACKUP_IDENTIFY";

/// Reports the backup that `xmpp restore` would choose.
pub(super) async fn report(
    source: &Source,
    with: OpenWith,
    meter: Meter,
    output: Output,
) -> Result<Answer, Failure> {
    let chosen = source.choose().await?;
    if let Some(doubt) = chosen.doubts.first() {
        let problem = format!("{}: {}", source.place, doubt.problem);
        return Err(Failure::refused(problem, &doubt.fix));
    }

    let place = chosen.place.to_string();
    let (file, ..) = blocking(move || open(&chosen, &with, &meter)).await?;

    let mut shown = Shown::of(file.contents);
    shown.place = Some(place);
    shown.report();
    Answer::of(output, &shown, || shown.place_line() + &shown.text())
}
