//! Turns the plans of a merge into its result.

use std::collections::BTreeSet;

use xmpp_core::jid::Jid;
use xmpp_core::modules::accounts::{self, DisabledBy};
use xmpp_core::modules::origins::{Change, Plan, Topic, Verdict};
use xmpp_core::router::Router;
use xmpp_node_api::admin::merge::{Differences, MAX_NAMES, MergeOutcome, Merged};

/// Adds the plan of a command to a result. If the command has failed, `remaining` is its plan
/// afterwards; otherwise it is empty.
pub fn report(router: &Router, owner: &Jid, mut plan: Plan, remaining: &Plan, done: &mut Merged) {
    report_locked(router, owner, &mut plan, done);

    // A plan cannot compare passwords, so it has a new password also after that was set.
    let failed: BTreeSet<_> = (remaining.changes.iter())
        .filter(|it| it.verdict == Verdict::Follows && it.topic != Topic::Passwords)
        .map(|it| (it.topic, it.key.as_str()))
        .collect();
    for (topic, size) in plan.sizes {
        *done.entries.entry(topic.name().to_owned()).or_default() += size as u64;
    }
    for change in plan.changes {
        if failed.contains(&(change.topic, change.key.as_str())) {
            if change.affects_rights {
                let name = name(owner, &change);
                add(done, "failed_changes", MergeOutcome::Kept, name);
            }
            continue;
        }
        let outcome = match change.verdict {
            Verdict::Follows if change.source.is_some() => MergeOutcome::Updated,
            Verdict::Follows => MergeOutcome::Removed,
            Verdict::Withheld | Verdict::Stays if !change.affects_rights => continue,
            Verdict::Withheld => MergeOutcome::Withheld,
            Verdict::Stays => MergeOutcome::Kept,
            Verdict::Unconfirmed => MergeOutcome::Unconfirmed,
        };
        let topic = match change.topic {
            Topic::Archives if !change.key.is_empty() => Topic::Settings,
            topic => topic,
        };
        add(done, topic.name(), outcome, name(owner, &change));
    }
}

/// An import never enables a user whom the directory has disabled.
fn report_locked(router: &Router, owner: &Jid, plan: &mut Plan, done: &mut Merged) {
    let follows = |it: &Change, topic| it.verdict == Verdict::Follows && it.topic == topic;
    let enables = |it: &Change| follows(it, Topic::Accounts) && it.source.is_none();
    let account = accounts::account(router, owner.as_str());

    if account.is_some_and(|it| it.is_disabled_by(DisabledBy::Directory))
        && plan
            .changes
            .iter()
            .any(|it| enables(it) || follows(it, Topic::Passwords))
    {
        plan.changes.retain(|it| !enables(it));
        add(
            done,
            "locked_users",
            MergeOutcome::Updated,
            owner.to_string(),
        );
    }
}

pub(super) fn add(done: &mut Merged, topic: &str, outcome: MergeOutcome, name: String) {
    let all = &mut done.differences;
    let found = all
        .iter()
        .position(|it| it.topic == topic && it.outcome == outcome);
    let at = found.unwrap_or_else(|| {
        all.push(Differences {
            topic: topic.to_owned(),
            outcome,
            count: 0,
            names: Vec::new(),
        });
        all.len() - 1
    });
    all[at].count += 1;
    if all[at].names.len() < MAX_NAMES {
        all[at].names.push(name);
    }
}

/// The name of a change in the report, such as `hall@conference.example.test: bob@example.test
/// (cluster: member, source: outcast)`.
fn name(owner: &Jid, change: &Change) -> String {
    // These topics have an entry only for the unusual one of two states.
    let absent = match (change.topic, change.here.or(change.source)) {
        (Topic::Archives, Some("enabled")) => "disabled",
        (Topic::Accounts | Topic::Archives, _) => "enabled",
        _ => "absent",
    };
    let [here, source] = [change.here, change.source].map(|it| it.unwrap_or(absent));
    let separator = if change.key.is_empty() { "" } else { ": " };
    let name = format!("{owner}{separator}{}", change.key);
    if here == source || here.is_empty() || source.is_empty() {
        name
    } else {
        format!("{name} (cluster: {here}, source: {source})")
    }
}
