"""Sends a reconfig as the superuser, and prints /zookeeper/config: growing.py HOST:PORT JOINING LEAVING."""

import sys

from secured import kazoo

address, joining, leaving = sys.argv[1:]
client = kazoo(address, timeout=30, sasl_options=None, auth_data=[("digest", "super:test")])
client.start(60)
if joining or leaving:
    client.reconfig(joining or None, leaving or None, None)
client.sync("/zookeeper/config")
print(client.get("/zookeeper/config")[0].decode())
client.stop()
