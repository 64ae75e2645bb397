{{- $name := include "otterkeeper.fullname" . -}}
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: { app: {{ $name }} }
spec:
  selector: { app: {{ $name }} }
  ports:
    - { name: zookeeper, port: 2181 }
    - { name: http, port: 8080 }
---
# Gives each member a DNS name even before it is ready, because the members form the cluster together.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-members
  labels: { app: {{ $name }} }
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: {{ $name }} }
  ports:
    - { name: http, port: 8080 }
