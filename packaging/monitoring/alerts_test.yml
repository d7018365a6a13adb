rule_files: [alerts.yml]
tests:
  - name: a busy but healthy queue manager raises nothing
    interval: 1m
    input_series:
      - {series: 'up{job="qmgrd"}', values: 1+0x10}
      - {series: 'ibmmq_qmgr_queue_manager_file_system_free_space_percentage', values: 50+0x10}
      - {series: 'ibmmq_queue_qfile_current_size{queue="Q"}', values: 80+0x10}
      - {series: 'ibmmq_queue_qfile_max_size{queue="Q"}', values: 100+0x10}
      - {series: 'ibmmq_queue_depth{queue="Q"}', values: 80+0x10}
      - {series: 'ibmmq_queue_attribute_max_depth{queue="Q"}', values: 100+0x10}
      - {series: 'ibmmq_queue_oldest_message_age{queue="Q",usage="NORMAL"}', values: 200+0x10}
      - {series: 'ibmmq_queue_oldest_message_age{queue="X",usage="XMITQ"}', values: 1+0x10}
      - {series: 'qmgrd_topic_branch_nodes{branch="b"}', values: 900000+500x10}
      - {series: 'qmgrd_memory_level', values: 0+0x10}
      - {series: 'qmgrd_memory_refusals_total', values: 3+0x10}
      - {series: 'qmgrd_topic_removed_early_total', values: 7+0x10}
      - {series: 'qmgrd_topic_refusals_total', values: 3+0x10}
      - {series: 'qmgrd_dead_letter_messages{queue="DLQ"}', values: 0+0x10}
      - {series: 'ibmmq_channel_status_squash{channel="C"}', values: 2+0x10}
      - {series: 'qmgrd_channel_in_doubt{channel="C"}', values: 1+0x10}
      - {series: 'qmgrd_nativeha_has_quorum{ha_instance="a"}', values: 1+0x10}
      - {series: 'qmgrd_nativeha_active{ha_instance="a"}', values: 1+0x10}
      - {series: 'qmgrd_nativeha_in_sync_instances{ha_instance="a"}', values: 3+0x10}
      - {series: 'qmgrd_listener_bind_failed{listener="L"}', values: 0+0x10}
      - {series: 'qmgrd_nativeha_active{ha_instance="one"}', values: 1+0x10}
      - {series: 'qmgrd_nativeha_in_sync_instances{ha_instance="one"}', values: 1+0x10}
      - {series: 'qmgrd_recovery_group_instances{ha_instance="one",group="a"}', values: 1+0x10}
      - {series: 'qmgrd_store_space_for_puts_bytes', values: 30+0x10}
      - {series: 'qmgrd_store_space_warning_bytes', values: 20+0x10}
      - {series: 'qmgrd_store_damaged_records', values: 0+0x10}
      - {series: 'qmgrd_nativeha_damaged_records{ha_instance="a"}', values: 0+0x10}
      - {series: 'qmgrd_store_repairs_total', values: 2+0x10}
      - {series: 'qmgrd_nativeha_repairs_total{ha_instance="a"}', values: 2+0x10}
      - {series: 'qmgrd_nativeha_rebuilds_total{ha_instance="a"}', values: 1+0x10}
      - {series: 'qmgrd_certificate_expiry_timestamp_seconds{label="later"}', values: 8640000+0x10}
      - {series: 'qmgrd_nativeha_certificate_expiry_timestamp_seconds{ha_instance="a"}', values: 8640000+0x10}
      - {series: 'qmgrd_qsg_available{qsg="G"}', values: 1+0x10}
      - {series: 'qmgrd_qsg_voters{qsg="G"}', values: 3+0x10}
      - {series: 'qmgrd_qsg_voters_active{qsg="G"}', values: 3+0x10}
      - {series: 'qmgrd_qsg_node_healthy{qsg="G"}', values: 1+0x10}
      - {series: 'qmgrd_qsg_store_used_bytes{qsg="G"}', values: 80+0x10}
      - {series: 'qmgrd_qsg_store_ceiling_bytes{qsg="G"}', values: 100+0x10}
      - {series: 'qmgrd_igq_retries{qsg="G"}', values: 0+0x10}
      - {series: 'qmgrd_recovery_connected{group="a"}', values: 1+0x10}
      - {series: 'qmgrd_recovery_lag_seconds{group="a"}', values: 60+0x10}
      - {series: 'qmgrd_recovery_partitioned{group="a"}', values: 0+0x10}
      - {series: 'qmgrd_recovery_live{group="a"}', values: 1+0x10}
      - {series: 'qmgrd_recovery_ready{group="a"}', values: 1+0x10}
      - {series: 'qmgrd_nativeha_ready{ha_instance="a"}', values: 1+0x10}
      - {series: 'qmgrd_nativeha_peer_ready{ha_instance="a", peer="c"}', values: 1+0x10}
      - {series: 'qmgrd_standby_ready{qmgr="A"}', values: 1+0x10}
      - {series: 'qmgrd_recovery_remote_live{group="a"}', values: 0+0x10}
      - {series: 'qmgrd_flow_running{flow="F"}', values: 1+0x10}
      - {series: 'qmgrd_flow_backouts_total{flow="F"}', values: 3+0x10}
      - {series: 'qmgrd_flow_recent_failures{flow="F"}', values: 4+0x10}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples: []
  - name: a queue manager with several instances is down only if none answers
    interval: 1m
    input_series:
      - {series: 'up{job="qmgrd",instance="active",ha_qmgr="QM1"}', values: 1+0x10}
      - {series: 'up{job="qmgrd",instance="replica",ha_qmgr="QM1"}', values: 0+0x10}
      - {series: 'up{job="qmgrd",instance="failed",ha_qmgr="QM2"}', values: 0+0x10}
      - {series: 'up{job="qmgrd",instance="running"}', values: 1+0x10}
      - {series: 'up{job="qmgrd",instance="stopped"}', values: 0+0x10}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{instance="failed"}', value: 1}
          - {labels: '{instance="stopped"}', value: 1}
  - name: a queue manager that disappears is reported for a day, but not one that moves
    interval: 1m
    input_series:
      - {series: 'up{job="qmgrd",instance="a",namespace="shop",pod="qm1-0"}', values: 1+0x10 stale}
      - {series: 'up{job="qmgrd",instance="b",namespace="bank",pod="qm1-0"}', values: 1+0x1500}
      - {series: 'up{job="qmgrd",instance="c",site="east"}', values: 1+0x10 stale}
      - {series: 'up{job="qmgrd",instance="d",site="east"}', values: 1+0x1500}
      - {series: 'up{job="qmgrd",instance="old",namespace="moved",node="1"}', values: 1+0x10 stale}
      - {series: 'up{job="qmgrd",instance="new",namespace="moved",node="2"}', values: _x9 1+0x1500}
      - {series: 'up{job="qmgrd",instance="active",namespace="kept",ha_qmgr="QM1"}', values: 1+0x1500}
      - {series: 'up{job="qmgrd",instance="replica",namespace="kept",ha_qmgr="QM1"}', values: 1+0x10 stale}
      - {series: 'up{job="qmgrd",instance="last",namespace="lost",ha_qmgr="QM1"}', values: 1+0x10 stale}
    promql_expr_test:
      - expr: count without (alertstate, severity, job) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples: []
      - expr: count without (alertstate, severity, job) (ALERTS{alertstate="firing"})
        eval_time: 14m
        exp_samples:
          - {labels: '{alertname="QueueManagerGone",namespace="shop",pod="qm1-0"}', value: 1}
          - {labels: '{alertname="QueueManagerGone",site="east"}', value: 1}
          - {labels: '{alertname="QueueManagerGone",ha_qmgr="QM1",namespace="lost"}', value: 1}
      - expr: count without (alertstate, severity, job) (ALERTS{alertstate="firing"})
        eval_time: 23h
        exp_samples:
          - {labels: '{alertname="QueueManagerGone",namespace="shop",pod="qm1-0"}', value: 1}
          - {labels: '{alertname="QueueManagerGone",site="east"}', value: 1}
          - {labels: '{alertname="QueueManagerGone",ha_qmgr="QM1",namespace="lost"}', value: 1}
      - expr: count without (alertstate, severity, job) (ALERTS{alertstate="firing"})
        eval_time: 25h
        exp_samples: []
  - name: queue managers of one name stay apart, and the instances of one channel do not
    interval: 1m
    input_series:
      - {series: 'ibmmq_channel_status_squash{qmgr="QM1",channel="TO.HUB",instance="a",site="east",connname="x",type="SENDER"}', values: 1+0x10}
      - {series: 'qmgrd_channel_in_doubt{qmgr="QM1",channel="TO.HUB",instance="a",site="east",connname="x",type="SENDER"}', values: 1+0x10}
      - {series: 'ibmmq_channel_status_squash{qmgr="QM1",channel="TO.HUB",instance="b",site="east",connname="x",type="SENDER"}', values: 2+0x10}
      - {series: 'ibmmq_channel_status_squash{qmgr="QM1",channel="TO.HUB",instance="b",site="east",connname="y",type="SENDER"}', values: 1+0x10}
      - {series: 'up{job="qmgrd",instance="a",namespace="shop",ha_qmgr="QM1"}', values: 0+0x10}
      - {series: 'up{job="qmgrd",instance="b",namespace="bank",ha_qmgr="QM1"}', values: 1+0x10}
    promql_expr_test:
      - expr: count without (alertstate, severity, job) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="ChannelNotConnecting",qmgr="QM1",channel="TO.HUB",instance="a",site="east"}', value: 1}
          - {labels: '{alertname="ChannelInDoubt",qmgr="QM1",channel="TO.HUB",instance="a",site="east"}', value: 1}
          - {labels: '{alertname="QueueManagerDown",instance="a",namespace="shop",ha_qmgr="QM1"}', value: 1}
  - name: each fault raises its alert
    interval: 1m
    input_series:
      - {series: 'up{job="qmgrd"}', values: 0+0x10}
      - {series: 'ibmmq_qmgr_queue_manager_file_system_free_space_percentage', values: 5+0x10}
      - {series: 'ibmmq_queue_qfile_current_size{queue="Q"}', values: 81+0x10}
      - {series: 'ibmmq_queue_qfile_max_size{queue="Q"}', values: 100+0x10}
      - {series: 'ibmmq_queue_depth{queue="Q"}', values: 81+0x10}
      - {series: 'ibmmq_queue_attribute_max_depth{queue="Q"}', values: 100+0x10}
      - {series: 'ibmmq_queue_oldest_message_age{queue="Q",usage="NORMAL"}', values: 1000+0x10}
      - {series: 'ibmmq_queue_oldest_message_age{queue="X",usage="XMITQ"}', values: 200+0x10}
      - {series: 'qmgrd_certificate_expiry_timestamp_seconds{label="soon"}', values: 86400+0x10}
      - {series: 'qmgrd_certificate_expiry_timestamp_seconds{label="later"}', values: 8640000+0x10}
      - {series: 'qmgrd_store_damaged_records', values: 1+0x10}
      - {series: 'qmgrd_nativeha_repairs_total', values: 0+1x10}
      - {series: 'qmgrd_store_space_for_puts_bytes', values: 10+0x10}
      - {series: 'qmgrd_store_space_warning_bytes', values: 20+0x10}
      - {series: 'qmgrd_topic_branch_nodes{branch="b"}', values: 0+50000x10}
      - {series: 'qmgrd_memory_level', values: 1+0x10}
      - {series: 'qmgrd_topic_removed_early_total', values: 0+7x10}
      - {series: 'qmgrd_topic_refusals_total', values: 3+0x10}
      - {series: 'qmgrd_dead_letter_messages{queue="DLQ"}', values: 1+0x10}
      - {series: 'ibmmq_channel_status_squash{channel="C"}', values: 1+0x10}
      - {series: 'qmgrd_channel_in_doubt{channel="C"}', values: 1+0x10}
      - {series: 'qmgrd_qsg_available{qsg="G"}', values: 0+0x10}
      - {series: 'qmgrd_qsg_voters{qsg="G"}', values: 3+0x10}
      - {series: 'qmgrd_qsg_voters_active{qsg="G"}', values: 2+0x10}
      - {series: 'qmgrd_qsg_node_healthy{qsg="G"}', values: 0+0x10}
      - {series: 'qmgrd_qsg_store_used_bytes{qsg="G"}', values: 90+0x10}
      - {series: 'qmgrd_qsg_store_ceiling_bytes{qsg="G"}', values: 100+0x10}
      - {series: 'qmgrd_igq_retries{qsg="G"}', values: 1+0x10}
      - {series: 'qmgrd_nativeha_has_quorum{ha_instance="b"}', values: 0+0x10}
      - {series: 'qmgrd_nativeha_active{ha_instance="a"}', values: 1+0x10}
      - {series: 'qmgrd_nativeha_in_sync_instances{ha_instance="a"}', values: 2+0x10}
      - {series: 'qmgrd_nativeha_certificate_expiry_timestamp_seconds{ha_instance="a"}', values: 86400+0x10}
      - {series: 'qmgrd_listener_bind_failed{listener="L"}', values: 1+0x10}
      - {series: 'qmgrd_recovery_connected{group="a"}', values: 0+0x10}
      - {series: 'qmgrd_recovery_lag_seconds{group="a"}', values: 90+0x10}
      - {series: 'qmgrd_recovery_connected{group="b"}', values: 1+0x10}
      - {series: 'qmgrd_recovery_partitioned{group="b"}', values: 1+0x10}
      - {series: 'qmgrd_recovery_live{group="b"}', values: 1+0x10}
      - {series: 'qmgrd_recovery_ready{group="b"}', values: 0+0x10}
      - {series: 'qmgrd_nativeha_ready{ha_instance="b"}', values: 0+0x10}
      - {series: 'qmgrd_nativeha_peer_ready{ha_instance="c", peer="b"}', values: 0+0x10}
      - {series: 'qmgrd_standby_ready{qmgr="B"}', values: 0+0x10}
      - {series: 'qmgrd_recovery_remote_live{group="b"}', values: 1+0x10}
      - {series: 'qmgrd_flow_running{flow="F"}', values: 0+0x10}
      - {series: 'qmgrd_flow_backouts_total{flow="F"}', values: 0+5x10}
      - {series: 'qmgrd_flow_recent_failures{flow="F"}', values: 0+5x10}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="QueueManagerDown"}', value: 1}
          - {labels: '{alertname="LittleSpaceForPuts"}', value: 1}
          - {labels: '{alertname="DataDamaged"}', value: 1}
          - {labels: '{alertname="DataRepaired"}', value: 1}
          - {labels: '{alertname="DiskNearlyFull"}', value: 1}
          - {labels: '{alertname="CertificateExpiring"}', value: 1}
          - {labels: '{alertname="ListenerCannotBind"}', value: 1}
          - {labels: '{alertname="QueueNearlyFull"}', value: 1}
          - {labels: '{alertname="QueueNearSizeLimit"}', value: 1}
          - {labels: '{alertname="MessagesWaiting"}', value: 1}
          - {labels: '{alertname="TransmissionQueueStalled"}', value: 1}
          - {labels: '{alertname="MemoryAlarm"}', value: 1}
          - {labels: '{alertname="TopicBranchGrowing"}', value: 1}
          - {labels: '{alertname="TopicTreeAtLimit"}', value: 1}
          - {labels: '{alertname="DeadLetters"}', value: 1}
          - {labels: '{alertname="ChannelNotConnecting"}', value: 1}
          - {labels: '{alertname="ChannelInDoubt"}', value: 1}
          - {labels: '{alertname="GroupUnavailable"}', value: 1}
          - {labels: '{alertname="GroupVoterDown"}', value: 1}
          - {labels: '{alertname="GroupNodeUnhealthy"}', value: 1}
          - {labels: '{alertname="GroupStoreNearlyFull"}', value: 1}
          - {labels: '{alertname="IntraGroupQueuingStalled"}', value: 1}
          - {labels: '{alertname="NativeHANoQuorum"}', value: 1}
          - {labels: '{alertname="NativeHAReplicaNotInSync"}', value: 1}
          - {labels: '{alertname="NativeHACertificateExpiring"}', value: 1}
          - {labels: '{alertname="RecoveryGroupDisconnected"}', value: 1}
          - {labels: '{alertname="RecoveryGroupBehind"}', value: 1}
          - {labels: '{alertname="RecoveryGroupPartitioned"}', value: 1}
          - {labels: '{alertname="RecoveryGroupNotOneLive"}', value: 1}
          - {labels: '{alertname="NotReadyToTakeOver"}', value: 4}
          - {labels: '{alertname="FlowStopped"}', value: 1}
          - {labels: '{alertname="FlowBackingOut"}', value: 1}
          - {labels: '{alertname="FlowFailing"}', value: 1}
