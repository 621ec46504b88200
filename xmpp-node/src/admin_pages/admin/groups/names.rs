//! Offers the existing groups in a form, and reads the chosen ones.

use maud::{Html, html};
use xmpp_node_api::admin::{AdminError, Group, call};
use xmpp_node_api::dns_name;

use crate::admin_pages::admin::Admin;
use crate::admin_pages::admin::form::{Form, invalid};
use crate::admin_pages::admin::parts::text;

/// The field of [`Existing::checkboxes`].
const CHOSEN: &str = "group";
/// The names of further groups must be typed.
const MAX_CHECKBOXES: usize = 200;

/// The groups of all domains.
pub(in crate::admin_pages::admin) struct Existing {
    groups: Vec<Group>,
    first_domain: String,
}

impl Existing {
    pub(in crate::admin_pages::admin) async fn read(admin: &Admin) -> Result<Self, AdminError> {
        Ok(Self {
            groups: admin.request(call::ListGroups {}).await?,
            first_domain: admin
                .domains()
                .await?
                .into_iter()
                .next()
                .unwrap_or_default(),
        })
    }

    pub(super) fn contains(&self, domain: Option<&str>, name: &str) -> bool {
        self.names(&self.domain(domain)).contains(&name)
    }

    /// The groups that are checked, or typed into the field `groups`, for a user of this domain.
    pub(in crate::admin_pages::admin) fn chosen(
        &self,
        form: &Form,
        domain: Option<&str>,
    ) -> Result<Vec<String>, AdminError> {
        let domain = self.domain(domain);
        let known = self.names(&domain);

        let mut chosen = Vec::new();
        for (at, name) in form.all(CHOSEN).filter_map(|it| it.split_once('/')) {
            if at != domain || !known.contains(&name) {
                return Err(invalid(
                    "groups",
                    &format!("there is no group {name} in {domain}"),
                ));
            }
            chosen.push(name.to_owned());
        }

        for line in form.get("groups").lines() {
            // An exact name means that group, also if it ends with a space.
            let name = if known.contains(&line) {
                line
            } else {
                line.trim()
            };
            if !name.is_empty() {
                chosen.push(name.to_owned());
            }
        }
        Ok(chosen)
    }

    /// A checkbox for each group that a new user does not join anyway.
    pub(in crate::admin_pages::admin) fn checkboxes(&self, form: &Form) -> Html {
        let value = |group: &Group| format!("{}/{}", group.domain, group.name);
        let is_checked = |group: &Group| form.all(CHOSEN).any(|it| it == value(group));
        let mut offered: Vec<&Group> = self
            .groups
            .iter()
            .filter(|it| !it.everyone || is_checked(it))
            .collect();
        offered.sort_by_cached_key(|it| !is_checked(it));

        html! {
            @if !offered.is_empty() {
                fieldset {
                    legend { "Groups" }
                    @for (at, group) in offered.iter().take(MAX_CHECKBOXES).enumerate() {
                        @let id = format!("{CHOSEN}-{at}");
                        div.field.check {
                            input id=(id) name=(CHOSEN) type="checkbox" value=(value(group)) checked[is_checked(group)];
                            label for=(id) {
                                (text(&group.name))
                                @if group.domain != self.first_domain { " in " (text(&group.domain)) }
                            }
                        }
                    }
                }
            }
        }
    }

    fn domain(&self, typed: Option<&str>) -> String {
        dns_name::normal(typed.unwrap_or(&self.first_domain))
    }

    fn names(&self, domain: &str) -> Vec<&str> {
        let groups = self.groups.iter().filter(|it| it.domain == domain);
        groups.map(|it| it.name.as_str()).collect()
    }
}
