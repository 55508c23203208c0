{{/*
The metadata and spec of a pod with one container. Takes a dictionary:
  root, component
  values     the component's values, with `resources` and `pod`
  script     the name of a script in files/; args: its arguments
  passwords  the users whose password it receives
  tlsKeys    the keys of the TLS Secret that it receives
  config     the text of its ConfigMap, NAME-COMPONENT, if it has one
  optional   whether it may start before the Secrets exist
  variant    a suffix of the image's tag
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
  {{- with merge (omit $pod "annotations" "labels" "env" "volumes" "volumeMounts") (omit $extra "container") }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
  containers:
    - name: martlet
      image: "{{ $.Values.image.repository }}:{{ $.Values.image.tag | default $.Chart.AppVersion }}{{ .variant }}"
      imagePullPolicy: {{ $.Values.image.pullPolicy }}
      command:
        - bash
        - -c
        - |
          {{- print ($.Files.Get "files/common.sh") ($.Files.Get (printf "files/%s.sh" .script)) | nindent 10 }}
        - {{ .script }}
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
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities: {drop: [ALL]}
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
    {{- with $pod.volumes }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
{{- end }}

{{/* A dictionary as a properties file. JSON prints large numbers without an exponent. */}}
{{- define "martlet.properties" -}}
{{- range $key, $value := . }}
{{ $key }}={{ ternary (toString $value) (toJson $value) (kindIs "string" $value) | replace "\\" "\\\\" | replace "\n" "\\n" }}
{{- end }}
{{- end }}

{{/* The fields that an HTTP service adds to "martlet.pod". Takes its port. */}}
{{- define "martlet.servicePod" -}}
container:
  ports: [{name: http, containerPort: {{ . }}}]
  readinessProbe: {tcpSocket: {port: http}, periodSeconds: 2}
terminationGracePeriodSeconds: 60
{{- end }}
