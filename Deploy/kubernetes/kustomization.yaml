# kubectl apply -k Deploy/kubernetes, after the steps of README.md in this folder.
# Deploy/helm/conclave is the source: Tests/Clients/kubernetes/test_chart.py checks these manifests against that chart.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
# Add runner.yaml to rotate secrets, and outside.yaml for a KMS seal, audit forwarding, other regions or a proxy.
resources: [nodes.yaml, services.yaml, network.yaml]

# What most clusters change. Put the image into a registry that your machines reach, and name it here and in first-node.yaml.
images:
  - name: conclave
    newName: conclave
    newTag: 0.14.0
  - name: conclave-runner
    newName: conclave-runner
    newTag: 0.14.0
replicas:
  - name: conclave
    count: 3
