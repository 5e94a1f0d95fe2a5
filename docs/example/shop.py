"""A web shop that takes its settings from environment variables, and knows nothing about Conclave.

It logs in to PostgreSQL for every request, so a wrong password shows at once. See docs/use/rotation-guide.md.
A POST stores a receipt in the S3 bucket RECEIPTS_BUCKET, with the usual settings of AWS's SDK.
"""

import json
import os
import uuid
from contextlib import closing
from http.server import BaseHTTPRequestHandler, HTTPServer

import pg

DATABASE_URL = os.environ["DATABASE_URL"]
PORT = int(os.environ["PORT"])
# Stands for a setting that must exist, but is empty in development.
SENTRY_DSN = os.environ["SENTRY_DSN"]


class OrdersHandler(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        try:
            with closing(pg.connect(DATABASE_URL)) as database:
                [(user, count)] = database.query("SELECT session_user, count(*) FROM orders").getresult()
        except pg.Error as error:
            # The error's text can quote a part of the URL.
            self.respond(500, {"error": type(error).__name__})
        else:
            self.respond(200, {"user": user, "orders": count})

    def do_POST(self) -> None:
        bucket = os.environ.get("RECEIPTS_BUCKET")
        if not bucket:
            self.respond(501, {"error": "RECEIPTS_BUCKET is not set"})
            return
        # Only a shop with a bucket needs boto3 installed.
        import boto3
        from botocore.exceptions import BotoCoreError, ClientError

        key = f"receipts/{uuid.uuid4()}"
        try:
            boto3.client("s3").put_object(Bucket=bucket, Key=key, Body=b"1 tea\n")
        except (BotoCoreError, ClientError) as error:
            self.respond(500, {"error": type(error).__name__})
        else:
            self.respond(201, {"receipt": key})

    def respond(self, status: int, content: dict[str, object]) -> None:
        body = (json.dumps(content) + "\n").encode()
        self.send_response_only(status)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


if __name__ == "__main__":
    with HTTPServer(("127.0.0.1", PORT), OrdersHandler) as server:
        print(f"Listening on port {PORT}", flush=True)
        try:
            server.serve_forever()
        except KeyboardInterrupt:
            print("Stopped")
