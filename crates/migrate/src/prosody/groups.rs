//! Reads the file of Prosody's shared roster groups (`groups_file`): a line `[GROUP]`, and then a
//! line `JID` or `JID=NAME` for each member.

use crate::input::{Input, utf8};
use crate::piece::{Collector, Piece, SharedGroup};
use crate::{Error, Remark};

/// Whether a file that starts with these bytes is one of groups.
pub(crate) fn begins(start: &[u8]) -> bool {
    let mut lines = start.split(|it| *it == b'\n').map(<[u8]>::trim_ascii);
    let first = lines.find(|it| !it.is_empty() && !is_comment(it));
    first.is_some_and(|it| it.starts_with(b"["))
}

/// Prosody has no comments in this file, but such a line names no user, and so has no effect there.
fn is_comment(line: &[u8]) -> bool {
    [b"# ".as_slice(), b"--", b";", b"//"]
        .iter()
        .any(|it| line.starts_with(it))
        || line.starts_with(b"#") && !line.contains(&b'@')
}

pub(crate) fn read(input: &mut Input, out: &mut Collector) -> Result<(), Error> {
    let mut group = String::new();
    while let Some(line) = input.next_line()? {
        let line = utf8(line)?;
        let line = line.trim();
        if let Some(name) = line.strip_prefix('[').and_then(|it| it.strip_suffix(']')) {
            group = name.trim_start_matches('+').to_owned();
            if name.starts_with('+') {
                out.remarks.left_out.add(Remark::PublicGroup, &group);
            }
            out.groups.insert(
                group.clone(),
                SharedGroup {
                    label: group.clone(),
                    all_of: None,
                },
            );
        } else if !line.is_empty() && (!group.is_empty() || !is_comment(line.as_bytes())) {
            let (jid, name) = line.split_once('=').unwrap_or((line, ""));
            if group.is_empty() {
                return Err("a Prosody groups file may contain only lines of the form `[GROUP]`, `JID` or `JID=NAME`".into());
            }
            if !jid.contains('@') {
                out.remarks
                    .left_out
                    .add("lines of the groups file without a user's address", &group);
                continue;
            }
            out.add(
                &jid.trim().to_lowercase(),
                Piece::Member(group.clone(), name.trim().to_owned()),
            )?;
        }
    }
    Ok(())
}
