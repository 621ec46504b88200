//! Findings about users and rooms whose names most apps change, such as `weiß` into `weiss`.

use xmpp_node_api::status::UnusableName;
use xmpp_protocol::jid::{BareJid, changed_by_nodeprep};

use crate::code::Code;
use crate::facts::Facts;
use crate::finding::{Finding, Severity};
use crate::fix::Fix;
use crate::steps::plugin;

pub(super) fn findings(facts: &Facts) -> Vec<Finding> {
    let newest = facts
        .statuses()
        .max_by_key(|it| (!it.unusable_names.is_empty(), it.applied));
    let names = newest.into_iter().flat_map(|it| &it.unusable_names);
    names.filter_map(finding).collect()
}

fn finding(name: &UnusableName) -> Option<Finding> {
    let jid = BareJid::of(&name.jid)?;
    let prepared = changed_by_nodeprep(jid.local())?;
    let object = format!("{} {jid}", if name.room { "room" } else { "user" });

    let finding = match &name.confused_with {
        Some(other) => {
            let what = format!(
                "most apps cannot tell {object} from {other}, so messages can reach the wrong one"
            );
            Finding::new(Code::NameConfusable, Severity::Warning, object, what)
        }
        None => {
            let what = format!("most apps cannot use the address of {object}");
            Finding::new(Code::NameUnusable, Severity::Notice, object, what)
        }
    };

    // Users choose these names, so none goes into a command that is pasted into a shell.
    let fix = match name.room {
        true => {
            Fix::new("ask the owner to move to a room with another name, and to destroy this one")
        }
        false => Fix::new("give the user another name with ").and(plugin("user rename OLD NEW")),
    };
    let evidence = format!("apps that use nodeprep (RFC 6122) change the name to {prepared}");
    Some(finding.with_evidence_line(evidence).with_fix(fix))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_name_that_is_confused_with_another_is_a_warning() {
        for (other, expected) in [
            (None, ("name_unusable", Severity::Notice)),
            (
                Some("weiss@example.test"),
                ("name_confusable", Severity::Warning),
            ),
        ] {
            let name = UnusableName {
                jid: "weiß@example.test".to_owned(),
                room: false,
                confused_with: other.map(str::to_owned),
            };
            let found = finding(&name).expect("nodeprep changes the name");
            assert_eq!((found.code.as_str(), found.severity), expected);
        }
    }
}
