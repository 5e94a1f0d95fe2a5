"""Runs Terraform or OpenTofu against a node."""

from __future__ import annotations

import os
import shutil
import subprocess
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

from support.node import Node
from support.programs import conda

CONFIGURATIONS = Path(__file__).with_name("terraform")


def installation() -> Path:
    """Returns the folder that contains `bin/terraform` and, under `plugins`, the AWS provider."""
    if found := os.environ.get("CONCLAVE_TERRAFORM") or shutil.which("terraform"):
        folder = Path(found) if Path(found).is_dir() else Path(found).resolve().parents[1]
        if any(folder.glob("plugins/*/hashicorp/aws")):
            return folder
        assert not os.environ.get("CONCLAVE_TERRAFORM"), f"CONCLAVE_TERRAFORM: {folder} has no AWS provider in plugins/"
    return conda("terraform", "terraform-provider-aws")


def terraform_for(
    node: Node, configuration: str, tmp_path: Path, opentofu: Path | None = None, **credentials: str
) -> Callable[..., str]:
    """Returns a function, called as `terraform("apply", ..., round=1)`, that runs Terraform and returns its output.

    `through` is a command that starts Terraform. The output contains no secret value.
    If `opentofu` is given, the OpenTofu in that folder runs instead.
    """
    folder = opentofu or installation()
    settings = tmp_path / "terraformrc"
    settings.write_text(f'provider_installation {{\n  filesystem_mirror {{ path = "{folder}/plugins" }}\n}}\n')
    (tmp_path / "work").mkdir()
    # conda-forge installs the provider under Terraform's registry name, which is not OpenTofu's default.
    text = (
        (CONFIGURATIONS / configuration).read_text().replace('"hashicorp/aws"', '"registry.terraform.io/hashicorp/aws"')
    )
    (tmp_path / "work" / configuration).write_text(text)
    environment = {
        **node.client_environment(),
        **credentials,
        "HOME": str(tmp_path),
        "AWS_REGION": node.region,
        "AWS_EC2_METADATA_DISABLED": "true",
        "TF_CLI_CONFIG_FILE": str(settings),
        "CHECKPOINT_DISABLE": "1",
        "TF_CLI_ARGS": "-no-color",
    }

    def run(*arguments: str, status: int = 0, through: Sequence[str] = (), **variables: Any) -> str:
        done = subprocess.run(
            [*through, str(folder / "bin" / ("tofu" if opentofu else "terraform")), *arguments],
            cwd=tmp_path / "work",
            env={**environment, **{f"TF_VAR_{name}": str(value) for name, value in variables.items()}},
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=300,
        )
        assert done.returncode == status, done.stdout[-4000:] + done.stderr
        return done.stderr if status else done.stdout

    return run
