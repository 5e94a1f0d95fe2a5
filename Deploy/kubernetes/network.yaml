# Who reaches the nodes, and whom they reach. A KMS seal, audit forwarding, other regions, providers and a proxy also need outside.yaml.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: conclave
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: conclave
  policyTypes: [Ingress, Egress]
  # Ports are numbers, since OVN-Kubernetes takes a named port for all ports.
  ingress:
    # Clients, from everywhere: they must sign each request. Name namespaces here to let fewer in.
    - ports:
        - port: 8443
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: conclave
      ports:
        - port: 8444
    # Metrics have neither TLS nor signatures.
    - from:
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: monitoring
      ports:
        - port: 9100
  egress:
    - to:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: conclave
      ports:
        - port: 8444
    # Names of the other nodes.
    - ports:
        - {port: 53, protocol: UDP}
        - {port: 53, protocol: TCP}
        # OpenShift's DNS pods
        - {port: 5353, protocol: UDP}
        - {port: 5353, protocol: TCP}
