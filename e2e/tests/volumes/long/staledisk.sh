# The node of a kept volume comes back with older data than its copies. The volume continues from the newest copy, no pod
# starts on the older data, and what only the stale directory has is set aside.
#
# Tier: long
# Areas: volumes
. "$ROOT/e2e/lib/kept.sh"
kept_begin 3 "$ROOT/build/images/busybox.tar"
# Each start of the container logs what it finds.
kept_set katena.local/busybox:1 0 "echo found \$(cat /data/orders); exec sleep 3000"
wait_for 120 runs_on 1
holder=$(runs_on 1)
other=$((holder % 3 + 1))
third=$((other % 3 + 1))

path=$(nk 1 get pv -o 'jsonpath={..local.path}')
order() {
    local before
    wait_for 120 copied "$other" 2 0
    before=$(newest_copy "$other")
    sleep 1.1 # a later modification time, in whole seconds
    echo "$1" >>"$path/orders"
    wait_for 120 copied "$other" 2 "$before"
}
power_off() {
    net_end "$holder" KILL
    in_net "$holder" "$KATENA" server --cleanup --data-dir "$(net_dir "$holder")" >/dev/null 2>&1
}
use_image() {
    rm -rf --one-file-system "$(net_dir "$holder")"
    cp -a image "$(net_dir "$holder")"
}
found() { nk "$holder" logs db-0 --tail 1; }
restored_with() { wait_equal 120 "found $1" found; }
set_aside() { cat "$(net_dir "$holder")"/storage/left-*/orders; }

echo "an older image of the disk"
order january
power_off
cp -a "$(net_dir "$holder")" image
net_node_start "$holder"
wait_equal 120 "found january" found
order february
power_off
use_image
net_node_start "$holder"
restored_with "january february"
check_no_match 'found january$' "$(net_dir "$holder")"/pods-logs/*db-0*/db/*.log
wait_for 60 told "$other" "VolumeStale.*Node node$holder has older data"
wait_contains 60 'katena_troubles{reason="VolumeStale"} 1' nk "$other" get --raw '/metrics?troubles=true'
wait_equal 120 january set_aside
check_equal "$(net_acting "$other")" 3

echo "an older image that runs by itself first"
nk "$holder" annotate node "node$holder" katena.io/autonomous=true # or its pod would wait for the majority
power_off
rm -rf --one-file-system image
cp -a "$(net_dir "$holder")" image
net_node_start "$holder"
order march
power_off
use_image
net_cut "$other $third"
net_node_start "$holder"
wait_for 120 in_db "$holder" "echo apart >>/data/orders"
nk "$holder" create configmap apart
net_heal
restored_with "january february march"
wait_contains 120 apart set_aside
wait_for 120 nk "$other" get configmap apart

echo "the directory is emptied"
order april
power_off
rm "$path/orders"
net_node_start "$holder"
restored_with "january february march april"

echo "the directory is restored"
cp -a "$path/." backup
order may
power_off
cp -a backup/. "$path"
net_node_start "$holder"
restored_with "january february march april may"

echo "the directory and its note are lost, and an empty one is made"
order june
power_off
rm -r "$path" "$path.kept"
mkdir "$path"
net_node_start "$holder"
restored_with "january february march april may june"
nk "$other" wait --for=condition=Kept pvc/data-db-0 --timeout=120s
