"""Waiting for a condition by polling it, for the Python drivers."""

import time
from collections.abc import Callable
from typing import TypeVar

T = TypeVar("T")

# How long anything may take on a loaded machine.
TIMEOUT_SECONDS = 60


def wait_until(what: str, look: Callable[[], T], holds: Callable[[T], object] = bool) -> T:
    """Polls `look` until its result satisfies `holds`, and returns that result."""
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while not holds(seen := look()):
        if deadline < time.monotonic():
            raise AssertionError(f"timed out after {TIMEOUT_SECONDS} s waiting until {what}; last saw {seen!r}")
        time.sleep(0.02)
    return seen
