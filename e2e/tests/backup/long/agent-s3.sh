# A server copies a large volume of an agent to a bucket that throttles (e2e/fakes/s3.py). The agent has no key and no way to the
# bucket. A change adds little, neither process holds the volume in its memory, and the data comes back on the agent.
#   MEGABYTES=300
#
# Tier: long
# Areas: backup, agents
. "$ROOT/e2e/lib/agents.sh"
MEGABYTES=${MEGABYTES:-300}
NET_OPTIONS=(--disable ingress)
net_begin 2
net_enter 1
"${ENTER[@]}" /usr/bin/python3 "$ROOT/e2e/fakes/s3.py" 19000 500 2>s3.log &
s3=$!
trap 'net_finish; kill "$s3"' EXIT
export no_proxy=127.0.0.1,10.99.0.1
backup=(--backup s3://shops/high-street --backup-key "$("$KATENA" backup key)" --backup-s3-endpoint http://127.0.0.1:19000
    --backup-s3-access-key shop --backup-s3-secret-key opensesame)
wait_for 30 in_net 1 curl -sf http://127.0.0.1:19000/stale
net_give_busybox 1
net_node_start 1 "${backup[@]}"
net_agent_start 2
server() { in_net 1 "$KATENA" "$@" --data-dir "$(net_dir 1)" </dev/null; }
stored_chunks() { grep -c 'PUT [^ ]*/chunks/.* 200 ' s3.log; }
# peak_kib I: of the largest of that node's processes.
peak_kib() {
    local pid
    for pid in $(pgrep -f -- "--data-dir $(net_dir "$1") "); do awk '/^VmHWM/ {print $2}' "/proc/$pid/status"; done | sort -n | tail -1
}
table_of() { echo "$(nk 1 get pv "$(nk 1 get pvc "$1" -o 'jsonpath={.spec.volumeName}')" -o 'jsonpath={.spec.local.path}')/table"; }

nk 1 create -f - <<'YAML'
---
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: till}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}
---
{apiVersion: v1, kind: Pod, metadata: {name: till}, spec: {terminationGracePeriodSeconds: 0, hostNetwork: true,
    nodeSelector: {kubernetes.io/hostname: node2}, volumes: [{name: v, persistentVolumeClaim: {claimName: till}}],
    containers: [{name: c, image: "katena.local/busybox:1", command: [sleep, "3000"], volumeMounts: [{name: v, mountPath: /v}]}]}}
YAML
nk 1 wait --for=condition=Ready pod/till --timeout=120s
head -c "${MEGABYTES}M" /dev/urandom >"$(table_of till)"
server backup now

echo "a change adds few chunks"
before=$(stored_chunks)
[ "$before" -gt $((MEGABYTES / 8)) ] || fail "the bucket has only $before chunks"
nk 1 exec till -- sh -c 'echo changed | dd of=/v/table bs=1M seek=7 conv=notrunc'
server backup now
[ $(($(stored_chunks) - before)) -le 8 ] || fail "$before chunks became $(stored_chunks)"
server backup verify "${backup[@]}"

echo "it comes back on the agent"
server restore pvc/till --as again --yes
[[ $(table_of again) = "$(net_dir 2)"/* ]] || fail "the volume is at $(table_of again)"
cmp "$(table_of till)" "$(table_of again)"
for i in 1 2; do
    [ "$(peak_kib $i)" -lt $((200 << 10)) ] || fail "node $i has had $(peak_kib $i) KiB"
done
check_no_match -r opensesame "$(net_dir 2)/uplink" node2.log
