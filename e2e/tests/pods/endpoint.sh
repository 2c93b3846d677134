# A runtime that is there already is used as it is (--container-runtime-endpoint), and outlives the node.
#
# Tier: full
# Areas: pods
first=$(mktemp -d /tmp/katena-e2e.XXXXXX)
second=$(mktemp -d /tmp/katena-e2e.XXXXXX)
other=$((E2E_PORT + 2))
mkdir "$first/images" && cp "$ROOT/build/images/busybox.tar" "$first/images/"
networks=(--cluster-cidr 10.144.0.0/16 --service-cidr 10.145.0.0/16)
start_other() {
    "$KATENA" server --https-listen-port $other --peer-port $((E2E_PORT + 3)) "${networks[@]}" "$@" >>"$TEST_DIR/other.log" 2>&1 &
    wait_for 30 curl -ksf -o /dev/null "https://127.0.0.1:$other/readyz"
}
end_other() {
    kill "$1"
    wait "$1" || true
}
start_other --data-dir "$first"
pid=$!
wait_for 30 grep -q 'ready; export' other.log
end_other $pid
socket=$first/containerd/containerd.sock
[ -S "$socket" ] || fail "containerd did not outlive its node"
start_other --data-dir "$second" --node-name guest --container-runtime-endpoint "unix://$socket"
pid=$!
[ ! -e "$second/containerd" ] || fail "an own containerd was started all the same"
o() { "$KUBECTL" --kubeconfig "$second/kubeconfig" "$@"; }
wait_for 30 o get serviceaccount default
o run visitor --image=katena.local/busybox:1 --restart=Never --command -- sh -c 'echo here; sleep 300'
o wait --for=condition=Ready pod/visitor --timeout=60s
check_equal "$(o logs visitor)" here
check_equal "$(o get pod visitor -o 'jsonpath={.spec.nodeName}')" guest

echo "a new node refuses a runtime in which another kubelet runs pods"
check_fails "has running pods of another kubelet" "$KATENA" takes-port --data-dir new --container-runtime-endpoint "$socket"
check_no_output "$KATENA" takes-port --data-dir "$second" --container-runtime-endpoint "$socket"

echo "an existing node removes its own sandboxes, and no others"
visitor=$(o get pod visitor -o 'jsonpath={.metadata.uid}')
o run own --image=katena.local/busybox:1 --command -- sleep 300
o wait --for=condition=Ready pod/own --timeout=60s
containers() { "$KATENA" ctr --address "$socket" --namespace k8s.io containers list -q "labels.\"io.kubernetes.pod.name\"==$1" | wc -l; }
end_other $pid
start_other --data-dir "$second" --node-name guest --control-plane-only
pid=$!
o delete pod visitor own --force
end_other $pid
# For a node with another data directory, and without the pod's, the visitor is somebody else's.
mv "$second/pods/$visitor" "$second/aside"
mv "$second" "$second.moved"
start_other --data-dir "$second.moved" --node-name guest --container-runtime-endpoint "unix://$socket"
pid=$!
wait_for 60 grep -q "removed pod default/own" other.log
wait_for 60 grep -q "pod default/visitor" other.log
check_equal "$(containers own) $(containers visitor)" "0 2"
check_contains "$(second=$second.moved o get node guest -o 'jsonpath={.status.conditions[?(@.type=="UnsafeSetting")].message}')" "another kubelet"
end_other $pid
mv "$second.moved" "$second"
mv "$second/aside" "$second/pods/$visitor"
start_other --data-dir "$second" --node-name guest --container-runtime-endpoint "unix://$socket"
pid=$!
wait_equal 60 0 containers visitor
end_other $pid
"$KATENA" server --cleanup --data-dir "$second"
"$KATENA" server --cleanup --data-dir "$first"
rm -rf --one-file-system "$first" "$second"
