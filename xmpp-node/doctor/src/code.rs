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
            #[must_use]
            pub const fn text(self) -> &'static str {
                match self {
                    $(Self::$name => $text,)*
                }
            }

            /// Its meaning in one sentence.
            #[must_use]
            pub const fn meaning(self) -> &'static str {
                match self {
                    $(Self::$name => $meaning,)*
                }
            }
        }
    };
}

codes! {
    DnsUnanswered = "dns_unanswered", "A DNS server does not answer, or refuses to.";
    DnsDiffers = "dns_differs", "DNS servers give different answers.";
    SrvMissing = "srv_missing", "A service of the domain has no SRV record.";
    SrvIncomplete = "srv_incomplete", "SRV records lead to some members, and not to all.";
    SrvWrongLabel = "srv_wrong_label", "The SRV record is there under a name that nobody asks for.";
    SrvNoService = "srv_no_service", "An SRV record with the target `.` says that there is no such service.";
    SrvWrongPort = "srv_wrong_port", "An SRV record names a port where the service is not, and it is at another one.";
    SrvTargetAlias = "srv_target_alias", "The target of an SRV record is an alias (CNAME), which RFC 2782 forbids.";
    SrvTargetNoAddress = "srv_target_no_address", "The target of an SRV record has no A or AAAA record.";
    SrvTtl = "srv_ttl", "The time to live of an SRV record is 0, or longer than a week.";
    ForeignServer = "foreign_server", "DNS leads to a server of the domain that belongs to another cluster or system.";
    PortUnreachable = "port_unreachable", "A port that a node or DNS names cannot be reached from here.";
    WrongService = "wrong_service", "Something answers at a port, and it is not what should be there.";
    Configuration = "configuration", "The configuration file cannot be used.";
    CertificateUnreadable = "certificate_unreadable", "A file holds no certificate or key that can be read.";
    BlockSkipped = "block_skipped", "A file of certificates or keys has a block that a node or other programs skip.";
    KeyMismatch = "key_mismatch", "A key does not belong to its certificate.";
    WrongName = "wrong_name", "A certificate is not valid for the name that its peers check.";
    CertificateExpiry = "certificate_expiry", "A certificate has expired, or will within three weeks.";
    CertificateNotYetValid = "certificate_not_yet_valid", "A certificate is not valid yet, or the clock is wrong.";
    ChainOrder = "chain_order", "Certificates of a chain do not follow one another.";
    ChainIncomplete = "chain_incomplete", "The certificate that issued the last one of a chain is missing.";
    Untrusted = "untrusted", "A certificate names a trusted CA as its issuer, but checking it against that CA fails.";
    SelfSigned = "self_signed", "A certificate is signed by its own key.";
    DifferentAuthorities = "different_authorities", "Nodes show certificates of different CAs.";
    TlsFailed = "tls_failed", "A bridge cannot secure its connection.";
    WrongSecret = "wrong_secret", "A bridge uses a secret that belongs to no bridge.";
    SecretOfAnotherBridge = "secret_of_another_bridge", "A bridge has the secret of another bridge.";
    SecretRefused = "secret_refused", "The secret that was tried is refused.";
    WrongCertificate = "wrong_certificate", "A bridge shows no certificate that is valid for its name.";
    UnknownBridge = "unknown_bridge", "A name that no bridge has is refused.";
    TooManyFailures = "too_many_failures", "A bridge has to wait, since too many attempts from its address failed.";
    StreamRefused = "stream_refused", "A server ends a bridge's stream before the secret was asked for.";
    ClientsRefused = "clients_refused", "A node has kept connections out in the last 15 minutes, for another cause than a wrong password of a user.";
    NoFailover = "no_failover", "A bridge knows only one server, so it cannot fail over.";
    Conflict = "conflict", "Two programs want to be the same bridge.";
    BridgeDetached = "bridge_detached", "A bridge lost its connection, and its queue waits for it.";
    BridgeUnconfirmed = "bridge_unconfirmed", "A bridge answers no ping, so nobody knows what it received.";
    QueueNearlyFull = "queue_nearly_full", "What waits for a bridge nears its bound.";
    NodeUnreachable = "node_unreachable", "A node that was named does not answer.";
    NotAsked = "not_asked", "A member could not be asked, so only what the other members report about it is known.";
    NotReady = "not_ready", "A node accepts no stanzas.";
    QuorumLost = "quorum_lost", "Most of the voters are unreachable.";
    MemberUnreachable = "member_unreachable", "A member does not answer the others.";
    MemberNotReady = "member_not_ready", "A member that was not asked tells the others that it accepts no stanzas.";
    LinkDown = "link_down", "A member is reached by some and not by others. This is a fault if it is the leader.";
    RoundTripTooLong = "round_trip_too_long", "The round trip between two members is longer than `timing.quorum_grace` allows.";
    NotAMember = "not_a_member", "A node runs, and the cluster does not know it.";
    DuplicateMember = "duplicate_member", "Two members have one name or one address.";
    LearnerBehind = "learner_behind", "A member has been receiving the log for a long time and has not caught up.";
    LearnerIdle = "learner_idle", "A member has caught up, and was not made a voter.";
    FewMembers = "few_members", "The cluster does not survive the loss of a node, or survives no more than a smaller one.";
    WebAppsDiffer = "web_apps_differ", "Nodes offer different things to web apps, which move from one to another.";
    BudgetNearlyFull = "budget_nearly_full", "A module, such as that of rosters, has used four fifths of its budget, or will use it up within 30 days.";
    StateNearlyFull = "state_nearly_full", "The stanzas in all queues take four fifths of `state_bytes`, or will reach it within 30 days.";
    OfflineNearlyFull = "offline_nearly_full", "Offline storage is four fifths full, or will be full within 30 days.";
    UsersNearlyFull = "users_nearly_full", "The cluster has four fifths of `clients.users`, or will reach it within 30 days.";
    FilesNearlyFull = "files_nearly_full", "Uploaded files take four fifths of their quota, or will use it up within 30 days.";
    BackupVolumeNearlyFull = "backup_volume_nearly_full", "The backups to keep need four fifths of their volume, or will not fit within 30 days.";
    ConferencesNearlyFull =  "conferences_nearly_full", "Chat rooms or guests have used four fifths of a limit, at which newcomers are refused.";
    LevelTooLow = "level_too_low", "The level of the cluster does not allow yet what the configuration asks for.";
    RelayUnreachable = "relay_unreachable", "A STUN or TURN server that clients are told of does not answer.";
    RelayWithoutPassword = "relay_without_password", "Clients are told of a TURN server, and get no password for it.";
    TokenKeysUnavailable = "token_keys_unavailable", "A node cannot fetch the keys for the tokens of a domain.";
    DirectoryFails = "directory_fails", "A node cannot use the directory of a domain, or only a part of it.";
    DirectorySkipped = "directory_skipped", "The leader could not bring some users in line with the directory.";
    MechanismMissing = "mechanism_missing", "A domain offers no mechanism for which some of its imported users have keys.";
    JitsiPortMissing = "jitsi_port_missing", "Jitsi Meet is set up, and a node has no port for its programs or for browsers.";
    JicofoMissing = "jicofo_missing", "Jitsi Meet is set up, and jicofo is not connected.";
    VideobridgeMissing = "videobridge_missing", "Jitsi Meet is set up, and no videobridge is connected.";
    VideobridgeUnseen = "videobridge_unseen", "A videobridge announces itself in a room in which jicofo is not.";
    ErasurePending = "erasure_pending", "Users, rooms, history or files are out of service, and will be erased when their grace period ends.";
    KeyOverridden = "key_overridden", "A key of a node's configuration file has no effect, because the cluster has another value.";
    TwoClusters = "two_clusters", "Nodes of different clusters serve one domain.";
    VersionSkew = "version_skew", "Nodes run different versions.";
    ClockSkew = "clock_skew", "Clocks differ by more than two seconds.";
    ConfigurationDiffers = "configuration_differs", "Nodes hold different bridges or users.";
    StateDiffers = "state_differs", "Nodes that have applied the same log entries have different states.";
    Ledger = "ledger", "Accepted stanzas are unaccounted for.";
    SlowDisk = "slow_disk", "A disk takes longer to sync than a heartbeat.";
    DiskHangs = "disk_hangs", "A write or sync of a member does not end, so the member counts as missing.";
    DiskNearlyFull = "disk_nearly_full", "A node's disk is four fifths full, has less than 256 MiB above its reserve, or will be full within 30 days.";
    StoreDiskNearlyFull = "store_disk_nearly_full", "The same for the disk of `store.dir`.";
    StoreFilling = "store_filling", "The store of a node copies what it lacks from another member.";
    StoreSlow = "store_slow", "A store falls behind the journal, or does not answer.";
    StoreFull = "store_full", "A store has stopped writing, because its disk has too little space.";
    StoreFailed = "store_failed", "A store cannot be opened, read or written.";
    StoreGap = "store_gap", "A store lacks records that no member has.";
    JournalFills = "journal_fills", "Half of the journal waits for the stores. When it is full, what would be stored is refused.";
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
