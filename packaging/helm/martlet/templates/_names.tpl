{{- define "martlet.name" -}}
{{- .Values.fullnameOverride | default (ternary .Release.Name (print .Release.Name "-martlet") (contains "martlet" .Release.Name)) -}}
{{- end }}

{{- define "martlet.domain" -}}
{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{/* Takes (list $ COMPONENT). An empty component selects all pods of the release. */}}
{{- define "martlet.selector" -}}
app.kubernetes.io/name: {{ (first .).Values.nameLabel | default "martlet" | quote }}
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

{{/*
The annotations of the claims that this release or an earlier one under the same name has created, as JSON.
It is empty if there are none, and has the key `unknown` if the tool cannot look them up.
*/}}
{{- define "martlet.storedIdentity" -}}
{{- $name := include "martlet.name" . }}
{{- $claims := lookup "v1" "PersistentVolumeClaim" .Release.Namespace "" }}
{{- $stored := ternary (dict "unknown" true) (dict) (empty $claims) }}
{{- range $claims.items }}
{{- if regexMatch (printf "^data-%s-(broker|controller)-[0-9]+$" $name) .metadata.name }}
{{- $_ := merge $stored (.metadata.annotations | default dict) (dict "claim" .metadata.name) }}
{{- end }}
{{- end }}
{{- range dig "spec" "volumeClaimTemplates" list (lookup "apps/v1" "StatefulSet" .Release.Namespace (print $name "-broker")) }}
{{- $_ := merge $stored (.metadata.annotations | default dict) (dict "claim" (printf "data-%s-broker-0" $name)) }}
{{- end }}
{{- toJson $stored }}
{{- end }}

{{/*
Random only if the installation is certainly new, so include it once. Otherwise, an ID that is neither set nor
stored is derived from the names. The last character has only two significant bits.
*/}}
{{- define "martlet.clusterId" -}}
{{- $stored := include "martlet.storedIdentity" . | fromJson }}
{{- $derived := print .Release.Namespace "/" (include "martlet.name" .) | sha256sum | trunc 21 }}
{{- $fallback := ternary (randAlphaNum 21) $derived (and .Release.IsInstall (empty $stored)) }}
{{- coalesce .Values.clusterId (get $stored "martlet/cluster-id") (print $fallback "A") -}}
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
{{- range list $name (print $name "-console") (print $name "-connect") }}
{{- . }} {{ . }}.{{ $.Release.Namespace }} {{ . }}.{{ $.Release.Namespace }}.svc {{ . }}.{{ $domain }} {{ end -}}
*.{{ $name }}-broker.{{ $domain }} *.{{ $name }}-controller.{{ $domain }} *.{{ $name }}-connect.{{ $domain }} localhost
{{- with .Values.external.domain }} *.{{ . }}{{ end }}
{{- end }}

{{/* A generated certificate is immutable, so other host names need another Secret. */}}
{{- define "martlet.tlsSuffix" -}}
tls{{ if not .Values.tls.issuerRef }}-{{ include "martlet.hosts" . | sha256sum | trunc 8 }}{{ end }}
{{- end }}

{{/* `helm upgrade --reuse-values` omits the defaults that an older chart lacked, so these have their own. */}}
{{- define "martlet.restartGuard" -}}
{{- mergeOverwrite (dict "enabled" true "checkSeconds" 120 "waitSeconds" 86400) (.Values.restartGuard | default dict) | toJson }}
{{- end }}

{{/* A reference to an image. Takes a dictionary with repository, tag and digest. */}}
{{- define "martlet.image" -}}
{{ .repository }}{{ with .tag }}:{{ . }}{{ end }}{{ with .digest }}@{{ . }}{{ end }}
{{- end }}
