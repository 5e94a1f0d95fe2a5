# Settings of this node. A line that begins with # shows a default, or an example where there is none.
# After a change, this says whether the node can start with it; then restart the node:
#   sudo conclave operator check
# A flag or a variable of the service wins over what stands here.

# ---- Data and keys

# Everything that the node stores. `conclave operator init` or a join fills it.
data-dir: /var/lib/conclave

# The 32 bytes that open everything else. The service gets /etc/conclave/seal.key from systemd, so leave this out unless the key is elsewhere.
# Then take the service's own setting away: systemctl edit conclave, with the two lines [Service] and LoadCredential=
#seal-key-file: /etc/conclave/seal.key

# A directory that all nodes share, for `conclave operator snapshot schedule`. The service may write there after systemctl edit conclave, with the two
# lines [Service] and ReadWritePaths=-/mnt
# Name the directory above the share. If you name the share itself, the node does not start while the share is away.
#snapshot-directory: /mnt/conclave

# In place of the directory: a prefix in S3.
#snapshot-url: s3://backups/conclave

# All nodes refuse writes while less than this is free here; 0 never refuses.
#reserve-free-bytes: 268435456

# ---- S3, for snapshot-url and audit-archive-url

# A compatible store, and its authorities if they are not the system's. Without them: AWS.
#s3-endpoint-url: https://s3.example.org:9000
#s3-ca-file: /etc/conclave/s3-ca.pem
#s3-region: us-east-1

# Where requests name the bucket: path, or virtual for the host name. Without it: virtual at AWS, and path at other stores.
#s3-addressing-style: path

# If the bucket's policy requires encryption: AES256, aws:kms or aws:kms:dsse. A key implies aws:kms.
#s3-server-side-encryption: aws:kms
#s3-kms-key-id: alias/conclave-backups

# An access key in AWS's format, as the profile [default]. Only the service and root may read the file.
#s3-credentials-file: /etc/conclave/s3-credentials

# In place of a key: a role, a token of this platform, and where the role is assumed if not at the store.
#s3-role-arn: arn:aws:iam::123456789012:role/conclave-backups
#s3-web-identity-token-file: /run/conclave/s3/token
#s3-sts-endpoint-url: https://sts.example.org

# ---- Addresses: HOST:PORT, with an IPv6 address in brackets and the whole in quotes

# Where the node listens for clients. 0.0.0.0:8443 stands for every address of this machine.
#listen: 127.0.0.1:8443

# What clients dial. Without it: where the node listens.
#api-advertise: node-1.example.org:8443

# Load balancers that pass on the client's address by the PROXY protocol. Every connection from them must use it.
#proxy-protocol-from: [10.0.0.5, 10.0.1.0/28]

# Where the node listens for the other nodes.
#peer-listen: 127.0.0.1:8444

# What the other nodes dial. You must give it when peer-listen is 0.0.0.0 or [::].
#peer-advertise: node-1.example.org:8444

# Health and metrics, without TLS: keep it inside.
#ops-listen: 127.0.0.1:9100

# ---- Joining a cluster

# Addresses (peer-advertise) of nodes that are members. A member looks for its peers there if they have moved.
#join: [node-1.example.org:8444, node-2.example.org:8444]

# The token of `conclave cluster token create`. Only the service and root may read the file.
#join-token-file: /etc/conclave/join.token

# On Kubernetes, in place of a join token: the token of the pod's service account, and the certificate of `conclave cluster authority`.
#join-identity-file: /run/conclave/identity/token
#join-authority-file: /run/conclave/authority/ca.pem

# ---- Certificates: the cluster's own authority issues them unless you name files

# More names and addresses by which clients call this node.
#tls-names: [secrets.example.org]

# A certificate of your own with its chain, and its key, in PEM. Give both or neither. SIGHUP reads them again.
#tls-certificate-file: /etc/conclave/tls.pem
#tls-key-file: /etc/conclave/tls.key

# ---- Limits and log

# Threads that serve clients. Without it: three quarters of the cores.
#event-loops: 4

# Open connections of clients. The service's LimitNOFILE must be some 1,100 higher.
#connections-max: 10000

# Connections that wait for changes, beside those. Each needs one more open file.
#watchers-max: 20000

# Requests that each user or role may make at this node in a second; 0 sets no limit.
#requests-per-second-max: 10000

# true lets rotation schedules count in seconds: for trials.
#short-schedules: false

# For trials: how often running programs renew their holds on logins.
#hold-renew-seconds: 20

# Whether this node records its calls, in audit/ of the data directory. Leave it unset, and the node follows 'conclave audit enable' and 'disable'.
#audit: true

# While the trail cannot be written: refuse calls, or continue and count them.
#audit-on-failure: refuse

# The oldest files of the trail are deleted by age and by size, once they are forwarded.
#audit-keep-days: 400
#audit-keep-bytes: 1073741824

# The size of this node's copies of the other nodes' trails, together. Unset, it is audit-keep-bytes for each of them.
#audit-copy-keep-bytes: 2147483648

# Where the trail is forwarded to, over TLS; the value of the sink's Authorization header; and their authorities, if not the system's.
#audit-syslog: logs.example.org:6514
#audit-sink: https://logs.example.org/conclave
#audit-sink-authorization-file: /etc/conclave/sink-authorization
#audit-ca-file: /etc/conclave/logs-ca.pem

# Where the trail is archived.
#audit-archive-url: s3://backups/conclave-audit

# The client certificate for a syslog server or sink that asks for one, and its key.
#audit-certificate-file: /etc/conclave/logs-client.pem
#audit-key-file: /etc/conclave/logs-client.key

# How long requests may take after the node was told to stop. The service's TimeoutStopSec must be higher.
#shutdown-grace-seconds: 30

# trace, debug, info, notice, warning, error or critical.
#log-level: info
