//! The default fix for each kind of failure, so that every error message names a next step.

use std::io::ErrorKind;

use xmpp_admin::connection::Obstacle;
use xmpp_node_api::admin::ErrorCode;

use super::managed;

/// How to fix a failure of this kind.
pub(super) fn for_code(code: ErrorCode) -> String {
    let fix = match code {
        ErrorCode::UnknownBridge => "`xmpp callbridge list` shows the bridges",
        ErrorCode::UnknownUser => "`xmpp user list` shows the users",
        ErrorCode::UnknownDomain => "`xmpp domain list` and `xmpp room list` show the domains",
        ErrorCode::UnknownRoom => "`xmpp room list` shows the rooms",
        ErrorCode::NotFound => "check the arguments; the object may already have been deleted",
        ErrorCode::UnknownMember => "`xmpp cluster status -o wide` shows the members by name",
        ErrorCode::BridgeExists => {
            return managed::either(
                "change the secret with `xmpp callbridge rotate`, or remove the bridge with `xmpp \
                 callbridge remove`",
                "change the Secret of the bridge, or remove the bridge from spec.bridges of \
                 XmppCluster <cluster>",
            );
        }
        ErrorCode::UserExists => "to change the password, run `xmpp user password`",
        ErrorCode::NotLeader => {
            "try again in a moment; `xmpp cluster status` shows the leader, or why there is none"
        }
        ErrorCode::NotInitialized => {
            return managed::either(
                "create a cluster with `xmpp cluster initialize`, or join one with `xmpp cluster \
                 join <address>`",
                "`kubectl xmpp plan <cluster>` shows the operator's next step, or why it is \
                 waiting",
            );
        }
        ErrorCode::AlreadyInitialized => {
            return managed::either(
                "to start over, save the queued stanzas with `xmpp rescue <file>`, then run `xmpp \
                 reset`",
                "the operator creates the cluster; to restore a backup, set spec.restoreFrom in a \
                 new XmppCluster",
            );
        }
        ErrorCode::Conflict | ErrorCode::Unavailable => {
            "find the cause with `xmpp cluster status` and `xmpp doctor`, then try again"
        }
        ErrorCode::Forbidden => {
            "run the command on the node's host, or use a certificate with the admin role"
        }
        ErrorCode::Timeout => {
            "the request may still take effect: when `xmpp status` reports ready, check the result and retry if needed"
        }
        ErrorCode::UnknownRequest => {
            "upgrade the node, or use a member that runs the release of this `xmpp`"
        }
        ErrorCode::Invalid => {
            "correct the input and try again; add --help to see the command's usage"
        }
        ErrorCode::LimitReached => "remove what is unused, or raise the limit",
        ErrorCode::TooManyRequests => "wait a moment and try again",
        ErrorCode::Internal | ErrorCode::Unauthorized | ErrorCode::TooLarge => {
            "correct the problem and try again"
        }
    };
    fix.to_owned()
}

/// How to reach a node that did not answer.
pub(super) fn for_obstacle(obstacle: Obstacle) -> String {
    match obstacle {
        Obstacle::Silence => managed::either(
            "start the node with `xmpp enable`; on a new host, join a cluster with the command \
             that `xmpp invite` prints on a member, or create one with `xmpp init <domain>`; to \
             use another node, pass --socket, --node or --admin",
            "the operator starts the members, and `kubectl xmpp status <cluster>` shows \
             why one is not ready; if all are ready, let this pod reach their admin port \
             in the NetworkPolicies of the namespace",
        ),
        Obstacle::Unresponsive => managed::either(
            "check whether the xmpp-node process is suspended or overloaded, and restart it if necessary",
            "`kubectl xmpp doctor <cluster>` shows whether a member is overloaded or stalled",
        ),
        Obstacle::Permission => managed::either(
            "run the command as root, or as the user of the node (`sudo -u xmpp`, for example)",
            "run the command in the container xmpp-node",
        ),
        Obstacle::Certificate => managed::either(
            "use a certificate with the `admin` role from the cluster's internal CA (--certificate, --key)",
            "the operator issues this certificate: see the condition CertificatesReady of \
             XmppCluster <cluster>, and check the clocks of the Kubernetes nodes",
        ),
        Obstacle::NodeCertificate => managed::either(
            "check that --ca is the cluster's internal CA; `xmpp doctor` on the node's host checks the node's certificate and clock",
            "the operator issues the members' certificates: see the condition \
             CertificatesReady of XmppCluster <cluster>, and check the clocks of the \
             Kubernetes nodes",
        ),
        Obstacle::OtherPort => managed::either(
            "this is not an admin port: use the port in the node's `admin.listen` setting",
            "another program has answered in place of the member: exclude the admin port \
             from the proxy of a service mesh",
        ),
    }
}

/// How to fix a failed access to a file.
pub(super) fn for_file(kind: ErrorKind) -> Option<String> {
    match kind {
        ErrorKind::PermissionDenied => Some(managed::either(
            "run the command as root, or as the owner of the file",
            "give the pod's user access to the volume; some storage classes ignore \
             fsGroup",
        )),
        ErrorKind::StorageFull | ErrorKind::QuotaExceeded => Some(managed::either(
            "free disk space and try again",
            "enlarge the volume, or free space on it",
        )),
        ErrorKind::ReadOnlyFilesystem => Some(managed::either(
            "specify a writable directory with --node DIR",
            "use a writable volume: the rest of the file system of a pod is read-only",
        )),
        _ => None,
    }
}
