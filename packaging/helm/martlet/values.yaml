# The defaults give three nodes without TLS or authentication, each a broker and a controller.
# NAME below is the release's name, with "-martlet" appended unless it contains that word.

image:
  repository: martlet
  # The default is the chart's appVersion.
  tag: ""
  # sha256:..., to pin the image.
  digest: ""
  pullPolicy: IfNotPresent
  pullSecrets: []

# Replaces NAME. A release finds the volumes and Secrets of an earlier one only under the same NAME.
fullnameOverride: ""
# The label app.kubernetes.io/name, by default "martlet". It cannot change. Each alias of this chart in
# a parent chart needs its own, and its own fullnameOverride.
nameLabel: ""
clusterDomain: cluster.local
# From `martlet storage random-uuid`; it cannot change. By default `helm install` generates one and keeps
# it. Set it for Argo CD and `helm template`, which derive it from the namespace and NAME.
clusterId: ""

# Keys of server.properties for all nodes. A change restarts them one by one.
# With three brokers or more, topics have three replicas and min.insync.replicas=2 by default.
config: {}
#  martlet.balance: "on"  # Recommended: fills new brokers, and drains those that an upgrade removes.
#  log.retention.hours: 24
#  martlet.table.warehouse: s3://bucket/tables

# Keeps a node from stopping while another one is down or behind, in upgrades, rollbacks and drains.
restartGuard:
  # false lets nodes stop at once, also those that are already waiting. It restarts no node by itself.
  enabled: true
  # How long an upgrade waits for healthy nodes before it fails.
  checkSeconds: 120
  # How long a deleted pod keeps running while it waits. Kubernetes then stops it in any case.
  waitSeconds: 86400

# Pods that start without their node, for offline commands, such as [broker-1] or [controller-0].
# A held broker is offline, so the balancer replaces it after 30 minutes unless you pause the balancer.
maintenance: []

brokers:
  # Broker N is the pod NAME-broker-N. With martlet.balance=on, changing this number is the whole
  # procedure: an upgrade that lowers it waits for the drain, so give Helm a long --timeout. Otherwise,
  # an upgrade that would remove a broker with replicas fails.
  replicas: 3
  storage:
    # Neither can change through Helm. To grow a volume, edit its claim.
    size: 20Gi
    className: ""
  # connect, console and controllers take `resources` and `pod` too.
  resources:
    requests: {cpu: 500m, memory: 1Gi}
    limits: {memory: 2Gi}
  # Any of: annotations, labels, env, volumes, volumeMounts, nodeSelector, affinity, tolerations,
  # topologySpreadConstraints (by default, nodes prefer different hosts and zones), priorityClassName,
  # initContainers and sidecars. A container without a securityContext gets a restricted one. It may
  # mount the volumes `data` and `tmp`.
  pod: {}

controllers:
  # Neither of these two can change after the installation.
  replicas: 3
  # false: the first brokers are also the controllers. true: controllers have pods of their own,
  # with node IDs from 9000.
  dedicated: false
  # For dedicated controllers:
  storage:
    size: 5Gi
    className: ""
  resources:
    requests: {cpu: 100m, memory: 256Mi}
    limits: {memory: 1Gi}
  pod: {}

rack:
  # Sets broker.rack from a label of the pod. Kubernetes 1.35 copies the zone's label from the node to
  # the pod; earlier versions need a policy engine for that. A broker without the label does not start.
  enabled: false
  label: topology.kubernetes.io/zone

# Switching tls or sasl on or off needs an outage, because nodes with different settings cannot
# connect: upgrade with restartGuard.enabled=false, and delete all pods of the nodes at once. Switching
# one off also needs this:
allowSecurityRemoval: false

tls:
  # Encrypts all Kafka listeners, the console and, with sasl, Connect's API. Without sasl, nodes
  # authenticate to each other with their certificate. They load a renewed one without a restart.
  # By default the chart creates a CA (ca.crt in the Secret NAME-ca) and a certificate for ten years.
  enabled: false
  # A Secret with tls.crt, tls.key and ca.crt. The certificate serves as server and client, and must
  # cover NAME, *.NAME-broker, *.NAME-controller, NAME-console, NAME-connect and *.NAME-connect, each
  # followed by .NAMESPACE.svc.CLUSTER-DOMAIN, and *.EXTERNAL-DOMAIN. Tools in a pod use localhost.
  existingSecret: ""
  # Or an issuer of cert-manager that provides ca.crt, such as {kind: ClusterIssuer, name: private-ca}.
  issuerRef: {}

sasl:
  # Clients authenticate with SCRAM-SHA-512, and ACLs are enforced. `admin` is a super user. Nodes
  # authenticate to each other with PLAIN, which sends their password in clear text without tls.
  enabled: false
  # A Secret with admin-password and node-password, both of letters and digits. By default the chart
  # generates them in the Secret NAME-passwords. After changing node-password, delete all pods at once.
  existingSecret: ""
  # More principals with unrestricted access, such as User:alice.
  superUsers: []

# A Service for each broker, for clients outside Kubernetes.
external:
  enabled: false
  # NodePort: broker N has the port firstNodePort + N. LoadBalancer: each has port 9095.
  type: NodePort
  firstNodePort: 31090
  # Broker N advertises NAME-broker-N.DOMAIN. Its Service has the annotation for ExternalDNS. Without a
  # domain, a NodePort broker advertises the IP address of its Kubernetes node.
  domain: ""
  annotations: {}
  loadBalancerSourceRanges: []
  # Permits external access without sasl.
  allowAnonymous: false

tieredStorage:
  # s3://bucket/prefix. The other martlet.remote.* keys go into `config`.
  location: ""
  # A Secret with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY. For a role, annotate the service account.
  existingSecret: ""

# The account of the nodes. It has no permissions in Kubernetes.
serviceAccount:
  annotations: {}

# A Job applies these after each installation and upgrade, and deletes nothing.
provisioning:
  # A file for `martlet apply`: topics, brokers, users, acls and quotas.
  cluster: {}
  #  topics: [{name: orders, partitions: 6}]
  #  users: [{name: alice, password: "${env:ALICE}"}]
  #  acls: [{principal: "User:alice", resource: topic, name: orders, operations: [read, write]}]
  # The topics that may lose records to a change of that file, such as a shorter retention.
  allowDataLoss: []

# The pods of that Job, of the checks before an upgrade, and of `helm test`. They take no sidecars.
jobs:
  resources:
    requests: {cpu: 50m, memory: 64Mi}
    limits: {memory: 512Mi}
  pod: {}
  #  env: [{name: ALICE, valueFrom: {secretKeyRef: {name: users, key: alice}}}]

# Connect workers, with their REST API at NAME-connect:8083. With sasl, the API requires the password
# of `admin`, and connectors act as that user unless they override sasl.jaas.config. With both sasl and
# tls, it uses HTTPS.
connect:
  enabled: false
  replicas: 2
  # Uses the image's -java variant, which loads the plugins in /opt/connectors.
  java: false
  # An image that is built on Martlet's. The defaults are image.repository, and image.tag with -java
  # appended for `java`.
  image:
    repository: ""
    tag: ""
    digest: ""
  # Directories to copy from other images, which must have `cp`, to /opt/connectors/NAME.
  plugins: []
  #  - {name: jdbc, image: "registry.example.com/jdbc-plugin:10.8", path: /plugin}
  # By default, workers use the namespace's default account.
  serviceAccount:
    # Creates the account, by default as NAME-connect.
    create: false
    name: ""
    annotations: {}
  # Keys of the workers' config.
  config: {}
  resources:
    requests: {cpu: 100m, memory: 256Mi}
    limits: {memory: 2Gi}
  pod: {}

# The console, the REST API and the schema registry, at NAME-console:8082. With sasl, each user
# authenticates with a Kafka password, and the console does not show connectors.
console:
  enabled: false
  readOnly: false
  # The path under which an ingress serves it, such as /kafka.
  pathPrefix: ""
  ingress:
    # Creates an Ingress. With tls, annotate it so that your ingress controller connects with HTTPS.
    host: ""
    className: ""
    annotations: {}
    tlsSecret: ""
    # Permits an Ingress without sasl.
    allowAnonymous: false
  resources:
    requests: {cpu: 50m, memory: 128Mi}
    limits: {memory: 1Gi}
  pod: {}

monitoring:
  # Opens port 9404 of nodes and Connect workers, which has no authentication, in the network policy.
  enabled: false
  # Both need the Prometheus Operator. The alert rules assume one cluster for each Prometheus.
  serviceMonitor: false
  rules: false
  # The labels by which your Prometheus selects them.
  labels: {}

networkPolicy:
  # Only the release's own pods reach the ports for replication (9094) and controllers (9093).
  enabled: true
  # The peers that reach port 9092, Connect and the console; and the metrics. Empty allows all.
  clientsFrom: []
  monitoringFrom: []
