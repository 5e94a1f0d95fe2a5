"""The Parameter Store workload of the chaos clients."""

from __future__ import annotations

from typing import Any

from .bench import VALUE_PREFIX, Client, Object
from .clients import Answer


def number_in(parameter: dict[str, Any]) -> int:
    return int(parameter["Value"].removeprefix(VALUE_PREFIX))


class Parameter(Object):
    """A parameter that writers race to update. Its version numbers must increase without gaps."""

    model = "parameter"
    # Stays below the 100 versions that a parameter retains.
    writes_max = 80
    weights = {"get": 45, "put": 45, "create": 10, "delete": 0}

    def __init__(self, key: str) -> None:
        super().__init__("/" + key)
        # Maps the value of each write that may have taken effect to its version, or to None if no version was returned.
        self._writes: dict[int, int | None] = {}

    @property
    def is_retired(self) -> bool:
        return super().is_retired or len(self._writes) >= self.writes_max

    def step(self, client: Client) -> None:
        [op] = client.rng.choices(list(self.weights), list(self.weights.values()))
        if op == "get":
            self._get(client)
        elif op == "delete":
            answer = client.call("delete_parameter", Name=self.key)
            self._count(answer, True)
            client.note(self.model, self.key, op, {}, answer, {"done": answer.kind == "ok"})
        else:
            self._write(client, op)

    def _write(self, client: Client, op: str) -> None:
        value = client.bench.new_number()
        answer = client.call(
            "put_parameter",
            Name=self.key,
            Value=f"{VALUE_PREFIX}{value}",
            Type=client.rng.choice(["String", "SecureString"]),
            Overwrite=op == "put",
        )
        self._count(answer, True)
        version = answer.response.get("Version")
        if answer.kind != "refused":
            self._writes[value] = version
        client.note(
            self.model, self.key, op, {"value": value}, answer, {"done": answer.kind == "ok", "version": version}
        )

    def _get(self, client: Client, node: int | None = None) -> bool:
        answer = client.call("get_parameter", node, Name=self.key, WithDecryption=True)
        self._count(answer, False)
        found = answer.response.get("Parameter")
        client.note(
            self.model,
            self.key,
            "get",
            {},
            answer,
            {"value": number_in(found) if found else 0, "version": found["Version"] if found else 0},
        )
        return answer.kind in ("ok", "refused")

    def look(self, client: Client, node: int) -> bool:
        return self._get(client, node)

    def settle(self, client: Client) -> bool:
        answer, versions = self._history(client)
        if answer.kind not in ("ok", "refused"):
            return False
        values = [number_in(version) for version in versions]
        if [version["Version"] for version in versions] != list(range(1, len(set(values)) + 1)):
            client.finding(self.key, "GetParameterHistory", answer, "the versions have a gap, or a write has made two")
        if any(self._writes.get(value, 0) not in (None, place) for place, value in enumerate(values, start=1)):
            client.finding(
                self.key, "GetParameterHistory", answer, "a value has another version than its writer was told"
            )
        # If the parameter can be deleted, its history does not show whether a write took effect.
        absent = [] if self.weights["delete"] else [value for value in self._writes if value not in values]
        client.note(self.model, self.key, "settle", {}, answer, {"present": values, "absent": absent})
        return True

    def _history(self, client: Client) -> tuple[Answer, list[dict[str, Any]]]:
        """Returns the last page's answer and the versions from all pages."""
        versions: list[dict[str, Any]] = []
        page: dict[str, Any] = {}
        while True:
            answer = client.call("get_parameter_history", Name=self.key, WithDecryption=True, **page)
            versions += answer.response.get("Parameters", [])
            if "NextToken" not in answer.response:
                return answer, versions
            page = {"NextToken": answer.response["NextToken"]}


class TransientParameter(Parameter):
    """A parameter that is deleted occasionally and then restarts at version 1."""

    weights = {"get": 40, "put": 30, "create": 15, "delete": 15}
