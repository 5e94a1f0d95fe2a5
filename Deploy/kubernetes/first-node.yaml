# Makes the cluster: the volume of the first pod, and in it the first node. Runs once, before everything else. Its log is the certificate of the
# cluster's authority, which is not secret. Delete the job once that is saved, since its finished pod keeps the claim from being deleted. Delete the
# job by its name: deleting by this file would delete the claim as well.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  # The name that the pod conclave-0 looks for.
  name: data-conclave-0
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests:
      storage: 10Gi
---
apiVersion: batch/v1
kind: Job
metadata:
  name: conclave-first-node
spec:
  backoffLimit: 0
  template:
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      initContainers:
        - name: conclave
          image: &image conclave:0.14.0
          args:
            - operator
            - init
            # The region that clients sign for. It cannot be changed later.
            - --region=us-east-1
            - --peer-listen=conclave-0.conclave-nodes:8444
            - --listen=conclave-0.conclave-nodes:8443
            # What a pod prints is kept in logs.
            - --no-root-key
          env:
            - name: CONCLAVE_DATA_DIR
              value: /var/lib/conclave/node
            - name: CONCLAVE_SEAL_KEY_FILE
              value: /run/conclave/seal/seal.key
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
      containers:
        - name: authority
          image: *image
          args: [cluster, authority]
          env:
            - name: CONCLAVE_DATA_DIR
              value: /var/lib/conclave/node
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: data
              mountPath: /var/lib/conclave
              readOnly: true
      volumes:
        - name: data
          persistentVolumeClaim:
            claimName: data-conclave-0
        - name: seal
          secret:
            secretName: conclave-seal
            defaultMode: 0400
