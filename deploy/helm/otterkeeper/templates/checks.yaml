{{- /* Refuses changes that would stop a running cluster or stall its rollout. */}}
{{- $name := include "otterkeeper.fullname" . }}
{{- $live := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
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
{{- end -}}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-check-size
  annotations:
    helm.sh/hook: pre-upgrade,pre-rollback
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 0
  activeDeadlineSeconds: 240
  template:
    metadata:
      annotations: {{ toJson .Values.podAnnotations }}
    spec:
      restartPolicy: Never
      {{- include "otterkeeper.pod" . | nindent 6 }}
      containers:
        - {{ include "otterkeeper.container" . | indent 10 | trim }}
          args:
            {{- .Files.Get "files/check-size.sh" | list | toYaml | nindent 12 }}
          env:
            {{- include "otterkeeper.jobEnv" . | nindent 12 }}
            - { name: REPLICAS, value: {{ quote .Values.replicas }} }
            # Read when the job starts, because a rollback runs it without rendering it again.
            - name: OLD_REPLICAS
              valueFrom:
                configMapKeyRef: { name: {{ $name }}-members, key: REPLICAS, optional: true }
          {{- include "otterkeeper.jobResources" . | nindent 10 }}
