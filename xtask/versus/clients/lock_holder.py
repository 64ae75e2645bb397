"""lock_holder.py SERVERS: holds a lock with kazoo, starting at the first server.

It answers each line of input with its totals in JSON, as the rig's example `clients` does.
"""

import json
import sys

from kazoo.client import KazooClient
from kazoo.protocol.states import KazooState


def main() -> None:
    states: list[str] = []

    def record(state: str) -> None:
        states.append(state)
        print(state, file=sys.stderr, flush=True)

    client = KazooClient(sys.argv[1], timeout=30, randomize_hosts=False)
    client.add_listener(record)
    client.start(timeout=60)
    client.Lock("/lock").acquire()
    for line in sys.stdin:
        is_lost = KazooState.LOST in states
        totals = {
            "connected": int(client.connected and not is_lost),
            "expired": int(is_lost),
            "disconnects": states.count(KazooState.SUSPENDED),
        }
        print(json.dumps(totals), flush=True)
        if line.strip() == "reset" and not is_lost:
            states.clear()


if __name__ == "__main__":
    main()
