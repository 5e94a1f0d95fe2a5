apiVersion: v1
kind: Service
metadata:
  {{- include "conclave.metadata" (list . "") | nindent 2 }}
  {{- with .Values.service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  selector: {{- include "conclave.selector" . | nindent 4 }}
  ports:
    - {name: api, port: 8443, targetPort: api, appProtocol: https}
---
# Has all nodes, ready or not: for other nodes and regions, for Prometheus, and for the calls that work while no node is
# ready, because there is no majority or another cluster has taken over.
apiVersion: v1
kind: Service
metadata: {{- include "conclave.metadata" (list . "-nodes") | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "conclave.selector" . | nindent 4 }}
  ports:
    - {name: api, port: 8443, targetPort: api, appProtocol: https}
    - {name: nodes, port: 8444, targetPort: nodes}
    - {name: ops, port: 9100, targetPort: ops}
{{- with .Values.ingress }}
{{- if .host }}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  {{- include "conclave.metadata" (list $ "") | nindent 2 }}
  {{- with .annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- with .className }}
  ingressClassName: {{ quote . }}
  {{- end }}
  tls:
    - hosts: [{{ quote .host }}]
      {{- with .tlsSecret }}
      secretName: {{ quote . }}
      {{- end }}
  rules:
    - host: {{ quote .host }}
      http:
        paths:
          - path: /
            pathType: Prefix
            backend:
              service: {name: {{ quote $.Release.Name }}, port: {name: api}}
{{- end }}
{{- end }}
{{- with .Values.gateway }}
{{- if .host }}
---
apiVersion: {{ .apiVersion }}
kind: TLSRoute
metadata: {{- include "conclave.metadata" (list $ "") | nindent 2 }}
spec:
  parentRefs: {{- toYaml .parentRefs | nindent 4 }}
  hostnames: [{{ quote .host }}]
  rules:
    - backendRefs: [{name: {{ quote $.Release.Name }}, port: 8443}]
{{- end }}
{{- end }}
{{- if .Values.tls.certManager.name }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: {{- include "conclave.metadata" (list . "") | nindent 2 }}
spec:
  secretName: {{ include "conclave.tlsSecret" . }}
  issuerRef: {{- toYaml .Values.tls.certManager | nindent 4 }}
  commonName: {{ quote .Release.Name }}
  dnsNames: {{- include "conclave.tlsNames" . | splitList "," | toYaml | nindent 4 }}
    {{- /* The names that the nodes advertise. */}}
    {{- range until (int .Values.replicas) }}
    - {{ $.Release.Name }}-{{ . }}.{{ $.Release.Name }}-nodes
    {{- end }}
  usages: [digital signature, server auth]
  privateKey: {algorithm: ECDSA, size: 256, rotationPolicy: Always}
{{- end }}
