#!/bin/sh
# Tries each connection of e2e/lib/shared_host.sh once, and prints those that fail. Its variables say what to expect:
#
#   RESOLVER   the last byte of the address of the host's DNS server
#   SOURCE     the address from which the host goes beyond its router
#   DOCKER     not empty if Docker runs its container
# shellcheck disable=SC2317 # the functions are called by their names
failed=0
client=$(pgrep -xf 'sleep 86400') || { echo "the pod client does not run"; exit 1; }

pod() { nsenter --target "$client" --net --mount "$@"; }
lan() { nsenter --net=/run/netns/lan /test/busybox "$@"; }
container() { nsenter --target "$(pgrep -xf 'httpd -f -p 0.0.0.0:81 -h /www')" --net --mount "$@"; }

# expect WHAT PATTERN COMMAND...: a line of its output matches.
expect() {
    what=$1 pattern=$2
    shift 2
    got=$("$@" 2>&1)
    echo "$got" | grep -qx "$pattern" || { echo "$what: wanted $pattern, got: $got"; failed=1; }
}

# asks PLACE HOST[:PORT] [OPTION...]: prints the address from which the server sees the request come.
asks() {
    place=$1 target=$2
    shift 2
    "$place" timeout 3 wget -qO- "$@" "http://$target/cgi-bin/who"
}

read -r unique </proc/sys/kernel/random/uuid # so that no cache has the name
expect "a cluster name" 'Address: 10.43.0.1' pod nslookup -timeout=2 -type=a kubernetes.default.svc.cluster.local.
expect "a name of the LAN" "Address: 192.0.2.$RESOLVER" pod nslookup -timeout=2 -type=a "$unique.lan.test."
expect "the API's Service" open pod sh -c 'nc -w 3 10.43.0.1 443 -e true && echo open'
expect "a Service on this node" '10.42.0.[0-9]*' asks pod web1:8081
expect "a Service on the other node" '10.42.0.[0-9]*' asks pod web2:8082
expect "a pod beyond the router" "$SOURCE" asks pod 198.51.100.1

# The client keeps its address also by way of the other node, so the replies need the routing rules.
for node in 10.99.0.1 10.99.0.2; do
    for port in 8081 8082; do expect "the load balancer $node:$port" 10.99.0.254 asks lan $node:$port; done
done
expect "the hostPort" 10.99.0.254 asks lan 10.99.0.1:8123
expect "the ingress" '10.42.0.[01]' asks lan 10.99.0.1 --header Host:shop.test

if [ -n "$DOCKER" ]; then
    expect "Docker's published port" 10.99.0.254 asks lan 10.99.0.1:8080
    expect "Docker's container beyond the router" "$SOURCE" asks container 198.51.100.1
fi
exit $failed
