#!/bin/sh
# All pods use the settings that were saved in one of ZooKeeper's, except those that the chart manages.
managed='id|data|peer|(zk-|commands-|metrics-)?listen|zk-config-entry|member-secret|admin-token'
grep -Ev "^($managed) *=" /tmp/swap/otterkeeper.toml >/tmp/settings.toml || exit 2
set -- --config /tmp/settings.toml
