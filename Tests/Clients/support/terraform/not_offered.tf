# One resource for each protocol in which the provider asks for something that Conclave does not have.

terraform {
  required_providers {
    aws = { source = "hashicorp/aws" }
  }
}

provider "aws" {
  s3_use_path_style = true
}

resource "aws_ssm_patch_baseline" "json" {
  name = "servers"
}

resource "aws_cloudwatch_log_group" "json" {
  name = "/aws/lambda/rotation"
}

resource "aws_sqs_queue" "older_json" {
  name = "failed"
}

resource "aws_lambda_alias" "rest_json" {
  name             = "live"
  function_name    = "rotation"
  function_version = "1"
}

resource "aws_sns_topic" "query" {
  name = "alerts"
}

resource "aws_vpc" "ec2" {
  cidr_block = "10.0.0.0/16"
}

resource "aws_s3_bucket" "s3" {
  bucket = "rotation-code"
}

resource "aws_route53_zone" "rest_xml" {
  name = "example.org"
}

resource "aws_cloudwatch_dashboard" "cbor" {
  dashboard_name = "rotation"
  dashboard_body = jsonencode({ widgets = [] })
}
