//! Every public item of `xmpp_node_api` 0.4.0.
//! Written by `scripts/record-libraries`: do not edit.

use super::*;

fn uses() {
    let _ = xmpp_node_api::address::AddressError::Host;
    let _ = xmpp_node_api::address::AddressError::NoPort;
    let _ = xmpp_node_api::address::AddressError::Port;
    match any::<xmpp_node_api::address::AddressError>() { xmpp_node_api::address::AddressError::Host { .. } => {} xmpp_node_api::address::AddressError::NoPort { .. } => {} xmpp_node_api::address::AddressError::Port { .. } => {} }
    const _: () = assert!(xmpp_node_api::address::AddressError::Host as isize == 0 && xmpp_node_api::address::AddressError::NoPort as isize == 1 && xmpp_node_api::address::AddressError::Port as isize == 2);
    let _ = xmpp_node_api::admin::Acme { enabled: any::<bool>(), directory: any::<String>(), terms_accepted: any::<bool>(), email: any::<Option<String>>(), ca: any::<Option<String>>(), port: any::<u16>(), skip_check: any::<bool>(), exclude: any::<Vec<String>>(), generation: any::<Option<u64>>() };
    let _ = xmpp_node_api::admin::AcmeFailure { since: any::<xmpp_node_api::time::Timestamp>(), cause: any::<String>(), fix: any::<String>() };
    let _ = xmpp_node_api::admin::AcmeName { name: any::<String>(), expires: any::<Option<xmpp_node_api::time::Timestamp>>(), next_attempt: any::<Option<xmpp_node_api::time::Timestamp>>(), overridden: any::<bool>(), failure: any::<Option<xmpp_node_api::admin::AcmeFailure>>() };
    let _ = xmpp_node_api::admin::AcmeState { settings: any::<xmpp_node_api::admin::Acme>(), status: any::<xmpp_node_api::admin::AcmeStatus>() };
    let _ = xmpp_node_api::admin::AcmeStatus { names: any::<Vec<xmpp_node_api::admin::AcmeName>>(), redirect_host: any::<String>(), port_errors: any::<Vec<String>>() };
    let _ = xmpp_node_api::admin::AdminError { code: any::<xmpp_node_api::admin::ErrorCode>(), message: any::<String>(), fix: any::<Option<String>>(), leader: any::<Option<xmpp_node_api::status::Leader>>() };
    let _ = xmpp_node_api::admin::Affiliation { jid: any::<String>(), affiliation: any::<String>() };
    let _ = xmpp_node_api::admin::AffiliationName::Outcast;
    let _ = xmpp_node_api::admin::AffiliationName::None;
    let _ = xmpp_node_api::admin::AffiliationName::Member;
    let _ = xmpp_node_api::admin::AffiliationName::Admin;
    let _ = xmpp_node_api::admin::AffiliationName::Owner;
    match any::<xmpp_node_api::admin::AffiliationName>() { xmpp_node_api::admin::AffiliationName::Outcast { .. } => {} xmpp_node_api::admin::AffiliationName::None { .. } => {} xmpp_node_api::admin::AffiliationName::Member { .. } => {} xmpp_node_api::admin::AffiliationName::Admin { .. } => {} xmpp_node_api::admin::AffiliationName::Owner { .. } => {} }
    const _: () = assert!(xmpp_node_api::admin::AffiliationName::Outcast as isize == 0 && xmpp_node_api::admin::AffiliationName::None as isize == 1 && xmpp_node_api::admin::AffiliationName::Member as isize == 2 && xmpp_node_api::admin::AffiliationName::Admin as isize == 3 && xmpp_node_api::admin::AffiliationName::Owner as isize == 4);
    same::<xmpp_node_api::admin::Affiliations>(any::<std::collections::BTreeMap<String, xmpp_node_api::admin::AffiliationName>>());
    let _ = xmpp_node_api::admin::BlockedDomains { domains: any::<Vec<String>>() };
    let _ = xmpp_node_api::admin::Bridge { name: any::<String>(), domain: any::<String>(), secrets: any::<Vec<xmpp_node_api::admin::BridgeSecret>>(), limits: any::<xmpp_node_api::admin::BridgeLimits>(), shared: any::<bool>() };
    let _ = xmpp_node_api::admin::BridgeLimits { stanzas_per_second: any::<Option<u32>>(), bytes_per_second: any::<Option<u64>>(), queue_stanzas: any::<Option<u32>>(), queue_bytes: any::<Option<u64>>() };
    let _ = xmpp_node_api::admin::BridgeSecret { generation: any::<u64>(), secret: any::<Option<xmpp_node_api::admin::Secret>>() };
    let _ = xmpp_node_api::admin::Budget { used: any::<u64>(), limit: any::<u64>() };
    { fn f<T: xmpp_node_api::admin::Call>(a0: impl Into<T::Response>) -> xmpp_node_api::admin::Response { T::respond(a0) } }
    impl xmpp_node_api::admin::Call for Own { type Response = Own; }
    let _ = xmpp_node_api::admin::Certificate { chain: any::<String>(), key: any::<xmpp_node_api::admin::Secret>() };
    let _ = xmpp_node_api::admin::Chat { archive: any::<bool>(), archive_days: any::<Option<u32>>(), archive_daily_bytes: any::<Option<u64>>(), pep: any::<bool>(), upload: any::<Option<xmpp_node_api::admin::Upload>>(), push: any::<bool>(), password_change: any::<bool>() };
    let _ = xmpp_node_api::admin::ClusterLimits { session_queue_stanzas: any::<u64>(), session_queue_bytes: any::<u64>(), state_bytes: any::<u64>(), budgets: any::<std::collections::BTreeMap<String, xmpp_node_api::admin::Budget>>() };
    let _ = xmpp_node_api::admin::Conference { jid: any::<String>(), name: any::<String>(), meeting_id: any::<String>(), created: any::<xmpp_node_api::time::Timestamp>(), lobby: any::<bool>(), breakout_rooms: any::<u64>(), participants: any::<Vec<xmpp_node_api::admin::Participant>>() };
    let _ = xmpp_node_api::admin::Consumer { name: any::<String>(), used: any::<u64>() };
    same::<xmpp_node_api::admin::Contacts>(any::<std::collections::BTreeMap<String, Vec<String>>>());
    const _: u32 = xmpp_node_api::admin::DEFAULT_PAGE;
    let _ = xmpp_node_api::admin::Decision { allowed: any::<bool>(), reason: any::<String>() };
    let _ = xmpp_node_api::admin::Device { resource: any::<String>(), node: any::<Option<String>>(), since: any::<xmpp_node_api::time::Timestamp>(), queued: any::<u64>() };
    let _ = xmpp_node_api::admin::Directory::Ldap(any::<Box<xmpp_node_api::admin::Ldap>>());
    let _ = xmpp_node_api::admin::Directory::Oidc(any::<Box<xmpp_node_api::admin::Oidc>>());
    let _ = xmpp_node_api::admin::Directory::Hook(any::<Box<xmpp_node_api::admin::Hook>>());
    match any::<xmpp_node_api::admin::Directory>() { xmpp_node_api::admin::Directory::Ldap { .. } => {} xmpp_node_api::admin::Directory::Oidc { .. } => {} xmpp_node_api::admin::Directory::Hook { .. } => {} }
    let _ = xmpp_node_api::admin::DirectoryConflict { user: any::<String>(), kind: any::<xmpp_node_api::admin::DirectoryConflictKind>(), new_name: any::<Option<String>>() };
    let _ = xmpp_node_api::admin::DirectoryConflictKind::Renamed;
    let _ = xmpp_node_api::admin::DirectoryConflictKind::Reused;
    let _ = xmpp_node_api::admin::DirectoryConflictKind::Unconfirmed;
    match any::<xmpp_node_api::admin::DirectoryConflictKind>() { xmpp_node_api::admin::DirectoryConflictKind::Renamed { .. } => {} xmpp_node_api::admin::DirectoryConflictKind::Reused { .. } => {} xmpp_node_api::admin::DirectoryConflictKind::Unconfirmed { .. } => {} }
    const _: () = assert!(xmpp_node_api::admin::DirectoryConflictKind::Renamed as isize == 0 && xmpp_node_api::admin::DirectoryConflictKind::Reused as isize == 1 && xmpp_node_api::admin::DirectoryConflictKind::Unconfirmed as isize == 2);
    let _ = xmpp_node_api::admin::DirectoryFault { field: any::<String>(), what: any::<String>(), fix: any::<String>() };
    let _ = xmpp_node_api::admin::DirectoryReport { found: any::<Vec<String>>(), faults: any::<Vec<xmpp_node_api::admin::DirectoryFault>>(), warnings: any::<Vec<xmpp_node_api::admin::DirectoryFault>>() };
    let _ = xmpp_node_api::admin::DirectoryStatus { place: any::<String>(), fault: any::<Option<xmpp_node_api::admin::DirectoryFault>>(), compared: any::<Option<xmpp_node_api::time::Timestamp>>(), skipped: any::<Vec<String>>(), conflicts: any::<Vec<xmpp_node_api::admin::DirectoryConflict>>() };
    let _ = xmpp_node_api::admin::DisabledBy::Directory;
    let _ = xmpp_node_api::admin::DisabledBy::Administrator;
    match any::<xmpp_node_api::admin::DisabledBy>() { xmpp_node_api::admin::DisabledBy::Directory { .. } => {} xmpp_node_api::admin::DisabledBy::Administrator { .. } => {} }
    const _: () = assert!(xmpp_node_api::admin::DisabledBy::Directory as isize == 0 && xmpp_node_api::admin::DisabledBy::Administrator as isize == 1);
    let _ = xmpp_node_api::admin::Domain { name: any::<String>(), passwords: any::<bool>(), anonymous: any::<bool>(), tokens: any::<Option<xmpp_node_api::admin::Tokens>>(), directory: any::<Option<xmpp_node_api::admin::Directory>>(), certificate: any::<Option<xmpp_node_api::admin::Certificate>>(), relays: any::<Vec<xmpp_node_api::admin::Relay>>(), resources: any::<Option<u32>>() };
    let _ = xmpp_node_api::admin::DomainPart::Tokens;
    let _ = xmpp_node_api::admin::DomainPart::Certificate;
    let _ = xmpp_node_api::admin::DomainPart::Relays;
    let _ = xmpp_node_api::admin::DomainPart::Directory;
    let _ = xmpp_node_api::admin::DomainPart::Anonymous;
    match any::<xmpp_node_api::admin::DomainPart>() { xmpp_node_api::admin::DomainPart::Tokens { .. } => {} xmpp_node_api::admin::DomainPart::Certificate { .. } => {} xmpp_node_api::admin::DomainPart::Relays { .. } => {} xmpp_node_api::admin::DomainPart::Directory { .. } => {} xmpp_node_api::admin::DomainPart::Anonymous { .. } => {} }
    const _: () = assert!(xmpp_node_api::admin::DomainPart::Tokens as isize == 0 && xmpp_node_api::admin::DomainPart::Certificate as isize == 1 && xmpp_node_api::admin::DomainPart::Relays as isize == 2 && xmpp_node_api::admin::DomainPart::Directory as isize == 3 && xmpp_node_api::admin::DomainPart::Anonymous as isize == 4);
    let _ = xmpp_node_api::admin::DomainStatus { name: any::<String>(), first: any::<bool>(), replicated: any::<bool>(), anonymous_from_file: any::<bool>(), passwords: any::<bool>(), anonymous: any::<bool>(), tokens: any::<Option<String>>(), keys_fault: any::<Option<String>>(), directory: any::<Option<xmpp_node_api::admin::DirectoryStatus>>(), lack_sha256: any::<u64>(), lack_sha1: any::<u64>(), without_offer: any::<Vec<String>>(), certificate_expires: any::<Option<xmpp_node_api::time::Timestamp>>(), lacks_certificate: any::<bool>(), relays: any::<u32>(), resources: any::<Option<u32>>() };
    let _ = xmpp_node_api::admin::Done {  };
    let _ = xmpp_node_api::admin::ErasureScope { targets: any::<Vec<xmpp_node_api::admin::ErasureTarget>>(), rooms: any::<Vec<String>>() };
    let _ = xmpp_node_api::admin::ErasureSize { users: any::<u64>(), rooms: any::<u64>(), messages: any::<u64>(), incomplete: any::<bool>(), waiting: any::<u64>(), file_bytes: any::<u64>() };
    let _ = xmpp_node_api::admin::ErasureStatus { count: any::<u64>(), next: any::<Vec<xmpp_node_api::admin::PendingErasure>>() };
    let _ = xmpp_node_api::admin::ErasureTarget::User { name: any::<String>() };
    let _ = xmpp_node_api::admin::ErasureTarget::RoomService { domain: any::<String>() };
    let _ = xmpp_node_api::admin::ErasureTarget::Domain { name: any::<String>() };
    let _ = xmpp_node_api::admin::ErasureTarget::Archive { days: any::<u32>() };
    let _ = xmpp_node_api::admin::ErasureTarget::Files { days: any::<u32>() };
    match any::<xmpp_node_api::admin::ErasureTarget>() { xmpp_node_api::admin::ErasureTarget::User { .. } => {} xmpp_node_api::admin::ErasureTarget::RoomService { .. } => {} xmpp_node_api::admin::ErasureTarget::Domain { .. } => {} xmpp_node_api::admin::ErasureTarget::Archive { .. } => {} xmpp_node_api::admin::ErasureTarget::Files { .. } => {} }
    let _ = xmpp_node_api::admin::ErrorCode::NotLeader;
    let _ = xmpp_node_api::admin::ErrorCode::NotInitialized;
    let _ = xmpp_node_api::admin::ErrorCode::AlreadyInitialized;
    let _ = xmpp_node_api::admin::ErrorCode::UnknownBridge;
    let _ = xmpp_node_api::admin::ErrorCode::BridgeExists;
    let _ = xmpp_node_api::admin::ErrorCode::UnknownUser;
    let _ = xmpp_node_api::admin::ErrorCode::UserExists;
    let _ = xmpp_node_api::admin::ErrorCode::UnknownRoom;
    let _ = xmpp_node_api::admin::ErrorCode::UnknownDomain;
    let _ = xmpp_node_api::admin::ErrorCode::UnknownMember;
    let _ = xmpp_node_api::admin::ErrorCode::UnknownRequest;
    let _ = xmpp_node_api::admin::ErrorCode::Invalid;
    let _ = xmpp_node_api::admin::ErrorCode::Conflict;
    let _ = xmpp_node_api::admin::ErrorCode::Forbidden;
    let _ = xmpp_node_api::admin::ErrorCode::Unavailable;
    let _ = xmpp_node_api::admin::ErrorCode::Timeout;
    let _ = xmpp_node_api::admin::ErrorCode::Internal;
    let _ = xmpp_node_api::admin::ErrorCode::NotFound;
    match any::<xmpp_node_api::admin::ErrorCode>() { xmpp_node_api::admin::ErrorCode::NotLeader { .. } => {} xmpp_node_api::admin::ErrorCode::NotInitialized { .. } => {} xmpp_node_api::admin::ErrorCode::AlreadyInitialized { .. } => {} xmpp_node_api::admin::ErrorCode::UnknownBridge { .. } => {} xmpp_node_api::admin::ErrorCode::BridgeExists { .. } => {} xmpp_node_api::admin::ErrorCode::UnknownUser { .. } => {} xmpp_node_api::admin::ErrorCode::UserExists { .. } => {} xmpp_node_api::admin::ErrorCode::UnknownRoom { .. } => {} xmpp_node_api::admin::ErrorCode::UnknownDomain { .. } => {} xmpp_node_api::admin::ErrorCode::UnknownMember { .. } => {} xmpp_node_api::admin::ErrorCode::UnknownRequest { .. } => {} xmpp_node_api::admin::ErrorCode::Invalid { .. } => {} xmpp_node_api::admin::ErrorCode::Conflict { .. } => {} xmpp_node_api::admin::ErrorCode::Forbidden { .. } => {} xmpp_node_api::admin::ErrorCode::Unavailable { .. } => {} xmpp_node_api::admin::ErrorCode::Timeout { .. } => {} xmpp_node_api::admin::ErrorCode::Internal { .. } => {} xmpp_node_api::admin::ErrorCode::NotFound { .. } => {} }
    const _: () = assert!(xmpp_node_api::admin::ErrorCode::NotLeader as isize == 0 && xmpp_node_api::admin::ErrorCode::NotInitialized as isize == 1 && xmpp_node_api::admin::ErrorCode::AlreadyInitialized as isize == 2 && xmpp_node_api::admin::ErrorCode::UnknownBridge as isize == 3 && xmpp_node_api::admin::ErrorCode::BridgeExists as isize == 4 && xmpp_node_api::admin::ErrorCode::UnknownUser as isize == 5 && xmpp_node_api::admin::ErrorCode::UserExists as isize == 6 && xmpp_node_api::admin::ErrorCode::UnknownRoom as isize == 7 && xmpp_node_api::admin::ErrorCode::UnknownDomain as isize == 8 && xmpp_node_api::admin::ErrorCode::UnknownMember as isize == 9 && xmpp_node_api::admin::ErrorCode::UnknownRequest as isize == 10 && xmpp_node_api::admin::ErrorCode::Invalid as isize == 11 && xmpp_node_api::admin::ErrorCode::Conflict as isize == 12 && xmpp_node_api::admin::ErrorCode::Forbidden as isize == 13 && xmpp_node_api::admin::ErrorCode::Unavailable as isize == 14 && xmpp_node_api::admin::ErrorCode::Timeout as isize == 15 && xmpp_node_api::admin::ErrorCode::Internal as isize == 16 && xmpp_node_api::admin::ErrorCode::NotFound as isize == 17);
    let _ = xmpp_node_api::admin::Federation { domains: any::<std::collections::BTreeMap<String, xmpp_node_api::admin::FederationPolicy>>(), room_services: any::<std::collections::BTreeSet<String>>(), bridges: any::<std::collections::BTreeSet<String>>(), ca: any::<String>(), allowed_networks: any::<std::collections::BTreeSet<String>>(), addresses: any::<std::collections::BTreeMap<String, xmpp_node_api::admin::RemoteAddress>>() };
    let _ = xmpp_node_api::admin::FederationChange { domains: any::<std::collections::BTreeMap<String, xmpp_node_api::admin::FederationPolicyChange>>(), room_services: any::<std::collections::BTreeMap<String, bool>>(), bridges: any::<std::collections::BTreeMap<String, bool>>(), ca: any::<Option<String>>(), allowed_networks: any::<std::collections::BTreeMap<String, bool>>(), addresses: any::<std::collections::BTreeMap<String, Option<xmpp_node_api::admin::RemoteAddress>>>() };
    let _ = xmpp_node_api::admin::FederationLinks { links: any::<Vec<xmpp_node_api::status::FederationLink>>(), total: any::<u64>() };
    let _ = xmpp_node_api::admin::FederationMember { name: any::<String>(), status: any::<Option<xmpp_node_api::status::FederationStatus>>(), error: any::<Option<String>>() };
    let _ = xmpp_node_api::admin::FederationMode::Off;
    let _ = xmpp_node_api::admin::FederationMode::Push;
    let _ = xmpp_node_api::admin::FederationMode::List;
    let _ = xmpp_node_api::admin::FederationMode::Open;
    match any::<xmpp_node_api::admin::FederationMode>() { xmpp_node_api::admin::FederationMode::Off { .. } => {} xmpp_node_api::admin::FederationMode::Push { .. } => {} xmpp_node_api::admin::FederationMode::List { .. } => {} xmpp_node_api::admin::FederationMode::Open { .. } => {} }
    const _: () = assert!(xmpp_node_api::admin::FederationMode::Off as isize == 0 && xmpp_node_api::admin::FederationMode::Push as isize == 1 && xmpp_node_api::admin::FederationMode::List as isize == 2 && xmpp_node_api::admin::FederationMode::Open as isize == 3);
    let _ = xmpp_node_api::admin::FederationPolicy { mode: any::<xmpp_node_api::admin::FederationMode>(), allow: any::<std::collections::BTreeSet<String>>(), push: any::<bool>(), reject_strangers: any::<bool>() };
    let _ = xmpp_node_api::admin::FederationPolicyChange { expected_mode: any::<Option<xmpp_node_api::admin::FederationMode>>(), mode: any::<Option<xmpp_node_api::admin::FederationMode>>(), allow: any::<std::collections::BTreeSet<String>>(), disallow: any::<std::collections::BTreeSet<String>>(), push: any::<Option<bool>>(), reject_strangers: any::<Option<bool>>() };
    let _ = xmpp_node_api::admin::FederationState { settings: any::<xmpp_node_api::admin::Federation>(), former_modes: any::<std::collections::BTreeMap<String, xmpp_node_api::admin::FederationMode>>(), blocked_domains: any::<u64>(), members: any::<Vec<xmpp_node_api::admin::FederationMember>>() };
    let _ = xmpp_node_api::admin::FederationTrial { node: any::<String>(), local: any::<String>(), remote: any::<String>(), steps: any::<Vec<xmpp_node_api::admin::TrialResult>>() };
    let _ = xmpp_node_api::admin::FileUsage { store_bytes: any::<u64>(), bucket_bytes: any::<u64>(), limit: any::<Option<u64>>() };
    let _ = xmpp_node_api::admin::Hook { url: any::<String>(), secret: any::<xmpp_node_api::admin::Secret>(), ca: any::<Option<String>>() };
    let _ = xmpp_node_api::admin::Invitation { invitation: any::<Option<xmpp_node_api::admin::Secret>>(), expires: any::<Option<xmpp_node_api::time::Timestamp>>(), revoked: any::<Option<u32>>(), unreached: any::<Vec<String>>() };
    let _ = xmpp_node_api::admin::InvitationKind::Account;
    let _ = xmpp_node_api::admin::InvitationKind::Reset;
    let _ = xmpp_node_api::admin::InvitationKind::Contact;
    let _ = xmpp_node_api::admin::InvitationKind::ContactOrAccount;
    match any::<xmpp_node_api::admin::InvitationKind>() { xmpp_node_api::admin::InvitationKind::Account { .. } => {} xmpp_node_api::admin::InvitationKind::Reset { .. } => {} xmpp_node_api::admin::InvitationKind::Contact { .. } => {} xmpp_node_api::admin::InvitationKind::ContactOrAccount { .. } => {} }
    const _: () = assert!(xmpp_node_api::admin::InvitationKind::Account as isize == 0 && xmpp_node_api::admin::InvitationKind::Reset as isize == 1 && xmpp_node_api::admin::InvitationKind::Contact as isize == 2 && xmpp_node_api::admin::InvitationKind::ContactOrAccount as isize == 3);
    let _ = xmpp_node_api::admin::InvitationLink { invitation: any::<xmpp_node_api::admin::UserInvitation>(), uri: any::<xmpp_node_api::admin::Secret>(), url: any::<Option<xmpp_node_api::admin::Secret>>() };
    let _ = xmpp_node_api::admin::Invite { valid_seconds: any::<Option<u32>>(), revoke: any::<bool>() };
    let _ = xmpp_node_api::admin::Jitsi { domain: any::<String>(), auth_domain: any::<Option<String>>(), guest_domain: any::<Option<String>>(), hidden_domain: any::<Option<String>>(), muc_domain: any::<Option<String>>(), internal_muc_domain: any::<Option<String>>(), accounts: any::<Vec<xmpp_node_api::admin::JitsiAccount>>(), keeps_passwords: any::<bool>(), login: any::<xmpp_node_api::admin::JitsiLogin>(), keeps_ldap_settings: any::<bool>(), guests: any::<bool>(), relays: any::<Vec<xmpp_node_api::admin::Relay>>(), features: any::<xmpp_node_api::admin::JitsiFeatures>(), admins: any::<Vec<String>>() };
    let _ = xmpp_node_api::admin::JitsiAccount { program: any::<xmpp_node_api::admin::JitsiProgram>(), user: any::<Option<String>>(), password: any::<xmpp_node_api::admin::Secret>() };
    let _ = xmpp_node_api::admin::JitsiDetails { status: any::<Option<xmpp_node_api::admin::JitsiStatus>>(), features: any::<xmpp_node_api::admin::JitsiFeatures>(), conferences: any::<Vec<xmpp_node_api::admin::Conference>>() };
    let _ = xmpp_node_api::admin::JitsiDomains { auth: any::<String>(), guest: any::<String>(), hidden: any::<String>(), muc: any::<String>(), internal_muc: any::<String>() };
    let _ = xmpp_node_api::admin::JitsiFeatures { lobby: any::<bool>(), breakout_rooms: any::<bool>(), av_moderation: any::<bool>(), end_conference: any::<bool>(), polls: any::<bool>(), file_sharing: any::<bool>(), tenants: any::<bool>(), validate_nicks: any::<bool>(), filter_messages: any::<bool>(), wait_for_host: any::<bool>(), hosts_are_moderators: any::<bool>(), token_affiliation: any::<bool>(), all_moderators: any::<bool>(), verify_subject: any::<bool>(), max_participants: any::<Option<u32>>(), lobby_autostart: any::<bool>(), token_lobby_autostart: any::<bool>(), token_lobby_bypass: any::<bool>(), token_lobby_on_demand: any::<bool>(), token_no_wildcard: any::<bool>(), token_names: any::<bool>() };
    let _ = xmpp_node_api::admin::JitsiLogin::Anonymous;
    let _ = xmpp_node_api::admin::JitsiLogin::Passwords;
    let _ = xmpp_node_api::admin::JitsiLogin::Directory(any::<xmpp_node_api::admin::Directory>());
    let _ = xmpp_node_api::admin::JitsiLogin::Tokens { tokens: any::<xmpp_node_api::admin::Tokens>(), allow_empty: any::<bool>() };
    match any::<xmpp_node_api::admin::JitsiLogin>() { xmpp_node_api::admin::JitsiLogin::Anonymous { .. } => {} xmpp_node_api::admin::JitsiLogin::Passwords { .. } => {} xmpp_node_api::admin::JitsiLogin::Directory { .. } => {} xmpp_node_api::admin::JitsiLogin::Tokens { .. } => {} }
    let _ = xmpp_node_api::admin::JitsiProgram::Jicofo;
    let _ = xmpp_node_api::admin::JitsiProgram::Jvb;
    let _ = xmpp_node_api::admin::JitsiProgram::Jibri;
    let _ = xmpp_node_api::admin::JitsiProgram::Jigasi;
    let _ = xmpp_node_api::admin::JitsiProgram::Recorder;
    let _ = xmpp_node_api::admin::JitsiProgram::Transcriber;
    match any::<xmpp_node_api::admin::JitsiProgram>() { xmpp_node_api::admin::JitsiProgram::Jicofo { .. } => {} xmpp_node_api::admin::JitsiProgram::Jvb { .. } => {} xmpp_node_api::admin::JitsiProgram::Jibri { .. } => {} xmpp_node_api::admin::JitsiProgram::Jigasi { .. } => {} xmpp_node_api::admin::JitsiProgram::Recorder { .. } => {} xmpp_node_api::admin::JitsiProgram::Transcriber { .. } => {} }
    const _: () = assert!(xmpp_node_api::admin::JitsiProgram::Jicofo as isize == 0 && xmpp_node_api::admin::JitsiProgram::Jvb as isize == 1 && xmpp_node_api::admin::JitsiProgram::Jibri as isize == 2 && xmpp_node_api::admin::JitsiProgram::Jigasi as isize == 3 && xmpp_node_api::admin::JitsiProgram::Recorder as isize == 4 && xmpp_node_api::admin::JitsiProgram::Transcriber as isize == 5);
    let _ = xmpp_node_api::admin::JitsiStatus { domain: any::<String>(), focus: any::<String>(), focus_connected: any::<bool>(), videobridge_user: any::<String>(), videobridges: any::<Vec<xmpp_node_api::admin::Videobridge>>(), conferences: any::<u64>(), participants: any::<u64>(), waiting: any::<u64>() };
    let _ = xmpp_node_api::admin::KnownBridge { name: any::<String>(), secret: any::<xmpp_node_api::admin::Secret>() };
    let _ = xmpp_node_api::admin::KnownDevice { id: any::<String>(), software: any::<String>(), name: any::<String>(), resource: any::<Option<String>>(), last_login: any::<xmpp_node_api::time::Timestamp>(), token_expires: any::<Option<xmpp_node_api::time::Timestamp>>() };
    let _ = xmpp_node_api::admin::Ldap { urls: any::<Vec<String>>(), tls: any::<xmpp_node_api::admin::LdapTls>(), ca: any::<Option<String>>(), bind_dn: any::<Option<String>>(), bind_password: any::<Option<xmpp_node_api::admin::Secret>>(), base: any::<String>(), filter: any::<String>(), id_attribute: any::<Option<String>>(), group_base: any::<Option<String>>(), login_groups: any::<Option<String>>(), shared_groups: any::<Option<String>>(), sync_seconds: any::<u32>() };
    let _ = xmpp_node_api::admin::LdapTls::Verified;
    let _ = xmpp_node_api::admin::LdapTls::Unverified;
    let _ = xmpp_node_api::admin::LdapTls::Off;
    match any::<xmpp_node_api::admin::LdapTls>() { xmpp_node_api::admin::LdapTls::Verified { .. } => {} xmpp_node_api::admin::LdapTls::Unverified { .. } => {} xmpp_node_api::admin::LdapTls::Off { .. } => {} }
    const _: () = assert!(xmpp_node_api::admin::LdapTls::Verified as isize == 0 && xmpp_node_api::admin::LdapTls::Unverified as isize == 1 && xmpp_node_api::admin::LdapTls::Off as isize == 2);
    let _ = xmpp_node_api::admin::LimitChange { session_queue_stanzas: any::<Option<usize>>(), session_queue_bytes: any::<Option<usize>>(), state_bytes: any::<Option<usize>>(), budgets: any::<std::collections::BTreeMap<String, Option<u64>>>() };
    const _: usize = xmpp_node_api::admin::MAX_BLOCKED_PER_REQUEST;
    const _: usize = xmpp_node_api::admin::MAX_ERASURE_TARGETS;
    const _: u64 = xmpp_node_api::admin::MAX_GRACE_SECONDS;
    const _: u32 = xmpp_node_api::admin::MAX_PAGE;
    const _: usize = xmpp_node_api::admin::MAX_SECRET_BYTES;
    const _: usize = xmpp_node_api::admin::MAX_USER_BYTES;
    const _: usize = xmpp_node_api::admin::MAX_VOTERS;
    let _ = xmpp_node_api::admin::Member::Name(any::<String>());
    let _ = xmpp_node_api::admin::Member::Id(any::<xmpp_node_api::status::NodeId>());
    match any::<xmpp_node_api::admin::Member>() { xmpp_node_api::admin::Member::Name { .. } => {} xmpp_node_api::admin::Member::Id { .. } => {} }
    let _ = xmpp_node_api::admin::MessagePage { messages: any::<Vec<xmpp_node_api::admin::MessageSummary>>(), more: any::<bool>() };
    let _ = xmpp_node_api::admin::MessageSearch { owner: any::<String>(), id: any::<Option<String>>(), with: any::<Option<String>>(), text: any::<Option<xmpp_node_api::admin::Secret>>(), until: any::<Option<xmpp_node_api::time::Timestamp>>(), limit: any::<Option<u32>>() };
    let _ = xmpp_node_api::admin::MessageSummary { id: any::<String>(), time: any::<xmpp_node_api::time::Timestamp>(), from: any::<String>(), to: any::<Option<String>>(), text: any::<String>() };
    let _ = xmpp_node_api::admin::Occupant { nick: any::<String>(), jid: any::<String>(), role: any::<String>() };
    let _ = xmpp_node_api::admin::Oidc { issuer: any::<String>(), audiences: any::<Vec<String>>(), ca: any::<Option<String>>(), name_claim: any::<String>(), display_claim: any::<String>(), groups_claim: any::<String>(), login_groups: any::<Vec<String>>(), shared_groups: any::<Vec<String>>(), id_claim: any::<Option<String>>(), name_domains: any::<Vec<String>>(), required_claims: any::<std::collections::BTreeMap<String, Vec<String>>>(), clear_groups_without_claim: any::<bool>() };
    let _ = xmpp_node_api::admin::Only::Online;
    let _ = xmpp_node_api::admin::Only::Disabled;
    match any::<xmpp_node_api::admin::Only>() { xmpp_node_api::admin::Only::Online { .. } => {} xmpp_node_api::admin::Only::Disabled { .. } => {} }
    const _: () = assert!(xmpp_node_api::admin::Only::Online as isize == 0 && xmpp_node_api::admin::Only::Disabled as isize == 1);
    let _ = xmpp_node_api::admin::Operation { writes: any::<bool>(), response: any::<schemars::Schema>() };
    let _ = xmpp_node_api::admin::Participant { id: any::<String>(), name: any::<String>(), jid: any::<String>(), moderator: any::<bool>(), waiting: any::<bool>(), breakout_room: any::<Option<String>>() };
    { fn f<T: xmpp_node_api::admin::Payload>(a0: T) -> xmpp_node_api::admin::Response { T::pack(a0) } }
    { fn f<T: xmpp_node_api::admin::Payload>(a0: xmpp_node_api::admin::Response) -> Option<T> { T::unpack(a0) } }
    impl xmpp_node_api::admin::Payload for Own { fn pack(self: Self) -> xmpp_node_api::admin::Response { any() } fn unpack(response: xmpp_node_api::admin::Response) -> Option<Self> { any() } }
    let _ = xmpp_node_api::admin::PendingErasure { target: any::<xmpp_node_api::admin::ErasureTarget>(), since: any::<xmpp_node_api::time::Timestamp>(), due: any::<xmpp_node_api::time::Timestamp>() };
    let _ = xmpp_node_api::admin::Place { term: any::<u64>(), index: any::<u64>() };
    let _ = xmpp_node_api::admin::Redacted(any::<&'static String>());
    let _ = xmpp_node_api::admin::Relay { kind: any::<xmpp_node_api::config::RelayKind>(), host: any::<String>(), port: any::<u16>(), transport: any::<xmpp_node_api::config::Transport>(), login: any::<Option<xmpp_node_api::admin::RelayLogin>>() };
    let _ = xmpp_node_api::admin::RelayLogin::Secret { secret: any::<xmpp_node_api::admin::Secret>(), ttl_seconds: any::<u32>() };
    let _ = xmpp_node_api::admin::RelayLogin::Password { username: any::<String>(), password: any::<xmpp_node_api::admin::Secret>() };
    match any::<xmpp_node_api::admin::RelayLogin>() { xmpp_node_api::admin::RelayLogin::Secret { .. } => {} xmpp_node_api::admin::RelayLogin::Password { .. } => {} }
    let _ = xmpp_node_api::admin::Reloaded { need_restart: any::<Vec<String>>(), unknown: any::<Option<String>>(), overridden: any::<Vec<xmpp_node_api::status::OverriddenKey>>() };
    let _ = xmpp_node_api::admin::RemoteAddress { address: any::<xmpp_node_api::address::HostPort>(), direct_tls: any::<bool>() };
    let _ = xmpp_node_api::admin::RequiredRole::Reader;
    let _ = xmpp_node_api::admin::RequiredRole::Backup;
    let _ = xmpp_node_api::admin::RequiredRole::Admin;
    match any::<xmpp_node_api::admin::RequiredRole>() { xmpp_node_api::admin::RequiredRole::Reader { .. } => {} xmpp_node_api::admin::RequiredRole::Backup { .. } => {} xmpp_node_api::admin::RequiredRole::Admin { .. } => {} }
    const _: () = assert!(xmpp_node_api::admin::RequiredRole::Reader as isize == 0 && xmpp_node_api::admin::RequiredRole::Backup as isize == 1 && xmpp_node_api::admin::RequiredRole::Admin as isize == 2);
    let _ = xmpp_node_api::admin::Response::Done {  };
    let _ = xmpp_node_api::admin::Response::Status(any::<Box<xmpp_node_api::status::NodeStatus>>());
    let _ = xmpp_node_api::admin::Response::Survivors(any::<xmpp_node_api::admin::Survivors>());
    let _ = xmpp_node_api::admin::Response::Decision(any::<xmpp_node_api::admin::Decision>());
    let _ = xmpp_node_api::admin::Response::Bridge(any::<xmpp_node_api::admin::Bridge>());
    let _ = xmpp_node_api::admin::Response::Bridges(any::<Vec<xmpp_node_api::admin::Bridge>>());
    let _ = xmpp_node_api::admin::Response::Users(any::<Vec<xmpp_node_api::admin::User>>());
    let _ = xmpp_node_api::admin::Response::UserPage(any::<xmpp_node_api::admin::UserPage>());
    let _ = xmpp_node_api::admin::Response::User(any::<Box<xmpp_node_api::admin::UserDetails>>());
    let _ = xmpp_node_api::admin::Response::RoomPage(any::<xmpp_node_api::admin::RoomPage>());
    let _ = xmpp_node_api::admin::Response::Storage(any::<Box<xmpp_node_api::admin::Storage>>());
    let _ = xmpp_node_api::admin::Response::Rooms(any::<xmpp_node_api::admin::Rooms>());
    let _ = xmpp_node_api::admin::Response::Room(any::<xmpp_node_api::admin::RoomDetails>());
    let _ = xmpp_node_api::admin::Response::Limits(any::<xmpp_node_api::admin::ClusterLimits>());
    let _ = xmpp_node_api::admin::Response::Contacts(any::<xmpp_node_api::admin::Contacts>());
    let _ = xmpp_node_api::admin::Response::Domains(any::<Vec<xmpp_node_api::admin::DomainStatus>>());
    let _ = xmpp_node_api::admin::Response::Jitsi(any::<Box<xmpp_node_api::admin::JitsiDetails>>());
    let _ = xmpp_node_api::admin::Response::Chat(any::<Box<xmpp_node_api::admin::Chat>>());
    let _ = xmpp_node_api::admin::Response::Erasures(any::<Vec<xmpp_node_api::admin::PendingErasure>>());
    let _ = xmpp_node_api::admin::Response::ErasureSize(any::<xmpp_node_api::admin::ErasureSize>());
    let _ = xmpp_node_api::admin::Response::TopConsumers(any::<Vec<xmpp_node_api::admin::TopConsumers>>());
    let _ = xmpp_node_api::admin::Response::Messages(any::<xmpp_node_api::admin::MessagePage>());
    let _ = xmpp_node_api::admin::Response::File(any::<xmpp_node_api::admin::UploadedFile>());
    let _ = xmpp_node_api::admin::Response::RoomAddresses(any::<Vec<String>>());
    let _ = xmpp_node_api::admin::Response::Upload(any::<Box<xmpp_node_api::admin::UploadState>>());
    let _ = xmpp_node_api::admin::Response::Imported(any::<Box<xmpp_node_api::admin::transfer::Imported>>());
    let _ = xmpp_node_api::admin::Response::Merged(any::<Box<xmpp_node_api::admin::merge::Merged>>());
    let _ = xmpp_node_api::admin::Response::ImportedOwners(any::<Vec<xmpp_node_api::admin::merge::ImportedOwner>>());
    let _ = xmpp_node_api::admin::Response::Exported(any::<Box<xmpp_node_api::admin::transfer::Exported>>());
    let _ = xmpp_node_api::admin::Response::DirectoryReport(any::<Box<xmpp_node_api::admin::DirectoryReport>>());
    let _ = xmpp_node_api::admin::Response::Settings(any::<Box<xmpp_node_api::admin::Settings>>());
    let _ = xmpp_node_api::admin::Response::WebAccounts(any::<Vec<xmpp_node_api::admin::WebAccount>>());
    let _ = xmpp_node_api::admin::Response::Acme(any::<Box<xmpp_node_api::admin::AcmeState>>());
    let _ = xmpp_node_api::admin::Response::Invitation(any::<Box<xmpp_node_api::admin::Invitation>>());
    let _ = xmpp_node_api::admin::Response::InvitationLink(any::<xmpp_node_api::admin::InvitationLink>());
    let _ = xmpp_node_api::admin::Response::UserInvitation(any::<xmpp_node_api::admin::UserInvitation>());
    let _ = xmpp_node_api::admin::Response::UserInvitations(any::<xmpp_node_api::admin::UserInvitations>());
    let _ = xmpp_node_api::admin::Response::Federation(any::<Box<xmpp_node_api::admin::FederationState>>());
    let _ = xmpp_node_api::admin::Response::BlockedDomains(any::<xmpp_node_api::admin::BlockedDomains>());
    let _ = xmpp_node_api::admin::Response::FederationLinks(any::<xmpp_node_api::admin::FederationLinks>());
    let _ = xmpp_node_api::admin::Response::FederationTrial(any::<xmpp_node_api::admin::FederationTrial>());
    let _ = xmpp_node_api::admin::Response::SpamReports(any::<Vec<xmpp_node_api::admin::SpamReport>>());
    let _ = xmpp_node_api::admin::Response::Reloaded(any::<xmpp_node_api::admin::Reloaded>());
    match any::<xmpp_node_api::admin::Response>() { xmpp_node_api::admin::Response::Done { .. } => {} xmpp_node_api::admin::Response::Status { .. } => {} xmpp_node_api::admin::Response::Survivors { .. } => {} xmpp_node_api::admin::Response::Decision { .. } => {} xmpp_node_api::admin::Response::Bridge { .. } => {} xmpp_node_api::admin::Response::Bridges { .. } => {} xmpp_node_api::admin::Response::Users { .. } => {} xmpp_node_api::admin::Response::UserPage { .. } => {} xmpp_node_api::admin::Response::User { .. } => {} xmpp_node_api::admin::Response::RoomPage { .. } => {} xmpp_node_api::admin::Response::Storage { .. } => {} xmpp_node_api::admin::Response::Rooms { .. } => {} xmpp_node_api::admin::Response::Room { .. } => {} xmpp_node_api::admin::Response::Limits { .. } => {} xmpp_node_api::admin::Response::Contacts { .. } => {} xmpp_node_api::admin::Response::Domains { .. } => {} xmpp_node_api::admin::Response::Jitsi { .. } => {} xmpp_node_api::admin::Response::Chat { .. } => {} xmpp_node_api::admin::Response::Erasures { .. } => {} xmpp_node_api::admin::Response::ErasureSize { .. } => {} xmpp_node_api::admin::Response::TopConsumers { .. } => {} xmpp_node_api::admin::Response::Messages { .. } => {} xmpp_node_api::admin::Response::File { .. } => {} xmpp_node_api::admin::Response::RoomAddresses { .. } => {} xmpp_node_api::admin::Response::Upload { .. } => {} xmpp_node_api::admin::Response::Imported { .. } => {} xmpp_node_api::admin::Response::Merged { .. } => {} xmpp_node_api::admin::Response::ImportedOwners { .. } => {} xmpp_node_api::admin::Response::Exported { .. } => {} xmpp_node_api::admin::Response::DirectoryReport { .. } => {} xmpp_node_api::admin::Response::Settings { .. } => {} xmpp_node_api::admin::Response::WebAccounts { .. } => {} xmpp_node_api::admin::Response::Acme { .. } => {} xmpp_node_api::admin::Response::Invitation { .. } => {} xmpp_node_api::admin::Response::InvitationLink { .. } => {} xmpp_node_api::admin::Response::UserInvitation { .. } => {} xmpp_node_api::admin::Response::UserInvitations { .. } => {} xmpp_node_api::admin::Response::Federation { .. } => {} xmpp_node_api::admin::Response::BlockedDomains { .. } => {} xmpp_node_api::admin::Response::FederationLinks { .. } => {} xmpp_node_api::admin::Response::FederationTrial { .. } => {} xmpp_node_api::admin::Response::SpamReports { .. } => {} xmpp_node_api::admin::Response::Reloaded { .. } => {} }
    let _ = xmpp_node_api::admin::RoleName::None;
    let _ = xmpp_node_api::admin::RoleName::Visitor;
    let _ = xmpp_node_api::admin::RoleName::Participant;
    let _ = xmpp_node_api::admin::RoleName::Moderator;
    match any::<xmpp_node_api::admin::RoleName>() { xmpp_node_api::admin::RoleName::None { .. } => {} xmpp_node_api::admin::RoleName::Visitor { .. } => {} xmpp_node_api::admin::RoleName::Participant { .. } => {} xmpp_node_api::admin::RoleName::Moderator { .. } => {} }
    const _: () = assert!(xmpp_node_api::admin::RoleName::None as isize == 0 && xmpp_node_api::admin::RoleName::Visitor as isize == 1 && xmpp_node_api::admin::RoleName::Participant as isize == 2 && xmpp_node_api::admin::RoleName::Moderator as isize == 3);
    let _ = xmpp_node_api::admin::Room { name: any::<String>(), jid: any::<String>(), title: any::<String>(), occupants: any::<u64>(), created: any::<xmpp_node_api::time::Timestamp>(), persistent: any::<bool>(), members_only: any::<bool>(), password: any::<bool>(), public: any::<bool>(), locked: any::<bool>(), ownerless: any::<bool>() };
    let _ = xmpp_node_api::admin::RoomDetails { room: any::<xmpp_node_api::admin::Room>(), settings: any::<xmpp_node_api::admin::RoomSettings>(), occupants: any::<Vec<xmpp_node_api::admin::Occupant>>(), affiliations: any::<Vec<xmpp_node_api::admin::Affiliation>>() };
    let _ = xmpp_node_api::admin::RoomPage { rooms: any::<xmpp_node_api::admin::Rooms>(), next: any::<Option<String>>(), total: any::<u64>() };
    let _ = xmpp_node_api::admin::RoomService { domain: any::<String>(), creators: any::<Vec<String>>(), owners: any::<Vec<String>>(), senders: any::<Vec<String>>(), defaults: any::<xmpp_node_api::admin::RoomSettings>(), fixed: any::<Vec<String>>(), unlocked: any::<bool>(), wildcard: any::<Option<String>>() };
    let _ = xmpp_node_api::admin::RoomSettings { title: any::<Option<String>>(), description: any::<Option<String>>(), password: any::<Option<xmpp_node_api::admin::Secret>>(), max_occupants: any::<Option<u32>>(), persistent: any::<Option<bool>>(), public: any::<Option<bool>>(), members_only: any::<Option<bool>>(), moderated: any::<Option<bool>>(), non_anonymous: any::<Option<bool>>(), change_subject: any::<Option<bool>>(), allow_invites: any::<Option<bool>>(), logged: any::<Option<bool>>(), private_messages: any::<Option<xmpp_node_api::admin::RoleName>>(), broadcast_presence: any::<Option<Vec<xmpp_node_api::admin::RoleName>>>() };
    let _ = xmpp_node_api::admin::Rooms { domain: any::<Option<String>>(), creators: any::<Vec<String>>(), owners: any::<Vec<String>>(), services: any::<Vec<xmpp_node_api::admin::RoomService>>(), rooms: any::<Vec<xmpp_node_api::admin::Room>>() };
    let _ = xmpp_node_api::admin::Runs::Locally;
    let _ = xmpp_node_api::admin::Runs::CaughtUp;
    let _ = xmpp_node_api::admin::Runs::OnLeader;
    match any::<xmpp_node_api::admin::Runs>() { xmpp_node_api::admin::Runs::Locally { .. } => {} xmpp_node_api::admin::Runs::CaughtUp { .. } => {} xmpp_node_api::admin::Runs::OnLeader { .. } => {} }
    const _: () = assert!(xmpp_node_api::admin::Runs::Locally as isize == 0 && xmpp_node_api::admin::Runs::CaughtUp as isize == 1 && xmpp_node_api::admin::Runs::OnLeader as isize == 2);
    let _ = xmpp_node_api::admin::Search { text: any::<String>(), domain: any::<Option<String>>(), only: any::<Option<xmpp_node_api::admin::Only>>(), after: any::<Option<String>>(), limit: any::<Option<u32>>() };
    let _ = xmpp_node_api::admin::Settings { tokens: any::<Option<xmpp_node_api::admin::Tokens>>(), directory: any::<Option<xmpp_node_api::admin::Directory>>(), jitsi: any::<Option<xmpp_node_api::admin::Jitsi>>(), room_service: any::<Option<xmpp_node_api::admin::RoomService>>(), was_default_service: any::<bool>(), disabled_chat: any::<Option<xmpp_node_api::admin::Chat>>(), push_timeout_seconds: any::<Option<u32>>(), store_ca: any::<Option<String>>() };
    let _ = xmpp_node_api::admin::SpamReport { id: any::<u64>(), time: any::<xmpp_node_api::time::Timestamp>(), reporter: any::<String>(), reported: any::<String>(), reason: any::<String>(), text: any::<String>(), message_ids: any::<Vec<String>>() };
    let _ = xmpp_node_api::admin::Storage { users: any::<u64>(), max_users: any::<u64>(), stores: any::<std::collections::BTreeMap<String, xmpp_node_api::status::StoreStatus>>(), files: any::<Option<xmpp_node_api::admin::FileUsage>>(), budgets: any::<std::collections::BTreeMap<String, xmpp_node_api::admin::Budget>>(), free_bytes: any::<Option<u64>>(), last_backup: any::<Option<xmpp_node_api::time::Timestamp>>() };
    let _ = xmpp_node_api::admin::Survivor { name: any::<String>(), end: any::<Option<xmpp_node_api::admin::Place>>() };
    let _ = xmpp_node_api::admin::Survivors { name: any::<String>(), end: any::<xmpp_node_api::admin::Place>(), led: any::<bool>(), lacks: any::<u64>(), store_lacks: any::<u64>(), until: any::<Option<xmpp_node_api::time::Timestamp>>(), others: any::<Vec<xmpp_node_api::admin::Survivor>>() };
    let _ = xmpp_node_api::admin::TokenKeys::Key(any::<xmpp_node_api::admin::Secret>());
    let _ = xmpp_node_api::admin::TokenKeys::Jwks(any::<xmpp_node_api::admin::Secret>());
    let _ = xmpp_node_api::admin::TokenKeys::JwksUrl(any::<String>());
    let _ = xmpp_node_api::admin::TokenKeys::KeyServer(any::<String>());
    match any::<xmpp_node_api::admin::TokenKeys>() { xmpp_node_api::admin::TokenKeys::Key { .. } => {} xmpp_node_api::admin::TokenKeys::Jwks { .. } => {} xmpp_node_api::admin::TokenKeys::JwksUrl { .. } => {} xmpp_node_api::admin::TokenKeys::KeyServer { .. } => {} }
    let _ = xmpp_node_api::admin::Tokens { keys: any::<xmpp_node_api::admin::TokenKeys>(), algorithm: any::<Option<String>>(), issuers: any::<Vec<String>>(), audiences: any::<Vec<String>>(), room_optional: any::<bool>() };
    let _ = xmpp_node_api::admin::TopConsumers { resource: any::<String>(), unit: any::<xmpp_node_api::admin::Unit>(), consumers: any::<Vec<xmpp_node_api::admin::Consumer>>() };
    let _ = xmpp_node_api::admin::TrialResult { step: any::<xmpp_node_api::admin::TrialStep>(), ok: any::<bool>(), detail: any::<String>() };
    let _ = xmpp_node_api::admin::TrialStep::Policy;
    let _ = xmpp_node_api::admin::TrialStep::Dns;
    let _ = xmpp_node_api::admin::TrialStep::Address;
    let _ = xmpp_node_api::admin::TrialStep::Connect;
    let _ = xmpp_node_api::admin::TrialStep::Tls;
    let _ = xmpp_node_api::admin::TrialStep::Certificate;
    let _ = xmpp_node_api::admin::TrialStep::Authentication;
    let _ = xmpp_node_api::admin::TrialStep::Incoming;
    match any::<xmpp_node_api::admin::TrialStep>() { xmpp_node_api::admin::TrialStep::Policy { .. } => {} xmpp_node_api::admin::TrialStep::Dns { .. } => {} xmpp_node_api::admin::TrialStep::Address { .. } => {} xmpp_node_api::admin::TrialStep::Connect { .. } => {} xmpp_node_api::admin::TrialStep::Tls { .. } => {} xmpp_node_api::admin::TrialStep::Certificate { .. } => {} xmpp_node_api::admin::TrialStep::Authentication { .. } => {} xmpp_node_api::admin::TrialStep::Incoming { .. } => {} }
    const _: () = assert!(xmpp_node_api::admin::TrialStep::Policy as isize == 0 && xmpp_node_api::admin::TrialStep::Dns as isize == 1 && xmpp_node_api::admin::TrialStep::Address as isize == 2 && xmpp_node_api::admin::TrialStep::Connect as isize == 3 && xmpp_node_api::admin::TrialStep::Tls as isize == 4 && xmpp_node_api::admin::TrialStep::Certificate as isize == 5 && xmpp_node_api::admin::TrialStep::Authentication as isize == 6 && xmpp_node_api::admin::TrialStep::Incoming as isize == 7);
    let _ = xmpp_node_api::admin::TryDirectory { domain: any::<String>(), directory: any::<Option<xmpp_node_api::admin::Directory>>() };
    let _ = xmpp_node_api::admin::Unit::Bytes;
    let _ = xmpp_node_api::admin::Unit::Count;
    let _ = xmpp_node_api::admin::Unit::Microseconds;
    match any::<xmpp_node_api::admin::Unit>() { xmpp_node_api::admin::Unit::Bytes { .. } => {} xmpp_node_api::admin::Unit::Count { .. } => {} xmpp_node_api::admin::Unit::Microseconds { .. } => {} }
    const _: () = assert!(xmpp_node_api::admin::Unit::Bytes as isize == 0 && xmpp_node_api::admin::Unit::Count as isize == 1 && xmpp_node_api::admin::Unit::Microseconds as isize == 2);
    let _ = xmpp_node_api::admin::Upload { url: any::<String>(), file_bytes: any::<Option<u64>>(), daily_bytes: any::<Option<u64>>(), total_bytes: any::<Option<u64>>(), days: any::<u32>(), bucket: any::<Option<xmpp_node_api::admin::UploadBucket>>() };
    let _ = xmpp_node_api::admin::UploadBucket { endpoint: any::<String>(), name: any::<String>(), region: any::<Option<String>>(), prefix: any::<Option<String>>(), ca: any::<Option<String>>(), access_key_id: any::<String>(), secret_access_key: any::<xmpp_node_api::admin::Secret>() };
    let _ = xmpp_node_api::admin::UploadState { enabled: any::<bool>(), settings: any::<Option<xmpp_node_api::admin::Upload>>() };
    let _ = xmpp_node_api::admin::UploadedFile { owner: any::<String>(), name: any::<String>(), bytes: any::<u64>(), in_bucket: any::<bool>() };
    let _ = xmpp_node_api::admin::User { name: any::<String>(), jid: any::<String>(), resources: any::<Vec<String>>(), waiting: any::<u64>() };
    let _ = xmpp_node_api::admin::UserDetails { name: any::<String>(), jid: any::<String>(), display_name: any::<String>(), groups: any::<Vec<String>>(), disabled: any::<Option<xmpp_node_api::admin::DisabledBy>>(), erasure_due: any::<Option<xmpp_node_api::time::Timestamp>>(), directory: any::<bool>(), keys: any::<Vec<String>>(), devices: any::<Vec<xmpp_node_api::admin::Device>>(), known_devices: any::<Vec<xmpp_node_api::admin::KnownDevice>>(), waiting: any::<u64>() };
    let _ = xmpp_node_api::admin::UserInvitation { id: any::<String>(), kind: any::<xmpp_node_api::admin::InvitationKind>(), address: any::<String>(), creator: any::<Option<String>>(), expires: any::<xmpp_node_api::time::Timestamp>() };
    let _ = xmpp_node_api::admin::UserInvitations { invitations: any::<Vec<xmpp_node_api::admin::UserInvitation>>(), inviters: any::<Vec<String>>(), url: any::<Option<String>>() };
    let _ = xmpp_node_api::admin::UserPage { users: any::<Vec<xmpp_node_api::admin::UserDetails>>(), next: any::<Option<String>>(), total: any::<u64>() };
    let _ = xmpp_node_api::admin::Videobridge { name: any::<String>(), brewery: any::<String>(), connected: any::<bool>(), seen_by_focus: any::<bool>(), stats: any::<std::collections::BTreeMap<String, String>>() };
    let _ = xmpp_node_api::admin::WebAccount { name: any::<String>(), role: any::<xmpp_node_api::admin::WebRole>(), replicated: any::<bool>() };
    let _ = xmpp_node_api::admin::WebRole::ReadOnly;
    let _ = xmpp_node_api::admin::WebRole::Admin;
    match any::<xmpp_node_api::admin::WebRole>() { xmpp_node_api::admin::WebRole::ReadOnly { .. } => {} xmpp_node_api::admin::WebRole::Admin { .. } => {} }
    const _: () = assert!(xmpp_node_api::admin::WebRole::ReadOnly as isize == 0 && xmpp_node_api::admin::WebRole::Admin as isize == 1);
    let _ = xmpp_node_api::admin::call::AcceptStoreGap {  };
    let _ = xmpp_node_api::admin::call::AddLearner { id: any::<xmpp_node_api::status::NodeId>(), name: any::<String>(), peer: any::<xmpp_node_api::address::HostPort>() };
    let _ = xmpp_node_api::admin::call::BlockDomains { domains: any::<Vec<String>>() };
    let _ = xmpp_node_api::admin::call::CancelErasure { targets: any::<Vec<xmpp_node_api::admin::ErasureTarget>>() };
    let _ = xmpp_node_api::admin::call::ChangeFederation(any::<Box<xmpp_node_api::admin::FederationChange>>());
    let _ = xmpp_node_api::admin::call::ChangeVoters { ids: any::<std::collections::BTreeSet<xmpp_node_api::status::NodeId>>() };
    let _ = xmpp_node_api::admin::call::CreateRoom { name: any::<String>(), settings: any::<xmpp_node_api::admin::RoomSettings>(), affiliations: any::<xmpp_node_api::admin::Affiliations>() };
    let _ = xmpp_node_api::admin::call::DeleteFile { url: any::<xmpp_node_api::admin::Secret>() };
    let _ = xmpp_node_api::admin::call::DeleteMessage { owner: any::<String>(), id: any::<String>() };
    let _ = xmpp_node_api::admin::call::DeleteOfflineMessages { name: any::<String>(), from: any::<Option<String>>() };
    let _ = xmpp_node_api::admin::call::DestroyCreatedRooms { creator: any::<String>() };
    let _ = xmpp_node_api::admin::call::DestroyRoom { name: any::<String>() };
    let _ = xmpp_node_api::admin::call::DisableUser { name: any::<String>() };
    let _ = xmpp_node_api::admin::call::DismissSpamReports { ids: any::<Vec<u64>>() };
    let _ = xmpp_node_api::admin::call::Drain { on: any::<bool>() };
    let _ = xmpp_node_api::admin::call::EnableUser { name: any::<String>() };
    let _ = xmpp_node_api::admin::call::EndSession { name: any::<String>(), resource: any::<String>() };
    let _ = xmpp_node_api::admin::call::EraseNow { targets: any::<Vec<xmpp_node_api::admin::ErasureTarget>>() };
    let _ = xmpp_node_api::admin::call::Export { owner: any::<String>(), after: any::<Option<String>>() };
    let _ = xmpp_node_api::admin::call::FindMessages(any::<Box<xmpp_node_api::admin::MessageSearch>>());
    let _ = xmpp_node_api::admin::call::FindRooms(any::<xmpp_node_api::admin::Search>());
    let _ = xmpp_node_api::admin::call::FindUsers(any::<xmpp_node_api::admin::Search>());
    let _ = xmpp_node_api::admin::call::Import(any::<Box<xmpp_node_api::admin::transfer::Import>>());
    let _ = xmpp_node_api::admin::call::Initialize { cluster_id: any::<String>() };
    let _ = xmpp_node_api::admin::call::Invite(any::<Box<xmpp_node_api::admin::Invite>>());
    let _ = xmpp_node_api::admin::call::InviteUser { name: any::<Option<String>>(), domain: any::<Option<String>>(), valid_seconds: any::<Option<u32>>() };
    let _ = xmpp_node_api::admin::call::Join { address: any::<xmpp_node_api::address::HostPort>(), bridges: any::<Vec<xmpp_node_api::admin::KnownBridge>>() };
    let _ = xmpp_node_api::admin::call::LimitBridge { name: any::<String>(), limits: any::<xmpp_node_api::admin::BridgeLimits>() };
    let _ = xmpp_node_api::admin::call::LinkUser { name: any::<String>() };
    let _ = xmpp_node_api::admin::call::ListBlockedDomains {  };
    let _ = xmpp_node_api::admin::call::ListBridges { reveal: any::<bool>() };
    let _ = xmpp_node_api::admin::call::ListCreatedRooms { creator: any::<String>() };
    let _ = xmpp_node_api::admin::call::ListDomains {  };
    let _ = xmpp_node_api::admin::call::ListErasures {  };
    let _ = xmpp_node_api::admin::call::ListFederationLinks { remote: any::<Option<String>>() };
    let _ = xmpp_node_api::admin::call::ListImported { rooms: any::<bool>(), after: any::<Option<String>>() };
    let _ = xmpp_node_api::admin::call::ListRooms {  };
    let _ = xmpp_node_api::admin::call::ListSpamReports {  };
    let _ = xmpp_node_api::admin::call::ListUserInvitations { name: any::<Option<String>>() };
    let _ = xmpp_node_api::admin::call::ListUsers {  };
    let _ = xmpp_node_api::admin::call::ListWebAccounts {  };
    let _ = xmpp_node_api::admin::call::LockOutUser { name: any::<String>(), password: any::<Option<xmpp_node_api::admin::Secret>>() };
    let _ = xmpp_node_api::admin::call::MayRestart { name: any::<String>() };
    let _ = xmpp_node_api::admin::call::MeasureErasure(any::<xmpp_node_api::admin::ErasureScope>());
    let _ = xmpp_node_api::admin::call::MergeImport(any::<Box<xmpp_node_api::admin::merge::Merge>>());
    let _ = xmpp_node_api::admin::call::MoveStore { postgresql: any::<Option<xmpp_node_api::admin::Secret>>(), ca: any::<Option<String>>() };
    let _ = xmpp_node_api::admin::call::PutBridge { name: any::<String>(), secret: any::<Option<xmpp_node_api::admin::Secret>>() };
    let _ = xmpp_node_api::admin::call::PutDomain { domain: any::<Box<xmpp_node_api::admin::Domain>>(), keep: any::<Vec<xmpp_node_api::admin::DomainPart>>() };
    let _ = xmpp_node_api::admin::call::PutRoomService(any::<Box<xmpp_node_api::admin::RoomService>>());
    let _ = xmpp_node_api::admin::call::PutUser { name: any::<String>(), password: any::<xmpp_node_api::admin::Secret>(), replace: any::<bool>() };
    let _ = xmpp_node_api::admin::call::PutWebAccount { name: any::<String>(), password: any::<Option<xmpp_node_api::admin::Secret>>(), role: any::<Option<xmpp_node_api::admin::WebRole>>() };
    let _ = xmpp_node_api::admin::call::RaiseLevel { to: any::<u16>() };
    let _ = xmpp_node_api::admin::call::Reach { addresses: any::<Vec<xmpp_node_api::address::HostPort>>() };
    let _ = xmpp_node_api::admin::call::Recover {  };
    let _ = xmpp_node_api::admin::call::Reload {  };
    let _ = xmpp_node_api::admin::call::RemoveBridge { name: any::<String>() };
    let _ = xmpp_node_api::admin::call::RemoveDomain { name: any::<String>(), users: any::<bool>() };
    let _ = xmpp_node_api::admin::call::RemoveJitsi {  };
    let _ = xmpp_node_api::admin::call::RemoveMember { member: any::<xmpp_node_api::admin::Member>() };
    let _ = xmpp_node_api::admin::call::RemoveRoomService { domain: any::<String>() };
    let _ = xmpp_node_api::admin::call::RemoveUser { name: any::<String>() };
    let _ = xmpp_node_api::admin::call::RemoveWebAccount { name: any::<String>() };
    let _ = xmpp_node_api::admin::call::RenameUser { name: any::<String>(), new_name: any::<String>() };
    let _ = xmpp_node_api::admin::call::ReportBackupVolume { needed_bytes: any::<u64>(), available_bytes: any::<u64>() };
    let _ = xmpp_node_api::admin::call::Request::Status {  };
    let _ = xmpp_node_api::admin::call::Request::Initialize { cluster_id: any::<String>() };
    let _ = xmpp_node_api::admin::call::Request::Join { address: any::<xmpp_node_api::address::HostPort>(), bridges: any::<Vec<xmpp_node_api::admin::KnownBridge>>() };
    let _ = xmpp_node_api::admin::call::Request::Reach { addresses: any::<Vec<xmpp_node_api::address::HostPort>>() };
    let _ = xmpp_node_api::admin::call::Request::Survivors {  };
    let _ = xmpp_node_api::admin::call::Request::Recover {  };
    let _ = xmpp_node_api::admin::call::Request::AddLearner { id: any::<xmpp_node_api::status::NodeId>(), name: any::<String>(), peer: any::<xmpp_node_api::address::HostPort>() };
    let _ = xmpp_node_api::admin::call::Request::ChangeVoters { ids: any::<std::collections::BTreeSet<xmpp_node_api::status::NodeId>>() };
    let _ = xmpp_node_api::admin::call::Request::RemoveMember { member: any::<xmpp_node_api::admin::Member>() };
    let _ = xmpp_node_api::admin::call::Request::TransferLeader { to: any::<Option<xmpp_node_api::admin::Member>>() };
    let _ = xmpp_node_api::admin::call::Request::RaiseLevel { to: any::<u16>() };
    let _ = xmpp_node_api::admin::call::Request::MayRestart { name: any::<String>() };
    let _ = xmpp_node_api::admin::call::Request::Drain { on: any::<bool>() };
    let _ = xmpp_node_api::admin::call::Request::PutBridge { name: any::<String>(), secret: any::<Option<xmpp_node_api::admin::Secret>>() };
    let _ = xmpp_node_api::admin::call::Request::RotateBridge { name: any::<String>(), secret: any::<Option<xmpp_node_api::admin::Secret>>() };
    let _ = xmpp_node_api::admin::call::Request::RetireSecret { name: any::<String>(), generation: any::<u64>() };
    let _ = xmpp_node_api::admin::call::Request::LimitBridge { name: any::<String>(), limits: any::<xmpp_node_api::admin::BridgeLimits>() };
    let _ = xmpp_node_api::admin::call::Request::ShareBridge { name: any::<String>(), shared: any::<bool>() };
    let _ = xmpp_node_api::admin::call::Request::RemoveBridge { name: any::<String>() };
    let _ = xmpp_node_api::admin::call::Request::ListBridges { reveal: any::<bool>() };
    let _ = xmpp_node_api::admin::call::Request::PutUser { name: any::<String>(), password: any::<xmpp_node_api::admin::Secret>(), replace: any::<bool>() };
    let _ = xmpp_node_api::admin::call::Request::RemoveUser { name: any::<String>() };
    let _ = xmpp_node_api::admin::call::Request::ListUsers {  };
    let _ = xmpp_node_api::admin::call::Request::FindUsers(any::<xmpp_node_api::admin::Search>());
    let _ = xmpp_node_api::admin::call::Request::ShowUser { name: any::<String>() };
    let _ = xmpp_node_api::admin::call::Request::SetUser { name: any::<String>(), display_name: any::<Option<String>>(), groups: any::<Option<Vec<String>>>() };
    let _ = xmpp_node_api::admin::call::Request::DisableUser { name: any::<String>() };
    let _ = xmpp_node_api::admin::call::Request::EnableUser { name: any::<String>() };
    let _ = xmpp_node_api::admin::call::Request::LinkUser { name: any::<String>() };
    let _ = xmpp_node_api::admin::call::Request::EndSession { name: any::<String>(), resource: any::<String>() };
    let _ = xmpp_node_api::admin::call::Request::ServeRooms { domain: any::<Option<String>>(), creators: any::<Vec<String>>(), owners: any::<Vec<String>>() };
    let _ = xmpp_node_api::admin::call::Request::StopRooms {  };
    let _ = xmpp_node_api::admin::call::Request::ListRooms {  };
    let _ = xmpp_node_api::admin::call::Request::FindRooms(any::<xmpp_node_api::admin::Search>());
    let _ = xmpp_node_api::admin::call::Request::ShowRoom { name: any::<String>() };
    let _ = xmpp_node_api::admin::call::Request::CreateRoom { name: any::<String>(), settings: any::<xmpp_node_api::admin::RoomSettings>(), affiliations: any::<xmpp_node_api::admin::Affiliations>() };
    let _ = xmpp_node_api::admin::call::Request::SetRoom { name: any::<String>(), settings: any::<xmpp_node_api::admin::RoomSettings>(), affiliations: any::<xmpp_node_api::admin::Affiliations>() };
    let _ = xmpp_node_api::admin::call::Request::DestroyRoom { name: any::<String>() };
    let _ = xmpp_node_api::admin::call::Request::ShowLimits {  };
    let _ = xmpp_node_api::admin::call::Request::SetLimits(any::<xmpp_node_api::admin::LimitChange>());
    let _ = xmpp_node_api::admin::call::Request::SetSize { expected_users: any::<Option<u32>>() };
    let _ = xmpp_node_api::admin::call::Request::ShowContacts {  };
    let _ = xmpp_node_api::admin::call::Request::SetContacts { addresses: any::<xmpp_node_api::admin::Contacts>() };
    let _ = xmpp_node_api::admin::call::Request::PutDomain { domain: any::<Box<xmpp_node_api::admin::Domain>>(), keep: any::<Vec<xmpp_node_api::admin::DomainPart>>() };
    let _ = xmpp_node_api::admin::call::Request::RemoveDomain { name: any::<String>(), users: any::<bool>() };
    let _ = xmpp_node_api::admin::call::Request::ListDomains {  };
    let _ = xmpp_node_api::admin::call::Request::PutRoomService(any::<Box<xmpp_node_api::admin::RoomService>>());
    let _ = xmpp_node_api::admin::call::Request::RemoveRoomService { domain: any::<String>() };
    let _ = xmpp_node_api::admin::call::Request::SetJitsi(any::<Box<xmpp_node_api::admin::Jitsi>>());
    let _ = xmpp_node_api::admin::call::Request::RemoveJitsi {  };
    let _ = xmpp_node_api::admin::call::Request::ShowJitsi {  };
    let _ = xmpp_node_api::admin::call::Request::SetChat(any::<Box<xmpp_node_api::admin::Chat>>());
    let _ = xmpp_node_api::admin::call::Request::ShowChat {  };
    let _ = xmpp_node_api::admin::call::Request::SetPushTimeout { seconds: any::<Option<u32>>() };
    let _ = xmpp_node_api::admin::call::Request::ShowUpload {  };
    let _ = xmpp_node_api::admin::call::Request::ShowStorage {  };
    let _ = xmpp_node_api::admin::call::Request::ReportBackupVolume { needed_bytes: any::<u64>(), available_bytes: any::<u64>() };
    let _ = xmpp_node_api::admin::call::Request::MoveStore { postgresql: any::<Option<xmpp_node_api::admin::Secret>>(), ca: any::<Option<String>>() };
    let _ = xmpp_node_api::admin::call::Request::AcceptStoreGap {  };
    let _ = xmpp_node_api::admin::call::Request::ScheduleErasure { targets: any::<Vec<xmpp_node_api::admin::ErasureTarget>>(), grace_seconds: any::<u64>() };
    let _ = xmpp_node_api::admin::call::Request::CancelErasure { targets: any::<Vec<xmpp_node_api::admin::ErasureTarget>>() };
    let _ = xmpp_node_api::admin::call::Request::EraseNow { targets: any::<Vec<xmpp_node_api::admin::ErasureTarget>>() };
    let _ = xmpp_node_api::admin::call::Request::ListErasures {  };
    let _ = xmpp_node_api::admin::call::Request::MeasureErasure(any::<xmpp_node_api::admin::ErasureScope>());
    let _ = xmpp_node_api::admin::call::Request::LockOutUser { name: any::<String>(), password: any::<Option<xmpp_node_api::admin::Secret>>() };
    let _ = xmpp_node_api::admin::call::Request::RenameUser { name: any::<String>(), new_name: any::<String>() };
    let _ = xmpp_node_api::admin::call::Request::RevokeDevice { name: any::<String>(), device: any::<String>() };
    let _ = xmpp_node_api::admin::call::Request::InviteUser { name: any::<Option<String>>(), domain: any::<Option<String>>(), valid_seconds: any::<Option<u32>>() };
    let _ = xmpp_node_api::admin::call::Request::ResetPassword { name: any::<String>(), valid_seconds: any::<Option<u32>>() };
    let _ = xmpp_node_api::admin::call::Request::ListUserInvitations { name: any::<Option<String>>() };
    let _ = xmpp_node_api::admin::call::Request::RevokeUserInvitation { id: any::<xmpp_node_api::admin::Secret>() };
    let _ = xmpp_node_api::admin::call::Request::SetUserInvitations { inviters: any::<Option<Vec<String>>>(), url: any::<Option<String>>() };
    let _ = xmpp_node_api::admin::call::Request::TopConsumers { limit: any::<Option<u32>>() };
    let _ = xmpp_node_api::admin::call::Request::FindMessages(any::<Box<xmpp_node_api::admin::MessageSearch>>());
    let _ = xmpp_node_api::admin::call::Request::DeleteMessage { owner: any::<String>(), id: any::<String>() };
    let _ = xmpp_node_api::admin::call::Request::ShowFile { url: any::<xmpp_node_api::admin::Secret>() };
    let _ = xmpp_node_api::admin::call::Request::DeleteFile { url: any::<xmpp_node_api::admin::Secret>() };
    let _ = xmpp_node_api::admin::call::Request::DeleteOfflineMessages { name: any::<String>(), from: any::<Option<String>>() };
    let _ = xmpp_node_api::admin::call::Request::ListCreatedRooms { creator: any::<String>() };
    let _ = xmpp_node_api::admin::call::Request::DestroyCreatedRooms { creator: any::<String>() };
    let _ = xmpp_node_api::admin::call::Request::ShowFederation {  };
    let _ = xmpp_node_api::admin::call::Request::ChangeFederation(any::<Box<xmpp_node_api::admin::FederationChange>>());
    let _ = xmpp_node_api::admin::call::Request::BlockDomains { domains: any::<Vec<String>>() };
    let _ = xmpp_node_api::admin::call::Request::UnblockDomains { domains: any::<Vec<String>>() };
    let _ = xmpp_node_api::admin::call::Request::ListBlockedDomains {  };
    let _ = xmpp_node_api::admin::call::Request::ListFederationLinks { remote: any::<Option<String>>() };
    let _ = xmpp_node_api::admin::call::Request::TryFederation { remote: any::<String>(), local: any::<Option<String>>() };
    let _ = xmpp_node_api::admin::call::Request::ListSpamReports {  };
    let _ = xmpp_node_api::admin::call::Request::DismissSpamReports { ids: any::<Vec<u64>>() };
    let _ = xmpp_node_api::admin::call::Request::Import(any::<Box<xmpp_node_api::admin::transfer::Import>>());
    let _ = xmpp_node_api::admin::call::Request::MergeImport(any::<Box<xmpp_node_api::admin::merge::Merge>>());
    let _ = xmpp_node_api::admin::call::Request::ListImported { rooms: any::<bool>(), after: any::<Option<String>>() };
    let _ = xmpp_node_api::admin::call::Request::Export { owner: any::<String>(), after: any::<Option<String>>() };
    let _ = xmpp_node_api::admin::call::Request::TryDirectory(any::<Box<xmpp_node_api::admin::TryDirectory>>());
    let _ = xmpp_node_api::admin::call::Request::Invite(any::<Box<xmpp_node_api::admin::Invite>>());
    let _ = xmpp_node_api::admin::call::Request::RevealSettings { domain: any::<Option<String>>() };
    let _ = xmpp_node_api::admin::call::Request::SetAcme(any::<Box<xmpp_node_api::admin::Acme>>());
    let _ = xmpp_node_api::admin::call::Request::ShowAcme {  };
    let _ = xmpp_node_api::admin::call::Request::PutWebAccount { name: any::<String>(), password: any::<Option<xmpp_node_api::admin::Secret>>(), role: any::<Option<xmpp_node_api::admin::WebRole>>() };
    let _ = xmpp_node_api::admin::call::Request::RemoveWebAccount { name: any::<String>() };
    let _ = xmpp_node_api::admin::call::Request::ListWebAccounts {  };
    let _ = xmpp_node_api::admin::call::Request::Reload {  };
    match any::<xmpp_node_api::admin::call::Request>() { xmpp_node_api::admin::call::Request::Status { .. } => {} xmpp_node_api::admin::call::Request::Initialize { .. } => {} xmpp_node_api::admin::call::Request::Join { .. } => {} xmpp_node_api::admin::call::Request::Reach { .. } => {} xmpp_node_api::admin::call::Request::Survivors { .. } => {} xmpp_node_api::admin::call::Request::Recover { .. } => {} xmpp_node_api::admin::call::Request::AddLearner { .. } => {} xmpp_node_api::admin::call::Request::ChangeVoters { .. } => {} xmpp_node_api::admin::call::Request::RemoveMember { .. } => {} xmpp_node_api::admin::call::Request::TransferLeader { .. } => {} xmpp_node_api::admin::call::Request::RaiseLevel { .. } => {} xmpp_node_api::admin::call::Request::MayRestart { .. } => {} xmpp_node_api::admin::call::Request::Drain { .. } => {} xmpp_node_api::admin::call::Request::PutBridge { .. } => {} xmpp_node_api::admin::call::Request::RotateBridge { .. } => {} xmpp_node_api::admin::call::Request::RetireSecret { .. } => {} xmpp_node_api::admin::call::Request::LimitBridge { .. } => {} xmpp_node_api::admin::call::Request::ShareBridge { .. } => {} xmpp_node_api::admin::call::Request::RemoveBridge { .. } => {} xmpp_node_api::admin::call::Request::ListBridges { .. } => {} xmpp_node_api::admin::call::Request::PutUser { .. } => {} xmpp_node_api::admin::call::Request::RemoveUser { .. } => {} xmpp_node_api::admin::call::Request::ListUsers { .. } => {} xmpp_node_api::admin::call::Request::FindUsers { .. } => {} xmpp_node_api::admin::call::Request::ShowUser { .. } => {} xmpp_node_api::admin::call::Request::SetUser { .. } => {} xmpp_node_api::admin::call::Request::DisableUser { .. } => {} xmpp_node_api::admin::call::Request::EnableUser { .. } => {} xmpp_node_api::admin::call::Request::LinkUser { .. } => {} xmpp_node_api::admin::call::Request::EndSession { .. } => {} xmpp_node_api::admin::call::Request::ServeRooms { .. } => {} xmpp_node_api::admin::call::Request::StopRooms { .. } => {} xmpp_node_api::admin::call::Request::ListRooms { .. } => {} xmpp_node_api::admin::call::Request::FindRooms { .. } => {} xmpp_node_api::admin::call::Request::ShowRoom { .. } => {} xmpp_node_api::admin::call::Request::CreateRoom { .. } => {} xmpp_node_api::admin::call::Request::SetRoom { .. } => {} xmpp_node_api::admin::call::Request::DestroyRoom { .. } => {} xmpp_node_api::admin::call::Request::ShowLimits { .. } => {} xmpp_node_api::admin::call::Request::SetLimits { .. } => {} xmpp_node_api::admin::call::Request::SetSize { .. } => {} xmpp_node_api::admin::call::Request::ShowContacts { .. } => {} xmpp_node_api::admin::call::Request::SetContacts { .. } => {} xmpp_node_api::admin::call::Request::PutDomain { .. } => {} xmpp_node_api::admin::call::Request::RemoveDomain { .. } => {} xmpp_node_api::admin::call::Request::ListDomains { .. } => {} xmpp_node_api::admin::call::Request::PutRoomService { .. } => {} xmpp_node_api::admin::call::Request::RemoveRoomService { .. } => {} xmpp_node_api::admin::call::Request::SetJitsi { .. } => {} xmpp_node_api::admin::call::Request::RemoveJitsi { .. } => {} xmpp_node_api::admin::call::Request::ShowJitsi { .. } => {} xmpp_node_api::admin::call::Request::SetChat { .. } => {} xmpp_node_api::admin::call::Request::ShowChat { .. } => {} xmpp_node_api::admin::call::Request::SetPushTimeout { .. } => {} xmpp_node_api::admin::call::Request::ShowUpload { .. } => {} xmpp_node_api::admin::call::Request::ShowStorage { .. } => {} xmpp_node_api::admin::call::Request::ReportBackupVolume { .. } => {} xmpp_node_api::admin::call::Request::MoveStore { .. } => {} xmpp_node_api::admin::call::Request::AcceptStoreGap { .. } => {} xmpp_node_api::admin::call::Request::ScheduleErasure { .. } => {} xmpp_node_api::admin::call::Request::CancelErasure { .. } => {} xmpp_node_api::admin::call::Request::EraseNow { .. } => {} xmpp_node_api::admin::call::Request::ListErasures { .. } => {} xmpp_node_api::admin::call::Request::MeasureErasure { .. } => {} xmpp_node_api::admin::call::Request::LockOutUser { .. } => {} xmpp_node_api::admin::call::Request::RenameUser { .. } => {} xmpp_node_api::admin::call::Request::RevokeDevice { .. } => {} xmpp_node_api::admin::call::Request::InviteUser { .. } => {} xmpp_node_api::admin::call::Request::ResetPassword { .. } => {} xmpp_node_api::admin::call::Request::ListUserInvitations { .. } => {} xmpp_node_api::admin::call::Request::RevokeUserInvitation { .. } => {} xmpp_node_api::admin::call::Request::SetUserInvitations { .. } => {} xmpp_node_api::admin::call::Request::TopConsumers { .. } => {} xmpp_node_api::admin::call::Request::FindMessages { .. } => {} xmpp_node_api::admin::call::Request::DeleteMessage { .. } => {} xmpp_node_api::admin::call::Request::ShowFile { .. } => {} xmpp_node_api::admin::call::Request::DeleteFile { .. } => {} xmpp_node_api::admin::call::Request::DeleteOfflineMessages { .. } => {} xmpp_node_api::admin::call::Request::ListCreatedRooms { .. } => {} xmpp_node_api::admin::call::Request::DestroyCreatedRooms { .. } => {} xmpp_node_api::admin::call::Request::ShowFederation { .. } => {} xmpp_node_api::admin::call::Request::ChangeFederation { .. } => {} xmpp_node_api::admin::call::Request::BlockDomains { .. } => {} xmpp_node_api::admin::call::Request::UnblockDomains { .. } => {} xmpp_node_api::admin::call::Request::ListBlockedDomains { .. } => {} xmpp_node_api::admin::call::Request::ListFederationLinks { .. } => {} xmpp_node_api::admin::call::Request::TryFederation { .. } => {} xmpp_node_api::admin::call::Request::ListSpamReports { .. } => {} xmpp_node_api::admin::call::Request::DismissSpamReports { .. } => {} xmpp_node_api::admin::call::Request::Import { .. } => {} xmpp_node_api::admin::call::Request::MergeImport { .. } => {} xmpp_node_api::admin::call::Request::ListImported { .. } => {} xmpp_node_api::admin::call::Request::Export { .. } => {} xmpp_node_api::admin::call::Request::TryDirectory { .. } => {} xmpp_node_api::admin::call::Request::Invite { .. } => {} xmpp_node_api::admin::call::Request::RevealSettings { .. } => {} xmpp_node_api::admin::call::Request::SetAcme { .. } => {} xmpp_node_api::admin::call::Request::ShowAcme { .. } => {} xmpp_node_api::admin::call::Request::PutWebAccount { .. } => {} xmpp_node_api::admin::call::Request::RemoveWebAccount { .. } => {} xmpp_node_api::admin::call::Request::ListWebAccounts { .. } => {} xmpp_node_api::admin::call::Request::Reload { .. } => {} }
    same::<xmpp_node_api::admin::call::Request>(any::<xmpp_node_api::admin::Request>());
    let _ = xmpp_node_api::admin::call::ResetPassword { name: any::<String>(), valid_seconds: any::<Option<u32>>() };
    let _ = xmpp_node_api::admin::call::RetireSecret { name: any::<String>(), generation: any::<u64>() };
    let _ = xmpp_node_api::admin::call::RevealSettings { domain: any::<Option<String>>() };
    let _ = xmpp_node_api::admin::call::RevokeDevice { name: any::<String>(), device: any::<String>() };
    let _ = xmpp_node_api::admin::call::RevokeUserInvitation { id: any::<xmpp_node_api::admin::Secret>() };
    let _ = xmpp_node_api::admin::call::RotateBridge { name: any::<String>(), secret: any::<Option<xmpp_node_api::admin::Secret>>() };
    let _ = xmpp_node_api::admin::call::ScheduleErasure { targets: any::<Vec<xmpp_node_api::admin::ErasureTarget>>(), grace_seconds: any::<u64>() };
    let _ = xmpp_node_api::admin::call::ServeRooms { domain: any::<Option<String>>(), creators: any::<Vec<String>>(), owners: any::<Vec<String>>() };
    let _ = xmpp_node_api::admin::call::SetAcme(any::<Box<xmpp_node_api::admin::Acme>>());
    let _ = xmpp_node_api::admin::call::SetChat(any::<Box<xmpp_node_api::admin::Chat>>());
    let _ = xmpp_node_api::admin::call::SetContacts { addresses: any::<xmpp_node_api::admin::Contacts>() };
    let _ = xmpp_node_api::admin::call::SetJitsi(any::<Box<xmpp_node_api::admin::Jitsi>>());
    let _ = xmpp_node_api::admin::call::SetLimits(any::<xmpp_node_api::admin::LimitChange>());
    let _ = xmpp_node_api::admin::call::SetPushTimeout { seconds: any::<Option<u32>>() };
    let _ = xmpp_node_api::admin::call::SetRoom { name: any::<String>(), settings: any::<xmpp_node_api::admin::RoomSettings>(), affiliations: any::<xmpp_node_api::admin::Affiliations>() };
    let _ = xmpp_node_api::admin::call::SetSize { expected_users: any::<Option<u32>>() };
    let _ = xmpp_node_api::admin::call::SetUser { name: any::<String>(), display_name: any::<Option<String>>(), groups: any::<Option<Vec<String>>>() };
    let _ = xmpp_node_api::admin::call::SetUserInvitations { inviters: any::<Option<Vec<String>>>(), url: any::<Option<String>>() };
    let _ = xmpp_node_api::admin::call::ShareBridge { name: any::<String>(), shared: any::<bool>() };
    let _ = xmpp_node_api::admin::call::ShowAcme {  };
    let _ = xmpp_node_api::admin::call::ShowChat {  };
    let _ = xmpp_node_api::admin::call::ShowContacts {  };
    let _ = xmpp_node_api::admin::call::ShowFederation {  };
    let _ = xmpp_node_api::admin::call::ShowFile { url: any::<xmpp_node_api::admin::Secret>() };
    let _ = xmpp_node_api::admin::call::ShowJitsi {  };
    let _ = xmpp_node_api::admin::call::ShowLimits {  };
    let _ = xmpp_node_api::admin::call::ShowRoom { name: any::<String>() };
    let _ = xmpp_node_api::admin::call::ShowStorage {  };
    let _ = xmpp_node_api::admin::call::ShowUpload {  };
    let _ = xmpp_node_api::admin::call::ShowUser { name: any::<String>() };
    let _ = xmpp_node_api::admin::call::Status {  };
    let _ = xmpp_node_api::admin::call::StopRooms {  };
    let _ = xmpp_node_api::admin::call::Survivors {  };
    let _ = xmpp_node_api::admin::call::TopConsumers { limit: any::<Option<u32>>() };
    let _ = xmpp_node_api::admin::call::TransferLeader { to: any::<Option<xmpp_node_api::admin::Member>>() };
    let _ = xmpp_node_api::admin::call::TryDirectory(any::<Box<xmpp_node_api::admin::TryDirectory>>());
    let _ = xmpp_node_api::admin::call::TryFederation { remote: any::<String>(), local: any::<Option<String>>() };
    let _ = xmpp_node_api::admin::call::UnblockDomains { domains: any::<Vec<String>>() };
    let _ = xmpp_node_api::admin::merge::Differences { topic: any::<String>(), outcome: any::<xmpp_node_api::admin::merge::MergeOutcome>(), count: any::<u64>(), names: any::<Vec<String>>() };
    const _: usize = xmpp_node_api::admin::merge::IMPORTED_PAGE;
    let _ = xmpp_node_api::admin::merge::ImportedOwner { owner: any::<String>(), source: any::<String>(), has_password: any::<bool>() };
    const _: usize = xmpp_node_api::admin::merge::MAX_NAMES;
    let _ = xmpp_node_api::admin::merge::Merge { source: any::<String>(), follows: any::<Vec<String>>(), records: any::<Vec<xmpp_node_api::admin::transfer::Record>>(), missing: any::<Vec<String>>(), incomplete: any::<Vec<String>>(), keep: any::<Vec<String>>(), dry_run: any::<bool>() };
    let _ = xmpp_node_api::admin::merge::MergeOutcome::Updated;
    let _ = xmpp_node_api::admin::merge::MergeOutcome::Removed;
    let _ = xmpp_node_api::admin::merge::MergeOutcome::Withheld;
    let _ = xmpp_node_api::admin::merge::MergeOutcome::Kept;
    match any::<xmpp_node_api::admin::merge::MergeOutcome>() { xmpp_node_api::admin::merge::MergeOutcome::Updated { .. } => {} xmpp_node_api::admin::merge::MergeOutcome::Removed { .. } => {} xmpp_node_api::admin::merge::MergeOutcome::Withheld { .. } => {} xmpp_node_api::admin::merge::MergeOutcome::Kept { .. } => {} }
    const _: () = assert!(xmpp_node_api::admin::merge::MergeOutcome::Updated as isize == 0 && xmpp_node_api::admin::merge::MergeOutcome::Removed as isize == 1 && xmpp_node_api::admin::merge::MergeOutcome::Withheld as isize == 2 && xmpp_node_api::admin::merge::MergeOutcome::Kept as isize == 3);
    let _ = xmpp_node_api::admin::merge::Merged { imported: any::<xmpp_node_api::admin::transfer::Imported>(), differences: any::<Vec<xmpp_node_api::admin::merge::Differences>>(), reused: any::<Vec<usize>>(), entries: any::<std::collections::BTreeMap<String, u64>>() };
    let _ = xmpp_node_api::admin::transfer::Contact { jid: any::<String>(), name: any::<String>(), groups: any::<Vec<String>>(), to: any::<bool>(), from: any::<bool>(), pending_out: any::<bool>(), pending_in: any::<bool>(), approved: any::<bool>(), unlisted: any::<bool>(), request: any::<Option<String>>() };
    let _ = xmpp_node_api::admin::transfer::Exported { records: any::<Vec<xmpp_node_api::admin::transfer::Record>>(), next: any::<Option<String>>() };
    let _ = xmpp_node_api::admin::transfer::Import { records: any::<Vec<xmpp_node_api::admin::transfer::Record>>(), dry_run: any::<bool>() };
    let _ = xmpp_node_api::admin::transfer::Imported { left_out: any::<Vec<xmpp_node_api::admin::transfer::LeftOut>>(), kept: any::<Vec<usize>>(), new_users: any::<u64>(), free_users: any::<u64>(), max_users: any::<u64>(), budgets: any::<std::collections::BTreeMap<String, u64>>(), store_bytes: any::<u64>() };
    let _ = xmpp_node_api::admin::transfer::LeftOut { record: any::<usize>(), item: any::<Option<usize>>(), reason: any::<String>() };
    const _: usize = xmpp_node_api::admin::transfer::MAX_IMPORT_BYTES;
    let _ = xmpp_node_api::admin::transfer::Message { id: any::<String>(), time: any::<xmpp_node_api::time::Timestamp>(), stanza: any::<String>() };
    let _ = xmpp_node_api::admin::transfer::PepItem { id: any::<String>(), payload: any::<String>() };
    let _ = xmpp_node_api::admin::transfer::PepNode { name: any::<String>(), config: any::<std::collections::BTreeMap<String, Vec<String>>>(), members: any::<Vec<String>>(), outcasts: any::<Vec<String>>(), subscribers: any::<Vec<String>>(), items: any::<Vec<xmpp_node_api::admin::transfer::PepItem>>() };
    let _ = xmpp_node_api::admin::transfer::Record { owner: any::<String>(), data: any::<xmpp_node_api::admin::transfer::RecordData>() };
    let _ = xmpp_node_api::admin::transfer::RecordData::User(any::<xmpp_node_api::admin::transfer::UserData>());
    let _ = xmpp_node_api::admin::transfer::RecordData::Room(any::<Box<xmpp_node_api::admin::transfer::RoomData>>());
    let _ = xmpp_node_api::admin::transfer::RecordData::Contacts(any::<Vec<xmpp_node_api::admin::transfer::Contact>>());
    let _ = xmpp_node_api::admin::transfer::RecordData::Blocked(any::<Vec<String>>());
    let _ = xmpp_node_api::admin::transfer::RecordData::Private(any::<String>());
    let _ = xmpp_node_api::admin::transfer::RecordData::Vcard(any::<String>());
    let _ = xmpp_node_api::admin::transfer::RecordData::Node(any::<xmpp_node_api::admin::transfer::PepNode>());
    let _ = xmpp_node_api::admin::transfer::RecordData::Waiting(any::<Vec<xmpp_node_api::admin::transfer::Message>>());
    let _ = xmpp_node_api::admin::transfer::RecordData::ArchivePreferences(any::<String>());
    let _ = xmpp_node_api::admin::transfer::RecordData::Archive(any::<Vec<xmpp_node_api::admin::transfer::Message>>());
    match any::<xmpp_node_api::admin::transfer::RecordData>() { xmpp_node_api::admin::transfer::RecordData::User { .. } => {} xmpp_node_api::admin::transfer::RecordData::Room { .. } => {} xmpp_node_api::admin::transfer::RecordData::Contacts { .. } => {} xmpp_node_api::admin::transfer::RecordData::Blocked { .. } => {} xmpp_node_api::admin::transfer::RecordData::Private { .. } => {} xmpp_node_api::admin::transfer::RecordData::Vcard { .. } => {} xmpp_node_api::admin::transfer::RecordData::Node { .. } => {} xmpp_node_api::admin::transfer::RecordData::Waiting { .. } => {} xmpp_node_api::admin::transfer::RecordData::ArchivePreferences { .. } => {} xmpp_node_api::admin::transfer::RecordData::Archive { .. } => {} }
    let _ = xmpp_node_api::admin::transfer::RoomData { settings: any::<xmpp_node_api::admin::RoomSettings>(), affiliations: any::<xmpp_node_api::admin::Affiliations>(), nicks: any::<std::collections::BTreeMap<String, String>>(), subject: any::<String>(), subject_by: any::<String>() };
    let _ = xmpp_node_api::admin::transfer::ScramKeys { iterations: any::<u32>(), salt: any::<String>(), stored_key: any::<xmpp_node_api::admin::Secret>(), server_key: any::<xmpp_node_api::admin::Secret>() };
    let _ = xmpp_node_api::admin::transfer::UserData { scram_sha_1: any::<Option<xmpp_node_api::admin::transfer::ScramKeys>>(), scram_sha_256: any::<Option<xmpp_node_api::admin::transfer::ScramKeys>>(), password: any::<Option<xmpp_node_api::admin::Secret>>(), disabled: any::<bool>(), groups: any::<Vec<String>>(), display_name: any::<String>() };
    let _ = xmpp_node_api::backup::Contents { label: any::<xmpp_node_api::backup::Label>(), cluster: any::<String>(), applied: any::<u64>(), bridges: any::<u64>(), users: any::<u64>(), waiting: any::<u64>(), store: any::<Option<xmpp_node_api::backup::StoreContents>>(), sealing_key: any::<xmpp_node_api::admin::Secret>(), domain_ca: any::<Option<xmpp_node_api::backup::DomainCa>>(), increment: any::<Option<xmpp_node_api::backup::Increment>>() };
    let _ = xmpp_node_api::backup::DomainCa { certificate: any::<String>(), key: any::<xmpp_node_api::admin::Secret>() };
    let _ = xmpp_node_api::backup::Increment { position: any::<String>(), continues: any::<bool>(), reason: any::<Option<String>>() };
    let _ = xmpp_node_api::backup::Label { made: any::<xmpp_node_api::time::Timestamp>(), domain: any::<String>(), level: any::<u16>(), release: any::<String>() };
    const _: usize = xmpp_node_api::backup::MAX_DATABASE_LINE_BYTES;
    const _: usize = xmpp_node_api::backup::MAX_LINE_BYTES;
    let _ = xmpp_node_api::backup::RestoreDatabase { postgresql: any::<xmpp_node_api::admin::Secret>(), ca: any::<Option<String>>() };
    let _ = xmpp_node_api::backup::StoreContents { backend: any::<xmpp_node_api::status::StoreBackend>(), bytes: any::<u64>() };
    let _ = xmpp_node_api::config::Admin { listen: any::<Option<std::net::SocketAddr>>(), socket: any::<Option<std::path::PathBuf>>() };
    let _ = xmpp_node_api::config::Bounds { key: any::<String>(), default: any::<String>(), least: any::<String>(), most: any::<String>() };
    let _ = xmpp_node_api::config::ClientTiming { idle: any::<std::time::Duration>(), keepalive: any::<std::time::Duration>(), detach: any::<std::time::Duration>(), detach_max: any::<std::time::Duration>() };
    let _ = xmpp_node_api::config::Clients { listen: any::<Option<std::net::SocketAddr>>(), direct_listen: any::<Option<std::net::SocketAddr>>(), websocket_listen: any::<Option<std::net::SocketAddr>>(), http_listen: any::<Option<std::net::SocketAddr>>(), trusted_proxies: any::<Vec<xmpp_node_api::config::Network>>(), proxy_protocol: any::<Vec<xmpp_node_api::config::Listener>>(), on_conflict: any::<xmpp_node_api::config::OnConflict>(), resources: any::<u32>(), users: any::<u32>(), stanzas_per_second: any::<Option<u32>>(), bytes_per_second: any::<Option<u64>>(), idle_timeout: any::<Option<std::time::Duration>>(), keepalive: any::<Option<std::time::Duration>>(), detach_timeout: any::<Option<std::time::Duration>>(), detach_timeout_max: any::<Option<std::time::Duration>>(), plain: any::<bool>(), anonymous: any::<bool>(), anonymous_users: any::<u32>(), anonymous_per_address: any::<Option<u32>>(), client_ca: any::<Option<std::path::PathBuf>>(), websocket_origins: any::<Vec<String>>(), token: any::<Option<xmpp_node_api::config::Token>>() };
    let _ = xmpp_node_api::config::Cluster { id: any::<Option<String>>(), seeds: any::<Vec<xmpp_node_api::address::HostPort>>(), sealing_key: any::<Option<std::path::PathBuf>>(), ca_dir: any::<Option<std::path::PathBuf>>() };
    let _ = xmpp_node_api::config::Component { listen: any::<std::net::SocketAddr>(), certificate: any::<std::path::PathBuf>(), key: any::<std::path::PathBuf>(), chain: any::<Option<std::path::PathBuf>>(), plain_listen: any::<Option<std::net::SocketAddr>>(), client_ca: any::<Option<std::path::PathBuf>>(), trusted_proxies: any::<Vec<xmpp_node_api::config::Network>>() };
    let _ = xmpp_node_api::config::Config { node: any::<xmpp_node_api::config::Node>(), xmpp: any::<xmpp_node_api::config::Xmpp>(), component: any::<xmpp_node_api::config::Component>(), clients: any::<Option<xmpp_node_api::config::Clients>>(), peer: any::<xmpp_node_api::config::Peer>(), admin: any::<xmpp_node_api::config::Admin>(), metrics: any::<xmpp_node_api::config::Metrics>(), web: any::<xmpp_node_api::config::Web>(), cluster: any::<xmpp_node_api::config::Cluster>(), store: any::<xmpp_node_api::config::Store>(), limits: any::<xmpp_node_api::config::Limits>(), timing: any::<xmpp_node_api::config::Timing>(), relays: any::<Vec<xmpp_node_api::config::Relay>>() };
    let _ = xmpp_node_api::config::Fault { key: any::<String>(), reason: any::<String>(), passes: any::<bool>() };
    let _ = xmpp_node_api::config::Federation { listen: any::<Option<Option<std::net::SocketAddr>>>(), direct_listen: any::<Option<Option<std::net::SocketAddr>>>(), trusted_proxies: any::<Vec<xmpp_node_api::config::Network>>(), streams: any::<u32>(), streams_per_address: any::<u32>(), streams_per_domain: any::<u32>(), stanzas_per_second: any::<u32>(), bytes_per_second: any::<u64>() };
    let _ = xmpp_node_api::config::File { config: any::<xmpp_node_api::config::Config>(), federation: any::<xmpp_node_api::config::Federation>() };
    let _ = xmpp_node_api::config::Limits { max_stanza_bytes: any::<usize>(), max_depth: any::<usize>(), connections: any::<usize>(), connections_per_address: any::<usize>(), unauthenticated: any::<usize>(), unauthenticated_per_address: any::<usize>(), failed_handshakes: any::<usize>(), failed_handshakes_per_address: any::<usize>(), failed_handshakes_per_bridge: any::<usize>(), handshake_timeout: any::<std::time::Duration>(), session_queue_stanzas: any::<usize>(), session_queue_bytes: any::<usize>(), state_bytes: any::<usize>(), session_window_stanzas: any::<usize>(), session_window_bytes: any::<usize>(), snapshot_log_bytes: any::<usize>() };
    let _ = xmpp_node_api::config::Listener::StartTls;
    let _ = xmpp_node_api::config::Listener::Direct;
    let _ = xmpp_node_api::config::Listener::WebSocket;
    let _ = xmpp_node_api::config::Listener::Http;
    match any::<xmpp_node_api::config::Listener>() { xmpp_node_api::config::Listener::StartTls { .. } => {} xmpp_node_api::config::Listener::Direct { .. } => {} xmpp_node_api::config::Listener::WebSocket { .. } => {} xmpp_node_api::config::Listener::Http { .. } => {} }
    const _: () = assert!(xmpp_node_api::config::Listener::StartTls as isize == 0 && xmpp_node_api::config::Listener::Direct as isize == 1 && xmpp_node_api::config::Listener::WebSocket as isize == 2 && xmpp_node_api::config::Listener::Http as isize == 3);
    const _: usize = xmpp_node_api::config::MOST_STANZA_BYTES;
    let _ = xmpp_node_api::config::Metrics { listen: any::<Option<std::net::SocketAddr>>() };
    let _ = xmpp_node_api::config::Node { name: any::<String>(), dir: any::<std::path::PathBuf>() };
    let _ = xmpp_node_api::config::OnConflict::Replace;
    let _ = xmpp_node_api::config::OnConflict::Refuse;
    let _ = xmpp_node_api::config::OnConflict::Rename;
    match any::<xmpp_node_api::config::OnConflict>() { xmpp_node_api::config::OnConflict::Replace { .. } => {} xmpp_node_api::config::OnConflict::Refuse { .. } => {} xmpp_node_api::config::OnConflict::Rename { .. } => {} }
    const _: () = assert!(xmpp_node_api::config::OnConflict::Replace as isize == 0 && xmpp_node_api::config::OnConflict::Refuse as isize == 1 && xmpp_node_api::config::OnConflict::Rename as isize == 2);
    let _ = xmpp_node_api::config::Peer { listen: any::<std::net::SocketAddr>(), advertise: any::<xmpp_node_api::address::HostPort>(), certificate: any::<std::path::PathBuf>(), key: any::<std::path::PathBuf>(), ca: any::<Option<std::path::PathBuf>>(), trust: any::<Option<std::path::PathBuf>>(), trust_names: any::<Vec<String>>() };
    let _ = xmpp_node_api::config::Relay { kind: any::<xmpp_node_api::config::RelayKind>(), host: any::<String>(), port: any::<Option<u16>>(), transport: any::<Option<xmpp_node_api::config::Transport>>(), secret: any::<Option<std::path::PathBuf>>(), ttl: any::<std::time::Duration>() };
    let _ = xmpp_node_api::config::RelayKind::Stun;
    let _ = xmpp_node_api::config::RelayKind::Turn;
    let _ = xmpp_node_api::config::RelayKind::Turns;
    match any::<xmpp_node_api::config::RelayKind>() { xmpp_node_api::config::RelayKind::Stun { .. } => {} xmpp_node_api::config::RelayKind::Turn { .. } => {} xmpp_node_api::config::RelayKind::Turns { .. } => {} }
    const _: () = assert!(xmpp_node_api::config::RelayKind::Stun as isize == 0 && xmpp_node_api::config::RelayKind::Turn as isize == 1 && xmpp_node_api::config::RelayKind::Turns as isize == 2);
    let _ = xmpp_node_api::config::Store { dir: any::<Option<std::path::PathBuf>>(), reserve_bytes: any::<u64>() };
    let _ = xmpp_node_api::config::Timing { detach_timeout: any::<std::time::Duration>(), quorum_grace: any::<std::time::Duration>(), heartbeat: any::<std::time::Duration>(), election_min: any::<std::time::Duration>(), election_max: any::<std::time::Duration>(), silence: any::<std::time::Duration>(), barrier_timeout: any::<std::time::Duration>(), idle_timeout: any::<std::time::Duration>(), handshake_backoff: any::<std::time::Duration>(), handshake_backoff_max: any::<std::time::Duration>(), stop_timeout: any::<std::time::Duration>(), raise_level_after: any::<std::time::Duration>() };
    let _ = xmpp_node_api::config::Token { key: any::<Option<std::path::PathBuf>>(), jwks: any::<Option<std::path::PathBuf>>(), jwks_url: any::<Option<String>>(), key_server: any::<Option<String>>(), algorithm: any::<Option<String>>(), issuers: any::<Vec<String>>(), audiences: any::<Vec<String>>(), room_optional: any::<bool>(), audience: any::<Option<String>>(), issuer: any::<Option<String>>() };
    let _ = xmpp_node_api::config::Transport::Udp;
    let _ = xmpp_node_api::config::Transport::Tcp;
    match any::<xmpp_node_api::config::Transport>() { xmpp_node_api::config::Transport::Udp { .. } => {} xmpp_node_api::config::Transport::Tcp { .. } => {} }
    const _: () = assert!(xmpp_node_api::config::Transport::Udp as isize == 0 && xmpp_node_api::config::Transport::Tcp as isize == 1);
    let _ = xmpp_node_api::config::Web { listen: any::<Option<std::net::SocketAddr>>(), certificate: any::<Option<std::path::PathBuf>>(), key: any::<Option<std::path::PathBuf>>(), passwords: any::<Option<std::path::PathBuf>>() };
    let _ = xmpp_node_api::config::Xmpp { domain: any::<String>(), also_at: any::<Vec<std::net::IpAddr>>() };
    { fn f() -> Vec<xmpp_node_api::config::Bounds> { xmpp_node_api::config::bounds() } }
    { fn f(a0: &str) -> Option<&'static str> { xmpp_node_api::config::cluster_id_fault(a0) } }
    { fn f(a0: &str) -> Option<&'static str> { xmpp_node_api::config::domain_fault(a0) } }
    { fn f(a0: u32) -> Option<&'static str> { xmpp_node_api::config::expected_users_fault(a0) } }
    { fn f(a0: &str) -> Option<&'static str> { xmpp_node_api::config::international_fault(a0) } }
    { fn f(a0: &str) -> Option<&'static str> { xmpp_node_api::config::name_fault(a0) } }
    { fn f(a0: &str) -> Option<&'static str> { xmpp_node_api::config::served_domain_fault(a0) } }
    { fn f<'de, D: serde::Deserializer<'de>>(a0: D) -> std::result::Result<String, D::Error> { xmpp_node_api::dns_name::deserialize(a0) } }
    { fn f(a0: &str) -> String { xmpp_node_api::dns_name::normal(a0) } }
    let _ = xmpp_node_api::status::Attachment { node: any::<String>(), since: any::<xmpp_node_api::time::Timestamp>() };
    let _ = xmpp_node_api::status::BackupVolume { reported: any::<xmpp_node_api::time::Timestamp>(), needed_bytes: any::<u64>(), available_bytes: any::<u64>() };
    let _ = xmpp_node_api::status::BridgeState::Absent;
    let _ = xmpp_node_api::status::BridgeState::Attached;
    let _ = xmpp_node_api::status::BridgeState::Detached;
    match any::<xmpp_node_api::status::BridgeState>() { xmpp_node_api::status::BridgeState::Absent { .. } => {} xmpp_node_api::status::BridgeState::Attached { .. } => {} xmpp_node_api::status::BridgeState::Detached { .. } => {} }
    const _: () = assert!(xmpp_node_api::status::BridgeState::Absent as isize == 0 && xmpp_node_api::status::BridgeState::Attached as isize == 1 && xmpp_node_api::status::BridgeState::Detached as isize == 2);
    let _ = xmpp_node_api::status::BridgeStatus { name: any::<String>(), jid: any::<String>(), attached: any::<Option<xmpp_node_api::status::Attachment>>(), shared: any::<bool>(), connections: any::<Vec<xmpp_node_api::status::ConnectionStatus>>(), state: any::<xmpp_node_api::status::BridgeState>(), since: any::<Option<xmpp_node_api::time::Timestamp>>(), queue: any::<xmpp_node_api::status::QueueStatus>(), room: any::<Option<xmpp_node_api::status::QueueStatus>>(), secret_generations: any::<Vec<u64>>(), unconfirmed: any::<bool>(), refusal: any::<Option<xmpp_node_api::status::RefusalStatus>>() };
    let _ = xmpp_node_api::status::BuildStatus { version: any::<Option<String>>(), supported: any::<u16>() };
    let _ = xmpp_node_api::status::Capacity { resource: any::<xmpp_node_api::status::Resource>(), name: any::<String>(), used: any::<u64>(), limit: any::<u64>(), days_left: any::<Option<u32>>() };
    let _ = xmpp_node_api::status::CertificateStatus { serial: any::<String>(), not_after: any::<xmpp_node_api::time::Timestamp>(), certificate_file: any::<String>(), key_file: any::<String>(), trust_bundle: any::<Option<String>>() };
    let _ = xmpp_node_api::status::ClientRefusal { cause: any::<xmpp_node_api::status::ClientRefusalCause>(), detail: any::<String>(), from: any::<String>(), since: any::<xmpp_node_api::time::Timestamp>(), at: any::<xmpp_node_api::time::Timestamp>(), count: any::<u64>(), logins: any::<u64>() };
    let _ = xmpp_node_api::status::ClientRefusalCause::UnknownDomain;
    let _ = xmpp_node_api::status::ClientRefusalCause::Token;
    let _ = xmpp_node_api::status::ClientRefusalCause::MissingTls;
    let _ = xmpp_node_api::status::ClientRefusalCause::UnexpectedTls;
    let _ = xmpp_node_api::status::ClientRefusalCause::Tls;
    let _ = xmpp_node_api::status::ClientRefusalCause::ProxyProtocol;
    let _ = xmpp_node_api::status::ClientRefusalCause::UntrustedProxy;
    let _ = xmpp_node_api::status::ClientRefusalCause::Origin;
    let _ = xmpp_node_api::status::ClientRefusalCause::Upgrade;
    let _ = xmpp_node_api::status::ClientRefusalCause::Limit;
    let _ = xmpp_node_api::status::ClientRefusalCause::TooManyFailures;
    let _ = xmpp_node_api::status::ClientRefusalCause::JitsiPassword;
    let _ = xmpp_node_api::status::ClientRefusalCause::OidcToken;
    let _ = xmpp_node_api::status::ClientRefusalCause::OidcClaims;
    let _ = xmpp_node_api::status::ClientRefusalCause::ServerCertificate;
    let _ = xmpp_node_api::status::ClientRefusalCause::ServerPolicy;
    let _ = xmpp_node_api::status::ClientRefusalCause::ServerStream;
    let _ = xmpp_node_api::status::ClientRefusalCause::Other;
    match any::<xmpp_node_api::status::ClientRefusalCause>() { xmpp_node_api::status::ClientRefusalCause::UnknownDomain { .. } => {} xmpp_node_api::status::ClientRefusalCause::Token { .. } => {} xmpp_node_api::status::ClientRefusalCause::MissingTls { .. } => {} xmpp_node_api::status::ClientRefusalCause::UnexpectedTls { .. } => {} xmpp_node_api::status::ClientRefusalCause::Tls { .. } => {} xmpp_node_api::status::ClientRefusalCause::ProxyProtocol { .. } => {} xmpp_node_api::status::ClientRefusalCause::UntrustedProxy { .. } => {} xmpp_node_api::status::ClientRefusalCause::Origin { .. } => {} xmpp_node_api::status::ClientRefusalCause::Upgrade { .. } => {} xmpp_node_api::status::ClientRefusalCause::Limit { .. } => {} xmpp_node_api::status::ClientRefusalCause::TooManyFailures { .. } => {} xmpp_node_api::status::ClientRefusalCause::JitsiPassword { .. } => {} xmpp_node_api::status::ClientRefusalCause::OidcToken { .. } => {} xmpp_node_api::status::ClientRefusalCause::OidcClaims { .. } => {} xmpp_node_api::status::ClientRefusalCause::ServerCertificate { .. } => {} xmpp_node_api::status::ClientRefusalCause::ServerPolicy { .. } => {} xmpp_node_api::status::ClientRefusalCause::ServerStream { .. } => {} xmpp_node_api::status::ClientRefusalCause::Other { .. } => {} }
    const _: () = assert!(xmpp_node_api::status::ClientRefusalCause::UnknownDomain as isize == 0 && xmpp_node_api::status::ClientRefusalCause::Token as isize == 1 && xmpp_node_api::status::ClientRefusalCause::MissingTls as isize == 2 && xmpp_node_api::status::ClientRefusalCause::UnexpectedTls as isize == 3 && xmpp_node_api::status::ClientRefusalCause::Tls as isize == 4 && xmpp_node_api::status::ClientRefusalCause::ProxyProtocol as isize == 5 && xmpp_node_api::status::ClientRefusalCause::UntrustedProxy as isize == 6 && xmpp_node_api::status::ClientRefusalCause::Origin as isize == 7 && xmpp_node_api::status::ClientRefusalCause::Upgrade as isize == 8 && xmpp_node_api::status::ClientRefusalCause::Limit as isize == 9 && xmpp_node_api::status::ClientRefusalCause::TooManyFailures as isize == 10 && xmpp_node_api::status::ClientRefusalCause::JitsiPassword as isize == 11 && xmpp_node_api::status::ClientRefusalCause::OidcToken as isize == 12 && xmpp_node_api::status::ClientRefusalCause::OidcClaims as isize == 13 && xmpp_node_api::status::ClientRefusalCause::ServerCertificate as isize == 14 && xmpp_node_api::status::ClientRefusalCause::ServerPolicy as isize == 15 && xmpp_node_api::status::ClientRefusalCause::ServerStream as isize == 16 && xmpp_node_api::status::ClientRefusalCause::Other as isize == 17);
    let _ = xmpp_node_api::status::ConnectionStatus { attached: any::<Option<xmpp_node_api::status::Attachment>>(), queue: any::<xmpp_node_api::status::QueueStatus>(), unconfirmed: any::<bool>() };
    const _: &str = xmpp_node_api::status::DIFFERS;
    let _ = xmpp_node_api::status::DiskFile::Log;
    let _ = xmpp_node_api::status::DiskFile::Snapshot;
    let _ = xmpp_node_api::status::DiskFile::Other;
    match any::<xmpp_node_api::status::DiskFile>() { xmpp_node_api::status::DiskFile::Log { .. } => {} xmpp_node_api::status::DiskFile::Snapshot { .. } => {} xmpp_node_api::status::DiskFile::Other { .. } => {} }
    const _: () = assert!(xmpp_node_api::status::DiskFile::Log as isize == 0 && xmpp_node_api::status::DiskFile::Snapshot as isize == 1 && xmpp_node_api::status::DiskFile::Other as isize == 2);
    let _ = xmpp_node_api::status::DiskStatus { syncs: any::<u32>(), sync_p50_us: any::<u64>(), sync_p99_us: any::<u64>(), heartbeat_us: any::<u64>(), free_bytes: any::<Option<u64>>(), pending: any::<Option<xmpp_node_api::status::PendingWrite>>() };
    let _ = xmpp_node_api::status::Divergence { from: any::<Vec<String>>(), index: any::<u64>(), since: any::<xmpp_node_api::time::Timestamp>(), decided: any::<bool>() };
    let _ = xmpp_node_api::status::FederatedName { name: any::<String>(), domain: any::<String>(), mode: any::<xmpp_node_api::admin::FederationMode>(), lacks_certificate: any::<bool>(), private_ca: any::<bool>() };
    let _ = xmpp_node_api::status::FederationLink { local: any::<String>(), remote: any::<String>(), state: any::<xmpp_node_api::status::LinkState>(), node: any::<Option<String>>(), queue: any::<xmpp_node_api::status::QueueStatus>(), failures: any::<u32>(), last_error: any::<Option<String>>(), failing_since: any::<Option<xmpp_node_api::time::Timestamp>>(), next_attempt: any::<Option<xmpp_node_api::time::Timestamp>>() };
    let _ = xmpp_node_api::status::FederationPort { address: any::<std::net::SocketAddr>(), direct_tls: any::<bool>(), error: any::<Option<String>>() };
    let _ = xmpp_node_api::status::FederationStatus { names: any::<Vec<xmpp_node_api::status::FederatedName>>(), ports: any::<Vec<xmpp_node_api::status::FederationPort>>(), incoming_streams: any::<u64>(), refusals: any::<Vec<xmpp_node_api::status::ClientRefusal>>(), links: any::<u64>(), connected_links: any::<u64>(), failing_links: any::<u64>(), failed_links: any::<std::collections::BTreeMap<String, u64>>(), queue: any::<xmpp_node_api::status::QueueStatus>(), failing: any::<Vec<xmpp_node_api::status::FederationLink>>(), sent: any::<u64>(), received: any::<u64>(), returned: any::<u64>(), refused: any::<u64>(), failures: any::<std::collections::BTreeMap<String, u64>>(), spam_reports: any::<u64>(), has_abuse_address: any::<bool>() };
    let _ = xmpp_node_api::status::Health { ready: any::<xmpp_node_api::status::Readiness>(), draining: any::<bool>(), pending: any::<Option<xmpp_node_api::status::PendingWrite>>(), store: any::<Option<xmpp_node_api::status::StoreStatus>>(), backup_volume: any::<Option<xmpp_node_api::status::BackupVolume>>(), last_backup: any::<Option<xmpp_node_api::time::Timestamp>>(), memory_bytes: any::<Option<u64>>() };
    let _ = xmpp_node_api::status::IncomingSnapshot { received_bytes: any::<u64>(), total_bytes: any::<u64>() };
    let _ = xmpp_node_api::status::Leader { id: any::<xmpp_node_api::status::NodeId>(), name: any::<String>(), address: any::<Option<xmpp_node_api::address::HostPort>>() };
    let _ = xmpp_node_api::status::Ledger { accepted: any::<u64>(), delivered: any::<u64>(), bounced: any::<u64>(), expired: any::<u64>(), discarded: any::<u64>(), queued: any::<u64>(), unaccounted: any::<i64>() };
    let _ = xmpp_node_api::status::LevelStatus { current: any::<u16>(), supported: any::<u16>(), blocked_by: any::<Vec<String>>() };
    let _ = xmpp_node_api::status::LimitUsage { name: any::<String>(), used: any::<u64>(), most: any::<u64>() };
    let _ = xmpp_node_api::status::LinkCause::NoAddress;
    let _ = xmpp_node_api::status::LinkCause::NoAnswer;
    let _ = xmpp_node_api::status::LinkCause::Certificate;
    let _ = xmpp_node_api::status::LinkCause::OtherNode;
    let _ = xmpp_node_api::status::LinkCause::Refused;
    match any::<xmpp_node_api::status::LinkCause>() { xmpp_node_api::status::LinkCause::NoAddress { .. } => {} xmpp_node_api::status::LinkCause::NoAnswer { .. } => {} xmpp_node_api::status::LinkCause::Certificate { .. } => {} xmpp_node_api::status::LinkCause::OtherNode { .. } => {} xmpp_node_api::status::LinkCause::Refused { .. } => {} }
    const _: () = assert!(xmpp_node_api::status::LinkCause::NoAddress as isize == 0 && xmpp_node_api::status::LinkCause::NoAnswer as isize == 1 && xmpp_node_api::status::LinkCause::Certificate as isize == 2 && xmpp_node_api::status::LinkCause::OtherNode as isize == 3 && xmpp_node_api::status::LinkCause::Refused as isize == 4);
    let _ = xmpp_node_api::status::LinkFailure { cause: any::<xmpp_node_api::status::LinkCause>(), reason: any::<String>() };
    let _ = xmpp_node_api::status::LinkState::Idle;
    let _ = xmpp_node_api::status::LinkState::Connecting;
    let _ = xmpp_node_api::status::LinkState::Connected;
    let _ = xmpp_node_api::status::LinkState::Waiting;
    match any::<xmpp_node_api::status::LinkState>() { xmpp_node_api::status::LinkState::Idle { .. } => {} xmpp_node_api::status::LinkState::Connecting { .. } => {} xmpp_node_api::status::LinkState::Connected { .. } => {} xmpp_node_api::status::LinkState::Waiting { .. } => {} }
    const _: () = assert!(xmpp_node_api::status::LinkState::Idle as isize == 0 && xmpp_node_api::status::LinkState::Connecting as isize == 1 && xmpp_node_api::status::LinkState::Connected as isize == 2 && xmpp_node_api::status::LinkState::Waiting as isize == 3);
    let _ = xmpp_node_api::status::MemberRole::Voter;
    let _ = xmpp_node_api::status::MemberRole::Learner;
    match any::<xmpp_node_api::status::MemberRole>() { xmpp_node_api::status::MemberRole::Voter { .. } => {} xmpp_node_api::status::MemberRole::Learner { .. } => {} }
    const _: () = assert!(xmpp_node_api::status::MemberRole::Voter as isize == 0 && xmpp_node_api::status::MemberRole::Learner as isize == 1);
    const _: u64 = xmpp_node_api::status::NODE_RESERVE_BYTES;
    let _ = xmpp_node_api::status::NodeId(any::<u64>());
    let _ = xmpp_node_api::status::NodeIdError;
    let _ = xmpp_node_api::status::NodeRole::Leader;
    let _ = xmpp_node_api::status::NodeRole::Follower;
    let _ = xmpp_node_api::status::NodeRole::Candidate;
    let _ = xmpp_node_api::status::NodeRole::Learner;
    let _ = xmpp_node_api::status::NodeRole::Uninitialized;
    match any::<xmpp_node_api::status::NodeRole>() { xmpp_node_api::status::NodeRole::Leader { .. } => {} xmpp_node_api::status::NodeRole::Follower { .. } => {} xmpp_node_api::status::NodeRole::Candidate { .. } => {} xmpp_node_api::status::NodeRole::Learner { .. } => {} xmpp_node_api::status::NodeRole::Uninitialized { .. } => {} }
    const _: () = assert!(xmpp_node_api::status::NodeRole::Leader as isize == 0 && xmpp_node_api::status::NodeRole::Follower as isize == 1 && xmpp_node_api::status::NodeRole::Candidate as isize == 2 && xmpp_node_api::status::NodeRole::Learner as isize == 3 && xmpp_node_api::status::NodeRole::Uninitialized as isize == 4);
    let _ = xmpp_node_api::status::NodeStatus { name: any::<String>(), id: any::<xmpp_node_api::status::NodeId>(), address: any::<xmpp_node_api::address::HostPort>(), cluster_id: any::<Option<String>>(), role: any::<xmpp_node_api::status::NodeRole>(), term: any::<u64>(), leader: any::<Option<xmpp_node_api::status::Leader>>(), applied: any::<u64>(), committed: any::<u64>(), digest: any::<String>(), configuration_digest: any::<String>(), votes_needed: any::<u32>(), votes_seen: any::<u32>(), last_state_change: any::<xmpp_node_api::time::Timestamp>(), ready: any::<xmpp_node_api::status::Readiness>(), divergence: any::<Option<xmpp_node_api::status::Divergence>>(), draining: any::<bool>(), peers: any::<Vec<xmpp_node_api::status::PeerStatus>>(), bridges: any::<Vec<xmpp_node_api::status::BridgeStatus>>(), strangers: any::<Vec<xmpp_node_api::status::StrangerStatus>>(), client_refusals: any::<Vec<xmpp_node_api::status::ClientRefusal>>(), ledger: any::<xmpp_node_api::status::Ledger>(), certificate: any::<xmpp_node_api::status::CertificateStatus>(), peer_certificate: any::<xmpp_node_api::status::CertificateStatus>(), version: any::<String>(), uptime_seconds: any::<u64>(), now: any::<Option<xmpp_node_api::time::Timestamp>>(), serves: any::<Option<xmpp_node_api::status::ServiceStatus>>(), disk: any::<Option<xmpp_node_api::status::DiskStatus>>(), timing: any::<Option<xmpp_node_api::status::TimingStatus>>(), level: any::<Option<xmpp_node_api::status::LevelStatus>>(), web_apps: any::<Option<xmpp_node_api::status::WebAppStatus>>(), budgets: any::<Vec<xmpp_node_api::status::LimitUsage>>(), domains: any::<Vec<xmpp_node_api::admin::DomainStatus>>(), jitsi: any::<Option<xmpp_node_api::admin::JitsiStatus>>(), store: any::<Option<xmpp_node_api::status::StoreStatus>>(), erasures: any::<Option<xmpp_node_api::admin::ErasureStatus>>(), overridden: any::<Vec<xmpp_node_api::status::OverriddenKey>>(), capacities: any::<Vec<xmpp_node_api::status::Capacity>>(), size: any::<Option<xmpp_node_api::status::SizeStatus>>(), incoming_snapshot: any::<Option<xmpp_node_api::status::IncomingSnapshot>>(), acme: any::<Option<xmpp_node_api::admin::AcmeStatus>>(), federation: any::<Option<Box<xmpp_node_api::status::FederationStatus>>>() };
    const _: &str = xmpp_node_api::status::OUTDATED;
    let _ = xmpp_node_api::status::OverriddenKey { key: any::<String>(), file: any::<String>(), cluster: any::<String>(), fix: any::<String>() };
    let _ = xmpp_node_api::status::PeerStatus { name: any::<String>(), id: any::<xmpp_node_api::status::NodeId>(), address: any::<xmpp_node_api::address::HostPort>(), role: any::<xmpp_node_api::status::MemberRole>(), leader: any::<bool>(), reachable: any::<bool>(), since: any::<xmpp_node_api::time::Timestamp>(), caught_up: any::<Option<bool>>(), differs: any::<bool>(), failure: any::<Option<xmpp_node_api::status::LinkFailure>>(), build: any::<Option<xmpp_node_api::status::BuildStatus>>(), served_port: any::<Option<u16>>(), round_trip_us: any::<Option<u64>>(), health: any::<Option<xmpp_node_api::status::Health>>() };
    let _ = xmpp_node_api::status::PendingWrite { file: any::<xmpp_node_api::status::DiskFile>(), age_ms: any::<u64>(), hangs: any::<bool>() };
    let _ = xmpp_node_api::status::Pressure::Normal;
    let _ = xmpp_node_api::status::Pressure::Warning;
    let _ = xmpp_node_api::status::Pressure::Critical;
    match any::<xmpp_node_api::status::Pressure>() { xmpp_node_api::status::Pressure::Normal { .. } => {} xmpp_node_api::status::Pressure::Warning { .. } => {} xmpp_node_api::status::Pressure::Critical { .. } => {} }
    const _: () = assert!(xmpp_node_api::status::Pressure::Normal as isize == 0 && xmpp_node_api::status::Pressure::Warning as isize == 1 && xmpp_node_api::status::Pressure::Critical as isize == 2);
    let _ = xmpp_node_api::status::QueueStatus { stanzas: any::<u64>(), bytes: any::<u64>() };
    let _ = xmpp_node_api::status::Readiness { ok: any::<bool>(), reason: any::<String>() };
    let _ = xmpp_node_api::status::RefusalReason::WrongSecret;
    let _ = xmpp_node_api::status::RefusalReason::WrongCertificate;
    let _ = xmpp_node_api::status::RefusalReason::UnknownBridge;
    let _ = xmpp_node_api::status::RefusalReason::Conflict;
    let _ = xmpp_node_api::status::RefusalReason::TooManyFailures;
    match any::<xmpp_node_api::status::RefusalReason>() { xmpp_node_api::status::RefusalReason::WrongSecret { .. } => {} xmpp_node_api::status::RefusalReason::WrongCertificate { .. } => {} xmpp_node_api::status::RefusalReason::UnknownBridge { .. } => {} xmpp_node_api::status::RefusalReason::Conflict { .. } => {} xmpp_node_api::status::RefusalReason::TooManyFailures { .. } => {} }
    const _: () = assert!(xmpp_node_api::status::RefusalReason::WrongSecret as isize == 0 && xmpp_node_api::status::RefusalReason::WrongCertificate as isize == 1 && xmpp_node_api::status::RefusalReason::UnknownBridge as isize == 2 && xmpp_node_api::status::RefusalReason::Conflict as isize == 3 && xmpp_node_api::status::RefusalReason::TooManyFailures as isize == 4);
    let _ = xmpp_node_api::status::RefusalStatus { reason: any::<xmpp_node_api::status::RefusalReason>(), from: any::<String>(), since: any::<xmpp_node_api::time::Timestamp>(), at: any::<xmpp_node_api::time::Timestamp>(), count: any::<u64>(), secret_of: any::<Option<String>>() };
    let _ = xmpp_node_api::status::RelayStatus { kind: any::<String>(), host: any::<String>(), port: any::<u16>(), transport: any::<String>(), password: any::<bool>() };
    let _ = xmpp_node_api::status::Resource::Disk;
    let _ = xmpp_node_api::status::Resource::StoreDisk;
    let _ = xmpp_node_api::status::Resource::Budget;
    let _ = xmpp_node_api::status::Resource::State;
    let _ = xmpp_node_api::status::Resource::Offline;
    let _ = xmpp_node_api::status::Resource::Routes;
    let _ = xmpp_node_api::status::Resource::Journal;
    let _ = xmpp_node_api::status::Resource::Users;
    let _ = xmpp_node_api::status::Resource::Files;
    let _ = xmpp_node_api::status::Resource::Backups;
    let _ = xmpp_node_api::status::Resource::Other;
    match any::<xmpp_node_api::status::Resource>() { xmpp_node_api::status::Resource::Disk { .. } => {} xmpp_node_api::status::Resource::StoreDisk { .. } => {} xmpp_node_api::status::Resource::Budget { .. } => {} xmpp_node_api::status::Resource::State { .. } => {} xmpp_node_api::status::Resource::Offline { .. } => {} xmpp_node_api::status::Resource::Routes { .. } => {} xmpp_node_api::status::Resource::Journal { .. } => {} xmpp_node_api::status::Resource::Users { .. } => {} xmpp_node_api::status::Resource::Files { .. } => {} xmpp_node_api::status::Resource::Backups { .. } => {} xmpp_node_api::status::Resource::Other { .. } => {} }
    const _: () = assert!(xmpp_node_api::status::Resource::Disk as isize == 0 && xmpp_node_api::status::Resource::StoreDisk as isize == 1 && xmpp_node_api::status::Resource::Budget as isize == 2 && xmpp_node_api::status::Resource::State as isize == 3 && xmpp_node_api::status::Resource::Offline as isize == 4 && xmpp_node_api::status::Resource::Routes as isize == 5 && xmpp_node_api::status::Resource::Journal as isize == 6 && xmpp_node_api::status::Resource::Users as isize == 7 && xmpp_node_api::status::Resource::Files as isize == 8 && xmpp_node_api::status::Resource::Backups as isize == 9 && xmpp_node_api::status::Resource::Other as isize == 10);
    let _ = xmpp_node_api::status::ServiceStatus { domain: any::<String>(), component: any::<std::net::SocketAddr>(), client: any::<Option<std::net::SocketAddr>>(), client_direct: any::<Option<std::net::SocketAddr>>(), peer: any::<std::net::SocketAddr>(), admin: any::<Option<std::net::SocketAddr>>(), http: any::<Option<std::net::SocketAddr>>(), metrics: any::<Option<std::net::SocketAddr>>() };
    let _ = xmpp_node_api::status::SizeStatus { expected_users: any::<Option<u32>>(), users: any::<u64>(), max_users: any::<u64>(), max_rooms: any::<u64>(), max_connections: any::<u64>(), memory_bytes: any::<Option<u64>>() };
    let _ = xmpp_node_api::status::StoreBackend::Sqlite;
    let _ = xmpp_node_api::status::StoreBackend::Postgresql;
    match any::<xmpp_node_api::status::StoreBackend>() { xmpp_node_api::status::StoreBackend::Sqlite { .. } => {} xmpp_node_api::status::StoreBackend::Postgresql { .. } => {} }
    const _: () = assert!(xmpp_node_api::status::StoreBackend::Sqlite as isize == 0 && xmpp_node_api::status::StoreBackend::Postgresql as isize == 1);
    let _ = xmpp_node_api::status::StoreState::Complete;
    let _ = xmpp_node_api::status::StoreState::Filling;
    let _ = xmpp_node_api::status::StoreState::Slow;
    let _ = xmpp_node_api::status::StoreState::Full;
    let _ = xmpp_node_api::status::StoreState::Failed;
    let _ = xmpp_node_api::status::StoreState::Gap;
    match any::<xmpp_node_api::status::StoreState>() { xmpp_node_api::status::StoreState::Complete { .. } => {} xmpp_node_api::status::StoreState::Filling { .. } => {} xmpp_node_api::status::StoreState::Slow { .. } => {} xmpp_node_api::status::StoreState::Full { .. } => {} xmpp_node_api::status::StoreState::Failed { .. } => {} xmpp_node_api::status::StoreState::Gap { .. } => {} }
    const _: () = assert!(xmpp_node_api::status::StoreState::Complete as isize == 0 && xmpp_node_api::status::StoreState::Filling as isize == 1 && xmpp_node_api::status::StoreState::Slow as isize == 2 && xmpp_node_api::status::StoreState::Full as isize == 3 && xmpp_node_api::status::StoreState::Failed as isize == 4 && xmpp_node_api::status::StoreState::Gap as isize == 5);
    let _ = xmpp_node_api::status::StoreStatus { backend: any::<xmpp_node_api::status::StoreBackend>(), state: any::<xmpp_node_api::status::StoreState>(), cause: any::<Option<String>>(), cursor: any::<u64>(), last: any::<u64>(), bytes: any::<u64>(), moving: any::<Option<(xmpp_node_api::status::StoreBackend,u64,)>>() };
    let _ = xmpp_node_api::status::StrangerStatus { name: any::<String>(), refusal: any::<xmpp_node_api::status::RefusalStatus>() };
    let _ = xmpp_node_api::status::TimingStatus { heartbeat_ms: any::<u64>(), election_min_ms: any::<u64>(), election_max_ms: any::<u64>(), silence_ms: any::<u64>(), quorum_grace_ms: any::<u64>(), configured_quorum_grace_ms: any::<u64>(), round_trip_limit_us: any::<u64>() };
    let _ = xmpp_node_api::status::WebAppStatus { websocket: any::<Option<std::net::SocketAddr>>(), anonymous: any::<bool>(), tokens: any::<bool>(), relays: any::<Vec<xmpp_node_api::status::RelayStatus>>(), temporary_users: any::<u64>(), rooms: any::<u64>(), occupants: any::<u64>(), limits: any::<Vec<xmpp_node_api::status::LimitUsage>>() };
    const _: &str = xmpp_node_api::status::reason::DISK_HANGS;
    const _: &str = xmpp_node_api::status::reason::NOT_REACHED;
    const _: &str = xmpp_node_api::status::reason::NO_COMMIT;
    const _: &str = xmpp_node_api::status::reason::NO_CONTACT;
    const _: &str = xmpp_node_api::status::reason::NO_LINK;
    const _: &str = xmpp_node_api::status::reason::NO_PROGRESS;
    { fn f(a0: &str) -> &str { xmpp_node_api::status::reason::explained(a0) } }
    const _: xmpp_node_api::time::Timestamp = xmpp_node_api::testing::NOW;
    { fn f(a0: u64) -> xmpp_node_api::status::NodeStatus { xmpp_node_api::testing::sample(a0) } }
    let _ = xmpp_node_api::time::TimeError::Duration;
    let _ = xmpp_node_api::time::TimeError::Timestamp;
    match any::<xmpp_node_api::time::TimeError>() { xmpp_node_api::time::TimeError::Duration { .. } => {} xmpp_node_api::time::TimeError::Timestamp { .. } => {} }
    const _: () = assert!(xmpp_node_api::time::TimeError::Duration as isize == 0 && xmpp_node_api::time::TimeError::Timestamp as isize == 1);
    { fn f<'de, D: serde::Deserializer<'de>>(a0: D) -> std::result::Result<std::time::Duration, D::Error> { xmpp_node_api::time::duration_text::deserialize(a0) } }
    { fn f(a0: std::time::Duration) -> String { xmpp_node_api::time::duration_text::format(a0) } }
    { fn f<'de, D: serde::Deserializer<'de>>(a0: D) -> std::result::Result<Option<std::time::Duration>, D::Error> { xmpp_node_api::time::duration_text::optional::deserialize(a0) } }
    { fn f<S: serde::Serializer>(a0: &Option<std::time::Duration>, a1: S) -> std::result::Result<S::Ok, S::Error> { xmpp_node_api::time::duration_text::optional::serialize(a0, a1) } }
    { fn f<S: serde::Serializer>(a0: &std::time::Duration, a1: S) -> std::result::Result<S::Ok, S::Error> { xmpp_node_api::time::duration_text::serialize(a0, a1) } }
    { fn f(a0: &str) -> std::result::Result<std::time::Duration, xmpp_node_api::time::TimeError> { xmpp_node_api::time::parse_duration(a0) } }
    const _: &str = xmpp_node_api::version::COMMIT;
    const _: &str = xmpp_node_api::version::NUMBER;
    const _: &str = xmpp_node_api::version::VERSION;
    const _: &str = <xmpp_node_api::status::FederationPort>::NOT_READY;
    const _: [&'static str; 102] = <xmpp_node_api::admin::call::Request>::NAMES;
    const _: std::ops::RangeInclusive<u32> = <xmpp_node_api::admin::Invite>::SECONDS;
    const _: std::ops::RangeInclusive<u32> = <xmpp_node_api::admin::UserInvitation>::SECONDS;
    const _: u32 = <xmpp_node_api::admin::Invite>::USUAL_SECONDS;
    const _: u64 = <xmpp_node_api::status::ClientRefusal>::RECENT_MS;
    const _: usize = <xmpp_node_api::config::Limits>::BRIDGES_OF_ADDRESS;
    implements!(Box<xmpp_node_api::admin::AcmeState>: xmpp_node_api::admin::Payload);
    implements!(Box<xmpp_node_api::admin::Chat>: xmpp_node_api::admin::Payload);
    implements!(Box<xmpp_node_api::admin::DirectoryReport>: xmpp_node_api::admin::Payload);
    implements!(Box<xmpp_node_api::admin::FederationState>: xmpp_node_api::admin::Payload);
    implements!(Box<xmpp_node_api::admin::Invitation>: xmpp_node_api::admin::Payload);
    implements!(Box<xmpp_node_api::admin::JitsiDetails>: xmpp_node_api::admin::Payload);
    implements!(Box<xmpp_node_api::admin::Settings>: xmpp_node_api::admin::Payload);
    implements!(Box<xmpp_node_api::admin::Storage>: xmpp_node_api::admin::Payload);
    implements!(Box<xmpp_node_api::admin::UploadState>: xmpp_node_api::admin::Payload);
    implements!(Box<xmpp_node_api::admin::UserDetails>: xmpp_node_api::admin::Payload);
    implements!(Box<xmpp_node_api::admin::merge::Merged>: xmpp_node_api::admin::Payload);
    implements!(Box<xmpp_node_api::admin::transfer::Exported>: xmpp_node_api::admin::Payload);
    implements!(Box<xmpp_node_api::admin::transfer::Imported>: xmpp_node_api::admin::Payload);
    implements!(Box<xmpp_node_api::status::NodeStatus>: xmpp_node_api::admin::Payload);
    implements!(Vec<String>: xmpp_node_api::admin::Payload);
    implements!(Vec<xmpp_node_api::admin::Bridge>: xmpp_node_api::admin::Payload);
    implements!(Vec<xmpp_node_api::admin::DomainStatus>: xmpp_node_api::admin::Payload);
    implements!(Vec<xmpp_node_api::admin::PendingErasure>: xmpp_node_api::admin::Payload);
    implements!(Vec<xmpp_node_api::admin::SpamReport>: xmpp_node_api::admin::Payload);
    implements!(Vec<xmpp_node_api::admin::TopConsumers>: xmpp_node_api::admin::Payload);
    implements!(Vec<xmpp_node_api::admin::User>: xmpp_node_api::admin::Payload);
    implements!(Vec<xmpp_node_api::admin::WebAccount>: xmpp_node_api::admin::Payload);
    implements!(Vec<xmpp_node_api::admin::merge::ImportedOwner>: xmpp_node_api::admin::Payload);
    implements!(xmpp_node_api::address::AddressError: Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::address::HostPort: Clone + Eq + Ord + PartialEq + PartialOrd + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe + std::str::FromStr<Err = xmpp_node_api::address::AddressError>);
    implements!(xmpp_node_api::admin::Acme: Clone + Default + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::AcmeFailure: Clone + Default + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::AcmeName: Clone + Default + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::AcmeState: Clone + Default + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::AcmeStatus: Clone + Default + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::AdminError: Clone + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::error::Error + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::Affiliation: Clone + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::AffiliationName: Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::BlockedDomains: Clone + Default + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Payload);
    implements!(xmpp_node_api::admin::Bridge: Clone + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Payload);
    implements!(xmpp_node_api::admin::BridgeLimits: Clone + Copy + Default + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::BridgeSecret: Clone + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::Budget: Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::Certificate: Clone + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::Chat: Clone + Default + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::ClusterLimits: Clone + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Payload);
    implements!(xmpp_node_api::admin::Conference: Clone + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::Consumer: Clone + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::Contacts: xmpp_node_api::admin::Payload);
    implements!(xmpp_node_api::admin::Decision: Clone + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Payload);
    implements!(xmpp_node_api::admin::Device: Clone + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::Directory: Clone + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::DirectoryConflict: Clone + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::DirectoryConflictKind: Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::DirectoryFault: Clone + Default + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::DirectoryReport: Clone + Default + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::DirectoryStatus: Clone + Default + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::DisabledBy: Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::Domain: Clone + Default + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::DomainPart: Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::DomainStatus: Clone + Default + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::Done: Clone + Copy + Eq + From<()> + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Payload);
    implements!(xmpp_node_api::admin::ErasureScope: Clone + Default + Eq + From<xmpp_node_api::admin::ErasureTarget> + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::ErasureSize: Clone + Copy + Default + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Payload);
    implements!(xmpp_node_api::admin::ErasureStatus: Clone + Default + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::ErasureTarget: Clone + Eq + Ord + PartialEq + PartialOrd + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe + std::str::FromStr<Err = &'static str>);
    implements!(xmpp_node_api::admin::ErrorCode: Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::Federation: Clone + Default + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::FederationChange: Clone + Default + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::FederationLinks: Clone + Default + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Payload);
    implements!(xmpp_node_api::admin::FederationMember: Clone + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::FederationMode: Clone + Copy + Default + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::FederationPolicy: Clone + Default + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::FederationPolicyChange: Clone + Default + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::FederationState: Clone + Default + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::FederationTrial: Clone + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Payload);
    implements!(xmpp_node_api::admin::FileUsage: Clone + Copy + Default + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::Hook: Clone + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::Invitation: Clone + Default + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::InvitationKind: Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::InvitationLink: Clone + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Payload);
    implements!(xmpp_node_api::admin::Invite: Clone + Default + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::Jitsi: Clone + Default + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::JitsiAccount: Clone + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::JitsiDetails: Clone + Default + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::JitsiDomains: Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::JitsiFeatures: Clone + Default + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::JitsiLogin: Clone + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::JitsiProgram: Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::JitsiStatus: Clone + Default + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::KnownBridge: Clone + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::KnownDevice: Clone + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::Ldap: Clone + Default + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::LdapTls: Clone + Copy + Default + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::LimitChange: Clone + Default + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::Member: Clone + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::MessagePage: Clone + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Payload);
    implements!(xmpp_node_api::admin::MessageSearch: Clone + Default + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::MessageSummary: Clone + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::Occupant: Clone + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::Oidc: Clone + Default + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::Only: Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::Operation: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::Participant: Clone + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::PendingErasure: Clone + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::Place: Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::Redacted<'static, String>: Send + Sync + Unpin + serde::Serialize + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::Relay: Clone + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::RelayLogin: Clone + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::Reloaded: Clone + Default + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Payload);
    implements!(xmpp_node_api::admin::RemoteAddress: Clone + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::RequiredRole: Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::Response: Clone + Eq + From<xmpp_node_api::admin::Reloaded> + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::RoleName: Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::Room: Clone + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::RoomDetails: Clone + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Payload);
    implements!(xmpp_node_api::admin::RoomPage: Clone + Default + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Payload);
    implements!(xmpp_node_api::admin::RoomService: Clone + Default + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::RoomSettings: Clone + Default + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::Rooms: Clone + Default + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Payload);
    implements!(xmpp_node_api::admin::Runs: Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::Search: Clone + Default + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::Secret: Clone + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::Settings: Clone + Default + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::SpamReport: Clone + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::Storage: Clone + Default + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::Survivor: Clone + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::Survivors: Clone + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Payload);
    implements!(xmpp_node_api::admin::TokenKeys: Clone + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::Tokens: Clone + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::TopConsumers: Clone + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::TrialResult: Clone + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::TrialStep: Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::TryDirectory: Clone + Default + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::Unit: Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::Upload: Clone + Default + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::UploadBucket: Clone + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::UploadState: Clone + Default + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::UploadedFile: Clone + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Payload);
    implements!(xmpp_node_api::admin::User: Clone + Eq + From<&'static xmpp_node_api::admin::UserDetails> + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::UserDetails: Clone + Default + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::UserInvitation: Clone + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Payload);
    implements!(xmpp_node_api::admin::UserInvitations: Clone + Default + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Payload);
    implements!(xmpp_node_api::admin::UserPage: Clone + Default + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Payload);
    implements!(xmpp_node_api::admin::Videobridge: Clone + Default + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::WebAccount: Clone + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::WebRole: Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::call::AcceptStoreGap: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = xmpp_node_api::admin::Done>);
    implements!(xmpp_node_api::admin::call::AddLearner: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = xmpp_node_api::admin::Done>);
    implements!(xmpp_node_api::admin::call::BlockDomains: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = xmpp_node_api::admin::Done>);
    implements!(xmpp_node_api::admin::call::CancelErasure: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = xmpp_node_api::admin::Done>);
    implements!(xmpp_node_api::admin::call::ChangeFederation: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = xmpp_node_api::admin::Done>);
    implements!(xmpp_node_api::admin::call::ChangeVoters: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = xmpp_node_api::admin::Done>);
    implements!(xmpp_node_api::admin::call::CreateRoom: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = xmpp_node_api::admin::Done>);
    implements!(xmpp_node_api::admin::call::DeleteFile: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = xmpp_node_api::admin::UploadedFile>);
    implements!(xmpp_node_api::admin::call::DeleteMessage: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = xmpp_node_api::admin::Done>);
    implements!(xmpp_node_api::admin::call::DeleteOfflineMessages: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = xmpp_node_api::admin::Done>);
    implements!(xmpp_node_api::admin::call::DestroyCreatedRooms: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = Vec<String>>);
    implements!(xmpp_node_api::admin::call::DestroyRoom: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = xmpp_node_api::admin::Done>);
    implements!(xmpp_node_api::admin::call::DisableUser: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = xmpp_node_api::admin::Done>);
    implements!(xmpp_node_api::admin::call::DismissSpamReports: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = xmpp_node_api::admin::Done>);
    implements!(xmpp_node_api::admin::call::Drain: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = xmpp_node_api::admin::Done>);
    implements!(xmpp_node_api::admin::call::EnableUser: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = xmpp_node_api::admin::Done>);
    implements!(xmpp_node_api::admin::call::EndSession: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = xmpp_node_api::admin::Done>);
    implements!(xmpp_node_api::admin::call::EraseNow: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = xmpp_node_api::admin::Done>);
    implements!(xmpp_node_api::admin::call::Export: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = Box<xmpp_node_api::admin::transfer::Exported>>);
    implements!(xmpp_node_api::admin::call::FindMessages: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = xmpp_node_api::admin::MessagePage>);
    implements!(xmpp_node_api::admin::call::FindRooms: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = xmpp_node_api::admin::RoomPage>);
    implements!(xmpp_node_api::admin::call::FindUsers: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = xmpp_node_api::admin::UserPage>);
    implements!(xmpp_node_api::admin::call::Import: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = Box<xmpp_node_api::admin::transfer::Imported>>);
    implements!(xmpp_node_api::admin::call::Initialize: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = xmpp_node_api::admin::Done>);
    implements!(xmpp_node_api::admin::call::Invite: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = Box<xmpp_node_api::admin::Invitation>>);
    implements!(xmpp_node_api::admin::call::InviteUser: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = xmpp_node_api::admin::InvitationLink>);
    implements!(xmpp_node_api::admin::call::Join: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = xmpp_node_api::admin::Done>);
    implements!(xmpp_node_api::admin::call::LimitBridge: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = xmpp_node_api::admin::Done>);
    implements!(xmpp_node_api::admin::call::LinkUser: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = xmpp_node_api::admin::Done>);
    implements!(xmpp_node_api::admin::call::ListBlockedDomains: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = xmpp_node_api::admin::BlockedDomains>);
    implements!(xmpp_node_api::admin::call::ListBridges: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = Vec<xmpp_node_api::admin::Bridge>>);
    implements!(xmpp_node_api::admin::call::ListCreatedRooms: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = Vec<String>>);
    implements!(xmpp_node_api::admin::call::ListDomains: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = Vec<xmpp_node_api::admin::DomainStatus>>);
    implements!(xmpp_node_api::admin::call::ListErasures: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = Vec<xmpp_node_api::admin::PendingErasure>>);
    implements!(xmpp_node_api::admin::call::ListFederationLinks: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = xmpp_node_api::admin::FederationLinks>);
    implements!(xmpp_node_api::admin::call::ListImported: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = Vec<xmpp_node_api::admin::merge::ImportedOwner>>);
    implements!(xmpp_node_api::admin::call::ListRooms: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = xmpp_node_api::admin::Rooms>);
    implements!(xmpp_node_api::admin::call::ListSpamReports: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = Vec<xmpp_node_api::admin::SpamReport>>);
    implements!(xmpp_node_api::admin::call::ListUserInvitations: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = xmpp_node_api::admin::UserInvitations>);
    implements!(xmpp_node_api::admin::call::ListUsers: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = Vec<xmpp_node_api::admin::User>>);
    implements!(xmpp_node_api::admin::call::ListWebAccounts: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = Vec<xmpp_node_api::admin::WebAccount>>);
    implements!(xmpp_node_api::admin::call::LockOutUser: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = xmpp_node_api::admin::Done>);
    implements!(xmpp_node_api::admin::call::MayRestart: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = xmpp_node_api::admin::Decision>);
    implements!(xmpp_node_api::admin::call::MeasureErasure: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = xmpp_node_api::admin::ErasureSize>);
    implements!(xmpp_node_api::admin::call::MergeImport: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = Box<xmpp_node_api::admin::merge::Merged>>);
    implements!(xmpp_node_api::admin::call::MoveStore: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = xmpp_node_api::admin::Done>);
    implements!(xmpp_node_api::admin::call::PutBridge: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = xmpp_node_api::admin::Bridge>);
    implements!(xmpp_node_api::admin::call::PutDomain: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = xmpp_node_api::admin::Done>);
    implements!(xmpp_node_api::admin::call::PutRoomService: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = xmpp_node_api::admin::Done>);
    implements!(xmpp_node_api::admin::call::PutUser: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = xmpp_node_api::admin::Done>);
    implements!(xmpp_node_api::admin::call::PutWebAccount: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = xmpp_node_api::admin::Done>);
    implements!(xmpp_node_api::admin::call::RaiseLevel: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = xmpp_node_api::admin::Done>);
    implements!(xmpp_node_api::admin::call::Reach: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = xmpp_node_api::admin::Done>);
    implements!(xmpp_node_api::admin::call::Recover: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = xmpp_node_api::admin::Done>);
    implements!(xmpp_node_api::admin::call::Reload: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = xmpp_node_api::admin::Reloaded>);
    implements!(xmpp_node_api::admin::call::RemoveBridge: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = xmpp_node_api::admin::Done>);
    implements!(xmpp_node_api::admin::call::RemoveDomain: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = xmpp_node_api::admin::Done>);
    implements!(xmpp_node_api::admin::call::RemoveJitsi: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = xmpp_node_api::admin::Done>);
    implements!(xmpp_node_api::admin::call::RemoveMember: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = xmpp_node_api::admin::Done>);
    implements!(xmpp_node_api::admin::call::RemoveRoomService: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = xmpp_node_api::admin::Done>);
    implements!(xmpp_node_api::admin::call::RemoveUser: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = xmpp_node_api::admin::Done>);
    implements!(xmpp_node_api::admin::call::RemoveWebAccount: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = xmpp_node_api::admin::Done>);
    implements!(xmpp_node_api::admin::call::RenameUser: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = xmpp_node_api::admin::Done>);
    implements!(xmpp_node_api::admin::call::ReportBackupVolume: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = xmpp_node_api::admin::Done>);
    implements!(xmpp_node_api::admin::call::Request: Clone + Eq + From<xmpp_node_api::admin::call::AcceptStoreGap> + From<xmpp_node_api::admin::call::AddLearner> + From<xmpp_node_api::admin::call::BlockDomains> + From<xmpp_node_api::admin::call::CancelErasure> + From<xmpp_node_api::admin::call::ChangeFederation> + From<xmpp_node_api::admin::call::ChangeVoters> + From<xmpp_node_api::admin::call::CreateRoom> + From<xmpp_node_api::admin::call::DeleteFile> + From<xmpp_node_api::admin::call::DeleteMessage> + From<xmpp_node_api::admin::call::DeleteOfflineMessages> + From<xmpp_node_api::admin::call::DestroyCreatedRooms> + From<xmpp_node_api::admin::call::DestroyRoom> + From<xmpp_node_api::admin::call::DisableUser> + From<xmpp_node_api::admin::call::DismissSpamReports> + From<xmpp_node_api::admin::call::Drain> + From<xmpp_node_api::admin::call::EnableUser> + From<xmpp_node_api::admin::call::EndSession> + From<xmpp_node_api::admin::call::EraseNow> + From<xmpp_node_api::admin::call::Export> + From<xmpp_node_api::admin::call::FindMessages> + From<xmpp_node_api::admin::call::FindRooms> + From<xmpp_node_api::admin::call::FindUsers> + From<xmpp_node_api::admin::call::Import> + From<xmpp_node_api::admin::call::Initialize> + From<xmpp_node_api::admin::call::Invite> + From<xmpp_node_api::admin::call::InviteUser> + From<xmpp_node_api::admin::call::Join> + From<xmpp_node_api::admin::call::LimitBridge> + From<xmpp_node_api::admin::call::LinkUser> + From<xmpp_node_api::admin::call::ListBlockedDomains> + From<xmpp_node_api::admin::call::ListBridges> + From<xmpp_node_api::admin::call::ListCreatedRooms> + From<xmpp_node_api::admin::call::ListDomains> + From<xmpp_node_api::admin::call::ListErasures> + From<xmpp_node_api::admin::call::ListFederationLinks> + From<xmpp_node_api::admin::call::ListImported> + From<xmpp_node_api::admin::call::ListRooms> + From<xmpp_node_api::admin::call::ListSpamReports> + From<xmpp_node_api::admin::call::ListUserInvitations> + From<xmpp_node_api::admin::call::ListUsers> + From<xmpp_node_api::admin::call::ListWebAccounts> + From<xmpp_node_api::admin::call::LockOutUser> + From<xmpp_node_api::admin::call::MayRestart> + From<xmpp_node_api::admin::call::MeasureErasure> + From<xmpp_node_api::admin::call::MergeImport> + From<xmpp_node_api::admin::call::MoveStore> + From<xmpp_node_api::admin::call::PutBridge> + From<xmpp_node_api::admin::call::PutDomain> + From<xmpp_node_api::admin::call::PutRoomService> + From<xmpp_node_api::admin::call::PutUser> + From<xmpp_node_api::admin::call::PutWebAccount> + From<xmpp_node_api::admin::call::RaiseLevel> + From<xmpp_node_api::admin::call::Reach> + From<xmpp_node_api::admin::call::Recover> + From<xmpp_node_api::admin::call::Reload> + From<xmpp_node_api::admin::call::RemoveBridge> + From<xmpp_node_api::admin::call::RemoveDomain> + From<xmpp_node_api::admin::call::RemoveJitsi> + From<xmpp_node_api::admin::call::RemoveMember> + From<xmpp_node_api::admin::call::RemoveRoomService> + From<xmpp_node_api::admin::call::RemoveUser> + From<xmpp_node_api::admin::call::RemoveWebAccount> + From<xmpp_node_api::admin::call::RenameUser> + From<xmpp_node_api::admin::call::ReportBackupVolume> + From<xmpp_node_api::admin::call::ResetPassword> + From<xmpp_node_api::admin::call::RetireSecret> + From<xmpp_node_api::admin::call::RevealSettings> + From<xmpp_node_api::admin::call::RevokeDevice> + From<xmpp_node_api::admin::call::RevokeUserInvitation> + From<xmpp_node_api::admin::call::RotateBridge> + From<xmpp_node_api::admin::call::ScheduleErasure> + From<xmpp_node_api::admin::call::ServeRooms> + From<xmpp_node_api::admin::call::SetAcme> + From<xmpp_node_api::admin::call::SetChat> + From<xmpp_node_api::admin::call::SetContacts> + From<xmpp_node_api::admin::call::SetJitsi> + From<xmpp_node_api::admin::call::SetLimits> + From<xmpp_node_api::admin::call::SetPushTimeout> + From<xmpp_node_api::admin::call::SetRoom> + From<xmpp_node_api::admin::call::SetSize> + From<xmpp_node_api::admin::call::SetUser> + From<xmpp_node_api::admin::call::SetUserInvitations> + From<xmpp_node_api::admin::call::ShareBridge> + From<xmpp_node_api::admin::call::ShowAcme> + From<xmpp_node_api::admin::call::ShowChat> + From<xmpp_node_api::admin::call::ShowContacts> + From<xmpp_node_api::admin::call::ShowFederation> + From<xmpp_node_api::admin::call::ShowFile> + From<xmpp_node_api::admin::call::ShowJitsi> + From<xmpp_node_api::admin::call::ShowLimits> + From<xmpp_node_api::admin::call::ShowRoom> + From<xmpp_node_api::admin::call::ShowStorage> + From<xmpp_node_api::admin::call::ShowUpload> + From<xmpp_node_api::admin::call::ShowUser> + From<xmpp_node_api::admin::call::Status> + From<xmpp_node_api::admin::call::StopRooms> + From<xmpp_node_api::admin::call::Survivors> + From<xmpp_node_api::admin::call::TopConsumers> + From<xmpp_node_api::admin::call::TransferLeader> + From<xmpp_node_api::admin::call::TryDirectory> + From<xmpp_node_api::admin::call::TryFederation> + From<xmpp_node_api::admin::call::UnblockDomains> + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::call::ResetPassword: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = xmpp_node_api::admin::InvitationLink>);
    implements!(xmpp_node_api::admin::call::RetireSecret: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = xmpp_node_api::admin::Done>);
    implements!(xmpp_node_api::admin::call::RevealSettings: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = Box<xmpp_node_api::admin::Settings>>);
    implements!(xmpp_node_api::admin::call::RevokeDevice: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = xmpp_node_api::admin::Done>);
    implements!(xmpp_node_api::admin::call::RevokeUserInvitation: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = xmpp_node_api::admin::UserInvitation>);
    implements!(xmpp_node_api::admin::call::RotateBridge: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = xmpp_node_api::admin::Bridge>);
    implements!(xmpp_node_api::admin::call::ScheduleErasure: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = xmpp_node_api::admin::Done>);
    implements!(xmpp_node_api::admin::call::ServeRooms: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = xmpp_node_api::admin::Done>);
    implements!(xmpp_node_api::admin::call::SetAcme: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = xmpp_node_api::admin::Done>);
    implements!(xmpp_node_api::admin::call::SetChat: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = xmpp_node_api::admin::Done>);
    implements!(xmpp_node_api::admin::call::SetContacts: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = std::collections::BTreeMap<String, Vec<String>>>);
    implements!(xmpp_node_api::admin::call::SetJitsi: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = xmpp_node_api::admin::Done>);
    implements!(xmpp_node_api::admin::call::SetLimits: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = xmpp_node_api::admin::ClusterLimits>);
    implements!(xmpp_node_api::admin::call::SetPushTimeout: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = xmpp_node_api::admin::Done>);
    implements!(xmpp_node_api::admin::call::SetRoom: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = xmpp_node_api::admin::Done>);
    implements!(xmpp_node_api::admin::call::SetSize: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = xmpp_node_api::admin::ClusterLimits>);
    implements!(xmpp_node_api::admin::call::SetUser: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = xmpp_node_api::admin::Done>);
    implements!(xmpp_node_api::admin::call::SetUserInvitations: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = xmpp_node_api::admin::Done>);
    implements!(xmpp_node_api::admin::call::ShareBridge: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = xmpp_node_api::admin::Done>);
    implements!(xmpp_node_api::admin::call::ShowAcme: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = Box<xmpp_node_api::admin::AcmeState>>);
    implements!(xmpp_node_api::admin::call::ShowChat: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = Box<xmpp_node_api::admin::Chat>>);
    implements!(xmpp_node_api::admin::call::ShowContacts: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = std::collections::BTreeMap<String, Vec<String>>>);
    implements!(xmpp_node_api::admin::call::ShowFederation: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = Box<xmpp_node_api::admin::FederationState>>);
    implements!(xmpp_node_api::admin::call::ShowFile: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = xmpp_node_api::admin::UploadedFile>);
    implements!(xmpp_node_api::admin::call::ShowJitsi: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = Box<xmpp_node_api::admin::JitsiDetails>>);
    implements!(xmpp_node_api::admin::call::ShowLimits: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = xmpp_node_api::admin::ClusterLimits>);
    implements!(xmpp_node_api::admin::call::ShowRoom: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = xmpp_node_api::admin::RoomDetails>);
    implements!(xmpp_node_api::admin::call::ShowStorage: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = Box<xmpp_node_api::admin::Storage>>);
    implements!(xmpp_node_api::admin::call::ShowUpload: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = Box<xmpp_node_api::admin::UploadState>>);
    implements!(xmpp_node_api::admin::call::ShowUser: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = Box<xmpp_node_api::admin::UserDetails>>);
    implements!(xmpp_node_api::admin::call::Status: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = Box<xmpp_node_api::status::NodeStatus>>);
    implements!(xmpp_node_api::admin::call::StopRooms: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = xmpp_node_api::admin::Done>);
    implements!(xmpp_node_api::admin::call::Survivors: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = xmpp_node_api::admin::Survivors>);
    implements!(xmpp_node_api::admin::call::TopConsumers: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = Vec<xmpp_node_api::admin::TopConsumers>>);
    implements!(xmpp_node_api::admin::call::TransferLeader: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = xmpp_node_api::admin::Done>);
    implements!(xmpp_node_api::admin::call::TryDirectory: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = Box<xmpp_node_api::admin::DirectoryReport>>);
    implements!(xmpp_node_api::admin::call::TryFederation: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = xmpp_node_api::admin::FederationTrial>);
    implements!(xmpp_node_api::admin::call::UnblockDomains: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + xmpp_node_api::admin::Call<Response = xmpp_node_api::admin::Done>);
    implements!(xmpp_node_api::admin::merge::Differences: Clone + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::merge::ImportedOwner: Clone + Default + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::merge::Merge: Clone + Default + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::merge::MergeOutcome: Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::merge::Merged: Clone + Default + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::transfer::Contact: Clone + Default + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::transfer::Exported: Clone + Default + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::transfer::Import: Clone + Default + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::transfer::Imported: Clone + Default + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::transfer::LeftOut: Clone + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::transfer::Message: Clone + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::transfer::PepItem: Clone + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::transfer::PepNode: Clone + Default + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::transfer::Record: Clone + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::transfer::RecordData: Clone + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::transfer::RoomData: Clone + Default + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::transfer::ScramKeys: Clone + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::admin::transfer::UserData: Clone + Default + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::backup::Contents: Clone + Eq + PartialEq + Send + Sync + Unpin + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::backup::DomainCa: Clone + Eq + PartialEq + Send + Sync + Unpin + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::backup::Increment: Clone + Eq + PartialEq + Send + Sync + Unpin + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::backup::Label: Clone + Eq + PartialEq + Send + Sync + Unpin + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::backup::RestoreDatabase: Clone + Eq + PartialEq + Send + Sync + Unpin + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::backup::StoreContents: Clone + Copy + Default + Eq + PartialEq + Send + Sync + Unpin + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::config::Admin: Clone + Default + Eq + PartialEq + Send + Sync + Unpin + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::config::Bounds: Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::config::ClientTiming: Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::config::Clients: Clone + Default + Eq + PartialEq + Send + Sync + Unpin + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::config::Cluster: Clone + Default + Eq + PartialEq + Send + Sync + Unpin + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::config::Component: Clone + Eq + PartialEq + Send + Sync + Unpin + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::config::Config: Clone + Eq + PartialEq + Send + Sync + Unpin + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::config::Fault: Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::config::Federation: Clone + Default + Eq + PartialEq + Send + Sync + Unpin + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::config::File: Clone + Eq + PartialEq + Send + Sync + Unpin + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::config::Limits: Clone + Default + Eq + PartialEq + Send + Sync + Unpin + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::config::Listener: Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::config::Metrics: Clone + Default + Eq + PartialEq + Send + Sync + Unpin + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::config::Network: Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe + std::str::FromStr<Err = String>);
    implements!(xmpp_node_api::config::Node: Clone + Eq + PartialEq + Send + Sync + Unpin + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::config::OnConflict: Clone + Copy + Default + Eq + PartialEq + Send + Sync + Unpin + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::config::Peer: Clone + Eq + PartialEq + Send + Sync + Unpin + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::config::Relay: Clone + Eq + PartialEq + Send + Sync + Unpin + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::config::RelayKind: Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::config::Store: Clone + Default + Eq + PartialEq + Send + Sync + Unpin + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::config::Timing: Clone + Default + Eq + PartialEq + Send + Sync + Unpin + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::config::Token: Clone + Default + Eq + PartialEq + Send + Sync + Unpin + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::config::Transport: Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::config::Web: Clone + Default + Eq + PartialEq + Send + Sync + Unpin + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::config::Xmpp: Clone + Eq + PartialEq + Send + Sync + Unpin + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::status::Attachment: Clone + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::status::BackupVolume: Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::status::BridgeState: Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::status::BridgeStatus: Clone + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::status::BuildStatus: Clone + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::status::Capacity: Clone + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::status::CertificateStatus: Clone + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::status::ClientRefusal: Clone + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::status::ClientRefusalCause: Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::status::ConnectionStatus: Clone + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::status::DiskFile: Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::status::DiskStatus: Clone + Copy + Default + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::status::Divergence: Clone + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::status::FederatedName: Clone + Default + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::status::FederationLink: Clone + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::status::FederationPort: Clone + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::status::FederationStatus: Clone + Default + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::status::Health: Clone + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::status::IncomingSnapshot: Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::status::Leader: Clone + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::status::Ledger: Clone + Copy + Default + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::status::LevelStatus: Clone + Default + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::status::LimitUsage: Clone + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::status::LinkCause: Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::status::LinkFailure: Clone + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::status::LinkState: Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::status::MemberRole: Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::status::NodeId: Clone + Copy + Default + Eq + Ord + PartialEq + PartialOrd + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe + std::str::FromStr<Err = xmpp_node_api::status::NodeIdError>);
    implements!(xmpp_node_api::status::NodeIdError: Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::status::NodeRole: Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::status::NodeStatus: Clone + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::status::OverriddenKey: Clone + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::status::PeerStatus: Clone + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::status::PendingWrite: Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::status::Pressure: Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::status::QueueStatus: Clone + Copy + Default + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::status::Readiness: Clone + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::status::RefusalReason: Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::status::RefusalStatus: Clone + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::status::RelayStatus: Clone + Eq + Ord + PartialEq + PartialOrd + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::status::Resource: Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::status::ServiceStatus: Clone + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::status::SizeStatus: Clone + Copy + Default + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::status::StoreBackend: Clone + Copy + Default + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::status::StoreState: Clone + Copy + Default + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::status::StoreStatus: Clone + Default + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::status::StrangerStatus: Clone + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::status::TimingStatus: Clone + Copy + Default + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::status::WebAppStatus: Clone + Default + Eq + PartialEq + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::time::TimeError: Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(xmpp_node_api::time::Timestamp: Clone + Copy + Default + Eq + From<std::time::SystemTime> + Ord + PartialEq + PartialOrd + Send + Sync + Unpin + schemars::JsonSchema + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe + std::str::FromStr<Err = xmpp_node_api::time::TimeError>);
    { const fn f(a0: String) -> xmpp_node_api::admin::Secret { <xmpp_node_api::admin::Secret>::new(a0) } }
    { const fn f(a0: bool) -> u16 { <xmpp_node_api::status::FederationPort>::srv_priority(a0) } }
    { const fn f(a0: u64) -> xmpp_node_api::time::Timestamp { <xmpp_node_api::time::Timestamp>::from_unix_ms(a0) } }
    { const fn f(a0: xmpp_node_api::admin::ErrorCode) -> u16 { <xmpp_node_api::admin::ErrorCode>::http_status(a0) } }
    { const fn f(a0: xmpp_node_api::admin::FederationMode) -> &'static str { <xmpp_node_api::admin::FederationMode>::name(a0) } }
    { const fn f(a0: xmpp_node_api::admin::InvitationKind) -> &'static str { <xmpp_node_api::admin::InvitationKind>::as_str(a0) } }
    { const fn f(a0: xmpp_node_api::admin::JitsiProgram) -> &'static str { <xmpp_node_api::admin::JitsiProgram>::user(a0) } }
    { const fn f(a0: xmpp_node_api::admin::JitsiProgram) -> bool { <xmpp_node_api::admin::JitsiProgram>::is_hidden(a0) } }
    { const fn f(a0: xmpp_node_api::admin::TrialStep) -> &'static str { <xmpp_node_api::admin::TrialStep>::name(a0) } }
    { const fn f(a0: xmpp_node_api::config::RelayKind) -> &'static str { <xmpp_node_api::config::RelayKind>::as_str(a0) } }
    { const fn f(a0: xmpp_node_api::config::Transport) -> &'static str { <xmpp_node_api::config::Transport>::as_str(a0) } }
    { const fn f(a0: xmpp_node_api::status::ClientRefusalCause) -> &'static str { <xmpp_node_api::status::ClientRefusalCause>::as_str(a0) } }
    { const fn f(a0: xmpp_node_api::status::LinkState) -> &'static str { <xmpp_node_api::status::LinkState>::name(a0) } }
    { const fn f(a0: xmpp_node_api::status::NodeRole) -> &'static str { <xmpp_node_api::status::NodeRole>::shown(a0) } }
    { const fn f(a0: xmpp_node_api::status::Resource) -> &'static str { <xmpp_node_api::status::Resource>::as_str(a0) } }
    { const fn f(a0: xmpp_node_api::status::Resource, a1: u64, a2: u64) -> xmpp_node_api::status::Capacity { <xmpp_node_api::status::Capacity>::new(a0, a1, a2) } }
    { const fn f(a0: xmpp_node_api::status::Resource, a1: u64, a2: u64, a3: u64) -> xmpp_node_api::status::Capacity { <xmpp_node_api::status::Capacity>::of_disk(a0, a1, a2, a3) } }
    { const fn f(a0: xmpp_node_api::status::StoreState) -> &'static str { <xmpp_node_api::status::StoreState>::words(a0) } }
    { const fn f(a0: xmpp_node_api::time::Timestamp) -> u64 { <xmpp_node_api::time::Timestamp>::unix_ms(a0) } }
    { const fn f<'this>(a0: &'this xmpp_node_api::address::HostPort) -> u16 { <xmpp_node_api::address::HostPort>::port(a0) } }
    { const fn f<'this>(a0: &'this xmpp_node_api::admin::call::Request) -> &'static str { <xmpp_node_api::admin::call::Request>::name(a0) } }
    { const fn f<'this>(a0: &'this xmpp_node_api::admin::call::Request) -> bool { <xmpp_node_api::admin::call::Request>::only_reads(a0) } }
    { const fn f<'this>(a0: &'this xmpp_node_api::admin::call::Request) -> xmpp_node_api::admin::RequiredRole { <xmpp_node_api::admin::call::Request>::role(a0) } }
    { const fn f<'this>(a0: &'this xmpp_node_api::admin::call::Request) -> xmpp_node_api::admin::Runs { <xmpp_node_api::admin::call::Request>::runs(a0) } }
    { const fn f<'this>(a0: &'this xmpp_node_api::config::Store, a1: u64) -> u64 { <xmpp_node_api::config::Store>::reserve(a0, a1) } }
    { const fn f<'this>(a0: &'this xmpp_node_api::status::Capacity) -> u64 { <xmpp_node_api::status::Capacity>::free(a0) } }
    { const fn f<'this>(a0: &'this xmpp_node_api::status::FederationPort) -> &'static str { <xmpp_node_api::status::FederationPort>::service(a0) } }
    { const fn f<'this>(a0: &'this xmpp_node_api::status::NodeStatus) -> bool { <xmpp_node_api::status::NodeStatus>::has_quorum(a0) } }
    { fn f() -> xmpp_node_api::admin::Ldap { <xmpp_node_api::admin::Ldap>::active_directory() } }
    { fn f() -> xmpp_node_api::time::Timestamp { <xmpp_node_api::time::Timestamp>::now() } }
    { fn f(a0: &str) -> bool { <xmpp_node_api::admin::UserInvitation>::is_id(a0) } }
    { fn f(a0: &str) -> xmpp_node_api::admin::ErasureScope { <xmpp_node_api::admin::ErasureScope>::room(a0) } }
    { fn f(a0: &str, a1: &mut schemars::SchemaGenerator) -> Option<xmpp_node_api::admin::Operation> { <xmpp_node_api::admin::call::Request>::operation(a0, a1) } }
    { fn f(a0: &str, a1: u16) -> std::result::Result<xmpp_node_api::address::HostPort, xmpp_node_api::address::AddressError> { <xmpp_node_api::address::HostPort>::new(a0, a1) } }
    { fn f(a0: &str, a1: u16) -> std::result::Result<xmpp_node_api::address::HostPort, xmpp_node_api::address::AddressError> { <xmpp_node_api::address::HostPort>::parse_or_port(a0, a1) } }
    { fn f(a0: &xmpp_node_api::status::LimitUsage) -> xmpp_node_api::status::Capacity { <xmpp_node_api::status::Capacity>::of_budget(a0) } }
    { fn f(a0: Option<xmpp_node_api::status::Leader>) -> xmpp_node_api::admin::AdminError { <xmpp_node_api::admin::AdminError>::not_leader(a0) } }
    { fn f(a0: impl Into<String>, a1: impl Into<String>) -> xmpp_node_api::config::Fault { <xmpp_node_api::config::Fault>::new(a0, a1) } }
    { fn f(a0: xmpp_node_api::admin::AdminError, a1: impl Into<String>) -> xmpp_node_api::admin::AdminError { <xmpp_node_api::admin::AdminError>::with_fix(a0, a1) } }
    { fn f(a0: xmpp_node_api::admin::ErrorCode, a1: impl Into<String>) -> xmpp_node_api::admin::AdminError { <xmpp_node_api::admin::AdminError>::new(a0, a1) } }
    { fn f(a0: xmpp_node_api::admin::Unit, a1: u64, a2: impl std::ops::Fn(u64) -> String) -> String { <xmpp_node_api::admin::Unit>::shown(a0, a1, a2) } }
    { fn f(a0: xmpp_node_api::config::Fault) -> xmpp_node_api::config::Fault { <xmpp_node_api::config::Fault>::passing(a0) } }
    { fn f(a0: xmpp_node_api::time::Timestamp) -> String { <xmpp_node_api::time::Timestamp>::shown(a0) } }
    { fn f<'this, 'de, D: serde::Deserializer<'de>>(a0: &'this xmpp_node_api::admin::call::Request, a1: D) -> std::result::Result<xmpp_node_api::admin::Response, D::Error> { <xmpp_node_api::admin::call::Request>::read_response(a0, a1) } }
    { fn f<'this>(a0: &'this mut xmpp_node_api::admin::JitsiFeatures, a1: &str) -> Option<&'this mut bool> { <xmpp_node_api::admin::JitsiFeatures>::switch_mut(a0, a1) } }
    { fn f<'this>(a0: &'this xmpp_node_api::address::HostPort) -> &'this str { <xmpp_node_api::address::HostPort>::host(a0) } }
    { fn f<'this>(a0: &'this xmpp_node_api::address::HostPort, a1: u16) -> xmpp_node_api::address::HostPort { <xmpp_node_api::address::HostPort>::with_port(a0, a1) } }
    { fn f<'this>(a0: &'this xmpp_node_api::admin::AcmeStatus, a1: &str) -> String { <xmpp_node_api::admin::AcmeStatus>::redirect(a0, a1) } }
    { fn f<'this>(a0: &'this xmpp_node_api::admin::BridgeLimits) -> bool { <xmpp_node_api::admin::BridgeLimits>::is_empty(a0) } }
    { fn f<'this>(a0: &'this xmpp_node_api::admin::Directory) -> String { <xmpp_node_api::admin::Directory>::described(a0) } }
    { fn f<'this>(a0: &'this xmpp_node_api::admin::Directory) -> bool { <xmpp_node_api::admin::Directory>::requires_level_6(a0) } }
    { fn f<'this>(a0: &'this xmpp_node_api::admin::DirectoryConflict) -> String { <xmpp_node_api::admin::DirectoryConflict>::fix(a0) } }
    { fn f<'this>(a0: &'this xmpp_node_api::admin::ErasureSize, a1: impl std::ops::Fn(u64) -> String) -> Option<String> { <xmpp_node_api::admin::ErasureSize>::described(a0, a1) } }
    { fn f<'this>(a0: &'this xmpp_node_api::admin::ErasureTarget) -> String { <xmpp_node_api::admin::ErasureTarget>::described(a0) } }
    { fn f<'this>(a0: &'this xmpp_node_api::admin::Federation, a1: &xmpp_node_api::admin::Federation) -> xmpp_node_api::admin::FederationChange { <xmpp_node_api::admin::Federation>::change_to(a0, a1) } }
    { fn f<'this>(a0: &'this xmpp_node_api::admin::Jitsi) -> xmpp_node_api::admin::JitsiDomains { <xmpp_node_api::admin::Jitsi>::domains(a0) } }
    { fn f<'this>(a0: &'this xmpp_node_api::admin::JitsiFeatures) -> Option<&'static str> { <xmpp_node_api::admin::JitsiFeatures>::needing_level_6(a0) } }
    { fn f<'this>(a0: &'this xmpp_node_api::admin::JitsiFeatures) -> Vec<(&'static str,bool,)> { <xmpp_node_api::admin::JitsiFeatures>::switches(a0) } }
    { fn f<'this>(a0: &'this xmpp_node_api::admin::RoomSettings) -> Option<xmpp_node_api::config::Fault> { <xmpp_node_api::admin::RoomSettings>::fault(a0) } }
    { fn f<'this>(a0: &'this xmpp_node_api::admin::Secret) -> &'this str { <xmpp_node_api::admin::Secret>::expose(a0) } }
    { fn f<'this>(a0: &'this xmpp_node_api::admin::Survivors) -> Option<&'this xmpp_node_api::admin::Survivor> { <xmpp_node_api::admin::Survivors>::better(a0) } }
    { fn f<'this>(a0: &'this xmpp_node_api::admin::Upload) -> Option<u64> { <xmpp_node_api::admin::Upload>::total_limit(a0) } }
    { fn f<'this>(a0: &'this xmpp_node_api::admin::Upload) -> u64 { <xmpp_node_api::admin::Upload>::daily_limit(a0) } }
    { fn f<'this>(a0: &'this xmpp_node_api::admin::Upload) -> u64 { <xmpp_node_api::admin::Upload>::file_limit(a0) } }
    { fn f<'this>(a0: &'this xmpp_node_api::admin::call::Request) -> Option<String> { <xmpp_node_api::admin::call::Request>::audit_change(a0) } }
    { fn f<'this>(a0: &'this xmpp_node_api::admin::call::Request) -> Option<String> { <xmpp_node_api::admin::call::Request>::audit_object(a0) } }
    { fn f<'this>(a0: &'this xmpp_node_api::admin::call::Request) -> Option<xmpp_node_api::config::Fault> { <xmpp_node_api::admin::call::Request>::fault(a0) } }
    { fn f<'this>(a0: &'this xmpp_node_api::config::Clients) -> u32 { <xmpp_node_api::config::Clients>::anonymous_of_address(a0) } }
    { fn f<'this>(a0: &'this xmpp_node_api::config::Clients, a1: &xmpp_node_api::config::Timing) -> xmpp_node_api::config::ClientTiming { <xmpp_node_api::config::Clients>::timing(a0, a1) } }
    { fn f<'this>(a0: &'this xmpp_node_api::config::Config) -> Vec<xmpp_node_api::config::Fault> { <xmpp_node_api::config::Config>::faults(a0) } }
    { fn f<'this>(a0: &'this xmpp_node_api::config::File) -> Vec<(std::net::SocketAddr,bool,)> { <xmpp_node_api::config::File>::federation_listeners(a0) } }
    { fn f<'this>(a0: &'this xmpp_node_api::config::File) -> Vec<xmpp_node_api::config::Fault> { <xmpp_node_api::config::File>::faults(a0) } }
    { fn f<'this>(a0: &'this xmpp_node_api::config::Limits) -> Vec<xmpp_node_api::config::Fault> { <xmpp_node_api::config::Limits>::faults(a0) } }
    { fn f<'this>(a0: &'this xmpp_node_api::config::Limits) -> impl std::iter::Iterator<Item = (&'static str,u64,)> { <xmpp_node_api::config::Limits>::entries(a0) } }
    { fn f<'this>(a0: &'this xmpp_node_api::config::Limits) -> usize { <xmpp_node_api::config::Limits>::connections_of_address(a0) } }
    { fn f<'this>(a0: &'this xmpp_node_api::config::Network, a1: &xmpp_node_api::config::Network) -> bool { <xmpp_node_api::config::Network>::covers(a0, a1) } }
    { fn f<'this>(a0: &'this xmpp_node_api::config::Network, a1: std::net::IpAddr) -> bool { <xmpp_node_api::config::Network>::contains(a0, a1) } }
    { fn f<'this>(a0: &'this xmpp_node_api::config::Relay) -> u16 { <xmpp_node_api::config::Relay>::port(a0) } }
    { fn f<'this>(a0: &'this xmpp_node_api::config::Relay) -> xmpp_node_api::config::Transport { <xmpp_node_api::config::Relay>::transport(a0) } }
    { fn f<'this>(a0: &'this xmpp_node_api::config::Token) -> xmpp_node_api::admin::Tokens { <xmpp_node_api::config::Token>::rules(a0) } }
    { fn f<'this>(a0: &'this xmpp_node_api::status::Capacity) -> xmpp_node_api::status::Pressure { <xmpp_node_api::status::Capacity>::pressure(a0) } }
    { fn f<'this>(a0: &'this xmpp_node_api::status::FederationPort) -> Option<&'this str> { <xmpp_node_api::status::FederationPort>::failure(a0) } }
    { fn f<'this>(a0: &'this xmpp_node_api::status::Health) -> Option<String> { <xmpp_node_api::status::Health>::fault(a0) } }
    { fn f<'this>(a0: &'this xmpp_node_api::status::Health) -> Option<xmpp_node_api::status::PendingWrite> { <xmpp_node_api::status::Health>::hanging(a0) } }
    { fn f<'this>(a0: &'this xmpp_node_api::status::LevelStatus) -> Option<u16> { <xmpp_node_api::status::LevelStatus>::next(a0) } }
    { fn f<'this>(a0: &'this xmpp_node_api::status::NodeStatus) -> Option<&'this xmpp_node_api::status::LimitUsage> { <xmpp_node_api::status::NodeStatus>::filling_journal(a0) } }
    { fn f<'this>(a0: &'this xmpp_node_api::status::NodeStatus) -> Option<&'this xmpp_node_api::status::LimitUsage> { <xmpp_node_api::status::NodeStatus>::journal(a0) } }
    { fn f<'this>(a0: &'this xmpp_node_api::status::NodeStatus) -> Option<xmpp_node_api::time::Timestamp> { <xmpp_node_api::status::NodeStatus>::quorum_lost_since(a0) } }
    { fn f<'this>(a0: &'this xmpp_node_api::status::NodeStatus) -> Vec<xmpp_node_api::status::Capacity> { <xmpp_node_api::status::NodeStatus>::low_capacities(a0) } }
    { fn f<'this>(a0: &'this xmpp_node_api::status::NodeStatus) -> impl std::iter::Iterator<Item = &'this xmpp_node_api::admin::DomainStatus> { <xmpp_node_api::status::NodeStatus>::chat_domains(a0) } }
    { fn f<'this>(a0: &'this xmpp_node_api::status::NodeStatus) -> impl std::iter::Iterator<Item = (&'this str,&'this xmpp_node_api::status::StoreStatus,)> { <xmpp_node_api::status::NodeStatus>::stores(a0) } }
    { fn f<'this>(a0: &'this xmpp_node_api::status::NodeStatus) -> impl std::iter::Iterator<Item = (&'this xmpp_node_api::status::PeerStatus,u64,)> { <xmpp_node_api::status::NodeStatus>::too_far(a0) } }
    { fn f<'this>(a0: &'this xmpp_node_api::status::NodeStatus) -> xmpp_node_api::status::Health { <xmpp_node_api::status::NodeStatus>::health(a0) } }
    { fn f<'this>(a0: &'this xmpp_node_api::status::PeerStatus) -> Option<String> { <xmpp_node_api::status::PeerStatus>::fault(a0) } }
    { fn f<'this>(a0: &'this xmpp_node_api::status::StoreStatus) -> Option<String> { <xmpp_node_api::status::StoreStatus>::fault(a0) } }
}
