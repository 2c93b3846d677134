# A partial restore of a large namespace with a Helm release survives the death of its node; a stale plan overwrites nothing.
#
# Tier: long
# Areas: backup
. "$ROOT/e2e/lib/releases.sh"
trap members_finish EXIT

mkdir disk
backup=(--backup "$TEST_DIR/disk" --backup-key "$("$KATENA" backup key)")
member_start 1 "${backup[@]}"
helm() { "$HELM" --kubeconfig "$(member_dir 1)/kubeconfig" "$@"; }
owned_by() { mk 1 -n shop get configmaps -o json | jq "[.items[] | select(.metadata.ownerReferences[0].uid == \"$1\")] | length"; }
owner() { mk 1 -n shop get deployment web -o 'jsonpath={.metadata.uid}'; }

release_chart
helm install shop chart -n shop --create-namespace --set version=1
mk 1 -n shop patch serviceaccount default -p '{"imagePullSecrets": [{"name": "registry"}]}'
jq -n --arg uid "$(owner)" '{apiVersion: "v1", kind: "List", items: [range(1000) | {apiVersion: "v1", kind: "ConfigMap",
    metadata: {name: "c\(.)", ownerReferences: [{apiVersion: "apps/v1", kind: "Deployment", name: "web", uid: $uid}]}}]}' |
    mk 1 -n shop create --validate=false -f - >/dev/null
mk 1 delete namespace shop

# The watch kills the node at the first object, two thousand writes before the end.
mk 1 -n shop get configmaps --watch -o name -v=6 2>watch.log | { grep -q -m1 configmap/app && kill -KILL "$(member_pid 1)"; } &
wait_for 60 grep watch=true watch.log
check_fails "repeat the command" mkatena 1 restore -n shop -y
wait "$(member_pid 1)" || true
member_start 1 "${backup[@]}"
wait_for 60 mkatena 1 backup now
check_equal "$(mkatena 1 restore -n shop -y -o json 2>plan | jq -c '[.resumed, .done]')" "[true,true]"
check_equal "$(owned_by "$(owner)")" 1000
check_contains "$(mk 1 -n shop get serviceaccount default -o yaml)" registry
moment=$(date -u +%FT%T.%6NZ)
helm upgrade shop chart -n shop --set version=2
check_fails NotFound mk 1 -n shop get configmap only-1

echo "an object changes while the terminal waits for the confirmation"
{
    wait_for 60 grep "y/N" terminal >&2
    mk 1 -n shop label configmap app edited=meanwhile >&2
    echo y
} | script -qfc "$KATENA restore cm/app -n shop --at $moment --overwrite --data-dir $(member_dir 1)" terminal
check_contains "$(cat terminal)" "changed after the plan was made"
check_equal "$(mk 1 -n shop get configmap app -o 'jsonpath={.data.version}')" 2
