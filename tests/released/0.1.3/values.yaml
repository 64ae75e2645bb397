# Every value of the chart of 0.1.3. `rendered.yaml` is what that chart made of them.
replicas: 5
image: { repository: example/otterkeeper, tag: pinned, pullPolicy: Always }
imagePullSecrets: [{ name: pull }]
fullnameOverride: keeper
existingSecret: mine
clusterId: 0123456789abcdef0123456789abcdef
tls: { secretName: certificates, allowPlain: true }
persistence: { size: 20Gi, storageClass: fast }
resources: { requests: { cpu: "1", memory: 1Gi }, limits: { memory: 2Gi } }
startupSeconds: 900
backup: { existingClaim: backups, schedule: "30 4 * * *", keep: 3 }
monitoring: { enabled: true, labels: { release: prometheus } }
settings: { compact-entries: 2000000, lease-reads: true, host-name: [a.example, b.example] }
extraEnv: [{ name: TZ, value: Asia/Seoul }]
extraVolumes: [{ name: extra, configMap: { name: extra } }]
extraVolumeMounts: [{ name: extra, mountPath: /extra }]
podSecurityContext: { runAsUser: 1001, runAsGroup: 1001, fsGroup: 1001 }
antiAffinity: preferred
nodeSelector: { disk: ssd }
tolerations: [{ key: dedicated, operator: Exists }]
topologySpreadConstraints: [{ maxSkew: 1, topologyKey: zone, whenUnsatisfiable: ScheduleAnyway }]
podAnnotations: { team: otters }
