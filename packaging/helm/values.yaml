# docs/KUBERNETES.md explains the tasks; values.schema.json checks these values.

image:
  # Where you pushed the image of `docker build`.
  repository: sluice
  # Empty: the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
  # Names of Secrets.
  pullSecrets: []

# Nodes: 1, or 3 and more. All are brokers, and node.id is the pod's number.
replicas: 3
# The first so many nodes are KRaft controllers too: 3 or 5.
controllers: 3

# The name of the Service for clients, and the prefix of all other names. Empty: the release's name.
name: ""
# Empty: derived from the namespace and the name, so that upgrades and `helm template` keep it. Releases with the same
# namespace and name in two Kubernetes clusters then have one id, and each needs its own sluice.tier.url.
clusterId: ""
clusterDomain: cluster.local

# Any key of docs/CONFIG.md, such as `num.partitions: 6`. A change restarts the nodes one by one. Not for passwords: use
# ${env:NAME} with extraEnv, or ${dir:PATH:FILE} with extraVolumes. Put numbers of more than 15 digits in quotes.
config: {}

# Kubernetes does not let these change after the installation.
storage:
  size: 20Gi
  # Empty: the default StorageClass.
  className: ""

# A node runs one reactor thread for each requested CPU, and sizes its caches by the memory limit.
resources:
  requests: {cpu: 1, memory: 1Gi}
  limits: {memory: 1Gi}

tls:
  # A Secret with tls.crt, tls.key and ca.crt, as cert-manager writes it. Encrypts all Kafka listeners; nodes use mTLS.
  secretName: ""
  # The certificate's common name. With auth, it is a super user.
  commonName: node

auth:
  # A Secret with one key for each user, which holds the password. Turns on SCRAM-SHA-512 and ACLs, and needs tls.
  secretName: ""
  # A super user. `helm test` and the `sluice` command in the pods use it.
  admin: admin
  # Further keys of the Secret. These users need ACLs. A change restarts the nodes.
  users: []
  # Likewise, but the Job of `topics` stores their passwords in the cluster, so a change restarts no node.
  # Removing a name here deletes the user.
  storedUsers: []
  # Added as `sluice acl allow` does, by the Job of `topics`. Removing a grant here revokes it; a denial stays. A name may end in *.
  #   - {user: billing, operations: [consume], topics: [orders], groups: [billing]}
  # Further fields: transactionalIds, cluster: true, hosts, and deny: true.
  acls: []

# After each installation and upgrade, a Job creates those that are missing. It changes and deletes none. Its log names
# differences, and it fails for an entry that the cluster refuses. Only the name is required.
#   - {name: orders, partitions: 12, replicas: 3, config: {retention.ms: 7d}}
topics: []

# Access from outside Kubernetes: a Service and an advertised address for each pod.
external:
  enabled: false
  # LoadBalancer or NodePort.
  type: LoadBalancer
  # One name or address for each pod. With NodePort, empty means the IP address of the pod's host.
  hosts: []
  # Of each load balancer.
  port: 9094
  # With NodePort, pod N has this port plus N.
  firstNodePort: 31090
  # Of each Service. {host} stands for the pod's entry in hosts.
  annotations: {}
  loadBalancerSourceRanges: []
  # Allows outside access without auth.secretName.
  withoutPasswords: false

# For the Prometheus Operator.
monitoring:
  serviceMonitor: false
  # The alerts of docs/monitoring. They cover all releases, so enable them in one.
  alerts: false
  interval: 30s
  # Those by which your Prometheus selects both.
  labels: {}

# The schema registry, in every pod. With tls it serves HTTPS, so the certificate needs the name of its Service, NAME-registry.
registry:
  enabled: false

# The web console, in pod 0.
console:
  enabled: false
  # What visitors may do without signing in: none, read or write.
  anonymous: none
  # Names that browsers use, besides localhost, the Service and the Ingress.
  hosts: []
  ingress:
    # Empty: no Ingress.
    host: ""
    className: ""
    # Without it the console refuses passwords through the Ingress, unless config has sluice.console.plaintext.passwords.
    tlsSecretName: ""
    annotations: {}

# A Deployment that copies topics from another cluster into this one, with the same offsets: docs/MIRROR.md.
mirror:
  enabled: false
  # The mirror's file: bootstrap.servers and the other client settings of the source, topics, and so on.
  config: {}
  # A Secret with the source's credentials. Its keys are files in /etc/sluice-source, which config names by their
  # paths, or as ${dir:/etc/sluice-source:KEY}.
  secretName: ""
  # Bytes per second, such as 50MiB. Empty: no limit.
  rate: ""
  resources:
    requests: {cpu: 250m, memory: 256Mi}
    limits: {memory: 1Gi}

# broker.rack of each pod. Empty: the pod's label topology.kubernetes.io/zone, if it has one.
racks: []
# ScheduleAnyway prefers an even spread, DoNotSchedule requires it.
spread:
  zones: ScheduleAnyway
  hosts: ScheduleAnyway

# The nodes' service account, to which IRSA or EKS Pod Identity binds the role for the remote store. Empty: the
# namespace's default, or with serviceAccount.create the name of the Service.
serviceAccountName: ""
serviceAccount:
  create: false
  # Such as eks.amazonaws.com/role-arn.
  annotations: {}

# On OpenShift set runAsUser, runAsGroup and fsGroup to null: it assigns them.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  fsGroupChangePolicy: OnRootMismatch
  # RuntimeDefault usually blocks io_uring, and the broker uses threads. For a profile that allows it:
  # {type: Localhost, localhostProfile: FILE}
  seccompProfile: {type: RuntimeDefault}

# A rolling restart waits this long after each pod is ready, so that DNS caches have its new address. They usually keep
# the old one for 30 s.
minReadySeconds: 35
# A pod that is to stop first waits this long for `sluice may-stop`, and then stops anyway. 0: it does not ask.
stopWaitSeconds: 300
# For the shutdown that follows.
terminationGracePeriodSeconds: 300
podAnnotations: {}
podLabels: {}
nodeSelector: {}
tolerations: []
# The chart adds a preferred anti-affinity between the nodes' hosts.
affinity: {}
priorityClassName: ""
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
