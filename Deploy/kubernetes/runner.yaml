# Runs the functions that rotate secrets. It needs a key first: README.md in this folder.
# Its own account: with that of the nodes it could become one.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: conclave-runner
automountServiceAccountToken: false
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: conclave-runner
  labels:
    app.kubernetes.io/name: conclave-runner
spec:
  replicas: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: conclave-runner
  template:
    metadata:
      labels:
        app.kubernetes.io/name: conclave-runner
    spec:
      serviceAccountName: conclave-runner
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 60
      # Kubernetes asks for this where /proc is unmasked.
      hostUsers: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65531
        runAsGroup: 65531
        fsGroup: 65531
      containers:
        - name: runner
          image: conclave-runner:0.14.0
          # A volume's own directory belongs to root.
          args: [function, runner, --work-dir=/var/cache/conclave-runner/work]
          env:
            - name: AWS_ENDPOINT_URL
              value: https://conclave:8443
            # As in first-node.yaml.
            - name: AWS_REGION
              value: us-east-1
            - name: AWS_CA_BUNDLE
              value: /run/conclave/authority/ca.pem
            - name: AWS_SHARED_CREDENTIALS_FILE
              value: /run/conclave/key/credentials
          resources:
            requests:
              cpu: 100m
              memory: 256Mi
            limits:
              memory: 4Gi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
            # The defaults of these three forbid the namespaces and mounts of which bubblewrap makes a sandbox.
            procMount: Unmasked
            seccompProfile:
              type: Unconfined
            # On Ubuntu 24.04 and later: {type: Localhost, localhostProfile: conclave-runner}, see docs/use/functions.md.
            appArmorProfile:
              type: Unconfined
          volumeMounts:
            - name: work
              mountPath: /var/cache/conclave-runner
            - name: key
              mountPath: /run/conclave/key
              readOnly: true
            - name: authority
              mountPath: /run/conclave/authority
              readOnly: true
      volumes:
        - name: work
          emptyDir: {}
        - name: key
          secret:
            secretName: conclave-runner
            defaultMode: 0400
        - name: authority
          configMap:
            name: conclave-authority
---
# Nobody calls a runner. Functions reach whatever it reaches: add Egress here, with the nodes, names and your databases.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: conclave-runner
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: conclave-runner
  policyTypes: [Ingress]
