# Revocations on both sides of a partition, in a cluster that 0.8.0 has created; the kubelet API; a cluster reset.
#
# Tier: release
# Areas: security, partitions
# Tools: katena-0.8.0
. "$ROOT/e2e/lib/netns.sh"
. "$ROOT/hack/lib/release.sh"
trap net_finish EXIT
net_begin 3
nkatena() { "$KATENA" "${@:2}" --data-dir "$(net_dir "$1")"; }
as() { "$KUBECTL" --kubeconfig "$1" --server "https://10.99.0.$2:${PORT:-6443}" "${@:3}"; }
refused() { as "$1" "$2" get --raw /metrics 2>&1 | grep -c "logged in" || true; }
NET_PROGRAMS[1]=$(release_build "$RELEASE_EIGHTH")
for i in 1 2 3; do net_node_start $i; done
wait_equal 120 3 net_acting 1
for user in ann bob eve; do "${NET_PROGRAMS[1]}" kubeconfig --data-dir "$(net_dir 1)" --user=$user --group system:masters >$user; done
check_fails "cannot revoke" nkatena 1 certificate revoke ann
check_fails "katena upgrade finish" nkatena 2 certificate revoke ann
net_end 1 TERM
NET_PROGRAMS=()
NET_OPTIONS=()
net_node_start 1
wait_for 120 nkatena 1 upgrade finish
wait_for 120 nk 1 wait --for=condition=Ready node/node1
wait_for 120 net_agree
PORT=10250 as ann 1 get --raw /metrics >/dev/null

net_cut "1 2" "3"
check_fails "needs a quorum" nkatena 3 pod-range add 10.44.0.0/16 # usually before it has noticed the partition
check_output_lacks 10.44. nkatena 3 pod-range list
wait_equal 60 minority net_side 3
wait_equal 60 2 net_acting 1
check_contains "$(nkatena 1 certificate revoke ann 2>&1)" "node3 is unreachable"
check_equal "$(PORT=10250 refused ann 1)" 1
as ann 3 create configmap by-ann
as bob 3 create configmap by-bob
nkatena 3 certificate revoke bob
for i in 1 3; do nkatena $i certificate revoke eve; done
cp "$(net_config 3)" admin3
nkatena 1 certificate revoke admin3

net_heal
for i in 1 2 3; do
    for user in ann bob eve admin3; do wait_equal 120 1 refused $user $i; done
done
wait_for 120 nk 3 get configmap by-bob
wait_contains 120 "its client certificate was revoked" nk 1 get conflicts -A -o yaml
check_fails NotFound nk 1 get configmap by-ann
wait_for 120 net_agree
check_contains "$(nkatena 2 pod-range add 10.44.0.0/16)" 10.44.

echo "a reset keeps them"
for i in 1 2 3; do net_end $i TERM; done
nkatena 2 server --cluster-reset
net_node_start 2 --control-plane-only
for user in ann bob eve admin3; do check_equal "$(refused $user 2)" 1; done
