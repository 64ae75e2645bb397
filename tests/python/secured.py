"""Kazoo as it is deployed: over TLS, and logged in with SASL. `Credentials::for_python` has the variables."""

import os
from typing import Any

from kazoo.client import KazooClient


def kazoo(hosts: str, **options: Any) -> KazooClient:
    """A client that is not started yet. With `sasl_options=None`, it stays anonymous."""
    user, password = os.environ["KAZOO_LOGIN"].split(":")
    options.setdefault("sasl_options", {"mechanism": "DIGEST-MD5", "username": user, "password": password})
    return KazooClient(hosts, use_ssl=True, ca=os.environ["KAZOO_AUTHORITY"], check_hostname=True, **options)
