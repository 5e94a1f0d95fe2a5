apiVersion: v1
kind: Pod
metadata:
  {{- include "conclave.metadata" (list . "-test") | nindent 2 }}
  annotations:
    helm.sh/hook: test
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  restartPolicy: Never
  {{- include "conclave.pod" . | nindent 2 }}
  containers:
    - name: test
      {{- include "conclave.container" . | nindent 6 }}
      {{- include "conclave.smallResources" . | nindent 6 }}
      args:
        - kubernetes
        - test
        - --endpoint-url=https://{{ .Release.Name }}.{{ .Release.Namespace }}.svc:8443
        - --region={{ .Values.region }}
        - --ca-file=/run/conclave/authority/ca.pem
      envFrom:
        - secretRef: {name: {{ .Release.Name }}-admin, optional: true}
      volumeMounts:
        - {name: authority, mountPath: /run/conclave/authority, readOnly: true}
  volumes: {{- include "conclave.clientTrustVolume" . | nindent 4 }}
