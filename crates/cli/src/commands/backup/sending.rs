//! Sends a backup, with the earlier files of its chain, to a node as one stream.
//!
//! Bounds: a few pieces in memory. The rows never touch this machine's disk.

use std::io::{self, Write};

use bytes::Bytes;
use tokio::sync::{mpsc, oneshot};
use xmpp_admin::connection::AdminClient;
use xmpp_backup::age::Key;
use xmpp_backup::{Opened, Replay};

use super::address::Chosen;
use super::chain::{self, Broken, Member};
use super::progress::Meter;
use super::secrets::OpenWith;
use super::shown::printable;
use super::{PIECE_BYTES, blocking, local, open};
use crate::{Failure, managed};

/// A backup that was opened, and whose chain is present.
pub(crate) struct Ready {
    pub(crate) newest: Opened,
    chosen: Chosen,
    key: Key,
    ancestors: Vec<Member>,
    /// The size of all files, if it is known.
    bytes: Option<u64>,
}

impl Ready {
    /// Blocks.
    pub(crate) fn open(chosen: Chosen, with: &OpenWith, meter: &Meter) -> Result<Self, Failure> {
        let (newest, key, bytes) = open(&chosen, with, meter)?;
        let ancestors = match (&chosen.file, chain::parent(&newest.head)) {
            (_, None) => Vec::new(),
            (None, Some(parent)) => {
                return Err(Failure::refused(
                    format!(
                        "{}: this incremental backup also needs {}",
                        chosen.place,
                        printable(&parent.name)
                    ),
                    "put all files of its chain into one directory, and specify that directory",
                ));
            }
            (Some((location, _)), Some(_)) => {
                let _watch = meter.watch("finding the previous backups", None);
                match chain::ancestors(location, &newest.head, meter) {
                    (ancestors, None) => ancestors,
                    (_, Some(broken)) => return Err(incomplete(&chosen, &broken)),
                }
            }
        };
        Ok(Self {
            bytes: bytes.map(|it| it + ancestors.iter().map(|it| it.bytes).sum::<u64>()),
            newest,
            chosen,
            key,
            ancestors,
        })
    }

    /// Sends `lines`, and then all that follows the first line of the backup. Returns the length of
    /// the state.
    pub(crate) async fn send(
        self,
        lines: Vec<u8>,
        client: &AdminClient,
        id: Option<&str>,
        meter: Meter,
    ) -> Result<u64, Failure> {
        let _watch = meter.watch("restoring the backup", self.bytes);
        let ((sender, pieces), (begin, begun)) = (mpsc::channel(4), oneshot::channel());
        let mut out = Outgoing {
            buffer: lines,
            sender,
            begin: Some(begin),
            meter: meter.clone(),
        };
        let reading = blocking(move || match self.replay(&mut out, &meter) {
            // The node has refused the backup, and says why.
            Err(_) if out.sender.is_closed() => Ok(None),
            read => read.map(Some),
        });
        // Reading the earlier states may take long, and a node does not wait long for data.
        let request = async {
            match begun.await {
                Ok(()) => client.restore(pieces, id).await,
                Err(_) => Ok(()),
            }
        };
        let (read, restored) = tokio::join!(reading, request);
        // A damaged backup ends early, which the node only sees as a part that is missing.
        let read = read?;
        restored?;
        Ok(read.unwrap_or_default())
    }

    /// Reads all that a restore would send. Blocks.
    pub(super) fn rehearse(self, meter: &Meter) -> Result<(), Failure> {
        let _watch = meter.watch("verifying", self.bytes);
        self.replay(&mut io::sink(), meter).map(drop)
    }

    fn replay(self, out: &mut impl Write, meter: &Meter) -> Result<u64, Failure> {
        let mut replay = Replay::default();
        let chosen = &self.chosen;
        for (member, (location, _)) in self.ancestors.iter().zip(chosen.file.iter().cycle()) {
            let file = member
                .locked(location, meter)
                .and_then(|it| it.open(&self.key));
            file.and_then(|it| replay.rows(it, out))
                .map_err(|error| incomplete(chosen, &Broken::new(&member.name, error)))?;
        }
        let state = replay.whole(self.newest, false, out);
        state
            .and_then(|bytes| out.flush().map(|()| bytes))
            .map_err(|error| local(chosen.place.to_string().as_ref(), &error))
    }
}

fn incomplete(chosen: &Chosen, broken: &Broken) -> Failure {
    Failure::refused(
        format!(
            "{}: this incremental backup needs an earlier one that cannot be used: {}",
            chosen.place,
            broken.problem()
        ),
        managed::either(
            "replace the earlier backup with an intact copy, or restore another backup. To see which backups are complete, run \
             `xmpp backup verify <directory>`",
            "replace the earlier backup with an intact copy, or set spec.restoreFrom.name \
             to another backup",
        ),
    )
}

/// Holds the last bytes back until it is flushed, so that a node never gets the end of a backup
/// that has failed a check.
struct Outgoing {
    buffer: Vec<u8>,
    sender: mpsc::Sender<Bytes>,
    /// Starts the request.
    begin: Option<oneshot::Sender<()>>,
    meter: Meter,
}

impl Write for Outgoing {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if self.buffer.len() >= PIECE_BYTES && !bytes.is_empty() {
            self.flush()?;
        }
        self.buffer.extend_from_slice(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        if let Some(begin) = self.begin.take() {
            let _ = begin.send(());
        }
        // Unchanged parts of the state are progress too, although no file is read for them.
        self.meter.add(1);
        let piece = Bytes::from(std::mem::take(&mut self.buffer));
        self.sender
            .blocking_send(piece)
            .map_err(|_| io::ErrorKind::BrokenPipe.into())
    }
}
