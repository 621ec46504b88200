//! The request `set_size`.

use xmpp_base::runtime::cgroup;
use xmpp_core::modules::sizing::{ExpectedUsers, Size};
use xmpp_core::router::{ConfigureError, Level};
use xmpp_node_api::admin::{AdminError, ClusterLimits, ErrorCode};
use xmpp_replication::consensus::ConsensusError;

use crate::node::Node;

impl Node {
    pub(super) async fn set_size(&self, users: Option<u32>) -> Result<ClusterLimits, AdminError> {
        let (old, present) = {
            let router = self.streams.applied.router();
            (router.size(), router.lasting_users() as u64)
        };
        let new = Size::new(users);
        if let Some(message) = new.outgrown_fault(old, present) {
            return Err(
                AdminError::new(ErrorCode::Conflict, format!("expected_users: {message}"))
                    .with_fix(format!(
                        "specify at least {}, or remove users first",
                        Size::covering(present)
                    )),
            );
        }
        // A cluster that is too large for its memory must be able to shrink in steps.
        if users.is_some() && (new.users() >= old.users() || old == Size::new(None)) {
            self.require_memory(new)?;
        }
        let command = ExpectedUsers(users).into();
        let done = self.configure_at_level(&command, Level::SIZING).await;
        done.map_err(|error| match error {
            ConsensusError::Refused(ConfigureError::InUse) => AdminError::new(
                ErrorCode::Conflict,
                "expected_users: the queues hold more data than is allowed for that number of users",
            )
            .with_fix("try again after the queued stanzas are delivered, or choose a higher value"),
            error => self.level_failure(error, Level::SIZING),
        })?;
        // File settings from before level 6 have the default quota of that time.
        let upload = self.chat().upload;
        if let Some(command) = self.upload_command(upload.as_ref()).await? {
            self.configure_cluster(&command.into()).await?;
        }
        self.cluster_limits()
    }

    /// Refuses a size that does not fit the member with the least memory, among those that have
    /// reported theirs.
    fn require_memory(&self, size: Size) -> Result<(), AdminError> {
        let others = self.consensus.members().into_iter();
        let others = others.filter(|(_, member)| member.name != self.settings.name);
        let others = others.filter_map(|(id, member)| {
            Some((self.consensus.health(id)?.memory_bytes?, member.name))
        });
        let own = cgroup::available_memory().map(|it| (it, self.settings.name.clone()));
        let Some((memory, name)) = others.chain(own).min() else {
            return Ok(());
        };
        match size.memory_fault(memory, &format!("member {name}")) {
            Some(message) => Err(AdminError::new(
                ErrorCode::Conflict,
                format!("expected_users: {message}"),
            )
            .with_fix("lower the expected number of users, or give each member more memory")),
            None => Ok(()),
        }
    }
}
