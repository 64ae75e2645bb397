"""Sends a reconfig as the superuser, and prints /zookeeper/config: growing.py HOST:PORT JOINING LEAVING."""

import sys

from kazoo.client import KazooClient

address, joining, leaving = sys.argv[1:]
client = KazooClient(address, timeout=30, auth_data=[("digest", "super:test")])
client.start(60)
if joining or leaving:
    client.reconfig(joining or None, leaving or None, None)
client.sync("/zookeeper/config")
print(client.get("/zookeeper/config")[0].decode())
client.stop()
