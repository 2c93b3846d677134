# Graphs and sessions in a cluster with a node of 0.6.0, through a rollout, a partition and a restart.
#
# Tier: release
# Areas: dashboard, diagnosis
# Tools: chromium, katena-0.6.0
. "$ROOT/e2e/lib/page.sh"
. "$ROOT/e2e/lib/graphs.sh"
. "$ROOT/e2e/lib/netns.sh"
. "$ROOT/hack/lib/release.sh"
NET_PROGRAMS[3]=$(release_build "$RELEASE_SIXTH")
NET_OPTIONS=()
trap net_finish EXIT
net_begin 3
for i in 1 2 3; do
    install -D "$ROOT/build/images/busybox.tar" "$(net_dir $i)/images/busybox.tar"
    net_node_start $i
    # Otherwise the second node would raise the feature level beyond that of 0.6.0.
    [ $i != 1 ] || "$KATENA" partition consistency off --data-dir "$(net_dir 1)"
done
wait_equal 180 3 net_acting 1
wait_for 180 nk 1 wait --for=condition=Ready node/node{1,2,3}
KUBECONFIG=$(net_dir 1)/kubeconfig
k create namespace "$NS"
k cordon node3
busy_deployment
web="namespace=$NS&owner=Deployment/web"

echo "the figures are what the pod does"
wait_for 120 usage "of=pods&$web" '.series[0] | map_values(arrays[-1]) |
    .cpu > 5e7 and .cpu < 11e7 and .networkTransmit > 900 and .networkTransmit < 1300 and (.diskWrite | . == null or . > 3e4)'
usage of=nodes '.series[0] | (.diskWrite | max) > 3e4 and (.networkReceive | max) > 0'
k scale deployment web --replicas=2
wait_equal 120 '["node1","node2"]' usage "of=sum&$web" '[.series[] | select(.networkReceive[-2]) | .node]'
k rollout restart deployment web
wait_equal 120 '[false,false,true,true]' usage "of=pods&$web" '[.series[] | .memory[-3] != null] | sort'
check_equal "$(usage of=nodes '[.sources[].state]')" '["ok","ok","unsupported"]'

echo "the pods of a CronJob count for it"
k create cronjob nightly --image=katena.local/busybox:1 --schedule='0 0 29 2 *' -- sleep 600
k create job once --from=cronjob/nightly
for owner in CronJob/nightly Job/once; do wait_for 120 usage "of=sum&namespace=$NS&owner=$owner" '.series[0].memory[-1]'; done
k delete cronjob nightly --cascade=foreground

echo "an autoscaler's change is marked"
k create deployment auto --image=katena.local/busybox:1 -- true
k autoscale deployment auto --min=2 --max=2
wait_contains 120 'spec.replicas: 1 -' k get --raw "/katena/v1/ui/marks?namespace=$NS&objects=deployments/auto"
k delete hpa,deployment auto --cascade=foreground

echo "sessions go to and from 0.6.0"
as() { curl -ks -X "${4:-GET}" -H "Authorization: Bearer $2" "$(nk "$1" config view -o 'jsonpath={..server}')/katena/v1/ui/$3"; }
for from in 1 3; do
    link=$(as $from "$(k create token default)" link POST | jq -er .secret)
    session=$(as $from "$link" session POST | jq -er .secret)
    wait_contains 60 system:serviceaccount as $((4 - from)) "$session" self
    as $((4 - from)) "$session" session DELETE
    wait_contains 60 Unauthorized as $from "$session" self
done

browse graphs_tour &
browser=$!
asks_for() { [ -e "$1" ] || ! kill -0 $browser; }
wait_for 600 asks_for partition
net_cut "1 3" 2
wait_for 120 asks_for restart
net_end 1 TERM
net_node_start 1 --disable graphs
touch restarted
wait $browser
check_equal "$(usage of=nodes '.sources[0].state')" '"unsupported"'
