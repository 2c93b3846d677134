# A ReplicationController by kubectl: pods run, scale, a Service in front, and they stay when it goes alone.
#
# Tier: full
# Areas: controllers
k apply -f - <<'YAML'
apiVersion: v1
kind: ReplicationController
metadata: {name: web}
spec:
  replicas: 1
  template:
    metadata: {labels: {app: web}}
    spec:
      containers: [{name: nginx, image: "katena.local/nginx:1", ports: [{containerPort: 80}]}]
YAML
wait_equal 60 1 k get rc web -o 'jsonpath={.status.readyReplicas}'
check_contains "$(k get rc web -o wide)" "SELECTOR"
check_contains "$(k get rc web -o wide)" "app=web"
check_contains "$(k describe rc web)" "1 current / 1 desired"
k scale rc web --replicas=2 --current-replicas=1
wait_equal 60 2 k get rc web -o 'jsonpath={.status.availableReplicas}'
k expose rc web --port=80
endpoint_count() { k get endpointslices -l kubernetes.io/service-name=web -o 'jsonpath={.items[*].endpoints[*].addresses}' | wc -w; }
wait_equal 30 2 endpoint_count
k delete rc web --cascade=orphan
check_equal "$(k get pods -l app=web -o name | wc -l)" 2
