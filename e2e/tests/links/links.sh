# Two clusters anchor each other, and one subscribes to the other. Then the exporter goes on from an old copy of its disk.
#
# Tier: full
# Areas: links
# Variants: tsan
. "$ROOT/e2e/lib/links.sh"
cluster_start 1
cluster_start 2
check_output_lacks links thread_names "$(member_pid 1)"
link_up 1 2
put 1 prices 1
put 1 offer 1
mk 1 create configmap private
export_apps 1
subscribe 2
wait_equal 60 1 value 2 prices
wait_equal 60 Anchored reason 1 clusterlink/shop Anchored
check_contains "$(mkatena 2 chain verify --anchors)" 'is as cluster "office" saw it'
check_contains "$(mkatena 1 chain verify --anchors)" 'is as cluster "shop" saw it'
check_contains "$(mkatena 2 chain log configmaps/prices)" system:serviceaccount:default:deployer
gone 2 configmap/private

# A selector with a typo prunes nothing, until its rule allows that.
mk 1 create secret generic key
mk 1 label secret key to=shops
export_apps 1 '{resource: secrets, selector: {matchLabels: {to: shops}}}'
wait_for 60 mk 2 get secret key
export_apps 1 '{resource: secrets, selector: {matchLabels: {to: shosp}}}'
wait_contains 60 "the rule for secrets has no objects" mk 2 get linksubscription apps -o 'jsonpath={.status.conditions[0].message}'
check_equal "$(alerts 2 SubscriptionFailing)" 1
mk 2 get secret key
export_apps 1 '{resource: secrets, selector: {matchLabels: {to: shosp}}, allowEmpty: true}'
wait_for 60 gone 2 secret/key

disks_save 1
put 1 prices 2
mk 1 delete configmap offer
wait_for 60 gone 2 configmap/offer
wait_for 60 anchored_from 2 office "$(height 1)"

disks_roll_back 1
put 1 prices forged
wait_equal 60 HistoryRewritten reason 2 clusterlink/office Anchored
wait_equal 60 HistoryRewritten reason 2 linksubscription/apps Synced
mkatena 1 chain verify
check_fails 'is not as cluster "shop" saw it' mkatena 1 chain verify --anchors
check_equal "$(value 2 prices) $(alerts 2 LinkNotAnchored)" "2 1"

# The true history comes back, but only the shop's administrator can resume anchoring.
held=$(anchors 2 office)
disks_roll_back 1
mkatena 1 chain verify --anchors --since 1s
check_fails "not proven" mkatena 1 chain verify --anchors --since 1h
check_equal "$(reason 2 clusterlink/office Anchored) $(anchors 2 office)" "HistoryRewritten $held"
