{{- include "conclave.check" . -}}
{{- $name := .Release.Name -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "conclave.metadata" (list . "") | nindent 2 }}
  annotations:
    # The leader removes surplus nodes only while this equals `replicas`, so `kubectl scale` removes none.
    conclave/nodes: {{ int .Values.replicas | quote }}
spec:
  replicas: {{ int .Values.replicas }}
  serviceName: {{ $name }}-nodes
  # No node is ready without a majority, so after a power cut none may wait for another one. Upgrades go node by node all the same.
  podManagementPolicy: Parallel
  # Time for an upgraded node to catch up before the next one stops. With Parallel, some releases of Kubernetes wait only until it is ready.
  minReadySeconds: 10
  selector:
    matchLabels: {{- include "conclave.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- merge (include "conclave.selector" . | fromYaml) .Values.podLabels (include "conclave.labels" . | fromYaml) | toYaml | nindent 8 }}
      annotations:
        conclave/plan: {{ include "conclave.plan" (list . (include "conclave.steps" . | fromYamlArray)) | toJson }}
        kubectl.kubernetes.io/default-container: conclave
        {{- with .Values.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      serviceAccountName: {{ quote $name }}
      {{- include "conclave.pod" . | nindent 6 }}
      # A surplus node waits for its removal. Any other lets another node lead, and finishes its requests.
      terminationGracePeriodSeconds: 120
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ quote . }}
      {{- end }}
      {{- with .Values.affinity }}
      affinity: {{- toYaml . | nindent 8 }}
      {{- end }}
      topologySpreadConstraints:
        {{- range $key, $rule := dict "kubernetes.io/hostname" .Values.spread "topology.kubernetes.io/zone" "ScheduleAnyway" }}
        - topologyKey: {{ $key }}
          maxSkew: 1
          whenUnsatisfiable: {{ $rule }}
          labelSelector:
            matchLabels: {{- include "conclave.selector" $ | nindent 14 }}
        {{- end }}
      # Both end at once if the volume has data.
      initContainers:
        - name: report
          args: [kubernetes, report]
          {{- include "conclave.nodeContainer" . | nindent 10 }}
        - name: prepare
          args:
            - kubernetes
            - prepare
            - --
            - operator
            {{- with .Values.restore.from }}
            - snapshot
            - restore
            - {{ include "conclave.literal" . }}
            {{- with include "conclave.restorePoint" $ }}
            - --at={{ . }}
            {{- end }}
            {{- if $.Values.seal.kms.keyId }}
            - --seal={{ include "conclave.kmsSeal" $ }}
            {{- end }}
            {{- else }}
            - init
            - --region={{ .Values.region }}
            - --access-key-id=$(ADMIN_ACCESS_KEY_ID)
            {{- with .Values.account }}
            - --account={{ . }}
            {{- end }}
            {{- end }}
            - --peer-listen={{ $name }}-0.{{ $name }}-nodes:8444
            - --listen={{ $name }}-0.{{ $name }}-nodes:8443
          {{- include "conclave.nodeContainer" . | nindent 10 }}
            {{- if not .Values.restore.from }}
            {{- range $variable, $key := dict "ADMIN_ACCESS_KEY_ID" "AWS_ACCESS_KEY_ID" "CONCLAVE_SECRET_ACCESS_KEY" "AWS_SECRET_ACCESS_KEY" }}
            {{- if not (include "conclave.envNames" $ | fromYamlArray | has $variable) }}
            - name: {{ $variable }}
              valueFrom:
                secretKeyRef: {name: {{ $name }}-admin, key: {{ $key }}, optional: true}
            {{- end }}
            {{- end }}
            {{- end }}
      containers:
        - name: conclave
          {{- include "conclave.nodeContainer" . | nindent 10 }}
          ports:
            - {name: api, containerPort: 8443}
            - {name: nodes, containerPort: 8444}
            - {name: ops, containerPort: 9100}
          lifecycle:
            preStop:
              exec:
                command: [/usr/bin/conclave, kubernetes, leave]
          # A node that joins may have to wait for the others.
          # A node verifies its whole state file before it listens.
          startupProbe:
            httpGet: {path: /metrics, port: ops}
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 360
          # Without a majority no node is ready, and a restart would not help: so this asks only whether the node answers.
          livenessProbe:
            httpGet: {path: /metrics, port: ops}
            periodSeconds: 30
            timeoutSeconds: 10
            failureThreshold: 5
          readinessProbe:
            httpGet: {path: /health, port: ops}
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 2
      volumes:
        {{- include "conclave.nodeFiles" . | nindent 8 }}
        {{- with .Values.trust.configMap }}
        - name: trust
          configMap: {name: {{ quote . }}}
        {{- end }}
        {{- with .Values.backups.existingClaim }}
        - name: backups
          persistentVolumeClaim: {claimName: {{ quote . }}}
        {{- end }}
        {{- with .Values.volumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.storage.size }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {{- include "conclave.metadata" (list . "") | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "conclave.selector" . | nindent 6 }}
---
# The leader writes the certificate of the cluster's CA into this, as ca.pem. It has no data here, so that no upgrade resets it.
apiVersion: v1
kind: ConfigMap
metadata: {{- include "conclave.metadata" (list . "-authority") | nindent 2 }}
