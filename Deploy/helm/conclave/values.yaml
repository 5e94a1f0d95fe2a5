# The manual's page on Kubernetes, docs/run/kubernetes.md, has an example of each feature.

image:
  repository: conclave
  # Default: the chart's version.
  tag: ""
  pullPolicy: IfNotPresent
  # Names of Secrets.
  pullSecrets: []

# The region that clients sign for. It cannot be changed later.
region: us-east-1
# The first account: 12 digits, in quotes. Default: a random one.
account: ""

# An odd number. Three nodes tolerate the loss of one, five the loss of two.
replicas: 3

# For each node. Kubernetes does not let an upgrade change these. To grow a volume, edit its claim.
storage:
  size: 10Gi
  # Default: the cluster's default class.
  className: ""

seal:
  # A Secret of yours with 32 random bytes under the key seal.key. Default: the bootstrap job creates RELEASE-seal.
  existingSecret: ""
  # With keyId, a KMS opens the nodes, and the seal key serves a node only until it has joined.
  kms:
    keyId: ""
    endpoint: ""
    region: ""
    # A Secret with an AWS credentials file under the key credentials.
    credentialsSecret: ""
    # A ConfigMap with the endpoint's CA under the key ca.pem. Default: the system's CAs.
    caConfigMap: ""

tls:
  # More DNS names for the certificate, besides those of the Services, the Ingress and the Gateway.
  names: []
  # With a name, cert-manager issues the certificate. The issuer must sign the names of Services and pods, and provide ca.crt.
  certManager:
    name: ""
    kind: Issuer
    group: cert-manager.io
  # Or a Secret of yours with tls.crt, tls.key and ca.crt. Default: the cluster's own CA issues the certificate.
  # Yours should also name each pod, like conclave-0.conclave-nodes.
  existingSecret: ""

trust:
  # A ConfigMap whose key ca-certificates.crt replaces the system's CAs in the nodes.
  configMap: ""

webIdentity:
  # Registers Kubernetes as an OpenID Connect provider of the first account, for the audience sts.amazonaws.com. That gives no pod a role.
  enabled: true

service:
  type: ClusterIP
  annotations: {}

# With a host, an Ingress. Its controller must call the nodes by HTTPS, and keep the header Host.
ingress:
  host: ""
  className: ""
  # A Secret with the certificate that the controller shows.
  tlsSecret: ""
  annotations:
    nginx.ingress.kubernetes.io/backend-protocol: HTTPS

# With a host, a TLSRoute. The Gateway's listener must be in the mode Passthrough.
gateway:
  host: ""
  parentRefs: []
  # Before Gateway API 1.5: gateway.networking.k8s.io/v1alpha2
  apiVersion: gateway.networking.k8s.io/v1

# With an issuer, people sign in through that OpenID Connect provider.
signIn:
  issuer: ""
  clientId: ""
  # A Secret with the client's secret under the key client-secret. Without one, the client is public.
  clientSecret: ""
  # The address by which browsers reach the nodes.
  publicUrl: ""
  # A ConfigMap with the provider's CA under the key ca.pem. Default: the system's CAs.
  caConfigMap: ""
  # HOST or HOST:PORT of the provider, besides the issuer's.
  allowHosts: []
  # More options of `conclave sign-in enable`, such as --groups-claim=roles. One that you remove returns to its default.
  options: []

# With s3.url or existingClaim, the leader saves snapshots there, and ships every change between them.
backups:
  every: 6h
  keep: 28
  # With false, only snapshots are saved.
  continuous: true
  # A claim that all nodes can mount (ReadWriteMany). It appears at /mnt/backups.
  existingClaim: ""
  s3:
    # s3://BUCKET/PREFIX
    url: ""
    # s3://BUCKET/PREFIX for the archive of the audit trail.
    auditUrl: ""
    # Default: AWS's.
    endpoint: ""
    region: ""
    # A ConfigMap with the endpoint's CA under the key ca.pem. Default: the system's CAs.
    caConfigMap: ""
    # A Secret with an AWS credentials file under the key credentials.
    credentialsSecret: ""
    # Or a role that the nodes assume with the token of their service account.
    roleArn: ""
    stsEndpoint: ""
    # Of that token. Any other store than AWS should have its own.
    audience: sts.amazonaws.com

restore:
  # If all volumes are empty, the cluster starts from this backup: s3://BUCKET/PREFIX/ or a directory, each with its last slash, or
  # one snapshot in them.
  from: ""
  # `latest`, or a time like 2026-01-31T12:00:00Z. Default: `latest` for a prefix or a directory; a snapshot is restored alone.
  at: ""
  # Declares that the original cluster is gone for good: the chart runs `conclave operator resume --yes`. Never set it for a drill.
  successor: false

networkPolicy:
  enabled: true
  # Each of these lists has peers of a NetworkPolicy. An empty list stands for every address.
  clients: []
  metrics:
    - namespaceSelector:
        matchLabels:
          kubernetes.io/metadata.name: monitoring
  # Nodes may call the ports of the features that are on, at these peers.
  egress:
    apiServer: []
    kms: []
    signIn: []
    s3: []
  apiServerPorts: [443, 6443]
  # Whole rules, for audit forwarding, other regions or a proxy.
  extraIngress: []
  extraEgress: []

# For Prometheus Operator, and for Grafana's sidecar.
monitoring:
  serviceMonitor: false
  rules: false
  dashboard: false
  # For the ServiceMonitor and the PrometheusRule, if your Prometheus selects them by labels.
  labels: {}

# Runs the functions that rotate secrets. Its sandbox needs the PodSecurity level privileged, so it has a namespace of its own.
runner:
  enabled: false
  # Default: NAMESPACE-runner.
  namespace: ""
  createNamespace: true
  image:
    repository: conclave-runner
    tag: ""
  # A Secret in the runner's namespace, with the keys credentials and ca.pem.
  secret: conclave-runner
  replicas: 1
  # More options of `conclave function runner`.
  options: []
  # On Ubuntu 24.04 and later: {type: Localhost, localhostProfile: conclave-runner}
  appArmorProfile:
    type: Unconfined
  resources:
    requests:
      cpu: 100m
      memory: 256Mi
    limits:
      memory: 4Gi

clusterDomain: cluster.local

# The nodes' pods. `env` takes any setting of `conclave serve`, such as CONCLAVE_LOG_LEVEL, and replaces the chart's own value.
# With HTTPS_PROXY, put kubernetes.default.svc into NO_PROXY. With IPv6 only, set CONCLAVE_LISTEN to "[::]:8443",
# CONCLAVE_PEER_LISTEN to "[::]:8444" and CONCLAVE_OPS_LISTEN to "[::]:9100".
env: []
volumes: []
volumeMounts: []
podAnnotations: {}
podLabels: {}
serviceAccountAnnotations: {}
priorityClassName: ""
affinity: {}
# Two nodes on one machine are lost together. With DoNotSchedule, a pod waits instead.
spread: ScheduleAnyway
resources:
  requests:
    cpu: 250m
    memory: 256Mi

# The pods of the nodes, the bootstrap job and the test.
nodeSelector: {}
tolerations: []
# OpenShift assigns its own ids, so set runAsUser, runAsGroup and fsGroup to null there.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault
