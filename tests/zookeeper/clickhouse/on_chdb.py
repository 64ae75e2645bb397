"""Runs ClickHouse, as the library chdb, on a server, with a digest login.

Usage: on_chdb.py on|off tls|tapped HOST:PORT, in an empty folder. `on` says that the server has the extensions.
`tapped` uses plaintext, so that a relay can note which operations ClickHouse sends.
"""

import faulthandler
import multiprocessing
import os
import re
import socket
import struct
import sys
import threading
import time
from pathlib import Path

from relay import relay
from secured import kazoo

MULTI, MULTI_READ = 14, 22
FILTERED_LIST, CREATE_IF_NOT_EXISTS, REMOVE_RECURSIVE = 500, 502, 503
# The fields after the path: a buffer (b), an ACL (a), or a number of bytes.
FIELDS = {1: "ba4", 2: "4", 3: "1", 4: "1", 5: "b4", 8: "1", 12: "1", 13: "4", 500: "2", 501: "4", 502: "ba4", 503: "4"}

FLAGS = ["FILTERED_LIST", "MULTI_READ", "CHECK_NOT_EXISTS", "CREATE_IF_NOT_EXISTS", "REMOVE_RECURSIVE"]
DATABASE = "22222222-2222-4222-8222-222222222222"
VIEW_ID = "11111111-1111-4111-8111-111111111111"
VIEW = f"""ATTACH MATERIALIZED VIEW _ UUID '{VIEW_ID}'
REFRESH EVERY 1 YEAR APPEND TO default.sink (x UInt64) AS SELECT 7 AS x"""

# What ClickHouse has sent on each of its connections.
streams = []


def parts(frame):
    at = 8

    def number():
        nonlocal at
        at += 4
        return struct.unpack_from(">i", frame, at - 4)[0]

    def skip(fields):
        nonlocal at
        for field in fields:
            if field == "a":
                skip("4bb" * number())
            else:
                length = number() if field == "b" else int(field)
                at += length

    while (op := number()) != -1:
        yield op
        skip("14b" + FIELDS[op])


def operations(stream):
    """Each operation after the handshake, and (multi, operation) for each part of a multi."""
    at = 4 + int.from_bytes(stream[:4], "big")
    while at < len(stream):
        end = at + 4 + int.from_bytes(stream[at : at + 4], "big")
        frame, at = stream[at + 4 : end], end
        yield (op := struct.unpack_from(">i", frame, 4)[0])
        if op in (MULTI, MULTI_READ):
            yield from ((op, part) for part in parts(frame))


def tap(listener, target):
    while True:
        client, _ = listener.accept()
        streams.append(bytearray())
        threading.Thread(target=relay, args=(client, target, streams[-1].extend), daemon=True).start()


def tables(query, is_on):
    query("CREATE TABLE map (k UInt64, v String) ENGINE = KeeperMap('/map') PRIMARY KEY k")
    query("INSERT INTO map SELECT number, toString(number) FROM numbers(20)")
    assert query("SELECT sum(k) FROM map WHERE k IN (1, 2, 99)") == "3"
    assert query("SELECT count() FROM map") == "20"
    query("CREATE DATABASE dropped ENGINE = Replicated('/dropped', 'shard', 'replica')")
    query("DROP DATABASE dropped")
    flags = re.findall(r"Keeper feature flag (\w+): enabled", Path("clickhouse.log").read_text())
    assert list(dict.fromkeys(flags)) == (FLAGS if is_on else []), flags
    query("CREATE TABLE sink (x UInt64) ENGINE = Memory")
    query(f"CREATE DATABASE shared UUID '{DATABASE}' ENGINE = Replicated('/shared', 'shard', 'replica')")


def define_view(client):
    """chdb runs no DDL in a Replicated database, so this stores the definition where CREATE would."""
    folder = Path("data/store", DATABASE[:3], DATABASE)
    folder.mkdir(parents=True, exist_ok=True)
    (folder / "view.sql").write_text(VIEW)
    client.create("/shared/metadata/view", VIEW.encode())


def refresh_view(query, _is_on):
    query("SYSTEM START VIEWS")
    for rows in (1, 2):
        while query("SELECT count() FROM sink") != str(rows):
            time.sleep(0.1)
        query("SYSTEM WAIT VIEW shared.view")
        if rows == 1:
            query("SYSTEM REFRESH VIEW shared.view")


def with_clickhouse(step, is_on):
    from chdb import session

    faulthandler.dump_traceback_later(120, exit=True)
    clickhouse = session.Session(f"{Path.cwd()}/data?config-file={Path.cwd()}/config.xml")
    step(lambda sql: str(clickhouse.query(sql, "TSV")).strip(), is_on)
    clickhouse.close()


def succeeds(step, is_on):
    """Starts ClickHouse in a process of its own, where it cannot block the relay's threads."""
    process = multiprocessing.get_context("spawn").Process(target=with_clickhouse, args=(step, is_on))
    process.start()
    process.join()
    return process.exitcode == 0


def main(setting, transport, address):
    host, port = address.rsplit(":", 1)
    is_tapped, login = transport == "tapped", os.environ["KAZOO_LOGIN"]
    if is_tapped:
        listener = socket.create_server((host, 0))
        threading.Thread(target=tap, args=(listener, (host, int(port))), daemon=True).start()
        port = listener.getsockname()[1]
    Path("config.xml").write_text(f"""<clickhouse>
        <zookeeper>
            <node><host>{host}</host><port>{port}</port><secure>{int(not is_tapped)}</secure></node>
            <identity>{login}</identity>
        </zookeeper>
        <openSSL><client>
            <caConfig>{os.environ["KAZOO_AUTHORITY"]}</caConfig>
            <verificationMode>strict</verificationMode>
        </client></openSSL>
        <keeper_map_path_prefix>/maps</keeper_map_path_prefix>
        <macros><shard>shard</shard><replica>replica</replica></macros>
        <logger><level>debug</level><log>{Path.cwd()}/clickhouse.log</log></logger>
    </clickhouse>""")
    is_on = setting == "on"
    assert succeeds(tables, is_on)
    if is_tapped:
        sent = {op for stream in streams for op in operations(stream)}
        print("ClickHouse sent", sorted(sent, key=str))
        extended = {FILTERED_LIST, (MULTI, CREATE_IF_NOT_EXISTS), REMOVE_RECURSIVE, (MULTI_READ, 3), (MULTI_READ, 4)}
        assert sent & extended == (extended if is_on else set())

    client = kazoo(address, timeout=30, sasl_options=None, auth_data=[("digest", login)])
    client.start()
    define_view(client)
    assert succeeds(refresh_view, is_on) == is_on
    if is_on:
        state = client.get(f"/clickhouse/tables/{VIEW_ID}/shard")[0].decode()
        assert "last_attempt_succeeded: 1" in state, state
    else:
        assert "Marshalling error: Cannot attach table `shared`.`view`" in Path("clickhouse.log").read_text()
    client.stop()


if __name__ == "__main__":
    main(*sys.argv[1:])
