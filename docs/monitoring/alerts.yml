# Alert rules for Prometheus; docs/operations/monitoring.md says what to do about each.
groups:
  - name: martlet
    rules:
      - alert: KafkaNodeDown
        expr: up{job="martlet"} == 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          description: "Its partitions have other leaders, and one replica less. Start it again."
      - alert: KafkaNoActiveController
        expr: sum(kafka_controller_kafkacontroller_activecontrollercount) != 1
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "{{ $value }} active controllers, where there must be one"
          description: >-
            Without one no leader is elected and no topic made. Look at which controllers run: a
            majority of them elects one.
      - alert: KafkaOfflinePartitions
        expr: max(kafka_controller_kafkacontroller_offlinepartitionscount) > 0
        for: 10s
        labels: {severity: page}
        annotations:
          summary: "{{ $value }} partitions have no leader"
          description: >-
            Nobody reads or writes them. Start the brokers that hold them:
            martlet topics --describe --unavailable-partitions names them.
      - alert: KafkaUnderMinISR
        expr: sum by (instance) (kafka_server_replicamanager_underminisrpartitioncount) > 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "{{ $value }} partitions led by {{ $labels.instance }} take no writes with acks=all"
          description: >-
            Fewer replicas are in sync than min.insync.replicas. Bring the missing brokers back.
      - alert: KafkaUnderReplicatedPartitions
        expr: sum by (instance) (kafka_server_replicamanager_underreplicatedpartitions) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} partitions led by {{ $labels.instance }} lack replicas in sync"
          description: >-
            A broker is away or slow: martlet topics --describe --under-replicated-partitions says
            which.
      - alert: KafkaLogDirectoryFailed
        expr: sum by (instance) (kafka_log_logmanager_offlinelogdirectorycount) > 0
        labels: {severity: page}
        annotations:
          summary: "{{ $value }} log directories of {{ $labels.instance }} have failed"
          description: "Replace the disk and start the broker again: it fetches what it has lost."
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
          summary: "A replica leads that may lack acknowledged records"
          description: "unclean.leader.election.enable allows it, or somebody asked for it."
      - alert: KafkaEventLoopsBusy
        expr: kafka_network_socketserver_networkprocessoravgidle_percent < 0.2
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The event loops of {{ $labels.instance }} are idle {{ $value | humanizePercentage }} of the time"
          description: "Move leaders elsewhere, or give it more cores."
      - alert: KafkaConsumerLagGrows
        expr: >-
          max by (consumergroup) (kafka_consumergroup_max_lag_seconds) > 300
          and on (consumergroup)
          sum by (consumergroup) (deriv(kafka_consumergroup_lag_sum[10m])) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The group {{ $labels.consumergroup }} is {{ $value | humanizeDuration }} behind"
          description: >-
            It reads less than is written, or not at all: martlet consumer-groups --describe shows
            its members.
