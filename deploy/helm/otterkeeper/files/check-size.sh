#!/bin/sh
# Fails if scaling to $REPLICAS would delete the pod of a member.

# If no pod goes, ask nothing: an upgrade or rollback must be able to repair a broken cluster.
# DNS reveals pods that were added without the chart.
if [ "${OLD_REPLICAS:-0}" -le "$REPLICAS" ] && ! getent hosts "$NAME-$REPLICAS.$DOMAIN"; then
  exit 0
fi
# The members according to the leader. Unlike `cluster config`, this works under enforce-auth.
ids=$(otterkeeper cluster status --json | sed 's/"status":/\n/g' | grep '"role":"leader"' |
  grep -o '"id":[0-9]*,"leads"' | tr -cd '0-9\n' | sort -run)
if [ -z "$ids" ]; then
  echo "Cannot shrink to $REPLICAS: no leader answers, so the members are unknown."
  exit 1
fi

status=0
for id in $ids; do
  if [ "$id" -gt "$REPLICAS" ]; then
    echo "Cannot shrink to $REPLICAS while $id is a member. First run:"
    echo "  kubectl exec -n $NAMESPACE $NAME-0 -- otterkeeper cluster remove $id"
    status=1
  fi
done
exit "$status"
