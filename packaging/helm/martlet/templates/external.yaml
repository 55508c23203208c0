{{- if .Values.external.enabled }}
{{- $external := .Values.external }}
{{- range $n := until (int .Values.brokers.replicas) }}
{{- $pod := printf "%s-broker-%d" (include "martlet.name" $) $n }}
{{- $annotations := merge (dict) $external.annotations }}
{{- with $external.domain }}
{{- $_ := set $annotations "external-dns.alpha.kubernetes.io/hostname" (print $pod "." .) }}
{{- end }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "martlet.metadata" (list $ "external" (printf "broker-%d" $n)) | nindent 2 }}
  annotations: {{ toJson $annotations }}
spec:
  type: {{ $external.type }}
  # A broker leads partitions before it has caught up with all others.
  publishNotReadyAddresses: true
  {{- with $external.loadBalancerSourceRanges }}
  loadBalancerSourceRanges: {{ toJson . }}
  {{- end }}
  selector:
    statefulset.kubernetes.io/pod-name: {{ $pod }}
  ports:
    - name: external
      port: 9095
      {{- if eq $external.type "NodePort" }}
      nodePort: {{ add $external.firstNodePort $n }}
      {{- end }}
{{- end }}
{{- end }}
