# Three nodes on one machine, to develop against and to try. How to start them: README.md in this folder.
name: conclave

x-node: &node
  image: ${CONCLAVE_IMAGE:-conclave:0.14.0}
  restart: unless-stopped
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  # No key in core dumps. What the node needs of open files is some 1,100 above connections-max plus watchers-max.
  ulimits: {core: 0, nofile: 65536}
  # Before it stops, a node lets another one lead and finishes its requests.
  stop_grace_period: 60s
  healthcheck:
    # Unlike `cluster status`, this succeeds while another node is down.
    test: [CMD, conclave, cluster, members]
    interval: 5s
    # A node verifies its whole state file before it answers.
    start_period: 30m

x-settings: &settings
  CONCLAVE_LISTEN: 0.0.0.0:8443
  CONCLAVE_PEER_LISTEN: 0.0.0.0:8444
  CONCLAVE_OPS_LISTEN: 0.0.0.0:9100
  # Clients in other containers call node-1, those on this machine localhost.
  CONCLAVE_TLS_NAMES: localhost,127.0.0.1

services:
  node-1:
    <<: *node
    environment:
      <<: *settings
      CONCLAVE_PEER_ADVERTISE: node-1:8444
    volumes: ["node-1:/var/lib/conclave"]
    ports: ["127.0.0.1:8443:8443"]

  node-2:
    <<: *node
    environment:
      <<: *settings
      CONCLAVE_PEER_ADVERTISE: node-2:8444
      # These two count at the first start only.
      CONCLAVE_JOIN: node-1:8444
      CONCLAVE_JOIN_TOKEN: ${TOKEN_2:-}
    volumes: ["node-2:/var/lib/conclave"]
    ports: ["127.0.0.1:8453:8443"]

  node-3:
    <<: *node
    environment:
      <<: *settings
      CONCLAVE_PEER_ADVERTISE: node-3:8444
      CONCLAVE_JOIN: node-1:8444
      CONCLAVE_JOIN_TOKEN: ${TOKEN_3:-}
    volumes: ["node-3:/var/lib/conclave"]
    ports: ["127.0.0.1:8463:8443"]

  # Runs the functions that rotate secrets. It needs a key, and so starts only when asked for.
  runner:
    profiles: [runner]
    image: ${CONCLAVE_RUNNER_IMAGE:-conclave-runner:0.14.0}
    command: [function, runner, --work-dir=/var/cache/conclave-runner]
    restart: unless-stopped
    init: true
    read_only: true
    cap_drop: [ALL]
    mem_limit: 2g
    # Docker's defaults for the last three forbid the namespaces and mounts of which bubblewrap makes a sandbox.
    # On Ubuntu 24.04 and later set RUNNER_APPARMOR=conclave-runner: docs/use/functions.md.
    security_opt: ["no-new-privileges:true", seccomp=unconfined, "apparmor=${RUNNER_APPARMOR:-unconfined}", systempaths=unconfined]
    ulimits: {core: 0}
    stop_grace_period: 60s
    environment:
      AWS_ENDPOINT_URL: https://node-1:8443,https://node-2:8443,https://node-3:8443
      AWS_REGION: us-east-1
      AWS_CA_BUNDLE: /run/conclave/ca.pem
      AWS_ACCESS_KEY_ID: ${RUNNER_ACCESS_KEY_ID:-}
      AWS_SECRET_ACCESS_KEY: ${RUNNER_SECRET_ACCESS_KEY:-}
    volumes: ["runner:/var/cache/conclave-runner", "./ca.pem:/run/conclave/ca.pem:ro"]

volumes:
  runner:
  node-1:
  node-2:
  node-3:
