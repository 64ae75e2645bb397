{{- if .Values.backup.existingClaim -}}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ include "otterkeeper.fullname" . }}-backup
  labels:
    {{- include "otterkeeper.labels" . | nindent 4 }}
spec:
  schedule: {{ quote .Values.backup.schedule }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      # A job that hangs would block all later ones.
      activeDeadlineSeconds: 3600
      template:
        metadata:
          labels:
            {{- include "otterkeeper.podLabels" (list . "backup") | nindent 12 }}
          annotations: {{ toJson .Values.podAnnotations }}
        spec:
          restartPolicy: Never
          {{- include "otterkeeper.pod" . | nindent 10 }}
            - name: backups
              persistentVolumeClaim: { claimName: {{ quote .Values.backup.existingClaim }} }
          containers:
            - {{ include "otterkeeper.container" . | indent 14 | trim }}
                - { name: backups, mountPath: /backups }
              args:
                {{- .Files.Get "files/backup.sh" | list | toYaml | nindent 16 }}
              env:
                {{- include "otterkeeper.jobEnv" . | nindent 16 }}
                - { name: KEEP, value: {{ quote .Values.backup.keep }} }
              {{- include "otterkeeper.jobResources" . | nindent 14 }}
{{- end }}
