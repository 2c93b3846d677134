# A node of the first release is a full member of a cluster of this program: it joins, writes, and is cut off and comes
# back like any other. Nothing is written in circles meanwhile, although one API has another port than the others.
#
# Tier: full
# Areas: install, consensus
# Tools: katena-0.1.0
. "$ROOT/e2e/lib/netns.sh"
. "$ROOT/hack/lib/release.sh"
trap net_finish EXIT
NET_PROGRAMS[2]=$(release_build)
NET_PORTS[3]=7443
net_begin 3
for i in 1 2; do net_node_start "$i"; done

echo "it would restore a snapshot as an empty volume"
wait_equal 60 2 net_acting 1
check_fails "node node2 runs a release before 0.2.0" nk 1 create -f - <<<'---
{apiVersion: katena.io/v1alpha1, kind: ClaimSnapshot, metadata: {name: s}, spec: {claim: c}}'
check_fails "node node2 runs a release before 0.2.0" nk 1 create -f - <<<'---
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: c}, spec: {accessModes: [ReadWriteOnce],
 resources: {requests: {storage: 1Gi}}, dataSource: {apiGroup: katena.io, kind: ClaimSnapshot, name: s}}}'

echo "a token of the first release holds when its writer may let nodes join"
nk 1 create rolebinding editor -n kube-system --clusterrole edit --user editor >/dev/null
old_token() { "${NET_PROGRAMS[2]}" token create --data-dir "$(net_dir 2)" | tail -1; }
token=$(old_token)
secret=${token#*::}
secret=bootstrap-token-${secret%%.*}
nk 2 get secret -n kube-system "$secret" -o json | jq 'del(.metadata.uid, .metadata.resourceVersion)' >secret.json
nk 2 delete secret -n kube-system "$secret" >/dev/null
check_fails "it allows nodes to join the cluster" nk 1 create --as editor -f secret.json
nk 2 create --as editor -f secret.json >/dev/null
wait_for 10 nk 1 get secret -n kube-system "$secret"
check_fails "is not allowed to add nodes" in_net 3 "$KATENA" server --control-plane-only --data-dir "$TEST_DIR/refused" \
    --join https://10.99.0.1:6443 --token "$token"
net_node_start 3 --token "$(old_token)"

# Where pods find the API, as node I has it, in both forms.
endpoints() {
    nk "$1" get endpoints kubernetes -o json 2>/dev/null |
        jq -r '.subsets[] | .ports[0].port as $port | .addresses[] | "\(.ip):\($port)"' | sort | xargs
}
slices() {
    nk "$1" get endpointslices -l kubernetes.io/service-name=kubernetes -o json |
        jq -r '.items[] | .ports[0].port as $port | .endpoints[] | "\(.addresses[0]):\($port)"' | sort | xargs
}
# at I WANTED: both say so, and no block comes for some seconds.
at() {
    wait_equal 60 "$2" endpoints "$1"
    wait_equal 60 "$2" slices "$1"
    wait_for 60 quiet "$1"
    check_equal "$(endpoints "$1") $(slices "$1")" "$2 $2"
}
head_of() { nk "$1" get --raw /katena/v1/status | jq -e .head; }
quiet() {
    local before after
    before=$(head_of "$1") && sleep 4 && after=$(head_of "$1") && [ "$after" = "$before" ]
}
all="10.99.0.1:6443 10.99.0.2:6443 10.99.0.3:7443"
at 1 "$all"
for i in 1 2 3; do nk "$i" create configmap "by-$i" >/dev/null; done
wait_for 20 net_agree

echo "cut: the first release alone on its side"
net_cut "1 3" "2"
for i in 1 2 3; do nk "$i" create configmap "cut-$i" >/dev/null; done
# The first release does not know that there can be further slices, and leaves them as they are.
wait_equal 60 10.99.0.2:6443 endpoints 2
wait_for 60 quiet 2
at 1 "10.99.0.1:6443 10.99.0.3:7443"
net_heal
for i in 1 2 3; do wait_for 40 nk "$i" get configmap cut-1 cut-2 cut-3; done
at 1 "$all"
wait_for 20 net_agree
