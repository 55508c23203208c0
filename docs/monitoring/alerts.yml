# Prometheus alert rules, written by `make generate` from Sources/Wire/HealthConditions.
groups:
  - name: martlet
    rules:
      - alert: KafkaNoActiveController
        expr: sum(kafka_controller_kafkacontroller_activecontrollercount) != 1
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "{{ $value }} active controllers; expected exactly one"
          description: >-
            Effect: leaders are not elected, failed brokers are not fenced, and topics, configs and ACLs cannot
            change. Remedy: start the controllers that are down, with their existing data directories; if they
            are running, check their logs for network, certificate and authentication errors, and for slow
            disks. If most of their disks are lost, see martlet metadata-quorum recover.
          condition: quorum-lost
          manual: docs/operations/quorum-recovery.md#a-lost-majority
      - alert: KafkaControllerUnreachable
        expr: martlet_controller_reachable == 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} has no contact with an active controller"
          description: >-
            Effect: it serves outdated metadata, and is fenced when its session expires. Remedy: check its log
            for network, certificate and authentication errors on the controller listener.
          condition: controller-unreachable
          manual: docs/operations/network-faults.md#a-broker-is-isolated
      - alert: KafkaNodeDown
        expr: up{job="martlet"} == 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} is not responding"
          description: >-
            Effect: its partitions have one replica fewer, and another leader if one is in sync. Remedy: restart
            the node or, if it is running, check its network path to the controller; if it is permanently lost,
            move its replicas and unregister it.
          condition: broker-away
          manual: docs/operations/running-a-cluster.md#when-a-node-dies
      - alert: KafkaBrokerFenced
        expr: max(kafka_controller_kafkacontroller_fencedbrokercount) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} brokers are fenced"
          description: >-
            Effect: its partitions have one replica fewer, and another leader if one is in sync. Remedy: restart
            the node or, if it is running, check its network path to the controller; if it is permanently lost,
            move its replicas and unregister it.
          condition: broker-away
          manual: docs/operations/running-a-cluster.md#when-a-node-dies
      - alert: KafkaOfflinePartitions
        expr: max(kafka_controller_kafkacontroller_offlinepartitionscount) > 0
        for: 10s
        labels: {severity: page}
        annotations:
          summary: "{{ $value }} partitions have no leader"
          description: >-
            Effect: clients cannot produce to or consume from them. Remedy: start the brokers that hold their
            replicas, which martlet topics --describe --unavailable-partitions lists. Only if no replica is
            proven complete, consider an UNCLEAN election, which may lose records.
          condition: no-leader
          manual: docs/operations/outages.md#why-a-partition-waits
      - alert: KafkaUnderMinISR
        expr: sum by (instance) (kafka_server_replicamanager_underminisrpartitioncount) > 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "{{ $value }} partitions led by {{ $labels.instance }} reject writes with acks=all"
          description: >-
            Effect: writes with acks=all are rejected (NOT_ENOUGH_REPLICAS). Remedy: start the brokers with the
            missing replicas, or fix the fault that keeps them out of sync.
          condition: under-min-isr
          manual: docs/operations/running-a-cluster.md#when-a-node-dies
      - alert: KafkaUnderReplicatedPartitions
        expr: sum by (instance) (kafka_server_replicamanager_underreplicatedpartitions) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} partitions led by {{ $labels.instance }} are under-replicated"
          description: >-
            Effect: these partitions have fewer in-sync replicas; below min.insync.replicas, writes with
            acks=all are rejected. Remedy: start the follower, or check its log for the reason why it does not
            replicate; martlet topics --describe --under-replicated-partitions shows which replicas are missing.
          condition: out-of-sync
          manual: docs/operations/stalls.md#slow-brokers
      - alert: KafkaReplicationFails
        expr: count by (leader) (martlet_replica_fetch_failing) > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} brokers cannot replicate from broker {{ $labels.leader }}"
          description: >-
            Effect: these partitions have fewer in-sync replicas; below min.insync.replicas, writes with
            acks=all are rejected. Remedy: start the follower, or check its log for the reason why it does not
            replicate; martlet topics --describe --under-replicated-partitions shows which replicas are missing.
          condition: out-of-sync
          manual: docs/operations/stalls.md#slow-brokers
      - alert: KafkaISRFlaps
        expr: sum by (instance) (increase(kafka_server_replicamanager_isrshrinks_total[5m])) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Followers keep leaving the ISR of partitions led by {{ $labels.instance }}"
          description: >-
            Effect: writes with acks=all wait for these followers each time that they fall behind. Remedy: check
            the disks and the network of the replicas that the leader's log names, which are too slow for
            replica.lag.time.max.ms.
          condition: isr-flaps
          manual: docs/operations/stalls.md#slow-brokers
      - alert: KafkaUncleanElection
        expr: max(increase(kafka_controller_controllerstats_uncleanleaderelections_total[5m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "An unclean leader election may have lost acknowledged records"
          description: >-
            Effect: the new leader may lack acknowledged records. Remedy: look for records that the other
            replicas have set aside, and disable unclean.leader.election.enable unless an operator requested the
            election.
          condition: elected-unclean
          manual: docs/operations/damage.md#records-that-were-set-aside
      - alert: KafkaVoterSilent
        expr: martlet_quorum_silent_voters > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} voters do not fetch from the active controller"
          description: >-
            Effect: the quorum tolerates one failure fewer. Remedy: restart the controller; if its disk was
            replaced, remove the old voter and add the new one.
          condition: voter-away
          manual: docs/operations/running-a-cluster.md#replacing-a-disk-or-a-node
      - alert: KafkaLogDirectoryFailed
        expr: sum by (instance) (kafka_log_logmanager_offlinelogdirectorycount) > 0
        labels: {severity: page}
        annotations:
          summary: "{{ $value }} log directories of {{ $labels.instance }} have failed"
          description: >-
            Effect: its replicas are offline until the broker is restarted. Remedy: see the reason in the
            broker's log. Mount or repair the disk, and restart the broker. A new disk loses the partitions that
            have no other replica.
          condition: directory-failed
          manual: docs/operations/running-a-cluster.md#replacing-a-disk-or-a-node
      - alert: KafkaDiskNearlyFull
        expr: martlet_log_directory_free_bytes / martlet_log_directory_size_bytes < 0.1
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.logDirectory }} of {{ $labels.instance }} is {{ $value | humanizePercentage }} free"
          description: >-
            Effect: when the disk is full, the log directory accepts no more records. Remedy: reduce the
            retention of large topics, or move replicas (martlet rebalance).
          condition: disk-nearly-full
          manual: docs/operations/full-disks.md#freeing-space
      - alert: KafkaReplicaDamaged
        expr: martlet_log_damage_errors_total > 0 unless martlet_log_damage_errors_total == martlet_log_damage_errors_total offset 1h
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} has found damaged or missing records within the last hour"
          description: >-
            Effect: the damaged records have one copy fewer until they are repaired. Remedy: keep the other
            replicas running, check the disk, and watch the repair.
          condition: damaged-replica
          manual: docs/operations/damage.md#repair
      - alert: KafkaJournalDamaged
        expr: martlet_log_directory_damaged_journals > 0
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.logDirectory }} of {{ $labels.instance }} may lack acknowledged records"
          description: >-
            Effect: replicas copy the records from their leaders, but a sole replica has lost them. Remedy:
            check the disk. Records after the damage are in martlet set-aside list; produce any others that are
            missing again. Once the replicas are in sync, delete martlet.journal.damaged-N from the log
            directory.
          condition: journal-damaged
          manual: docs/operations/journal.md#a-missing-or-damaged-journal
      - alert: KafkaStrayReplicas
        expr: martlet_log_directory_stray_bytes > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.logDirectory }} of {{ $labels.instance }} keeps stray replicas"
          description: >-
            Effect: no retention frees this space. Remedy: the broker's log-set-aside events give the reasons. A
            stray may have records that the partition lacks or that differ, so compare it with a replica
            (martlet dump-log) before you delete it.
          condition: stray-replicas
          manual: docs/operations/damage.md#strays
      - alert: KafkaRecordsSetAside
        expr: martlet_set_aside_bytes_total > 0 unless martlet_set_aside_bytes_total == martlet_set_aside_bytes_total offset 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has set aside records within the last hour"
          description: >-
            Effect: consumers do not see these records, and no retention frees their space. Remedy: inspect and
            remove them with martlet set-aside on the broker's machine; delete those in __cluster_metadata-0
            once the quorum is healthy.
          condition: set-aside
          manual: docs/operations/damage.md#records-that-were-set-aside
      - alert: KafkaRemoteCopyLags
        expr: martlet_remote_copy_lag_seconds{topic=""} > 900
        labels: {severity: page}
        annotations:
          summary: "Uploads from {{ $labels.instance }} are {{ $value | humanizeDuration }} behind"
          description: >-
            Effect: local retention cannot delete these records, so the disks fill up, and a restore would not
            include them. Remedy: check the broker's log for errors of the remote store, and the topics for open
            transactions.
          condition: upload-lag
          manual: docs/operations/tiered-storage.md#uploads-and-retention
      - alert: KafkaRecoveryPointOld
        expr: martlet_remote_recovery_point_age_seconds > 2 * (martlet_remote_recovery_point_interval_seconds > 0) + 300
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "The cluster has taken no recovery point for {{ $value | humanizeDuration }}"
          description: >-
            Effect: a consistent restore would lose the work that was done since then. Remedy: bring all
            partitions online and resolve any finding of upload-lag or remote-store, then run martlet
            remote-storage backup.
          condition: recovery-point
          manual: docs/operations/tiered-storage.md#recovery-points
      - alert: KafkaRemoteStoreUnusable
        expr: martlet_remote_stopped_partitions > 0
        for: 2m
        labels: {severity: page}
        annotations:
          summary: "Tiered storage has stopped for {{ $value }} partitions of {{ $labels.instance }}"
          description: >-
            Effect: consumers may be unable to read older records, and the disks fill up. Remedy: correct the
            cause that martlet doctor and the broker's log name, such as a missing mount, denied access or a
            store that another cluster has claimed.
          condition: remote-store
          manual: docs/operations/restore.md#the-stores-owner
      - alert: KafkaRemoteCopyFails
        expr: increase(kafka_server_brokertopicmetrics_remotecopyerrors_total{topic=""}[5m]) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot upload segments to the remote store"
          description: >-
            Effect: consumers may be unable to read older records, and the disks fill up. Remedy: correct the
            cause that martlet doctor and the broker's log name, such as a missing mount, denied access or a
            store that another cluster has claimed.
          condition: remote-store
          manual: docs/operations/restore.md#the-stores-owner
      - alert: KafkaRemoteFetchFails
        expr: increase(kafka_server_brokertopicmetrics_remotefetcherrors_total{topic!=""}[5m]) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot read {{ $labels.topic }} from the remote store"
          description: >-
            Effect: consumers cannot read these older records. Remedy: check the store, and the object that the
            broker's log names; martlet remote-storage verify checks all objects.
          condition: remote-read
          manual: docs/operations/tiered-storage.md#reads
      - alert: KafkaFileDescriptorsLow
        expr: process_open_fds{job="martlet"} / process_max_fds{job="martlet"} > 0.7
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its file descriptors"
          description: >-
            Effect: near the limit, the broker rejects connections and keeps reopening log files. Remedy: raise
            the limit to 100000 and restart the broker: LimitNOFILE= in its systemd unit, or in the shell that
            starts it.
          condition: file-descriptors
          manual: docs/operations/stalls.md#no-file-descriptors
      - alert: KafkaClocksApart
        expr: max by (job) (martlet_time_seconds - timestamp(martlet_time_seconds)) - min by (job) (martlet_time_seconds - timestamp(martlet_time_seconds)) > 2
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The nodes' clocks differ by {{ $value | humanizeDuration }}"
          description: >-
            Effect: time-based retention, LogAppendTime and time lag metrics are off by the same amount. Remedy:
            synchronize the clocks with NTP on each machine.
          condition: clocks-apart
          manual: docs/operations/damage.md#wrong-clocks
      - alert: KafkaLogsUncleanable
        expr: sum by (instance) (kafka_log_logcleanermanager_uncleanable_partitions_count) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot compact {{ $value }} logs"
          description: >-
            Effect: compacted topics, including __consumer_offsets, grow without limit. Remedy: remove the cause
            that the broker's log names.
          condition: cleaner
          manual: docs/operations/messages.md#disks-and-logs
      - alert: KafkaCertificateExpiresSoon
        expr: martlet_certificate_expiry_timestamp_seconds - time() < 30 * 86400
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.subject }} in the {{ $labels.store }} of listener {{ $labels.listener }} of {{ $labels.instance }} has expired or expires within 30 days"
          description: >-
            Effect: new connections fail once it has expired. Remedy: renew the certificate, or remove it from
            the store if it is no longer needed; the node reloads its stores without a restart.
          condition: certificate
          manual: docs/operations/tls.md#renewal
      - alert: KafkaCertificateExpires
        expr: martlet_certificate_expiry_timestamp_seconds{store="keystore"} - time() < 3 * 86400
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.subject }} of listener {{ $labels.listener }} of {{ $labels.instance }} has expired or expires within 3 days"
          description: >-
            Effect: new connections fail once it has expired. Remedy: renew the certificate, or remove it from
            the store if it is no longer needed; the node reloads its stores without a restart.
          condition: certificate
          manual: docs/operations/tls.md#renewal
      - alert: KafkaAuthenticationFailures
        expr: sum by (instance, listener) ( increase(kafka_server_socket_server_metrics_failed_authentication_total[5m]) + increase(kafka_server_socket_server_metrics_failed_reauthentication_total[5m])) > 10
        labels: {severity: warning}
        annotations:
          summary: "Authentications fail on listener {{ $labels.listener }} of {{ $labels.instance }}"
          description: >-
            Effect: these clients cannot connect. Remedy: find the addresses and the reasons in the node's log.
          condition: authentication-failures
          manual: docs/operations/security.md#authentication
      - alert: KafkaAccessDenied
        expr: increase(martlet_authorizer_denials_total[5m]) > 10
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} denies requests for lack of an ACL"
          description: >-
            Effect: these requests fail. Remedy: add ACLs for the principals, operations and resources in the
            node's log, if they should have access.
          condition: access-denied
          manual: docs/operations/security.md#acls
      - alert: KafkaEventLoopsBusy
        expr: kafka_network_socketserver_networkprocessoravgidle_percent < 0.2
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The event loops of {{ $labels.instance }} are idle {{ $value | humanizePercentage }} of the time"
          description: >-
            Effect: requests wait for the broker's CPU. Remedy: move leaders to other brokers, or add cores.
          condition: event-loops-busy
          manual: docs/operations/running-a-cluster.md#capacity
      - alert: KafkaThreadStalled
        expr: martlet_stall_cpu_seconds > 0
        labels: {severity: warning}
        annotations:
          summary: "Thread {{ $labels.thread }} of {{ $labels.instance }} spent {{ $value | humanizeDuration }} on {{ $labels.request }} {{ $labels.principal }} {{ $labels.client_id }}"
          description: >-
            Effect: the thread's other clients, or the cluster's heartbeats, waited that long. Remedy: make the
            named client send smaller or fewer such requests, and report the stall as a bug.
          condition: thread-stalled
          manual: docs/operations/stalls.md#long-steps
      - alert: KafkaManyItems
        expr: martlet_items >= martlet_items_warning_level
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} holds {{ $value }} {{ $labels.kind }}"
          description: >-
            Effect: the node may run out of memory, or reject new ones at its limit. Remedy: fix the client that
            creates them, or set a limit above the number that you expect.
          condition: many-items
          manual: docs/operations/limits.md#too-many-items
      - alert: KafkaConsumerLagGrows
        expr: max by (consumergroup) (kafka_consumergroup_max_lag_seconds{consumergroup!="martlet-tables"}) > 300 and on (consumergroup) sum by (consumergroup) (deriv(kafka_consumergroup_lag_sum[10m])) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The group {{ $labels.consumergroup }} is {{ $value | humanizeDuration }} behind"
          description: >-
            Effect: it falls further behind until retention deletes records that it has not read. Remedy: start
            or add consumers; martlet consumer-groups --describe shows the members and the partitions that lag.
          condition: lag-grows
          manual: docs/operations/monitoring.md#lag-in-seconds
      - alert: KafkaQueueBlocked
        expr: max without (reason, limit) (martlet_share_blocking_offset{reason=~"acquired|backoff"}) == max without (reason, limit) (martlet_share_blocking_offset offset 5m)
        labels: {severity: warning}
        annotations:
          summary: "Offset {{ $value }} of {{ $labels.topic }} has held up a share group for five minutes"
          description: >-
            Effect: later records are not delivered until it is finished. Remedy: inspect the record, and fix
            its consumer or skip the record (martlet share-groups --skip-record).
          condition: blocked-key
          manual: docs/guides/queues.md#skip-or-retry-one-record
      - alert: KafkaDeadLettersPending
        expr: martlet_share_pending_dead_letters > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} records of {{ $labels.topic }} wait for their dead-letter topic"
          description: >-
            Effect: rejected records stay unfinished and hold up their partitions; Apache Kafka drops them.
            Remedy: create or correct the topic, or remove it from the group's configs.
          condition: dead-letter-topic
          manual: docs/guides/queues.md#dead-letters
  - name: martlet-links
    rules:
      - alert: KafkaLinkStopped
        expr: sum by (job, link, topic) (martlet_link_stopped_partitions) > 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "Link {{ $labels.link }} no longer copies {{ $value }} partitions of {{ $labels.topic }}"
          description: >-
            Effect: these copies stay read-only, and lack the source's new records. Remedy: follow the remedy
            that martlet link describe shows.
          condition: link-stopped
          manual: docs/operations/links.md#stopped-partitions
      - alert: KafkaLinkLagging
        expr: max by (job, link) (martlet_link_lag_seconds) >= 300
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Link {{ $labels.link }} is {{ $value | humanizeDuration }} behind its source"
          description: >-
            Effect: a failover would lose the records of that time. Remedy: check the source, the network and
            the link's max.bytes.per.second, and whether the link is paused.
          condition: link-lag
          manual: docs/operations/links.md#reading-the-status
      - alert: KafkaLinkFailing
        expr: sum by (job, link, kind) (martlet_link_findings{kind=~"unavailable|denied|conflict|incompatible"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Link {{ $labels.link }} cannot copy everything: {{ $labels.kind }}"
          description: >-
            Effect: some records, offsets or ACLs of the source do not reach this cluster. Remedy: follow the
            remedies that martlet link describe shows. After a promotion, move the source's producers to this
            cluster, and delete the link once its source is gone.
          condition: link-failing
          manual: docs/operations/links.md#reading-the-status
      - alert: KafkaLinkSourceWritten
        expr: sum by (job, link) (martlet_link_findings{kind="source-written"}) > 0
        labels: {severity: page}
        annotations:
          summary: "The source of link {{ $labels.link }} accepts records for topics that were promoted"
          description: >-
            Effect: some records, offsets or ACLs of the source do not reach this cluster. Remedy: follow the
            remedies that martlet link describe shows. After a promotion, move the source's producers to this
            cluster, and delete the link once its source is gone.
          condition: link-failing
          manual: docs/operations/links.md#reading-the-status
  - name: martlet-tables
    rules:
      - alert: KafkaTableStopped
        expr: max by (job, table) (martlet_table_state{state="stopped"}) > 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "Table {{ $labels.table }} is no longer written"
          description: >-
            Effect: queries miss the topic's new records. Remedy: correct the cause, or run the command, that
            martlet tables --describe shows.
          condition: table-stopped
          manual: docs/reference/tables.md#stopped-tables
      - alert: KafkaTableFailing
        expr: max by (job, table) (martlet_table_state{state=~"failing|silent"}) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The writer of table {{ $labels.table }} keeps failing"
          description: >-
            Effect: queries miss the topic's new records. Remedy: check the catalog, the warehouse and the
            schema registry; martlet tables --describe shows the last error.
          condition: table-failing
          manual: docs/guides/tables.md#check-a-table
      - alert: KafkaTableBadRecords
        expr: max by (job, table) (martlet_table_bad_records_total) > 0
        labels: {severity: warning}
        annotations:
          summary: "Table {{ $labels.table }} lacks {{ $value }} records, which are in its error table"
          description: >-
            Effect: queries miss these records; with upsert and cdc, their keys keep the previous rows. Remedy:
            query the error table for the causes, correct them, and run martlet tables replay. Drop the error
            table once you no longer need its other records.
          condition: table-bad-records
          manual: docs/guides/tables.md#bad-records
      - alert: KafkaTableLagging
        expr: max by (job, table) (martlet_table_lag_seconds - martlet_table_commit_interval_seconds) >= 900
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Table {{ $labels.table }} is {{ $value | humanizeDuration }} late"
          description: >-
            Effect: queries miss these records, and the table stops if retention deletes them first. Remedy:
            check the speed of the warehouse and the catalog, and the load of the broker that writes the table.
          condition: table-lag
          manual: docs/guides/tables.md#check-a-table
      - alert: KafkaTableInDoubt
        expr: max by (job, table) (martlet_table_doubt) > 0
        labels: {severity: warning}
        annotations:
          summary: "The rows of table {{ $labels.table }} need a verification"
          description: >-
            Effect: queries may miss records, or return them twice. Remedy: run martlet tables verify. Then
            rebuild the table, or remove its property martlet.doubt.
          condition: table-doubt
          manual: docs/reference/tables.md#rows-in-doubt
  - name: martlet-connect
    rules:
      - alert: KafkaConnectWorkerDown
        expr: up{job="martlet-connect"} == 0
        for: 2m
        labels: {severity: page}
        annotations:
          summary: "The Connect worker {{ $labels.instance }} is not responding"
          description: >-
            Effect: its connectors cannot be managed, and may not be running. Remedy: start the worker or, if it
            is running, check its log and the path to its REST listener.
          condition: worker-unreachable
          manual: docs/guides/connect.md#health
      - alert: KafkaConnectWorkerUnhealthy
        expr: martlet_connect_worker_problems > 0
        for: 2m
        labels: {severity: page}
        annotations:
          summary: "The Connect worker {{ $labels.instance }} cannot use its group or an internal topic"
          description: >-
            Effect: its tasks may have stopped, and the statuses of connectors may be out of date. Remedy:
            correct the cause that the worker's GET /health reports.
          condition: worker-unhealthy
          manual: docs/guides/connect.md#several-workers
      - alert: KafkaConnectorFailed
        expr: kafka_connect_connector_status{status="failed"} > 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "Connector {{ $labels.connector }} has failed"
          description: >-
            Effect: it neither starts nor reconfigures its tasks. Remedy: correct the cause in the connector's
            status, and restart it.
          condition: connector-failed
          manual: docs/guides/connect.md#health
      - alert: KafkaConnectorRetrying
        expr: martlet_connect_connector_retrying > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Connector {{ $labels.connector }} keeps retrying after errors"
          description: >-
            Effect: its tasks keep running, but the topics, groups or tables in its status and any new ones are
            not copied. Remedy: correct the cause in the connector's status; the connector then resumes by
            itself.
          condition: connector-retrying
          manual: docs/guides/connect.md#health
      - alert: KafkaConnectTaskFailed
        expr: kafka_connect_connector_task_status{status="failed"} > 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "Task {{ $labels.task }} of connector {{ $labels.connector }} has failed"
          description: >-
            Effect: it copies no records until it is restarted. Remedy: correct the cause in the task's status,
            and restart it.
          condition: task-failed
          manual: docs/guides/connect.md#health
      - alert: KafkaConnectTaskRetrying
        expr: martlet_connect_task_retrying > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Task {{ $labels.task }} of connector {{ $labels.connector }} keeps retrying after errors"
          description: >-
            Effect: it does not copy the affected records until an attempt succeeds. Remedy: check the system
            that the task's status names; the task then resumes by itself.
          condition: task-retrying
          manual: docs/guides/connect.md#health
      - alert: KafkaConnectTaskStalled
        expr: martlet_connect_task_stalled > 0
        for: 2m
        labels: {severity: page}
        annotations:
          summary: "Task {{ $labels.task }} of connector {{ $labels.connector }} is running, but makes no progress"
          description: >-
            Effect: it falls behind, and may write duplicates. Remedy: check the system that it writes to, and
            any error in its status; if one write of a sink needs longer, raise
            consumer.override.max.poll.interval.ms.
          condition: task-stalled
          manual: docs/guides/connect.md#health
      - alert: KafkaConnectTaskMissedRecords
        expr: martlet_connect_task_missed_records_total > 0 unless martlet_connect_task_missed_records_total == martlet_connect_task_missed_records_total offset 1h
        labels: {severity: page}
        annotations:
          summary: "Task {{ $labels.task }} of connector {{ $labels.connector }} has missed records that were deleted before it read them"
          description: >-
            Effect: the copy has a gap. Remedy: find the partition and the offsets in the worker's log, and
            raise the topic's retention or the connector's tasks.max.
          condition: task-missed-records
          manual: docs/guides/connect.md#health
      - alert: KafkaConnectTaskRestarts
        expr: martlet_connect_task_recent_exits > 2
        labels: {severity: warning}
        annotations:
          summary: "Task {{ $labels.task }} of connector {{ $labels.connector }} has exited {{ $value }} times in ten minutes"
          description: >-
            Effect: it falls behind, and each restart can duplicate records. Remedy: find the cause of the exits
            in the worker's log.
          condition: task-restarts
          manual: docs/guides/connect.md#health
      - alert: KafkaConnectJVMRestarts
        expr: martlet_connect_java_recent_exits > 2
        labels: {severity: page}
        annotations:
          summary: "The JVM of {{ $labels.instance }} has exited {{ $value }} times in ten minutes"
          description: >-
            Effect: all Java connectors of the worker keep starting again, and can duplicate records. Remedy:
            find the cause in the worker's log; if the JVM runs out of memory, raise -Xmx in
            martlet.connect.java.options.
          condition: jvm-restarts
          manual: docs/guides/java-connectors.md#failures
  - name: martlet-self-healing
    rules:
      - alert: KafkaBrokerIsolated
        expr: martlet_broker_isolated > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has outdated metadata, and closes client connections"
          description: >-
            Effect: it serves outdated metadata, and is fenced when its session expires. Remedy: check its log
            for network, certificate and authentication errors on the controller listener.
          condition: controller-unreachable
          manual: docs/operations/network-faults.md#a-broker-is-isolated
      - alert: KafkaElectionWaits
        expr: martlet_elections_waiting > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} partitions wait for an election: {{ $labels.reason }}"
          description: >-
            Effect: clients cannot produce to or consume from them. Remedy: start the brokers that hold their
            replicas, which martlet topics --describe --unavailable-partitions lists. Only if no replica is
            proven complete, consider an UNCLEAN election, which may lose records.
          condition: no-leader
          manual: docs/operations/outages.md#why-a-partition-waits
      - alert: KafkaDiskFull
        expr: martlet_log_directory_full > 0
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.logDirectory }} of {{ $labels.instance }} rejects produce requests"
          description: >-
            Effect: the partitions that it cannot hand over reject produce requests. Remedy: lower the
            retention, delete records or topics, or enlarge the disk, but do not remove segment files; writes
            then resume without a restart.
          condition: disk-full
          manual: docs/operations/full-disks.md#freeing-space
      - alert: KafkaDiskSlow
        expr: martlet_log_directory_slow > 0 or martlet_log_sync_age_seconds >= 2
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Syncs in {{ $labels.logDirectory }} of {{ $labels.instance }} are slow"
          description: >-
            Effect: its replicas withdraw if their peers are far faster; writes to the others wait for it.
            Remedy: check the disk's health, load and throughput limits; the replicas return once syncs are
            fast.
          condition: disk-slow
          manual: docs/operations/stalls.md#slow-brokers
      - alert: KafkaDiskStalled
        expr: martlet_log_directory_stalled > 0
        labels: {severity: page}
        annotations:
          summary: "A sync in {{ $labels.logDirectory }} of {{ $labels.instance }} hangs"
          description: >-
            Effect: writes to the partitions that it cannot hand over time out. Remedy: check the disk and the
            kernel log; the replicas return once syncs are fast.
          condition: disk-stalled
          manual: docs/operations/stalls.md#hung-disks
      - alert: KafkaMetadataDiskStalled
        expr: martlet_controller_thread_blocked_seconds > 10
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} has applied no metadata for {{ $value | humanizeDuration }}"
          description: >-
            Effect: it neither applies metadata nor votes. Remedy: check the disk of metadata.log.dir and the
            kernel log.
          condition: metadata-disk
          manual: docs/operations/quorum-recovery.md#a-hung-metadata-disk
      - alert: KafkaReplicasWithdrawn
        expr: martlet_withdrawn_replicas > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has withdrawn {{ $value }} replicas: {{ $labels.reason }}"
          description: >-
            Effect: these partitions have one in-sync replica fewer. Remedy: fix the broker's disk, network or
            limit of open files, according to the reason; the replicas then return by themselves.
          condition: withdrawn-replicas
          manual: docs/operations/stalls.md#withdrawn-replicas
      - alert: KafkaRepairSlow
        expr: martlet_damaged_replicas > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} replicas of {{ $labels.instance }} are still damaged"
          description: >-
            Effect: the damaged records have one copy fewer until they are repaired. Remedy: keep the other
            replicas running, check the disk, and watch the repair.
          condition: damaged-replica
          manual: docs/operations/damage.md#repair
      - alert: KafkaRepairBlocked
        expr: martlet_blocked_repairs > 0
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} cannot repair {{ $value }} segments"
          description: >-
            Effect: consumers cannot read past the damaged records. Remedy: remove the cause that martlet scrub
            status names, such as a stopped broker or an omitted log directory; only if no intact copy exists,
            restore the files from a backup or accept the loss.
          condition: repair-blocked
          manual: docs/operations/damage.md#accepting-a-loss
      - alert: KafkaReplicasDiffer
        expr: martlet_scrub_differing_partitions > 0
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "{{ $value }} partitions of {{ $labels.instance }} have replicas with different records"
          description: >-
            Effect: the records that consumers get depend on the replica that they read. Remedy: wait for the
            repair, or take the step that the status names for the partition.
          condition: replicas-differ
          manual: docs/operations/scrubbing.md#differences
      - alert: KafkaScrubOverdue
        expr: martlet_scrub_overdue > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot verify its logs within martlet.scrub.interval.ms"
          description: >-
            Effect: damage to old records stays undetected for longer. Remedy: raise
            martlet.scrub.bytes.per.second or the interval.
          condition: scrub-overdue
          manual: docs/operations/scrubbing.md#an-overdue-pass
      - alert: KafkaMetadataDamaged
        expr: martlet_metadata_damage_total > 0 unless martlet_metadata_damage_total == martlet_metadata_damage_total offset 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has found damaged metadata within the last hour"
          description: >-
            Effect: the node replaces such files, but its disk may damage more. Remedy: check the disk of
            metadata.log.dir and the kernel log; a restart then clears this finding.
          condition: metadata-damaged
          manual: docs/operations/quorum-recovery.md#damaged-metadata
      - alert: KafkaMetadataIncomplete
        expr: martlet_metadata_incomplete > 0
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} lacks part of the metadata log, and does not vote"
          description: >-
            Effect: it does not vote until it has copied the metadata from the active controller. Remedy: start
            the other controllers, and check the disk.
          condition: metadata-incomplete
          manual: docs/operations/quorum-recovery.md#damaged-metadata
      - alert: KafkaFencingDeferred
        expr: martlet_fencing_deferred_brokers > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has lost contact with most brokers, and delays their fencing"
          description: >-
            Effect: if these brokers are down, their partitions get new leaders late. Remedy: check the network
            and the load of the active controller.
          condition: fencing-deferred
          manual: docs/operations/network-faults.md#many-brokers-lose-the-controller
      - alert: KafkaMetadataStalled
        expr: martlet_metadata_stalled_brokers > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} brokers are fenced because their metadata does not advance"
          description: >-
            Effect: these brokers stay fenced until they catch up. Remedy: check their metadata disks, and the
            MTU of the path to the controller.
          condition: metadata-stalled
          manual: docs/operations/network-faults.md#a-broker-receives-no-metadata
      - alert: KafkaPeerMisrouted
        expr: increase(martlet_misrouted_connections_total[2m]) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} keeps reaching the wrong node at a peer's address"
          description: >-
            Effect: the node cannot reach that peer. Remedy: correct DNS or advertised.listeners for the address
            that the node's log names.
          condition: peer-misrouted
          manual: docs/operations/network-faults.md#an-address-leads-to-the-wrong-node
      - alert: KafkaSlowSenders
        expr: martlet_memory_blocked_connections > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} connections of {{ $labels.instance }} wait for memory behind slow senders"
          description: >-
            Effect: large requests are delayed. Remedy: find the clients in the broker's log, or raise
            martlet.memory.max.
          condition: slow-senders
          manual: docs/operations/network-faults.md#slow-senders
