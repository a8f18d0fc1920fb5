# Three independent Redis masters for locks.
#
# 1. Replace the three passwords in a copy of ../redis/users.acl, and store the result in a Secret:
#    kubectl create secret generic locks-users --from-file=users.acl --from-literal=probe-password=PROBE_PASSWORD
# 2. kubectl apply -f locks.yml
# 3. Connect as the user `app` to locks-0, locks-1 and locks-2, with `key_prefix: 'app:'`.
#
# Set `durable: true` in every service that uses these masters. Otherwise locking stops for a minute whenever two of them
# restart together. With that setting, never restore a master's volume from a backup or snapshot.

# The StatefulSet needs this headless Service. Its names, such as locks-0.locks, lead to the pods' changing addresses.
# Do not connect through them, because DNS may still serve an address 30 s after its pod is gone. Held locks can expire in that
# time. Another Redis may also inherit the address, so make other servers require a different password.
apiVersion: v1
kind: Service
metadata:
  name: locks
spec:
  clusterIP: None
  # Clients must be able to find a new pod before it counts as ready. See the readiness probe.
  publishNotReadyAddresses: true
  selector: { app: locks }
  ports: [{ name: redis, port: 6379 }]
---
# Each master has its own Service, whose address stays the same when the pod is replaced. Never put several masters behind one.
apiVersion: v1
kind: Service
metadata:
  name: locks-0
spec:
  publishNotReadyAddresses: true
  selector: { statefulset.kubernetes.io/pod-name: locks-0 }
  ports: [{ name: redis, port: 6379 }]
---
apiVersion: v1
kind: Service
metadata:
  name: locks-1
spec:
  publishNotReadyAddresses: true
  selector: { statefulset.kubernetes.io/pod-name: locks-1 }
  ports: [{ name: redis, port: 6379 }]
---
apiVersion: v1
kind: Service
metadata:
  name: locks-2
spec:
  publishNotReadyAddresses: true
  selector: { statefulset.kubernetes.io/pod-name: locks-2 }
  ports: [{ name: redis, port: 6379 }]
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: locks
spec:
  serviceName: locks
  replicas: 3
  # By default, Kubernetes does not replace a pod while one with a lower number is down. To change this field of an existing
  # StatefulSet, delete it with --cascade=orphan, and apply the new one.
  podManagementPolicy: Parallel
  # A rollout stops at a pod that fails soon after it became ready.
  minReadySeconds: 10
  selector:
    matchLabels: { app: locks }
  template:
    metadata:
      labels: { app: locks }
    spec:
      # 999 is the user `redis` of the image. A new volume belongs to root, so Redis can write to it only through fsGroup.
      securityContext:
        runAsNonRoot: true
        runAsUser: 999
        runAsGroup: 999
        fsGroup: 999
        seccompProfile: { type: RuntimeDefault }
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: { app: locks }
      containers:
        - name: redis
          image: redis:8
          args:
            - redis-server
            - --aclfile
            - /etc/redis/users.acl
            - --appendonly
            - 'yes'
            - --appendfsync
            - always
            - --maxmemory-policy
            - noeviction
          ports: [{ name: redis, containerPort: 6379 }]
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
          # There are no limits, because a master that is throttled or killed misses votes.
          resources:
            requests: { cpu: 100m, memory: 128Mi }
          env:
            - name: PROBE_PASSWORD
              valueFrom:
                secretKeyRef: { name: locks-users, key: probe-password }
          readinessProbe:
            exec:
              # redis-cli also exits with 0 after an error reply such as LOADING, so the probe looks for PONG.
              command: [sh, -c, 'REDISCLI_AUTH=$PROBE_PASSWORD redis-cli --user probe ping | grep -q PONG']
            # Once this pod is ready, a rollout or a node drain may stop the next one. Clients must have reached this pod
            # by then, and have restored its locks if it lost them. For a client that uses a name like locks-0.locks, the
            # cluster's DNS may serve the old address for 30 s. minReadySeconds is no substitute, because drains ignore it,
            # and so do rollouts of parallel pods in older Kubernetes versions.
            initialDelaySeconds: 35
            periodSeconds: 2
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: users, mountPath: /etc/redis, readOnly: true }
      volumes:
        - name: users
          secret:
            secretName: locks-users
            items: [{ key: users.acl, path: users.acl }]
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 1Gi }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: locks
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app: locks }
