# A host wakes up hours later, and then its clock is set back: each time a pod that runs gets a token that the API takes.
#
# Tier: long
# Areas: node, pods
. "$ROOT/e2e/lib/netns.sh"
trap net_finish EXIT
gcc -shared -fPIC -o clock.so "$ROOT/e2e/fakes/clock.c"
head -c 8 /dev/zero >ahead
clock_ahead() {
    python3 -c 'import struct, sys; open("ahead", "r+b").write(struct.pack("q", int(sys.argv[1]) * 3600 * 1000000))' "$1"
}
printf '#!/bin/sh\nCLOCK_AHEAD=%q LD_PRELOAD=%q exec %q "$@"\n' "$PWD/ahead" "$PWD/clock.so" "$KATENA" >katena
chmod +x katena
NET_OPTIONS=(--kube-apiserver-arg service-account-extend-token-expiration=false) # or a token would last a year
NET_PROGRAMS[1]=$PWD/katena
net_begin 1
net_node_prepare 1
net_node_start 1
nk 1 run sleeper --image=katena.local/busybox:1 --command -- sleep 1000
nk 1 wait --for=condition=Ready pod/sleeper --timeout=120s

# status_by TOKEN: what the API answers to it.
status_by() { curl -ks -o /dev/null -w '%{http_code}' -H "Authorization: Bearer $1" https://10.99.0.1:6443/api; }
token() { nk 1 exec sleeper -- cat /var/run/secrets/kubernetes.io/serviceaccount/token; }
status() { status_by "$(token)"; }
check_equal "$(status)" 200
for hours in 3 0; do
    echo "the clock is $hours hours ahead"
    before=$(token)
    clock_ahead $hours
    check_equal "$(status_by "$before")" 401
    wait_equal 90 200 status
done
