"""Creates boto3 clients that share botocore's data files, since loading those takes ten times as long as creating a
client.
"""

from __future__ import annotations

from typing import Any

import botocore.loaders
import botocore.session

LOADER = botocore.loaders.create_loader()


def new_client(service: str, **settings: Any) -> Any:
    """Like `boto3.client`, but with a new session for each client, since sessions are not thread-safe."""
    session = botocore.session.Session()
    session.register_component("data_loader", LOADER)
    return session.create_client(service, **settings)
