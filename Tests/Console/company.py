"""A company's data for tests and screenshots: six applications with about 150 secrets, teams and grants."""

from __future__ import annotations

import json
import secrets

from support.grants import put_grant
from support.node import Node

ENVIRONMENTS = ("dev", "staging", "prod")
COMMON = "DATABASE_URL LOG_LEVEL REDIS_URL SENTRY_DSN"
VARIABLES = {
    "shop": f"{COMMON} ALGOLIA_API_KEY CURRENCY FEATURE_GIFT_CARDS SESSION_SECRET STRIPE_SECRET_KEY STRIPE_WEBHOOK_SECRET",
    "mailer": f"{COMMON} DKIM_KEY SMTP_HOST SMTP_PASSWORD SMTP_PORT SMTP_USER BOUNCE_URL",
    "payments": f"{COMMON} ADYEN_API_KEY ADYEN_HMAC_KEY CURRENCY KAFKA_SCHEMA_REGISTRY_PASSWORD KAFKA_URL LEDGER_TOKEN",
    "search": f"{COMMON} ELASTIC_PASSWORD ELASTIC_URL INDEX_PREFIX S3_BUCKET S3_SECRET_ACCESS_KEY WORKERS",
    "customer-portal": f"{COMMON} GOOGLE_CLIENT_ID GOOGLE_CLIENT_SECRET JWT_SIGNING_KEY PUBLIC_URL TOKEN_TTL ZENDESK_TOKEN",
}
MISSING = {"prod/shop/FEATURE_GIFT_CARDS", "dev/shop/STRIPE_WEBHOOK_SECRET", "dev/mailer/DKIM_KEY"}
SETTINGS = {"CURRENCY": "EUR", "FEATURE_GIFT_CARDS": "true", "LOG_LEVEL": "info", "SMTP_PORT": "587"}
SHARED_KEY = secrets.token_hex(16)


def _value(environment: str, variable: str) -> str:
    if variable == "ALGOLIA_API_KEY" and environment != "staging":
        return SHARED_KEY
    if variable.endswith("_URL"):
        return f"https://{variable[:-4].lower()}.{environment}.example.org"
    return SETTINGS.get(variable) or secrets.token_hex(16)


def create_company(node: Node) -> None:
    """The application `website` is one JSON secret in each environment. Sign-in must be enabled."""
    client = node.client()
    for environment in ENVIRONMENTS:
        for application, variables in VARIABLES.items():
            for variable in variables.split():
                if (name := f"{environment}/{application}/{variable}") not in MISSING:
                    client.create_secret(Name=name, SecretString=_value(environment, variable))
        members = {name: _value(environment, name) for name in ("ALGOLIA_API_KEY", "CMS_URL", "LOG_LEVEL")}
        client.create_secret(Name=f"{environment}/website", SecretString=json.dumps(members))
    put_grant(node, Team="platform", Right="admin")
    put_grant(node, Team="shop", Pattern="dev/mailer/*", DurationSeconds=30 * 86_400)
    for team in "payments", "shop":
        put_grant(node, Team=team, Right="write", Pattern=f"dev/{team}/*")
        put_grant(node, Team=team, Pattern=f"staging/{team}/*")
        put_grant(node, Team=team, Pattern=f"prod/{team}/*", Approvers="platform")
