"""Kazoo clients that compete for one lock, and record when each believes that it holds it. `locks.rs` drives and judges them.

The argument lists the servers. Each line of input is a command, and gets one line in reply:

    hold HOSTS   one more client connects to the first of these servers, takes the lock and keeps it
    release      that client gives the lock back, if it still has it
    report       prints the record as JSON, and exits

Times are microseconds on one monotonic clock, counted from the first line of output.
"""

import itertools
import json
import logging
import os
import random
import sys
import threading
import time
import uuid
from collections.abc import Callable
from contextlib import suppress

from kazoo.client import KazooState
from kazoo.exceptions import KazooException
from kazoo.handlers.threading import KazooTimeoutError
from kazoo.retry import KazooRetry
from secured import kazoo

SESSION_SECONDS = 4
# How long a client may take to get the lock on a loaded machine.
PATIENCE_SECONDS = 60
# A client starts a new session after this many turns, which brings it back to its own server.
TURNS = 50
# A longer gap between two ticks of the timer means that the machine starved the clients.
FROZEN_US = 200_000
# The sessions of an earlier run may still be queued for its lock.
PATH = f"/mutex-{uuid.uuid4().hex}"


class Record:
    """The intervals in which clients held the lock, and those in which they did not run."""

    def __init__(self) -> None:
        self.mutex = threading.Lock()
        self.zero = time.monotonic_ns()
        self.holds: list[dict[str, int | None]] = []
        self.frozen: list[tuple[int, int]] = []
        self.last_tick = 0

    def now(self) -> int:
        return (time.monotonic_ns() - self.zero) // 1_000

    def tick(self) -> None:
        now = self.now()
        if now - self.last_tick > FROZEN_US:
            self.frozen.append((self.last_tick, now))
        self.last_tick = now

    def keep_time(self) -> None:
        while True:
            time.sleep(0.02)
            with self.mutex:
                self.tick()

    def report(self) -> str:
        with self.mutex:
            self.tick()
            holds = [{**hold, "to": hold["to"] or self.last_tick} for hold in self.holds]
            return json.dumps({"holds": holds, "frozen": self.frozen})


class Session:
    """One session of a client. It counts as a holder while it has the lock and kazoo says that it is connected."""

    def __init__(self, record: Record, number: int, hosts: str) -> None:
        self.record, self.number = record, number
        self.connected = self.lost = False
        self.token: int | None = None
        self.hold: dict[str, int | None] | None = None
        retry = KazooRetry(max_tries=-1, delay=0.05, max_delay=0.2)
        self.client = kazoo(
            hosts, timeout=SESSION_SECONDS, randomize_hosts=False, connection_retry=retry, command_retry=retry.copy()
        )
        self.client.add_listener(self.on_state)
        self.lock = self.client.Lock(PATH)

    def on_state(self, state: str) -> None:
        with self.record.mutex:
            # After a loss kazoo connects again, but with a session that has no lock.
            self.lost |= state == KazooState.LOST
            self.connected = state == KazooState.CONNECTED and not self.lost
            self.update()

    def set_token(self, token: int | None) -> None:
        with self.record.mutex:
            self.token = token
            self.update()

    def update(self) -> None:
        holds = self.connected and self.token is not None
        if holds and self.hold is None:
            self.hold = {"client": self.number, "token": self.token, "from": self.record.now(), "to": None}
            self.record.holds.append(self.hold)
        elif not holds and self.hold is not None:
            self.hold["to"] = self.record.now()
            self.hold = None

    def take_turns(self, turns: int, work: Callable[[], object]) -> None:
        """Does `work` under the lock, up to `turns` times, and closes the session."""
        try:
            with suppress(KazooException, KazooTimeoutError):
                self.client.start(PATIENCE_SECONDS)
                for _ in range(turns):
                    with self.lock:
                        stat = self.client.retry(self.client.exists, f"{PATH}/{self.lock.node}")
                        if stat is None or self.lost:
                            return
                        # A holder sends nothing, because each request restarts kazoo's read timeout.
                        self.set_token(stat.czxid)
                        work()
                        self.set_token(None)
        finally:
            self.client.stop()
            self.client.close()


def compete(record: Record, number: int, hosts: str) -> None:
    while True:
        Session(record, number, hosts).take_turns(TURNS, lambda: time.sleep(random.uniform(0.01, 0.05)))


def keep(record: Record, number: int, hosts: str, held: threading.Event, released: threading.Event) -> None:
    def work() -> None:
        held.set()
        released.wait()

    while not held.is_set():
        Session(record, number, hosts).take_turns(1, work)


def spawn(target: Callable[..., None], *args: object) -> None:
    threading.Thread(target=target, args=args, daemon=True).start()


def die(failure: threading.ExceptHookArgs) -> None:
    """A client that died would look like one that waits, so it fails the run."""
    threading.__excepthook__(failure)
    os._exit(1)


def main() -> None:
    logging.disable(logging.WARNING)
    threading.excepthook = die
    servers, record, numbers = sys.argv[1].split(","), Record(), itertools.count()
    print("ready", flush=True)
    spawn(record.keep_time)
    for first in range(len(servers)):
        spawn(compete, record, next(numbers), ",".join(servers[first:] + servers[:first]))
    released = threading.Event()
    for line in sys.stdin:
        match line.split():
            case ["hold", hosts]:
                held, released = threading.Event(), threading.Event()
                spawn(keep, record, next(numbers), hosts, held, released)
                print("held" if held.wait(PATIENCE_SECONDS) else "timed out", flush=True)
            case ["release"]:
                released.set()
                print("released", flush=True)
            case ["report"]:
                print(record.report(), flush=True)
                break
            case _:
                raise ValueError(f"unknown command: {line!r}")
    # The clients never stop by themselves.
    os._exit(0)


if __name__ == "__main__":
    main()
