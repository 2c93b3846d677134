# Custom resources on two nodes beside one of the first release: over a cut, a merge and a restart.
#
# Tier: long
# Areas: api, install
# Tools: katena-0.1.0
. "$ROOT/e2e/lib/netns.sh"
. "$ROOT/hack/lib/release.sh"
trap net_finish EXIT
# shellcheck disable=SC2034 # netns.sh reads it
NET_PROGRAMS[3]=$(release_build)
net_begin 3
net_node_start 1
# Otherwise the second node would raise the feature level beyond that of 0.1.0.
"$KATENA" partition consistency off --data-dir "$(net_dir 1)"
for i in 2 3; do net_node_start "$i"; done
wait_equal 60 3 net_acting 1

# define NODE PLURAL KIND MAXIMUM
define() {
    nk "$1" apply --validate=false -f - <<YAML
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: $2.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {plural: $2, kind: $3}
  versions:
  - name: v1
    served: true
    storage: true
    schema: {openAPIV3Schema: {type: object, properties: {size: {type: integer, maximum: $4}}}}
YAML
}
objects=/apis/example.com/v1/namespaces/shop
# put NODE PLURAL NAME SIZE
put() { nk "$1" create --raw "$objects/$2" -f - <<<"{\"metadata\": {\"name\": \"$3\"}, \"size\": $4}"; }
size() { nk "$1" get --raw "$objects/$2" | jq .size; }
served() { nk "$1" get --raw /apis/example.com/v1 | jq -r '[.resources[].name] | join(" ")'; }

nk 1 create namespace shop
define 1 crates Crate 10
wait_equal 30 crates served 2

echo "each side defines a kind, both the same one, and one makes a schema stricter"
net_cut "1" "2 3"
define 1 crates Crate 5
put 2 crates large 9
define 1 jars Jar 5
put 1 jars first 1
define 2 tins Tin 5
put 2 tins second 2
define 1 bags Bag 5
define 2 sacks Bag 5
put 2 sacks third 3
net_heal
for i in 1 2; do
    wait_equal 60 "bags crates jars tins" served "$i"
    wait_equal 60 9 size "$i" crates/large
    wait_equal 60 1 size "$i" jars/first
    wait_equal 60 2 size "$i" tins/second
done
wait_equal 60 large nk 1 get conflicts -n shop -o 'jsonpath={.items[*].object.name}'
nk 2 label -n shop crate large still=here
check_fails "less than or equal to 5" put 2 crates larger 9

echo "the definition that lost its kind takes another one"
nk 2 wait crd/sacks.example.com --for=condition=Established=false --timeout=60s
nk 2 patch crd sacks.example.com --type=merge -p '{"spec": {"names": {"kind": "Sack", "listKind": null, "singular": null}}}'
wait_equal 30 3 size 1 sacks/third

net_end 1 KILL
net_spawn 1
net_wait_ready 1
check_equal "$(served 1)" "bags crates jars sacks tins"

echo "a namespace that the first release deletes takes its custom objects along"
nk 3 delete namespace shop --timeout=90s
wait_equal 30 "" nk 1 get crates,jars,sacks,tins -A -o name
wait_for 30 net_agree
