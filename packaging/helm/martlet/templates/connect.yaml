{{- if .Values.connect.enabled }}
{{- $connect := .Values.connect }}
{{- /* With sasl, requests carry the password of `admin`. Without it, the console calls the API, which needs HTTP. */}}
{{- $isHTTPS := and .Values.tls.enabled .Values.sasl.enabled }}
{{- $scheme := ternary "https" "http" $isHTTPS }}
{{- $config := dict
  "listeners" (print $scheme "://:8083") "group.id" "connect-cluster"
  "key.converter" "org.apache.kafka.connect.json.JsonConverter"
  "value.converter" "org.apache.kafka.connect.json.JsonConverter" }}
{{- range $kind, $topic := dict "config" "configs" "offset" "offsets" "status" "status" }}
{{- $_ := set $config (print $kind ".storage.topic") (print "connect-" $topic) }}
{{- $_ = set $config (print $kind ".storage.replication.factor") (min 3 $.Values.brokers.replicas) }}
{{- end }}
{{- if .Values.connect.java }}
{{- $_ := merge $config (dict "martlet.connect.java.libs" "/opt/kafka/libs" "plugin.path" "/opt/connectors") }}
{{- end }}
{{- $usesChartKey := $isHTTPS }}
{{- range $key, $value := $connect.config }}
{{- $_ := set $config $key $value }}
{{- if or (hasPrefix "listeners.https.ssl.keystore" $key) (and (hasPrefix "ssl.keystore" $key) $connect.config.listeners) }}
{{- $usesChartKey = false }}
{{- end }}
{{- if and $isHTTPS (has $key (list "listeners" "admin.listeners" "rest.advertised.listener")) (regexMatch "(?i)http(:|$)" (toString $value)) }}
{{- fail (printf "connect.config has %s=%s, which would send the password of admin in clear text. Use https, or remove the key." $key $value) }}
{{- end }}
{{- end }}
{{- if $usesChartKey }}
{{- $_ := merge $config (dict
  "listeners.https.ssl.keystore.type" "PEM" "listeners.https.ssl.keystore.location" "/tmp/keystore.pem"
  "listeners.https.ssl.truststore.type" "PEM" "listeners.https.ssl.truststore.location" "/etc/tls/ca.crt") }}
{{- end }}
{{- /* The last listener is for the probes and the metrics, and no other pod reaches it. */}}
{{- $_ := merge $config (dict "rest.advertised.listener" (ternary "http" "https" (contains "http:" (lower $config.listeners)))) }}
{{- $_ = set $config "listeners" (print $config.listeners ",http://127.0.0.1:9406") }}
{{- $text := include "martlet.properties" $config | trim }}
{{- $account := $connect.serviceAccount | default dict }}
{{- if and $account.annotations (not $account.create) }}
{{- fail "connect.serviceAccount.annotations needs connect.serviceAccount.create=true." }}
{{- end }}
{{- if and $connect.plugins (not $connect.java) }}
{{- fail "connect.plugins needs connect.java=true." }}
{{- end }}
{{- $accountName := $account.name | default (ternary (print (include "martlet.name" .) "-connect") "" ($account.create | default false)) }}
{{- if $account.create }}
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- set (include "martlet.metadata" (list . "connect") | fromYaml) "name" $accountName | toYaml | nindent 2 }}
  annotations: {{ toJson ($account.annotations | default dict) }}
{{- end }}
---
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
    - {name: {{ $scheme }}, port: 8083}
    - {name: worker-metrics, port: 9404}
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
    {{- include "martlet.pod" (dict "root" . "component" "connect" "values" $connect "scripts" (list "connect")
      "config" $text "passwords" (list "admin") "tlsKeys" (ternary list (list "ca.crt") $usesChartKey)
      "image" (include "martlet.connectImage" .)
      "extra" (include "martlet.connectPod" (list . $accountName) | fromYaml)) | nindent 4 }}
{{- end }}
