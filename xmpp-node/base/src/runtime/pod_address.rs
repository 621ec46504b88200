//! The address of a member on Kubernetes: `<pod>.<cluster>-nodes.<namespace>.svc.<domain>:<port>`.

/// The parts of such an address, or of its host name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct PodAddress<'a> {
    pub(crate) pod: &'a str,
    /// The name of the `XmppCluster`.
    pub(crate) cluster: &'a str,
    pub(crate) namespace: &'a str,
    /// All that follows the pod's name, which is the same for all members.
    pub(crate) suffix: &'a str,
}

impl<'a> PodAddress<'a> {
    /// `None` if the address has another form.
    pub(crate) fn parse(address: &'a str) -> Option<Self> {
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

    /// Its `XmppCluster`, as `<namespace>/<name>`.
    pub(crate) fn resource(&self) -> String {
        format!("{}/{}", self.namespace, self.cluster)
    }
}
