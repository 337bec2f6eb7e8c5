# What the chart beside this file gives with its own values. Made by a test: CHRONIK_UPDATE_DOCS=1 writes it.
---
# Source: chronik/templates/protection.yaml
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: chronik
  labels:
    app.kubernetes.io/name: chronik
    app.kubernetes.io/instance: chronik
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: chronik
      app.kubernetes.io/instance: chronik
  policyTypes: [Ingress]
  ingress:
    - ports:
        - { port: kafka }
    - ports:
        - { port: nodes }
      from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: chronik
              app.kubernetes.io/instance: chronik

---
# Source: chronik/templates/protection.yaml
# Maintenance may stop only one node at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: chronik
  labels:
    app.kubernetes.io/name: chronik
    app.kubernetes.io/instance: chronik
spec:
  maxUnavailable: 1
  # A pod that is not ready may go if all others are ready. If not, it stays: it may still complete the majority of some partitions.
  unhealthyPodEvictionPolicy: IfHealthyBudget
  selector:
    matchLabels:
      app.kubernetes.io/name: chronik
      app.kubernetes.io/instance: chronik
---
# Source: chronik/templates/services.yaml
# Nodes find each other here, also before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: chronik-nodes
  labels:
    app.kubernetes.io/name: chronik
    app.kubernetes.io/instance: chronik
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: chronik
    app.kubernetes.io/instance: chronik
  ports:
    - { name: kafka, port: 9092, targetPort: kafka }
    - { name: nodes, port: 4055, targetPort: nodes }
    # It is in this service, so that Prometheus also finds the pods that are not ready.
    - { name: metrics, port: 9644, targetPort: http }
---
# Source: chronik/templates/services.yaml
# The first address for clients. Any ready node tells them the addresses of the others.
apiVersion: v1
kind: Service
metadata:
  name: chronik
  labels:
    app.kubernetes.io/name: chronik
    app.kubernetes.io/instance: chronik
spec:
  selector:
    app.kubernetes.io/name: chronik
    app.kubernetes.io/instance: chronik
  ports:
    - { name: kafka, port: 9092, targetPort: kafka }

---
# Source: chronik/templates/nodes.yaml
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: chronik
  labels:
    app.kubernetes.io/name: chronik
    app.kubernetes.io/instance: chronik
spec:
  serviceName: chronik-nodes
  replicas: 3
  # Starts all nodes at the same time, because they wait for each other.
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      app.kubernetes.io/name: chronik
      app.kubernetes.io/instance: chronik
  template:
    metadata:
      labels:
        app.kubernetes.io/name: chronik
        app.kubernetes.io/instance: chronik
    spec:
      automountServiceAccountToken: false
      # Before it stops, a node transfers its leaderships, which takes some seconds.
      terminationGracePeriodSeconds: 60
      securityContext:
        fsGroup: 1654
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 1654
        runAsNonRoot: true
        runAsUser: 1654
        seccompProfile:
          type: RuntimeDefault
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - podAffinityTerm:
              labelSelector:
                matchLabels:
                  app.kubernetes.io/instance: chronik
                  app.kubernetes.io/name: chronik
              topologyKey: kubernetes.io/hostname
            weight: 100
      containers:
        - name: chronik
          image: "chronik:0.7.0"
          imagePullPolicy: IfNotPresent
          args:
            - --node-id=$(POD_INDEX)
            # The node listens on all addresses, because DNS may not know its own name yet.
            - --akka=0.0.0.0:4055
            - --set
            - akka.remote.dot-netty.tcp.public-hostname=$(POD_NAME).chronik-nodes.$(POD_NAMESPACE).svc
            - --seed=chronik-0.chronik-nodes.$(POD_NAMESPACE).svc:4055
            - --seed=chronik-1.chronik-nodes.$(POD_NAMESPACE).svc:4055
            - --seed=chronik-2.chronik-nodes.$(POD_NAMESPACE).svc:4055
            - --bootstrap-expect=3
            - "--advertise=$(POD_NAME).chronik-nodes.$(POD_NAMESPACE).svc:9092"
          env:
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: POD_NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
            - name: POD_INDEX
              valueFrom: { fieldRef: { fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']" } }
            # .NET's diagnostic sockets need a writable file system, and this one is read-only.
            - name: DOTNET_EnableDiagnostics
              value: "0"
          ports:
            - { name: kafka, containerPort: 9092 }
            - { name: http, containerPort: 9644 }
            - { name: nodes, containerPort: 4055 }
          # Ready: the node serves clients, and has caught up since its start. Rollouts and evictions wait for that.
          readinessProbe:
            httpGet: { path: "/health/ready?in-sync=true", port: http }
            periodSeconds: 5
            timeoutSeconds: 3
          # Live: the process answers. A restart would not help a node that has lost its majority.
          livenessProbe:
            httpGet: { path: /health/live, port: http }
            initialDelaySeconds: 10
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          resources:
            limits:
              memory: 1Gi
            requests:
              cpu: 500m
              memory: 1Gi
          volumeMounts:
            - { name: data, mountPath: /data }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 20Gi
