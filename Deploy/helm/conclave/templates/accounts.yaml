{{- $name := .Release.Name -}}
# Whoever gets a token of this account for a pod can be a node, and a node can open every secret. So nothing else runs under it.
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "conclave.metadata" (list . "") | nindent 2 }}
  {{- with .Values.serviceAccountAnnotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
automountServiceAccountToken: false
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {{- include "conclave.metadata" (list . "") | nindent 2 }}
rules:
  - {apiGroups: [""], resources: [configmaps], resourceNames: [{{ $name }}-authority], verbs: [get, patch]}
  - {apiGroups: [apps], resources: [statefulsets], resourceNames: [{{ quote $name }}], verbs: [get]}
---
apiVersion: v1
kind: ServiceAccount
metadata: {{- include "conclave.metadata" (list . "-bootstrap") | nindent 2 }}
automountServiceAccountToken: false
---
# The job can neither change nor delete a Secret. Kubernetes cannot limit `create` to names.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {{- include "conclave.metadata" (list . "-bootstrap") | nindent 2 }}
rules:
  - {apiGroups: [""], resources: [configmaps], resourceNames: [{{ $name }}-authority], verbs: [get, patch]}
  - {apiGroups: [""], resources: [secrets], resourceNames: [{{ include "conclave.sealSecret" . | quote }}, {{ $name }}-admin], verbs: [get]}
  - {apiGroups: [""], resources: [secrets], verbs: [create]}
  - {apiGroups: [""], resources: [persistentvolumeclaims], verbs: [get]}
{{- range list "" "-bootstrap" }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {{- include "conclave.metadata" (list $ .) | nindent 2 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ print $name . | quote }}}
subjects:
  - {kind: ServiceAccount, name: {{ print $name . | quote }}, namespace: {{ quote $.Release.Namespace }}}
{{- end }}
