# The object of a failed case is still stored, and nothing would watch the memory of the next start.
start_afresh() {
    node_end KILL || true
    "$KATENA" server --cleanup --data-dir "$DATA_DIR" >/dev/null 2>&1 || true
    rm -rf --one-file-system "$DATA_DIR"
    node_prepare
    node_start
}

# fill CASES BYTES: runs e2e/clients/fill.py in the test's namespace, with the objects that those of e2e/data/fill.json refer to.
fill() {
    echo "seed ${SEED:=$RANDOM}"
    wait_for 60 node_started
    k label namespace "$NS" pod-security.kubernetes.io/enforce=restricted
    head -c 1000000 /dev/zero | tr '\0' x >large
    head -c 100000 large >medium
    k create configmap large --from-file k=large
    k create configmap medium --from-file k=medium
    { printf 'a: ' && cat large; } | k create secret generic large --from-file k=/dev/stdin
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=h0.test -keyout key -out one 2>/dev/null
    for _ in $(seq 300); do cat one; done >chain
    k create secret tls certificate --cert chain --key key
    k create service clusterip backend --tcp 80
    jq '{apiVersion: "apps/v1", kind: "Deployment", metadata: {name: "backend"}, spec: {replicas: 2,
        selector: {matchLabels: {app: "backend"}}, template: {metadata: {labels: {app: "backend"}}, spec: (.pod |
        {terminationGracePeriodSeconds, securityContext, containers: [.containers[0] | {name: "c",
            image: "katena.local/busybox:1", command, securityContext}]})}}}' "$ROOT/e2e/data/fill.json" | k create -f -
    k rollout status deployment backend --timeout 120s
    KUBECTL=$KUBECTL NS=$NS NODE_PID=$(control_of "$(node_pid)") DATA_DIR=$DATA_DIR python3 "$ROOT/e2e/clients/fill.py" "$SEED" "$1" "$2" || {
        start_afresh
        return 1
    }
    # The node still does its work.
    k scale deployment backend --replicas 3
    k rollout status deployment backend --timeout 120s
}
