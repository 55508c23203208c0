# A cluster of three nodes on Kubernetes 1.28 or later. The Helm chart has more options.
#
# Before the first apply, set `image` to where you pushed or loaded it, and replace CLUSTER_ID. An existing
# installation must keep its CLUSTER_ID.
#
# Clients connect to martlet:9092 (from other namespaces martlet.NAMESPACE.svc:9092). There is no TLS
# and no authentication yet: keep others out with a NetworkPolicy.
#
# Upgrade, one node after the other, the next when the replicas of the last one are in sync:
#   kubectl set image statefulset/martlet martlet=martlet:VERSION
#   kubectl rollout status statefulset/martlet
#
# A deleted pod keeps running for up to an hour while another node is down or a replica is behind. To stop it
# anyway: kubectl exec POD -- kill 1
apiVersion: v1
kind: Service
metadata:
  name: martlet
  labels: {app: martlet}
spec:
  selector: {app: martlet}
  ports:
    - {name: clients, port: 9092}
---
# Names of the nodes, martlet-0.martlet-nodes and so on. Controllers must find each other before any of
# them is ready.
apiVersion: v1
kind: Service
metadata:
  name: martlet-nodes
  labels: {app: martlet}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: martlet}
  ports:
    - {name: clients, port: 9092}
    - {name: controllers, port: 9093}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: martlet
  labels: {app: martlet}
data:
  server.properties: |
    process.roles=broker,controller
    controller.quorum.voters=0@martlet-0.martlet-nodes:9093,1@martlet-1.martlet-nodes:9093,2@martlet-2.martlet-nodes:9093
    listeners=PLAINTEXT://:9092,CONTROLLER://:9093
    controller.listener.names=CONTROLLER
    inter.broker.listener.name=PLAINTEXT
    log.dirs=/var/lib/martlet/data
    default.replication.factor=3
    min.insync.replicas=2
    offsets.topic.replication.factor=3
    transaction.state.log.replication.factor=3
    transaction.state.log.min.isr=2
    # Metrics and probes.
    martlet.admin.listener=0.0.0.0:9404
---
# Evictions, of nodes that are drained for example, take one broker away at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: martlet
  labels: {app: martlet}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: martlet}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: martlet
  labels: {app: martlet}
spec:
  replicas: 3
  serviceName: martlet-nodes
  # Two controllers elect the first leader, so none waits for another one to be ready.
  podManagementPolicy: Parallel
  updateStrategy: {type: RollingUpdate}
  minReadySeconds: 5
  selector:
    matchLabels: {app: martlet}
  template:
    metadata:
      labels: {app: martlet}
    spec:
      # They would set MARTLET_PORT and others, which read like configuration.
      enableServiceLinks: false
      # An hour for the preStop hook, and 90 seconds for the shutdown.
      terminationGracePeriodSeconds: 3690
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app: martlet}
      containers:
        - name: martlet
          image: martlet
          imagePullPolicy: IfNotPresent
          env:
            # The same on all nodes: `martlet storage random-uuid` makes one for each cluster.
            - {name: CLUSTER_ID, value: bWFydGxldC1jbHVzdGVyMQ}
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - name: MARTLET_NODE_ID
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']"}}
            - name: MARTLET_ADVERTISED_LISTENERS
              value: PLAINTEXT://$(POD_NAME).martlet-nodes.$(NAMESPACE).svc:9092,CONTROLLER://$(POD_NAME).martlet-nodes.$(NAMESPACE).svc:9093
          ports:
            - {name: clients, containerPort: 9092}
            - {name: controllers, containerPort: 9093}
            - {name: metrics, containerPort: 9404}
          # A rollback or a second upgrade deletes the highest pod even while another one is down.
          lifecycle:
            preStop:
              exec:
                command:
                  - bash
                  - -c
                  - |
                    # BusyBox's wget has no timeout.
                    get() { read -rt 4 < <(exec wget -q -Y off -O - "http://$1") || { kill $!; false; }; }
                    is_safe() {
                        for n in 0 1 2; do get "martlet-$n.martlet-nodes:9404/ready?in-sync&quorum" || return; done
                        behind=$(martlet topics --bootstrap-server localhost:9092 --describe --under-replicated-partitions) &&
                            [[ ! $behind ]]
                    }
                    # A node that is not ready stops at once, and so does one whose Service has been deleted.
                    while get "localhost:9404/ready?in-sync" && [[ $(nslookup martlet-nodes 2>&1) == *Name:* ]] && ! is_safe; do
                        echo "The pod is deleted, but the node waits until the others are in sync." > /proc/1/fd/1
                        sleep 5
                    done
          # Controllers listen from the first moment, clients are let in once the node serves.
          startupProbe:
            tcpSocket: {port: controllers}
            periodSeconds: 2
            failureThreshold: 60
            terminationGracePeriodSeconds: 90
          livenessProbe:
            tcpSocket: {port: controllers}
            periodSeconds: 10
            failureThreshold: 6
            terminationGracePeriodSeconds: 90
          readinessProbe:
            httpGet: {path: "/ready?in-sync", port: metrics}
            periodSeconds: 2
            timeoutSeconds: 5
          resources:
            requests: {cpu: 500m, memory: 1Gi}
            limits: {memory: 2Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/martlet}
            - {name: configuration, mountPath: /etc/martlet}
      volumes:
        - name: configuration
          configMap: {name: martlet}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 20Gi}
