# Lowering failoverAfter alone makes a failover faster, with stock timers. A node that cannot restore the volume hands
# over to the next at once.
#
# Tier: long
# Areas: volumes
. "$ROOT/e2e/lib/kept.sh"
NET_OPTIONS=()
kept_begin 4 "$ROOT/build/images/busybox.tar"
nk 1 create -f - <<'Y'
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      hostNetwork: true
      containers:
      - {name: db, image: "katena.local/busybox:1", command: [sh, -c, "[ -e /data/day ] || echo $RANDOM >/data/day; exec sleep 3000"],
         volumeMounts: [{name: data, mountPath: /data}]}
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {storageClassName: kept, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
Y
wait_for 120 runs_on 1
old=$(runs_on 1)
other=$((old % 4 + 1))
day=$(in_db 1 "cat /data/day")
tolerated() { nk "$other" get pod db-0 -o 'jsonpath={.spec.tolerations[*].tolerationSeconds}'; }
set_parameter() { nk "$other" annotate pv --all --overwrite "kept.katena.io/$1"; }
set_parameter every=2s
in_db 1 "touch /data/more"
wait_for 60 copied 1 2 1
check_contains "$(volume 1 list)" "changes since 2"

echo "the pod's toleration follows"
set_parameter failoverAfter=20s
wait_equal 30 "300 20" tolerated
set_parameter failoverAfter=1h
wait_equal 30 "300 300" tolerated
set_parameter failoverAfter=5s
wait_equal 30 "300 5" tolerated

echo "all nodes fail to restore it, until one can"
for i in 1 2 3 4; do
    [ "$i" = "$old" ] || { mkdir -p "$(net_dir "$i")/storage" && mount -t tmpfs -o ro none "$(net_dir "$i")/storage"; }
done
net_end "$old" KILL
in_net "$old" "$KATENA" server --cleanup --data-dir "$(net_dir "$old")"
failed() { nk "$other" get pv -o json | jq -r '.items[].metadata.annotations["katena.io/copies"] | fromjson | .failed // {} | length'; }
wait_equal 90 3 failed
for i in 1 2 3 4; do [ "$i" = "$old" ] || umount "$(net_dir "$i")/storage"; done
wait_for 90 runs_elsewhere "$other" "$old"
check_equal "$(in_db "$other" "cat /data/day")" "$day"
