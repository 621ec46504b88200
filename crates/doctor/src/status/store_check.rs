//! Findings and texts about the background check of the members' embedded stores.

use xmpp_node_api::status::{NodeStatus, StoreCheck, StorePass};

use crate::code::Code;
use crate::finding::{Finding, Severity, node_object};
use crate::fix::Fix;
use crate::steps::plugin;

/// The result of the last pass and the progress of the running one, in one line.
pub fn check_text(check: &StoreCheck) -> String {
    let mut text = match &check.last {
        Some(pass) => pass_text(pass),
        None => "no full pass has ended yet".to_owned(),
    };

    if let Some(percent) = check.running {
        text += &format!("; a pass is at {percent}%");
    }
    if check.overdue {
        text += "; the check is overdue";
    }
    text
}

fn pass_text(pass: &StorePass) -> String {
    let mut text = format!(
        "last full pass ended {} UTC: {} checked, {} repaired",
        pass.ended.shown(),
        counted(pass.records, "record"),
        pass.repaired
    );

    if pass.rebuilds > 0 {
        text += ", file rebuilt";
    }
    if pass.damaged > 0 {
        text += &format!(", {} not repaired", counted(pass.damaged, "damaged place"));
    }
    if pass.uncompared > 0 {
        text += &format!(", {} not compared with another member", pass.uncompared);
    }
    text
}

fn counted(count: u64, noun: &str) -> String {
    format!("{count} {noun}{}", if count == 1 { "" } else { "s" })
}

pub(super) fn findings(status: &NodeStatus) -> Vec<Finding> {
    let mut found = Vec::new();
    for (name, store) in status.stores() {
        let Some(check) = &store.check else { continue };
        let last = check.last.unwrap_or_default();
        // A member measures the age of its last pass by its own clock.
        let has_wrong_clock = super::clocks::members(status).any(|it| it.wrong && it.name == name);

        let all = [
            (last.damaged > 0).then(|| damaged(name)),
            (last.repaired > 0 || last.rebuilds > 0).then(|| repaired(name)),
            (check.overdue && !has_wrong_clock).then(|| overdue(name)),
        ];
        found.extend(
            all.into_iter()
                .flatten()
                .map(|it| it.with_evidence_line(check_text(check))),
        );
    }
    found
}

fn damaged(name: &str) -> Finding {
    let what = format!("the store of {name} has damage that could not be repaired");
    let fix = Fix::new("start any members that are down, make sure that the disk has space for a second copy of the store, and run ")
        .and(plugin("store check"))
        .then("do not remove or replace a member until the damage is repaired")
        .then("if the damage remains, see docs/how-to/store.md#corruption");

    Finding::new(Code::StoreDamaged, Severity::Fault, node_object(name), what).with_fix(fix)
}

fn repaired(name: &str) -> Finding {
    let what = format!("damage in the store of {name} was repaired");
    let fix = Fix::either(
        format!("check the disk and the memory of {name}, starting with `journalctl -k`"),
        format!("check the volume and the Kubernetes node of {name}"),
    )
    .then("this warning ends after a pass without repairs, which you can start with ")
    .and(plugin("store check"));

    Finding::new(
        Code::StoreRepaired,
        Severity::Warning,
        node_object(name),
        what,
    )
    .with_fix(fix)
}

fn overdue(name: &str) -> Finding {
    let what = format!("the check of the store of {name} is overdue, so damage can go unnoticed");
    let fix = Fix::new("fix any other problem of that store, then run ")
        .and(plugin("store check"))
        .and(", which is faster than the background pass");

    Finding::new(
        Code::StoreCheckOverdue,
        Severity::Warning,
        node_object(name),
        what,
    )
    .with_fix(fix)
}

#[cfg(test)]
mod tests {
    use xmpp_node_api::status::StoreStatus;
    use xmpp_node_api::testing::{NOW, sample};

    use super::*;

    #[test]
    fn the_result_of_a_pass_is_reported_by_another_member() {
        for ([repaired, rebuilds, damaged], overdue, code, text) in [
            ([0, 0, 0], false, None, "0 records checked, 0 repaired"),
            ([8, 0, 0], false, Some("store_repaired"), "8 repaired"),
            ([0, 1, 0], false, Some("store_repaired"), "file rebuilt"),
            (
                [0, 0, 1],
                false,
                Some("store_damaged"),
                "1 damaged place not repaired",
            ),
            ([0, 0, 0], true, Some("store_check_overdue"), "is overdue"),
        ] {
            let last = Some(StorePass {
                repaired,
                rebuilds,
                damaged,
                ..StorePass::default()
            });
            let check = StoreCheck {
                last,
                overdue,
                ..StoreCheck::default()
            };
            let mut other = sample(2);
            other.store = Some(StoreStatus {
                check: Some(check),
                ..StoreStatus::default()
            });
            let mut status = sample(1);
            status.peers[0].health = Some(other.health());

            let found = crate::status::findings(&status, NOW);
            let named: Vec<_> = found.iter().map(|it| (&*it.code, &*it.object)).collect();
            assert_eq!(named, Vec::from_iter(code.map(|it| (it, "node xmpp2"))));
            assert!(check_text(&check).ends_with(text), "{}", check_text(&check));
        }
    }
}
