# ./hack/run --stop leaves nothing behind, so that the next ./hack/run begins anew.
#
# Tier: full
# Areas: install
dir="$PWD/the node"
for round in first second; do
    "$ROOT/hack/run" --control-plane-only --data-dir "$dir" --port 18443 >"$round.log" 2>&1 ||
        { cat "$round.log" >&2; fail "the $round run failed"; }
    export_line=$(tail -1 "$round.log")
    check_equal "$(eval "$export_line"; echo "$KUBECONFIG")" "$dir/kubeconfig"
    "$KUBECTL" --kubeconfig "$dir/kubeconfig" create namespace "only-once"
    "$ROOT/hack/run" --stop --data-dir "$dir"
    [ ! -e "$dir" ] || fail "--stop left $(ls -A "$dir")"
done
