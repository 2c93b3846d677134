# A node without a quorum in a Strict cluster: an irreversible pod waits, the node starts again, and removing the other
# node by force recovers (docs/concepts/partitions.md).
#
# Tier: long
# Areas: partitions, consensus
. "$ROOT/e2e/lib/netns.sh"
trap net_finish EXIT
NET_OPTIONS=(--cluster-cidr 10.152.0.0/16 --service-cidr 10.153.0.0/16 --disable "dns,ingress")
net_begin 2
net_node_prepare 1
net_node_start 1 --partition-policy Strict
net_node_start 2 --control-plane-only
wait_equal 120 2 net_acting 1
nk 1 create -f - <<<'{"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "open",
    "labels": {"katena.io/partition-policy": "Safe"}, "annotations": {"katena.io/commit": "irreversible"}}}'
deploy() {
    nk 1 -n open create -f - <<YAML
apiVersion: apps/v1
kind: Deployment
metadata: {name: $1}
spec:
  selector: {matchLabels: {app: $1}}
  template:
    metadata: {labels: {app: $1}, annotations: {katena.io/commit: irreversible}}
    spec:
      terminationGracePeriodSeconds: 0
      containers: [{name: c, image: "katena.local/busybox:1", command: [sleep, "3000"]}]
YAML
}
state() { nk 1 -n open get pods -l "app=$1" --no-headers | awk '{print $3, $4}'; }
deploy early
wait_equal 180 "Running 0" state early

net_end 2 KILL
wait_equal 60 1 net_acting 1
deploy late
wait_equal 120 "WaitingForFinality 0" state late
wait_contains 60 "starts when a quorum" nk 1 -n open get events --field-selector reason=WaitingForFinality

echo "the node starts again, and refuses writes"
net_end 1 TERM
net_node_start 1
wait_equal 120 2 grep -c "server: ready" "$TEST_DIR/node1.log"
check_fails "Strict accepts writes only on the majority" nk 1 create configmap c
check_equal "$(state early), $(state late)" "Running 0, WaitingForFinality 0"
check_output_lacks "accepts writes only" cat "$TEST_DIR/node1.log"

"$KATENA" node remove node2 --force --data-dir "$(net_dir 1)"
nk 1 create configmap c
wait_equal 120 "Running 0" state late
