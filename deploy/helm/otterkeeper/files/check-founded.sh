#!/bin/sh
# Waits until the cluster has a leader. From then on, no pod may found another one.
for _ in $(seq 100); do
  otterkeeper cluster status --json 2>/dev/null | grep -q '"role":"leader"' && exit 0
  sleep 2
done
echo "The cluster has no leader yet. Once it runs, repeat this upgrade, so that the chart records it."
exit 1
