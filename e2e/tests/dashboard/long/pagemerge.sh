# The page after a cut in which both sides changed the same fields: the chain shows it, and the lost change is taken.
#
# Tier: long
# Areas: dashboard, partitions
# Tools: chromium
. "$ROOT/e2e/lib/page.sh"
. "$ROOT/e2e/lib/netns.sh"
trap net_finish EXIT
net_begin 3
for i in 1 2 3; do net_node_start "$i"; done
on() { KUBECONFIG=$(net_dir "$1")/kubeconfig NS=default "${@:2}"; }
live() { k get --raw /katena/v1/status | jq .live; }
on 1 k create deployment web --image=web:0 --replicas=0
on 1 "$KATENA" wait deployment/web
on 2 wait_for 60 k get deployment web
wait_equal 60 3 net_acting 1
net_cut "1 3" "2"
on 1 wait_equal 60 2 live
for i in 1 2; do
    on "$i" k patch deployment web -p "
      metadata: {annotations: {shop.example/side: n$i}}
      spec: {template: {spec: {containers: [{name: web, image: 'web:$i'}]}}}"
done
# The page marks a change that is older than a node's return, and whose block is younger. This one comes back as it is,
# and by way of node 1, so not before that has seen the return.
on 2 k create configmap meanwhile
net_cut "1 3" "1 2"
on 1 wait_for 90 k get configmap meanwhile
net_heal
on 1 wait_equal 90 web k get conflicts -o 'jsonpath={.items[*].object.name}'
on 1 browse merges
on 1 browse merge
