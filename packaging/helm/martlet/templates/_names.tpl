{{- define "martlet.name" -}}
{{- .Values.fullnameOverride | default (ternary .Release.Name (print .Release.Name "-martlet") (contains "martlet" .Release.Name)) -}}
{{- end }}

{{- define "martlet.domain" -}}
{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{/* Takes (list $ COMPONENT). An empty component selects all pods of the release. */}}
{{- define "martlet.selector" -}}
app.kubernetes.io/name: martlet
app.kubernetes.io/instance: {{ (first .).Release.Name | quote }}
{{- with last . }}
app.kubernetes.io/component: {{ . }}
{{- end }}
{{- end }}

{{/* Takes (list $ COMPONENT). The object's name is NAME-COMPONENT, or NAME with a third element appended. */}}
{{- define "martlet.metadata" -}}
{{- $ := first . }}
{{- $component := index . 1 -}}
name: {{ include "martlet.name" $ }}{{ with last . }}-{{ . }}{{ end }}
namespace: {{ $.Release.Namespace | quote }}
labels:
  {{- include "martlet.selector" (list $ $component) | nindent 2 }}
  app.kubernetes.io/managed-by: {{ $.Release.Service }}
  helm.sh/chart: {{ print $.Chart.Name "-" $.Chart.Version | replace "+" "_" }}
{{- end }}

{{/* The components that run nodes, separated by a space. */}}
{{- define "martlet.pools" -}}
broker{{ if .Values.controllers.dedicated }} controller{{ end }}
{{- end }}

{{/* Derived, so that it is stable without `lookup`. The last character has only two significant bits. */}}
{{- define "martlet.clusterId" -}}
{{- .Values.clusterId | default (print (print .Release.Namespace "/" (include "martlet.name" .) | sha256sum | trunc 21) "A") -}}
{{- end }}

{{- define "martlet.quorum" -}}
{{ .Values.controllers.replicas }} {{ ternary "dedicated" "combined" .Values.controllers.dedicated }}
{{- end }}

{{- define "martlet.voters" -}}
{{- $dedicated := .Values.controllers.dedicated }}
{{- $pool := print (include "martlet.name" .) (ternary "-controller" "-broker" $dedicated) }}
{{- range $n := until (int .Values.controllers.replicas) }}
{{- if $n }},{{ end }}{{ add $n (ternary 9000 0 $dedicated) }}@{{ $pool }}-{{ $n }}.{{ $pool }}.{{ include "martlet.domain" $ }}:9093
{{- end }}
{{- end }}

{{- define "martlet.protocol" -}}
{{ if .Values.sasl.enabled }}SASL_{{ end }}{{ ternary "SSL" "PLAINTEXT" .Values.tls.enabled }}
{{- end }}

{{/* The host names of the certificate, separated by spaces. */}}
{{- define "martlet.hosts" -}}
{{- $name := include "martlet.name" . }}
{{- $domain := include "martlet.domain" . }}
{{- range list $name (print $name "-console") }}
{{- . }} {{ . }}.{{ $.Release.Namespace }} {{ . }}.{{ $.Release.Namespace }}.svc {{ . }}.{{ $domain }} {{ end -}}
*.{{ $name }}-broker.{{ $domain }} *.{{ $name }}-controller.{{ $domain }} localhost
{{- with .Values.external.domain }} *.{{ . }}{{ end }}
{{- end }}

{{/* A generated certificate is immutable, so other host names need another Secret. */}}
{{- define "martlet.tlsSuffix" -}}
tls{{ if not .Values.tls.issuerRef }}-{{ include "martlet.hosts" . | sha256sum | trunc 8 }}{{ end }}
{{- end }}
