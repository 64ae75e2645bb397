# The values that the chart of 0.1.6 added. `rendered.yaml` is what that chart made of them.
image: { tag: pinned }
settings: { zk-listen-backlog: 512, outage-grace-ms: 4000, leader-priority: 3 }
