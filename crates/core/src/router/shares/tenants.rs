//! The share of a *tenant*: a domain on whose behalf an application or a group adds something.
//!
//! It applies once several domains have users. It is the share of one domain, but of the free space
//! outside the reserve. So a tenant never takes the reserve, and always leaves space for the next.

use super::{Party, Pool, PoolUsage, Priority, RESERVE_SHARE, Shortage};
use crate::error::StanzaCondition;
use crate::module::Fact;
use crate::router::{Budget, ConfigureError, Effects, Level, Router};

#[derive(Debug, Clone)]
pub(super) struct Tenant {
    /// The domain that is charged for what belongs to no domain of its own.
    domain: String,
    application: Option<String>,
}

impl Router {
    /// Whether a domain shares the cluster with the registered users of another one.
    pub(crate) fn has_neighbours(&self, domain: &str) -> bool {
        self.level >= Level::APPLICATION_SHARES
            && self.users.registered_count() > self.registered_at(domain)
    }

    /// Checks that an application may add a user to a domain, if the cluster may have `max_users`.
    ///
    /// # Errors
    /// [`ConfigureError::Share`].
    pub fn check_user_share(&self, domain: &str, max_users: u32) -> Result<(), ConfigureError> {
        let budget = Budget {
            used: self.users.registered_count() as u64,
            limit: max_users.into(),
        };
        self.check_count("users", budget, domain, || {
            self.registered_at(domain) as u64
        })
    }

    pub(super) fn registered_at(&self, domain: &str) -> usize {
        self.users_at(domain).len() - self.anonymous_users_at(domain)
    }

    fn check_count(
        &self,
        name: &'static str,
        Budget { used, limit }: Budget,
        domain: &str,
        held: impl FnOnce() -> u64,
    ) -> Result<(), ConfigureError> {
        // Counting may be costly, and a domain holds no more than all do.
        let share = share(limit.saturating_sub(used), Priority::Normal);
        match used > share && self.has_neighbours(domain) && held() > share {
            true => Err(ConfigureError::Share(name)),
            false => Ok(()),
        }
    }
}

impl Effects<'_> {
    /// Acts for a domain, and perhaps for one of its applications.
    pub(crate) fn as_tenant<T>(
        &mut self,
        domain: &str,
        application: Option<&str>,
        act: impl FnOnce(&mut Self) -> T,
    ) -> T {
        let outer = self.context.cause.tenant.replace(Tenant {
            domain: domain.to_owned(),
            application: application.map(str::to_owned),
        });
        let done = act(self);
        self.context.cause.tenant = outer;
        done
    }

    /// The name of the application whose command is being applied.
    pub(crate) fn application(&self) -> Option<&str> {
        self.context.cause.tenant.as_ref()?.application.as_deref()
    }

    /// The domain that is charged for what that application adds at the address of a service.
    pub(crate) fn application_domain(&self, service: &str) -> Option<String> {
        let tenant = self.context.cause.tenant.as_ref()?;
        let name = tenant.application.as_deref()?;
        let above = self.domain_above(service);

        Some(match self.holds(Fact::Manages(name, above)) {
            true => above.to_owned(),
            false => tenant.domain.clone(),
        })
    }

    /// Checks that a tenant may add one of the things of which the cluster has a limited number.
    /// `held` counts those of its domain.
    pub(crate) fn claim_one(
        &self,
        name: &'static str,
        budget: Budget,
        domain: &str,
        held: impl FnOnce() -> u64,
    ) -> Result<(), ConfigureError> {
        match self.context.cause.tenant {
            Some(_) => self.check_count(name, budget, domain, held),
            None => Ok(()),
        }
    }

    /// Checks that a tenant, if there is one, may take so much more of a pool.
    pub(super) fn check_tenant(
        &self,
        pool: Pool,
        (party, held): (&Party, PoolUsage),
        more: u64,
        priority: Priority,
    ) -> Result<(), StanzaCondition> {
        let Some(tenant) = &self.context.cause.tenant else {
            return Ok(());
        };
        if !self.has_neighbours(party.local_domain().unwrap_or(&tenant.domain)) {
            return Ok(());
        }

        let Budget { used, limit } = pool.budget;
        let reserve = if pool.has_reserve {
            limit / RESERVE_SHARE
        } else {
            0
        };
        let free = (limit - reserve).checked_sub(used.saturating_add(more));
        if free.is_some_and(|free| held.domain <= share(free, priority)) {
            return Ok(());
        }

        let shortage = Shortage::Tenant(pool.name);
        self.context.cause.shortage.set(Some(shortage));
        Err(StanzaCondition::ResourceConstraint)
    }
}

const fn share(free: u64, priority: Priority) -> u64 {
    let [.., domain] = priority.eighths();
    free.saturating_mul(domain) / 8
}
