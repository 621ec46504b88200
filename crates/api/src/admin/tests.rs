//! Requests and answers as they stand on the wire, and what is wrong with them.

use std::collections::BTreeSet;

use super::*;
use crate::address::HostPort;

#[test]
fn the_tag_of_every_request_is_its_name() {
    let name = || "xmpp1".to_owned();
    let address: HostPort = "xmpp1:7222".parse().expect("an address");
    let id = NodeId(7);
    let all = [
        Request::Status {},
        Request::Initialize { cluster_id: name() },
        Request::Join {
            address: address.clone(),
            bridges: Vec::new(),
        },
        Request::Reach {
            addresses: vec![address.clone()],
        },
        Request::Survivors {},
        Request::Recover {},
        Request::AddLearner {
            id,
            name: name(),
            peer: address,
        },
        Request::ChangeVoters {
            ids: BTreeSet::from([id]),
        },
        Request::RemoveMember {
            member: Member::Id(id),
        },
        Request::TransferLeader { to: None },
        Request::RaiseLevel { to: 1 },
        Request::TakeOver {},
        Request::DropHeld {
            work: crate::status::HeldWork::Requests,
        },
        Request::MayRestart { name: name() },
        Request::PrepareStop {},
        Request::Drain { on: true },
        Request::PutBridge {
            name: name(),
            secret: None,
        },
        Request::RotateBridge {
            name: name(),
            secret: Some(Secret::new("x".into())),
        },
        Request::RetireSecret {
            name: name(),
            generation: 1,
        },
        Request::LimitBridge {
            name: name(),
            limits: BridgeLimits::default(),
        },
        Request::ShareBridge {
            name: name(),
            shared: true,
        },
        Request::SetGateway {
            name: name(),
            gateway: true,
        },
        Request::RemoveBridge { name: name() },
        Request::ListBridges { reveal: true },
        Request::CheckUsers {
            names: vec![name()],
        },
        Request::PutUser {
            name: name(),
            password: Secret::new("x".into()),
            replace: true,
        },
        Request::RemoveUser { name: name() },
        Request::ListUsers {},
        Request::FindUsers(Search {
            only: Some(Only::Online),
            ..Search::default()
        }),
        Request::ShowUser { name: name() },
        Request::SetUser {
            name: name(),
            display_name: None,
            groups: Some(Vec::new()),
        },
        Request::SetProfile {
            name: name(),
            nickname: None,
            avatar: None,
        },
        Request::DisableUser { name: name() },
        Request::EnableUser { name: name() },
        Request::LinkUser { name: name() },
        Request::ProvisionUser {
            name: name(),
            user_id: None,
        },
        Request::ShowRoster { name: name() },
        Request::PutRosterItem(Box::default()),
        Request::RemoveRosterItem {
            name: name(),
            contact: name(),
        },
        Request::EndSession {
            name: name(),
            resource: name(),
        },
        Request::ServeRooms {
            domain: None,
            creators: vec![name()],
            owners: Vec::new(),
        },
        Request::StopRooms {},
        Request::ListRooms {},
        Request::FindRooms(Search::default()),
        Request::ShowRoom { name: name() },
        Request::CreateRoom {
            name: name(),
            settings: RoomSettings::default(),
            affiliations: Affiliations::new(),
            bookmark: None,
        },
        Request::SetRoom {
            name: name(),
            settings: RoomSettings {
                private_messages: Some(RoleName::None),
                ..RoomSettings::default()
            },
            affiliations: Affiliations::from([(name(), AffiliationName::Owner)]),
            bookmark: Some(true),
        },
        Request::SetRoomRetention {
            name: name(),
            days: Some(30),
        },
        Request::ClearRoom { name: name() },
        Request::DestroyRoom { name: name() },
        Request::ListAccess {
            user: Some(name()),
            room: None,
            after: None,
        },
        Request::Preview {
            request: Previewed(Box::new(Request::SetGroup(Box::default()))),
        },
        Request::ListHoldings {
            names: vec![name()],
        },
        Request::ListGroups {},
        Request::ShowGroup {
            name: name(),
            domain: None,
        },
        Request::SetGroup(Box::default()),
        Request::RemoveGroup {
            name: name(),
            domain: None,
        },
        Request::RenameGroup {
            name: name(),
            domain: None,
            new_name: name(),
        },
        Request::ShowLimits {},
        Request::SetLimits(LimitChange {
            budgets: [(name(), None)].into(),
            ..LimitChange::default()
        }),
        Request::SetSize {
            expected_users: Some(1),
        },
        Request::ShowContacts {},
        Request::SetContacts {
            addresses: [(name(), vec![name()])].into(),
        },
        Request::PutDomain {
            domain: Box::new(Domain {
                name: "other.test".into(),
                passwords: true,
                ..Domain::default()
            }),
            keep: vec![DomainPart::Tokens],
        },
        Request::CheckDomainRemoval { name: name() },
        Request::RemoveDomain {
            name: "other.test".into(),
            users: true,
        },
        Request::SetReach {
            name: "other.test".into(),
            reach: ReachMode::Contacts,
            reach_also: vec!["help@example.test".into()],
        },
        Request::SetSelfService {
            name: "other.test".into(),
            search: Some(true),
            self_removal: Some(false),
            multi_use_invitations: None,
        },
        Request::ListDomains {},
        Request::PutRoomService(Box::new(RoomService {
            domain: "rooms.test".into(),
            ..RoomService::default()
        })),
        Request::RemoveRoomService {
            domain: "rooms.test".into(),
        },
        Request::SetJitsi(Box::default()),
        Request::RemoveJitsi {},
        Request::ShowJitsi {},
        Request::SetChat(Box::default()),
        Request::ShowChat {},
        Request::SetWebClient {
            enabled: Some(true),
            organization: Some("Verona".into()),
        },
        Request::SetPubsub(PubsubChange::default()),
        Request::ShowPubsub {},
        Request::ListPubsubNodes {
            domain: None,
            after: None,
        },
        Request::ShowPubsubNode {
            node: name(),
            domain: None,
        },
        Request::SetPubsubNode(Box::default()),
        Request::RemovePubsubNode {
            node: name(),
            domain: None,
        },
        Request::PublishItem(Box::new(NewItem::new(name(), Secret::new(name())))),
        Request::RetractItem {
            node: name(),
            domain: None,
            id: name(),
            from: None,
        },
        Request::SetPushTimeout { seconds: Some(60) },
        Request::ShowUpload {},
        Request::ShowStorage {},
        Request::ReportBackupVolume {
            needed_bytes: 1,
            available_bytes: 2,
        },
        Request::ReportBackup {
            stored: true,
            scheduled: true,
            max_age_seconds: None,
        },
        Request::MoveStore {
            postgresql: None,
            ca: None,
        },
        Request::AcceptStoreGap {},
        Request::CheckStore {},
        Request::ScheduleErasure {
            targets: vec![ErasureTarget::User { name: name() }],
            grace_seconds: 1,
        },
        Request::CancelErasure {
            targets: vec![ErasureTarget::Archive { days: 3 }],
        },
        Request::EraseNow {
            targets: Vec::new(),
        },
        Request::ListErasures {},
        Request::MeasureErasure(ErasureScope::room("hall")),
        Request::LockOutUser {
            name: name(),
            password: None,
        },
        Request::RenameUser {
            name: name(),
            new_name: name(),
        },
        Request::RevokeDevice {
            name: name(),
            device: "0123456789ab".to_owned(),
        },
        Request::TestPush { name: name() },
        Request::InviteUser {
            uses: Some(2),
            name: None,
            domain: None,
            valid_seconds: Some(1),
            display_name: None,
            groups: vec![name()],
            rooms: Vec::new(),
        },
        Request::ResetPassword {
            name: name(),
            valid_seconds: None,
        },
        Request::ListUserInvitations { name: None },
        Request::RevokeUserInvitation {
            id: Secret::new(name()),
        },
        Request::SetUserInvitations {
            inviters: Some(vec![name()]),
            url: None,
        },
        Request::TopConsumers { limit: None },
        Request::SendMessage(Box::new(NewMessage::new("ann", "Hello"))),
        Request::FindMessages(Box::default()),
        Request::DeleteMessage {
            for_everyone: false,
            owner: name(),
            id: name(),
        },
        Request::ListConversations(Box::default()),
        Request::MarkRead {
            name: name(),
            with: name(),
            id: None,
        },
        Request::ShowFile {
            url: Secret::new(name()),
        },
        Request::DeleteFile {
            url: Secret::new(name()),
        },
        Request::DeleteOfflineMessages {
            name: name(),
            from: None,
        },
        Request::ExportRoomMessages {
            former: Some(1),
            name: name(),
            after: None,
        },
        Request::ExportDirectMessages {
            name: name(),
            former: None,
            after: None,
        },
        Request::EraseRoomMessages {
            former: Some(1),
            name: name(),
            after: None,
        },
        Request::ListFiles {
            name: name(),
            after: None,
        },
        Request::ListLeftFiles { after: None },
        Request::ReadFile {
            url: Secret::new(name()),
            part: 0,
        },
        Request::ListCreatedRooms { creator: name() },
        Request::DestroyCreatedRooms { creator: name() },
        Request::ShowFederation {},
        Request::ChangeFederation(Box::default()),
        Request::BlockDomains {
            domains: vec![name()],
        },
        Request::UnblockDomains {
            domains: vec![name()],
        },
        Request::ListBlockedDomains {},
        Request::ListFederationLinks { remote: None },
        Request::TryFederation {
            remote: name(),
            local: None,
        },
        Request::ListSpamReports {},
        Request::DismissSpamReports { ids: vec![1] },
        Request::Import(Box::default()),
        Request::MergeImport(Box::default()),
        Request::ListImported {
            rooms: false,
            after: None,
        },
        Request::Export {
            owner: name(),
            after: None,
        },
        Request::TryDirectory(Box::default()),
        Request::Invite(Box::default()),
        Request::RevealSettings { domain: None },
        Request::SetAcme(Box::default()),
        Request::ShareCertificate {},
        Request::ShowFloating {},
        Request::ShowAcme {},
        Request::ReadEvents {
            application: None,
            after: None,
            wait_seconds: None,
            limit: None,
        },
        Request::SeekApplication {
            name: name(),
            after: "now".into(),
        },
        Request::PutApplication {
            application: Box::default(),
            tokens: None,
            keep_previous: false,
            kept_tokens: Vec::new(),
        },
        Request::RotateApplication { name: name() },
        Request::RetireApplicationToken {
            name: name(),
            end_links: true,
        },
        Request::RemoveApplication { name: name() },
        Request::ListApplications {},
        Request::RevealRestoredSecrets {},
        Request::DiscardRestoredCa {},
        Request::PutWebAccount {
            name: name(),
            password: None,
            role: None,
        },
        Request::RemoveWebAccount { name: name() },
        Request::ListWebAccounts {},
        Request::PutOperatorRecord {
            name: name(),
            value: None,
            part: 0,
            more: false,
        },
        Request::ListOperatorRecords {},
        Request::Reload {},
    ];
    assert_eq!(all.each_ref().map(Request::name), Request::NAMES);
    for request in all {
        let json = serde_json::to_value(&request).expect("a request is plain data");
        assert_eq!(
            json.as_object()
                .and_then(|o| o.keys().next())
                .expect("a tag"),
            request.name()
        );
        assert_eq!(
            serde_json::from_value::<Request>(json).expect("what we wrote"),
            request
        );
    }
}

#[test]
fn a_field_that_a_request_does_not_have_is_refused() {
    let error = serde_json::from_str::<Request>(r#"{"drain":{"on":true,"of":1}}"#);
    assert!(
        error
            .expect_err("of is no field")
            .to_string()
            .contains("unknown field `of`")
    );
}

#[test]
fn answers_are_the_inner_value_and_are_read_back_by_the_request() {
    let request = Request::MayRestart {
        name: "xmpp1".into(),
    };
    let answer = Response::Decision(Decision {
        allowed: false,
        reason: "it leads".into(),
    });
    let json = serde_json::to_value(&answer).expect("an answer is plain data");
    assert_eq!(
        json,
        serde_json::json!({"allowed": false, "reason": "it leads"})
    );
    assert_eq!(request.read_response(json).expect("what we wrote"), answer);
    let done = serde_json::to_value(Response::Done {}).expect("an answer is plain data");
    assert_eq!(done, serde_json::json!({}));
    assert_eq!(
        Request::Reload {}.read_response(done).expect("done"),
        Response::Done {}
    );
}

#[test]
fn debug_output_shows_no_secret() {
    let request = Request::PutBridge {
        name: "cb1".into(),
        secret: Some(Secret::new("s3cr3t".into())),
    };
    assert!(!format!("{request:?}").contains("s3cr3t"));
}
