# Two networks on three nodes, through a cut, a node that hangs and ones that are killed: the available one has a leader
# on each side, the strict one never two, and a checkpoint outlives its node.
#
# Tier: long
# Areas: controllers, partitions
. "$ROOT/e2e/lib/netns.sh"
trap 'rm -f observing; net_finish; for i in 1 2 3; do umount "$(net_dir $i)/chain"; done' EXIT
NET_OPTIONS=(--cluster-cidr 10.152.0.0/16 --service-cidr 10.153.0.0/16 --disable "dns,ingress,storage" --node-monitor-grace-period 10m)
net_begin 3
for i in 1 2 3; do
    mkdir -p "$(net_dir "$i")/images" && cp "$ROOT/build/images/busybox.tar" "$(net_dir "$i")/images/"
    mkdir -m 700 "$(net_dir "$i")/chain" && mount -t tmpfs -o size=200m,mode=700 none "$(net_dir "$i")/chain"
    net_node_start "$i"
done
wait_equal 120 3 net_acting 1
wait_for 120 nk 1 wait node/node{1,2,3} --for=condition=Ready

# The volume of pod strict-1 is the link strict-1 here.
for mode in Available Strict; do
    name=${mode,}
    for i in 1 2 3; do
        uid=$(nk 1 create -o 'jsonpath={.metadata.uid}' -f - <<YAML
apiVersion: v1
kind: Pod
metadata: {name: $name-$i, labels: {app: $name}}
spec:
  nodeName: node$i
  hostNetwork: true
  terminationGracePeriodSeconds: 0
  volumes: [{name: v, emptyDir: {medium: Memory}}]
  containers:
  - {name: c, image: "katena.local/busybox:1", command: [sleep, "3000"], volumeMounts: [{name: v, mountPath: /var/run/katena}]}
YAML
        )
        ln -s "$(net_dir "$i")/pods/$uid/volumes/kubernetes.io~empty-dir/v" "$name-$i"
    done
    nk 1 create -f - <<YAML
apiVersion: katena.io/v1alpha1
kind: ComponentNetwork
metadata: {name: $name}
spec: {selector: {matchLabels: {app: $name}}, minMembers: 3, partition: $mode}
YAML
done

leaders() { cat "$1"-?/leader | grep -c true || true; }
highest() { cut -d' ' -f2 "$1"-?/leader | sort -n | tail -1; }
field() { nk "$1" get "$2" -o "jsonpath=$3"; }
whole() { nk 1 wait cn --all --for=condition=Ready --timeout=180s; }
leads_after() { [ "$(leaders "$1")" = 1 ] && [ "$(sed -n 's/true //p' "$1"-?/leader)" -gt "$2" ]; }
find_leader() { old=$(grep -l true "$1"-?/leader | tr -dc 1-3) && [ ${#old} = 1 ] && others=$(tr -d "$old" <<<"1 2 3"); }

# Two files that say so in two readings in a row have said so at the same time.
observe() {
    local file word term now before=
    while [ -e observing ]; do
        now=
        for file in strict-?/leader; do
            if read -r word term <"$file" && [ "$word" = true ]; then now+="$file:$term "; fi
        done
        [[ $now != "$before" || $now != *:*:* ]] || echo "$now"
        before=$now
        sleep 0.1
    done
}
whole
touch observing
observe >twice 2>/dev/null &

echo "the guard of a strict leader whose node is killed frees the others of their promises"
release_received() { grep -q "default/strict: its leader has released the lease" node?.log; }
for _ in 1 2 3 4; do # on a busy machine it may have just stepped down by itself
    wait_for 60 find_leader strict
    term=$(highest strict) began=$(date +%s%3N)
    net_end "$old" KILL
    wait_for 60 leads_after strict "$term"
    echo "the next one leads after $(($(date +%s%3N) - began)) ms"
    net_node_start "$old"
    wait_equal 120 3 net_acting "$old"
    whole
    if release_received; then break; fi
done
release_received || fail "no node has heard from a guard"

echo "a strict leader is cut off"
wait_for 60 find_leader strict
term=$(highest strict)
net_cut "$old" "$others"
wait_for 60 leads_after strict "$term"
check_contains "$(cat "strict-$old/leader")" false
wait_equal 60 "pod/available-$old" nk "$old" get pods -l katena.io/leader -o name
wait_equal 60 2 leaders available
term=$(highest available)
net_heal
wait_for 120 leads_after available $((term - 1))
whole

echo "the node of a strict leader hangs"
wait_for 60 find_leader strict
term=$(highest strict)
signal_all STOP "$(net_pid "$old")"
wait_for 60 leads_after strict "$term"
signal_all CONT "$(net_pid "$old")"
wait_equal 120 3 net_acting "$old"
whole

head -c 400000 /dev/zero | tr '\0' x >filler
# gave_way NETWORK TERM
gave_way() {
    nk $((old % 3 + 1)) create configmap "filler-$(date +%s%N)" --from-file=filler >/dev/null
    leads_after "$@" && grep -q false "$1-$old/leader"
}
for name in strict available; do
    echo "the disk of the $name leader's node is full"
    wait_for 60 find_leader $name
    term=$(highest $name)
    dd if=/dev/zero of="$(net_dir "$old")/chain/full" bs=1M 2>/dev/null || true
    wait_for 60 gave_way $name "$term"
    rm "$(net_dir "$old")/chain/full"
    wait_for 60 net_ready "$old"
    whole
done

echo "a node is killed"
nk 1 create -f - <<<'{"apiVersion": "katena.io/v1alpha1", "kind": "Work", "metadata": {"name": "w"},
    "spec": {"network": "available", "data": {"frames": 9}}}'
has_folder() { old=$(echo available-?/work/w | tr -dc 1-3) && [ ${#old} = 1 ]; }
wait_for 60 has_folder
other=$((old % 3 + 1))
head -c 300000 /dev/urandom >state
cp state "available-$old/work/w/.new" && mv "available-$old/work/w/.new" "available-$old/work/w/state"
copies() { field $other work/w '{.status.copies[*]}' | wc -w; }
wait_equal 60 2 copies
term=$(highest available)
net_end "$old" KILL
wait_for 60 leads_after available "$term"
wait_equal 60 "Running 2" field $other work/w '{.status.phase} {.status.attempts}'
folder=$(field $other work/w '{.status.component}')/work/w
cmp state "$folder/state"
check_equal "$(cat "$folder/data")" '{"frames":9}'
touch "$folder/failed"
wait_equal 60 "Running 3" field $other work/w '{.status.phase} {.status.attempts}'
cmp state "$(field $other work/w '{.status.component}')/work/w/state"

echo "checkpoints that no node has"
nk $other patch work w --subresource=status --type=merge -p '{"status": {"phase": "Pending", "copies": ["gone"]}}'
wait_equal 60 "Running 4 " field $other work/w '{.status.phase} {.status.attempts} {.status.checkpoints}'
wait_equal 60 1 leaders strict
check_contains "$(cat "strict-$old/leader")" false
check_no_output cat twice
