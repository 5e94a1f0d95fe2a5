# Resources that a standby rule covers: one secret is deleted at once, the other with a recovery window.

terraform {
  required_providers {
    aws = { source = "hashicorp/aws" }
  }
}

resource "aws_secretsmanager_secret" "app" {
  for_each                = { forced = 0, scheduled = 7 }
  name                    = "app/${each.key}"
  recovery_window_in_days = each.value
  tags                    = { team = "shop" }
}

resource "aws_secretsmanager_secret_version" "app" {
  for_each      = aws_secretsmanager_secret.app
  secret_id     = each.value.id
  secret_string = "example"
}

resource "aws_ssm_parameter" "host" {
  name  = "/app/host"
  type  = "SecureString"
  value = "db.example"
  tags  = { team = "shop" }
}
