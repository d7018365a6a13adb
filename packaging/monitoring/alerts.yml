# Prometheus alert rules for qmgrd. They assume that the scrape job is named qmgrd.
groups:
  - name: qmgrd
    rules:
      - alert: QueueManagerDown
        # Targets with the same ha_qmgr label are instances of one queue manager. Only the active one serves HTTPS.
        expr: up{job="qmgrd"} == 0 unless on (ha_qmgr, namespace) up{job="qmgrd", ha_qmgr!=""} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot be scraped"
          remedy: qmgrd help QueueManagerDown
      # Add to this list any other target label that changes when a pod is replaced.
      - record: qmgrd:targets
        expr: count without (instance, node, kubernetes_node, controller_revision_hash) (up{job="qmgrd"})
      - alert: QueueManagerGone
        # There are fewer targets than during some five minutes of the last day. A replaced pod overlaps its successor for less.
        expr: >
          max_over_time(min_over_time(qmgrd:targets[5m])[1d:1m]) > (qmgrd:targets or 0 * max_over_time(qmgrd:targets[1d]))
          unless on (ha_qmgr, namespace) up{job="qmgrd", ha_qmgr!=""} == 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "A queue manager is no longer a target of Prometheus{{ with $labels.pod }}: pod {{ . }}{{ end }}"
          remedy: qmgrd help QueueManagerGone
      - alert: DiskNearlyFull
        expr: ibmmq_qmgr_queue_manager_file_system_free_space_percentage < 10
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.qmgr }} has {{ $value }}% free disk space"
          remedy: qmgrd help DiskNearlyFull
      - alert: LittleSpaceForPuts
        expr: qmgrd_store_space_for_puts_bytes < qmgrd_store_space_warning_bytes
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.qmgr }} will refuse puts after about {{ $value | humanize }}B more"
          remedy: qmgrd help LittleSpaceForPuts
      - alert: DataDamaged
        expr: qmgrd_nativeha_damaged_records > 0 or ignoring (ha_instance) qmgrd_store_damaged_records > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.qmgr }} has {{ $value }} damaged records; its log names them"
          remedy: qmgrd help DataDamaged
      - alert: DataRepaired
        expr: >
          increase(qmgrd_nativeha_repairs_total[1h]) > 0 or increase(qmgrd_nativeha_rebuilds_total[1h]) > 0
          or ignoring (ha_instance) increase(qmgrd_store_repairs_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.qmgr }} has repaired damaged data; check its disk"
          remedy: qmgrd help DataRepaired
      - alert: CertificateExpiring
        expr: qmgrd_certificate_expiry_timestamp_seconds - time() < 30 * 86400
        labels: {severity: warning}
        annotations:
          summary: "Certificate {{ $labels.label }} of {{ $labels.qmgr }} has expired or expires within 30 days"
          remedy: qmgrd help CertificateExpiring
      - alert: ListenerCannotBind
        expr: qmgrd_listener_bind_failed == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Listener {{ $labels.listener }} of {{ $labels.qmgr }} cannot bind its address"
          remedy: qmgrd help ListenerCannotBind
      - alert: QueueNearlyFull
        expr: ibmmq_queue_depth{queue!~"SYSTEM[.]ADMIN[.].*[.]EVENT"} / (ibmmq_queue_attribute_max_depth > 0) > 0.8
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.queue }} on {{ $labels.qmgr }} is {{ $value | humanizePercentage }} full"
          remedy: qmgrd help QueueNearlyFull
      - alert: QueueNearSizeLimit
        expr: ibmmq_queue_qfile_current_size / ibmmq_queue_qfile_max_size > 0.8
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.queue }} on {{ $labels.qmgr }} is at {{ $value | humanizePercentage }} of its MAXFSIZE"
          remedy: qmgrd help QueueNearSizeLimit
      - alert: MessagesWaiting
        expr: ibmmq_queue_oldest_message_age{queue!~"SYSTEM[.].*",usage="NORMAL"} > 900 unless qmgrd_dead_letter_messages
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The oldest message on {{ $labels.queue }} is {{ $value | humanizeDuration }} old"
          remedy: qmgrd help MessagesWaiting
      - alert: TransmissionQueueStalled
        expr: ibmmq_queue_oldest_message_age{usage="XMITQ"} > 120
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Messages are not leaving {{ $labels.queue }} on {{ $labels.qmgr }}"
          remedy: qmgrd help TransmissionQueueStalled
      - alert: MemoryAlarm
        expr: qmgrd_memory_level > 0 or increase(qmgrd_memory_refusals_total[10m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.qmgr }} is near its memory limit, and refuses work"
          remedy: qmgrd help MemoryAlarm
      - alert: TopicBranchGrowing
        expr: >-
          qmgrd_topic_branch_nodes - min_over_time(qmgrd_topic_branch_nodes[1d]) > 100000
          and delta(qmgrd_topic_branch_nodes[1h]) > 1000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Topic branch {{ $labels.branch }} on {{ $labels.qmgr }} keeps growing; qmgrd topics names the application"
          remedy: qmgrd help TopicBranchGrowing
      - alert: TopicTreeAtLimit
        expr: increase(qmgrd_topic_removed_early_total[10m]) > 0 or increase(qmgrd_topic_refusals_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.qmgr }} removes topics before TREELIFE, or refuses new ones, to save memory; run qmgrd topics"
          remedy: qmgrd help TopicTreeAtLimit
      - alert: DeadLetters
        expr: qmgrd_dead_letter_messages > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.qmgr }} has {{ $value }} dead letters on {{ $labels.queue }}"
          remedy: qmgrd help DeadLetters
      - alert: ChannelNotConnecting
        expr: max without (connname, description, jobname, platform, rqmname, sslciph, type) (ibmmq_channel_status_squash) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.channel }} on {{ $labels.qmgr }} is retrying or binding"
          remedy: qmgrd help ChannelNotConnecting
      - alert: ChannelInDoubt
        expr: max without (connname, description, jobname, platform, rqmname, sslciph, type) (qmgrd_channel_in_doubt == 1 and ibmmq_channel_status_squash != 2)
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.channel }} on {{ $labels.qmgr }} is down with a batch in doubt"
          remedy: qmgrd help ChannelInDoubt
      - alert: GroupUnavailable
        expr: qmgrd_qsg_available == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.qmgr }} cannot use the shared queues of {{ $labels.qsg }}"
          remedy: qmgrd help GroupUnavailable
      - alert: GroupVoterDown
        expr: qmgrd_qsg_voters_active < qmgrd_qsg_voters
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A voter of {{ $labels.qsg }} is down; see DISPLAY GROUP before you stop another"
          remedy: qmgrd help GroupVoterDown
      - alert: GroupNodeUnhealthy
        expr: qmgrd_qsg_node_healthy == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The etcd node of {{ $labels.qmgr }} is down, damaged or short of disk space"
          remedy: qmgrd help GroupNodeUnhealthy
      - alert: GroupStoreNearlyFull
        expr: qmgrd_qsg_store_used_bytes > 0.8 * qmgrd_qsg_store_ceiling_bytes
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The store of {{ $labels.qsg }} will soon refuse puts"
          remedy: qmgrd help GroupStoreNearlyFull
      - alert: IntraGroupQueuingStalled
        expr: qmgrd_igq_retries > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.qmgr }} cannot deliver an intra-group message"
          remedy: qmgrd help IntraGroupQueuingStalled
      - alert: NativeHANoQuorum
        expr: qmgrd_nativeha_has_quorum == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Instance {{ $labels.ha_instance }} of {{ $labels.qmgr }} knows no active instance"
          remedy: qmgrd help NativeHANoQuorum
      - alert: NativeHAReplicaNotInSync
        expr: qmgrd_nativeha_in_sync_instances < 3 and qmgrd_nativeha_active == 1 unless ignoring (group) qmgrd_recovery_group_instances == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.qmgr }} would stop if it lost another instance"
          remedy: qmgrd help NativeHAReplicaNotInSync
      - alert: NativeHACertificateExpiring
        expr: qmgrd_nativeha_certificate_expiry_timestamp_seconds - time() < 30 * 86400
        labels: {severity: warning}
        annotations:
          summary: "The replication certificate of {{ $labels.ha_instance }} expires within 30 days"
          remedy: qmgrd help NativeHACertificateExpiring
      - alert: RecoveryGroupDisconnected
        expr: qmgrd_recovery_connected == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Group {{ $labels.group }} of {{ $labels.qmgr }} cannot reach the other region"
          remedy: qmgrd help RecoveryGroupDisconnected
      - alert: RecoveryGroupBehind
        expr: qmgrd_recovery_lag_seconds > 60
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Group {{ $labels.group }} of {{ $labels.qmgr }} reports that the copy is more than a minute behind"
          remedy: qmgrd help RecoveryGroupBehind
      - alert: RecoveryGroupPartitioned
        expr: qmgrd_recovery_partitioned == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Group {{ $labels.group }} of {{ $labels.qmgr }} has diverged from the other region"
          remedy: qmgrd help RecoveryGroupPartitioned
      - alert: NotReadyToTakeOver
        expr: qmgrd_standby_ready == 0 or qmgrd_nativeha_ready == 0 or qmgrd_nativeha_peer_ready == 0 or qmgrd_recovery_ready == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A standby, replica or recovery group of {{ $labels.qmgr }} could not take over; qmgrd status says why"
          remedy: qmgrd help NotReadyToTakeOver
      - alert: RecoveryGroupNotOneLive
        expr: qmgrd_recovery_live + qmgrd_recovery_remote_live != 1 and qmgrd_recovery_connected == 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Group {{ $labels.group }} of {{ $labels.qmgr }} sees no live group, or two"
          remedy: qmgrd help RecoveryGroupNotOneLive
      - alert: FlowStopped
        expr: qmgrd_flow_running == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Flow {{ $labels.flow }} on {{ $labels.qmgr }} has stopped"
          remedy: qmgrd help FlowStopped
      - alert: FlowBackingOut
        expr: rate(qmgrd_flow_backouts_total[3m]) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Flow {{ $labels.flow }} on {{ $labels.qmgr }} keeps backing out messages"
          remedy: qmgrd help FlowBackingOut
      - alert: FlowFailing
        expr: qmgrd_flow_recent_failures >= 5
        labels: {severity: warning}
        annotations:
          summary: "Flow {{ $labels.flow }} on {{ $labels.qmgr }} keeps failing: {{ $labels.place }}"
          remedy: qmgrd help FlowFailing
