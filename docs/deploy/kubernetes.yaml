# Three nodes on Kubernetes. First make the secret, then apply this file:
#
#   kubectl create secret generic quorate --from-literal=cluster-secret=$(openssl rand -hex 32)
#   kubectl apply -f docs/deploy/kubernetes.yaml
#   kubectl exec quorate-0 -- quorate raft status
#
# `image` has to name a registry that your cluster can reach. HTTP listens on loopback, where `kubectl port-forward
# quorate-0 8770` leads. For clients in other pods, add tokens and an address to listen on: docs/access.md.
#
# Checked against the schemas of Kubernetes. Not tried on a cluster yet.

apiVersion: v1
kind: Service
metadata:
  name: quorate-peers
  labels: { app: quorate }
spec:
  clusterIP: None
  # The nodes have to find each other before the first of them is ready.
  publishNotReadyAddresses: true
  selector: { app: quorate }
  ports: [{ name: raft, port: 4321 }]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: quorate
spec:
  maxUnavailable: 1
  selector: { matchLabels: { app: quorate } }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: quorate
  labels: { app: quorate }
spec:
  serviceName: quorate-peers
  # To change the number, see docs/how-to/change-members.md: a removed member needs `quorate voters set` first.
  replicas: 3
  # A new cluster begins when all three run, so none may wait for another. Updates still go one by one.
  podManagementPolicy: Parallel
  selector: { matchLabels: { app: quorate } }
  template:
    metadata:
      labels: { app: quorate }
    spec:
      # Variables of a Service called `quorate-raft` would be taken for settings.
      enableServiceLinks: false
      terminationGracePeriodSeconds: 30
      securityContext: { runAsNonRoot: true, runAsUser: 1000, runAsGroup: 1000, fsGroup: 1000 }
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: { matchLabels: { app: quorate } }
      containers:
        - name: quorate
          image: quorate
          env:
            - name: QUORATE_NODE_ID
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: QUORATE_PEERS
              value: quorate-0@quorate-0.quorate-peers,quorate-1@quorate-1.quorate-peers,quorate-2@quorate-2.quorate-peers
            - name: QUORATE_RAFT_HOST
              value: 0.0.0.0
            - name: QUORATE_CLUSTER_SECRET
              valueFrom: { secretKeyRef: { name: quorate, key: cluster-secret } }
          ports: [{ name: raft, containerPort: 4321 }]
          # Kubernetes cannot reach loopback from outside the pod, so the probes ask from within. They take address,
          # port and HTTPS from the variables above.
          startupProbe:
            exec: { command: [quorate, probe, live] }
            periodSeconds: 5
            timeoutSeconds: 10
            failureThreshold: 120
          livenessProbe:
            exec: { command: [quorate, probe, live] }
            periodSeconds: 20
            timeoutSeconds: 10
          readinessProbe:
            exec: { command: [quorate, probe, ready] }
            periodSeconds: 10
            timeoutSeconds: 10
          resources:
            requests: { cpu: 500m, memory: 512Mi }
            limits: { memory: 1Gi }
          securityContext:
            {
              allowPrivilegeEscalation: false,
              readOnlyRootFilesystem: true,
              capabilities: { drop: [ALL] },
            }
          volumeMounts: [{ name: data, mountPath: /data }]
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: 20Gi } }
