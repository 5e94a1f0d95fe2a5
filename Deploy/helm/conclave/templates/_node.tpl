{{/* The variables of all containers in a node's pod. None depends on the number of nodes, so growing and shrinking restart no node. */}}
{{- define "conclave.ownNodeEnv" -}}
{{- $name := .Release.Name -}}
- name: POD_NAME
  valueFrom:
    fieldRef:
      fieldPath: metadata.name
- name: CONCLAVE_KUBERNETES
  valueFrom:
    fieldRef:
      fieldPath: metadata.annotations['conclave/plan']
- {name: CONCLAVE_DATA_DIR, value: /var/lib/conclave/node}
- {name: CONCLAVE_SEAL_KEY_FILE, value: /run/conclave/seal/seal.key}
- {name: CONCLAVE_LISTEN, value: "0.0.0.0:8443"}
- {name: CONCLAVE_PEER_LISTEN, value: "0.0.0.0:8444"}
- {name: CONCLAVE_PEER_ADVERTISE, value: "$(POD_NAME).{{ $name }}-nodes:8444"}
- {name: CONCLAVE_OPS_LISTEN, value: "0.0.0.0:9100"}
- {name: CONCLAVE_JOIN, value: "{{ $name }}-0.{{ $name }}-nodes:8444,{{ $name }}-1.{{ $name }}-nodes:8444,{{ $name }}-2.{{ $name }}-nodes:8444"}
- {name: CONCLAVE_JOIN_IDENTITY_FILE, value: /run/conclave/identity/token}
- {name: CONCLAVE_JOIN_AUTHORITY_FILE, value: /run/conclave/authority/ca.pem}
{{- if include "conclave.tlsSecret" . }}
- {name: CONCLAVE_TLS_CERTIFICATE_FILE, value: /run/conclave/tls/tls.crt}
- {name: CONCLAVE_TLS_KEY_FILE, value: /run/conclave/tls/tls.key}
{{- else }}
- {name: CONCLAVE_TLS_NAMES, value: {{ include "conclave.tlsNames" . | quote }}}
{{- end }}
{{- if .Values.backups.existingClaim }}
- {name: CONCLAVE_SNAPSHOT_DIRECTORY, value: /mnt/backups}
{{- end }}
{{- with .Values.backups.s3 }}
{{- $given := dict "SNAPSHOT_URL" .url "AUDIT_ARCHIVE_URL" .auditUrl "S3_ENDPOINT_URL" .endpoint "S3_REGION" .region }}
{{- range $setting, $value := merge $given (dict "S3_ROLE_ARN" .roleArn "S3_STS_ENDPOINT_URL" .stsEndpoint) }}
{{- if $value }}
- {name: CONCLAVE_{{ $setting }}, value: {{ include "conclave.literal" $value }}}
{{- end }}
{{- end }}
{{- if .caConfigMap }}
- {name: CONCLAVE_S3_CA_FILE, value: /run/conclave/s3-ca/ca.pem}
{{- end }}
{{- if .credentialsSecret }}
- {name: CONCLAVE_S3_CREDENTIALS_FILE, value: /run/conclave/s3/credentials}
{{- else if .roleArn }}
- {name: CONCLAVE_S3_WEB_IDENTITY_TOKEN_FILE, value: /run/conclave/s3/token}
{{- end }}
{{- end }}
{{- end }}

{{/* A variable in `env` replaces the chart's own, since server-side apply refuses a name that occurs twice. */}}
{{- define "conclave.nodeEnv" -}}
{{- $names := include "conclave.envNames" . | fromYamlArray -}}
{{- $env := list -}}
{{- range include "conclave.ownNodeEnv" . | fromYamlArray }}
{{- if not (has .name $names) }}{{ $env = append $env . }}{{ end }}
{{- end }}
{{- /* POD_NAME stays first, since Kubernetes expands $(POD_NAME) only after its definition. */}}
{{- range .Values.env }}
{{- if eq .name "POD_NAME" }}{{ $env = prepend $env . }}{{ else }}{{ $env = append $env . }}{{ end }}
{{- end -}}
{{ toYaml $env }}
{{- end }}

{{/* The names of the variables in `env`, as a list. */}}
{{- define "conclave.envNames" -}}
[{{ range .Values.env }}{{ toJson .name }},{{ end }}]
{{- end }}

{{/* The volumes that a node reads, each at /run/conclave/NAME. */}}
{{- define "conclave.nodeFiles" -}}
{{- $v := .Values -}}
{{- /* Optional, since a pod must report its empty volume before the job creates the key. */ -}}
- name: seal
  secret: {secretName: {{ include "conclave.sealSecret" . | quote }}, defaultMode: 0400, optional: true}
{{- /* Says which pod this is, and is good for nothing but joining. */}}
- name: identity
  projected:
    defaultMode: 0400
    sources:
      - serviceAccountToken: {audience: conclave, expirationSeconds: 600, path: token}
{{ include "conclave.kubernetesVolume" . }}
- name: authority
  configMap: {name: {{ .Release.Name }}-authority, optional: true}
{{- $secrets := dict "kms" $v.seal.kms.credentialsSecret "s3" $v.backups.s3.credentialsSecret "sign-in" $v.signIn.clientSecret }}
{{- range $volume, $secret := set $secrets "tls" (include "conclave.tlsSecret" .) }}
{{- if $secret }}
- name: {{ $volume }}
  secret: {secretName: {{ quote $secret }}, defaultMode: 0400}
{{- end }}
{{- end }}
{{- range $volume, $map := dict "kms-ca" $v.seal.kms.caConfigMap "s3-ca" $v.backups.s3.caConfigMap "sign-in-ca" $v.signIn.caConfigMap }}
{{- if $map }}
- name: {{ $volume }}
  configMap: {name: {{ quote $map }}, defaultMode: 0400}
{{- end }}
{{- end }}
{{- if $v.backups.s3.roleArn }}
- name: s3
  projected:
    defaultMode: 0400
    sources:
      - serviceAccountToken: {audience: {{ toJson $v.backups.s3.audience }}, expirationSeconds: 3600, path: token}
{{- end }}
{{- end }}

{{- define "conclave.nodeContainer" -}}
{{ include "conclave.container" . }}
resources: {{- toYaml .Values.resources | nindent 2 }}
volumeMounts:
  - {name: data, mountPath: /var/lib/conclave}
  {{- range include "conclave.nodeFiles" . | fromYamlArray }}
  - {name: {{ .name }}, mountPath: /run/conclave/{{ .name }}, readOnly: true}
  {{- end }}
  {{- if .Values.trust.configMap }}
  - {name: trust, mountPath: /etc/ssl/certs, readOnly: true}
  {{- end }}
  {{- if .Values.backups.existingClaim }}
  - {name: backups, mountPath: /mnt/backups}
  {{- end }}
  {{- with .Values.volumeMounts }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
env: {{- include "conclave.nodeEnv" . | nindent 2 }}
{{- end }}
