#!/bin/sh
# Pods are numbered from 0, members from 1.
id=$((${POD##*-} + 1))

# A pod added by `kubectl scale` must not vote, because the next apply would delete it.
if [ "$id" -gt "$REPLICAS" ] && [ ! -d "$OTTERKEEPER_DATA" ]; then
  echo "This cluster has $REPLICAS members. To add more, raise the chart's replicas value." >&2
  exit 2
fi

for setting in member-secret admin-token; do
  for file in "/secrets/$setting"-*; do
    [ -f "$file" ] && set -- "$@" "--accept-$setting=@$file"
  done
done
exec otterkeeper serve --id "$id" --advertise "$POD.$DOMAIN:8080" "$@"
