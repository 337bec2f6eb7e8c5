# For `condition: chronik.enabled` in a chart that depends on this one.
enabled: true

# The name of the StatefulSet and of the service. It cannot change later.
# Empty: that of the release, or RELEASE-chronik in a dependency that `helm install` installs.
fullnameOverride: ""

# The number of nodes. You can raise it at any time. To lower it, follow docs/operate/kubernetes.md.
# null: as many as run now; 3 in a new release, and with tools that cannot look at the cluster.
replicas: null

# The chart refuses an upgrade that drops pods, loses protection or splits the cluster. The refusal names a number that allows it, once.
confirmRevision: 0

# Build the image with deploy/compose/Dockerfile, and push it to a registry that your cluster uses.
image: chronik:0.7.0
imagePullPolicy: IfNotPresent
imagePullSecrets: []

# The address that clients are told to connect to. $(POD_NAME) and $(POD_INDEX) are those of each pod, for example chronik-0 and 0.
# Empty: the pod's name within the Kubernetes cluster.
advertise: ""

# For clients outside of Kubernetes: a service for each pod, because clients must reach every node. Set `advertise` to its address.
# Each published listener must demand a login or a certificate, or be in `insecureEndpoints`.
external:
  type: ""        # NodePort or LoadBalancer; empty for none.
  firstNodePort: 0 # NodePort: the port of pod 0; pod 1 gets the next one, and so on.
  labels: {}
  annotations: {} # For example external-dns.alpha.kubernetes.io/hostname: "$(POD_NAME).example.com"

# The Kafka listeners: [{ name: SASL_SSL, port: 9094 }]. Empty: PLAINTEXT at 9092. Each may have an `advertise` and a `firstNodePort`, which
# replace those above. The services for clients outside have only the listeners with an `advertise`.
listeners: []

# true: the HTTP port and the probes use TLS. The broker needs a certificate for that.
https: false

# A secret of the type kubernetes.io/tls, with the certificate for the listeners and for `https`. Its files are in /etc/chronik-tls.
tlsSecret: ""

# TLS between nodes, with a shared secret. The chart turns it on where clients have TLS, logins or ACLs, unless your options or files set
# chronik.cluster.tls.
cluster:
  tls: ""    # A running cluster without it takes three upgrades: accept, send, require. Empty: require, where the nodes need it.
  secret: "" # A Secret whose entry `secret` has at least 32 characters. Empty: the chart generates one, which Argo CD cannot do.

# Endpoints that may be published without a login, or be weaker than the others: names of listeners, http, registry and nodes.
insecureEndpoints: []

# The schema registry, at port 8081 of the service. With `https`, it uses TLS.
registry:
  enabled: false
  from: []  # Who may reach it, as peers of a NetworkPolicy. Empty: everybody, as for the Kafka listeners.
  hosts: [] # Host names that clients use besides those of the service, such as that of an Ingress. They replace chronik.http-hosts.

# The continuous backup. Give it credentials with `envFrom` or `serviceAccountName`.
# For Azure, the store is azure://ACCOUNT/CONTAINER/PREFIX?credentials=KIND (docs/operate/azure.md).
backup:
  store: ""       # s3://BUCKET/PREFIX, or http(s)://HOST:PORT/BUCKET/PREFIX for another server with the S3 API. Empty: no backup.
  allTopics: true # false: only the records of topics with remote.storage.enable=true are copied.

# Secrets with certificates, passwords or configuration files. The entries of the secret NAME are the files in /etc/chronik/NAME.
secrets: []

# The login and TLS settings for commands that you run in a pod, as for --command-config: /etc/chronik/SECRET/FILE. The commands then use
# the first of `listeners`. Empty: they use port 9092, without a login.
commandConfig: ""

# More options, as on the command line: ["--set", "chronik.broker.num.partitions=6"].
options: []

# Secrets or ConfigMaps whose entries become environment variables, such as AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY for an object
# store: [{ secretRef: { name: object-store } }].
envFrom: []

# More variables, volumes and mounts, in the form of the pod's fields: [{ name: AWS_REGION, value: eu-west-1 }].
env: []
extraVolumes: []
extraVolumeMounts: []

# The pods' service account, if its role gives access to an object store. Empty: the namespace's default account.
serviceAccountName: ""

storage:
  size: 20Gi
  className: "" # Empty: the cluster's default.

# An idle node uses 150 MiB. The memory limit also determines how much the node may use for clients and groups.
resources:
  requests: { cpu: 500m, memory: 1Gi }
  limits: { memory: 1Gi }

# Which pods and networks may reach the HTTP port, as peers of a NetworkPolicy. It serves health and metrics, but also removes brokers,
# and needs a login only if Kafka clients do. Kubelets are always allowed. This needs a network plugin that supports policies.
httpFrom: []

# false: pods run on different machines if possible. true: a pod starts only on a machine of its own.
requireDifferentMachines: false

# These have the form and the meaning of the pod's fields.
nodeSelector: {}
tolerations: []
priorityClassName: ""
affinity: {} # A podAntiAffinity replaces the chart's own, which keeps the pods on different machines.

# For example [{ topologyKey: topology.kubernetes.io/zone }]. Each constraint defaults to maxSkew 1, DoNotSchedule, and the chart's pods.
topologySpreadConstraints: []

# The broker's rack. The replicas of a partition are put in different racks. Empty: none.
# $(POD_ZONE) is the zone of the pod's machine; it needs Kubernetes 1.35 (docs/reference/chart.md). $(NODE_NAME) is the name of that
# machine.
rack: ""

# For all objects and pods, but not for volume claims.
commonLabels: {}
commonAnnotations: {}

podLabels: {}
podAnnotations: {}

# The service for clients.
service: { labels: {}, annotations: {} }

# The service NAME-nodes, which has all pods, and the port `metrics`.
headlessService: { labels: {}, annotations: {} }

# Fields of the pod's securityContext that replace the chart's. runAsUser is 1654 by default; runAsGroup and fsGroup default to runAsUser.
podSecurityContext: {}

# true: the chart sets no user id and no group id, because OpenShift assigns them.
openShift: false
