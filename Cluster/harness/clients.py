"""boto3 clients that tell the truth about what they do not know."""
from __future__ import annotations

import json
import threading
import time
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Optional, Sequence

import botocore.exceptions
from botocore.config import Config

from .sessions import new_client

CONNECT_SECONDS = 2
# Longer than an election and a retry inside the cluster.
ANSWER_SECONDS = 8

# Refusals that the object's own state explains: answers as good as any other.
DECIDED = frozenset({
    "ResourceNotFoundException", "ResourceExistsException", "InvalidParameterException", "InvalidRequestException", "ParameterNotFound",
    "ParameterAlreadyExists"})
# What a whole answer has. A node that is killed as it answers may leave a body that ends early, which botocore takes for an empty one.
HAS = {
    "get_secret_value": "VersionId", "describe_secret": "VersionIdsToStages", "list_secrets": "SecretList", "list_secret_version_ids": "Versions",
    "get_parameter": "Parameter", "get_parameter_history": "Parameters", "put_parameter": "Version"}
# The request was not sent.
NOT_SENT = (botocore.exceptions.EndpointConnectionError, botocore.exceptions.ConnectTimeoutError)


@dataclass(frozen=True)
class Answer:
    """`kind`: `ok`; `refused`, which the object decided; `fail`, proven to have no effect; `unknown`. Times in monotonic ns."""

    kind: str
    called: int
    returned: int
    node: int
    response: dict[str, Any]
    code: str = ""


class Endpoints:
    """One client per node, as the harness's file of each region names them now. May be used from several threads."""

    def __init__(self, paths: Sequence[Path], connections: int, service: str = "secretsmanager") -> None:
        self._service = service
        self._losses: dict[str, int] = {}
        self._paths = paths
        self._connections = connections
        self._lock = threading.Lock()
        self._seen: dict[Path, int] = {}
        # The region, the endpoint and its client, by node.
        self._clients: dict[int, tuple[str, str, Any]] = {}

    def nodes(self, region: Optional[str] = None) -> list[int]:
        self._refresh()
        return sorted(node for node, (home, _, _) in self._clients.items() if region in (None, home))

    def regions(self) -> list[str]:
        self._refresh()
        return sorted({region for region, _, _ in self._clients.values()})

    def losses(self, region: str) -> int:
        """How often the other region has taken over from it."""
        self._refresh()
        return self._losses[region]

    def _refresh(self) -> None:
        """A file is looked at anew only when it has changed."""
        for path in self._paths:
            changed = path.stat().st_mtime_ns
            with self._lock:
                if changed == self._seen.get(path):
                    continue
                told = json.loads(path.read_text())
                region = told["region"]
                self._losses[region] = told["losses"]
                clients = {node: known for node, known in self._clients.items() if known[0] != region}
                for node, endpoint in told["endpoints"].items():
                    known = self._clients.get(int(node))
                    clients[int(node)] = known if known and known[1] == endpoint else (region, endpoint, self._make(endpoint, told))
                self._clients, self._seen[path] = clients, changed

    def _make(self, endpoint: str, told: dict[str, Any]) -> Any:
        # No retries of the client's own: an operation is one request, with one outcome.
        config = Config(
            retries={"total_max_attempts": 1}, connect_timeout=CONNECT_SECONDS, read_timeout=ANSWER_SECONDS,
            max_pool_connections=self._connections, proxies={}, parameter_validation=False)
        return new_client(
            self._service, endpoint_url=endpoint, verify=told["ca_file"], region_name=told["region"], aws_access_key_id=told["access_key_id"],
            aws_secret_access_key=told["secret_access_key"], config=config)

    def call(self, node: int, operation: str, **parameters: Any) -> Answer:
        """One request to one node."""
        _, _, client = self._clients.get(node, ("", "", None))
        called = time.monotonic_ns()

        def answer(kind: str, response: dict[str, Any], code: str = "") -> Answer:
            return Answer(kind, called, time.monotonic_ns(), node, response, code)

        if client is None:
            return answer("fail", {}, "removed meanwhile")
        try:
            response = getattr(client, operation)(**parameters)
            if HAS.get(operation, "ResponseMetadata") not in response:
                return answer("unknown", {}, "an answer cut short")
            return answer("ok", response)
        except botocore.exceptions.ClientError as error:
            code = str(error.response.get("Error", {}).get("Code"))
            status = int(error.response.get("ResponseMetadata", {}).get("HTTPStatusCode", 0))
            if code in DECIDED:
                told = {"message": error.response["Error"].get("Message", ""), "ResponseMetadata": error.response.get("ResponseMetadata", {})}
                return answer("refused", told, code)
            return answer("fail" if 400 <= status < 500 else "unknown", {}, code)
        except NOT_SENT as error:
            return answer("fail", {}, type(error).__name__)
        except botocore.exceptions.BotoCoreError as error:
            return answer("unknown", {}, type(error).__name__)
