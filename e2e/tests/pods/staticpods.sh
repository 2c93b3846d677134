# A file of the node is a pod: it follows the file, outlasts a mistake in it, comes back when deleted, and goes with it.
#
# Tier: full
# Areas: pods
# Variants: agent
wait_for 60 node_started
file=$DATA_DIR/pod-manifests/own.yaml
pod=own-$(k get nodes -o 'jsonpath={.items[0].metadata.name}')
write() { # CONTAINER
    cat >"$file" <<Y
apiVersion: v1
kind: Pod
metadata: {name: own, namespace: $NS}
spec: {containers: [{name: $1, image: "katena.local/busybox:1", command: [sh, -c, 'trap exit TERM; echo $1; sleep 1000 & wait']}]}
Y
}
trap 'rm -f "$file"' EXIT
write one
wait_equal 60 one k logs "$pod"
state() { k get pod "$pod" -o 'jsonpath={.metadata.uid}{.metadata.deletionTimestamp}'; }
before=$(state)
write Bad_Name
told() { k events -A | grep 'FailedStaticPod.*own.yaml.*Bad_Name'; }
wait_for 60 told
check_equal "$(state)" "$before"
write two
wait_equal 60 two k logs "$pod"
k delete pod "$pod" --timeout 60s
wait_equal 60 two k logs "$pod"
rm "$file"
wait_equal 60 '' k get pods -o name
