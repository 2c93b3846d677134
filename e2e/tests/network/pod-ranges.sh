# The pod range is full, and a further one is added: pods of both reach each other with their own addresses.
#
# Tier: full
# Areas: network
. "$ROOT/e2e/lib/netns.sh"
trap net_finish EXIT
net_begin 2
NET_OPTIONS=()
nkatena() { "$KATENA" "$@" --data-dir "$(net_dir 1)"; }
alerts() { nk 1 get --raw '/metrics?troubles=true' | awk '/PodRangesFull/ { print $2 }'; } # retired-words: allow
for i in 1 2; do
    mkdir -p "$(net_dir $i)/images"
    ln -s "$ROOT/build/images/busybox.tar" "$(net_dir $i)/images/"
done
net_node_start 1 --cluster-cidr 10.42.0.0/24 --load-balancer-pool 10.98.0.10-10.98.0.20
wait_for 60 nk 1 wait --for=condition=Ready node/node1
net_who_pod pod1 1 | nk 1 create -f -
check_equal "$(alerts)" 0
nk 1 create -f - <<<'{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "node2"}}'
check_equal "$(alerts)" 1
nk 1 delete node node2

check_fails "the pod range 10.42.0.0/24" nkatena pod-range add 10.42.0.0/16
check_fails ServiceCIDR nkatena pod-range add 10.43.8.0/24
check_fails "address of node node1" nkatena pod-range add 10.99.0.0/16
check_fails "load balancer pool" nkatena pod-range add 10.98.0.0/16
nkatena kubeconfig --user=jane >jane
check_fails forbidden "$KATENA" pod-range add 10.44.0.0/14 --kubeconfig jane
nk 1 wait --for=condition=Ready pod/pod1 --timeout=120s
nkatena pod-range add 10.44.0.0/14
wait_contains 60 10.44.0.0/14 in_net 1 nft list ruleset
nkatena pod-range add 10.44.0.0/14

touch two.yaml
net_node_start 2 --config "$PWD/two.yaml" --bind-address 0.0.0.0
wait_for 60 nk 1 wait --for=condition=Ready node/node2
net_who_pod pod2 2 | nk 1 create -f -
nk 1 wait --for=condition=Ready pod/pod2 --timeout=120s
check_equal "$(nkatena pod-range list | tail -n +2 | xargs)" "10.42.0.0/24 1 1 10.44.0.0/14 1 1024"
for i in 1 2; do
    nk 1 expose pod pod$((3 - i)) --port 80
    wait_equal 60 "$(nk 1 get pod pod$i -o 'jsonpath={.status.podIP}')" \
        nk 1 exec pod$i -- timeout 5 wget -qO- "http://pod$((3 - i))/cgi-bin/who"
done
check_equal "$(nk 1 get pod pod1 -o 'jsonpath={..restartCount}') $(alerts)" "0 0"

echo "a reload refuses addresses in the added range"
for line in 'vip: 10.45.0.1' 'load-balancer-pool: [10.45.0.0/28, 10.98.1.0/28]'; do
    echo "$line" >two.yaml && kill -USR2 "$(net_pid 2)"
    wait_for 60 grep -q "the new ${line%%:*} cannot be used, so the reload is refused: 10.45.* overlaps a pod range" node2.log
done
