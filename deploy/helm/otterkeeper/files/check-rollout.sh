#!/bin/sh
# Fails if restarting the pods one by one would cost the cluster its majority.

# Fewer than three members pause for any restart.
if [ "$TEMPLATE" = "$OLD_TEMPLATE" ] || [ "${OLD_REPLICAS:-0}" -lt 3 ] || [ "$REPLICAS" -lt 3 ]; then
  exit 0
fi
if ! otterkeeper cluster may-stop --help >/dev/null 2>&1; then
  echo "This image is too old to check the rollout."
  exit 0
fi

# The members have no TLS yet if this upgrade enables it.
if [ "$TLS_MODE" = optional ]; then
  otterkeeper cluster may-stop >/dev/null 2>&1
  [ $? -eq 3 ] && unset OTTERKEEPER_TLS_CERT OTTERKEEPER_TLS_KEY OTTERKEEPER_TLS_CA
fi
otterkeeper cluster may-stop --wait 20s && exit 0
echo "Bring all members back first. If this upgrade is the repair, set forceRollout=true for it."
exit 1
