"""Helpers shared by the console's rotation tests."""

from __future__ import annotations

from support.functions import Invocation, register
from support.node import Node, new_value


def begin_rotation(node: Node, secret: str, function: str | None = None, expression: str = "rate(30 days)") -> str:
    """Creates a secret and starts a rotation whose first step waits for the test to act as the runner. Returns the
    function's ARN.
    """
    function = function or register(node)
    node.client().create_secret(Name=secret, SecretString=new_value())
    node.client().rotate_secret(
        SecretId=secret, RotationLambdaARN=function, RotationRules={"ScheduleExpression": expression}
    )
    return function


def finish_rotation(node: Node, function: str, value: str = "rotated", steps: int = 4) -> None:
    for _ in range(steps):
        Invocation(node, function).perform_step(value).end()
