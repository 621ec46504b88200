//! Measures each member of our cluster by itself, through a long phase.

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;

use xmpp_tests::measure::{Threads, memory};

use crate::record::{Figure, Figures};
use crate::report::mebibytes;
use crate::server::Server;

/// The counters of the members at the start of a phase. A peer has no members.
pub(crate) struct Members(Vec<Member>);

impl Members {
    pub(crate) async fn start(server: &Server) -> Self {
        let Some(lab) = server.lab() else {
            return Self(Vec::new());
        };
        let mut members = Vec::new();
        for (node, pid) in server.members().zip(server.own_pids()) {
            let site = &lab.cluster.sites()[node];
            let role = if server.leads(node).await {
                " (leader)"
            } else {
                ""
            };
            members.push(Member {
                name: format!("{}{role}", site.name),
                pid,
                threads: Threads::of(vec![pid]),
                snapshots: site.dir.join("snapshots"),
            });
        }
        Self(members)
    }

    /// The figures of each member, by its name. [`Usage::start`](super::Usage::start) resets the
    /// peak memory.
    pub(crate) fn figures(&self) -> BTreeMap<String, Figures> {
        let named = |member: &Member| (member.name.clone(), member.figures());
        self.0.iter().map(named).collect()
    }
}

struct Member {
    name: String,
    pid: u32,
    threads: Threads,
    snapshots: PathBuf,
}

impl Member {
    fn figures(&self) -> Figures {
        let mib = |key: &str| mebibytes(memory(self.pid, key).unwrap_or_default());
        let files = fs::read_dir(&self.snapshots).into_iter().flatten();
        let sizes = files.filter_map(|file| Some(file.ok()?.metadata().ok()?.len()));
        let main = self.threads.of_main_threads();
        Figures::from([
            (Figure::NodeCpuS, self.threads.since().as_secs_f64()),
            (Figure::MainCpuS, main.as_secs_f64()),
            (Figure::NodeMib, mib("VmRSS:")),
            (Figure::NodePeakMib, mib("VmHWM:")),
            (Figure::SnapshotMib, mebibytes(sizes.sum())),
        ])
    }
}
