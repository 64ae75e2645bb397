"""Relays one TCP connection, for tests that stand in for a proxy or watch what a client sends."""

import select
import socket
from collections.abc import Callable
from contextlib import suppress


def relay(
    client: socket.socket,
    target: tuple[str, int],
    on_sent: Callable[[bytes], None] = lambda _: None,
    is_running: Callable[[], bool] = lambda: True,
) -> None:
    """Returns once either side has closed. `on_sent` sees the client's bytes before the target does."""
    with client, suppress(OSError), socket.create_connection(target, 5) as server:
        while is_running():
            for source in select.select([client, server], [], [], 0.2)[0]:
                if not (data := source.recv(65536)):
                    return
                if source is client:
                    on_sent(data)
                (server if source is client else client).sendall(data)
