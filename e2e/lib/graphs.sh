# For the tests of graphs.

# usage QUERY FILTER [KUBECTL_OPTION...]: fails if the filter gives false or null.
usage() { k get --raw "/katena/v1/ui/usage?$1" "${@:3}" | jq -ce "$2"; }

# A Deployment whose pods hold 16 MiB, compute, write to the disk and ping their node.
busy_deployment() {
    k create configmap settings
    k apply -f - <<'YAML'
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      terminationGracePeriodSeconds: 0
      containers:
      - name: web
        image: katena.local/busybox:1
        resources: {limits: {cpu: 100m, memory: 64Mi}}
        envFrom: [{configMapRef: {name: settings}}]
        env: [{name: NODE, valueFrom: {fieldRef: {fieldPath: status.hostIP}}}]
        command:
        - sh
        - -c
        - |
          dd if=/dev/zero of=/dev/shm/held bs=1M count=16
          ping -q -s 1000 $NODE &
          while sleep 1; do dd if=/dev/zero of=/written bs=64k count=1 conv=fsync 2>/dev/null; done &
          while :; do :; done
YAML
    k rollout status deployment/web --timeout=120s
}
