{{/*
The metadata and spec of a pod. Takes a dictionary:
  root, component
  values     the component's values, with `resources` and `pod`
  scripts    the names of the scripts in files/ that it runs; args: their arguments
  passwords  the users whose password it receives
  tlsKeys    the keys of the TLS Secret that it receives
  config     the text of its ConfigMap, NAME-COMPONENT, if it has one
  optional   whether it may start before the Secrets exist
  image      its image, if that is not the chart's
  extra      fields of the spec, and under `container` those of the container
*/}}
{{- define "martlet.pod" -}}
{{- $ := .root }}
{{- $name := include "martlet.name" $ }}
{{- $pod := .values.pod }}
{{- $extra := .extra | default dict }}
{{- if $extra.Error }}{{ fail $extra.Error }}{{ end }}
{{- $container := $extra.container | default dict }}
{{- $optional := .optional | default false }}
{{- $annotations := merge (dict) ($pod.annotations | default dict) }}
{{- if or $pod.sidecars $pod.initContainers }}{{ $_ := merge $annotations (dict "kubectl.kubernetes.io/default-container" "martlet") }}{{ end }}
{{- with .config }}{{ $_ := set $annotations "checksum/config" (sha256sum .) }}{{ end -}}
metadata:
  labels:
    {{- merge (include "martlet.selector" (list $ .component) | fromYaml) ($pod.labels | default dict) | toYaml | nindent 4 }}
  {{- with $annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  automountServiceAccountToken: false
  # Service links would set variables such as MARTLET_PORT, which read like configs.
  enableServiceLinks: false
  securityContext:
    runAsNonRoot: true
    {{- /* OpenShift assigns the user and the group. */}}
    {{- if not ($.Capabilities.APIVersions.Has "security.openshift.io/v1") }}
    runAsUser: 10001
    runAsGroup: 10001
    fsGroup: 10001
    {{- end }}
    fsGroupChangePolicy: OnRootMismatch
    seccompProfile: {type: RuntimeDefault}
  imagePullSecrets: {{ toJson $.Values.image.pullSecrets }}
  {{- $listed := omit $pod "annotations" "labels" "env" "volumes" "volumeMounts" "initContainers" "sidecars" }}
  {{- with merge $listed (omit $extra "container" "initContainers" "volumes") }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
  {{- with concat ($extra.initContainers | default list) ($pod.initContainers | default list) }}
  initContainers: {{- include "martlet.containers" . | nindent 4 }}
  {{- end }}
  containers:
    - name: martlet
      {{- $image := merge (dict) $.Values.image (dict "tag" $.Chart.AppVersion) }}
      image: {{ .image | default (include "martlet.image" $image) | quote }}
      imagePullPolicy: {{ $.Values.image.pullPolicy }}
      command: {{- include "martlet.command" (list $ .scripts) | nindent 8 }}
      args: {{ toJson (.args | default list) }}
      env:
        - {name: BOOTSTRAP, value: {{ $name }}.{{ include "martlet.domain" $ }}}
        - {name: PROTOCOL, value: {{ include "martlet.protocol" $ }}}
        - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
        - {name: POD_DOMAIN, value: {{ $name }}-{{ .component }}.{{ include "martlet.domain" $ }}}
        {{- range ternary (.passwords | default list) list $.Values.sasl.enabled }}
        - name: {{ upper . }}_PASSWORD
          valueFrom:
            secretKeyRef:
              name: {{ $.Values.sasl.existingSecret | default (print $name "-passwords") | quote }}
              key: {{ . }}-password
              optional: {{ $optional }}
        {{- end }}
        {{- with concat ($container.env | default list) ($pod.env | default list) }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      resources: {{- toYaml .values.resources | nindent 8 }}
      terminationMessagePolicy: FallbackToLogsOnError
      securityContext: {{- include "martlet.containerSecurity" . | nindent 8 }}
      {{- with omit $container "env" "volumeMounts" }}
      {{- toYaml . | nindent 6 }}
      {{- end }}
      volumeMounts:
        - {name: tmp, mountPath: /tmp}
        {{- if .config }}
        - {name: config, mountPath: /etc/martlet, readOnly: true}
        {{- end }}
        {{- if $.Values.tls.enabled }}
        - {name: tls, mountPath: /etc/tls, readOnly: true}
        {{- end }}
        {{- with concat ($container.volumeMounts | default list) ($pod.volumeMounts | default list) }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    {{- with $pod.sidecars }}
    {{- include "martlet.containers" . | nindent 4 }}
    {{- end }}
  volumes:
    # It holds keys and passwords, which must not reach the host's disk.
    - {name: tmp, emptyDir: {medium: Memory}}
    {{- if .config }}
    - {name: config, configMap: {name: {{ $name }}-{{ .component }}}}
    {{- end }}
    {{- if $.Values.tls.enabled }}
    - name: tls
      secret:
        secretName: {{ $.Values.tls.existingSecret | default (print $name "-" (include "martlet.tlsSuffix" $)) | quote }}
        optional: {{ $optional }}
        items:
          {{- range .tlsKeys | default (list "ca.crt" "tls.crt" "tls.key") }}
          - {key: {{ . }}, path: {{ . }}}
          {{- end }}
    {{- end }}
    {{- with concat ($extra.volumes | default list) ($pod.volumes | default list) }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
{{- end }}

{{/* A dictionary as a properties file. JSON prints large numbers without an exponent. */}}
{{- define "martlet.properties" -}}
{{- range $key, $value := . }}
{{ $key }}={{ ternary (toString $value) (toJson $value) (kindIs "string" $value) | replace "\\" "\\\\" | replace "\n" "\\n" }}
{{- end }}
{{- end }}

{{/* A command that runs common.sh and other scripts of files/ as one. Takes (list $ NAMES). */}}
{{- define "martlet.command" -}}
{{- $ := first . -}}
- bash
- -c
- |
  {{- range prepend (last .) "common" }}
  {{- $.Files.Get (printf "files/%s.sh" .) | trim | nindent 2 }}
  {{- end }}
- {{ last (last .) }}
{{- end }}

{{- define "martlet.containerSecurity" -}}
allowPrivilegeEscalation: false
readOnlyRootFilesystem: true
capabilities: {drop: [ALL]}
{{- end }}

{{/* A list of additional containers. One without a securityContext gets that of the main container. */}}
{{- define "martlet.containers" -}}
{{- $containers := deepCopy . }}
{{- range $containers }}
{{- if not (hasKey . "securityContext") }}
{{- $_ := set . "securityContext" (include "martlet.containerSecurity" . | fromYaml) }}
{{- end }}
{{- end }}
{{- toYaml $containers }}
{{- end }}

{{/* Fails if a value holds a number that Helm has rounded. Takes (list PATH VALUE). */}}
{{- define "martlet.checkNumbers" -}}
{{- $path := first . }}
{{- $value := last . }}
{{- if or (kindIs "map" $value) (kindIs "slice" $value) }}
{{- range $key, $item := $value }}{{ include "martlet.checkNumbers" (list (print $path "." $key) $item) }}{{ end }}
{{- else if kindIs "float64" $value }}
{{- /* Integers are exact below 2^53, and so are round ones with up to 15 significant digits. */}}
{{- $isLarge := or (ge $value 9007199254740992.0) (le $value -9007199254740992.0) }}
{{- if and $isLarge (not (regexMatch "^-?[0-9]{1,15}0*$" (toJson $value))) }}
{{- fail (printf "Helm has rounded %s to %s. Put the number in quotes." $path (toJson $value)) }}
{{- end }}
{{- end }}
{{- end }}
