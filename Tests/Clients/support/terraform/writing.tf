# The resources that somebody with a --write grant manages.

terraform {
  required_providers {
    aws = { source = "hashicorp/aws" }
  }
}

variable "folder" { type = string }
variable "value" { default = "first" }
variable "tags" { type = map(string) }

provider "aws" {
  default_tags { tags = var.tags }
}

resource "aws_secretsmanager_secret" "db" {
  name        = "${var.folder}/db"
  description = var.value
}

resource "aws_secretsmanager_secret_version" "db" {
  secret_id     = aws_secretsmanager_secret.db.id
  secret_string = var.value
}

resource "aws_ssm_parameter" "host" {
  name  = "/${var.folder}/host"
  type  = "SecureString"
  value = var.value
}
