# Renewals of Leases make no blocks while the programs of all nodes know how (docs/internals/leases.md).
#
# Tier: full
# Areas: api, consensus
# Tools: katena-0.1.0
. "$ROOT/hack/lib/release.sh"
trap members_finish EXIT
first_release=$(release_build)
asked=(1)
clients() {
    local i configs=()
    for i in "${asked[@]}"; do configs+=("$(member_dir "$i")/kubeconfig"); done
    KUBECTL=$KUBECTL python3 -B "$ROOT/e2e/clients/leases.py" "$1" "${configs[@]}"
}
height() { mk 1 get --raw /metrics | awk '$1 == "katena_chain_head_height" {print $2}'; }
# How many blocks thirty renewals make.
blocks() {
    local before
    before=$(height) && [ -n "$before" ] && clients renewals && echo $(($(height) - before))
}
shown() { mk 1 get lease operator-9 -o 'jsonpath={.metadata.resourceVersion} {.spec.renewTime}'; }

member_start 1
clients create
wait_equal 60 0 blocks

echo "the first release finds the last renewal"
last=$(shown)
member_end 1 TERM
KATENA=$first_release member_start 1
found=$(shown)
member_end 1 TERM
member_start 1
check_equal "${found#* }" "${last#* }"
wait_equal 60 0 blocks

echo "a node that has forgotten renewals shows later ones"
read -r old_version old_time <<<"$(shown)"
member_end 1 KILL
member_start 1
is_later() {
    local version time
    read -r version time <<<"$(shown)"
    [[ $version > $old_version && $time > $old_time ]]
}
wait_for 20 is_later
wait_equal 60 0 blocks

echo "three nodes"
mkatena 1 partition consistency off # or the second node would raise the feature level beyond that of 0.1.0
for i in 2 3; do member_join $i 1; done
asked=(1 2 3)
wait_equal 60 0 blocks
# Starved nodes may part for a moment, and write Leases again when they meet.
wait_for 60 clients views
wait_for 60 clients races

echo "one is away"
member_end 3 KILL
asked=(1 2)
wait_equal 60 0 blocks
wait_for 60 clients races

echo "it comes back"
clients renewals
clients renewals
mk 1 get leases -o json >renewed
mk 1 create configmap after
member_start 3
wait_for 30 mk 3 get configmap after
asked=(1 2 3)
clients returned <renewed
wait_equal 60 0 blocks

echo "it comes back with the first release"
member_end 3 KILL
asked=(1 2)
KATENA=$first_release member_start 3
wait_for 30 mk 3 get lease operator-9
[ "$(blocks)" -ge 30 ] || fail "renewals are not written beside the first release"

echo "renewals stay in memory while all other writes are staged"
member_end 3 KILL
member_start 3
wait_for 60 mkatena 1 upgrade finish
mkatena 1 partition consistency on
asked=(1 2 3)
wait_equal 60 0 blocks
wait_for 60 clients races
