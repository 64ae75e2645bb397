#!/bin/sh
# Stands in for ZooKeeper's zkServer.sh. Link to this file instead of copying it: it finds the server by its own location.
exec "$(dirname "$(readlink -f "$0")")/../../../bin/otterkeeper" zk-server --script "$0" "$@"
