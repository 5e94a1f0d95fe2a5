{{/*
The plan tells the executable where it runs. Its steps are commands of `conclave`, which the leader runs once, and again when they change.
Sources/Capabilities/Kubernetes/ChartPlan.swift reads it. Takes the context and the steps.
*/}}
{{- define "conclave.plan" -}}
{{- $ := first . }}
{{- /* fromYamlArray returns its error as the only item. */}}
{{- range last . }}
{{- if kindIs "string" . }}
{{- fail (printf "a value of signIn or seal.kms cannot be read (%s): remove its control character" .) }}
{{- end }}
{{- end }}
{{- $place := dict "server" "https://kubernetes.default.svc" "credentials" "/run/conclave/kubernetes" }}
{{- $fixed := dict "region" $.Values.region "account" $.Values.account }}
{{- merge (dict "namespace" $.Release.Namespace "name" $.Release.Name "steps" (last .)) $place $fixed | toJson }}
{{- end }}

{{/* Another key makes another seal. */}}
{{- define "conclave.kmsSeal" -}}
{{- with .Values.seal.kms }}kms-{{ list .endpoint .region .keyId (empty .caConfigMap) | toJson | sha256sum | trunc 8 }}{{ end }}
{{- end }}

{{/* As YAML. With --reset=all, a setting that has left the values ends. */}}
{{- define "conclave.steps" -}}
- name: pods
  commands:
    - - operator
      - provider
      - allow
      - "{issuer}"
      - --keys-url=https://kubernetes.default.svc/openid/v1/jwks
      - --ca-file=/run/conclave/kubernetes/ca.crt
      - --token-file=/run/conclave/kubernetes/token
      - --reset=all
    - [cluster, pods, trust, --reset=all]
  files: [/run/conclave/kubernetes/ca.crt]
{{- with .Values.seal.kms }}
{{- if .keyId }}
- name: seal
  seal: {{ include "conclave.kmsSeal" $ }}
  commands:
    - - operator
      - seal
      - add
      - kms
      - --name={{ include "conclave.kmsSeal" $ }}
      - {{ print "--endpoint-url=" .endpoint | toJson }}
      - {{ print "--region=" .region | toJson }}
      - {{ print "--key-id=" .keyId | toJson }}
      - --credentials-file=/run/conclave/kms/credentials
      {{- if .caConfigMap }}
      - --ca-bundle=/run/conclave/kms-ca/ca.pem
      {{- end }}
{{- end }}
{{- end }}
- name: backups
{{- with .Values.backups }}
{{- $hasStore := or .s3.url .existingClaim }}
{{- /* `helm upgrade --reuse-values` leaves the value unset. */}}
{{- $isSnapshotsOnly := eq (toString .continuous) "false" }}
{{- if $hasStore }}
  commands: [[operator, snapshot, schedule, --every={{ .every }}, --keep={{ int .keep }}{{ if $isSnapshotsOnly }}, --no-continuous{{ end }}]]
{{- else }}
  reverts: true
  commands: [[operator, snapshot, schedule, --disable]]
{{- end }}
{{- /*
This step records that the chart has switched shipping off, and only then switches it on again. So an operator's own
--no-continuous persists.
*/}}
- name: backups-continuous
  reverts: {{ not (and $hasStore $isSnapshotsOnly) }}
  commands: [{{ if and $hasStore (not $isSnapshotsOnly) }}[operator, snapshot, schedule, --continuous]{{ end }}]
{{- end }}
{{- if .Values.restore.successor }}
{{- /* A restore to an earlier time must not take back from a standby what it was meant to undo. */}}
- name: succession
  commands: [[operator, resume, --yes, --once, --no-wait{{ if not (has (include "conclave.restorePoint" .) (list "" "latest")) }}, --keep-restored{{ end }}]]
{{- end }}
- name: sign-in
{{- with .Values.signIn }}
{{- if .issuer }}
  commands:
    - - sign-in
      - enable
      - --reset=all
      - {{ print "--issuer=" .issuer | toJson }}
      - {{ print "--client-id=" .clientId | toJson }}
      - {{ print "--public-url=" .publicUrl | toJson }}
      - {{ if .clientSecret }}--client-secret-file=/run/conclave/sign-in/client-secret{{ else }}--public-client{{ end }}
      {{- if .caConfigMap }}
      - --ca-file=/run/conclave/sign-in-ca/ca.pem
      {{- end }}
      {{- range .allowHosts }}
      - {{ print "--allow-host=" . | toJson }}
      {{- end }}
      {{- range .options }}
      - {{ toJson . }}
      {{- end }}
  files:
    {{- if .clientSecret }}
    - /run/conclave/sign-in/client-secret
    {{- /* The digest of these files is in a ConfigMap that clients read. With the seal key among them, it confirms no guess of the secret. */}}
    - /run/conclave/seal/seal.key
    {{- end }}
    {{- if .caConfigMap }}
    - /run/conclave/sign-in-ca/ca.pem
    {{- end }}
{{- else }}
  reverts: true
  commands: [[sign-in, disable]]
{{- end }}
{{- end }}
{{- end }}
