# What the nodes may reach besides each other, in addition to network.yaml. Delete the rules that you do not need, and put your addresses into the
# others: those below are examples and lead nowhere. For a server in this Kubernetes, use a namespaceSelector and its pods' port instead of ipBlock.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: conclave-outside
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: conclave
  policyTypes: [Ingress, Egress]
  ingress:
    # The nodes of other regions, by the addresses from which their connections arrive.
    - from:
        - ipBlock: {cidr: 198.51.100.0/24}
      ports:
        - port: 8444
  egress:
    # The nodes of other regions.
    - to:
        - ipBlock: {cidr: 198.51.100.0/24}
      ports:
        - port: 8444
    # The KMS of a seal. A policy cannot name a host, and the public addresses of AWS KMS change: use a VPC endpoint, or the proxy.
    - to:
        - ipBlock: {cidr: 192.0.2.1/32}
      ports:
        - port: 443
    # audit-syslog
    - to:
        - ipBlock: {cidr: 192.0.2.2/32}
      ports:
        - port: 6514
    # audit-sink
    - to:
        - ipBlock: {cidr: 192.0.2.3/32}
      ports:
        - port: 443
    # Identity providers. For the keys of this Kubernetes, the addresses and port of: kubectl get endpointslice kubernetes --namespace default
    - to:
        - ipBlock: {cidr: 192.0.2.5/32}
      ports:
        - port: 443
    # HTTPS_PROXY. What the nodes reach through it needs no rule of its own.
    - to:
        - ipBlock: {cidr: 192.0.2.4/32}
      ports:
        - port: 3128
