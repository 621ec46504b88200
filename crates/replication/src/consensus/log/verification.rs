//! Verifies the files of an open log, while its writer goes on.

use std::fs::File;
use std::io;
use std::num::NonZeroU64;
use std::path::Path;

use bytes::Bytes;

use super::super::files::{ReadThrottle, evict, is_lost};
use super::format::{HEAD_BYTES, Head, SEAL, read_group};
use super::segment::{Segment, path_of};

/// What the writer has written and not deleted.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Extent {
    /// The number of the oldest segment.
    pub(super) first: u64,
    pub(super) active: u64,
    active_bytes: u64,
}

impl Extent {
    /// The active segment, and so many sealed ones before it.
    pub(super) fn of(active: &Segment, sealed: usize) -> Self {
        Self {
            first: active.number() - sealed as u64,
            active: active.number(),
            active_bytes: active.len(),
        }
    }

    /// The number of the newest segment that is damaged or missing. Blocks on the disk.
    pub(super) fn last_damaged(
        self,
        dir: &Path,
        throttle: &ReadThrottle,
    ) -> io::Result<Option<u64>> {
        for number in (self.first..=self.active).rev() {
            let written = (number == self.active).then_some(self.active_bytes);
            match read(&path_of(dir, number), written, throttle) {
                Ok(content) if is_intact(&content, number, written) => {}
                Err(error) if !is_lost(&error) => return Err(error),
                Ok(_) | Err(_) => return Ok(Some(number)),
            }
        }
        Ok(None)
    }
}

fn read(path: &Path, written: Option<u64>, throttle: &ReadThrottle) -> io::Result<Bytes> {
    let file = File::open(path)?;
    // The zeros behind the content stay cached, or an append would have to read them.
    evict(&file, written.and_then(NonZeroU64::new));

    let mut content = Vec::new();
    throttle.copy(file, &mut content)?;
    Ok(content.into())
}

/// Whether a segment is valid up to `written` bytes, or else up to a seal at its end.
fn is_intact(content: &Bytes, number: u64, written: Option<u64>) -> bool {
    let Some(head) = Head::parse(content).ok().filter(|it| it.number == number) else {
        return false;
    };

    let mut at = HEAD_BYTES;
    while let Ok(group) = read_group(content, at, head.salt) {
        at = group.end;
        if group.flags & SEAL != 0 {
            return written.is_none() && content[at..].iter().all(|byte| *byte == 0);
        }
        if written == Some(at as u64) {
            return true;
        }
    }
    false
}
