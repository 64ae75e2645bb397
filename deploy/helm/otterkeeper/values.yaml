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

# The only cluster that the pods may belong to. Usually empty: only the first install founds one.
clusterId: ""

# Upgrade even if restarting a pod would stop the cluster, in order to repair a broken one.
forceRollout: false

# Members use POD.NAME-members.NAMESPACE.svc.DOMAIN, which a wildcard certificate can cover.
qualifiedNames: false
clusterDomain: cluster.local
# Listen on IPv6 as well as IPv4.
ipv6: false

# The Service for clients. Empty strings leave Kubernetes' defaults.
service:
  type: ""
  ipFamilyPolicy: ""
  annotations: {}

# For the move from Bitnami's ZooKeeper chart. Keep these afterwards.
bitnami:
  # A Secret with the files that `serve --check --save /tmp/swap/otterkeeper.toml` wrote.
  settingsSecret: ""
  # That chart's value of the same name.
  dataLogDir: ""

tls:
  # A Secret with the keys tls.crt, tls.key and ca.crt. Setting it enables TLS.
  secretName: ""
  # Also accept plaintext, while a running cluster changes over.
  allowPlain: false

# An ordinary upgrade cannot change these. The manual shows how to enlarge the volumes.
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

# Leave out the three IDs below, which OpenShift assigns.
openShift: false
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
nodeAffinity: {}
nodeSelector: {}
tolerations: []
topologySpreadConstraints: []
podAnnotations: {}
podLabels: {}
# For all objects. The chart's own labels take precedence.
commonLabels: {}
priorityClassName: ""
# An existing ServiceAccount. Its token is not mounted.
serviceAccountName: ""
