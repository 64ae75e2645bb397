{{- $name := include "otterkeeper.fullname" . -}}
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels:
    {{- include "otterkeeper.labels" . | nindent 4 }}
  {{- with (.Values.service).annotations }}
  annotations: {{ toJson . }}
  {{- end }}
spec:
  {{- range $key, $value := pick (.Values.service | default dict) "type" "ipFamilyPolicy" }}
  {{- if $value }}
  {{ $key }}: {{ $value }}
  {{- end }}
  {{- end }}
  selector: { app: {{ $name }} }
  ports:
    - { name: zookeeper, port: 2181 }
    - { name: http, port: 8080 }
---
# Gives each member a DNS name even before it is ready, because the members form the cluster together.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "otterkeeper.headless" . }}
  labels:
    {{- include "otterkeeper.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: {{ $name }} }
  ports:
    - { name: http, port: 8080 }
