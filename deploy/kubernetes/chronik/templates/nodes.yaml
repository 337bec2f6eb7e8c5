{{- $name := include "chronik.name" . }}
{{- $cluster := include "chronik.cluster" . | fromJson }}
{{- $listeners := include "chronik.listeners" . | fromYamlArray }}
{{- $scheme := .Values.https | default false | ternary ", scheme: HTTPS" "" }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  {{- include "chronik.metadata" (list . nil) | nindent 2 }}
spec:
  serviceName: {{ $name }}-nodes
  replicas: {{ .chronik.replicas }}
  # Starts all nodes at the same time, because they wait for each other.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "chronik.selector" . | nindent 6 }}
  template:
    metadata:
      {{- $labels := .Values.podLabels | default dict }}
      {{- if (.Values.backup).store | default "" | hasSuffix "?credentials=workload-identity" }}
      {{- $labels = merge (dict "azure.workload.identity/use" "true") $labels }}
      {{- end }}
      {{- include "chronik.metadata" (list . (dict "labels" $labels "annotations" .Values.podAnnotations)) | nindent 6 }}
    spec:
      automountServiceAccountToken: false
      {{- with .Values.serviceAccountName }}
      serviceAccountName: {{ . | quote }}
      {{- end }}
      # Before it stops, a node transfers its leaderships, which takes some seconds.
      terminationGracePeriodSeconds: 60
      securityContext: {{- include "chronik.podSecurityContext" . | nindent 8 }}
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- include "chronik.placement" . | nindent 6 }}
      containers:
        - name: chronik
          image: {{ .Values.image | quote }}
          imagePullPolicy: {{ .Values.imagePullPolicy }}
          args:
            {{- include "chronik.allArguments" . | nindent 12 }}
          env:
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: POD_NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
            - name: POD_INDEX
              valueFrom: { fieldRef: { fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']" } }
            {{- if .Values.rack }}
            - name: POD_ZONE
              valueFrom: { fieldRef: { fieldPath: "metadata.labels['topology.kubernetes.io/zone']" } }
            - name: NODE_NAME
              valueFrom: { fieldRef: { fieldPath: spec.nodeName } }
            {{- end }}
            {{- if .Values.commandConfig }}
            - name: CHRONIK_PROFILES
              value: /etc/chronik-profiles
            - name: CHRONIK_PROFILE
              value: pod
            {{- end }}
            # .NET's diagnostic sockets need a writable file system, and this one is read-only.
            - name: DOTNET_EnableDiagnostics
              value: "0"
            {{- with .Values.env }}{{ toYaml . | nindent 12 }}{{ end }}
          {{- with .Values.envFrom }}
          envFrom: {{- toYaml . | nindent 12 }}
          {{- end }}
          ports:
            {{- range $listeners }}
            - { name: {{ .portName }}, containerPort: {{ .port }} }
            {{- end }}
            {{- if (.Values.registry).enabled }}
            - { name: registry, containerPort: 8081 }
            {{- end }}
            - { name: http, containerPort: 9644 }
            - { name: nodes, containerPort: 4055 }
          # Ready: the node serves clients, and has caught up since its start. Rollouts and evictions wait for that.
          readinessProbe:
            httpGet: { path: "/health/ready?in-sync=true", port: http{{ $scheme }} }
            periodSeconds: 5
            timeoutSeconds: 3
          # Live: the process answers. A restart would not help a node that has lost its majority.
          livenessProbe:
            httpGet: { path: /health/live, port: http{{ $scheme }} }
            initialDelaySeconds: 10
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          resources: {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - { name: data, mountPath: /data }
            {{- range $index, $secret := .Values.secrets }}
            - { name: secret-{{ $index }}, mountPath: /etc/chronik/{{ $secret }}, readOnly: true }
            {{- end }}
            {{- if .Values.commandConfig }}
            - { name: profile, mountPath: /etc/chronik-profiles, readOnly: true }
            {{- end }}
            {{- if .Values.tlsSecret }}
            - { name: tls-secret, mountPath: /etc/chronik-tls, readOnly: true }
            {{- end }}
            {{- if $cluster }}
            - { name: cluster-secret, mountPath: /etc/chronik-cluster, readOnly: true }
            {{- end }}
            {{- with .Values.extraVolumeMounts }}{{ toYaml . | nindent 12 }}{{ end }}
      {{- if or .Values.secrets .Values.tlsSecret $cluster .Values.extraVolumes }}
      volumes:
        {{- range $index, $secret := .Values.secrets }}
        # The mode is 0440: only the broker's group may read the files.
        - { name: secret-{{ $index }}, secret: { secretName: {{ $secret | quote }}, defaultMode: 288 } }
        {{- end }}
        {{- if .Values.commandConfig }}
        - { name: profile, configMap: { name: {{ $name }}-profile } }
        {{- end }}
        {{- with .Values.tlsSecret }}
        - { name: tls-secret, secret: { secretName: {{ . | quote }}, defaultMode: 288 } }
        {{- end }}
        {{- with $cluster.secret }}
        - { name: cluster-secret, secret: { secretName: {{ . | quote }}, defaultMode: 288 } }
        {{- end }}
        {{- with .Values.extraVolumes }}{{ toYaml . | nindent 8 }}{{ end }}
      {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ . | quote }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.storage.size }}
