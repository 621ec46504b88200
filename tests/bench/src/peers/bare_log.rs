//! The least that a replicated log can do: two relays, a leader and a follower, that deliver bytes
//! once both have synced them.
//!
//! They exchange only the messages that Raft needs on the path of a stanza, over TLS. They read no
//! XML, keep no state, have no third node and no timers, and survive nothing. They serve one pair
//! of bridges.

use std::fs::File;
use std::mem::take;
use std::os::unix::fs::FileExt as _;

use anyhow::{Result, bail, ensure};
use bytes::{Buf as _, BufMut as _, BytesMut};
use futures::FutureExt as _;
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use tokio::task::yield_now;

use super::relay::BUFFER;

/// To the leader: bytes of the follower's bridge.
const PROPOSE: u8 = 0;
/// To the follower: how many bytes are for its bridge, these, and those for the leader's bridge.
const APPEND: u8 = 1;
const SYNCED: u8 = 2;
const COMMITTED: u8 = 3;

const HEAD_BYTES: usize = 5;
const PAGE_BYTES: usize = 4096;
const FILE_BYTES: usize = 4 << 20;

/// A file that is written round and round, so that a sync never has to write its length.
pub(super) struct Disk {
    file: File,
}

impl Disk {
    pub(super) fn new() -> Result<Self> {
        let file = tempfile::tempfile()?;
        for at in (0..FILE_BYTES).step_by(PAGE_BYTES) {
            file.write_all_at(&[0; PAGE_BYTES], at as u64)?;
        }
        file.sync_all()?;
        Ok(Self { file })
    }

    fn keep(&self, entry: &[u8], at: &mut usize) -> Result<()> {
        self.file.write_all_at(entry, *at as u64)?;
        *at = (*at + entry.len()) % FILE_BYTES;
        Ok(self.file.sync_data()?)
    }
}

pub(super) trait Socket: AsyncRead + AsyncWrite + Unpin {}
impl<S: AsyncRead + AsyncWrite + Unpin> Socket for S {}

/// Serves a bridge as the leader, until a connection ends. One entry is under way at a time.
pub(super) async fn lead(bridge: impl Socket, link: impl Socket, disk: &Disk) -> Result<()> {
    let (mut bridge, mut link) = (Buffered::new(bridge), Buffered::new(link));
    let (mut proposed, mut under_way, mut at) = (Vec::new(), None::<(usize, Vec<u8>)>, 0);
    loop {
        read(&mut bridge, &mut link).await?;
        while let Some((kind, body)) = link.next() {
            if kind == PROPOSE {
                proposed.put(body);
            } else if let Some((theirs, ours)) = under_way.take() {
                bridge.out.extend(ours);
                if theirs > 0 {
                    link.put(COMMITTED, &[])?;
                }
            }
        }
        let mut entry = Vec::new();
        if under_way.is_none() && bridge.read.len() + proposed.len() > 0 {
            let theirs = bridge.read.len();
            entry.put_u32(theirs.try_into()?);
            entry.put(&mut bridge.read);
            entry.extend(&proposed);
            link.put(APPEND, &entry)?;
            under_way = Some((theirs, take(&mut proposed)));
        }
        link.flush().await?;
        bridge.flush().await?;
        if !entry.is_empty() {
            disk.keep(&entry, &mut at)?;
        }
    }
}

/// Serves a bridge as the follower, until a connection ends.
pub(super) async fn follow(bridge: impl Socket, link: impl Socket, disk: &Disk) -> Result<()> {
    let (mut bridge, mut link) = (Buffered::new(bridge), Buffered::new(link));
    let (mut ours, mut at, mut proposed) = (Vec::new(), 0, 0);
    loop {
        // Otherwise both could wait for space in the link.
        bridge.paused = proposed >= BUFFER;
        read(&mut bridge, &mut link).await?;
        let mut synced = false;
        while let Some((kind, mut body)) = link.next() {
            match kind {
                APPEND => {
                    disk.keep(&body, &mut at)?;
                    synced = true;
                    let length = body.try_get_u32()? as usize;
                    proposed -= body.len() - length;
                    ours.put(body.take(length));
                }
                COMMITTED => {
                    bridge.out.append(&mut ours);
                    bridge.flush().await?;
                }
                _ => bail!("the leader sent a message of kind {kind}"),
            }
        }
        if synced {
            // What came during the sync shall reach the next entry.
            yield_now().await;
            bridge.fill().now_or_never().transpose()?;
        }
        if !bridge.read.is_empty() {
            proposed += bridge.read.len();
            link.put(PROPOSE, &bridge.read.split())?;
        }
        if synced {
            link.put(SYNCED, &[])?;
        }
        link.flush().await?;
    }
}

async fn read(one: &mut Buffered<impl Socket>, other: &mut Buffered<impl Socket>) -> Result<()> {
    tokio::select! {
        read = one.fill() => read?,
        read = other.fill() => read?,
    }
    // All that has arrived shares an entry.
    while one.read.len() + other.read.len() < BUFFER {
        tokio::select! {
            biased;
            read = one.fill() => read?,
            read = other.fill() => read?,
            () = async {} => break,
        }
    }
    Ok(())
}

struct Buffered<S> {
    socket: S,
    read: BytesMut,
    out: Vec<u8>,
    paused: bool,
}

impl<S: Socket> Buffered<S> {
    fn new(socket: S) -> Self {
        let (read, out, paused) = Default::default();
        Self {
            socket,
            read,
            out,
            paused,
        }
    }

    async fn fill(&mut self) -> Result<()> {
        if self.paused {
            return std::future::pending().await;
        }
        self.read.reserve(BUFFER);
        ensure!(self.socket.read_buf(&mut self.read).await? > 0, "closed");
        Ok(())
    }

    /// The next whole message.
    fn next(&mut self) -> Option<(u8, BytesMut)> {
        let mut head = self.read.get(..HEAD_BYTES)?;
        let (kind, end) = (head.get_u8(), HEAD_BYTES + head.get_u32() as usize);
        (self.read.len() >= end).then(|| (kind, self.read.split_to(end).split_off(HEAD_BYTES)))
    }

    fn put(&mut self, kind: u8, body: &[u8]) -> Result<()> {
        self.out.put_u8(kind);
        self.out.put_u32(body.len().try_into()?);
        self.out.extend(body);
        Ok(())
    }

    async fn flush(&mut self) -> Result<()> {
        self.socket.write_all(&self.out).await?;
        self.out.clear();
        Ok(self.socket.flush().await?)
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::duplex;

    use super::*;

    #[tokio::test]
    async fn bytes_arrive_after_both_nodes_have_written_them() -> Result<()> {
        let disks = [Disk::new()?, Disk::new()?];
        let [(one, at_leader), (other, at_follower), link] = [BUFFER; 3].map(duplex);
        let exchange = async {
            let mut ends = [one, other];
            for word in [b"there", b"back!", b"again"] {
                ends[0].write_all(word).await?;
                let mut arrived = [0; 5];
                ends[1].read_exact(&mut arrived).await?;
                assert_eq!(&arrived, word);
                for disk in &disks {
                    let mut kept = [0; 64];
                    disk.file.read_exact_at(&mut kept, 0)?;
                    assert!(kept.windows(5).any(|bytes| bytes == word));
                }
                ends.reverse();
            }
            Ok(())
        };
        tokio::select! {
            ended = lead(at_leader, link.0, &disks[0]) => ended,
            ended = follow(at_follower, link.1, &disks[1]) => ended,
            done = exchange => done,
        }
    }
}
