//! Decisions after mishaps that would cost the data or the service: deleted claims, a lost record,
//! a faulty template, a disk that hangs.

use xmpp_node_api::status::{DiskFile, PendingWrite};

use super::*;

fn delete_claims(view: &mut View) {
    for pod in &mut view.pods {
        (pod.claim_deleted, pod.replace) = (true, true);
        (pod.serving, pod.drained) = (false, true);
    }
}

#[test]
fn the_plan_names_the_member_for_which_a_joint_start_waits() {
    let mut view = three();
    let mut waiting = node("xmpp-0", 1, true, false, &[]);
    AWAITS_MEMBERS.clone_into(&mut waiting.ready.reason);
    view.pods[0].node = Some(waiting);
    view.pods[2] = pod(2);

    let why = plan(&names(), &view).why;
    assert!(
        why.ends_with("the newest data: xmpp-2 does not answer"),
        "{why}"
    );
}

#[test]
fn members_whose_claims_were_deleted_are_replaced_one_at_a_time_before_anything_else() {
    for (hibernated, desired) in [(false, 3), (true, 3), (false, 1)] {
        let mut view = three();
        delete_claims(&mut view);
        (view.hibernated, view.desired) = (hibernated, desired);
        let found = plan(&names(), &view);
        let to = "xmpp-1".to_owned();
        assert_eq!((found.replicas, found.step), (3, Step::Transfer { to }));
    }
    // The third has left, and its successor has not joined yet.
    let mut view = three();
    delete_claims(&mut view);
    view.pods[2] = pod(2);
    let peers = [("xmpp-1".to_owned(), 2, true, true, true)];
    view.pods[0].node = Some(node("xmpp-0", 1, true, true, &peers));
    assert_eq!(step(&view), Step::Wait(Waiting::Pods));
}

#[test]
fn the_only_member_keeps_its_pod_if_its_claim_was_deleted() {
    let mut view = three();
    (view.desired, view.replicas) = (1, 1);
    view.pods.truncate(1);
    view.pods[0].node = Some(node("xmpp-0", 1, true, true, &[]));
    delete_claims(&mut view);
    view.pods[0].outdated = true;
    assert_eq!(step(&view), Step::Wait(Waiting::Members));
    (view.pods[0].running, view.pods[0].node) = (false, None);
    assert_eq!(step(&view), Step::Wait(Waiting::Quorum));
}

#[test]
fn a_cluster_that_lost_its_record_with_its_volumes_does_not_start_empty_in_silence() {
    let mut view = three();
    view.record = Record::Lost;
    view.pods = vec![empty(0), empty(1), empty(2)];
    assert_eq!(step(&view), Step::StartAnew, "it never had data");
    view.noted_id = Some("c1".to_owned());
    let id = "c1".to_owned();
    assert_eq!(step(&view), Step::Record { id });
}

#[test]
fn a_template_that_keeps_a_pod_out_of_the_services_reaches_no_other_pod() {
    let mut view = three();
    (view.pods[0].outdated, view.pods[1].outdated) = (true, true);
    view.pods[2].ready = false;
    let found = plan(&names(), &view);
    assert_eq!(found.step, Step::Wait(Waiting::Members));
    assert!(found.why.contains("xmpp-2 is not ready"), "{}", found.why);

    // Once the template is corrected, such pods come first, however many there are.
    view.pods[2].outdated = true;
    for (ready, first) in [([true, false, true], "xmpp-1"), ([false; 3], "xmpp-2")] {
        for (pod, ready) in view.pods.iter_mut().zip(ready) {
            pod.ready = ready;
        }
        assert_eq!(step(&view).pod(), Some(first));
    }
}

#[test]
fn a_member_whose_disk_hangs_counts_as_missing_and_is_restarted_first() {
    for hanging in [0, 1] {
        let mut view = three();
        let node = view.pods[hanging].node.as_mut().expect("it answers");
        node.disk.get_or_insert_default().pending = Some(PendingWrite {
            file: DiskFile::Log,
            age_ms: 9_000,
            hangs: true,
        });
        let (name, uid) = (format!("xmpp-{hanging}"), format!("uid-{hanging}"));
        let mut replaced = view.clone();
        replaced.pods[2].replace = true;
        view.pods[2].outdated = true;
        for view in [&view, &replaced] {
            let found = plan(&names(), view);
            assert_eq!(found.step, Step::Wait(Waiting::Members));
            assert!(
                found.why.ends_with(&format!("{name} has a stalled disk")),
                "{}",
                found.why
            );
        }
        view.pods[hanging].outdated = true;
        assert_eq!(step(&view), Step::Drain { pod: name, uid });
    }
}

#[test]
fn a_member_whose_state_differs_counts_as_missing_and_keeps_its_volume_until_it_is_rescued() {
    let differing = || {
        let mut view = three();
        let peer = &mut view.pods[0].node.as_mut().expect("it answers").peers[1];
        (peer.differs, peer.caught_up) = (true, Some(false));
        (view.pods[2].serving, view.pods[2].drained) = (false, true);
        view
    };
    let mut view = differing();
    (view.pods[1].outdated, view.pods[2].serving) = (true, true);
    assert_eq!(step(&view), Step::Wait(Waiting::Members));

    let mut replaced = differing();
    replaced.pods[2].replace = true;
    let mut surplus = differing();
    surplus.desired = 2;
    let leader = surplus.pods[0].node.as_mut().expect("it answers");
    leader.peers[1].role = MemberRole::Learner;
    for mut view in [replaced, surplus] {
        let found = plan(&names(), &view);
        assert_eq!(found.step, Step::Wait(Waiting::Members));
        assert!(found.why.contains("xmpp rescue"), "{}", found.why);
        (view.pods[2].replace, view.pods[2].rescued) = (true, true);
        assert!(matches!(step(&view), Step::Remove { name, .. } if name == "xmpp-2"));
    }
}
