{{/* The fields that the console adds to "martlet.pod". */}}
{{- define "martlet.consolePod" -}}
{{- $get := dict "path" (print .Values.console.pathPrefix "/") "port" "http" "scheme" (ternary "HTTPS" "HTTP" .Values.tls.enabled) -}}
terminationGracePeriodSeconds: 60
container:
  ports: [{name: http, containerPort: 8082}]
  readinessProbe: {httpGet: {{ toJson (merge (dict "path" "/ready") $get) }}, periodSeconds: 2, timeoutSeconds: 5}
  livenessProbe: {httpGet: {{ toJson $get }}, timeoutSeconds: 5, failureThreshold: 6}
{{- end }}

{{- if .Values.console.enabled }}
{{- $name := include "martlet.name" . }}
{{- $console := .Values.console }}
{{- $args := list }}
{{- if $console.readOnly }}{{ $args = append $args "--read-only" }}{{ end }}
{{- with $console.pathPrefix }}{{ $args = concat $args (list "--path-prefix" .) }}{{ end }}
{{- if and .Values.connect.enabled (not .Values.sasl.enabled) }}
{{- $args = concat $args (list "--connect" (printf "http://%s-connect.%s:8083" $name (include "martlet.domain" .))) }}
{{- end }}
apiVersion: v1
kind: Service
metadata:
  {{- include "martlet.metadata" (list . "console") | nindent 2 }}
spec:
  selector: {{- include "martlet.selector" (list . "console") | nindent 4 }}
  ports:
    {{- $scheme := ternary "https" "http" .Values.tls.enabled }}
    - {name: {{ $scheme }}, appProtocol: {{ $scheme }}, port: 8082}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "martlet.metadata" (list . "console") | nindent 2 }}
spec:
  # Consumer instances of the REST API live in one process.
  replicas: 1
  selector:
    matchLabels: {{- include "martlet.selector" (list . "console") | nindent 6 }}
  template:
    {{- include "martlet.pod" (dict "root" . "component" "console" "values" $console "scripts" (list "console")
      "args" $args "extra" (include "martlet.consolePod" . | fromYaml)) | nindent 4 }}
{{- if $console.ingress.host }}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  {{- include "martlet.metadata" (list . "console") | nindent 2 }}
  annotations: {{ toJson $console.ingress.annotations }}
spec:
  {{- with $console.ingress.className }}
  ingressClassName: {{ quote . }}
  {{- end }}
  {{- with $console.ingress.tlsSecret }}
  tls: [{hosts: [{{ quote $console.ingress.host }}], secretName: {{ quote . }}}]
  {{- end }}
  rules:
    - host: {{ quote $console.ingress.host }}
      http:
        paths:
          - path: {{ $console.pathPrefix | default "/" }}
            pathType: Prefix
            backend: {service: {name: {{ $name }}-console, port: {number: 8082}}}
{{- end }}
{{- end }}
