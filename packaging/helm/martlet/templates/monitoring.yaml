{{- if .Values.monitoring.serviceMonitor }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  {{- merge (include "martlet.metadata" (list . "") | fromYaml) (dict "labels" .Values.monitoring.labels) | toYaml | nindent 2 }}
spec:
  selector:
    matchLabels: {{- include "martlet.selector" (list . "") | nindent 6 }}
  # The alert rules expect these jobs.
  endpoints:
    - port: metrics
      relabelings: [{targetLabel: job, replacement: martlet}]
    {{- if .Values.connect.enabled }}
    - port: worker-metrics
      path: /cgi-bin/metrics
      relabelings: [{targetLabel: job, replacement: martlet-connect}]
    {{- end }}
{{- end }}
{{- if .Values.monitoring.rules }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  {{- merge (include "martlet.metadata" (list . "") | fromYaml) (dict "labels" .Values.monitoring.labels) | toYaml | nindent 2 }}
spec:
  {{- .Files.Get "files/alerts.yml" | required "The chart lacks files/alerts.yml." | nindent 2 }}
{{- end }}
