# Whoever gets a token of this account for a pod can be a node, and a node can open every secret. So nothing else runs under it.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: conclave
automountServiceAccountToken: false
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: conclave
  labels:
    app.kubernetes.io/name: conclave
spec:
  replicas: 3
  serviceName: conclave-nodes
  # No node is ready without a majority, so after a power cut none may wait for another one. Upgrades go node by node all the same.
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      app.kubernetes.io/name: conclave
  # After an upgrade a node catches up before the next one stops.
  minReadySeconds: 10
  template:
    metadata:
      labels:
        app.kubernetes.io/name: conclave
    spec:
      serviceAccountName: conclave
      automountServiceAccountToken: false
      # Kubernetes' variables for the service `conclave` would look like settings.
      enableServiceLinks: false
      # Before it stops, a node lets another one lead and finishes its requests.
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      # Two nodes on one machine are lost together. DoNotSchedule lets a pod wait instead.
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: conclave
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: conclave
      containers:
        - name: conclave
          image: conclave:0.14.0
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            # A volume's own directory belongs to root.
            - name: CONCLAVE_DATA_DIR
              value: /var/lib/conclave/node
            - name: CONCLAVE_SEAL_KEY_FILE
              value: /run/conclave/seal/seal.key
            - name: CONCLAVE_LISTEN
              value: 0.0.0.0:8443
            - name: CONCLAVE_PEER_LISTEN
              value: 0.0.0.0:8444
            - name: CONCLAVE_PEER_ADVERTISE
              value: $(POD_NAME).conclave-nodes:8444
            - name: CONCLAVE_OPS_LISTEN
              value: 0.0.0.0:9100
            # The names of both services. localhost is for kubectl port-forward.
            - name: CONCLAVE_TLS_NAMES
              value: "conclave,conclave.$(POD_NAMESPACE),conclave.$(POD_NAMESPACE).svc,conclave.$(POD_NAMESPACE).svc.cluster.local,\
                conclave-nodes,conclave-nodes.$(POD_NAMESPACE),conclave-nodes.$(POD_NAMESPACE).svc,conclave-nodes.$(POD_NAMESPACE).svc.cluster.local,\
                localhost"
            # A pod that has no data joins by these, and takes the place of the lost node that had its name.
            - name: CONCLAVE_JOIN
              value: conclave-0.conclave-nodes:8444,conclave-1.conclave-nodes:8444,conclave-2.conclave-nodes:8444
            - name: CONCLAVE_JOIN_IDENTITY_FILE
              value: /run/conclave/identity/token
            - name: CONCLAVE_JOIN_AUTHORITY_FILE
              value: /run/conclave/authority/ca.pem
          ports:
            - name: api
              containerPort: 8443
            - name: nodes
              containerPort: 8444
            - name: ops
              containerPort: 9100
          # A node that joins may have to wait for the others, and every node verifies its whole state file before it listens.
          startupProbe:
            httpGet: {path: /metrics, port: ops}
            periodSeconds: 5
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
            failureThreshold: 2
          resources:
            requests:
              cpu: 250m
              memory: 256Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: data
              mountPath: /var/lib/conclave
            - name: seal
              mountPath: /run/conclave/seal
              readOnly: true
            - name: identity
              mountPath: /run/conclave/identity
              readOnly: true
            - name: kubernetes
              mountPath: /run/conclave/kubernetes
              readOnly: true
            - name: authority
              mountPath: /run/conclave/authority
              readOnly: true
      volumes:
        - name: seal
          secret:
            secretName: conclave-seal
            defaultMode: 0400
        # Says which pod this is, and is good for nothing but joining.
        - name: identity
          projected:
            defaultMode: 0400
            sources:
              - serviceAccountToken:
                  audience: conclave
                  expirationSeconds: 600
                  path: token
        # For `conclave operator provider allow`: the API server gives its keys to any service account. This one has no other rights there.
        - name: kubernetes
          projected:
            defaultMode: 0400
            sources:
              - serviceAccountToken:
                  expirationSeconds: 600
                  path: token
              - configMap:
                  name: kube-root-ca.crt
                  optional: true
        # Whom a pod that joins may tell that. A node that has its data does without.
        - name: authority
          configMap:
            name: conclave-authority
            optional: true
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 10Gi
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: conclave
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: conclave
