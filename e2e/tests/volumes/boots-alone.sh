# An agent comes back after its replicated volume has failed over. It does not start the pod on the old data while it reaches no
# server. Its local volume, whose claim was deleted meanwhile, is retained.
#
# Tier: full
# Areas: volumes, agents, partitions
. "$ROOT/e2e/lib/agents.sh"
. "$ROOT/e2e/lib/kept.sh"
NET_OPTIONS=(--disable ingress)
net_begin 2
net_give_busybox 1
net_node_start 1
net_agent_start 2
kept_class
nk 1 cordon node1
TOLERATED=1 kept_set katena.local/busybox:1 0 "echo start >>/data/starts; exec sleep 3000"
nk 1 create -f - <<<'---
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: files}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}
---
{apiVersion: v1, kind: Pod, metadata: {name: writer}, spec: {terminationGracePeriodSeconds: 1, hostNetwork: true,
    tolerations: [{operator: Exists}], nodeSelector: {kubernetes.io/hostname: node2}, volumes: [{name: f, persistentVolumeClaim: {claimName: files}}],
    containers: [{name: c, image: "katena.local/busybox:1", command: [sh, -c, "echo draft >>/f/letter; exec sleep 3000"], volumeMounts: [{name: f, mountPath: /f}]}]}}'
wait_equal 120 2 runs_on 1
nk 1 uncordon node1
path_of() { nk 1 get pv "$(nk 1 get pvc "$1" -o 'jsonpath={.spec.volumeName}')" -o 'jsonpath={.spec.local.path}{.spec.hostPath.path}'; }
nk 1 wait --for=condition=Ready pod/writer --timeout 60s
in_db 1 "until [ -s /data/starts ]; do sleep 0.1; done; dd if=/dev/urandom of=/data/orders bs=1M count=1"
has_last_write() { nk 1 get pv -o json | jq -e '.items[].metadata.annotations["katena.io/copies"] // empty | fromjson | any(.on[]?; .bytes >= 1048576)'; }
wait_for 60 has_last_write
old=$(path_of data-db-0) files=$(path_of files)

net_agent_power_off 2 TERM
net_cut
nk 1 delete pod writer --force
nk 1 delete pvc files
nk 1 delete pod db-0 --wait=false
wait_equal 120 1 runs_on 1

echo "it boots alone, and starts only the pod whose volume cannot have moved"
net_agent_spawn 2
wait_equal 120 "draft draft" xargs -a "$files/letter"
wait_for 120 grep "pod default/db-0 starts once the majority confirms it" node2.log
check_equal "$(xargs <"$old/starts")" start

echo "it reaches the server"
net_heal
wait_equal 120 ClaimDeleted eval "volume 1 list -o json | jq -r '.items[] | select(.claim == \"files\") | .retained[] | select(.claim) | .reason'"
check_equal "$(xargs <"$files/letter")" "draft draft"
wait_for 120 test ! -e "$old.kept"
check_equal "$(runs_on 1)" 1
check_equal "$(retained_count 1)" 1 # the old replica is unchanged, and so is not retained

echo "the retained volume is discarded"
volume 1 discard "$(nk 1 get pvc -l katena.io/left-by -o 'jsonpath={.items[0].metadata.name}')"
wait_for 120 test ! -e "$files"
