apiVersion: v2
name: conclave
description: A secrets manager that you run yourself and that speaks the AWS Secrets Manager API
type: application
version: 0.14.0
appVersion: 0.14.0
kubeVersion: ">=1.30.0-0"
keywords: [secrets, secrets-manager, parameter-store, kms, raft]
annotations:
  artifacthub.io/license: Apache-2.0
