//! Fixes for a cluster of the operator, where the resource decides and the operator would undo a change made in a pod.

use crate::Finding;

/// The same finding with the fix for a member of the `XmppCluster` of this name.
#[must_use]
pub fn on_kubernetes(finding: Finding, name: &str) -> Finding {
    let subject = finding.object.rsplit(' ').next().unwrap_or_default();
    let top = format!("`kubectl exec {name}-0 -- xmpp abuse top` shows who uses it");
    let fix = match finding.code.as_str() {
        "wrong_secret" => format!(
            "give the bridge the secret that `kubectl xmpp bridge secret {name} {subject} --reveal` shows"
        ),
        "wrong_certificate" => {
            format!("give {subject} a certificate of the CA that spec.tls.bridgeCA names, for its address")
        }
        "unknown_bridge" => {
            format!("add {subject} to spec.bridges of XmppCluster {name}, or correct the name in the bridge")
        }
        "member_unreachable" => format!("kubectl describe pod {subject}; the operator replaces what it can"),
        "quorum_lost" | "not_ready" | "member_not_ready" | "not_a_member" | "duplicate_member" | "learner_behind" | "learner_idle"
        | "node_unreachable" | "two_clusters" => {
            format!("`kubectl xmpp plan {name}` shows what the operator does about it, or what it waits for")
        }
        "certificate_expiry" => {
            "check that the operator runs, which renews its own certificates; renew the one that spec.tls.secretRef names yourself".to_owned()
        }
        "state_differs" => format!(
            "save its stanzas with `kubectl exec {subject} -- xmpp rescue -`, then follow the condition Degraded of XmppCluster {name}"
        ),
        "ledger" => format!("report it with `kubectl xmpp report {name}`"),
        "queue_nearly_full" => format!(
            "let {subject} read faster, or reconnect it; or let more wait for it: raise limits.queueStanzas and limits.queueBytes of \
             {subject} in spec.bridges of XmppCluster {name}, up to spec.limits"
        ),
        "slow_disk" => "use a storage class with faster disks (spec.storage.storageClassName), or stop other \
                        programs from writing to these disks"
            .to_owned(),
        "disk_hangs" => format!(
            "look at the volume and the machine of {subject}; if the volume is lost for good: kubectl annotate pod {subject} \
             xmppcluster.dev/replace=volume"
        ),
        "round_trip_too_long" => "schedule the members on machines that are closer together".to_owned(),
        "store_failed" if finding.object.starts_with("node ") => format!(
            "correct what the cause names; if the volume is broken: kubectl annotate pod {subject} xmppcluster.dev/replace=volume"
        ),
        "store_full" if finding.object.starts_with("node ") => format!(
            "raise spec.storage.size of XmppCluster {name}, if the storage class allows that"
        ),
        "disk_nearly_full" => {
            format!("enlarge the volumes by spec.storage.size of XmppCluster {name}, if the storage class allows that")
        }
        "budget_nearly_full" => format!("{top}; if the members have the memory, raise spec.limits.budgets.{subject} of XmppCluster {name}"),
        "state_nearly_full" | "offline_nearly_full" => format!("{top}; if the members have the memory, raise spec.config.limits.state_bytes of XmppCluster {name}"),
        "users_nearly_full" => format!("raise spec.config.clients.users of XmppCluster {name}"),
        "files_nearly_full" => format!("{top}; if the volumes or the bucket have the space, raise spec.chat.upload.totalSize of XmppCluster {name}"),
        "backup_volume_nearly_full" => format!(
            "raise spec.backup.volume.size of XmppCluster {name}, or lower spec.backup.keep, which deletes the oldest backups; the next \
             backup updates this finding"
        ),
        "few_members" => format!("set spec.replicas of XmppCluster {name} to 3, 5 or 7"),
        "srv_missing" | "srv_incomplete" | "srv_wrong_label" | "srv_no_service" | "srv_wrong_port" => format!(
            "programs in Kubernetes find the members through the Service {name}; for others, set spec.expose of XmppCluster {name}, and \
             publish the records in its status.dns.zone"
        ),
        "port_unreachable" => format!("check the NetworkPolicies of the namespace, and for access from outside spec.expose of XmppCluster {name}"),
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
