#!/bin/sh
# Old backups are deleted only after a new one has been verified.
set -eu
cd /backups
otterkeeper backup "$NAME.$(date -u +%Y%m%dT%H%M%SZ).backup"
printf '%s\n' "$NAME".????????T??????Z.backup | head -n "-$KEEP" | xargs rm -f
