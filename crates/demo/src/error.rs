//! Errors of the demo. Their messages name the port, file or node, and quote the end of that node's
//! log.

use std::io;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::process::ExitStatus;

use xmpp_admin::connection::ClientError;

/// Why a demo failed.
#[derive(Debug, thiserror::Error)]
pub enum DemoError {
    /// A port cannot be opened, most likely because another program uses it.
    #[error(
        "{address} ({what}) cannot be used: {source}; stop the program that uses it, or shift all ports with \
         --port-offset N"
    )]
    Port {
        /// Address and port.
        address: SocketAddr,
        /// Purpose of the port, such as `component port of xmpp2`.
        what: String,
        /// The error of the operating system.
        source: io::Error,
    },
    /// The offset would move a port out of range.
    #[error("a port offset of {offset} would exceed port 65535; the maximum offset is {max}")]
    Offset {
        /// The requested offset.
        offset: u16,
        /// The largest possible offset.
        max: u16,
    },
    /// The server's binary is missing or cannot run.
    #[error("{}: {reason}; build it with `cargo build --bin xmpp-node`, or specify its path with --xmpp-node PATH", path.display())]
    Binary {
        /// The expected path.
        path: PathBuf,
        /// What is wrong.
        reason: String,
    },
    /// The directory is not empty.
    #[error("--dir {}: is not empty; specify an empty or new directory", .0.display())]
    NotEmpty(PathBuf),
    /// A file or directory cannot be read or written.
    #[error("{}: {source}", path.display())]
    File {
        /// The file.
        path: PathBuf,
        /// The error of the operating system.
        source: io::Error,
    },
    /// A certificate cannot be issued.
    #[error("certificate: {0}")]
    Certificate(#[from] rcgen::Error),
    /// A node ended by itself.
    #[error("{name} exited unexpectedly ({status}); last lines of {}:\n{tail}", log.display())]
    NodeDied {
        /// Name of the node.
        name: String,
        /// The node's exit status.
        status: ExitStatus,
        /// The node's log.
        log: PathBuf,
        /// The last lines of the log.
        tail: String,
    },
    /// A node or the cluster did not reach a state in time.
    #[error("{what} within {seconds} s: {reason}{}", tail_of(.tail))]
    Late {
        /// What did not happen, such as `xmpp1 did not answer`.
        what: String,
        /// Seconds waited.
        seconds: u64,
        /// The last seen reason.
        reason: String,
        /// The end of the log of the node that failed; empty if no single node did.
        tail: String,
    },
    /// A node refused a request.
    #[error("{name}: {source}")]
    Admin {
        /// Name of the node.
        name: String,
        /// The node's error.
        source: Box<ClientError>,
    },
    /// The configuration of a bridge is invalid.
    #[error("bridge {name}: {source}")]
    Bridge {
        /// Name of the bridge.
        name: String,
        /// The invalid field.
        source: Box<callbridge::config::ConfigError>,
    },
    /// A bridge did not register in time.
    #[error("bridge {name} is not registered after {seconds} s: {line}")]
    Unregistered {
        /// Name of the bridge.
        name: String,
        /// Seconds waited.
        seconds: u64,
        /// The bridge's status line.
        line: String,
    },
    /// The demo was interrupted before the cluster ran.
    #[error("the demo was stopped before the cluster was up")]
    Interrupted,
    /// The demo was interrupted twice.
    #[error("stopped immediately; the nodes were killed")]
    Aborted,
    /// Another failure of the system, such as no free port.
    #[error("{0}")]
    System(String),
}

impl DemoError {
    /// Adds the path to an I/O error.
    pub(super) fn file(path: impl Into<PathBuf>) -> impl FnOnce(io::Error) -> Self {
        let path = path.into();
        move |source| Self::File { path, source }
    }
}

fn tail_of(tail: &str) -> String {
    if tail.is_empty() {
        String::new()
    } else {
        format!("; last lines of its log:\n{tail}")
    }
}
