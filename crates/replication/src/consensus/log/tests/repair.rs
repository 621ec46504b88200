//! An open log finds damage in its files, and rewrites them from memory.

use openraft::storage::IOFlushed;

use super::*;
use crate::consensus::files::ReadThrottle;

#[tokio::test]
async fn any_changed_byte_cut_or_missing_segment_is_found() -> anyhow::Result<()> {
    let dir = new_dir();
    let mut log = open(dir.path(), 1 << 20);
    append(&mut log, 1, [0]).await;
    log.reader().begin_segment().await?;
    append(&mut log, 1, [1]).await;
    let extent = *log.shared.extent.lock();

    // The active segment comes first, before a sync writes a zero behind its content.
    for (path, number) in segments(dir.path()).iter().rev().zip([2, 1]) {
        let good = fs::read(path)?;
        for at in 0..good.len() {
            let mut bad = good.clone();
            bad[at] ^= 0x10;
            for bad in [&bad[..], &good[..at]] {
                fs::write(path, bad)?;
                assert_eq!(
                    extent.last_damaged(dir.path(), &ReadThrottle::default())?,
                    Some(number),
                    "at {at}"
                );
            }
        }

        fs::remove_file(path)?;
        assert_eq!(
            log.reader()
                .damaged_segment(ReadThrottle::default())
                .await?
                .as_ref(),
            Some(path)
        );
        fs::write(path, good)?;
        assert_eq!(
            log.reader()
                .damaged_segment(ReadThrottle::default())
                .await?,
            None
        );
    }
    Ok(())
}

#[tokio::test]
async fn a_rewrite_keeps_everything_even_if_a_crash_leaves_the_old_files() -> anyhow::Result<()> {
    for (purged, bytes) in [(None, 20), (Some(2), 5 << 20), (Some(7), 20)] {
        let dir = new_dir();
        let mut log = open(dir.path(), 200);
        vote(&mut log, 2).await;
        append(&mut log, 1, 0..7).await;
        let old = segments(dir.path());
        fs::remove_file(&old[0])?;

        // Nothing waits here, so the rewrite is queued between other operations.
        log.truncate_after(Some(id(1, 5))).await?;
        log.append([batch(2, 6, bytes), batch(2, 7, 20)], IOFlushed::noop())
            .await?;
        if let Some(upto) = purged.and_then(|index| log.reader().id_at(index)) {
            log.purge(upto).await?;
        }
        let rewritten = log.shared.rewrite()?;
        append(&mut log, 2, 8..10).await;
        rewritten.await??;
        assert_eq!(
            log.reader()
                .damaged_segment(ReadThrottle::default())
                .await?,
            None
        );

        for path in &old {
            assert!(!path.exists());
            fs::write(path, "damaged")?;
        }
        let found = reread(left_by_a_kill(dir.path()).path())?.memory;
        assert_eq!(found.state, log.shared.read(|it| it.state.clone()));
        assert_eq!(found.range(&..), log.shared.read(|it| it.range(&..)));
    }
    Ok(())
}

#[tokio::test]
async fn a_failed_rewrite_leaves_the_log_usable() -> anyhow::Result<()> {
    let dir = new_dir();
    let mut log = open(dir.path(), 1 << 20);
    let obstacle = dir.path().join(format!("{:020}.tmp", 3));
    fs::create_dir(&obstacle)?;
    assert!(log.reader().rewrite().await.is_err());
    append(&mut log, 1, [0]).await;

    fs::remove_dir(&obstacle)?;
    log.reader().rewrite().await?;
    drop(log);
    assert_eq!(last_index(&reread(dir.path())?), Some(0));
    Ok(())
}
