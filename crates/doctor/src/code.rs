//! The codes of findings with their meanings, for the findings and the generated documents.

use std::fmt;

macro_rules! codes {
    ($($name:ident = $text:literal, $meaning:literal;)*) => {
        /// The kind of a finding.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
        pub enum Code {
            $(#[doc = $meaning] $name,)*
        }

        impl Code {
            /// All codes, in the order of the documents.
            pub const ALL: &[Self] = &[$(Self::$name),*];

            /// The code as text, whose meaning never changes.
            pub const fn text(self) -> &'static str {
                match self {
                    $(Self::$name => $text,)*
                }
            }

            /// The meaning of the code in one sentence.
            pub const fn meaning(self) -> &'static str {
                match self {
                    $(Self::$name => $meaning,)*
                }
            }
        }
    };
}

codes! {
    DnsUnanswered = "dns_unanswered", "A DNS server is unreachable or rejects queries.";
    DnsDiffers = "dns_differs", "DNS servers give different answers.";
    SrvMissing = "srv_missing", "A service of the domain has no SRV record.";
    SrvIncomplete = "srv_incomplete", "Some members have no SRV record.";
    SrvWrongLabel = "srv_wrong_label", "An SRV record is published under the wrong name.";
    SrvNoService = "srv_no_service", "An SRV record has the target `.`, which marks the service as unavailable.";
    SrvWrongPort = "srv_wrong_port", "An SRV record points to the wrong port.";
    SrvTargetAlias = "srv_target_alias", "The target of an SRV record is an alias (CNAME), which RFC 2782 forbids.";
    SrvTargetNoAddress = "srv_target_no_address", "The target of an SRV record has no A or AAAA record.";
    HttpsNameMissing = "https_name_missing", "The host name in the links to invitations, files, hooks and the web client has no A or AAAA record.";
    SrvTtl = "srv_ttl", "The TTL of an SRV record is 0 or longer than a week.";
    ForeignServer = "foreign_server", "DNS points to a server that serves the domain but belongs to another cluster or system.";
    FloatingMissing = "floating_missing", "A cluster on hosts has neither a floating address nor a proxy, so peers keep waiting for a host that has lost power.";
    FloatingIncomplete = "floating_incomplete", "Some members do not listen on a floating address.";
    FloatingUnchecked = "floating_unchecked", "keepalived does not run on a member with a floating address.";
    FloatingUnheld = "floating_unheld", "No member holds a floating address.";
    FloatingConflict = "floating_conflict", "Several members hold the same floating address.";
    FloatingUnpublished = "floating_unpublished", "The SRV records do not prefer the floating address.";
    PortUnreachable = "port_unreachable", "A port advertised by a node or in DNS is unreachable from this machine.";
    WrongService = "wrong_service", "A port is open but does not respond with the expected protocol.";
    Configuration = "configuration", "The configuration file is invalid or unreadable.";
    CertificateUnreadable = "certificate_unreadable", "A file contains no readable certificate or key.";
    KeyMismatch = "key_mismatch", "A private key does not match its certificate.";
    WrongName = "wrong_name", "A certificate is not valid for the name that its peers check.";
    CertificateExpiry = "certificate_expiry", "A certificate has expired, or has less than a quarter of its lifetime and less than three weeks left.";
    CertificateNotYetValid = "certificate_not_yet_valid", "A certificate is not valid yet, or the clock is wrong.";
    AcmeFails = "acme_fails", "The cluster cannot get or renew the certificate of a name by ACME.";
    AcmePortClosed = "acme_port_closed", "A node cannot open the port on which it answers ACME challenges.";
    ChainOrder = "chain_order", "A certificate chain is out of order.";
    ChainIncomplete = "chain_incomplete", "A certificate chain is incomplete: the issuer of its last certificate is missing.";
    Untrusted = "untrusted", "A certificate lists a trusted CA as its issuer but fails verification against that CA.";
    SelfSigned = "self_signed", "A certificate is self-signed.";
    DifferentAuthorities = "different_authorities", "Nodes present certificates from different CAs.";
    TlsFailed = "tls_failed", "A bridge cannot establish a TLS connection.";
    WrongSecret = "wrong_secret", "A bridge uses an unknown secret.";
    SecretOfAnotherBridge = "secret_of_another_bridge", "A bridge uses the secret of another bridge.";
    SecretRefused = "secret_refused", "The server rejected the secret used for the test connection.";
    WrongCertificate = "wrong_certificate", "A bridge does not present a certificate that is valid for its name.";
    UnknownBridge = "unknown_bridge", "A bridge tried to connect with an unknown name.";
    TooManyFailures = "too_many_failures", "A bridge is rate limited after too many failed attempts from its address.";
    StreamRefused = "stream_refused", "A server closes a bridge's stream before authentication.";
    ClientsRefused = "clients_refused", "A node rejected connections in the last 15 minutes for a reason other than a wrong user password.";
    NoFailover = "no_failover", "A bridge is configured with only one server, so it cannot fail over.";
    Conflict = "conflict", "Two programs connect with the same bridge name.";
    BridgeDetached = "bridge_detached", "A bridge is disconnected, and stanzas are being queued for it.";
    BridgeUnconfirmed = "bridge_unconfirmed", "A bridge does not answer pings, so delivery to it cannot be confirmed.";
    QueueNearlyFull = "queue_nearly_full", "The queue of a bridge is nearly full.";
    NodeUnreachable = "node_unreachable", "A node that you specified is unreachable.";
    NotAsked = "not_asked", "A member could not be queried directly, so its status is reported by peers.";
    NotReady = "not_ready", "A node does not accept stanzas.";
    QuorumLost = "quorum_lost", "The cluster has lost quorum: too many voters are unreachable.";
    MemberUnreachable = "member_unreachable", "A member is unreachable from the other members.";
    MemberNotReady = "member_not_ready", "Peers report that a member does not accept stanzas. The member was not queried directly.";
    LinkDown = "link_down", "A member is reachable from only some of the other members. This is a fault if the member is the leader.";
    RoundTripTooLong = "round_trip_too_long", "The round-trip time between two members is longer than `timing.quorum_grace` allows.";
    NotAMember = "not_a_member", "A node is running but is not a member of the cluster.";
    DuplicateMember = "duplicate_member", "Two members have the same name or address.";
    LearnerBehind = "learner_behind", "A member has been receiving the log for a long time and has not caught up.";
    LearnerIdle = "learner_idle", "A member has caught up but has not been promoted to voter.";
    FewMembers = "few_members", "The cluster cannot tolerate a node failure, or has an even number of voters.";
    WebAppsDiffer = "web_apps_differ", "Nodes have different settings for web apps, so a web app may stop working after a failover.";
    WebClientIdMissing = "web_client_id_missing", "A domain uses OpenID Connect, but has no client ID for the web client.";
    WebClientSecretRefused = "web_client_secret_refused", "A domain's OpenID Connect issuer does not accept the web client's secret.";
    WebClientMissing = "web_client_missing", "The web client is enabled, but a node lacks its files, or has those of another release.";
    BudgetNearlyFull = "budget_nearly_full", "A module, such as the roster module, has used 80% of its memory budget or will exhaust it within 30 days.";
    StateNearlyFull = "state_nearly_full", "Queued stanzas use 80% of `state_bytes` or will reach that limit within 30 days.";
    OfflineNearlyFull = "offline_nearly_full", "Offline storage is 80% full or will be full within 30 days.";
    RoutesNearlyFull = "routes_nearly_full", "Queues for other servers use 80% of the memory that is not reserved for short queues.";
    UsersNearlyFull = "users_nearly_full", "The number of users is at 80% of `clients.users` or will reach that limit within 30 days.";
    MemoryTooLow = "memory_too_low", "A member has less memory than the expected or actual number of users needs.";
    FilesNearlyFull = "files_nearly_full", "Uploaded files use 80% of their quota or will exhaust it within 30 days.";
    BackupFailed = "backup_failed", "The last scheduled backup failed.";
    BackupOverdue = "backup_overdue", "The last successful backup is older than the maximum age.";
    BackupVolumeNearlyFull = "backup_volume_nearly_full", "Retained backups need 80% of their volume or will fill it within 30 days.";
    ConferencesNearlyFull =  "conferences_nearly_full", "Chat rooms or anonymous users have reached 80% of a limit. Requests that exceed the limit are rejected.";
    LevelTooLow = "level_too_low", "The configuration enables a feature that requires a higher cluster level.";
    RelayUnreachable = "relay_unreachable", "A STUN or TURN server that is advertised to clients is unreachable.";
    RelayWithoutPassword = "relay_without_password", "A TURN server is advertised to clients without a password.";
    TokenKeysUnavailable = "token_keys_unavailable", "A node cannot fetch the token verification keys of a domain.";
    DirectoryFails = "directory_fails", "The user directory of a domain is partly or completely unavailable to a node.";
    GroupLeftDirectory = "group_left_directory", "A group has rooms, but the directory has deleted, emptied or stopped sharing it.";
    GroupUnshared = "group_unshared", "A group has rooms, and members from a directory that no longer sets its members.";
    GroupOpen = "group_open", "An empty group has rooms, which the directory's next new group with its name gets.";
    GroupsClaimMissing = "groups_claim_missing", "The logins through an app have never had the groups claim.";
    DirectorySkipped = "directory_skipped", "Some directory users cannot get a JID, or the leader could not synchronize them.";
    DirectoryWithoutIds = "directory_without_ids", "An LDAP server returns no stable ID for some users, so renames and reused names can go undetected.";
    DirectoryIdsShared = "directory_ids_shared", "Several LDAP entries have the same ID, so one person could get another's account.";
    AccountsOpen = "accounts_open", "Some accounts are not linked to the directory yet, and go to whoever has their names there.";
    OidcClaimSettings = "oidc_claim_settings", "The claims in a domain's OpenID Connect settings admit too many or too few users.";
    UserRenamed = "user_renamed", "A user has a new name in the directory, and cannot log in until the account is renamed.";
    UserNameReused = "user_name_reused", "The name of an account belongs to a different person in the directory, who cannot log in.";
    UserUnconfirmed = "user_unconfirmed", "An administrator must confirm that an account belongs to the person who has its name in the directory.";
    MechanismMissing = "mechanism_missing", "Some imported users have no credentials for the SASL mechanisms that their domain offers.";
    JitsiPortMissing = "jitsi_port_missing", "Jitsi Meet is configured, but a node has no listener for Jitsi components or for browsers.";
    JicofoMissing = "jicofo_missing", "Jitsi Meet is configured, but jicofo is not connected.";
    VideobridgeMissing = "videobridge_missing", "Jitsi Meet is configured, but no videobridge is connected.";
    VideobridgeUnseen = "videobridge_unseen", "A videobridge announces itself in a room that jicofo has not joined.";
    JitsiChatArchived = "jitsi_chat_archived", "The private chat of Jitsi's conferences enters the archives of users.";
    JitsiClaimsShown = "jitsi_claims_shown", "All participants of a conference see the claims of each token.";
    FederationPortClosed = "federation_port_closed", "A node cannot open a port for remote servers.";
    FederationNameMissing = "federation_name_missing", "No certificate is valid for a domain, room service or bridge that federates.";
    FederationPrivateCa = "federation_private_ca", "The certificate of a name that federates is not from a CA that the system trusts.";
    FederationLinkFailing = "federation_link_failing", "The link to a remote server fails, and stanzas are queued for it.";
    FederationQuotaSpent = "federation_quota_spent", "Remote strangers or contacts have used up a daily storage quota.";
    ServersRefused = "servers_refused", "A node rejected remote servers in the last 15 minutes because of a certificate, the policy, a stream error or a limit.";
    FederationTrial = "federation_trial", "The result of `--federation`: the step that failed, or a notice that all steps succeeded.";
    PushFails = "push_fails", "The last notifications to an app server have all failed.";
    PushRefused = "push_refused", "Phones get no push notifications, because the settings do not allow their app server.";
    CertificateNotShared = "certificate_not_shared", "Each member presents its own certificate from the cluster's CA to clients.";
    AbuseAddressMissing = "abuse_address_missing", "A domain federates with all servers, but no abuse address is published.";
    NameConfusable = "name_confusable", "Most apps cannot tell the names of two users or two rooms apart.";
    NameUnusable = "name_unusable", "Most apps change the name of a user or room, and therefore cannot use it.";
    GroupFull = "group_full", "The group of all users can share no further contacts.";
    RoomOpen = "room_open", "Rooms with members or groups admit everybody.";
    RoomFull = "room_full", "A room of the group of all users has its maximum number of occupants.";
    MemberListCut = "member_list_cut", "A room has more members from groups than apps can list.";
    RemovedUserListed = "removed_user_listed", "A room service lists a removed user, whose rights the next user of that name would get.";
    SpamReported = "spam_reported", "Users have reported spam or abuse, and the reports have not been dismissed.";
    ApprovalFailing = "approval_failing", "The approval hook of an application has given no verdict within the last five minutes.";
    ApprovalSlow = "approval_slow", "The approval hook of an application usually takes more than 500 ms.";
    WebhookBehind = "webhook_behind", "The receiver of an application's webhook rejects its events, or does not keep up with them.";
    HookRefused = "hook_refused", "A post to the incoming hook of an application has not arrived. After the next accepted post, this is a notice until the refusal is a day old.";
    HookWithoutRoom = "hook_without_room", "The room of an incoming hook has ended or does not exist yet.";
    WebhookGap = "webhook_gap", "Within the last day, events of an application's webhook were lost, skipped or declined.";
    ErasurePending = "erasure_pending", "Users, rooms, history or files are disabled and will be erased when their grace period ends.";
    TakeoverAwaited = "takeover_awaited", "A restored cluster reaches nothing outside until it takes over.";
    KeyOverridden = "key_overridden", "A key in a node's configuration file is overridden by a cluster-wide setting.";
    LeftoverDetachTimeout = "leftover_detach_timeout", "A node has the resumption timeout that release 0.3.0 set for Jitsi, which also applies to chat clients.";
    LeftoverWebAccount = "leftover_web_account", "A web account is only in a node's password file, as before release 0.4.0.";
    TwoClusters = "two_clusters", "Nodes of different clusters serve one domain.";
    VersionSkew = "version_skew", "Nodes run different versions.";
    ClockSkew = "clock_skew", "Clocks differ by more than two seconds.";
    ExpiryHeld = "expiry_held", "No stored data is erased by age, because the time has jumped or no majority of the clocks agrees.";
    ConfigurationDiffers = "configuration_differs", "Nodes have different lists of bridges or users.";
    StateDiffers = "state_differs", "Nodes that have applied the same log entries have different states.";
    Ledger = "ledger", "Accepted stanzas are unaccounted for.";
    MemberSlow = "member_slow", "A member is much slower than a majority, because of its disk, its link, its CPU or its store.";
    SlowDisk = "slow_disk", "Disk syncs take longer than the heartbeat interval.";
    DiskHangs = "disk_hangs", "A disk write or sync is stalled on a member, so the member is treated as unavailable.";
    DiskNearlyFull = "disk_nearly_full", "A node's disk is 80% full, has less than 256 MiB free above its reserve, or will be full within 30 days.";
    StoreDiskNearlyFull = "store_disk_nearly_full", "The disk of `store.dir` is 80% full, has less than 256 MiB free above its reserve, or will be full \
     within 30 days.";
    StoreFilling = "store_filling", "A node's store is copying missing records from another member.";
    StoreSlow = "store_slow", "A store lags behind the journal or is unresponsive.";
    StoreFull = "store_full", "A store has stopped writing, because its disk has too little space.";
    StoreFailed = "store_failed", "A store cannot be opened, read or written.";
    StoreGap = "store_gap", "A store is missing records that no member can supply.";
    StoreKept = "store_kept", "A removed node has kept its store, because no member had its records.";
    StoreDamaged = "store_damaged", "The last check of a store found damage that it could not repair.";
    StoreRepaired = "store_repaired", "The last check of a store repaired damage, so the member's disk or memory may be failing.";
    StoreCheckOverdue = "store_check_overdue", "No full check of a store has ended for three days.";
    JournalFills = "journal_fills", "The journal of pending store writes is half full. When it is full, new writes are rejected.";
}

impl fmt::Display for Code {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.text())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn codes_are_words_and_no_two_are_one() {
        let mut words: Vec<&str> = Code::ALL.iter().map(|code| code.text()).collect();
        let plain = |word: &&str| word.bytes().all(|b| b.is_ascii_lowercase() || b == b'_');
        assert!(words.iter().all(plain));
        words.sort_unstable();
        words.dedup();
        assert_eq!(words.len(), Code::ALL.len());
    }
}
