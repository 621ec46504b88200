//! Runs the commands of every test of the router in a second domain too.
//!
//! Two routers get the commands, at the newest level. In one of them [`DOMAIN`] is the first
//! domain, in the other it is not. Each user has a namesake in [`OTHER`], with a session. After
//! each command both routers must have done the same, and the namesakes have got nothing.

use super::*;

/// As long as [`DOMAIN`], so that errors from the first domain have the same size.
const OTHER: &str = "elpmaxe.test";
/// The node of the namesakes.
const NODE: u64 = 77;

#[derive(Clone)]
pub(super) struct Twins {
    routers: [Router; 2],
    namesakes: BTreeSet<String>,
    requests: u64,
    /// See [`Self::shared_sessions_with_errors`].
    may_differ: bool,
}

impl Twins {
    pub(super) fn new() -> Self {
        let mut router = Router::new();
        testing::set_level(&mut router, Level::NEWEST);
        Self {
            routers: [router.clone(), router],
            namesakes: BTreeSet::new(),
            requests: 0,
            may_differ: false,
        }
    }

    pub(super) fn apply(&mut self, index: u64, header: ChunkHeader, [encoded, raw]: &[Bytes; 2]) {
        let Ok(command) = postcard::from_bytes::<Command<'_>>(encoded) else {
            return;
        };
        if self.may_differ {
            return;
        }

        let shared = self.shared_sessions_with_errors();
        let namesake = match command {
            Command::PutUser { name, .. } | Command::BindTemporary { username: name, .. }
                if !name.contains('@') =>
            {
                Some(name).filter(|it| self.namesakes.insert((*it).to_owned()))
            }
            _ => None,
        };
        let (count, mut further) = (self.namesakes.len(), 0);
        for (router, [first, second]) in self
            .routers
            .iter_mut()
            .zip([[DOMAIN, OTHER], [OTHER, DOMAIN]])
        {
            let named = |name: &str, domain: &str| {
                if domain == first || name.contains('@') {
                    name.to_owned()
                } else {
                    format!("{name}@{domain}")
                }
            };
            let (mut own, mut more) = (command.clone(), Vec::new());
            let user = match &own {
                Command::PutUser { name, .. }
                | Command::RemoveUser { name }
                | Command::BindResource { username: name, .. }
                | Command::BindTemporary { username: name, .. } => named(name, DOMAIN),
                _ => String::new(),
            };
            match &mut own {
                Command::Configure { domain, .. } if *domain == DOMAIN => {
                    *domain = first;
                    more.push(Command::PutDomain {
                        ends_anonymous: false,
                        name: second,
                        settings: Some(Domain { sealed: Vec::new() }),
                    });
                }
                Command::PutUser {
                    name, max_users, ..
                } => (*name, *max_users) = (&user, max_users.saturating_add(count as u32)),
                Command::RemoveUser { name }
                | Command::BindResource { username: name, .. }
                | Command::BindTemporary { username: name, .. } => *name = &user,
                _ => {}
            }
            let name = namesake.map(|it| named(it, OTHER));
            if let Some(name) = &name {
                let session = SessionId(u128::MAX - count as u128);
                let generation = testing::next_generation(router);
                more.push(Command::PutUser {
                    name,
                    expected: 0,
                    sealed: b"sealed",
                    max_users: u32::MAX,
                });
                more.push(Command::BindResource {
                    session,
                    username: name,
                    generation,
                    resource: "r",
                    on_conflict: OnConflict::Refuse,
                    max: 1,
                });
            }
            let mut batch = BatchBuilder::new(index * 1000, 64);
            batch.chunk(header, &[own.encode(), raw.clone()]);
            for (request, command) in (self.requests + 1..).zip(&more) {
                batch.chunk(
                    ChunkHeader {
                        node: NODE,
                        run: 1,
                        first: request,
                        count: 1,
                    },
                    &[command.encode()],
                );
            }
            further = more.len() as u64;
            router
                .apply(index, &batch.finish(), &mut Vec::new())
                .expect("readable");
        }
        self.requests += further;

        self.may_differ = shared
            .iter()
            .any(|id| self.routers[1].session(*id).is_none());
        if !self.may_differ {
            self.compare(&command);
        }
    }

    /// The connections of shared bridges whose queues hold an error from the first domain. When one
    /// ends, the sender's address chooses the next connection, and the twins have different ones.
    fn shared_sessions_with_errors(&self) -> Vec<SessionId> {
        let router = &self.routers[1];
        let has_error = |session: &Session| {
            let mut items = session.queue.after(0);
            items.any(|it| it.stanza.from().as_deref() == Some(OTHER))
        };
        router
            .bridges()
            .filter(|(_, bridge)| bridge.sessions().count() > 2)
            .flat_map(|(_, bridge)| bridge.sessions())
            .filter(|id| router.session(*id).is_some_and(has_error))
            .collect()
    }

    fn compare(&self, command: &Command<'_>) {
        let [one, other] = &self.routers;
        let users = testing::all_users(one);
        let other_users = testing::all_users(other);
        assert_eq!(
            one.ledger(),
            other.ledger(),
            "{command:?} in a second domain"
        );
        assert_eq!(
            (one.sessions().len(), users.len()),
            (other.sessions().len(), other_users.len())
        );
        for ((_, one), (_, other)) in one.sessions().zip(other.sessions()) {
            let last = |it: &Session| {
                it.queue
                    .after(it.queue.end().saturating_sub(1))
                    .map(|it| text(it).replace(OTHER, DOMAIN))
                    .next()
            };
            assert_eq!(
                (&one.name, testing::queue_checksum(&one.queue), last(one)),
                (
                    &other.name,
                    testing::queue_checksum(&other.queue),
                    last(other)
                ),
                "in a second domain"
            );
            assert!(
                testing::same_session_slots(one, other),
                "{} in a second domain",
                one.name
            );
            assert!(
                other.name.domain() != OTHER || other.queue.end() == 0,
                "{} is only a namesake",
                other.name
            );
        }
        for ((jid, one), (_, other)) in users.into_iter().zip(other_users) {
            assert!(
                testing::same_user_slots(one, other)
                    && testing::queue_checksum(&one.offline)
                        == testing::queue_checksum(&other.offline),
                "{jid} in a second domain"
            );
            assert!(
                jid.domain() != OTHER || other.offline.is_empty(),
                "{jid} is only a namesake"
            );
        }
    }
}
