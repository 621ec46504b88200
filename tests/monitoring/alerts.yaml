# Each alert of the chart, at a moment at which it must be silent and at one at which it must fire: promtool test rules.
rule_files: [../../charts/xmpp-operator/files/alerts.yaml]
evaluation_interval: 10s
tests:
  # Two of three members are lost: the third one sees itself alone.
  - interval: 10s
    input_series:
      - {series: 'xmpp_raft_votes_seen{instance="a", namespace="calls", xmpp_cluster="xmpp"}', values: 3x6 1x30}
      - {series: 'xmpp_raft_votes_needed{instance="a", namespace="calls", xmpp_cluster="xmpp"}', values: 2x36}
      - {series: 'xmpp_raft_votes_seen{instance="b", namespace="calls", xmpp_cluster="xmpp"}', values: 2x6 stale}
      - {series: 'xmpp_raft_votes_needed{instance="b", namespace="calls", xmpp_cluster="xmpp"}', values: 2x6 stale}
    alert_rule_test:
      - {eval_time: 1m, alertname: XmppNoMajority}
      - eval_time: 3m
        alertname: XmppNoMajority
        exp_alerts:
          - exp_labels: {namespace: calls, xmpp_cluster: xmpp, severity: critical}
            exp_annotations:
              summary: The XMPP cluster xmpp has lost quorum and does not accept stanzas.
              runbook_url: how-to/monitoring.md#xmppnomajority

  # One member is cut off: the others are the majority.
  - interval: 10s
    input_series:
      - {series: 'xmpp_raft_votes_seen{instance="a", namespace="calls", xmpp_cluster="xmpp"}', values: 1x36}
      - {series: 'xmpp_raft_votes_needed{instance="a", namespace="calls", xmpp_cluster="xmpp"}', values: 2x36}
      - {series: 'xmpp_raft_votes_seen{instance="b", namespace="calls", xmpp_cluster="xmpp"}', values: 2x36}
      - {series: 'xmpp_raft_votes_needed{instance="b", namespace="calls", xmpp_cluster="xmpp"}', values: 2x36}
    alert_rule_test:
      - {eval_time: 5m, alertname: XmppNoMajority}

  - interval: 1m
    input_series:
      - {series: 'xmpp_ready{instance="a", namespace="calls", xmpp_cluster="xmpp"}', values: 1x30 stale}
      - {series: 'xmpp_ready{instance="b", namespace="calls", xmpp_cluster="xmpp"}', values: 1x20 stale}
      - {series: 'xmpp_ready{instance="c", namespace="calls", xmpp_cluster="other"}', values: 1x60}
    alert_rule_test:
      - {eval_time: 25m, alertname: XmppClusterSilent}
      - eval_time: 35m
        alertname: XmppClusterSilent
        exp_alerts:
          - exp_labels: {namespace: calls, xmpp_cluster: xmpp, severity: critical}
            exp_annotations:
              summary: No member of the XMPP cluster xmpp can be scraped by Prometheus.
              runbook_url: how-to/monitoring.md#xmppclustersilent

  # A restart of two minutes is none of its business.
  - interval: 1m
    input_series:
      - {series: 'xmpp_ready{instance="a", namespace="calls", xmpp_cluster="xmpp"}', values: 1x5 0x2 1x5 0x10}
    alert_rule_test:
      - {eval_time: 8m, alertname: XmppMemberNotReady}
      - eval_time: 21m
        alertname: XmppMemberNotReady
        exp_alerts:
          - exp_labels: {instance: a, namespace: calls, xmpp_cluster: xmpp, severity: warning}
            exp_annotations:
              summary: The XMPP node a has been unable to accept stanzas for five minutes.
              runbook_url: how-to/monitoring.md#xmppmembernotready

  # One link is broken for long, then nobody reaches the member.
  - interval: 1m
    input_series:
      - {series: 'xmpp_peer_reachable{instance="a", peer="xmpp-2", namespace="calls", xmpp_cluster="xmpp"}', values: 0x30}
      - {series: 'xmpp_peer_reachable{instance="b", peer="xmpp-2", namespace="calls", xmpp_cluster="xmpp"}', values: 1x15 0x15}
    alert_rule_test:
      - {eval_time: 15m, alertname: XmppMemberMissing}
      - eval_time: 25m
        alertname: XmppMemberMissing
        exp_alerts:
          - exp_labels: {peer: xmpp-2, namespace: calls, xmpp_cluster: xmpp, severity: warning}
            exp_annotations:
              summary: The member xmpp-2 of the XMPP cluster xmpp is unhealthy or unreachable from all other members.
              runbook_url: how-to/monitoring.md#xmppmembermissing

  # The first node restarts once, and is slow for a moment. The second is slow and unready in every other minute.
  - interval: 1m
    input_series:
      - {series: 'xmpp_ready{instance="a"}', values: 1x4 0 0 1x5}
      - {series: 'xmpp_ready{instance="b"}', values: 1 0 1 0 1 0 1 0 1 0 1 0}
      - {series: 'xmpp_member_slow{instance="a", member="xmpp-0", cause="cpu", xmpp_cluster="xmpp"}', values: 0x4 1 0x6}
      - {series: 'xmpp_member_slow{instance="a", member="xmpp-1", cause="disk", xmpp_cluster="xmpp"}', values: 0 1 0 1 0 1 0 1 0 1 0 1}
    alert_rule_test:
      - {eval_time: 10m30s, alertname: XmppMemberNotReady}
      - eval_time: 9m
        alertname: XmppMemberFlaps
        exp_alerts:
          - exp_labels: {instance: b, severity: warning}
            exp_annotations:
              summary: The XMPP node b was ready for only 50% of the last ten minutes.
              runbook_url: how-to/monitoring.md#xmppmemberflaps
      - eval_time: 10m
        alertname: XmppMemberSlow
        exp_alerts:
          - exp_labels: {member: xmpp-1, cause: disk, xmpp_cluster: xmpp, severity: warning}
            exp_annotations:
              summary: The member xmpp-1 of the XMPP cluster xmpp is much slower than the others, because of its disk.
              runbook_url: how-to/monitoring.md#xmppmemberslow

  # A member answers all the time. Its disk stalls for a moment, and later hangs.
  - interval: 1m
    input_series:
      - {series: 'xmpp_peer_reachable{instance="a", peer="xmpp-2", xmpp_cluster="xmpp"}', values: 1x30}
      - {series: 'xmpp_peer_healthy{instance="a", peer="xmpp-2", xmpp_cluster="xmpp"}', values: 1x4 0 1x4 0x20}
      - {series: 'xmpp_disk_hangs{instance="c"}', values: 0x4 1 0x4 1x20}
    alert_rule_test:
      - {eval_time: 6m, alertname: XmppDiskHangs}
      - {eval_time: 13m, alertname: XmppMemberMissing}
      - eval_time: 13m
        alertname: XmppDiskHangs
        exp_alerts:
          - exp_labels: {instance: c, severity: critical}
            exp_annotations:
              summary: The disk of the XMPP node c is stalled, so the member is treated as unavailable.
              runbook_url: how-to/monitoring.md#xmppdiskhangs
      - eval_time: 20m
        alertname: XmppMemberMissing
        exp_alerts:
          - exp_labels: {peer: xmpp-2, xmpp_cluster: xmpp, severity: warning}
            exp_annotations:
              summary: The member xmpp-2 of the XMPP cluster xmpp is unhealthy or unreachable from all other members.
              runbook_url: how-to/monitoring.md#xmppmembermissing

  - interval: 1m
    input_series:
      - {series: 'xmpp_round_trip_limit_seconds{instance="a"}', values: 0.5x20}
      - {series: 'xmpp_peer_round_trip_seconds{instance="a", peer="xmpp-1"}', values: 0.3x20}
      - {series: 'xmpp_peer_round_trip_seconds{instance="a", peer="xmpp-2"}', values: 0.3x10 0.8x10}
    alert_rule_test:
      - {eval_time: 12m, alertname: XmppRoundTripTooLong}
      - eval_time: 20m
        alertname: XmppRoundTripTooLong
        exp_alerts:
          - exp_labels: {instance: a, peer: xmpp-2, severity: warning}
            exp_annotations:
              summary: The round trip from the XMPP node a to xmpp-2 is 800ms, more than timing.quorum_grace allows.
              runbook_url: how-to/monitoring.md#xmpproundtriptoolong

  - interval: 1m
    input_series:
      - {series: 'xmpp_raft_leader_changes_total{instance="a", namespace="calls", xmpp_cluster="xmpp"}', values: 1x20 2x20 3+1x20}
    alert_rule_test:
      - {eval_time: 30m, alertname: XmppLeaderChangesOften}
      - eval_time: 60m
        alertname: XmppLeaderChangesOften
        exp_alerts:
          - exp_labels: {namespace: calls, xmpp_cluster: xmpp, severity: warning}
            exp_annotations:
              summary: The XMPP cluster xmpp changed its leader 15 times in 15 minutes.
              runbook_url: how-to/monitoring.md#xmppleaderchangesoften

  # The first node syncs within 10 ms, the others within 300 ms. The third one has heartbeats that leave room for it.
  - interval: 1m
    input_series:
      - {series: 'xmpp_fsync_seconds_bucket{instance="a", le="0.01"}', values: 0+600x30}
      - {series: 'xmpp_fsync_seconds_bucket{instance="a", le="0.1"}', values: 0+600x30}
      - {series: 'xmpp_fsync_seconds_bucket{instance="a", le="+Inf"}', values: 0+600x30}
      - {series: 'xmpp_fsync_seconds_bucket{instance="b", le="0.1"}', values: 0x30}
      - {series: 'xmpp_fsync_seconds_bucket{instance="b", le="0.3"}', values: 0+600x30}
      - {series: 'xmpp_fsync_seconds_bucket{instance="b", le="+Inf"}', values: 0+600x30}
      - {series: 'xmpp_fsync_seconds_bucket{instance="c", le="0.3"}', values: 0+600x30}
      - {series: 'xmpp_fsync_seconds_bucket{instance="c", le="+Inf"}', values: 0+600x30}
      - {series: 'xmpp_heartbeat_seconds{instance="c"}', values: 0.4x30}
    alert_rule_test:
      - {eval_time: 9m, alertname: XmppDiskSlow}
      - eval_time: 20m
        alertname: XmppDiskSlow
        exp_alerts:
          - exp_labels: {instance: b, severity: warning}
            exp_annotations:
              summary: The disk of the XMPP node b takes 298ms to sync.
              runbook_url: how-to/monitoring.md#xmppdiskslow

  - interval: 1m
    input_series:
      - {series: 'xmpp_longest_queue{instance="a", namespace="calls", xmpp_cluster="xmpp"}', values: 7000x10 9000x10}
      - {series: 'xmpp_limit{instance="a", name="session_queue_stanzas", namespace="calls", xmpp_cluster="xmpp"}', values: 10000x20}
    alert_rule_test:
      - {eval_time: 10m, alertname: XmppQueueFills}
      - eval_time: 15m
        alertname: XmppQueueFills
        exp_alerts:
          - exp_labels: {instance: a, namespace: calls, xmpp_cluster: xmpp, severity: warning}
            exp_annotations:
              summary: A bridge of the XMPP cluster xmpp is not reading fast enough, and 9000 stanzas are queued for it.
              runbook_url: how-to/monitoring.md#xmppqueuefills

  - interval: 1m
    input_series:
      - {series: 'xmpp_module_bytes{instance="a", name="roster", namespace="calls", xmpp_cluster="xmpp"}', values: 70x10 90x10}
      - {series: 'xmpp_module_budget_bytes{instance="a", name="roster", namespace="calls", xmpp_cluster="xmpp"}', values: 100x20}
    alert_rule_test:
      - {eval_time: 10m, alertname: XmppBudgetFills}
      - eval_time: 18m
        alertname: XmppBudgetFills
        exp_alerts:
          - exp_labels: {name: roster, namespace: calls, xmpp_cluster: xmpp, severity: warning}
            exp_annotations:
              summary: The module roster of the XMPP cluster xmpp has used more than 80% of its memory budget.
              runbook_url: how-to/monitoring.md#xmppbudgetfills

  # One disk fills. The budget of pep grows quickly; that of roster and the journal have alerts of their own.
  - interval: 1m
    input_series:
      - {series: 'xmpp_capacity_pressure{instance="a", resource="disk", namespace="calls", xmpp_cluster="xmpp"}', values: 0x10 1x20 2x20}
      - {series: 'xmpp_capacity_pressure{instance="b", resource="disk", namespace="calls", xmpp_cluster="xmpp"}', values: 0x50}
      - {series: 'xmpp_capacity_pressure{instance="a", resource="journal", namespace="calls", xmpp_cluster="xmpp"}', values: 2x50}
      - {series: 'xmpp_capacity_pressure{instance="a", resource="budget", name="pep", namespace="calls", xmpp_cluster="xmpp"}', values: 0x10 1x40}
      - {series: 'xmpp_capacity_pressure{instance="a", resource="budget", name="roster", namespace="calls", xmpp_cluster="xmpp"}', values: 1x50}
      - {series: 'xmpp_module_bytes{instance="a", name="roster", namespace="calls", xmpp_cluster="xmpp"}', values: 90x50}
      - {series: 'xmpp_module_budget_bytes{instance="a", name="roster", namespace="calls", xmpp_cluster="xmpp"}', values: 100x50}
    alert_rule_test:
      - {eval_time: 20m, alertname: XmppCapacityLow}
      - {eval_time: 30m, alertname: XmppCapacityCritical}
      - eval_time: 30m
        alertname: XmppCapacityLow
        exp_alerts:
          - exp_labels: {resource: disk, namespace: calls, xmpp_cluster: xmpp, severity: warning}
            exp_annotations:
              summary: The resource disk of the XMPP cluster xmpp is running low, or will be full within 30 days.
              runbook_url: how-to/monitoring.md#xmppcapacitylow
          - exp_labels: {resource: budget, name: pep, namespace: calls, xmpp_cluster: xmpp, severity: warning}
            exp_annotations:
              summary: The resource budget (pep) of the XMPP cluster xmpp is running low, or will be full within 30 days.
              runbook_url: how-to/monitoring.md#xmppcapacitylow
      - eval_time: 40m
        alertname: XmppCapacityCritical
        exp_alerts:
          - exp_labels: {resource: disk, namespace: calls, xmpp_cluster: xmpp, severity: critical}
            exp_annotations:
              summary: The resource disk of the XMPP cluster xmpp is nearly full, or will be full within 7 days.
              runbook_url: how-to/monitoring.md#xmppcapacitycritical

  # Time begins at 0 here: the certificate ends after 14 days and one hour.
  - interval: 1m
    input_series:
      - {series: 'xmpp_certificate_expiry_seconds{instance="a", certificate="component"}', values: 1213200x120}
      - {series: 'xmpp_certificate_lifetime_seconds{instance="a", certificate="component"}', values: 7776000x120}
      # This one is valid for 21 days, and is not yet due.
      - {series: 'xmpp_certificate_expiry_seconds{instance="a", certificate="peer"}', values: 600000x120}
      - {series: 'xmpp_certificate_lifetime_seconds{instance="a", certificate="peer"}', values: 1814400x120}
    alert_rule_test:
      - {eval_time: 50m, alertname: XmppCertificateExpires}
      - eval_time: 90m
        alertname: XmppCertificateExpires
        exp_alerts:
          - exp_labels: {instance: a, certificate: component, severity: warning}
            exp_annotations:
              summary: The component certificate of the XMPP node a expires in 13d 23h 30m 0s.
              runbook_url: how-to/monitoring.md#xmppcertificateexpires

  - interval: 1m
    input_series:
      - {series: 'xmpp_reload_failures_total{instance="a"}', values: 0x30 1x120}
    alert_rule_test:
      - {eval_time: 30m, alertname: XmppCertificateNotLoaded}
      - eval_time: 40m
        alertname: XmppCertificateNotLoaded
        exp_alerts:
          - exp_labels: {instance: a, severity: warning}
            exp_annotations:
              summary: The XMPP node a cannot load its new certificate files and is still using the previous certificates.
              runbook_url: how-to/monitoring.md#xmppcertificatenotloaded
      - {eval_time: 120m, alertname: XmppCertificateNotLoaded}

  - interval: 1m
    input_series:
      - {series: 'xmpp_unaccounted{instance="a"}', values: 0x10 2x10}
    alert_rule_test:
      - {eval_time: 10m, alertname: XmppStanzaUnaccounted}
      - eval_time: 15m
        alertname: XmppStanzaUnaccounted
        exp_alerts:
          - exp_labels: {instance: a, severity: critical}
            exp_annotations:
              summary: The XMPP node a has 2 accepted stanzas that are unaccounted for, which is a server bug.
              runbook_url: how-to/monitoring.md#xmppstanzaunaccounted

  - interval: 1m
    input_series:
      - {series: 'xmpp_state_differs{instance="a"}', values: 0x10 1x10}
      - {series: 'xmpp_state_differs{instance="b"}', values: 0x20}
    alert_rule_test:
      - {eval_time: 10m, alertname: XmppStateDiffers}
      - eval_time: 11m
        alertname: XmppStateDiffers
        exp_alerts:
          - exp_labels: {instance: a, severity: critical}
            exp_annotations:
              summary: The XMPP node a has stopped because its state differs from other members. It may hold the only copy of accepted stanzas.
              runbook_url: how-to/monitoring.md#xmppstatediffers

  # One member cannot reach the directory for a minute, and later for long.
  - interval: 1m
    input_series:
      - {series: 'xmpp_directory_failing{namespace="calls", xmpp_cluster="xmpp", instance="a", domain="example.test"}', values: 0 1 0x7 1x10}
      - {series: 'xmpp_directory_failing{namespace="calls", xmpp_cluster="xmpp", instance="b", domain="example.test"}', values: 0x20}
    alert_rule_test:
      - {eval_time: 4m, alertname: XmppDirectoryFails}
      - eval_time: 15m
        alertname: XmppDirectoryFails
        exp_alerts:
          - exp_labels: {namespace: calls, xmpp_cluster: xmpp, domain: example.test, severity: critical}
            exp_annotations:
              summary: The directory of example.test is failing in the XMPP cluster xmpp, so its users may not be able to log in.
              runbook_url: how-to/monitoring.md#xmppdirectoryfails

  # jicofo leaves, and comes back to no videobridge. The member b is cut off, and still knows both.
  - interval: 1m
    input_series:
      - {series: 'xmpp_ready{namespace="calls", xmpp_cluster="xmpp", instance="a"}', values: 1x30}
      - {series: 'xmpp_jitsi_focus_connected{namespace="calls", xmpp_cluster="xmpp", instance="a"}', values: 1x9 0x9 1x10}
      - {series: 'xmpp_jitsi_videobridges_seen{namespace="calls", xmpp_cluster="xmpp", instance="a"}', values: 1x9 0x20}
      - {series: 'xmpp_ready{namespace="calls", xmpp_cluster="xmpp", instance="b"}', values: 0x30}
      - {series: 'xmpp_jitsi_focus_connected{namespace="calls", xmpp_cluster="xmpp", instance="b"}', values: 1x30}
      - {series: 'xmpp_jitsi_videobridges_seen{namespace="calls", xmpp_cluster="xmpp", instance="b"}', values: 1x30}
    alert_rule_test:
      - {eval_time: 11m, alertname: XmppJicofoMissing}
      - {eval_time: 15m, alertname: XmppVideobridgeMissing}
      - eval_time: 15m
        alertname: XmppJicofoMissing
        exp_alerts:
          - exp_labels: {namespace: calls, xmpp_cluster: xmpp, severity: critical}
            exp_annotations:
              summary: jicofo is not connected to the XMPP cluster xmpp, so no conference can start.
              runbook_url: how-to/monitoring.md#xmppjicofomissing
      - eval_time: 25m
        alertname: XmppVideobridgeMissing
        exp_alerts:
          - exp_labels: {namespace: calls, xmpp_cluster: xmpp, severity: critical}
            exp_annotations:
              summary: jicofo has no videobridge available in the XMPP cluster xmpp, so conferences have no audio or video.
              runbook_url: how-to/monitoring.md#xmppvideobridgemissing

  # The replica that acts changes; then none does.
  - interval: 1m
    input_series:
      - {series: 'xmpp_operator_leads{namespace="xmpp-operator", job="xmpp-operator", pod="a"}', values: 1x10 0x20}
      - {series: 'xmpp_operator_leads{namespace="xmpp-operator", job="xmpp-operator", pod="b"}', values: 0x10 1x10 0x10}
    alert_rule_test:
      - {eval_time: 20m, alertname: XmppOperatorIdle}
      - eval_time: 29m
        alertname: XmppOperatorIdle
        exp_alerts:
          - exp_labels: {namespace: xmpp-operator, job: xmpp-operator, severity: warning}
            exp_annotations:
              summary: No replica of the XMPP operator in xmpp-operator is active, so failed members are not replaced.
              runbook_url: how-to/monitoring.md#xmppoperatoridle

  # A store is slow for three minutes; later it fails.
  - interval: 1m
    input_series:
      - {series: 'xmpp_store_healthy{namespace="calls", xmpp_cluster="xmpp", instance="a"}', values: 0x3 1x6 0x10}
    alert_rule_test:
      - {eval_time: 6m, alertname: XmppStoreUnhealthy}
      - eval_time: 18m
        alertname: XmppStoreUnhealthy
        exp_alerts:
          - exp_labels: {namespace: calls, xmpp_cluster: xmpp, instance: a, severity: warning}
            exp_annotations:
              summary: The store of the XMPP node a has been slow, full, damaged or incomplete for five minutes.
              runbook_url: how-to/monitoring.md#xmppstoreunhealthy

  # The first damage is repaired when a member returns.
  - interval: 1m
    input_series:
      - {series: 'xmpp_store_check_damaged{namespace="calls", xmpp_cluster="xmpp", instance="a"}', values: 1x2 0x6 2x10}
    alert_rule_test:
      - {eval_time: 6m, alertname: XmppStoreDamaged}
      - eval_time: 18m
        alertname: XmppStoreDamaged
        exp_alerts:
          - exp_labels: {namespace: calls, xmpp_cluster: xmpp, instance: a, severity: critical}
            exp_annotations:
              summary: The store of the XMPP node a has damage that could not be repaired.
              runbook_url: how-to/monitoring.md#xmppstoredamaged

  # The next pass finds nothing.
  - interval: 1m
    input_series:
      - {series: 'xmpp_store_check_repairs{namespace="calls", xmpp_cluster="xmpp", instance="a"}', values: 8x5 0x5}
    alert_rule_test:
      - {eval_time: 8m, alertname: XmppStoreRepaired}
      - eval_time: 3m
        alertname: XmppStoreRepaired
        exp_alerts:
          - exp_labels: {namespace: calls, xmpp_cluster: xmpp, instance: a, severity: warning}
            exp_annotations:
              summary: Damage in the store of the XMPP node a was repaired, so its disk or memory may be failing.
              runbook_url: how-to/monitoring.md#xmppstorerepaired

  # A member that was down for days has time to finish a pass.
  - interval: 1m
    input_series:
      - {series: 'xmpp_store_check_overdue{namespace="calls", xmpp_cluster="xmpp", instance="a"}', values: 1x90}
    alert_rule_test:
      - {eval_time: 30m, alertname: XmppStoreCheckOverdue}
      - eval_time: 70m
        alertname: XmppStoreCheckOverdue
        exp_alerts:
          - exp_labels: {namespace: calls, xmpp_cluster: xmpp, instance: a, severity: warning}
            exp_annotations:
              summary: The check of the store of the XMPP node a is overdue, so damage can go unnoticed.
              runbook_url: how-to/monitoring.md#xmppstorecheckoverdue

  # The node has rewritten the file, so only the counter shows the damage.
  - interval: 1m
    input_series:
      - {series: 'xmpp_damaged_files_total{namespace="calls", xmpp_cluster="xmpp", instance="a"}', values: 0x5 1x5}
    alert_rule_test:
      - {eval_time: 4m, alertname: XmppFilesDamaged}
      - eval_time: 8m
        alertname: XmppFilesDamaged
        exp_alerts:
          - exp_labels: {namespace: calls, xmpp_cluster: xmpp, instance: a, severity: warning}
            exp_annotations:
              summary: The XMPP node a has found its snapshot or its Raft log damaged, so its disk may be failing.
              runbook_url: how-to/monitoring.md#xmppfilesdamaged

  # Two members report the clock of a third one, which is not scraped.
  - interval: 1m
    input_series:
      - {series: 'xmpp_clock_wrong{namespace="calls", xmpp_cluster="xmpp", instance="a", member="xmpp-0"}', values: 0x20}
      - {series: 'xmpp_clock_wrong{namespace="calls", xmpp_cluster="xmpp", instance="a", member="xmpp-2"}', values: 0x5 1x15}
      - {series: 'xmpp_clock_wrong{namespace="calls", xmpp_cluster="xmpp", instance="b", member="xmpp-2"}', values: 0x5 1x15}
    alert_rule_test:
      - {eval_time: 8m, alertname: XmppClockWrong}
      - eval_time: 15m
        alertname: XmppClockWrong
        exp_alerts:
          - exp_labels: {namespace: calls, xmpp_cluster: xmpp, member: xmpp-2, severity: warning}
            exp_annotations:
              summary: The clock of xmpp-2 in the XMPP cluster xmpp is wrong.
              runbook_url: how-to/monitoring.md#xmppclockwrong

  # A member that is cut off knows no other clocks. Later the time of the others jumps.
  - interval: 1m
    input_series:
      - {series: 'xmpp_expiry_held{namespace="calls", xmpp_cluster="xmpp", instance="a"}', values: 1x40}
      - {series: 'xmpp_ready{namespace="calls", xmpp_cluster="xmpp", instance="a"}', values: 0x40}
      - {series: 'xmpp_expiry_held{namespace="calls", xmpp_cluster="xmpp", instance="b"}', values: 0x20 1x20}
      - {series: 'xmpp_ready{namespace="calls", xmpp_cluster="xmpp", instance="b"}', values: 1x40}
    alert_rule_test:
      - {eval_time: 20m, alertname: XmppExpiryHeld}
      - eval_time: 35m
        alertname: XmppExpiryHeld
        exp_alerts:
          - exp_labels: {namespace: calls, xmpp_cluster: xmpp, severity: warning}
            exp_annotations:
              summary: The XMPP cluster xmpp does not trust its time, and has suspended erasure by age.
              runbook_url: how-to/monitoring.md#xmppexpiryheld

  # Files may take a quarter of the journal.
  - interval: 1m
    input_series:
      - {series: 'xmpp_store_journal_bytes{namespace="calls", xmpp_cluster="xmpp", instance="a"}', values: 25x5 60x5}
      - {series: 'xmpp_store_journal_limit_bytes{namespace="calls", xmpp_cluster="xmpp", instance="a"}', values: 100x11}
    alert_rule_test:
      - {eval_time: 5m, alertname: XmppJournalFills}
      - eval_time: 8m
        alertname: XmppJournalFills
        exp_alerts:
          - exp_labels: {namespace: calls, xmpp_cluster: xmpp, severity: critical}
            exp_annotations:
              summary: The stores of the XMPP cluster xmpp are falling behind, and messages will soon be rejected.
              runbook_url: how-to/monitoring.md#xmppjournalfills

  # One failing link among many is normal. Later, all links fail.
  - interval: 1m
    input_series:
      - {series: 'xmpp_ready{namespace="calls", xmpp_cluster="xmpp", instance="a"}', values: 1x40}
      - {series: 'xmpp_federation_closed_ports{namespace="calls", xmpp_cluster="xmpp", instance="a"}', values: 0x20 1x20}
      - {series: 'xmpp_federation_failed_links{namespace="calls", xmpp_cluster="xmpp", instance="a", cause="connect"}', values: 1x20 9x20}
      - {series: 'xmpp_federation_failed_links{namespace="calls", xmpp_cluster="xmpp", instance="a", cause="refused"}', values: 0x40}
      - {series: 'xmpp_federation_connected_links{namespace="calls", xmpp_cluster="xmpp", instance="a"}', values: 8x20 0x20}
    alert_rule_test:
      - {eval_time: 20m, alertname: XmppFederationPortClosed}
      - {eval_time: 25m, alertname: XmppFederationLinksFail}
      - eval_time: 35m
        alertname: XmppFederationPortClosed
        exp_alerts:
          - exp_labels: {namespace: calls, xmpp_cluster: xmpp, instance: a, severity: warning}
            exp_annotations:
              summary: The XMPP node a cannot open a port for remote servers.
              runbook_url: how-to/monitoring.md#xmppfederationportclosed
      - eval_time: 35m
        alertname: XmppFederationLinksFail
        exp_alerts:
          - exp_labels: {namespace: calls, xmpp_cluster: xmpp, severity: warning}
            exp_annotations:
              summary: At least half of the active federation links of the XMPP cluster xmpp are failing.
              runbook_url: how-to/monitoring.md#xmppfederationlinksfail

  # The certificate of an app server has expired, and is renewed.
  - interval: 1m
    input_series:
      - {series: 'xmpp_ready{namespace="calls", xmpp_cluster="xmpp", instance="a"}', values: 1x40}
      - {series: 'xmpp_push_failing{namespace="calls", xmpp_cluster="xmpp", instance="a", app_server="push.test", error="bad-request"}', values: _x10 1x15 stale}
    alert_rule_test:
      - {eval_time: 15m, alertname: XmppPushFails}
      - eval_time: 22m
        alertname: XmppPushFails
        exp_alerts:
          - exp_labels: {namespace: calls, xmpp_cluster: xmpp, app_server: push.test, error: bad-request, severity: warning}
            exp_annotations:
              summary: The push notifications of the XMPP cluster xmpp through push.test are failing (bad-request).
              runbook_url: how-to/monitoring.md#xmpppushfails
      - {eval_time: 30m, alertname: XmppPushFails}

  # Strangers use up a quota, and an administrator blocks their domain.
  - interval: 1m
    input_series:
      - {series: 'xmpp_ready{namespace="calls", xmpp_cluster="xmpp", instance="a"}', values: 1x40}
      - {series: 'xmpp_federation_spent_quotas{namespace="calls", xmpp_cluster="xmpp", instance="a", senders="strangers"}', values: 0x10 2x15 0x15}
      - {series: 'xmpp_federation_spent_quotas{namespace="calls", xmpp_cluster="xmpp", instance="a", senders="contacts"}', values: 0x40}
    alert_rule_test:
      - {eval_time: 10m, alertname: XmppFederationQuotaSpent}
      - eval_time: 20m
        alertname: XmppFederationQuotaSpent
        exp_alerts:
          - exp_labels: {namespace: calls, xmpp_cluster: xmpp, senders: strangers, severity: warning}
            exp_annotations:
              summary: Remote strangers have used up a daily storage quota of the XMPP cluster xmpp.
              runbook_url: how-to/monitoring.md#xmppfederationquotaspent
      - {eval_time: 30m, alertname: XmppFederationQuotaSpent}

  # One server always refuses the domain. Then our certificate becomes invalid: new links bounce for five minutes, and old ones stay.
  - interval: 1m
    input_series:
      - {series: 'xmpp_ready{namespace="calls", xmpp_cluster="xmpp", instance="a"}', values: 1x70}
      - {series: 'xmpp_federation_failed_links{namespace="calls", xmpp_cluster="xmpp", instance="a", cause="refused"}', values: 1x20 3x4 1x45}
      - {series: 'xmpp_federation_failed_links{namespace="calls", xmpp_cluster="xmpp", instance="a", cause="not_found"}', values: 3x70}
      - {series: 'xmpp_federation_connected_links{namespace="calls", xmpp_cluster="xmpp", instance="a"}', values: 8x70}
    alert_rule_test:
      - {eval_time: 20m, alertname: XmppFederationAuthenticationFails}
      - eval_time: 45m
        alertname: XmppFederationAuthenticationFails
        exp_alerts:
          - exp_labels: {namespace: calls, xmpp_cluster: xmpp, cause: refused, severity: warning}
            exp_annotations:
              summary: More than a fifth of the active federation links of the XMPP cluster xmpp have failed to authenticate (refused).
              runbook_url: how-to/monitoring.md#xmppfederationauthenticationfails
      - {eval_time: 45m, alertname: XmppFederationLinksFail}
      - {eval_time: 60m, alertname: XmppFederationAuthenticationFails}

  # Renewals fail from the 30th minute on. A short-lived certificate that is renewed in time raises no alert.
  - interval: 1m
    input_series:
      - {series: 'xmpp_ready{namespace="calls", xmpp_cluster="xmpp", instance="a"}', values: 1x180}
      - {series: 'xmpp_acme_failing{namespace="calls", xmpp_cluster="xmpp", instance="a", name="a.test"}', values: 0x30 1x150}
      - {series: 'xmpp_acme_certificate_expiry_seconds{namespace="calls", xmpp_cluster="xmpp", instance="a", name="a.test"}', values: 610800x180}
      - {series: 'xmpp_acme_failing{namespace="calls", xmpp_cluster="xmpp", instance="a", name="short.test"}', values: 0x180}
      - {series: 'xmpp_acme_certificate_expiry_seconds{namespace="calls", xmpp_cluster="xmpp", instance="a", name="short.test"}', values: 300000x180}
      - {series: 'xmpp_domain_certificate_expiry_seconds{namespace="calls", xmpp_cluster="xmpp", instance="a", domain="b.test"}', values: 1213200x180}
      - {series: 'xmpp_domain_certificate_expiry_seconds{namespace="calls", xmpp_cluster="xmpp", instance="a", domain="short.test"}', values: 300000x180}
      - {series: 'xmpp_domain_certificate_lifetime_seconds{namespace="calls", xmpp_cluster="xmpp", instance="a", domain="short.test"}', values: 576000x180}
    alert_rule_test:
      - {eval_time: 80m, alertname: XmppAcmeFails}
      - eval_time: 100m
        alertname: XmppAcmeFails
        exp_alerts:
          - exp_labels: {namespace: calls, xmpp_cluster: xmpp, name: a.test, severity: warning}
            exp_annotations:
              summary: The XMPP cluster xmpp has been unable to get or renew the certificate for a.test for an hour.
              runbook_url: how-to/monitoring.md#xmppacmefails
      - {eval_time: 150m, alertname: XmppAcmeCertificateExpires}
      - eval_time: 170m
        alertname: XmppAcmeCertificateExpires
        exp_alerts:
          - exp_labels: {namespace: calls, xmpp_cluster: xmpp, name: a.test, severity: critical}
            exp_annotations:
              summary: The certificate for a.test in the XMPP cluster xmpp cannot be renewed, and expires within a week.
              runbook_url: how-to/monitoring.md#xmppacmecertificateexpires
      - {eval_time: 60m, alertname: XmppDomainCertificateExpires}
      - eval_time: 80m
        alertname: XmppDomainCertificateExpires
        exp_alerts:
          - exp_labels: {namespace: calls, xmpp_cluster: xmpp, domain: b.test, severity: warning}
            exp_annotations:
              summary: The certificate of the domain b.test in the XMPP cluster xmpp expires within two weeks.
              runbook_url: how-to/monitoring.md#xmppdomaincertificateexpires

  # A certificate of 160 hours whose renewal fails is critical only in its last 20 hours.
  - interval: 1m
    input_series:
      - {series: 'xmpp_ready{namespace="calls", xmpp_cluster="xmpp", instance="a"}', values: 1x180}
      - {series: 'xmpp_acme_failing{namespace="calls", xmpp_cluster="xmpp", instance="a", name="a.test"}', values: 1x180}
      - {series: 'xmpp_acme_certificate_expiry_seconds{namespace="calls", xmpp_cluster="xmpp", instance="a", name="a.test"}', values: 75600x180}
      - {series: 'xmpp_acme_certificate_lifetime_seconds{namespace="calls", xmpp_cluster="xmpp", instance="a", name="a.test"}', values: 576000x180}
    alert_rule_test:
      - {eval_time: 110m, alertname: XmppAcmeCertificateExpires}
      - eval_time: 130m
        alertname: XmppAcmeCertificateExpires
        exp_alerts:
          - exp_labels: {namespace: calls, xmpp_cluster: xmpp, name: a.test, severity: critical}
            exp_annotations:
              summary: The certificate for a.test in the XMPP cluster xmpp cannot be renewed, and expires within a week.
              runbook_url: how-to/monitoring.md#xmppacmecertificateexpires

  # The operator's pods are gone, and their metrics with them.
  - interval: 1m
    input_series:
      - {series: 'xmpp_operator_leads{namespace="xmpp-operator", job="xmpp-operator", pod="a"}', values: 1x10 stale}
    alert_rule_test:
      - {eval_time: 14m, alertname: XmppOperatorIdle}
      - eval_time: 3h
        alertname: XmppOperatorIdle
        exp_alerts:
          - exp_labels: {namespace: xmpp-operator, job: xmpp-operator, severity: warning}
            exp_annotations:
              summary: No replica of the XMPP operator in xmpp-operator is active, so failed members are not replaced.
              runbook_url: how-to/monitoring.md#xmppoperatoridle

  - interval: 1m
    input_series:
      - {series: 'xmpp_operator_passes_total{namespace="xmpp-operator", job="xmpp-operator", kind="failed"}', values: 0x20 2x20 3+1x30}
      - {series: 'xmpp_operator_passes_total{namespace="xmpp-operator", job="xmpp-operator", kind="rests"}', values: 0+1x70}
    alert_rule_test:
      - {eval_time: 30m, alertname: XmppOperatorPassesFail}
      - eval_time: 70m
        alertname: XmppOperatorPassesFail
        exp_alerts:
          - exp_labels: {namespace: xmpp-operator, job: xmpp-operator, severity: warning}
            exp_annotations:
              summary: The XMPP operator in xmpp-operator repeatedly fails to reconcile a cluster.
              runbook_url: how-to/monitoring.md#xmppoperatorpassesfail

  # Backups stop after half an hour, on hosts and on Kubernetes.
  - interval: 1m
    input_series:
      - {series: 'xmpp_backup_deadline_timestamp_seconds{namespace="hosts", xmpp_cluster="xmpp"}', values: 1800x60}
      - {series: 'xmpp_backup_failing{namespace="hosts", xmpp_cluster="xmpp"}', values: 0x30 1x30}
      - {series: 'xmpp_operator_backup_deadline_timestamp_seconds{namespace="xmpp-operator", xmpp_namespace="calls", xmpp_cluster="xmpp"}', values: 1800x60}
      - {series: 'xmpp_operator_backup_failing{namespace="xmpp-operator", xmpp_namespace="calls", xmpp_cluster="xmpp"}', values: 0x30 1x30}
      - {series: 'xmpp_operator_backup_verification_failing{namespace="xmpp-operator", xmpp_namespace="calls", xmpp_cluster="xmpp"}', values: 0x30 1x30}
    alert_rule_test:
      - {eval_time: 40m, alertname: XmppBackupOverdue}
      - eval_time: 50m
        alertname: XmppBackupOverdue
        exp_alerts:
          - exp_labels: {namespace: calls, xmpp_cluster: xmpp, severity: critical}
            exp_annotations:
              summary: The last successful backup of the XMPP cluster xmpp is too old.
              runbook_url: how-to/monitoring.md#xmppbackupoverdue
          - exp_labels: {namespace: hosts, xmpp_cluster: xmpp, severity: critical}
            exp_annotations:
              summary: The last successful backup of the XMPP cluster xmpp is too old.
              runbook_url: how-to/monitoring.md#xmppbackupoverdue
      - {eval_time: 40m, alertname: XmppBackupFails}
      - eval_time: 50m
        alertname: XmppBackupFails
        exp_alerts:
          - exp_labels: {namespace: calls, xmpp_cluster: xmpp, severity: warning}
            exp_annotations:
              summary: Scheduled backups of the XMPP cluster xmpp do not succeed.
              runbook_url: how-to/monitoring.md#xmppbackupfails
          - exp_labels: {namespace: hosts, xmpp_cluster: xmpp, severity: warning}
            exp_annotations:
              summary: Scheduled backups of the XMPP cluster xmpp do not succeed.
              runbook_url: how-to/monitoring.md#xmppbackupfails
      - {eval_time: 40m, alertname: XmppBackupUnverified}
      - eval_time: 50m
        alertname: XmppBackupUnverified
        exp_alerts:
          - exp_labels: {namespace: calls, xmpp_cluster: xmpp, severity: warning}
            exp_annotations:
              summary: The verification of the backups of the XMPP cluster xmpp has failed or is overdue.
              runbook_url: how-to/monitoring.md#xmppbackupunverified
  # A member that is not ready does not learn of deliveries.
  - interval: 1m
    input_series:
      - {series: 'xmpp_ready{namespace="calls", xmpp_cluster="xmpp", pod="xmpp-0"}', values: 1x30}
      - {series: 'xmpp_ready{namespace="calls", xmpp_cluster="xmpp", pod="xmpp-1"}', values: 0x30}
      - {series: 'xmpp_webhook_oldest_event_age_seconds{namespace="calls", xmpp_cluster="xmpp", pod="xmpp-0", application="shop"}', values: 0+60x15 0x14}
      - {series: 'xmpp_webhook_oldest_event_age_seconds{namespace="calls", xmpp_cluster="xmpp", pod="xmpp-1", application="shop"}', values: 0+60x30}
    alert_rule_test:
      - {eval_time: 9m, alertname: XmppWebhookBehind}
      - eval_time: 12m
        alertname: XmppWebhookBehind
        exp_alerts:
          - exp_labels: {namespace: calls, xmpp_cluster: xmpp, application: shop, severity: warning}
            exp_annotations:
              summary: The webhook of application shop in the XMPP cluster xmpp is behind.
              runbook_url: how-to/monitoring.md#xmppwebhookbehind
      - {eval_time: 20m, alertname: XmppWebhookBehind}
  # Refusals are no failures. The hook is slow from the 10th minute on, and fails from the 30th.
  - interval: 1m
    input_series:
      - {series: 'xmpp_approval_checks_total{namespace="calls", xmpp_cluster="xmpp", pod="xmpp-0", application="shop", result="no"}', values: 0+100x40}
      - {series: 'xmpp_approval_checks_total{namespace="calls", xmpp_cluster="xmpp", pod="xmpp-0", application="shop", result="failed"}', values: 0+1x30 130+100x9}
      - {series: 'xmpp_approval_seconds_bucket{namespace="calls", xmpp_cluster="xmpp", pod="xmpp-0", application="shop", le="0.256"}', values: 0+100x10 1000x29}
      - {series: 'xmpp_approval_seconds_bucket{namespace="calls", xmpp_cluster="xmpp", pod="xmpp-0", application="shop", le="1.024"}', values: 0+100x40}
      - {series: 'xmpp_approval_seconds_bucket{namespace="calls", xmpp_cluster="xmpp", pod="xmpp-0", application="shop", le="+Inf"}', values: 0+100x40}
    alert_rule_test:
      - {eval_time: 19m, alertname: XmppApprovalSlow}
      - {eval_time: 30m, alertname: XmppApprovalFailing}
      - eval_time: 25m
        alertname: XmppApprovalSlow
        exp_alerts:
          - exp_labels: {namespace: calls, xmpp_cluster: xmpp, pod: xmpp-0, application: shop, severity: warning}
            exp_annotations:
              summary: The approval hook of application shop in the XMPP cluster xmpp is slow.
              runbook_url: how-to/monitoring.md#xmppapprovalslow
      - eval_time: 35m
        alertname: XmppApprovalFailing
        exp_alerts:
          - exp_labels: {namespace: calls, xmpp_cluster: xmpp, pod: xmpp-0, application: shop, severity: critical}
            exp_annotations:
              summary: The approval hook of application shop in the XMPP cluster xmpp fails.
              runbook_url: how-to/monitoring.md#xmppapprovalfailing
  - interval: 1m
    input_series:
      - {series: 'xmpp_operator_condition{kind="XmppCluster", namespace="operator", xmpp_namespace="calls", name="xmpp", type="Stalled", status="True"}', values: 1x90}
    alert_rule_test:
      - {eval_time: 4m, alertname: XmppResourceStalled}
      - eval_time: 10m
        alertname: XmppResourceStalled
        exp_alerts:
          - exp_labels: {kind: XmppCluster, namespace: calls, name: xmpp, severity: warning}
            exp_annotations:
              summary: The XmppCluster calls/xmpp cannot be applied.
              runbook_url: how-to/monitoring.md#xmppresourcestalled
  - interval: 1m
    input_series:
      - {series: 'xmpp_operator_condition{kind="XmppCluster", namespace="operator", xmpp_namespace="calls", name="xmpp", type="Healthy", status="False"}', values: 1x90}
    alert_rule_test:
      - {eval_time: 14m, alertname: XmppResourceDegraded}
      - eval_time: 20m
        alertname: XmppResourceDegraded
        exp_alerts:
          - exp_labels: {kind: XmppCluster, namespace: calls, name: xmpp, severity: warning}
            exp_annotations:
              summary: The XmppCluster calls/xmpp has a failing member, store or backup.
              runbook_url: how-to/monitoring.md#xmppresourcedegraded
  - interval: 1m
    input_series:
      - {series: 'xmpp_operator_condition{kind="XmppCluster", namespace="operator", xmpp_namespace="calls", name="xmpp", type="Healthy", status="Unknown"}', values: 1x90}
    alert_rule_test:
      - {eval_time: 59m, alertname: XmppResourceNotProgressing}
      - eval_time: 65m
        alertname: XmppResourceNotProgressing
        exp_alerts:
          - exp_labels: {kind: XmppCluster, namespace: calls, name: xmpp, severity: warning}
            exp_annotations:
              summary: The XmppCluster calls/xmpp has been changing or waiting for an hour.
              runbook_url: how-to/monitoring.md#xmppresourcenotprogressing
  - interval: 1m
    input_series:
      - {series: 'xmpp_operator_condition{kind="XmppCluster", namespace="operator", xmpp_namespace="calls", name="xmpp", type="MembersSpread", effect="warning"}', values: 1x90}
    alert_rule_test:
      - {eval_time: 59m, alertname: XmppResourceNeedsAttention}
      - eval_time: 65m
        alertname: XmppResourceNeedsAttention
        exp_alerts:
          - exp_labels: {kind: XmppCluster, namespace: calls, name: xmpp, type: MembersSpread, severity: info}
            exp_annotations:
              summary: The XmppCluster calls/xmpp has a warning in its condition MembersSpread.
              runbook_url: how-to/monitoring.md#xmppresourceneedsattention
  - interval: 1m
    input_series:
      - {series: 'xmpp_operator_certificate_warning_timestamp_seconds{namespace="operator", xmpp_namespace="calls", xmpp_cluster="xmpp", certificate="server"}', values: 120x90}
    alert_rule_test:
      - {eval_time: 14m, alertname: XmppCertificateChainExpires}
      - eval_time: 20m
        alertname: XmppCertificateChainExpires
        exp_alerts:
          - exp_labels: {namespace: calls, xmpp_cluster: xmpp, certificate: server, severity: warning}
            exp_annotations:
              summary: A certificate in the chain server of the XMPP cluster xmpp expires soon, or has expired.
              runbook_url: how-to/monitoring.md#xmppcertificatechainexpires
  - interval: 1m
    input_series:
      - {series: 'xmpp_operator_watch_errors_total{namespace="operator", job="operator", kind="XmppCluster"}', values: 0+2x90}
    alert_rule_test:
      - {eval_time: 14m, alertname: XmppOperatorWatchFails}
      - eval_time: 20m
        alertname: XmppOperatorWatchFails
        exp_alerts:
          - exp_labels: {namespace: operator, job: operator, kind: XmppCluster, severity: warning}
            exp_annotations:
              summary: The XMPP operator in operator cannot watch XmppCluster resources.
              runbook_url: how-to/monitoring.md#xmppoperatorwatchfails
