//! Matches each public enum as a user of the crate may: without a wildcard, and with all fields.
//!
//! If this file stops compiling, so does the code of users. Do not change a match here: take the
//! new variant or field back. The crate's documentation has the rule.

use std::path::Path;

use callbridge::config::ConfigError;
use callbridge::discovery::DiscoveryError;
use callbridge::session::Opening;
use callbridge::sidecar::SidecarError;
use callbridge::{Confirmation, Event, Failure, Secret, Security, Servers, State, TrySendError};

/// Makes a match for each enum, and `MATCHED` with their names.
macro_rules! frozen {
    ($($name:ident: $($variant:ident $(($($part:tt)*))? $({$($field:ident),*})?),+;)+) => {
        $(const _: fn($name) = |value| match value {
            $($name::$variant $(($($part)*))? $({$($field: _),*})? => {})+
        };)+
        const MATCHED: &[&str] = &[$(stringify!($name)),+];
    };
}

frozen! {
    ConfigError: Name(_), Domain(_, _), Address(_), NoServers, HostPort(_), Zero(_), SilenceTooShort, CertificateName(_),
        NotLoopback(_);
    Confirmation: OnHandover, Explicit;
    DiscoveryError: NoRecords { owner }, NoService { owner }, NoAddress { host }, Unanswered { name, source },
        InvalidName(_), Resolver { source };
    Event: Registered { server, resumed }, Lost { server, failure }, Left { server }, Failed { server, failure },
        ResumptionFailed { sent_again, count_known }, GivenUp { stanza, failure };
    Failure: Discovery(_), Connect(_), NotLoopback, TrustedCa(_), OwnCertificate(_), SecretFile(_), Tls(_), Authentication,
        TimedOut(_), Stream(_), Closed, Broken(_), Silent, Frame(_), Unexpected(_), Acknowledgement(_);
    Opening: Enable, Resume { previd, h };
    Secret: Text(_), File(_);
    Security: Tls { ca }, BoundTls { ca }, LoopbackOnly;
    Servers: Srv { owner }, List(_);
    SidecarError: Config(_), Listen { address, source };
    State: Resolving, Connecting, Tls, Authenticating, Registered, WaitingToRetry, Stopped;
    TrySendError: Full(_), Stopped, NotAStanza(_);
}

#[test]
fn each_public_enum_is_matched_here_or_is_non_exhaustive() {
    let mut found = exhaustive_enums(&Path::new(env!("CARGO_MANIFEST_DIR")).join("src"));
    found.sort();
    assert_eq!(found, MATCHED);
}

/// The names of the public enums in the source files of a folder that are not `#[non_exhaustive]`.
fn exhaustive_enums(path: &Path) -> Vec<String> {
    if let Ok(entries) = path.read_dir() {
        let paths = entries.map(|entry| entry.expect("an entry").path());
        return paths.flat_map(|path| exhaustive_enums(&path)).collect();
    }
    let source = String::from_utf8_lossy(&std::fs::read(path).expect("readable")).into_owned();
    let items = source.split("\n\n");
    let items = items.filter(|item| !item.contains("#[non_exhaustive]"));
    let named = items.filter_map(|item| Some(item.split_once("pub enum ")?.1));
    let name = |rest: &str| rest.chars().take_while(|c| c.is_alphanumeric()).collect();
    named.map(name).collect()
}
