# The data sources that read secrets and parameters.

terraform {
  required_providers {
    aws = { source = "hashicorp/aws" }
  }
}

variable "folder" { type = string }
variable "reads_metadata" { default = false }

data "aws_secretsmanager_secret_version" "db" {
  secret_id = "${var.folder}/db"
}

data "aws_secretsmanager_secret" "db" {
  count = var.reads_metadata ? 1 : 0
  name  = "${var.folder}/db"
}

data "aws_ssm_parameter" "db" {
  name = "/${var.folder}/db"
}

data "aws_ssm_parameters_by_path" "all" {
  path = "/${var.folder}"
}
