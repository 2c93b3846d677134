# Probes that fail while a container is frozen, as for a copy of its volume, do not count.
#
# Tier: long
# Areas: pods
probed='{"spec": {"containers": [{"name": "web", "readinessProbe": {"httpGet": {"port": 80}, "periodSeconds": 1}}]}}'
k run web --image=katena.local/nginx:1 --override-type=strategic --overrides="$probed"
k wait --for=condition=Ready pod/web --timeout=120s
id=$(k get pod web -o 'jsonpath={..containerID}')
task() { runc --root /run/containerd/runc/k8s.io "$1" "${id##*/}"; }
pid=$(task state | jq .pid)
# Each probe leaves a connection that nobody accepts.
unanswered() { [ "$(nsenter -t "$pid" -n ss -Hltn | awk '{print $2}')" -ge 8 ]; }
task pause
trap 'task resume' EXIT
wait_for 120 unanswered
check_equal "$(k get pod web -o 'jsonpath={.status.containerStatuses[0].ready}')" true
