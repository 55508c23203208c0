{{- /*
Generated Secrets are read back with `lookup`. They are immutable, so that the API server rejects the new
random values of a tool that renders without it.
*/}}
{{- $name := include "martlet.name" . }}
{{- if and .Values.sasl.enabled (not .Values.sasl.existingSecret) }}
{{- $stored := (lookup "v1" "Secret" .Release.Namespace (print $name "-passwords")).data | default dict }}
---
apiVersion: v1
kind: Secret
metadata:
  {{- include "martlet.metadata" (list . "passwords") | nindent 2 }}
  annotations: {helm.sh/resource-policy: keep}
immutable: true
data:
  {{- range list "admin-password" "node-password" }}
  {{ . }}: {{ get $stored . | default (randAlphaNum 32 | b64enc) | quote }}
  {{- end }}
{{- end }}

{{- $hosts := include "martlet.hosts" . | splitList " " }}
{{- $suffix := include "martlet.tlsSuffix" . }}
{{- if .Values.tls.issuerRef }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  {{- include "martlet.metadata" (list . "tls") | nindent 2 }}
spec:
  secretName: {{ $name }}-{{ $suffix }}
  issuerRef: {{ toJson .Values.tls.issuerRef }}
  commonName: {{ $name }}
  dnsNames: {{ toJson $hosts }}
  usages: [digital signature, key encipherment, server auth, client auth]
{{- else if and .Values.tls.enabled (not .Values.tls.existingSecret) }}
{{- $ca := "" }}
{{- with (lookup "v1" "Secret" .Release.Namespace (print $name "-ca")).data }}
{{- $ca = buildCustomCert (get . "ca.crt") (get . "ca.key") }}
{{- else }}
{{- $ca = genCA (print $name "-ca") 3650 }}
{{- end }}
---
apiVersion: v1
kind: Secret
metadata:
  {{- include "martlet.metadata" (list . "ca") | nindent 2 }}
  annotations: {helm.sh/resource-policy: keep}
immutable: true
data:
  ca.crt: {{ b64enc $ca.Cert }}
  ca.key: {{ b64enc $ca.Key }}
---
apiVersion: v1
kind: Secret
type: kubernetes.io/tls
metadata:
  {{- include "martlet.metadata" (list . "tls" $suffix) | nindent 2 }}
  # A rollback may need it again, and pods mount it until they are replaced.
  annotations: {helm.sh/resource-policy: keep}
immutable: true
data:
  {{- with (lookup "v1" "Secret" .Release.Namespace (print $name "-" $suffix)).data }}
  {{- toYaml . | nindent 2 }}
  {{- else }}
  {{- $certificate := genSignedCert $name nil (toJson $hosts | fromJsonArray) 3650 $ca }}
  ca.crt: {{ b64enc $ca.Cert }}
  tls.crt: {{ b64enc $certificate.Cert }}
  tls.key: {{ b64enc $certificate.Key }}
  {{- end }}
{{- end }}
