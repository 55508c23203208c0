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
{{- $config := include "martlet.serverProperties" . }}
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
  # No pod becomes ready without a majority of the controllers. Updates still go one by one.
  podManagementPolicy: Parallel
  minReadySeconds: 5
  selector:
    matchLabels: {{- include "martlet.selector" (list $ $pool) | nindent 6 }}
  template:
    {{- include "martlet.pod" (dict "root" $ "component" $pool "values" $values "script" "node" "config" $config
      "passwords" (list "node" "admin") "extra" (include "martlet.nodePod" (list $ $pool) | fromYaml)) | nindent 4 }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
        # Claim templates are immutable, so the API server rejects a change of these.
        annotations:
          martlet/cluster-id: {{ include "martlet.clusterId" $ | quote }}
          martlet/controllers: {{ include "martlet.quorum" $ }}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with $values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ quote $values.storage.size }}}
{{- end }}
