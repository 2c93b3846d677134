# Two nodes never have two leaders: with a witness, when its side loses the fork choice, and with a dead switch
# (docs/internals/leases.md).
#
# Tier: long
# Areas: partitions
. "$ROOT/e2e/lib/netns.sh"
electors=()
trap 'kill "${electors[@]}"; net_finish' EXIT
net_begin 2
for i in 1 2; do net_node_start $i; done
witness() { "$KATENA" partition status --data-dir "$(net_dir "$1")" -o json | jq -r .witnessAddress; }
for i in 1 2; do wait_equal 120 10.99.0.254 witness $i; done
nk 1 create -f - <<<'{"apiVersion": "coordination.k8s.io/v1", "kind": "Lease", "spec": {},
    "metadata": {"name": "leader"}}'
wait_for 60 nk 2 get lease leader
touch terms
stand() {
    KUBECTL=$KUBECTL python3 -B "$ROOT/e2e/clients/elector.py" "$1" "$(net_config "$1")" terms &
    electors+=($!)
}
leader() { tail -1 terms | cut -d' ' -f1; }
has_renewed() { [ "$(wc -l <terms)" -ge "$1" ]; }
goes_on() { wait_for 120 has_renewed $(($(wc -l <terms) + 20)); }
height() { nk "$1" get --raw /metrics | awk '$1 == "katena_chain_head_height" {print $2}'; }
stand 1
wait_equal 60 1 leader
stand 2

echo "the side with the witness takes over, and keeps the Lease though the other branch prevails"
net_lose_gateway 1
net_cut 1 2
wait_equal 120 2 leader
for i in $(seq 200); do echo "---"$'\n'"{apiVersion: v1, kind: ConfigMap, metadata: {generateName: filler-}}"; done >filler
until [ "$(height 1)" -gt $(($(height 2) + 100)) ]; do nk 1 create -f filler >/dev/null 2>&1; done
net_heal
wait_equal 120 2 net_acting 1
goes_on
check_equal "$(cut -d' ' -f1 terms | uniq | xargs)" "1 2"

echo "nobody leads while the switch is dead"
net_switch_off
for i in 1 2; do wait_equal 60 minority net_side $i; done
renewals=$(wc -l <terms)
for i in 1 2; do
    check_fails "lets only the majority renew" nk $i patch lease leader --type=merge -p '{"spec": {"holderIdentity": "3"}}'
done
check_equal "$(wc -l <terms)" "$renewals"
net_heal
goes_on

sort -k2n terms >terms-in-order
# shellcheck disable=SC2016 # awk's fields
check_no_output awk '$1 != holder && $2 < until {print} {holder = $1; until = $3}' terms-in-order
