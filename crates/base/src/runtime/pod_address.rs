//! The address of a member on Kubernetes: `<pod>.<cluster>-nodes.<namespace>.svc.<domain>:<port>`.

/// The parts of a member's address on Kubernetes, or of its host name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PodAddress<'a> {
    /// The name of the pod.
    pub pod: &'a str,
    /// The name of the `XmppCluster`.
    pub cluster: &'a str,
    /// The namespace of the pod.
    pub namespace: &'a str,
    /// All that follows the pod's name, which is the same for all members.
    pub suffix: &'a str,
}

impl<'a> PodAddress<'a> {
    /// `None` if the address has another form.
    pub fn parse(address: &'a str) -> Option<Self> {
        let (pod, suffix) = address.split_once('.')?;
        let mut labels = suffix.split('.');
        let cluster = labels.next()?.strip_suffix("-nodes")?;
        let namespace = labels.next()?;

        (labels.next()? == "svc").then_some(Self {
            pod,
            cluster,
            namespace,
            suffix,
        })
    }

    /// The pod's `XmppCluster`, as `<namespace>/<name>`.
    pub fn resource(&self) -> String {
        format!("{}/{}", self.namespace, self.cluster)
    }
}
