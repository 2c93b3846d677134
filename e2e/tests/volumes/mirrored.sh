# A mirrored volume fails over when its node dies, moves in a drain, grows, and goes to the trash. DRBD is a stand-in
# here: see drbd_stand_in.py.
#
# Tier: full
# Areas: volumes
# Variants: agent
. "$ROOT/e2e/lib/kept.sh"
. "$ROOT/e2e/lib/mirrored.sh"
stand_in_begin 3
if [ "$E2E_ROLE" = agent ]; then # the only server must not die
    nk 1 cordon node1
    nk 1 delete pod db-0
    wait_for 120 runs_elsewhere 1 1
    stand_in_settle
    nk 1 uncordon node1
fi
check_contains "$(volume 1 list)" "nothing: it is mirrored"
check_fails "cannot be removed or set back" nk 1 annotate pv "$(volume_name)" katena.io/mirror-
check_fails "is ready: drain it" volume 1 promote data-db-0
in_db 1 "echo one >/data/rows; sync /data/rows"

echo "the primary dies"
ASKED=$passive began=$SECONDS
host_dies "$active"
wait_equal 120 "$passive" runs_on "$ASKED"
echo "the pod runs again after $((SECONDS - began)) s"
check_equal "$(in_db "$ASKED" "cat /data/rows")" one
wait_equal 30 Degraded mirrored reason
told "$ASKED" VolumeFailedOver
net_node_start "$active"
stand_in_settle

echo "the firewall is reloaded"
in_net "$active" nft flush ruleset
wait_for 30 in_net "$active" nft list table inet katena-mirror

echo "it grows, after a request that does not fit"
request() { nk "$ASKED" patch pvc data-db-0 -p "spec: {resources: {requests: {storage: $1}}}"; }
request 10Ti
wait_contains 60 "more free disk space" mirrored message
request 400Mi
if setpriv --dump | grep -q 'bounding.*sys_resource'; then
    wait_equal 60 "400Mi 400Mi" nk "$ASKED" get pvc data-db-0 -o 'jsonpath={.status.capacity.storage} {.status.allocatedResources.storage}'
    in_db "$ASKED" "fallocate -l 300M /data/large && rm /data/large"
else
    wait_contains 60 "needs CAP_SYS_RESOURCE" mirrored message
    request 200Mi # a replica has that much from the start
    wait_equal 60 200Mi nk "$ASKED" get pvc data-db-0 -o 'jsonpath={.status.capacity.storage}'
fi
in_db "$ASKED" "echo two >>/data/rows"

echo "it is almost full"
free_mib=$(in_db "$ASKED" "df -m /data" | awk 'END { print $4 }')
in_db "$ASKED" "fallocate -l $((free_mib - 10))M /data/large"
wait_for 60 told "$ASKED" VolumeAlmostFull
wait_contains 60 'katena_troubles{reason="DiskFills"} 1' nk "$active" get --raw '/metrics?troubles=true'
in_db "$ASKED" "rm /data/large"

echo "a drain"
nk "$ASKED" drain "node$active" --ignore-daemonsets
wait_equal 120 "$passive" runs_on "$ASKED"
check_equal "$(in_db "$ASKED" "xargs </data/rows")" "one two"
nk "$ASKED" uncordon "node$active"
stand_in_settle

echo "its claim is deleted, and that is undone"
replicas() { find "$TEST_DIR"/node?/storage -name '*.replica' -o -name '*.drbd' | wc -l; }
nk "$ASKED" scale statefulset db --replicas 0
nk "$ASKED" wait --for=delete pod/db-0 --timeout=60s
nk "$ASKED" delete pvc data-db-0
wait_contains 60 data-db-0 volume "$ASKED" trash list
wait_equal 60 0 replicas
"$KATENA" undo pvc/data-db-0 --yes --kubeconfig "$(net_config "$ASKED")"
nk "$ASKED" scale statefulset db --replicas 1
stand_in_settle
check_equal "$(in_db "$ASKED" "xargs </data/rows")" "one two"
