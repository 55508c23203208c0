{{/* The server.properties of all nodes. It depends on no replica count above 3, so scaling restarts no node. */}}
{{- define "martlet.serverProperties" -}}
{{- $protocol := include "martlet.protocol" . }}
{{- $replicas := min 3 .Values.brokers.replicas }}
{{- $defaults := dict "default.replication.factor" $replicas "min.insync.replicas" (max 1 (sub $replicas 1)) }}
{{- $fixed := dict
  "log.dirs" "/var/lib/martlet/data"
  "controller.listener.names" "CONTROLLER"
  "inter.broker.listener.name" "INTERNAL"
  "listener.security.protocol.map" (printf "CLIENT:%[1]s,INTERNAL:%[1]s,CONTROLLER:%[1]s,EXTERNAL:%[1]s" $protocol)
  "martlet.admin.listener" "0.0.0.0:9404" }}
{{- with .Values.tieredStorage.location }}{{ $_ := set $fixed "martlet.remote.storage" . }}{{ end }}
{{- if .Values.rack.enabled }}
{{- $_ := set $defaults "replica.selector.class" "org.apache.kafka.common.replica.RackAwareReplicaSelector" }}
{{- end }}
{{- if .Values.tls.enabled }}
{{- $_ := merge $fixed (dict
  "ssl.keystore.type" "PEM" "ssl.keystore.location" "/tmp/keystore.pem"
  "ssl.truststore.type" "PEM" "ssl.truststore.location" "/etc/tls/ca.crt") }}
{{- end }}
{{- if .Values.sasl.enabled }}
{{- $_ := merge $defaults (dict
  "sasl.enabled.mechanisms" "SCRAM-SHA-512"
  "authorizer.class.name" "org.apache.kafka.metadata.authorizer.StandardAuthorizer") }}
{{- $_ = merge $fixed (dict
  "super.users" (concat (list "User:node" "User:admin") .Values.sasl.superUsers | join ";")
  "sasl.mechanism.inter.broker.protocol" "PLAIN" "sasl.mechanism.controller.protocol" "PLAIN") }}
{{- /* The table writer authenticates as Connect does, unless `config` gives it credentials. */}}
{{- if and (hasKey .Values.config "martlet.table.warehouse") (not (hasKey .Values.config "martlet.table.client.sasl.jaas.config")) }}
{{- $_ = merge $defaults (dict
  "martlet.table.client.sasl.mechanism" "SCRAM-SHA-512"
  "martlet.table.client.sasl.jaas.config"
  `org.apache.kafka.common.security.scram.ScramLoginModule required username="admin" password="${env:ADMIN_PASSWORD}";`) }}
{{- end }}
{{- end }}
{{- $_ := merge $fixed (dict
  "config.providers" "env,file,dir"
  "config.providers.env.class" "org.apache.kafka.common.config.provider.EnvVarConfigProvider"
  "config.providers.file.class" "org.apache.kafka.common.config.provider.FileConfigProvider"
  "config.providers.dir.class" "org.apache.kafka.common.config.provider.DirectoryConfigProvider") }}
{{- range list "internal" "controller" }}
{{- if $.Values.sasl.enabled }}
{{- $_ := set $fixed (printf "listener.name.%s.sasl.enabled.mechanisms" .) "PLAIN" }}
{{- $_ = set $fixed (printf "listener.name.%s.plain.sasl.jaas.config" .)
  `org.apache.kafka.common.security.plain.PlainLoginModule required username="node" password="${env:NODE_PASSWORD}" user_node="${env:NODE_PASSWORD}";` }}
{{- else if $.Values.tls.enabled }}
{{- $_ := set $fixed (printf "listener.name.%s.ssl.client.auth" .) "required" }}
{{- end }}
{{- end }}
{{- $derived := list "node.id" "broker.id" "process.roles" "listeners" "advertised.listeners" "log.dir" "metadata.log.dir" "controller.quorum.voters" "controller.quorum.bootstrap.servers" (ternary "broker.rack" "" .Values.rack.enabled) }}
{{- range $key, $value := .Values.config }}
{{- if or (hasKey $fixed $key) (has $key $derived) }}
{{- fail (printf "The chart sets %s itself. Remove it from config." $key) }}
{{- end }}
{{- $_ := set $defaults $key (ternary (include "martlet.balance" $) $value (eq $key "martlet.balance")) }}
{{- end }}
{{- include "martlet.properties" (merge $defaults $fixed) | trim }}
{{- end }}

{{/* The value of martlet.balance in `config`, if any. YAML reads an unquoted `on` or `off` as a boolean. */}}
{{- define "martlet.balance" -}}
{{- $value := get .Values.config "martlet.balance" }}
{{- if kindIs "bool" $value }}{{ ternary "on" "off" $value }}{{ else }}{{ $value }}{{ end }}
{{- end }}

{{/* The fields that a node adds to "martlet.pod". Takes (list $ POOL CLUSTER-ID). */}}
{{- define "martlet.nodePod" -}}
{{- $ := first . }}
{{- $pool := index . 1 }}
{{- $name := include "martlet.name" $ }}
{{- $shutdownSeconds := 90 }}
{{- $isBroker := eq $pool "broker" -}}
serviceAccountName: {{ $name }}
terminationGracePeriodSeconds: {{ add $shutdownSeconds (include "martlet.restartGuard" $ | fromJson).waitSeconds }}
volumes:
  # A rollback to an older chart deletes it before these pods.
  - {name: nodes, configMap: {name: {{ $name }}-nodes, optional: true}}
topologySpreadConstraints:
  {{- range list "kubernetes.io/hostname" "topology.kubernetes.io/zone" }}
  - maxSkew: 1
    topologyKey: {{ . }}
    whenUnsatisfiable: ScheduleAnyway
    labelSelector:
      matchLabels: {{- include "martlet.selector" (list $ $pool) | nindent 8 }}
  {{- end }}
container:
  env:
    - {name: POOL, value: {{ $pool }}}
    - {name: FIRST_NODE_ID, value: "{{ ternary 0 9000 $isBroker }}"}
    - {name: CLUSTER_ID, value: {{ last . | quote }}}
    {{- if $.Values.clusterId }}
    - {name: IS_CLUSTER_ID_SET, value: "true"}
    {{- end }}
    - {name: UNGUARDED, value: {{ $name }}-unguarded.{{ include "martlet.domain" $ }}}
    {{- /* Not in the ConfigMap, which would change even if the StatefulSet is rejected. */}}
    - {name: MARTLET_CONTROLLER_QUORUM_VOTERS, value: {{ include "martlet.voters" $ | quote }}}
    {{- if and $isBroker $.Values.rack.enabled }}
    - name: MARTLET_BROKER_RACK
      valueFrom: {fieldRef: {fieldPath: "metadata.labels['{{ $.Values.rack.label }}']"}}
    {{- end }}
    {{- if and $isBroker $.Values.external.enabled }}
    - name: EXTERNAL_HOST
      {{- with $.Values.external.domain }}
      value: $(POD_NAME).{{ . }}
      {{- else }}
      valueFrom: {fieldRef: {fieldPath: status.hostIP}}
      {{- end }}
    {{- if eq $.Values.external.type "NodePort" }}
    - {name: FIRST_NODE_PORT, value: "{{ $.Values.external.firstNodePort }}"}
    {{- end }}
    {{- end }}
  {{- with $.Values.tieredStorage.existingSecret }}
  envFrom: [{secretRef: {name: {{ quote . }}}}]
  {{- end }}
  ports:
    - {name: controller, containerPort: 9093}
    - {name: metrics, containerPort: 9404}
    {{- if $isBroker }}
    - {name: client, containerPort: 9092}
    - {name: internal, containerPort: 9094}
    {{- end }}
  lifecycle:
    preStop:
      exec:
        command: {{- include "martlet.command" (list $ (list "pool" "await-turn")) | nindent 10 }}
  # Recovering large logs may take long.
  startupProbe:
    httpGet: {path: /health, port: metrics}
    periodSeconds: 2
    failureThreshold: 1800
    terminationGracePeriodSeconds: {{ $shutdownSeconds }}
  livenessProbe:
    httpGet: {path: /health, port: metrics}
    timeoutSeconds: 5
    failureThreshold: 6
    terminationGracePeriodSeconds: {{ $shutdownSeconds }}
  readinessProbe:
    httpGet: {path: "/ready?in-sync", port: metrics}
    periodSeconds: 2
    timeoutSeconds: 5
  volumeMounts:
    - {name: data, mountPath: /var/lib/martlet}
    - {name: nodes, mountPath: /etc/nodes, readOnly: true}
{{- end }}
