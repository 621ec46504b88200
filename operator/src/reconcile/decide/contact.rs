//! Keeps the operator in contact with the members while their internal CA is replaced.
//!
//! The key of the old CA is gone by then, and members learn of the new one only when their kubelets
//! deliver it. Until then, the operator uses its last certificate of the old CA.

use jiff::Timestamp;

use crate::keyring::{Fleet, Keyring, Loaded};
use crate::members::Members;
use crate::members::view::View;
use crate::model::Record;
use crate::model::cluster::Cluster;
use crate::observe::Observed;
use crate::reconcile::{Reconciler, Result};

impl Reconciler {
    /// *Reads.* The running members, each with an identity of the operator that it accepts.
    pub(in crate::reconcile) async fn contact(
        &self,
        cluster: &Cluster,
        observed: &Observed,
        keyring: &Keyring,
        now: Timestamp,
    ) -> Result<Members> {
        let caller = keyring.caller(now)?;
        let mut members = Members::new(caller.clone(), observed.addresses());

        let last = self.memory.of(cluster, |memory| memory.caller.clone());
        if let Some((_, former)) = last.filter(|(ca, _)| ca != keyring.internal_ca())
            && (members.fall_back_to(former).await || keyring.replaces_internal_ca())
        {
            return Ok(members);
        }

        let present = (keyring.internal_ca().to_owned(), caller);
        self.memory
            .of(cluster, |memory| memory.caller = Some(present));
        Ok(members)
    }
}

/// *Pure.* The certificates that the members have loaded.
pub(in crate::reconcile) fn fleet(view: &View, members: &Members) -> Fleet {
    let has_started = !matches!(view.record, Record::New(_));
    let running = view.pods.iter().filter(|pod| has_started && pod.running);
    let loaded = running.map(|pod| Loaded {
        pod: pod.name.clone(),
        is_too_old: view.releases.too_old.is_some(),
        certificate: pod.node.as_ref().map(|it| it.certificate.clone()),
        peer_certificate: pod.node.as_ref().map(|it| it.peer_certificate.clone()),
        trusts_internal_ca: pod.node.is_some() && !members.has_fallen_back(&pod.name),
        is_down: pod.node.is_none() && !pod.ready,
    });
    Fleet(loaded.collect())
}

/// *Pure.* Corrects the diagnosis of serving members that reject an operator which has started
/// during the replacement.
pub(in crate::reconcile) fn explain_silence(view: &mut View, keyring: &Keyring) {
    let silent = view
        .pods
        .iter_mut()
        .filter(|pod| pod.ready && pod.node.is_none());
    for diagnosis in silent.filter_map(|pod| pod.diagnosis.as_mut()) {
        if keyring.replaces_internal_ca() && diagnosis.reason == "NotAnswering" {
            "ReplacingCa".clone_into(&mut diagnosis.reason);
            "it is ready, but the operator cannot connect until the kubelet has delivered the new \
             internal CA, usually within two minutes"
                .clone_into(&mut diagnosis.message);
        }
    }
}
