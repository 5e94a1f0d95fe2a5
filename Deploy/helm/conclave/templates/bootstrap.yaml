{{- define "conclave.bootstrapPod" -}}
{{- $v := .Values -}}
{{- $hasOwnCertificate := include "conclave.tlsSecret" . -}}
metadata:
  labels:
    app.kubernetes.io/name: {{ .Release.Name }}-bootstrap
    {{- include "conclave.labels" . | nindent 4 }}
spec:
  restartPolicy: OnFailure
  serviceAccountName: {{ .Release.Name }}-bootstrap
  {{- include "conclave.pod" . | nindent 2 }}
  containers:
    - name: bootstrap
      {{- include "conclave.container" . | nindent 6 }}
      {{- include "conclave.smallResources" . | nindent 6 }}
      args:
        - kubernetes
        - bootstrap
        - --nodes={{ int $v.replicas }}
        - --seal-secret={{ include "conclave.sealSecret" . }}
        - --admin-secret={{ .Release.Name }}-admin
        {{- /* A new key opens no snapshot. */}}
        {{- if and (not $v.seal.existingSecret) (or (not $v.restore.from) $v.seal.kms.keyId) }}
        - --create-seal-key
        {{- end }}
        {{- if not $v.restore.from }}
        - --create-admin-key
        {{- end }}
        {{- if $v.webIdentity.enabled }}
        - --register-issuer
        {{- end }}
        - --endpoint-url=https://{{ .Release.Name }}-nodes.{{ .Release.Namespace }}.svc:8443
        - --region={{ $v.region }}
        {{- if $hasOwnCertificate }}
        - --ca-file=/run/conclave/authority/ca.pem
        {{- end }}
      env:
        - {name: CONCLAVE_KUBERNETES, value: {{ include "conclave.plan" (list . list) | toJson }}}
      volumeMounts:
        - {name: kubernetes, mountPath: /run/conclave/kubernetes, readOnly: true}
        {{- if $hasOwnCertificate }}
        - {name: authority, mountPath: /run/conclave/authority, readOnly: true}
        {{- end }}
  volumes:
    {{- include "conclave.kubernetesVolume" . | nindent 4 }}
    {{- if $hasOwnCertificate }}
    {{- include "conclave.clientTrustVolume" . | nindent 4 }}
    {{- end }}
{{- end -}}
{{- $pod := include "conclave.bootstrapPod" . -}}
# Not a hook: it works together with the pods, and with --wait a hook would run before them or after them. A Job cannot change, so each revision
# has its own. Argo CD renders every revision as the first, hence the hash.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ .Release.Name }}-bootstrap-{{ print .Release.Revision $pod | sha256sum | trunc 8 }}
  namespace: {{ quote .Release.Namespace }}
  labels:
    app.kubernetes.io/name: {{ .Release.Name }}-bootstrap
    {{- include "conclave.labels" . | nindent 4 }}
spec:
  backoffLimit: 100
  template: {{- $pod | nindent 4 }}
