{{/* The workers' image. A digest of the chart's image does not apply to another repository, tag or variant. */}}
{{- define "martlet.connectImage" -}}
{{- $own := .Values.connect.image | default dict }}
{{- $image := merge (dict) .Values.image (dict "tag" .Chart.AppVersion) }}
{{- if or $own.repository $own.tag $own.digest .Values.connect.java }}
{{- $isPinned := or $image.digest (contains "@" $image.tag) }}
{{- if and $isPinned (not (or $own.tag $own.digest)) }}
{{- fail "The chart's image has a digest, which does not identify Connect's image. Set connect.image.digest or connect.image.tag." }}
{{- end }}
{{- $tag := print (splitList "@" $image.tag | first) (ternary "-java" "" .Values.connect.java) }}
{{- $image = merge (dict) $own (dict "repository" $image.repository "tag" $tag) }}
{{- end }}
{{- include "martlet.image" $image }}
{{- end }}

{{/* The fields that a worker adds to "martlet.pod". Takes (list $ SERVICE-ACCOUNT). */}}
{{- define "martlet.connectPod" -}}
{{- $connect := (first .).Values.connect -}}
terminationGracePeriodSeconds: 60
{{- with last . }}
serviceAccountName: {{ quote . }}
{{- end }}
initContainers:
  {{- range $connect.plugins }}
  - name: plugin-{{ .name }}
    image: {{ quote .image }}
    command: [cp, -RL, {{ print .path "/." | quote }}, /martlet-plugin]
    resources: {{ toJson $connect.resources }}
    volumeMounts: [{name: plugin-{{ .name }}, mountPath: /martlet-plugin}]
  {{- end }}
volumes:
  {{- range $connect.plugins }}
  - {name: plugin-{{ .name }}, emptyDir: {}}
  {{- end }}
container:
  {{- if and (first .).Values.tls.existingSecret (gt (int $connect.replicas) 1) }}
  env: [{name: CHECK_CERTIFICATE, value: "true"}]
  {{- end }}
  ports:
    - {name: http, containerPort: 8083}
    - {name: metrics, containerPort: 9404}
  # A worker may wait long for its brokers, or scan many plugins.
  startupProbe:
    httpGet: {path: /cgi-bin/live, port: metrics}
    periodSeconds: 2
    timeoutSeconds: 5
    failureThreshold: 900
  livenessProbe:
    httpGet: {path: /cgi-bin/live, port: metrics}
    timeoutSeconds: 5
    failureThreshold: 6
  readinessProbe:
    httpGet: {path: /cgi-bin/health, port: metrics}
    periodSeconds: 5
    timeoutSeconds: 5
  volumeMounts:
    {{- range $connect.plugins }}
    - {name: plugin-{{ .name }}, mountPath: /opt/connectors/{{ .name }}, readOnly: true}
    {{- end }}
{{- end }}
