apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "martlet.metadata" (list . "") | nindent 2 }}
  annotations: {{ toJson .Values.serviceAccount.annotations }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "martlet.metadata" (list . "") | nindent 2 }}
spec:
  selector: {{- include "martlet.selector" (list . "broker") | nindent 4 }}
  ports:
    - {name: client, port: 9092}
    - {name: internal, port: 9094}
{{- if not (include "martlet.restartGuard" . | fromJson).enabled }}
---
# Pods stop without waiting while this name resolves. A terminating pod would not see a changed ConfigMap.
apiVersion: v1
kind: Service
metadata:
  {{- include "martlet.metadata" (list . "unguarded") | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "martlet.selector" (list . "") | nindent 4 }}
{{- end }}
---
# Settings that change without restarting the nodes.
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "martlet.metadata" (list . "nodes") | nindent 2 }}
data:
  maintenance: {{ .Values.maintenance | default list | join "\n" | quote }}
  {{- $source := ternary "config" "replicas" (hasKey .Values.config "min.insync.replicas") }}
  {{- range .Values.provisioning.cluster.brokers }}
  {{- if hasKey (.configs | default dict) "min.insync.replicas" }}{{ $source = "provisioning" }}{{ end }}
  {{- end }}
  min-isr-source: {{ $source }}
  {{- /* Nodes of the chart 0.2.0 have not recorded their value. */}}
  {{- $name := include "martlet.name" . }}
  {{- $running := dig "data" "server.properties" "" (lookup "v1" "ConfigMap" .Release.Namespace (print $name "-broker")) }}
  {{- $first := regexFind "(?m)^min.insync.replicas=[0-9]+$" $running | trimPrefix "min.insync.replicas=" }}
  min-isr-unrecorded: {{ dig "data" "min-isr-unrecorded" $first (lookup "v1" "ConfigMap" .Release.Namespace (print $name "-nodes")) | quote }}
{{- $config := include "martlet.serverProperties" . }}
{{- $clusterId := include "martlet.clusterId" . }}
{{- range $pool := include "martlet.pools" . | splitList " " }}
{{- $values := get $.Values (print $pool "s") }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "martlet.metadata" (list $ $pool) | nindent 2 }}
data:
  server.properties: |
    {{- $config | nindent 4 }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "martlet.metadata" (list $ $pool) | nindent 2 }}
spec:
  clusterIP: None
  # Nodes must find each other before any of them is ready.
  publishNotReadyAddresses: true
  selector: {{- include "martlet.selector" (list $ $pool) | nindent 4 }}
  ports:
    - {name: metrics, port: 9404}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "martlet.metadata" (list $ $pool) | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "martlet.selector" (list $ $pool) | nindent 6 }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "martlet.metadata" (list $ $pool) | nindent 2 }}
spec:
  replicas: {{ $values.replicas }}
  serviceName: {{ include "martlet.name" $ }}-{{ $pool }}
  # No pod becomes ready without a majority of the controllers. The preStop hook makes pods stop one by one.
  podManagementPolicy: Parallel
  minReadySeconds: 5
  selector:
    matchLabels: {{- include "martlet.selector" (list $ $pool) | nindent 6 }}
  template:
    {{- include "martlet.pod" (dict "root" $ "component" $pool "values" $values "config" $config
      "scripts" (list "pool" "maintenance" "min-isr" "node") "passwords" (list "node" "admin")
      "extra" (include "martlet.nodePod" (list $ $pool $clusterId) | fromYaml)) | nindent 4 }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
        # Claim templates are immutable, so the API server rejects a change of these.
        annotations:
          martlet/cluster-id: {{ quote $clusterId }}
          martlet/controllers: {{ include "martlet.quorum" $ }}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with $values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ quote $values.storage.size }}}
{{- end }}
