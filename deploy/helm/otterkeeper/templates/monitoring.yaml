{{- if .Values.monitoring.enabled }}
{{- $name := include "otterkeeper.fullname" . -}}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ $name }}
  labels: {{ toJson .Values.monitoring.labels }}
spec:
  jobLabel: app
  selector:
    matchLabels: { app: {{ $name }} }
  podMetricsEndpoints:
    - port: metrics
{{- end }}
