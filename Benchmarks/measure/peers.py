"""What a single node is measured beside: nginx and moto."""
from __future__ import annotations

import socket
import subprocess
import sys
import urllib.request
from contextlib import contextmanager
from pathlib import Path
from typing import Iterator, List

from harness.network import free_ports
from support.node import plain_environment
from support.waiting import wait_for


@contextmanager
def process(command: List[str], log: Path, **environment: str) -> Iterator[subprocess.Popen]:
    with open(log, "wb") as output:
        running = subprocess.Popen(command, stdout=output, stderr=output, stdin=subprocess.DEVNULL, env=plain_environment(**environment))
    try:
        yield running
    finally:
        running.terminate()
        try:
            running.wait(5)
        except subprocess.TimeoutExpired:
            # The last node of a cluster may wait for the others.
            running.kill()
            running.wait()


def children_of(pid: int) -> List[int]:
    return [int(child) for child in Path(f"/proc/{pid}/task/{pid}/children").read_text().split()]


NGINX = """
daemon off;
pid {place}/pid;
error_log {place}/error.log;
worker_processes {workers};
events {{ worker_connections 1024; }}
http {{
    access_log off;
    client_body_temp_path {place}/body;
    proxy_temp_path {place}/proxy;
    fastcgi_temp_path {place}/fastcgi;
    uwsgi_temp_path {place}/uwsgi;
    scgi_temp_path {place}/scgi;
    keepalive_requests 1000000000;
    keepalive_timeout 600;
    default_type application/x-amz-json-1.1;
    server {{
        listen 127.0.0.1:{port} ssl;
        ssl_protocols TLSv1.3;
        ssl_certificate {place}/certificate.pem;
        ssl_certificate_key {place}/key.pem;
        location / {{ return 200 "{body}"; }}
    }}
}}
"""


@contextmanager
def nginx(place: Path, workers: int, body_bytes: int) -> Iterator[tuple]:
    """nginx with a static body of that size over TLS 1.3: (url, worker process ids)."""
    place.mkdir()
    subprocess.run(
        [
            "openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "2", "-subj", "/CN=localhost",
            "-keyout", str(place / "key.pem"), "-out", str(place / "certificate.pem"),
        ],
        check=True, capture_output=True,
    )
    port = free_ports(1)[0]
    (place / "nginx.conf").write_text(NGINX.format(place=place, workers=workers, port=port, body="x" * body_bytes))
    with process(["/usr/sbin/nginx", "-p", str(place), "-c", str(place / "nginx.conf")], place / "log") as running:
        def listening() -> bool:
            if running.poll() is not None:
                raise SystemExit(f"nginx ended: {(place / 'log').read_text()}")
            try:
                socket.create_connection(("127.0.0.1", port), timeout=1).close()
            except OSError:
                return False
            return len(children_of(running.pid)) == workers

        wait_for(listening, 20, "nginx")
        yield f"https://127.0.0.1:{port}", children_of(running.pid)


@contextmanager
def moto(place: Path) -> Iterator[tuple]:
    """moto_server, which speaks plain HTTP and checks no signature: (url, process ids)."""
    place.mkdir()
    port = free_ports(1)[0]
    url = f"http://127.0.0.1:{port}"
    with process([sys.executable, "-m", "moto.server", "-H", "127.0.0.1", "-p", str(port)], place / "log") as running:
        def answers() -> bool:
            if running.poll() is not None:
                raise SystemExit(f"moto ended: {(place / 'log').read_text()}")
            try:
                return urllib.request.urlopen(f"{url}/moto-api/", timeout=2).status == 200
            except OSError:
                return False

        wait_for(answers, 60, "moto")
        yield url, [running.pid]
