# The values that the chart of 0.1.4 added. `rendered.yaml` is what that chart made of them.
image: { tag: pinned }
forceRollout: true
qualifiedNames: true
clusterDomain: example.internal
ipv6: true
service: { type: LoadBalancer, ipFamilyPolicy: PreferDualStack, annotations: { team: otters } }
bitnami: { settingsSecret: saved, dataLogDir: /bitnami/zookeeper/dataLog }
memoryBudget: 2Gi
openShift: true
nodeAffinity:
  requiredDuringSchedulingIgnoredDuringExecution:
    nodeSelectorTerms: [{ matchExpressions: [{ key: disk, operator: In, values: [ssd] }] }]
podLabels: { tier: coordination }
commonLabels: { owner: otters }
priorityClassName: critical
serviceAccountName: keeper
