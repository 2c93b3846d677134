# A kept volume goes on from its copy when its node is lost. What only that node has becomes a claim when it is back.
#
# Tier: ci
# Areas: volumes
# Variants: tsan
. "$ROOT/e2e/lib/kept.sh"
kept_begin 3 "$ROOT/build/images/busybox.tar"
kept_set katena.local/busybox:1 70 "exec sleep 3000"
wait_for 120 runs_on 1
old=$(runs_on 1)
other=$((old % 3 + 1))
wait_for 60 copied 1 2 0
before=$(newest_copy 1)
in_db "$old" "ln -s copied /data/word" # one step, so the next copy has all of it
wait_for 60 copied "$other" 2 "$before"
nk 1 wait --for=condition=Kept pvc/data-db-0 --timeout=60s

"$KATENA" check --data-dir "$(net_dir "$other")" >check.txt || true # this host may lack something
check_contains "$(cat check.txt)" " 1 volume replicas"
foretold=$("$KATENA" capacity --data-dir "$(net_dir 1)" --without "node$old" -o json | jq -r '.cases[].pods[].node')
net_end "$old" KILL
echo late >"$(nk "$other" get pv -o 'jsonpath={..local.path}')/more"
nk "$other" delete pod db-0 --wait=false # as its toleration would in five minutes
wait_for 120 runs_elsewhere "$other" "$old"
check_equal "node$(runs_on "$other")" "$foretold"
check_equal "$(in_db "$other" "ls /data; readlink /data/word; stat -c %u /data/word" | xargs)" "word copied 70"
wait_for 30 told "$other" "VolumeRestored.*Node node$old is lost.*at most [0-9].* are missing"

in_db "$other" "seq 100 >/data/orders" # more than the lost node has
net_node_start "$old"
wait_equal 120 late left_file "$other" "$old" more
wait_for 30 told "$other" "VolumeSetAside.*claim data-db-0-left-"
runs_elsewhere "$old" "$old"
