# Virtual IPs under faults, with default timers: prints for how long a client gets no answer. Also a hung katena, a
# partition, and an idle cluster.
#
# Tier: long
# Areas: network
. "$ROOT/e2e/lib/vip.sh"
vip_begin 3
NET_OPTIONS+=(--control-plane-only)
first=(--vip "$VIP,$VIP6")
net_spawn 1 "${first[@]}"
wait_for 120 vip_serves
for i in 2 3; do vip_join "$i"; done
acting() { in_net 1 "$KATENA" node list --data-dir "$(net_dir 1)" -o json | jq '[.items[] | select(.phase == "Acting" and .live)] | length'; }
settle() {
    wait_equal 180 3 acting
    wait_for 60 has_one_holder $VIP
    wait_for 60 has_one_holder $VIP6
    wait_for 60 vip_serves
}
come_back() {
    if [ "$1" = 1 ]; then vip_restart 1 "${first[@]}"; else vip_restart "$1"; fi
}

kill_katena() { kill -KILL "$(net_pid "$1")"; }
# The other nodes hear nothing more of it, not even that its connections close.
lose_power() {
    ip link set "ke2e$1" nomaster
    net_end "$1" KILL
}

# outage ADDRESS FAULT: of the holder.
outage() {
    local victim client
    settle
    victim=$(holders "$1")
    rm -f asking
    python3 "$ROOT/e2e/clients/outage.py" "$1" 6443 "$(net_dir 1)/pki/ca.crt" asking >gap &
    client=$!
    wait_for 60 test -e asking
    "$2" "$victim"
    wait_for 60 has_one_holder "$1" "$victim"
    wait_for 60 vip_serves
    rm asking
    wait "$client"
    echo "$2, $1: no answer for $(cat gap) s" | tee -a outages
    ip link set "ke2e$victim" master "$NET_SWITCH"
    come_back "$victim"
}
for _ in $(seq "${ROUNDS:-3}"); do
    for address in $VIP $VIP6; do
        outage "$address" kill_katena
        outage "$address" lose_power
    done
done
[ -z "${KEEP_LOGS:-}" ] || cp outages "$KEEP_LOGS"

echo "katena hangs, and resumes"
settle
victim=$(holders $VIP)
signal_all STOP "$(net_pid "$victim")"
wait_for 60 has_one_holder $VIP "$victim"
wait_for 60 vip_serves
successor=$(holders $VIP)
signal_all CONT "$(net_pid "$victim")"
settle
check_equal "$(holders $VIP)" "$successor"

echo "a partition"
net_cut 1 2 3
wait_equal 60 "1 2 3" holders $VIP
wait_equal 60 "1 2 3" holders $VIP6
net_heal
settle
cached() { ip -j neigh show "$1" | jq -r '.[0].lladdr'; }
for address in $VIP $VIP6; do
    wait_equal 60 "$(in_net "$(holders "$address")" ip -j link show eth0 | jq -r '.[0].address')" cached "$address"
done

echo "an idle cluster writes nothing while the addresses are renewed"
is_idle() {
    touch idle-since
    sleep 5
    [ -z "$(find node[123] node[123].log -type f -newer idle-since)" ]
}
wait_for 180 is_idle
vip_serves
