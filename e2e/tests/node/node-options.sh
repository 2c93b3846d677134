# The options for labels, taints and the kubelet take effect at a reload, and changes with kubectl outlast the next one.
#
# Tier: full
# Areas: node, pods
role=node-role.kubernetes.io/control-plane
node_json() { "$KUBECTL" get nodes -o json | jq -r --arg role $role ".items[0] | $1"; }
node_has() { [ "$(node_json "$1")" = "$2" ]; }

# shellcheck disable=SC2016
role_value='.metadata.labels[$role]'
check_equal "$(node_json "$role_value")" true "the role label of a new cluster"
options=('node-label: [site=barn]' 'node-taint: ["site=barn:NoSchedule"]')
node_configure "${options[@]}" 'kubelet-arg: [max-pods=200, "system-reserved=cpu=100m,memory=100Mi", kube-reserved=memory=28Mi]'
wait_for 60 node_has .status.allocatable.pods 200
check_equal "$(node_json '.metadata.labels.site + " " + .spec.taints[0].key')" "barn site" "label and taint"
check_equal "$(node_json '[.status.capacity, .status.allocatable | .memory[:-2] | tonumber] | .[0] - .[1]')" 131072 "reserved KiB"

"$KUBECTL" taint nodes --all site-
"$KUBECTL" label nodes --all --overwrite $role=mine
node_configure "${options[@]}"
wait_for 60 node_has .status.allocatable.pods 110
check_equal "$(node_json "$role_value") $(node_json '.spec.taints | length')" "mine 0" "changes with kubectl stay"
"$KUBECTL" label nodes --all --overwrite $role=true site-
node_configure

# New volumes go to the configured path, and pods get the configured resolver.
printf 'nameserver 127.0.0.1\nsearch barn.example\n' >resolv.conf
node_configure "resolv-conf: $PWD/resolv.conf" "default-local-storage-path: $PWD/volumes"
"$KUBECTL" apply -f - <<EOF
{"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "options", "namespace": "default"},
 "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Mi"}}}}
EOF
"$KUBECTL" -n default run options --image=katena.local/busybox:1 --restart=Never --overrides='{"spec": {
    "volumes": [{"name": "v", "persistentVolumeClaim": {"claimName": "options"}}],
    "containers": [{"name": "c", "image": "katena.local/busybox:1", "command": ["cp", "/etc/resolv.conf", "/v/seen"],
                    "volumeMounts": [{"name": "v", "mountPath": "/v"}]}]}}'
"$KUBECTL" -n default wait --for=jsonpath='{.status.phase}'=Succeeded pod/options --timeout=60s
check_contains "$(cat volumes/*/seen)" "default.svc.cluster.local svc.cluster.local cluster.local barn.example"
"$KUBECTL" -n default delete pod/options pvc/options
node_configure
