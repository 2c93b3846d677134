# For the tests of external DNS: Debian's BIND or Knot serves the zone shop.test on the switch of netns.sh.
. "$ROOT/e2e/lib/netns.sh"
NAME_SERVER=10.99.0.254
ANNOTATION=external-dns.alpha.kubernetes.io
ALGORITHM=hmac-sha256
SECRET=$(head -c 32 /dev/urandom | base64)

# dns_begin COUNT: as net_begin. The name server is also the only resolver of the hosts.
dns_begin() {
    trap 'net_finish; name_server_stop; umount /etc/resolv.conf' EXIT
    net_begin "$1"
    ip addr add 10.98.0.254/24 dev "$NET_SWITCH"
    echo "nameserver $NAME_SERVER" >resolv.conf
    mount --bind resolv.conf /etc/resolv.conf
    printf '%s\n' '@ 60 SOA ns admin 1 60 60 600 60' '@ 60 NS ns' "ns 60 A $NAME_SERVER" >shop.test.zone
}

# name_server_run PACKAGE BINARY ARGUMENT...
name_server_run() {
    local libraries=("$TOOLS/$1"/usr/lib/*-linux-gnu)
    LD_LIBRARY_PATH=${libraries[0]} "$TOOLS/$1/usr/sbin/$2" "${@:3}" >>name-server.log 2>&1 &
    name_server=$!
    wait_equal 60 "$NAME_SERVER" lookup ns
}

# The key may not transfer the zone. The test may, and updates it with another key.
bind_start() {
    cat >named.conf <<CONF
options { directory "$PWD"; pid-file none; session-keyfile none; listen-on { $NAME_SERVER; }; listen-on-v6 { none; };
    recursion no; dnssec-validation no; notify no; };
controls {};
key katena { algorithm $ALGORITHM; secret "$SECRET"; };
key admin { algorithm $ALGORITHM; secret "$SECRET"; };
zone shop.test { type primary; file "shop.test.zone"; allow-transfer { key admin; };
    update-policy { deny katena name denied.shop.test A; grant katena subdomain shop.test A AAAA TXT; grant admin zonesub ANY; }; };
CONF
    name_server_run bind named -g -n 1 -c "$PWD/named.conf"
}

knot_start() {
    cat >knot.conf <<CONF
server:
  rundir: $PWD
  listen: $NAME_SERVER
database:
  storage: $PWD
key:
  - id: katena
    algorithm: $ALGORITHM
    secret: $SECRET
  - id: admin
    algorithm: $ALGORITHM
    secret: $SECRET
acl:
  - id: katena
    key: katena
    action: update
  - id: admin
    key: admin
    action: [update, transfer]
zone:
  - domain: shop.test
    storage: $PWD
    acl: [katena, admin]
CONF
    name_server_run knot knotd -c "$PWD/knot.conf"
}

name_server_stop() {
    [ -z "${name_server:-}" ] || { kill -KILL "$name_server" && wait "$name_server"; } 2>/dev/null || true
    name_server=
}

# lookup NAME [TYPE]: the records of NAME.shop.test on one line.
lookup() {
    dig "@$NAME_SERVER" +short +time=1 "$1.shop.test" "${2:-A}" | sort | paste -sd' '
}

ttl_of() {
    dig "@$NAME_SERVER" +noall +answer "$1.shop.test" | awk '{print $2}' | sort -u
}

zone_dump() {
    dig "@$NAME_SERVER" -y "$ALGORITHM:admin:$SECRET" +noall +answer shop.test AXFR | awk '$4 != "SOA" {$1 = $1; print}' | sort
}

# zone_edit LINE...: as somebody else, with nsupdate.
zone_edit() {
    printf '%s\n' "server $NAME_SERVER" "zone shop.test" "$@" send | nsupdate -y "$ALGORITHM:admin:$SECRET"
}

# key_store SECRET
key_store() {
    nk_inside 1 apply --server-side -f - <<<"---
{apiVersion: v1, kind: Secret, metadata: {name: dns, namespace: kube-system}, stringData: {tsig-secret: '$1'}}"
}

# zone_create NAME [FIELDS OF THE SPEC]
zone_create() {
    nk_inside 1 create -f - <<<"---
{apiVersion: katena.io/v1alpha1, kind: DNSZone, metadata: {name: $1}, spec: {zone: shop.test, server: $NAME_SERVER,
 tsig: {keyName: katena, algorithm: $ALGORITHM, secretName: dns}, ${2:-}}}"
}

zone_patch() {
    nk_inside 1 patch dnszone shop --type merge -p "{\"spec\": {$1}}"
}

zone_status() {
    nk_inside 1 get dnszone "${1:-shop}" --no-headers | awk '{print $2}'
}

# events_of NAMESPACE NAME
events_of() {
    nk_inside 1 get events -n "$1" --field-selector "involvedObject.name=$2"
}

# balancer I NAMESPACE NAME HOSTS ADDRESS...: a Service to which another load balancer has given these addresses.
balancer() {
    nk_inside "$1" apply --server-side -n "$2" -f - <<<"---
{apiVersion: v1, kind: Service, metadata: {name: $3, annotations: {$ANNOTATION/hostname: '$4'}},
 spec: {type: LoadBalancer, loadBalancerClass: shop.test/other, ports: [{port: 80}]}}"
    nk_inside "$1" patch -n "$2" service "$3" --subresource status --type merge \
        -p "$(jq -n '{status: {loadBalancer: {ingress: [{ip: $ARGS.positional[]}]}}}' --args "${@:5}")"
}

# readdress I ADDRESS: in 10.98.0.0/24.
readdress() {
    printf '%s\n' "addr flush dev eth0" "addr add $2/24 dev eth0" "route add default via 10.98.0.254" | in_net "$1" ip -batch -
}

acting() {
    in_net "$1" "$KATENA" node list --data-dir "$(net_dir "$1")" -o json | jq '[.items[] | select(.phase == "Acting" and .live)] | length'
}

# join_node I OPTION...
join_node() {
    net_spawn "$@" --join https://10.99.0.1:6443 --token "$(in_net 1 "$KATENA" token create --data-dir "$(net_dir 1)" | tail -1)"
    net_wait_ready "$1"
}
