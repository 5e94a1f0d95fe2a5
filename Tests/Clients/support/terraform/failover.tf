# A stack for a standby rule on prod/, with resources that fail over and others that do not.

terraform {
  required_providers {
    aws = { source = "hashicorp/aws" }
  }
}

variable "value" { type = string }

resource "aws_secretsmanager_secret" "db" {
  name        = "prod/db"
  description = "The shop's database"
  kms_key_id  = "alias/prod"
  tags        = { team = "shop" }
}

resource "aws_secretsmanager_secret_version" "db" {
  secret_id     = aws_secretsmanager_secret.db.id
  secret_string = var.value
}

resource "aws_ssm_parameter" "host" {
  name   = "/prod/host"
  type   = "SecureString"
  key_id = "alias/prod"
  value  = var.value
  tags   = { team = "shop" }
}

resource "aws_iam_role" "shop" {
  name = "shop"
  assume_role_policy = jsonencode({
    Version   = "2012-10-17"
    Statement = [{ Effect = "Allow", Action = "sts:AssumeRole", Principal = { Service = "lambda.amazonaws.com" } }]
  })
}

resource "aws_iam_role_policy" "read" {
  role = aws_iam_role.shop.id
  policy = jsonencode({
    Version = "2012-10-17"
    Statement = [{
      Effect   = "Allow"
      Action   = ["secretsmanager:GetSecretValue", "ssm:GetParameter"]
      Resource = [aws_secretsmanager_secret.db.arn, aws_ssm_parameter.host.arn]
    }]
  })
}

resource "aws_secretsmanager_secret" "outside" { name = "dev/db" }

resource "aws_ssm_parameter" "outside" {
  name  = "/dev/host"
  type  = "String"
  value = "db.example"
}

resource "aws_kms_key" "regional" {}

resource "aws_lambda_function" "regional" {
  function_name = "rotate"
  role          = aws_iam_role.shop.arn
  runtime       = "python3.12"
  handler       = "rotate.handler"
  filename      = "code.zip"
}
