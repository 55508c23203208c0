{{- if .Values.networkPolicy.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "martlet.metadata" (list . "") | nindent 2 }}
spec:
  podSelector:
    matchLabels: {{- include "martlet.selector" (list . "") | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels: {{- include "martlet.selector" (list . "") | nindent 14 }}
    - ports: [{port: 9092}, {port: 8082}, {port: 8083}]
      {{- with .Values.networkPolicy.clientsFrom }}
      from: {{ toJson . }}
      {{- end }}
    {{- if .Values.external.enabled }}
    - ports: [{port: 9095}]
    {{- end }}
    {{- if .Values.monitoring.enabled }}
    - ports: [{port: 9404}]
      {{- with .Values.networkPolicy.monitoringFrom }}
      from: {{ toJson . }}
      {{- end }}
    {{- end }}
{{- end }}
