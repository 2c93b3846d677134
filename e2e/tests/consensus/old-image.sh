# The first of two servers starts from an image from before the second joined. It stops serving, both say why, and the second goes on
# however long the first one's chain is. The advised replacement heals the cluster.
#
# Tier: full
# Areas: consensus
. "$ROOT/e2e/lib/netns.sh"
trap net_finish EXIT
net_begin 2
katena_at() { in_net "$1" "$KATENA" "${@:2}" --data-dir "$(net_dir "$1")"; }
program() { nk "$1" --as robot --as-group katena:programs --as-group system:masters "${@:2}"; }
diagnosis() { katena_at "$1" diagnose -o json; }
net_node_start 1
net_end 1 TERM
cp -a "$(net_dir 1)" image
for i in 1 2; do net_node_start "$i"; done
for i in 1 2; do wait_equal 120 2 net_acting "$i"; done
program 2 create configmap later

net_end 1 TERM
rm -rf "$(net_dir 1)"
mv image "$(net_dir 1)"
net_cut
net_node_start 1
printf -- '---\n{apiVersion: v1, kind: ConfigMap, metadata: {name: apart%s}}\n' {1..100} | nk 1 create -f - >/dev/null
net_heal
for i in 1 2; do wait_contains 60 "The data of node1 is from before node2 joined" diagnosis "$i"; done
wait_for 60 eval '! net_ready 1'
WHY="node1 is not ready: its data is from before other servers joined"
check_fails "$WHY" nk 1 create configmap refused
check_fails "$WHY" program 1 get configmap apart1
nk 1 get configmap apart1
wait_for 60 program 2 create configmap still

echo "the replacement"
net_end 1 TERM
mv "$(net_dir 1)" old
net_node_start 1 --join https://10.99.0.2:6443 --token "$(katena_at 2 token create | tail -1)" --replace node1
wait_equal 120 2 net_acting 1
wait_for 60 program 1 get configmap later still
