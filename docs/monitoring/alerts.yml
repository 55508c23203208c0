# Alert rules for Prometheus; docs/operations/monitoring.md describes the response to each.
groups:
  - name: martlet
    rules:
      - alert: KafkaNodeDown
        expr: up{job="martlet"} == 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} is not responding"
          description: "Its partitions have moved to other leaders and lack one replica. Restart the node."
      - alert: KafkaNoActiveController
        expr: sum(kafka_controller_kafkacontroller_activecontrollercount) != 1
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "{{ $value }} active controllers; expected exactly one"
          description: >-
            Without an active controller, leaders are not elected and topics cannot be created. Check
            that a majority of the controllers is running. If their disks are lost, see
            martlet metadata-quorum recover.
      - alert: KafkaOfflinePartitions
        expr: max(kafka_controller_kafkacontroller_offlinepartitionscount) > 0
        for: 10s
        labels: {severity: page}
        annotations:
          summary: "{{ $value }} partitions have no leader"
          description: >-
            Clients cannot produce to them or fetch from them. Start the brokers that host them;
            martlet topics --describe --unavailable-partitions lists the replicas.
      - alert: KafkaUnderMinISR
        expr: sum by (instance) (kafka_server_replicamanager_underminisrpartitioncount) > 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "{{ $value }} partitions led by {{ $labels.instance }} reject writes with acks=all"
          description: >-
            Fewer replicas are in sync than min.insync.replicas. Restart the missing brokers.
      - alert: KafkaUnderReplicatedPartitions
        expr: sum by (instance) (kafka_server_replicamanager_underreplicatedpartitions) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} partitions led by {{ $labels.instance }} are under-replicated"
          description: >-
            A broker is offline or slow. martlet topics --describe --under-replicated-partitions shows
            which replicas are missing from the ISR.
      - alert: KafkaLogDirectoryFailed
        expr: sum by (instance) (kafka_log_logmanager_offlinelogdirectorycount) > 0
        labels: {severity: page}
        annotations:
          summary: "{{ $value }} log directories of {{ $labels.instance }} have failed"
          description: "Mount or repair the disk, and restart the broker. A new disk loses the partitions that have no other replica."
      - alert: KafkaReplicaDamaged
        expr: martlet_log_damage_errors_total > 0 unless martlet_log_damage_errors_total == martlet_log_damage_errors_total offset 1h
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} has found damaged or missing records within the last hour"
          description: "Its log names the files. The broker repairs them if an intact copy exists. Check the disk."
      - alert: KafkaRecordsSetAside
        expr: martlet_set_aside_bytes_total > 0 unless martlet_set_aside_bytes_total == martlet_set_aside_bytes_total offset 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has set aside records within the last hour"
          description: "Its log shows whether they were committed. Inspect them with martlet set-aside."
      - alert: KafkaDiskNearlyFull
        expr: martlet_log_directory_free_bytes / martlet_log_directory_size_bytes < 0.1
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.logDirectory }} of {{ $labels.instance }} is {{ $value | humanizePercentage }} free"
          description: "Shorten the retention of large topics, or move replicas to other brokers."
      - alert: KafkaUncleanElection
        expr: max(increase(kafka_controller_controllerstats_uncleanleaderelections_total[5m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "An unclean leader election may have lost acknowledged records"
          description: "Either unclean.leader.election.enable is set, or an operator requested the election."
      - alert: KafkaEventLoopsBusy
        expr: kafka_network_socketserver_networkprocessoravgidle_percent < 0.2
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The event loops of {{ $labels.instance }} are idle {{ $value | humanizePercentage }} of the time"
          description: "Move leaders to other brokers, or add cores."
      - alert: KafkaConsumerLagGrows
        expr: >-
          max by (consumergroup) (kafka_consumergroup_max_lag_seconds{consumergroup!="martlet-tables"}) > 300
          and on (consumergroup)
          sum by (consumergroup) (deriv(kafka_consumergroup_lag_sum[10m])) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The group {{ $labels.consumergroup }} is {{ $value | humanizeDuration }} behind"
          description: >-
            The group consumes more slowly than records are produced, or has stopped.
            martlet consumer-groups --describe shows its members.
      - alert: KafkaControllerUnreachable
        expr: martlet_controller_reachable == 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} has no contact with an active controller"
          description: >-
            The quorum has lost its majority, or this node cannot connect or authenticate to it.
            martlet doctor shows which.
      - alert: KafkaReplicationFails
        expr: count by (leader) (martlet_replica_fetch_failing) > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} brokers cannot replicate from broker {{ $labels.leader }}"
          description: "The label reason of martlet_replica_fetch_failing has the cause."
      - alert: KafkaISRFlaps
        expr: sum by (instance) (increase(kafka_server_replicamanager_isrshrinks_total[5m])) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Followers keep leaving the ISR of partitions led by {{ $labels.instance }}"
          description: >-
            A follower or its network is too slow for replica.lag.time.max.ms. The leader's isr-shrank
            events name the partitions and replicas.
      - alert: KafkaAuthenticationFailures
        expr: >-
          sum by (instance, listener) (
          increase(kafka_server_socket_server_metrics_failed_authentication_total[5m])
          + increase(kafka_server_socket_server_metrics_failed_reauthentication_total[5m])) > 10
        labels: {severity: warning}
        annotations:
          summary: "Authentications fail on listener {{ $labels.listener }} of {{ $labels.instance }}"
          description: "The node's authentication-failed and tls-failed events have the addresses and reasons."
      - alert: KafkaAccessDenied
        expr: increase(martlet_authorizer_denials_total[5m]) > 10
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} denies requests for lack of an ACL"
          description: "The node's access-denied events name the principals, operations and resources."
      - alert: KafkaCertificateExpiresSoon
        expr: martlet_certificate_expiry_timestamp_seconds - time() < 30 * 86400
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ $labels.subject }} in the {{ $labels.store }} of listener {{ $labels.listener }} of
            {{ $labels.instance }} has expired or expires within 30 days
          description: "Replace the certificate in the store, or remove it if it is no longer needed."
      - alert: KafkaCertificateExpires
        expr: martlet_certificate_expiry_timestamp_seconds{store="keystore"} - time() < 3 * 86400
        labels: {severity: page}
        annotations:
          summary: >-
            {{ $labels.subject }} of listener {{ $labels.listener }} of {{ $labels.instance }} has expired
            or expires within 3 days
          description: "New connections fail once it has expired. The node reloads its key store without a restart."
      - alert: KafkaRemoteCopyLags
        expr: martlet_remote_copy_lag_seconds{topic=""} > 900
        labels: {severity: page}
        annotations:
          summary: "Uploads from {{ $labels.instance }} are {{ $value | humanizeDuration }} behind"
          description: >-
            Segments stay on local disk until they are uploaded, and a restore would not include them.
            The store is down or too slow, or a transaction is open. martlet doctor names the topics.
      - alert: KafkaRecoveryPointOld
        expr: >-
          martlet_remote_recovery_point_age_seconds
          > 2 * (martlet_remote_recovery_point_interval_seconds > 0) + 300
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "The cluster has taken no recovery point for {{ $value | humanizeDuration }}"
          description: >-
            A consistent restore would lose the work that was done since then. A partition is offline,
            or the store is down or too slow. martlet doctor names the cause.
      - alert: KafkaRemoteCopyFails
        expr: increase(kafka_server_brokertopicmetrics_remotecopyerrors_total{topic=""}[5m]) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot upload segments to the remote store"
          description: "The node's log has the store's response."
      - alert: KafkaRemoteFetchFails
        expr: increase(kafka_server_brokertopicmetrics_remotefetcherrors_total{topic!=""}[5m]) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot read {{ $labels.topic }} from the remote store"
          description: >-
            The store is down, or an object is missing or corrupt. The node's log names the object, and
            martlet remote-storage verify checks all of them.
  - name: martlet-links
    rules:
      - alert: KafkaLinkStopped
        expr: sum by (job, link, topic) (martlet_link_stopped_partitions) > 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "Link {{ $labels.link }} no longer copies {{ $value }} partitions of {{ $labels.topic }}"
          description: "martlet link describe shows the cause and the remedy."
      - alert: KafkaLinkLagging
        expr: max by (job, link) (martlet_link_lag_seconds) >= 300
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Link {{ $labels.link }} is {{ $value | humanizeDuration }} behind its source"
          description: "A failover would lose these records. Check the source, and whether the link is paused or throttled."
      - alert: KafkaLinkFailing
        expr: sum by (job, link, kind) (martlet_link_findings{kind=~"unavailable|denied|conflict"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Link {{ $labels.link }} cannot copy everything: {{ $labels.kind }}"
          description: "martlet link describe lists the problems. Delete a promoted link whose source is gone."
      - alert: KafkaLinkSourceWritten
        expr: sum by (job, link) (martlet_link_findings{kind="source-written"}) > 0
        labels: {severity: page}
        annotations:
          summary: "The source of link {{ $labels.link }} accepts records for topics that were promoted"
          description: "Both clusters are being written. Move the source's producers to this cluster."
  - name: martlet-tables
    rules:
      - alert: KafkaTableStopped
        expr: max by (job, table) (martlet_table_state{state="stopped"}) > 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "Table {{ $labels.table }} is no longer written"
          description: "martlet tables --describe shows the cause and the remedy."
      - alert: KafkaTableFailing
        expr: max by (job, table) (martlet_table_state{state=~"failing|silent"}) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The writer of table {{ $labels.table }} keeps failing"
          description: "martlet tables --describe shows the last error."
      - alert: KafkaTableLagging
        expr: max by (job, table) (martlet_table_lag_seconds - martlet_table_commit_interval_seconds) >= 900
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Table {{ $labels.table }} is {{ $value | humanizeDuration }} late"
          description: "Queries miss these records, and the table stops if retention deletes them first."
  - name: martlet-self-healing
    rules:
      - alert: KafkaDiskFull
        expr: martlet_log_directory_full > 0
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.logDirectory }} of {{ $labels.instance }} rejects produce requests"
          description: "Lower the retention, delete records or enlarge the disk. Do not remove segment files."
      - alert: KafkaDiskSlow
        expr: martlet_log_directory_slow > 0 or martlet_log_sync_age_seconds >= 2
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Syncs in {{ $labels.logDirectory }} of {{ $labels.instance }} are slow"
          description: "Writes with acks=all wait for them. Check the disk and its load."
      - alert: KafkaDiskStalled
        expr: martlet_log_directory_stalled > 0
        labels: {severity: page}
        annotations:
          summary: "A sync in {{ $labels.logDirectory }} of {{ $labels.instance }} hangs"
          description: "The broker hands over its partitions where it can. Check the disk and the kernel log."
      - alert: KafkaMetadataDiskStalled
        expr: martlet_controller_thread_blocked_seconds > 10
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} has applied no metadata for {{ $value | humanizeDuration }}"
          description: "Check the disk of metadata.log.dir and the kernel log."
      - alert: KafkaReplicasWithdrawn
        expr: martlet_withdrawn_replicas > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has withdrawn {{ $value }} replicas: {{ $labels.reason }}"
          description: "They rejoin the ISR once the fault of the broker's disk or network has ended."
      - alert: KafkaRepairSlow
        expr: martlet_damaged_replicas > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} replicas of {{ $labels.instance }} are still damaged"
          description: "martlet scrub status shows the progress of their repair."
      - alert: KafkaRepairBlocked
        expr: martlet_blocked_repairs > 0
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} cannot repair {{ $value }} segments"
          description: "Start the brokers with the other replicas. martlet scrub status names the records."
      - alert: KafkaReplicasDiffer
        expr: martlet_scrub_differing_partitions > 0
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "{{ $value }} partitions of {{ $labels.instance }} have replicas with different records"
          description: "martlet scrub status names the offsets, and the repair or the remedy."
      - alert: KafkaScrubOverdue
        expr: martlet_scrub_overdue > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot verify its logs within martlet.scrub.interval.ms"
          description: "Raise martlet.scrub.bytes.per.second or the interval."
      - alert: KafkaElectionWaits
        expr: martlet_elections_waiting > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} partitions wait for an election: {{ $labels.reason }}"
          description: "For replicas, start the offline brokers. For unproven, consider an UNCLEAN election."
      - alert: KafkaMetadataDamaged
        expr: martlet_metadata_damage_total > 0 unless martlet_metadata_damage_total == martlet_metadata_damage_total offset 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has found damaged metadata within the last hour"
          description: "The node replaces the files. Check its disk."
      - alert: KafkaMetadataIncomplete
        expr: martlet_metadata_incomplete > 0
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} lacks part of the metadata log, and does not vote"
          description: "It needs an active controller to copy from. Start the other controllers."
      - alert: KafkaFencingDeferred
        expr: martlet_fencing_deferred_brokers > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has lost contact with most brokers, and delays their fencing"
          description: "Check the network and the load of the active controller."
      - alert: KafkaMetadataStalled
        expr: martlet_metadata_stalled_brokers > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} brokers are fenced because their metadata does not advance"
          description: "Check their metadata disks, and the MTU of the path to the controller."
      - alert: KafkaBrokerIsolated
        expr: martlet_broker_isolated > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has outdated metadata, and closes client connections"
          description: "Check its network path to the active controller."
      - alert: KafkaPeerMisrouted
        expr: increase(martlet_misrouted_connections_total[2m]) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} keeps reaching the wrong node at a peer's address"
          description: "Its peer-misrouted events name the address. Correct DNS or advertised.listeners."
      - alert: KafkaSlowSenders
        expr: martlet_memory_blocked_connections > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} connections of {{ $labels.instance }} wait for memory behind slow senders"
          description: "Find the clients in the node's log, or raise martlet.memory.max."
