//! Parts of fixes that several checks share.

use crate::fix::Fix;

/// The pod for a command that any member can run.
pub(crate) const ANY_POD: &str = "<cluster>-0";

/// What replaces a change of the members on Kubernetes.
pub(crate) const PLAN: &str =
    "`kubectl xmpp plan <cluster>` shows the operator's next step, or why it is waiting";

/// An `xmpp` command, which on Kubernetes runs in this pod.
pub(crate) fn command(pod: &str, arguments: &str) -> Fix {
    Fix::either(
        format!("`xmpp {arguments}`"),
        format!("`kubectl exec -it {pod} -- xmpp {arguments}`"),
    )
}

/// An `xmpp` command that the kubectl plugin has too.
pub(crate) fn plugin(arguments: &str) -> Fix {
    Fix::either(
        format!("`xmpp {arguments}`"),
        format!("`kubectl xmpp {arguments}`"),
    )
}

/// A key of the configuration file that `spec.config` accepts.
pub(crate) fn config_key(key: &str) -> Fix {
    Fix::either(key, format!("spec.config.{key}"))
}

/// The command that saves the queued stanzas of a pod.
pub(crate) fn rescue_pod(pod: &str) -> String {
    format!("`(umask 077; kubectl exec {pod} -- xmpp rescue - > {pod}.jsonl)`")
}

/// The command that makes the operator give a pod an empty volume.
pub(crate) fn replace_volume(pod: &str) -> String {
    format!("`kubectl annotate pod {pod} xmppcluster.dev/replace=volume`")
}

/// The step that corrects the clock of a member or a machine.
pub(crate) fn synchronize(whose: &str) -> Fix {
    Fix::either(
        format!("run `timedatectl set-ntp true` on {whose}"),
        format!("enable NTP on the Kubernetes node of {whose}"),
    )
}
