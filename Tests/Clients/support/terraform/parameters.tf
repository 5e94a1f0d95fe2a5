# Parameters of each type and tier, and both data sources. Each round changes something of each.

terraform {
  required_providers {
    aws = { source = "hashicorp/aws" }
  }
}

variable "path" { type = string }
variable "round" { type = number }
variable "value" {
  type      = string
  sensitive = true
}

resource "aws_kms_key" "own" {
  deletion_window_in_days = 7
}

resource "aws_ssm_parameter" "colour" {
  name           = "${var.path}/colour"
  type           = "String"
  insecure_value = "blue"
  description    = "round ${var.round}"
  tags           = var.round == 1 ? { team = "blue", old = "yes" } : { team = "green" }
}

resource "aws_ssm_parameter" "hosts" {
  name            = "${var.path}/db/hosts"
  type            = "StringList"
  value           = "a,b,c${var.round}"
  allowed_pattern = var.round == 1 ? "[a-z0-9,]+" : null
}

resource "aws_ssm_parameter" "password" {
  name  = "${var.path}/db/password"
  type  = "SecureString"
  value = var.value
}

resource "aws_ssm_parameter" "write_only" {
  name             = "${var.path}/token"
  type             = "SecureString"
  key_id           = aws_kms_key.own.arn
  tier             = var.round == 1 ? "Standard" : "Advanced"
  value_wo         = var.value
  value_wo_version = var.round
}

resource "aws_ssm_parameter" "tiered" {
  name  = "${var.path}/large"
  type  = "String"
  tier  = "Intelligent-Tiering"
  value = format("%05000d", var.round)
}

resource "aws_ssm_parameter" "one_level" {
  name  = replace(var.path, "/", "p")
  type  = "String"
  value = "round ${var.round}"
}

data "aws_ssm_parameter" "password" {
  name       = aws_ssm_parameter.password.name
  depends_on = [aws_ssm_parameter.password]
}

data "aws_ssm_parameters_by_path" "db" {
  path       = "${var.path}/db"
  recursive  = true
  depends_on = [aws_ssm_parameter.hosts, aws_ssm_parameter.password]
}

output "found" {
  value = {
    names       = data.aws_ssm_parameters_by_path.db.names
    version     = data.aws_ssm_parameter.password.version
    is_readable = nonsensitive(data.aws_ssm_parameter.password.value == var.value && data.aws_ssm_parameters_by_path.db.values[1] == var.value)
  }
}
