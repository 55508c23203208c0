{{- $env := list
  (dict "name" "BROKERS" "value" (toString .Values.brokers.replicas))
  (dict "name" "BALANCE" "value" (include "martlet.balance" .))
  (dict "name" "BROKER_DOMAIN" "value" (printf "%s-broker.%s" (include "martlet.name" .) (include "martlet.domain" .))) }}
{{- $job := dict "root" . "values" .Values.jobs "extra" (dict "restartPolicy" "Never" "container" (dict "env" $env)) }}
{{- $cluster := deepCopy .Values.provisioning.cluster }}
{{- if .Values.sasl.enabled }}
{{- $admin := dict "name" "admin" "password" "${env:ADMIN_PASSWORD}" "mechanisms" (list "SCRAM-SHA-512") }}
{{- $_ := set $cluster "users" (append ($cluster.users | default list) $admin) }}
{{- end }}
{{- if $cluster }}
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "martlet.metadata" (list . "provision") | nindent 2 }}
data:
  cluster.yaml: |
    {{- toYaml $cluster | nindent 4 }}
{{- end }}
---
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "martlet.metadata" (list . "check-scale-down") | nindent 2 }}
  annotations:
    helm.sh/hook: pre-upgrade,pre-rollback
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 0
  template:
    {{- include "martlet.pod" (merge (dict "component" "check-scale-down" "scripts" (list "balancer" "marks" "drain" "check-scale-down")
      "passwords" (list "node") "optional" true) $job) | nindent 4 }}
{{- $guard := include "martlet.restartGuard" . | fromJson }}
{{- if $guard.enabled }}
{{- $domains := list }}
{{- range include "martlet.pools" . | splitList " " }}
{{- $domains = append $domains (printf "%s-%s.%s" (include "martlet.name" $) . (include "martlet.domain" $)) }}
{{- end }}
{{- $checkEnv := list
  (dict "name" "POOL_DOMAINS" "value" (join " " $domains))
  (dict "name" "VOTERS" "value" (include "martlet.voters" .))
  (dict "name" "MAINTENANCE" "value" (.Values.maintenance | default list | join " "))
  (dict "name" "CHECK_SECONDS" "value" (toJson $guard.checkSeconds)) }}
---
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "martlet.metadata" (list . "check-nodes") | nindent 2 }}
  annotations:
    # Not before a rollback: it takes no values that could override the check, and its failure blocks the release.
    helm.sh/hook: pre-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 0
  template:
    {{- include "martlet.pod" (dict "root" . "values" .Values.jobs "component" "check-nodes"
      "scripts" (list "pool" "balancer" "check-nodes") "passwords" (list "node") "optional" true
      "extra" (dict "restartPolicy" "Never" "container" (dict "env" $checkEnv))) | nindent 4 }}
{{- end }}
---
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "martlet.metadata" (list . "provision") | nindent 2 }}
  annotations:
    helm.sh/hook: {{ if $cluster }}post-install,{{ end }}post-upgrade,post-rollback
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 3
  activeDeadlineSeconds: 1800
  template:
    {{- $args := list }}
    {{- with .Values.provisioning.allowDataLoss }}{{ $args = list "--allow-data-loss" (join "," .) }}{{ end }}
    {{- include "martlet.pod" (merge (dict "component" "provision" "scripts" (list "marks" "provision") "args" $args
      "passwords" (list "node" "admin") "config" (ternary "" (toYaml $cluster) (empty $cluster))) $job) | nindent 4 }}
---
{{- $test := include "martlet.pod" (merge (dict "component" "test" "scripts" (list "test")
  "passwords" (list "admin") "tlsKeys" (list "ca.crt")) $job) | fromYaml }}
{{- $_ := merge $test.metadata (include "martlet.metadata" (list . "test") | fromYaml)
  (dict "annotations" (dict "helm.sh/hook" "test")) }}
apiVersion: v1
kind: Pod
{{ toYaml $test }}
