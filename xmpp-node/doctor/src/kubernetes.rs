//! Fixes for a cluster of the operator, where the resource decides and the operator would undo a change made in a pod.

use crate::Finding;

/// The same finding with the fix for a member of the `XmppCluster` of this name.
#[must_use]
pub fn on_kubernetes(finding: Finding, name: &str) -> Finding {
    let subject = finding.object.rsplit(' ').next().unwrap_or_default();
    let top = format!("`kubectl exec {name}-0 -- xmpp abuse top` shows the heaviest users");
    let fix = match finding.code.as_str() {
        "wrong_secret" => format!(
            "configure the bridge with the secret shown by `kubectl xmpp bridge secret {name} {subject} --reveal`"
        ),
        "wrong_certificate" => {
            format!("give {subject} a certificate for its address, issued by the CA in spec.tls.bridgeCA")
        }
        "unknown_bridge" => {
            format!("add {subject} to spec.bridges of XmppCluster {name}, or correct the name in the bridge")
        }
        "member_unreachable" => format!("run `kubectl describe pod {subject}` to find the cause; the operator repairs the member automatically where possible"),
        "quorum_lost" | "not_ready" | "member_not_ready" | "not_a_member" | "duplicate_member" | "learner_behind" | "learner_idle"
        | "node_unreachable" | "two_clusters" => {
            format!("`kubectl xmpp plan {name}` shows the operator's next step, or why it is waiting")
        }
        "certificate_expiry" => {
            "check that the operator is running, because it renews the certificates that it generated; you \
             must renew a certificate from spec.tls.secretRef yourself".to_owned()
        }
        "state_differs" => format!(
            "save the member's stanzas with `kubectl exec {subject} -- xmpp rescue -`, then follow the \
             instructions in the condition Degraded of XmppCluster {name}"
        ),
        "ledger" => format!("report this as a bug, and attach the archive from `kubectl xmpp report {name}`"),
        "queue_nearly_full" => format!(
            "check whether {subject} is slow or disconnected; to enlarge its queue, raise \
             limits.queueStanzas and limits.queueBytes of {subject} in spec.bridges of XmppCluster {name}, \
             up to spec.limits"
        ),
        "slow_disk" => "use a storage class with faster disks (spec.storage.storageClassName), or stop other \
                        programs from writing to these disks"
            .to_owned(),
        "disk_hangs" => format!(
            "check the volume and the Node of {subject}; if the volume is permanently lost, run `kubectl \
             annotate pod {subject} xmppcluster.dev/replace=volume`"
        ),
        "round_trip_too_long" => "schedule the members on machines that are closer together".to_owned(),
        "store_failed" if finding.object.starts_with("node ") => format!(
            "fix the reported error; if the volume is damaged, run `kubectl annotate pod {subject} \
             xmppcluster.dev/replace=volume`"
        ),
        "store_full" if finding.object.starts_with("node ") => format!(
            "raise spec.storage.size of XmppCluster {name}, if the storage class allows volume expansion"
        ),
        "disk_nearly_full" => {
            format!("raise spec.storage.size of XmppCluster {name}, if the storage class allows volume expansion")
        }
        "budget_nearly_full" => format!("{top}; if the number of users has grown, raise spec.expectedUsers; otherwise, if the members have enough memory, raise spec.limits.budgets.{subject} of XmppCluster {name}"),
        "state_nearly_full" | "offline_nearly_full" => format!("{top}; if the number of users has grown, raise spec.expectedUsers; otherwise, if the members have enough memory, raise spec.config.limits.state_bytes of XmppCluster {name}"),
        "routes_nearly_full" => format!("`kubectl xmpp federation links` shows the queues and their errors; {top}; if the members have enough memory, raise spec.config.limits.state_bytes of XmppCluster {name}"),
        "users_nearly_full" => format!("raise spec.expectedUsers of XmppCluster {name}, or spec.config.clients.users if it is set"),
        "memory_too_low" => format!("set spec.expectedUsers of XmppCluster {name} to the number of users, and remove or raise spec.resources.limits.memory"),
        "files_nearly_full" => format!("{top}; if the volumes or the S3 bucket have enough space, raise spec.chat.upload.totalSize of \
         XmppCluster {name}"),
        "backup_volume_nearly_full" => format!(
            "raise spec.backup.volume.size of XmppCluster {name}, or lower spec.backup.keep, which deletes the oldest backups; the next \
             backup updates this finding"
        ),
        "few_members" => format!("set spec.replicas of XmppCluster {name} to 3, 5 or 7"),
        "srv_missing" | "srv_incomplete" | "srv_wrong_label" | "srv_no_service" | "srv_wrong_port" => format!(
            "programs in Kubernetes find the members through the Service {name}; for external programs, set \
             spec.expose of XmppCluster {name}, and publish the records from status.dns.zone"
        ),
        "port_unreachable" => format!("check the NetworkPolicies of the namespace; for external access, also check spec.expose of \
         XmppCluster {name}"),
        "federation_name_missing" | "federation_private_ca" => format!(
            "configure a certificate for {subject} from a CA that the remote servers trust, in spec.tls or spec.domains of XmppCluster {name}"
        ),
        "federation_port_closed" => format!("check that no other container of the pod {subject} uses the ports 5269 and 5270"),
        "jitsi_port_missing" => format!("set spec.jitsi of XmppCluster {name}"),
        _ => crate::manifest::advice(&finding.fix, name),
    };
    Finding { fix, ..finding }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Code, Severity};

    #[test]
    fn a_fix_for_hosts_becomes_one_for_the_resource() {
        for (code, on_hosts, field) in [
            (Code::FewMembers, "xmpp cluster join a", "spec.replicas"),
            (
                Code::SrvMissing,
                "IN SRV a.svc.cluster.local",
                "status.dns.zone",
            ),
            (Code::PortUnreachable, "listen in node.toml", "spec.expose"),
        ] {
            let finding = Finding::new(code, Severity::Fault, "node a", "").mended_by(on_hosts);
            let fix = on_kubernetes(finding, "calls").fix;
            assert!(fix.contains(field) && !fix.contains(on_hosts), "{fix}");
        }
    }
}
