# External DNS on one node: ownership, tenants, failures of the name server, and the dashboard. With BIND, then Knot.
#
# Tier: long
# Areas: network
# Tools: bind, chromium, knot
. "$ROOT/e2e/lib/extdns.sh"
dns_begin 1
gcc -shared -fPIC -O2 -o clock.so "$ROOT/e2e/fakes/clock.c"
bind_start
zone_edit "add theirs.shop.test 300 A 192.0.2.25" 'add a-theirs.shop.test 300 TXT "heritage=external-dns,external-dns/owner=x"' \
    "add alias.shop.test 300 CNAME theirs.shop.test" "add *.old.shop.test 300 CNAME theirs.shop.test" \
    "add *.spf.shop.test 300 A 192.0.2.26" 'add *.spf.shop.test 300 TXT "v=spf1 -all"' "add child.shop.test 300 NS ns.shop.test"
original=$(zone_dump)
net_node_start 1
katena() { "$KATENA" "$@" --data-dir "$(net_dir 1)"; }
zone_create shop "clusterName: cluster.shop.test, intervalSeconds: 1"
wait_equal 60 InvalidSecret zone_status
key_store "$SECRET"
wait_equal 60 Ready zone_status

echo "both families, wildcards, names that a wildcard covers, and TTLs"
nk 1 create namespace tenant
balancer 1 tenant older older.shop.test 192.0.2.66
balancer 1 default web 'www.shop.test,*.apps.shop.test,new.old.shop.test,new.spf.shop.test' 192.0.2.10 2001:db8::10
for name in www any.apps new.old new.spf; do wait_equal 60 192.0.2.10 lookup $name; done
check_equal "$(lookup www AAAA) $(ttl_of www)" "2001:db8::10 60"
nk 1 annotate service web "$ANNOTATION/ttl=5m"
wait_equal 60 300 ttl_of www

echo "a tenant gets no name that is taken, reserved or refused"
balancer 1 tenant older "$(echo {www,node1.cluster,theirs,alias,denied,x.child,own}.shop.test)" 192.0.2.66
for text in "www.shop.test: the name is in use" reserved {theirs,alias}".shop.test: the name has records" REFUSED "not authoritative"; do
    wait_contains 60 "$text" events_of tenant older
done
check_equal "$(for name in www node1.cluster theirs older own; do lookup $name; done | xargs)" "192.0.2.10 10.99.0.1 192.0.2.25 192.0.2.66"
check_output_lacks default events_of tenant older
nk 1 create rolebinding admin -n tenant --clusterrole admin --user tenant
check_fails Forbidden nk 1 --as tenant get dnszones
wait_equal 60 Degraded zone_status
HOME=$TEST_DIR /usr/bin/python3 -B "$ROOT/e2e/browser/page_extdns.py" "$(katena ui)"

echo "nothing is written while nothing changes"
versions() { dig "@$NAME_SERVER" +short shop.test SOA && nk 1 get dnszones,events -A -o 'jsonpath={.items[*].metadata.resourceVersion}'; }
refusals() { grep -c REFUSED name-server.log; }
has_refused() { [ "$(refusals)" -ge "$1" ]; }
before=$(versions)
wait_for 60 has_refused $(($(refusals) + 4))
check_equal "$(versions)" "$before"
zone_patch '"namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": "default"}}'
wait_equal 60 "" lookup own
nk 1 delete -n tenant service older

echo "another owner changes nothing, not even when it is deleted"
before=$(zone_dump)
zone_create second "clusterName: cluster.shop.test"
wait_equal 60 NotOwned zone_status second
nk 1 delete dnszone second --timeout 60s
check_equal "$(zone_dump)" "$before"

echo "a record that somebody deletes comes back, and one that somebody adds stays"
zone_edit "delete www.shop.test A" "add www.shop.test 777 A 192.0.2.99"
wait_equal 60 "192.0.2.10 192.0.2.99" lookup www
wait_contains 60 DNSForeignRecord events_of default web

echo "a server that hangs delays neither controllers nor the node's stop; a host deleted meanwhile goes later"
kill -STOP "$name_server"
wait_equal 60 ServerUnreachable zone_status
nk 1 delete service web
nk 1 create namespace later
wait_for 60 nk 1 get -n later serviceaccount default
net_end 1 TERM
kill -CONT "$name_server"
net_node_start 1
wait_equal 60 192.0.2.99 lookup www
check_equal "$(ttl_of www)" 777
zone_edit "delete www.shop.test A"

echo "the key is in no log, status or support bundle"
katena support-bundle -o bundle.tar.gz
everything=$(tar -xOf bundle.tar.gz | tr -d '\0' && cat node1.log && nk 1 get dnszones,events -A -o yaml)
for form in "$SECRET" "$(printf %s "$SECRET" | base64)"; do check_lacks "$everything" "$form"; done

echo "a deleted DNSZone waits for its server, also without its Secret"
name_server_stop
nk 1 delete -n kube-system secret/dns dnszone/shop --wait=false
wait_equal 60 ServerUnreachable zone_status
bind_start
nk 1 wait --for delete dnszone/shop --timeout 60s
check_equal "$(zone_dump)" "$original"

echo "undo brings it back"
key_store "$SECRET"
katena undo dnszone/shop --yes
wait_equal 60 10.99.0.1 lookup cluster

echo "records that were left behind are found by their owner ID"
wait_equal 60 Ready zone_status
owner=$(nk 1 get dnszone shop -o 'jsonpath={.status.ownerID}')
check_fails spec.ownerID zone_create copy "ownerID: $owner"
name_server_stop
nk 1 delete dnszone shop --wait=false
nk 1 patch dnszone shop --type merge -p '{"metadata": {"finalizers": null}}'
wait_for 60 grep "records of the deleted DNSZone shop may be left" node1.log
bind_start
check_equal "$(lookup cluster)" 10.99.0.1
zone_create successor "ownerID: $owner"
wait_equal 60 "$original" zone_dump
nk 1 delete dnszone successor --timeout 60s

echo "a domain that is delegated to another server"
zone_create child "domain: child.shop.test"
wait_equal 60 ZoneNotServed zone_status child
nk 1 delete dnszone child --wait=false
nk 1 patch dnszone child --type merge -p '{"metadata": {"finalizers": null}}'

echo "a narrower DNSZone takes a name over at once, and can be deleted after the name is delegated"
zone_create shop
balancer 1 default team www.team.shop.test 192.0.2.12
wait_equal 60 192.0.2.12 lookup www.team
zone_create team "domain: team.shop.test, intervalSeconds: 3600"
wait_equal 60 1 nk 1 get dnszone team -o 'jsonpath={.status.published}'
zone_edit "add www.team.shop.test 300 NS ns.shop.test"
nk 1 delete service/team dnszone/team dnszone/shop --timeout 60s
zone_edit "delete www.team.shop.test" "delete _katena.www.team.shop.test"

echo "1,000 names, and one too many"
zone_create shop
for i in 1 2 3 4 5; do
    nk 1 create namespace "many$i"
    balancer 1 "many$i" many "$(seq -s, -f "h%g.n$i.shop.test" 200)" 192.0.2.10
done
wait_equal 300 1000 nk 1 get dnszone shop -o 'jsonpath={.status.published}'
balancer 1 default web www.shop.test 192.0.2.10
wait_contains 120 "too many names" events_of default web
nk 1 delete dnszone shop --timeout 300s
check_equal "$(zone_dump)" "$original"
nk 1 delete namespace many{1..5}

echo "Knot, by its name, with SHA-512"
name_server_stop
ALGORITHM=hmac-sha512
knot_start
zone_edit "add mail.shop.test 300 A 192.0.2.25"
original=$(zone_dump)
NAME_SERVER=ns.shop.test zone_create shop "clusterName: cluster.shop.test"
wait_equal 60 192.0.2.10 lookup www
balancer 1 default web www.shop.test,mail.shop.test 192.0.2.11
nk 1 annotate service web "$ANNOTATION/ttl=120"
wait_equal 60 120 ttl_of www
check_equal "$(lookup www) $(lookup mail) $(lookup cluster)" "192.0.2.11 192.0.2.25 10.99.0.1"
nk 1 delete dnszone shop --timeout 60s
check_equal "$(zone_dump)" "$original"

echo "the server's clock is an hour ahead"
name_server_stop
python3 -c 'import struct; open("ahead", "wb").write(struct.pack("q", 3600 * 1000000))'
CLOCK_AHEAD=$PWD/ahead LD_PRELOAD=$PWD/clock.so knot_start
zone_create shop
wait_equal 60 ClockSkew zone_status

echo "the number of DNSZones is limited"
for i in $(seq 2 16); do zone_create "z$i" "domain: z$i.shop.test"; done
check_fails "at most 16" zone_create z17
