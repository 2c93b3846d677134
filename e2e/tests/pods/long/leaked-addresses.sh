# Pod IPs that are reserved for no sandbox are freed: at a start, when a pod is removed, and when the range is used up. Those of
# running pods, of pods that are being created and of migrated pods stay.
#
# Tier: long
# Areas: pods, network
wait_for 60 node_started
network=$DATA_DIR/cni/networks/katena
reserved() { find "$network" -name '10.*' -printf '%f\n' | sort | xargs; }
in_use() { { k get pods -o json | jq -r '.items[].status.podIP'; printf '%s\n' "$@"; } | sort | xargs; }
start() {
    for name; do
        echo "{apiVersion: v1, kind: Pod, metadata: {name: $name}, spec: {terminationGracePeriodSeconds: 0,
            containers: [{name: c, image: 'katena.local/busybox:1', command: [sleep, '1000']}]}}"
        echo ---
    done | k create -f -
    k wait --for condition=Ready pods --all --timeout 180s
}
start intact damaged
damaged=$(k get pod damaged -o 'jsonpath={.status.podIP}')
prefix=${damaged%.*}

echo "what a power failure leaves: empty files, zeros, and the IDs of sandboxes that the runtime has lost"
node_end TERM
: >"$network/$damaged"
: >"$network/$prefix.101"
truncate -s 70 "$network/$prefix.102"
printf '%064d\r\neth0' 7 >"$network/$prefix.103"
printf lent >"$network/$prefix.104"
node_start
wait_equal 60 "$(in_use)" reserved

echo "the plugin cannot free an address whose file is damaged"
mkdir -p "$DATA_DIR/cni/lent"
echo "$NS away 0c1d" >"$DATA_DIR/cni/lent/$prefix.105"
printf lent >"$network/$prefix.105"
k delete pod damaged
wait_equal 60 "$(in_use "$prefix.105")" reserved

echo "no address is left"
for i in $(seq 2 254); do touch "$network/$prefix.$i"; done
start new-{1..6}
wait_equal 60 "$(in_use "$prefix.105")" reserved
rm -r "$DATA_DIR/cni/lent"
k delete pods --all
wait_equal 60 "" reserved
