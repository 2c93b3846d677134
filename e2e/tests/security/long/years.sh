# Years pass. A node that runs renews its certificates, and in the end the CA, in the same process. One that was off
# beyond the end of its own, and then beyond that of the CA, is a member again without a command.
#
# Tier: long
# Areas: security
trap members_finish EXIT
gcc -shared -fPIC -O2 -o clock.so "$ROOT/e2e/fakes/clock.c"
head -c 8 /dev/zero >ahead
later=(env "CLOCK_AHEAD=$PWD/ahead" "LD_PRELOAD=$PWD/clock.so")
printf '#!/bin/sh\nexec %s "$@"\n' "$(printf '%q ' "${later[@]}" "$KATENA")" >later
chmod +x later
KATENA=$PWD/later
member_start 1
member_join 2 1
acting() { mkatena "$1" node list -o json | jq '[.items[] | select(.phase == "Acting" and .live)] | length'; }
wait_equal 30 2 acting 1
cp "$(member_dir 1)/pki/ca.crt" first.crt

# day N: since the cluster was made. The kernel knows nothing of this clock, so it wakes no node.
day() {
    echo "day $1"
    python3 -c 'import struct, sys; open("ahead", "r+b").write(struct.pack("q", int(sys.argv[1]) * 86400 * 1000000))' "$1"
    members_check_certificates
}
renewals() { grep -c "restarting with new certificates" "$(member_log 1)"; }
any() { mk "$1" --insecure-skip-tls-verify --request-timeout 10s "${@:2}"; } # kubectl has the real clock
comes_back() {
    wait_for 60 any 1 create configmap "$1"
    member_start 2
    wait_for 60 any 2 get configmap "$1"
    wait_equal 60 2 acting 2
    echo '{"metadata": {"generateName": "by-"}}' |
        mk 2 --insecure-skip-tls-verify create --raw "/api/v1/namespaces/default/configmaps?commit=irreversible" -f - >/dev/null
    member_end 2 TERM
}

member_end 2 TERM
day 350
wait_equal 60 1 renewals
day 400
comes_back year

day 3280
wait_equal 60 2 renewals
check_fails differ cmp first.crt "$(member_dir 1)/pki/ca.crt"
wait_for 60 "${later[@]}" curl -sf --noproxy '*' --cacert first.crt "https://127.0.0.1:$MEMBER_PORT/readyz"
wait_equal 60 "$(cat "$(member_dir 1)/pki/ca.crt")" any 1 get configmap kube-root-ca.crt -o 'jsonpath={.data.ca\.crt}'
day 3700
wait_equal 60 3 renewals
comes_back decade
cmp "$(member_dir 1)/pki/ca.crt" "$(member_dir 2)/pki/ca.crt"
