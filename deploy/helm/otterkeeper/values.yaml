# docs/kubernetes.md explains how to change these values on a running cluster.

# From 1 to 7. Three members tolerate one failure, five tolerate two.
replicas: 3

# No image is published: build deploy/Dockerfile, and push it to your registry.
image:
  repository: otterkeeper
  # Defaults to the chart's version.
  tag: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

# The name of the Service and the StatefulSet. Defaults to RELEASE-otterkeeper, or to RELEASE if that
# contains "otterkeeper". It cannot be changed later.
fullnameOverride: ""

# A Secret with the keys member-secret and admin-token. By default, the chart creates one.
# To switch a running cluster to another Secret, copy the current values into it.
existingSecret: ""

# Set this once the cluster exists, so that pods with empty volumes never found another one.
clusterId: ""

tls:
  # A Secret with the keys tls.crt, tls.key and ca.crt. Setting it enables TLS.
  secretName: ""
  # Also accept plaintext, while a running cluster changes over.
  allowPlain: false

# Kubernetes does not allow these to change after installation.
persistence:
  size: 10Gi
  storageClass: ""

resources:
  requests:
    cpu: 500m
    memory: 512Mi

# The memory that each member may use, such as 2Gi; the tree may fill about a quarter of it. If empty,
# a new cluster uses resources.limits.memory or else the node's memory, and an existing one only warns.
memoryBudget: ""

# How long a pod may take to read its log before it is restarted.
startupSeconds: 600

backup:
  # The PersistentVolumeClaim to write to. Setting it enables backups.
  existingClaim: ""
  schedule: "0 3 * * *"
  keep: 7

monitoring:
  # Serve /metrics without TLS on port 7000, and create a PodMonitor for the Prometheus Operator.
  # It sends no token, so leave metrics out of admin-only.
  enabled: false
  labels: {}

# Other server settings from docs/settings.md, such as `election-min-ms: 1000`.
settings: {}
# Other environment variables, for settings that come from a Secret.
extraEnv: []
# For files that settings name, such as a keytab.
extraVolumes: []
extraVolumeMounts: []

# On OpenShift, set the three IDs to null.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  # Otherwise every start makes the private files accessible to the group.
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault

# "required" gives each member its own node. Use "preferred" on a laptop.
antiAffinity: required
nodeSelector: {}
tolerations: []
topologySpreadConstraints: []
podAnnotations: {}
