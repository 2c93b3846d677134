# The undo of a deleted LoadBalancer Service succeeds only when that has an address again.
#
# Tier: long
# Areas: history, network
wait_for 60 node_started
balancer() {
    k create service loadbalancer "$1" --tcp 18830:80
    k wait --for 'jsonpath={.status.loadBalancer.ingress}' "service/$1" --timeout 60s
}
undo() { "$KATENA" undo -n "$NS" service/broker --yes --timeout "$1"; }

balancer broker
k delete service broker
balancer rival
check_fails "taken by the Service $NS/rival" undo 5s
k delete service rival
undo 60s
check_contains "$(k get service broker -o 'jsonpath={.status.loadBalancer.ingress[0].ports}')" 18830
