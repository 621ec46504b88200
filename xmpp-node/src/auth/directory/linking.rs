//! Links accounts to the persons of a directory: at a login, and at an administrator's request.

use tracing::{info, warn};
use xmpp_core::modules::accounts::Account;
use xmpp_core::modules::accounts::local_accounts::Mark;
use xmpp_core::stream::Login;
use xmpp_node_api::admin::{
    AdminError, DirectoryConflictKind, DirectoryFault, ErrorCode, OpenAccounts,
};

use super::conflicts::Applicant;
use super::identity::{CONFIRMED, has_id, is_open};
use super::ldap::{Found, Ldap};
use super::users::{UpdateError, Users};
use super::{Directory, Kind, Person};

impl Directory {
    /// Completes the login of a person whom the directory has accepted.
    pub(super) async fn admit(&self, users: &Users<'_>, person: Person) -> Login {
        let Ok(applicant) = self.applicant(users, person).await else {
            return Login::Unavailable;
        };
        let conflict = self
            .conflicts
            .note(&users.applied.router(), users.domain, &applicant);
        let person = &applicant.person;
        if let Some(conflict) = conflict {
            let is_unconfirmed = conflict.kind == DirectoryConflictKind::Unconfirmed;
            return match is_unconfirmed && users.is_disabled_here(&person.local) {
                true => Login::Disabled,
                false => Login::Refused(UpdateError::from(conflict.kind).to_string()),
            };
        }
        // An earlier conflict about a rename came from an old token, or the directory has undone
        // the rename.
        self.conflicts.forget_renames_of(&person.local);
        let admitted = users.admit(&applicant).await;
        if let Err(refusal) = &admitted {
            warn!(user = person.local, domain = users.domain, %refusal, "the directory accepted a user, but the cluster could not fully update the account");
        }
        match admitted {
            Ok(()) | Err(UpdateError::GroupFull) => users.login(applicant.person),
            Err(refusal @ (UpdateError::Confusable | UpdateError::StillListed)) => {
                Login::Refused(refusal.to_string())
            }
            Err(_) => Login::Unavailable,
        }
    }

    /// Looks for the account that the person had before a rename.
    pub(super) async fn applicant(
        &self,
        users: &Users<'_>,
        person: Person,
    ) -> Result<Applicant, DirectoryFault> {
        // The search visits all users, and the app of a refused person keeps trying.
        let known = self
            .conflicts
            .known(&users.applied.router(), users.domain, &person);
        let mut former_name = match known {
            Some(known) => known.former_name,
            None => users.other_account_of(&person).await,
        };
        // With an id such as an employee number, one person can have several entries.
        if let (Kind::Ldap(ldap), Some(former)) = (&self.kind, &former_name)
            && let Found::One(_, other) = find(ldap, former).await?
            && person.has(&other.subject)
        {
            former_name = None;
        }
        Ok(Applicant {
            person,
            former_name,
        })
    }

    /// Gives an account to the person who has its name. Only LDAP can be asked who that is;
    /// otherwise the next login decides.
    pub(crate) async fn link(&self, users: &Users<'_>, local: &str) -> Result<(), AdminError> {
        let refused = |text: String| AdminError::new(ErrorCode::Conflict, format!("name: {text}"));
        let unavailable = |fault: DirectoryFault| {
            AdminError::new(ErrorCode::Unavailable, fault.to_string()).with_fix(fault.fix)
        };
        let subject = if let Kind::Ldap(ldap) = &self.kind {
            let fix = "correct the user's LDAP entry or groups, then try again";
            let person = match find(ldap, local).await.map_err(unavailable)? {
                Found::One(_, person) => person,
                Found::Nobody => {
                    let text = format!("the directory has no user {local} who may log in");
                    return Err(refused(text).with_fix(fix));
                }
                Found::Unclear(reason) => return Err(refused(reason.to_owned()).with_fix(fix)),
            };
            let applicant = self.applicant(users, person).await.map_err(unavailable)?;
            let conflict = applicant.conflict(&users.applied.router(), users.domain);
            if let Some(renamed) = conflict.filter(|it| it.new_name.is_some()) {
                return Err(refused(renamed.to_string()).with_fix(renamed.fix()));
            }
            // Without an id the subject would stay the same, and hide the change of hands.
            match has_id(&applicant.person.subject) {
                true => applicant.person.subject,
                false => CONFIRMED.to_owned(),
            }
        } else {
            CONFIRMED.to_owned()
        };
        let expected = users.subject(local);
        let domain = users.domain;
        let linked = users.link(local, expected, &subject).await;
        linked.map_err(|error| not_committed(error, local))?;
        info!(
            user = local,
            domain, "an administrator linked a user to the directory"
        );
        Ok(())
    }

    /// The accounts that this directory would link by their names alone, if there are any.
    pub(crate) async fn open_accounts(&self, users: &Users<'_>) -> Option<OpenAccounts> {
        let mut open = OpenAccounts::default();
        let count = |local: &str, account: &Account| {
            if is_open(account, &self.subject_prefix) {
                open.count += 1;
                if open.names.len() < MAX_NAMED_ACCOUNTS {
                    open.names.push(local.to_owned());
                }
            }
        };
        users.visit(count).await;

        (open.count > 0).then_some(open)
    }

    /// Protects a user whom an administrator has just added. With LDAP, the next synchronization
    /// links or marks the account.
    pub(crate) async fn keep_local(
        &self,
        users: &Users<'_>,
        local: &str,
    ) -> Result<(), AdminError> {
        if self.kind.sync_period().is_some() {
            return Ok(());
        }
        let marked = users.mark(local, Mark::Local).await;
        marked.map_err(|error| not_committed(error, local))
    }
}

pub(super) async fn find(ldap: &Ldap, local: &str) -> Result<Found, DirectoryFault> {
    ldap.at_any_server(|session| async move { session.find(local).await })
        .await
}

pub(super) fn not_committed(error: UpdateError, local: &str) -> AdminError {
    AdminError::unknown_outcome(format!("user {local}: {error}"))
}

/// How many open accounts a report names.
const MAX_NAMED_ACCOUNTS: usize = 10;
