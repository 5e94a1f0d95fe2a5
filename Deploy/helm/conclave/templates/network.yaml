{{- define "conclave.egress" -}}
- ports:
    {{- range uniq .ports }}
    - port: {{ int . }}
    {{- end }}
  {{- with .peers }}
  to: {{- toYaml . | nindent 4 }}
  {{- end }}
{{- end -}}
{{- $v := .Values -}}
{{- $policy := $v.networkPolicy -}}
{{- if $policy.enabled -}}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {{- include "conclave.metadata" (list . "") | nindent 2 }}
spec:
  podSelector:
    matchLabels: {{- include "conclave.selector" . | nindent 6 }}
  policyTypes: [Ingress, Egress]
  # Ports are numbers, since OVN-Kubernetes takes a named port for all ports.
  ingress:
    - ports:
        - port: 8443
      {{- with $policy.clients }}
      from:
        {{- toYaml . | nindent 8 }}
        - podSelector:
            matchExpressions:
              - {key: app.kubernetes.io/name, operator: In, values: [{{ $.Release.Name }}-bootstrap, {{ $.Release.Name }}-test]}
        {{- if $v.runner.enabled }}
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: {{ include "conclave.runnerNamespace" $ | quote }}
        {{- end }}
      {{- end }}
    - ports:
        - port: 8444
      from:
        - podSelector:
            matchLabels: {{- include "conclave.selector" . | nindent 14 }}
    # Metrics have neither TLS nor signatures.
    - ports:
        - port: 9100
      {{- with $policy.metrics }}
      from: {{- toYaml . | nindent 8 }}
      {{- end }}
    {{- with $policy.extraIngress }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  egress:
    - ports:
        - port: 8444
      to:
        - podSelector:
            matchLabels: {{- include "conclave.selector" . | nindent 14 }}
    - ports:
        - {port: 53, protocol: UDP}
        - {port: 53, protocol: TCP}
        # OpenShift's DNS pods
        - {port: 5353, protocol: UDP}
        - {port: 5353, protocol: TCP}
    # Kubernetes' API server
    {{- include "conclave.egress" (dict "ports" $policy.apiServerPorts "peers" $policy.egress.apiServer) | nindent 4 }}
    {{- with $v.seal.kms.endpoint }}
    # The KMS
    {{- include "conclave.egress" (dict "ports" (list (include "conclave.port" .)) "peers" $policy.egress.kms) | nindent 4 }}
    {{- end }}
    {{- with $v.signIn.issuer }}
    {{- $ports := list (include "conclave.port" .) }}
    {{- range $v.signIn.allowHosts }}
    {{- $ports = append $ports (include "conclave.port" (print "https://" .)) }}
    {{- end }}
    # The provider of sign-in
    {{- include "conclave.egress" (dict "ports" $ports "peers" $policy.egress.signIn) | nindent 4 }}
    {{- end }}
    {{- with $v.backups.s3 }}
    {{- if or .url .auditUrl (hasPrefix "s3://" $v.restore.from) }}
    {{- $ports := list (include "conclave.port" .endpoint) (include "conclave.port" (.stsEndpoint | default .endpoint)) }}
    # S3 and its STS
    {{- include "conclave.egress" (dict "ports" $ports "peers" $policy.egress.s3) | nindent 4 }}
    {{- end }}
    {{- end }}
    {{- with $policy.extraEgress }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
{{- end }}
