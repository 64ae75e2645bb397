#!/bin/sh
# Founds the cluster of a first install. A rollback to that revision creates this job again.
if [ -n "${ROLLED_BACK:-}" ]; then
  echo "A rollback founds no cluster."
  exit 0
fi
exec otterkeeper cluster init --wait 30m
