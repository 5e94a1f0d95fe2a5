{{- define "conclave.runnerMetadata" -}}
{{ set (include "conclave.metadata" (list . "-runner") | fromYaml) "namespace" (include "conclave.runnerNamespace" .) | toYaml }}
{{- end -}}
{{- $runner := .Values.runner -}}
{{- $name := print .Release.Name "-runner" -}}
{{- if $runner.enabled }}
{{- if $runner.createNamespace }}
---
apiVersion: v1
kind: Namespace
metadata:
  name: {{ include "conclave.runnerNamespace" . | quote }}
  labels:
    pod-security.kubernetes.io/enforce: privileged
    {{- include "conclave.labels" . | nindent 4 }}
{{- end }}
---
apiVersion: v1
kind: ServiceAccount
metadata: {{- include "conclave.runnerMetadata" . | nindent 2 }}
automountServiceAccountToken: false
---
apiVersion: apps/v1
kind: Deployment
metadata: {{- include "conclave.runnerMetadata" . | nindent 2 }}
spec:
  replicas: {{ int $runner.replicas }}
  selector:
    matchLabels:
      app.kubernetes.io/name: {{ $name }}
  template:
    metadata:
      labels:
        app.kubernetes.io/name: {{ $name }}
        {{- include "conclave.labels" . | nindent 8 }}
    spec:
      serviceAccountName: {{ $name }}
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 60
      # Kubernetes asks for this where /proc is unmasked.
      hostUsers: false
      securityContext: {runAsNonRoot: true, runAsUser: 65531, runAsGroup: 65531, fsGroup: 65531}
      {{- with .Values.image.pullSecrets }}
      imagePullSecrets:
        {{- range . }}
        - name: {{ quote . }}
        {{- end }}
      {{- end }}
      containers:
        - name: runner
          image: {{ print $runner.image.repository ":" ($runner.image.tag | default .Values.image.tag | default .Chart.AppVersion) | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args:
            - function
            - runner
            - --work-dir=/var/cache/conclave-runner/work
            {{- range $runner.options }}
            - {{ include "conclave.literal" . }}
            {{- end }}
          env:
            - {name: AWS_ENDPOINT_URL, value: "https://{{ .Release.Name }}.{{ .Release.Namespace }}.svc:8443"}
            # No node is ready after a standby has taken over, but the secrets that this region still owns must rotate.
            - name: CONCLAVE_ENDPOINTS
              value: "https://{{ .Release.Name }}.{{ .Release.Namespace }}.svc:8443,https://{{ .Release.Name }}-nodes.{{ .Release.Namespace }}.svc:8443"
            - {name: AWS_REGION, value: {{ quote .Values.region }}}
            - {name: AWS_CA_BUNDLE, value: /run/conclave/key/ca.pem}
            - {name: AWS_SHARED_CREDENTIALS_FILE, value: /run/conclave/key/credentials}
          resources: {{- toYaml $runner.resources | nindent 12 }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
            # The defaults of these three forbid the namespaces and mounts of which bubblewrap makes a sandbox.
            procMount: Unmasked
            seccompProfile:
              type: Unconfined
            appArmorProfile: {{- toYaml $runner.appArmorProfile | nindent 14 }}
          volumeMounts:
            - {name: work, mountPath: /var/cache/conclave-runner}
            - {name: key, mountPath: /run/conclave/key, readOnly: true}
      volumes:
        - name: work
          emptyDir: {}
        - name: key
          secret: {secretName: {{ quote $runner.secret }}, defaultMode: 0400}
{{- if .Values.networkPolicy.enabled }}
---
# Nobody calls a runner. Its functions reach whatever it reaches.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {{- include "conclave.runnerMetadata" . | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: {{ $name }}
  policyTypes: [Ingress]
{{- end }}
{{- end }}
