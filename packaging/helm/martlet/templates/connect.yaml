{{- if .Values.connect.enabled }}
{{- $config := dict
  "listeners" "http://:8083" "group.id" "connect-cluster"
  "key.converter" "org.apache.kafka.connect.json.JsonConverter"
  "value.converter" "org.apache.kafka.connect.json.JsonConverter" }}
{{- range $kind, $topic := dict "config" "configs" "offset" "offsets" "status" "status" }}
{{- $_ := set $config (print $kind ".storage.topic") (print "connect-" $topic) }}
{{- $_ = set $config (print $kind ".storage.replication.factor") (min 3 $.Values.brokers.replicas) }}
{{- end }}
{{- if .Values.connect.java }}
{{- $_ := merge $config (dict "martlet.connect.java.libs" "/opt/kafka/libs" "plugin.path" "/opt/connectors") }}
{{- end }}
{{- range $key, $value := .Values.connect.config }}{{ $_ := set $config $key $value }}{{ end }}
{{- $text := include "martlet.properties" $config | trim }}
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "martlet.metadata" (list . "connect") | nindent 2 }}
data:
  worker.properties: |
    {{- $text | nindent 4 }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "martlet.metadata" (list . "connect") | nindent 2 }}
spec:
  clusterIP: None
  selector: {{- include "martlet.selector" (list . "connect") | nindent 4 }}
  ports:
    - {name: http, port: 8083}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "martlet.metadata" (list . "connect") | nindent 2 }}
spec:
  replicas: {{ .Values.connect.replicas }}
  serviceName: {{ include "martlet.name" . }}-connect
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "martlet.selector" (list . "connect") | nindent 6 }}
  template:
    {{- include "martlet.pod" (dict "root" . "component" "connect" "values" .Values.connect "script" "connect"
      "config" $text "passwords" (list "admin") "tlsKeys" (list "ca.crt") "variant" (ternary "-java" "" .Values.connect.java)
      "extra" (include "martlet.servicePod" 8083 | fromYaml)) | nindent 4 }}
{{- end }}
