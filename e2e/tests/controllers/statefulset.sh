# A StatefulSet by kubectl: pods one after the other, each with its name and its data; a canary, the rest, back, and down
# from the top.
#
# Tier: full
# Areas: controllers, volumes
# Variants: agent
k apply -f - <<'YAML'
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: web}
spec:
  serviceName: web
  replicas: 2
  selector: {matchLabels: {app: web}}
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Delete}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}
  template:
    metadata: {labels: {app: web}}
    spec:
      terminationGracePeriodSeconds: 0
      containers:
        - name: c
          image: katena.local/busybox:1
          command: [sh, -c, 'hostname; exec sleep inf']
          volumeMounts: [{name: data, mountPath: /data}]
YAML
colors() { k get pods -l app=web --sort-by=.metadata.name -o 'jsonpath={range .items[*]}{.metadata.name}={.spec.containers[0].env[0].value} {end}'; }

k rollout status sts/web --timeout=60s
check_equal "$(colors)" "web-0= web-1= "
wait_equal 60 web-1 k logs web-1
check_contains "$(k get sts web)" "2/2"
# The second one was made when the first one was ready.
ready=$(k get pod web-0 -o 'jsonpath={.status.conditions[?(@.type=="Ready")].lastTransitionTime}')
check_equal "$(printf '%s\n' "$ready" "$(k get pod web-1 -o 'jsonpath={.metadata.creationTimestamp}')" | sort | head -1)" "$ready"
told() { k describe sts web | grep -o 'Create Pod web-1 .*'; }
wait_equal 60 "Create Pod web-1 in StatefulSet web successful" told

k scale sts web --replicas=3
k rollout status sts/web --timeout=60s
k patch sts web -p '{"spec":{"updateStrategy":{"rollingUpdate":{"partition":2}}}}'
k set env sts/web COLOR=green
k rollout status sts/web --timeout=60s
check_equal "$(colors)" "web-0= web-1= web-2=green "
k patch sts web -p '{"spec":{"updateStrategy":{"rollingUpdate":null}}}' # a type alone, as charts write it
k rollout status sts/web --timeout=60s
check_equal "$(colors)" "web-0=green web-1=green web-2=green "
check_equal "$(k rollout history sts/web | grep -c '^[0-9]')" 2
k rollout undo sts/web
k rollout status sts/web --timeout=60s
check_equal "$(colors)" "web-0= web-1= web-2= "

# The name and the data come back, in another pod.
uid=$(k get pod web-0 -o 'jsonpath={.metadata.uid}')
ready_pod() { k get pod web-0 -o 'jsonpath={.metadata.uid} {.status.conditions[?(@.type=="Ready")].status}' | sed "s/$uid/the old one/; s/^[^ ]* True/another one/"; }
k exec web-0 -- sh -c 'echo kept >/data/word'
k delete pod web-0
wait_equal 30 "another one" ready_pod
check_equal "$(k exec web-0 -- cat /data/word)" kept

k scale sts web --replicas=1
wait_equal 30 "web-0= " colors
k delete sts web
wait_equal 30 "" k get pods,pvc,controllerrevisions -l app=web -o name
