# Cilium starts pods on an isolated node once its ServiceAccount has the label that `katena check` asks for.
#
# Tier: release
# Areas: network, partitions
# Tools: cilium
. "$ROOT/e2e/lib/cilium.sh"
AVAILABLE=katena.io/partition-policy=Available
katena_at() { in_net "$1" "$KATENA" "${@:2}" --data-dir "$(net_dir "$1")"; }
check() { katena_at 1 check --control-plane-only || true; }
labelled() { katena_at 2 partition status -o json | jq -c .accounts; }
# field I KIND/NAME PATH
field() { nk "$1" get "$2" -o "jsonpath={$3}"; }
# Each pod has a label of its own, so the agent has to create an identity for it.
pod_create() { net_who_pod "$1" "$2" | nk "$2" create -f -; }
pod_ready() { nk "$2" wait --for condition=Ready "pod/$1" --timeout 5m; }
pod_instance() { field "$1" pod/isolated '.metadata.uid} {.status.containerStatuses[0].containerID} {.status.phase'; }
isolate() {
    net_lose_gateway 2
    net_cut 1 2
    wait_equal 120 minority net_side 2
    wait_equal 120 witness net_side 1
}
heal() {
    net_heal
    wait_equal 120 majority net_side 2
    wait_for 120 net_agree
}

cilium_begin
echo 'disable: [network, policy]' >config.yaml
replacing_start
wait_equal 180 2 net_acting 1
# The operator has no label, and stays on the majority.
cilium_deploy --set 'operator.nodeSelector.kubernetes\.io/hostname=node1'
pods_start
wait_equal 120 "$(address pod1)" asks pod1 "$(address pod2)"

echo "without the label a pod waits for the heal"
check_contains "$(check)" "kubectl label serviceaccount -n kube-system cilium $AVAILABLE"
isolate
pod_create refused 2
wait_contains 120 "kube-system/cilium is refused by node node2" katena_at 2 diagnose
wait_contains 300 cilium-cni nk 2 get events --field-selector involvedObject.name=refused,type=Warning
check_equal "$(field 2 pod/refused .status.phase)" Pending
heal
pod_ready refused 2

echo "with the label it starts on the isolated node"
nk 1 label serviceaccount -n kube-system cilium "$AVAILABLE"
wait_equal 60 '{"system:serviceaccount:kube-system:cilium":true}' labelled
check_output_lacks "kubectl label serviceaccount" check
isolate
pod_create isolated 2
pod_ready isolated 2
ip=$(field 2 pod/isolated .status.podIP)
wait_equal 120 "$ip" field 2 ciliumendpoint/isolated '.status.networking.addressing[0].ipv4'
wait_equal 120 "$(address pod2)" nk 2 exec pod2 -- timeout 3 wget -qO- "http://$ip/cgi-bin/who"
identity=$(field 2 ciliumendpoint/isolated .status.identity.id)
instance=$(pod_instance 2)
check_fails NotFound nk 1 get ciliumidentity "$identity"
check_equal "$(net_side 2)" minority

echo "after the heal it runs on, and the other node reaches it"
heal
wait_equal 120 isolated field 1 "ciliumidentity/$identity" '.security-labels.k8s:app'
wait_equal 120 "$(address pod1)" asks pod1 "$ip"
for i in 1 2; do check_equal "$(pod_instance "$i")" "$instance"; done
