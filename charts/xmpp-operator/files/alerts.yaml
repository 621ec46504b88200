# Prometheus alerting rules. The chart's PrometheusRule includes them; you can also load this file with rule_files.
#
# The labels `namespace` and `xmpp_cluster`, which the chart's PodMonitor sets, identify a cluster. Each runbook is a
# section of docs/how-to/monitoring.md. tests/monitoring has a test for each alert.
groups:
  - name: xmpp-cluster
    rules:
      - alert: XmppNoMajority
        expr: max by (namespace, xmpp_cluster) (xmpp_raft_votes_seen - xmpp_raft_votes_needed) < 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: The XMPP cluster {{ $labels.xmpp_cluster }} has lost quorum and does not accept stanzas.
          runbook_url: how-to/monitoring.md#xmppnomajority
      - alert: XmppClusterSilent
        expr: group by (namespace, xmpp_cluster) (xmpp_ready offset 15m) unless group by (namespace, xmpp_cluster) (xmpp_ready)
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: No member of the XMPP cluster {{ $labels.xmpp_cluster }} can be scraped by Prometheus.
          runbook_url: how-to/monitoring.md#xmppclustersilent
      - alert: XmppMemberNotReady
        expr: xmpp_ready == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The XMPP node {{ $labels.instance }} has been unable to accept stanzas for five minutes.
          runbook_url: how-to/monitoring.md#xmppmembernotready
      - alert: XmppMemberMissing
        expr: max by (namespace, xmpp_cluster, peer) (xmpp_peer_healthy or xmpp_peer_reachable) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The member {{ $labels.peer }} of the XMPP cluster {{ $labels.xmpp_cluster }} is unhealthy or unreachable from all other members.
          runbook_url: how-to/monitoring.md#xmppmembermissing
      - alert: XmppMemberFlaps
        expr: avg_over_time(xmpp_ready[10m]) < 0.9 and changes(xmpp_ready[10m]) > 4
        labels: {severity: warning}
        annotations:
          summary: The XMPP node {{ $labels.instance }} was ready for only {{ $value | humanizePercentage }} of the last ten minutes.
          runbook_url: how-to/monitoring.md#xmppmemberflaps
      - alert: XmppMemberSlow
        expr: max by (namespace, xmpp_cluster, member, cause) (avg_over_time(xmpp_member_slow[5m])) > 0.3
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The member {{ $labels.member }} of the XMPP cluster {{ $labels.xmpp_cluster }} is much slower than the others, because of its {{ $labels.cause }}.
          runbook_url: how-to/monitoring.md#xmppmemberslow
      - alert: XmppLeaderChangesOften
        expr: max by (namespace, xmpp_cluster) (increase(xmpp_raft_leader_changes_total[15m])) > 5
        labels: {severity: warning}
        annotations:
          summary: The XMPP cluster {{ $labels.xmpp_cluster }} changed its leader {{ $value | humanize }} times in 15 minutes.
          runbook_url: how-to/monitoring.md#xmppleaderchangesoften
      - alert: XmppDiskSlow
        expr: histogram_quantile(0.99, rate(xmpp_fsync_seconds_bucket[5m])) > 0.05 unless histogram_quantile(0.99, rate(xmpp_fsync_seconds_bucket[5m])) <= xmpp_heartbeat_seconds
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The disk of the XMPP node {{ $labels.instance }} takes {{ $value | humanizeDuration }} to sync.
          runbook_url: how-to/monitoring.md#xmppdiskslow
      - alert: XmppDiskHangs
        expr: xmpp_disk_hangs == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The disk of the XMPP node {{ $labels.instance }} is stalled, so the member is treated as unavailable.
          runbook_url: how-to/monitoring.md#xmppdiskhangs
      - alert: XmppRoundTripTooLong
        expr: xmpp_peer_round_trip_seconds > ignoring (peer) group_left () xmpp_round_trip_limit_seconds
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The round trip from the XMPP node {{ $labels.instance }} to {{ $labels.peer }} is {{ $value | humanizeDuration }}, more than timing.quorum_grace allows.
          runbook_url: how-to/monitoring.md#xmpproundtriptoolong
      - alert: XmppQueueFills
        expr: xmpp_longest_queue > ignoring (name) 0.8 * xmpp_limit{name="session_queue_stanzas"}
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: A bridge of the XMPP cluster {{ $labels.xmpp_cluster }} is not reading fast enough, and {{ $value }} stanzas are queued for it.
          runbook_url: how-to/monitoring.md#xmppqueuefills
      - alert: XmppBudgetFills
        expr: max by (namespace, xmpp_cluster, name) (xmpp_module_bytes{name!="store"} / xmpp_module_budget_bytes) > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The module {{ $labels.name }} of the XMPP cluster {{ $labels.xmpp_cluster }} has used more than 80% of its memory budget.
          runbook_url: how-to/monitoring.md#xmppbudgetfills
      # XmppJournalFills and XmppBudgetFills cover what these two leave out.
      - alert: XmppCapacityLow
        expr: max by (namespace, xmpp_cluster, resource, name) (xmpp_capacity_pressure{resource!="journal"}) >= 1 unless on (namespace, xmpp_cluster, name) xmpp_module_bytes / xmpp_module_budget_bytes > 0.8
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The resource {{ $labels.resource }}{{ with $labels.name }} ({{ . }}){{ end }} of the XMPP cluster {{ $labels.xmpp_cluster }} is running low, or will be full within 30 days.
          runbook_url: how-to/monitoring.md#xmppcapacitylow
      - alert: XmppCapacityCritical
        expr: max by (namespace, xmpp_cluster, resource, name) (xmpp_capacity_pressure{resource!="journal"}) == 2
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: The resource {{ $labels.resource }}{{ with $labels.name }} ({{ . }}){{ end }} of the XMPP cluster {{ $labels.xmpp_cluster }} is nearly full, or will be full within 7 days.
          runbook_url: how-to/monitoring.md#xmppcapacitycritical
      - alert: XmppBackupOverdue
        expr: max by (namespace, xmpp_cluster) (xmpp_backup_deadline_timestamp_seconds or label_replace(xmpp_operator_backup_deadline_timestamp_seconds, "namespace", "$1", "xmpp_namespace", "(.+)")) < time()
        for: 15m
        labels: {severity: critical}
        annotations:
          summary: The last successful backup of the XMPP cluster {{ $labels.xmpp_cluster }} is too old.
          runbook_url: how-to/monitoring.md#xmppbackupoverdue
      - alert: XmppBackupFails
        expr: max by (namespace, xmpp_cluster) (xmpp_backup_failing or label_replace(xmpp_operator_backup_failing, "namespace", "$1", "xmpp_namespace", "(.+)")) == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Scheduled backups of the XMPP cluster {{ $labels.xmpp_cluster }} do not succeed.
          runbook_url: how-to/monitoring.md#xmppbackupfails
      - alert: XmppBackupUnverified
        expr: max by (namespace, xmpp_cluster) (label_replace(xmpp_operator_backup_verification_failing, "namespace", "$1", "xmpp_namespace", "(.+)")) == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The verification of the backups of the XMPP cluster {{ $labels.xmpp_cluster }} has failed or is overdue.
          runbook_url: how-to/monitoring.md#xmppbackupunverified
      - alert: XmppStoreUnhealthy
        expr: xmpp_store_healthy == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The store of the XMPP node {{ $labels.instance }} has been slow, full, damaged or incomplete for five minutes.
          runbook_url: how-to/monitoring.md#xmppstoreunhealthy
      - alert: XmppJournalFills
        expr: max by (namespace, xmpp_cluster) (xmpp_store_journal_bytes / xmpp_store_journal_limit_bytes) > 0.5
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The stores of the XMPP cluster {{ $labels.xmpp_cluster }} are falling behind, and messages will soon be rejected.
          runbook_url: how-to/monitoring.md#xmppjournalfills
      - alert: XmppStoreDamaged
        expr: xmpp_store_check_damaged > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: The store of the XMPP node {{ $labels.instance }} has damage that could not be repaired.
          runbook_url: how-to/monitoring.md#xmppstoredamaged
      - alert: XmppStoreRepaired
        expr: xmpp_store_check_repairs > 0
        labels: {severity: warning}
        annotations:
          summary: Damage in the store of the XMPP node {{ $labels.instance }} was repaired, so its disk or memory may be failing.
          runbook_url: how-to/monitoring.md#xmppstorerepaired
      - alert: XmppStoreCheckOverdue
        expr: xmpp_store_check_overdue == 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: The check of the store of the XMPP node {{ $labels.instance }} is overdue, so damage can go unnoticed.
          runbook_url: how-to/monitoring.md#xmppstorecheckoverdue
      - alert: XmppFilesDamaged
        expr: increase(xmpp_damaged_files_total[1d]) > 0
        labels: {severity: warning}
        annotations:
          summary: The XMPP node {{ $labels.instance }} has found its snapshot or its Raft log damaged, so its disk may be failing.
          runbook_url: how-to/monitoring.md#xmppfilesdamaged
      - alert: XmppClockWrong
        expr: max by (namespace, xmpp_cluster, member) (xmpp_clock_wrong) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The clock of {{ $labels.member }} in the XMPP cluster {{ $labels.xmpp_cluster }} is wrong.
          runbook_url: how-to/monitoring.md#xmppclockwrong
      - alert: XmppExpiryHeld
        expr: max by (namespace, xmpp_cluster) (xmpp_expiry_held and xmpp_ready == 1) == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The XMPP cluster {{ $labels.xmpp_cluster }} does not trust its time, and has suspended erasure by age.
          runbook_url: how-to/monitoring.md#xmppexpiryheld
      - alert: XmppCertificateExpires
        expr: xmpp_certificate_expiry_seconds - time() < 14 * 86400 unless xmpp_certificate_expiry_seconds - time() > xmpp_certificate_lifetime_seconds / 6
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The {{ $labels.certificate }} certificate of the XMPP node {{ $labels.instance }} expires in {{ $value | humanizeDuration }}.
          runbook_url: how-to/monitoring.md#xmppcertificateexpires
      - alert: XmppDomainCertificateExpires
        expr: max by (namespace, xmpp_cluster, domain) (xmpp_domain_certificate_expiry_seconds) - time() < 14 * 86400 unless on (namespace, xmpp_cluster, domain) xmpp_domain_certificate_expiry_seconds - time() > xmpp_domain_certificate_lifetime_seconds / 6
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The certificate of the domain {{ $labels.domain }} in the XMPP cluster {{ $labels.xmpp_cluster }} expires within two weeks.
          runbook_url: how-to/monitoring.md#xmppdomaincertificateexpires
      - alert: XmppAcmeFails
        expr: max by (namespace, xmpp_cluster, name) (xmpp_acme_failing and ignoring (name) xmpp_ready == 1) == 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: The XMPP cluster {{ $labels.xmpp_cluster }} has been unable to get or renew the certificate for {{ $labels.name }} for an hour.
          runbook_url: how-to/monitoring.md#xmppacmefails
      - alert: XmppAcmeCertificateExpires
        expr: max by (namespace, xmpp_cluster, name) (xmpp_acme_certificate_expiry_seconds and xmpp_acme_failing == 1 and ignoring (name) xmpp_ready == 1) - time() < 7 * 86400 unless on (namespace, xmpp_cluster, name) xmpp_acme_certificate_expiry_seconds - time() > xmpp_acme_certificate_lifetime_seconds / 8
        for: 1h
        labels: {severity: critical}
        annotations:
          summary: The certificate for {{ $labels.name }} in the XMPP cluster {{ $labels.xmpp_cluster }} cannot be renewed, and expires within a week.
          runbook_url: how-to/monitoring.md#xmppacmecertificateexpires
      - alert: XmppCertificateNotLoaded
        expr: increase(xmpp_reload_failures_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: The XMPP node {{ $labels.instance }} cannot load its new certificate files and is still using the previous certificates.
          runbook_url: how-to/monitoring.md#xmppcertificatenotloaded
      - alert: XmppStateDiffers
        expr: xmpp_state_differs == 1
        labels: {severity: critical}
        annotations:
          summary: The XMPP node {{ $labels.instance }} has stopped because its state differs from other members. It may hold the only copy of accepted stanzas.
          runbook_url: how-to/monitoring.md#xmppstatediffers
      - alert: XmppStanzaUnaccounted
        expr: xmpp_unaccounted != 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The XMPP node {{ $labels.instance }} has {{ $value }} accepted stanzas that are unaccounted for, which is a server bug.
          runbook_url: how-to/monitoring.md#xmppstanzaunaccounted
      - alert: XmppDirectoryFails
        expr: max by (namespace, xmpp_cluster, domain) (xmpp_directory_failing) == 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: The directory of {{ $labels.domain }} is failing in the XMPP cluster {{ $labels.xmpp_cluster }}, so its users may not be able to log in.
          runbook_url: how-to/monitoring.md#xmppdirectoryfails
      - alert: XmppFederationPortClosed
        expr: xmpp_federation_closed_ports > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The XMPP node {{ $labels.instance }} cannot open a port for remote servers.
          runbook_url: how-to/monitoring.md#xmppfederationportclosed
      # Among many links, one usually fails. Among one or two, it is a partner or an app server that matters.
      - alert: XmppFederationLinksFail
        expr: max by (namespace, xmpp_cluster) (sum without (cause) (xmpp_federation_failed_links) >= xmpp_federation_connected_links and xmpp_ready == 1) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: At least half of the active federation links of the XMPP cluster {{ $labels.xmpp_cluster }} are failing.
          runbook_url: how-to/monitoring.md#xmppfederationlinksfail
      # These failures return stanzas early, and leave established links connected. The alert lasts until the next stanza is likely.
      - alert: XmppFederationAuthenticationFails
        expr: max by (namespace, xmpp_cluster, cause) (max_over_time((4 * min_over_time(xmpp_federation_failed_links{cause=~"refused|certificate"}[3m]) > ignoring (cause) group_left () (xmpp_federation_connected_links and xmpp_ready == 1))[30m:1m]))
        labels: {severity: warning}
        annotations:
          summary: More than a fifth of the active federation links of the XMPP cluster {{ $labels.xmpp_cluster }} have failed to authenticate ({{ $labels.cause }}).
          runbook_url: how-to/monitoring.md#xmppfederationauthenticationfails
      - alert: XmppFederationQuotaSpent
        expr: max by (namespace, xmpp_cluster, senders) (xmpp_federation_spent_quotas and ignoring (senders) xmpp_ready == 1) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Remote {{ $labels.senders }} have used up a daily storage quota of the XMPP cluster {{ $labels.xmpp_cluster }}.
          runbook_url: how-to/monitoring.md#xmppfederationquotaspent
      - alert: XmppPushFails
        expr: max by (namespace, xmpp_cluster, app_server, error) (xmpp_push_failing and ignoring (app_server, error) xmpp_ready == 1) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The push notifications of the XMPP cluster {{ $labels.xmpp_cluster }} through {{ $labels.app_server }} are failing ({{ $labels.error }}).
          runbook_url: how-to/monitoring.md#xmpppushfails
      - alert: XmppWebhookBehind
        expr: max by (namespace, xmpp_cluster, application) (xmpp_webhook_oldest_event_age_seconds and ignoring (application) xmpp_ready == 1) > 300
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The webhook of application {{ $labels.application }} in the XMPP cluster {{ $labels.xmpp_cluster }} is behind.
          runbook_url: how-to/monitoring.md#xmppwebhookbehind
      - alert: XmppApprovalFailing
        expr: sum without (result) (rate(xmpp_approval_checks_total{result="failed"}[5m])) / sum without (result) (rate(xmpp_approval_checks_total[5m])) > 0.05
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: The approval hook of application {{ $labels.application }} in the XMPP cluster {{ $labels.xmpp_cluster }} fails.
          runbook_url: how-to/monitoring.md#xmppapprovalfailing
      - alert: XmppApprovalSlow
        expr: histogram_quantile(0.9, rate(xmpp_approval_seconds_bucket[5m])) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The approval hook of application {{ $labels.application }} in the XMPP cluster {{ $labels.xmpp_cluster }} is slow.
          runbook_url: how-to/monitoring.md#xmppapprovalslow
      - alert: XmppJicofoMissing
        expr: max by (namespace, xmpp_cluster) (xmpp_jitsi_focus_connected and xmpp_ready == 1) == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: jicofo is not connected to the XMPP cluster {{ $labels.xmpp_cluster }}, so no conference can start.
          runbook_url: how-to/monitoring.md#xmppjicofomissing
      - alert: XmppVideobridgeMissing
        expr: max by (namespace, xmpp_cluster) (xmpp_jitsi_videobridges_seen and xmpp_jitsi_focus_connected == 1 and xmpp_ready == 1) == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: jicofo has no videobridge available in the XMPP cluster {{ $labels.xmpp_cluster }}, so conferences have no audio or video.
          runbook_url: how-to/monitoring.md#xmppvideobridgemissing
  - name: xmpp-operator
    rules:
      - alert: XmppOperatorIdle
        expr: group by (namespace, job) (last_over_time(xmpp_operator_leads[1d])) unless group by (namespace, job) (xmpp_operator_leads == 1)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: No replica of the XMPP operator in {{ $labels.namespace }} is active, so failed members are not replaced.
          runbook_url: how-to/monitoring.md#xmppoperatoridle
      - alert: XmppOperatorPassesFail
        expr: sum by (namespace, job) (increase(xmpp_operator_passes_total{kind="failed"}[15m])) > 5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The XMPP operator in {{ $labels.namespace }} repeatedly fails to reconcile a cluster.
          runbook_url: how-to/monitoring.md#xmppoperatorpassesfail
      - alert: XmppResourceStalled
        expr: max by (namespace, kind, name) (label_replace(xmpp_operator_condition{type="Stalled"}, "namespace", "$1", "xmpp_namespace", "(.+)"))
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The {{ $labels.kind }} {{ $labels.namespace }}/{{ $labels.name }} cannot be applied.
          runbook_url: how-to/monitoring.md#xmppresourcestalled
      - alert: XmppResourceDegraded
        expr: max by (namespace, kind, name) (label_replace(xmpp_operator_condition{type="Healthy", status="False"} unless on (xmpp_namespace, kind, name) xmpp_operator_condition{type="Stalled"}, "namespace", "$1", "xmpp_namespace", "(.+)"))
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The {{ $labels.kind }} {{ $labels.namespace }}/{{ $labels.name }} has a failing member, store or backup.
          runbook_url: how-to/monitoring.md#xmppresourcedegraded
      - alert: XmppResourceNotProgressing
        expr: max by (namespace, kind, name) (label_replace(xmpp_operator_condition{type="Healthy", status="Unknown", reason!="Paused"}, "namespace", "$1", "xmpp_namespace", "(.+)"))
        for: 60m
        labels: {severity: warning}
        annotations:
          summary: The {{ $labels.kind }} {{ $labels.namespace }}/{{ $labels.name }} has been changing or waiting for an hour.
          runbook_url: how-to/monitoring.md#xmppresourcenotprogressing
      - alert: XmppResourceNeedsAttention
        expr: max by (namespace, kind, name, type) (label_replace(xmpp_operator_condition{effect="warning"}, "namespace", "$1", "xmpp_namespace", "(.+)"))
        for: 60m
        labels: {severity: info}
        annotations:
          summary: The {{ $labels.kind }} {{ $labels.namespace }}/{{ $labels.name }} has a warning in its condition {{ $labels.type }}.
          runbook_url: how-to/monitoring.md#xmppresourceneedsattention
      - alert: XmppCertificateChainExpires
        expr: min by (namespace, xmpp_cluster, certificate) (label_replace(xmpp_operator_certificate_warning_timestamp_seconds, "namespace", "$1", "xmpp_namespace", "(.+)")) < time()
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: A certificate in the chain {{ $labels.certificate }} of the XMPP cluster {{ $labels.xmpp_cluster }} expires soon, or has expired.
          runbook_url: how-to/monitoring.md#xmppcertificatechainexpires
      - alert: XmppOperatorWatchFails
        expr: sum by (namespace, job, kind) (increase(xmpp_operator_watch_errors_total[10m])) > 5
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The XMPP operator in {{ $labels.namespace }} cannot watch {{ $labels.kind }} resources.
          runbook_url: how-to/monitoring.md#xmppoperatorwatchfails
