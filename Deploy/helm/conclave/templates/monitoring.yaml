{{- define "conclave.monitoringMetadata" -}}
{{ include "conclave.metadata" (list . "") | fromYaml | mergeOverwrite (dict "labels" (deepCopy .Values.monitoring.labels)) | toYaml }}
{{- end -}}
{{- if .Values.monitoring.serviceMonitor }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata: {{- include "conclave.monitoringMetadata" . | nindent 2 }}
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: {{ .Release.Name }}-nodes
  endpoints:
    - port: ops
      # The rules and the dashboard expect these labels.
      relabelings:
        - {action: replace, targetLabel: job, replacement: conclave}
        - {action: replace, targetLabel: cluster, replacement: "{{ .Release.Namespace }}/{{ .Release.Name }}"}
        - {action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]}
{{- end }}
{{- if .Values.monitoring.rules }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata: {{- include "conclave.monitoringMetadata" . | nindent 2 }}
spec: {{- .Files.Get "files/alerts.yaml" | fromYaml | toYaml | nindent 2 }}
{{- end }}
{{- if .Values.monitoring.dashboard }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "conclave.metadata" (list . "-dashboard") | nindent 2 }}
    grafana_dashboard: "1"
data:
  conclave.json: {{ .Files.Get "files/dashboard.json" | toJson }}
{{- end }}
