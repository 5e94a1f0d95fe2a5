{{- define "conclave.labels" -}}
app.kubernetes.io/instance: {{ .Release.Name | quote }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end }}

{{/* The metadata of an object. Takes the context and what follows the release's name. */}}
{{- define "conclave.metadata" -}}
{{- $ := first . -}}
name: {{ print $.Release.Name (last .) | quote }}
namespace: {{ $.Release.Namespace | quote }}
labels:
  app.kubernetes.io/name: {{ print $.Release.Name (last .) | quote }}
  {{- include "conclave.labels" $ | nindent 2 }}
{{- end }}

{{/* As in the plain manifests, since a StatefulSet's selector cannot change. */}}
{{- define "conclave.selector" -}}
app.kubernetes.io/name: {{ .Release.Name | quote }}
{{- end }}

{{/* Quotes an argument or a variable's value, in which Kubernetes would expand $(NAME). */}}
{{- define "conclave.literal" -}}
{{ replace "$" "$$" . | toJson }}
{{- end }}

{{/* The restore's --at; empty for a snapshot alone. A bucket and /mnt/backups are known to be folders without a last slash. */}}
{{- define "conclave.restorePoint" -}}
{{- $from := .Values.restore.from }}
{{- $isFolder := or (regexMatch "/$|^s3://[^/]+$" $from) (eq $from "/mnt/backups") }}
{{- .Values.restore.at | default (ternary "latest" "" $isFolder) }}
{{- end }}

{{- define "conclave.sealSecret" -}}
{{ .Values.seal.existingSecret | default (print .Release.Name "-seal") }}
{{- end }}

{{/* Empty if the cluster's own CA issues the certificate. */}}
{{- define "conclave.tlsSecret" -}}
{{ if .Values.tls.certManager.name }}{{ .Release.Name }}-tls{{ else }}{{ .Values.tls.existingSecret }}{{ end }}
{{- end }}

{{/* Comma-separated. localhost is for kubectl port-forward. */}}
{{- define "conclave.tlsNames" -}}
{{- $names := list }}
{{- range list .Release.Name (print .Release.Name "-nodes") }}
{{- $service := print . "." $.Release.Namespace }}
{{- $names = concat $names (list . $service (print $service ".svc") (print $service ".svc." $.Values.clusterDomain)) }}
{{- end }}
{{- concat $names (list "localhost" .Values.ingress.host .Values.gateway.host) .Values.tls.names | compact | uniq | join "," }}
{{- end }}

{{- define "conclave.runnerNamespace" -}}
{{ .Values.runner.namespace | default (print .Release.Namespace "-runner") }}
{{- end }}

{{/* The port of an https:// URL. */}}
{{- define "conclave.port" -}}
{{ regexFind ":[0-9]+$" (urlParse .).host | trimPrefix ":" | default "443" }}
{{- end }}

{{/* What the pods of the nodes, the job and the test share. */}}
{{- define "conclave.pod" -}}
automountServiceAccountToken: false
{{- /* Kubernetes' variables for a Service named conclave would look like settings. */}}
enableServiceLinks: false
securityContext: {{- toYaml .Values.podSecurityContext | nindent 2 }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- with .Values.nodeSelector }}
nodeSelector: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.tolerations }}
tolerations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{- define "conclave.container" -}}
image: {{ print .Values.image.repository ":" (.Values.image.tag | default .Chart.AppVersion) | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]
{{- end }}

{{/* For the job and the test. A ResourceQuota may refuse a pod without requests and limits. */}}
{{- define "conclave.smallResources" -}}
resources:
  requests: {cpu: 10m, memory: 64Mi}
  limits: {cpu: "1", memory: 256Mi}
{{- end }}

{{/* The pod's token for the API server, and that server's CA. */}}
{{- define "conclave.kubernetesVolume" -}}
- name: kubernetes
  projected:
    defaultMode: 0400
    sources:
      - serviceAccountToken:
          expirationSeconds: 600
          path: token
      - configMap:
          name: kube-root-ca.crt
          optional: true
{{- end }}

{{/* The CA that clients trust, as the file ca.pem. */}}
{{- define "conclave.clientTrustVolume" -}}
- name: authority
  {{- with include "conclave.tlsSecret" . }}
  secret:
    secretName: {{ quote . }}
    items: [{key: ca.crt, path: ca.pem}]
  {{- else }}
  configMap:
    name: {{ .Release.Name }}-authority
  {{- end }}
{{- end }}

{{/* What the schema cannot say, or not in a sentence. */}}
{{- define "conclave.check" -}}
{{- $v := .Values }}
{{- if not (regexMatch "^[a-z]([-a-z0-9]{0,38}[a-z0-9])?$" .Release.Name) }}
{{- fail "the release's name becomes that of Services and Jobs: give at most 40 of a-z, 0-9 and -, and begin with a letter" }}
{{- end }}
{{- if and $v.tls.certManager.name $v.tls.existingSecret }}
{{- fail "the nodes have one certificate: give tls.certManager.name or tls.existingSecret, not both" }}
{{- end }}
{{- if and $v.backups.s3.url $v.backups.existingClaim }}
{{- fail "snapshots go to one place: give backups.s3.url or backups.existingClaim, not both" }}
{{- end }}
{{- if and $v.backups.s3.credentialsSecret $v.backups.s3.roleArn }}
{{- fail "the nodes have one identity at S3: give backups.s3.credentialsSecret or backups.s3.roleArn, not both" }}
{{- end }}
{{- with $v.seal.kms }}
{{- if and (or .keyId .endpoint .region .credentialsSecret .caConfigMap) (not (and .keyId .endpoint .region .credentialsSecret)) }}
{{- fail "a KMS seal needs all of seal.kms.keyId, endpoint, region and credentialsSecret" }}
{{- end }}
{{- end }}
{{- with $v.signIn }}
{{- if and (or .issuer .clientId .clientSecret .publicUrl) (not (and .issuer .clientId .publicUrl)) }}
{{- fail "sign-in needs all of signIn.issuer, clientId and publicUrl" }}
{{- end }}
{{- end }}
{{- if ne (empty $v.gateway.host) (empty $v.gateway.parentRefs) }}
{{- fail "a route needs both gateway.host and gateway.parentRefs" }}
{{- end }}
{{- with $v.restore.at }}
{{- if not $v.restore.from }}
{{- fail "restore.at needs restore.from" }}
{{- end }}
{{- /* A duration would mean another moment at each attempt of the pod. */}}
{{- if not (regexMatch `^(latest|\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?(Z|[-+]\d\d:\d\d))$` .) }}
{{- fail "restore.at must be latest, or a time with its zone like 2026-01-31T12:00:00Z" }}
{{- end }}
{{- end }}
{{- if and $v.restore.successor (not $v.restore.from) }}
{{- fail "restore.successor needs restore.from" }}
{{- end }}
{{- if and $v.restore.from $v.account }}
{{- fail "a restored cluster has the accounts of its snapshot: give restore.from or account, not both" }}
{{- end }}
{{- if and $v.runner.enabled (eq (include "conclave.runnerNamespace" .) .Release.Namespace) }}
{{- fail "the runner's namespace is privileged, and the nodes' must not be: give another runner.namespace" }}
{{- end }}
{{- range $key, $_ := merge (dict) $v.podLabels $v.podAnnotations }}
{{- if or (hasPrefix "conclave/" $key) (eq $key "app.kubernetes.io/name") }}
{{- fail (printf "the chart sets %s itself: remove it from podLabels and podAnnotations" $key) }}
{{- end }}
{{- end }}
{{- end }}
