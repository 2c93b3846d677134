# The options for labels, taints and the kubelet take effect at a reload, and changes with kubectl outlast the next one.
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
