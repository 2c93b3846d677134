# Where pods find the API: the endpoints of the kubernetes Service are the nodes that can be reached, on each side of a
# cut, and all of them when it has healed.
#
# Tier: full
# Areas: network
. "$ROOT/e2e/lib/netns.sh"
trap net_finish EXIT
net_begin 3
for i in 1 2 3; do net_node_start "$i"; done
listed() {
    # Without the warning that Endpoints are deprecated.
    nk "$1" get endpoints kubernetes -o 'jsonpath={.subsets[*].addresses[*].ip}' 2>/dev/null | tr ' ' '\n' | sort | xargs
    nk "$1" get endpointslice kubernetes -o 'jsonpath={.endpoints[*].addresses[*]}' | tr ' ' '\n' | sort | xargs
}
both() { printf '%s\n%s' "$1" "$1"; }
all=$(both "10.99.0.1 10.99.0.2 10.99.0.3")
for i in 1 2 3; do wait_equal 10 "$all" listed "$i"; done

echo "node 3 is cut off"
net_cut "1 2" "3"
wait_equal 40 "$(both 10.99.0.3)" listed 3
for i in 1 2; do wait_equal 40 "$(both "10.99.0.1 10.99.0.2")" listed "$i"; done
net_heal
for i in 1 2 3; do wait_equal 40 "$all" listed "$i"; done

echo "node 2 is killed, and back"
net_end 2 KILL
wait_equal 40 "$(both "10.99.0.1 10.99.0.3")" listed 1
net_spawn 2
net_wait_ready 2
for i in 1 2 3; do wait_equal 10 "$all" listed "$i"; done
