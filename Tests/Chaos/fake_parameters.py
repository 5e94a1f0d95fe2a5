"""Parameter Store operations for the fake server. A parameter is stored as the list of its values."""

from __future__ import annotations

import sqlite3
from typing import Any

from fake_secrets import Refusal, get, put


def versions(connection: sqlite3.Connection, request: Any) -> list[dict[str, Any]]:
    values = get(connection, "parameter", request["Name"])
    if values is None:
        raise Refusal("ParameterNotFound", "")
    return [{"Value": value, "Version": number} for number, value in enumerate(values, start=1)]


def write(connection: sqlite3.Connection, request: Any) -> Any:
    values = get(connection, "parameter", request["Name"]) or []
    if values and not request["Overwrite"]:
        raise Refusal("ParameterAlreadyExists", "the name is taken")
    put(connection, "parameter", request["Name"], [*values, request["Value"]])
    return {"Version": len(values) + 1}


def delete(connection: sqlite3.Connection, request: Any) -> Any:
    versions(connection, request)
    put(connection, "parameter", request["Name"], None)
    return {}


WRITES = {"PutParameter": write, "DeleteParameter": delete}
READS = {
    "GetParameter": lambda connection, request: {"Parameter": versions(connection, request)[-1]},
    "GetParameterHistory": lambda connection, request: {"Parameters": versions(connection, request)},
}
