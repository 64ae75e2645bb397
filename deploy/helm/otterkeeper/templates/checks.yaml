{{- /* Refuses changes that would stop a running cluster or stall its rollout. */}}
{{- $name := include "otterkeeper.fullname" . }}
{{- $live := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- if and $live (ne $name (dig "spec" "selector" "matchLabels" "app" "" $live)) }}
{{- fail (printf "the StatefulSet %s is from another chart: to move from Bitnami's, follow docs/kubernetes.md" $name) }}
{{- end }}
{{- $replicas := dig "spec" "replicas" 0 $live | int }}
{{- if and .Release.IsInstall (gt $replicas (int .Values.replicas)) }}
{{- fail (printf "the StatefulSet %s already has more pods: adopt it with --set replicas=%d" $name $replicas) }}
{{- end }}
{{- range untilStep (int .Values.replicas) 7 1 }}
{{- $claim := printf "data-%s-%d" $name . }}
{{- if and (not $live) (lookup "v1" "PersistentVolumeClaim" $.Release.Namespace $claim) }}
{{- fail (printf "the volume %s is from a larger cluster: install with as many replicas as before, or delete it if its member was removed" $claim) }}
{{- end }}
{{- end }}
{{- $to := include "otterkeeper.tlsMode" . }}
{{- $from := dig "metadata" "annotations" "otterkeeper/tls" $to $live }}
{{- if and (gt $replicas 0) (ne $from $to) (not (has "optional" (list $from $to))) }}
{{- fail "members with and without TLS cannot talk: first upgrade with tls.secretName and tls.allowPlain=true" }}
{{- end }}
{{- with (.Values.bitnami).settingsSecret }}
{{- $saved := lookup "v1" "Secret" $.Release.Namespace . | dig "data" "otterkeeper.toml" "" | b64dec }}
{{- $logs := regexFind "(?m)^zookeeper-log-dir = .*" $saved | trimPrefix "zookeeper-log-dir = " | trimAll "\"" }}
{{- if not $saved }}
{{- /* Under `helm template`, every lookup is empty. */}}
{{- if lookup "v1" "Service" $.Release.Namespace $name }}
{{- fail (printf "there is no Secret %s with the key otterkeeper.toml" .) }}
{{- end }}
{{- else if or (regexMatch "(?m)^tls-" $saved) (not (regexMatch "(?m)^zk-listen = .*:2181.$" $saved)) }}
{{- fail "the chart takes over only a ZooKeeper on port 2181 without TLS: see docs/kubernetes.md" }}
{{- else if ne $logs ($.Values.bitnami.dataLogDir | default "") }}
{{- fail (printf "set bitnami.dataLogDir to %q, as ZooKeeper has it" $logs) }}
{{- end }}
{{- end }}
