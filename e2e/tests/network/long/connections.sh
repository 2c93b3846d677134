# One connection from a pod to a Service on another node lasts while both go from the first release to this program, and
# one goes back. A load balancer answers all along, and is on both nodes again after a cut.
#
# Tier: long
# Areas: network, consensus
# Tools: katena-0.1.0
. "$ROOT/e2e/lib/netns.sh"
. "$ROOT/hack/lib/release.sh"
trap net_finish EXIT
NET_OPTIONS=()
old=$(release_build)
NET_PROGRAMS=([1]="$old" [2]="$old")
net_begin 2
for i in 1 2; do
    net_node_prepare "$i"
    net_node_start "$i"
done
wait_for 60 nk 1 wait --for=condition=Ready node/node1 node/node2

# becomes NODE PROGRAM
becomes() {
    net_end "$1" TERM
    NET_PROGRAMS[$1]=$2
    net_node_start "$1"
}
# run_pod NAME NODE SCRIPT
run_pod() {
    nk 1 run "$1" --image=katena.local/busybox:1 --labels "app=$1" --restart=Never \
        --overrides "{\"spec\": {\"nodeName\": \"node$2\"}}" --command -- sh -c "$3"
    nk 1 wait --for=condition=Ready "pod/$1" --timeout=120s
}
# shellcheck disable=SC2016 # the pod's shell expands it
run_pod who 2 '
    mkdir -p /www/cgi-bin
    printf "#!/bin/sh\necho\necho \$REMOTE_ADDR\n" >/www/cgi-bin/who
    chmod +x /www/cgi-bin/who
    httpd -p 80 -h /www
    exec nc -l -p 7 -e cat'
nk 1 create service loadbalancer who --tcp=8000:80,7000:7
ip=$(nk 1 get service who -o 'jsonpath={.spec.clusterIP}')

# When 0.1.0 starts on a busy host, its proxy can miss a wake-up. It then makes no rules or no routes until its next start.
has_rules_and_routes() { [[ $(in_net "$1" nft list ruleset) = *"$ip . tcp"* && $(in_net "$1" ip route) = *"/24 via "* ]]; }
for i in 1 2; do
    restarts=0
    until has_rules_and_routes "$i"; do
        [ $((++restarts)) -le 10 ] || fail "node$i has no rules or no routes after ten restarts"
        becomes "$i" "$old"
    done
done
wait_for 60 in_net 1 curl -sf -m 2 "http://$ip:8000/cgi-bin/who"
run_pod client 1 "touch /say; tail -f /say | nc $ip 7000"

# echoes WORD: over that connection; the server takes no second one.
echoes() {
    wait_for 60 nk 1 exec client -- sh -c "echo $1 >>/say"
    wait_equal 60 "$1" nk 1 logs client --tail=1
}
seen_as() { curl -s -m 2 http://10.99.0.1:8000/cgi-bin/who | sed 's/[][]//g; s/^::ffff://'; }
balancers() { nk "$1" get service who -o 'jsonpath={.status.loadBalancer.ingress[*].ip}'; }

echoes before
becomes 1 "$KATENA"
wait_equal 60 10.99.0.1 seen_as
echoes half
becomes 2 "$KATENA"
wait_equal 60 10.99.0.254 seen_as
echoes whole
becomes 2 "$old"
wait_equal 60 10.99.0.1 seen_as
echoes back

# The partition comes last, because it resets the connection once the endpoint has left the Service.
becomes 2 "$KATENA"
wait_equal 60 10.99.0.254 seen_as
net_cut 1 2
for i in 1 2; do wait_equal 90 "10.99.0.$i" balancers "$i"; done
net_heal
for i in 1 2; do wait_equal 90 "10.99.0.1 10.99.0.2" balancers "$i"; done
wait_equal 60 10.99.0.254 seen_as
check_no_output nk 1 get conflicts -A -o name
check_output_lacks "could not be applied" cat node1.log node2.log
