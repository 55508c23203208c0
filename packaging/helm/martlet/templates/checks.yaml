{{- /* Rules between values, which the schema cannot explain. */}}
{{- $name := include "martlet.name" . }}
{{- if or (gt (len $name) 40) (not (regexMatch "^[a-z][-a-z0-9]*$" $name)) }}
{{- fail (printf "The name %s must be a DNS label of at most 40 characters that starts with a letter. Set fullnameOverride." $name) }}
{{- end }}
{{- with .Values }}
{{- if and (not .controllers.dedicated) (lt (int .brokers.replicas) (int .controllers.replicas)) }}
{{- fail (printf "brokers.replicas=%v is below controllers.replicas=%v, and the first brokers are the controllers. Raise it." .brokers.replicas .controllers.replicas) }}
{{- end }}
{{- if and (or .tls.existingSecret .tls.issuerRef) (not .tls.enabled) }}
{{- fail "tls.existingSecret and tls.issuerRef need tls.enabled=true." }}
{{- end }}
{{- if and .tls.existingSecret .tls.issuerRef }}
{{- fail "Set only one of tls.existingSecret and tls.issuerRef." }}
{{- end }}
{{- if and (or .sasl.existingSecret .sasl.superUsers .provisioning.cluster.users .provisioning.cluster.acls) (not .sasl.enabled) }}
{{- fail "Users, ACLs, sasl.existingSecret and sasl.superUsers need sasl.enabled=true." }}
{{- end }}
{{- if .external.enabled }}
{{- if not (or .sasl.enabled .external.allowAnonymous) }}
{{- fail "external.enabled would open the cluster to anyone. Set sasl.enabled or external.allowAnonymous." }}
{{- end }}
{{- if and (not .external.domain) (or (eq .external.type "LoadBalancer") (and .tls.enabled (not .tls.existingSecret))) }}
{{- fail "Load balancers, and certificates that the chart requests, need host names. Set external.domain." }}
{{- end }}
{{- end }}
{{- if and .console.enabled .console.ingress.host (not (or .sasl.enabled .console.ingress.allowAnonymous)) }}
{{- fail "console.ingress.host would open the cluster to anyone. Set sasl.enabled or console.ingress.allowAnonymous." }}
{{- end }}
{{- if and .image.digest (contains "@" .image.tag) }}
{{- fail "image.tag already has a digest. Remove it there, or remove image.digest." }}
{{- end }}
{{- if .jobs.pod.sidecars }}
{{- fail "jobs.pod.sidecars would keep the Jobs from finishing. List them in jobs.pod.initContainers with restartPolicy: Always." }}
{{- end }}
{{- range .maintenance }}
{{- $pool := splitList "-" . | first }}
{{- if not (and (contains $pool (include "martlet.pools" $)) (lt (splitList "-" . | last | int) (get $.Values (print $pool "s") | dig "replicas" 0 | int))) }}
{{- fail (printf "maintenance names %s, but the release has no pod %s-%s. Correct the entry." . $name .) }}
{{- end }}
{{- end }}
{{- range $path, $value := dict "config" .config "connect.config" .connect.config "provisioning.cluster" .provisioning.cluster }}
{{- include "martlet.checkNumbers" (list $path $value) }}
{{- end }}
{{- if and .monitoring.serviceMonitor (not .monitoring.enabled) }}
{{- fail "monitoring.serviceMonitor needs monitoring.enabled=true." }}
{{- end }}
{{- end }}

{{- /* `helm upgrade --set` without the earlier values returns to the defaults, which protect nothing. */}}
{{- $running := dig "data" "server.properties" "" (lookup "v1" "ConfigMap" .Release.Namespace (print $name "-broker")) }}
{{- $protocol := regexFind "(?m)^listener.security.protocol.map=CLIENT:[A-Z_]+" $running }}
{{- range $key, $mark := dict "sasl" "SASL" "tls" "SSL" }}
{{- if and (contains $mark $protocol) (not (get $.Values $key).enabled) (not $.Values.allowSecurityRemoval) }}
{{- fail (printf "The upgrade would switch off %s. Pass the release's values, or set allowSecurityRemoval." $key) }}
{{- end }}
{{- end }}

{{- /* Claims outlive the release. Without `lookup`, the API server rejects the StatefulSet instead. */}}
{{- $stored := include "martlet.storedIdentity" . | fromJson }}
{{- range $key, $value := dict "martlet/controllers" (include "martlet.quorum" .) "martlet/cluster-id" .Values.clusterId }}
{{- if and $value (ne (get $stored $key | default $value) $value) }}
{{- fail (printf "The claim %s has %s=%s, and the values give %s. Neither the controllers nor clusterId can change: restore the values." $stored.claim $key (get $stored $key) $value) }}
{{- end }}
{{- end }}

{{- /* Aliases of the chart in one parent share .Release, which is how they find each other. */}}
{{- range $setting, $value := dict "fullnameOverride" $name "nameLabel" (.Values.nameLabel | default "martlet") }}
{{- $key := printf "martlet/%s=%s" $setting $value }}
{{- $other := get $.Release $key | default $.Template.BasePath }}
{{- if ne $other $.Template.BasePath }}
{{- fail (printf "%s and %s would share the name %s, which mixes up their clusters. Set %s for the newer one." (dir $other) (dir $.Template.BasePath) $value $setting) }}
{{- end }}
{{- $_ := set $.Release $key $.Template.BasePath }}
{{- end }}
