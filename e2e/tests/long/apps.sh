# Debian's nginx behind a Service and an Ingress, a replicated Redis, workers of a queue as a DaemonSet and a CronJob, on
# three nodes (apps.yaml): under a rolling update, restarts of katena, a cut, and the loss of a node.
. "$ROOT/e2e/netns.sh"
trap 'rm -f asking; net_finish' EXIT
# shellcheck disable=SC2034
NET_OPTIONS=()
redis_image=$ROOT/build/images/long/redis.tar # by image_build_redis
net_begin 3
for i in 1 2 3; do
    net_node_prepare "$i"
    cp "$redis_image" "$(net_dir "$i")/images/"
    net_node_start "$i"
done
wait_for 180 nk 1 wait --for condition=Ready node node1 node2 node3
nk 1 create -f "$ROOT/e2e/apps.yaml"
service=$(nk 1 get service web -o 'jsonpath={.spec.clusterIP}')

rolled_out() { nk 1 rollout status --timeout 300s deployment,statefulset,daemonset >/dev/null; }
pod_on() { nk "$1" get pods -l "app=$2" --field-selector "spec.nodeName=node$1" -o 'jsonpath={.items[*].metadata.name}'; }
redis() { nk "$1" exec "$(pod_on "$1" redis)" -- redis-cli "${@:2}" | xargs; }
web_nodes() { nk "$1" get endpoints web -o 'jsonpath={..addresses[*].nodeName}' 2>/dev/null | xargs -n1 | sort | xargs; }
count() { nk 1 get pods -l "$1" -o name | wc -l; }
containers() { nk 1 get pods -l app -o 'jsonpath={.items[*].status.containerStatuses[*].containerID}'; }
# ask I: by the Service and by the Ingress of node I, five times each.
ask() { in_net "$1" curl -s --noproxy '*' -m 20 -H 'Connection: close' -o /dev/null -w '%{http_code}\n' "http://{$service,10.99.0.$1}/?[1-5]" || true; }
answers() { [ "$(ask "$1" | sort -u)" = 200 ]; }
# counted COMMAND: no request fails meanwhile.
counted() {
    touch asking
    while [ -e asking ]; do ask $((RANDOM % 3 + 1)) && sleep 0.3; done >codes &
    local asker=$!
    "$1"
    rm asking
    wait $asker
    echo "$1: $(wc -l <codes) requests, $(grep -cv 200 codes) failed"
    check_equal "$(sort -u codes)" 200
}
# works I...: these nodes serve the page, and their Redis has all items as done, each once, with three more.
items=0
works() {
    local i
    redis 1 rpush todo $((items + 1)) $((items + 2)) $((items + 3)) >/dev/null
    items=$((items + 3))
    for i in "$@"; do
        wait_equal 120 "$(seq $items | xargs)" redis "$i" lrange 'done' 0 -1
        wait_for 120 answers "$i"
    done
}
rolled_out
works 1 2 3

rolling_update() {
    nk 1 rollout restart deployment,statefulset,daemonset
    rolled_out
    wait_equal 120 3 count app=web
}
counted rolling_update
works 1 2 3

before=$(containers)
starts() { grep -c 'server: ready' "$TEST_DIR/node$1.log"; }
take_over() {
    kill -USR2 "$(net_pid 1)"
    wait_equal 120 2 starts 1
}
counted take_over
net_end 2 KILL
net_node_start 2
works 1 2 3

echo "node 3 is cut off: each side serves by its own pods"
net_cut '1 2' 3
wait_equal 120 'node1 node2' web_nodes 1
wait_equal 120 node3 web_nodes 3
wait_for 120 answers 3
works 1 2
check_equal "$(redis 3 llen 'done')" $((items - 3))
net_heal
for i in 1 3; do wait_equal 120 'node1 node2 node3' web_nodes "$i"; done
works 1 2 3
check_equal "$(containers)" "$before"

echo "node 3 is lost, with what katena capacity foretells"
nk 1 cordon node1
"$KATENA" capacity --data-dir "$(net_dir 1)" --without node3 -o json >forecast || true
member=$(pod_on 3 redis)
check_equal "$(jq -r '.cases[0].pods[] | .node // .pod' forecast | xargs)" "default/$member node2"
net_end 3 KILL
in_net 3 "$KATENA" server --cleanup --data-dir "$(net_dir 3)"
nk 1 taint node node3 node.kubernetes.io/out-of-service=nodeshutdown:NoExecute
wait_equal 120 'node1 node2 node2' web_nodes 1
nk 1 delete pod "$member" --force
wait_equal 120 Unschedulable nk 1 get pod "$member" -o 'jsonpath={.status.conditions[0].reason}'
nk 1 uncordon node1
works 1 2

echo "the CronJob has run in each minute"
no_gap() { redis 1 smembers ticks | jq -eR --argjson minute "$minute" '[scan("[0-9]+") | tonumber] | max >= $minute and max - min + 1 == length'; }
minute=$((EPOCHSECONDS / 60))
wait_for 120 no_gap
