"""A writer, a lock holder and its rival, which use kazoo through the Service."""

import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress

from container import wait_until
from kazoo.client import KazooClient, KazooState
from kazoo.exceptions import ConnectionLoss


class Workload:
    def __init__(self, address, authority):
        retry = {"max_tries": -1, "delay": 0.05, "backoff": 1}
        options = {"timeout": 10, "connection_retry": retry, "auth_data": [("digest", "ann:secret")]}
        self.clients = [KazooClient(address, **options) for _ in range(2)]
        if authority:
            self.use_tls(authority)
        self.writer, self.holder = self.clients
        self.states = []
        for client in self.clients:
            client.add_listener(self.states.append)
            client.start(60)
        self.lock = self.holder.Lock("/lock", "holder")
        assert self.lock.acquire(timeout=30)
        self.writer.create("/writes")
        # The name and time of each acknowledged write.
        self.writes = []
        self.is_running = True
        self.task = ThreadPoolExecutor(1).submit(self.write)
        self.check()

    def write(self):
        while self.is_running:
            with suppress(ConnectionLoss):
                path = self.writer.create_async("/writes/", sequence=True).get(timeout=60)
                self.writes.append((path.removeprefix("/writes/"), time.monotonic()))
            time.sleep(0.02)

    def use_tls(self, authority):
        """Takes effect when the clients reconnect, so they keep their sessions."""
        for client in self.clients:
            client.ca, client.use_ssl = str(authority), True

    def check(self):
        goal = len(self.writes) + 10
        wait_until("writes succeed", lambda: len(self.writes) >= goal or self.task.done())
        assert not self.task.done(), self.task.exception()
        names = [name for name, _ in self.writes]
        assert len(set(names)) == len(names), "a sequence number was used twice"
        assert not set(names) - set(self.writer.get_children("/writes"))
        assert KazooState.LOST not in self.states
        assert self.holder.get_children("/lock") == [self.lock.node]
        assert not self.writer.Lock("/lock", "rival").acquire(blocking=False)

    def longest_gap(self, since):
        times = [at for _, at in self.writes]
        return max(end - start for start, end in zip(times, times[1:]) if end > since)

    def stop(self):
        self.is_running = False
        for client in self.clients:
            client.stop()
