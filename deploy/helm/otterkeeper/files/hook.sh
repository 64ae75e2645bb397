#!/bin/sh
# The start of each check. It runs before the release's other objects exist, so Secrets may be missing.
[ -f /secrets/admin-token ] || unset OTTERKEEPER_ADMIN_TOKEN
[ -f /tls/tls.crt ] || unset OTTERKEEPER_TLS_CERT OTTERKEEPER_TLS_KEY OTTERKEEPER_TLS_CA
