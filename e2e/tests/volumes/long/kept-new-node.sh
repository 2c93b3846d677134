# A volume that lacks a replica gets it as soon as a node can store one, and not only after the period of its class.
#
# Tier: long
# Areas: volumes
. "$ROOT/e2e/lib/agents.sh"
. "$ROOT/e2e/lib/kept.sh"
net_begin 4
for i in 1 2; do
    net_give_busybox "$i"
    net_node_start "$i"
done
nk 1 wait --for=create node/node2 --timeout 120s
nk 1 create -f - <<<'{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: hourly},
    provisioner: katena.io/kept, volumeBindingMode: WaitForFirstConsumer, parameters: {every: 1h}}'
CLASS=hourly kept_set katena.local/busybox:1 70 "exec sleep 3000"
wait_for 120 runs_on 1
wait_for 120 copied 1 1 0
has_replica() { nk 1 get pv -o json | jq -e ".items[0].metadata.annotations[\"katena.io/copies\"] | fromjson | .on.node$1"; }

echo "a third node joins"
net_node_start 3
wait_for 120 has_replica 3

echo "it is replaced"
net_end 3 TERM
"$KATENA" node remove node3 --data-dir "$(net_dir 1)"
net_node_start 4
wait_for 120 has_replica 4
