# Follows the recovery procedures of docs/operations as a user of the package would, with pods that have local volumes:
# replacing a node, a cluster reset, joining again, a restore to an earlier time, the loss of all nodes, and a stolen node.
#
# A machine is a network namespace with a host name, and with its own directories in place of /etc/katena and
# /var/lib/katena. Commands that a page has in a block are taken from the page.
#
# Tier: long
# Areas: backup, volumes, consensus
. "$ROOT/e2e/lib/netns.sh"
trap net_finish EXIT

HOSTS=([1]=barn shed gate)
PATIENCE=180 # seconds

systemctl() {
    local pid
    pid=$(cat "$KATENA_DATA_DIR.pid" 2>/dev/null) || pid=none
    case $* in
    "start katena")
        katena server </dev/null >>"$KATENA_DATA_DIR.log" 2>&1 &
        echo $! >"$KATENA_DATA_DIR.pid"
        ;;
    "stop katena")
        ! pid_running "$pid" || kill -TERM "$pid"
        while pid_running "$pid"; do sleep 0.2; done
        ;;
    *) echo "no stand-in for: systemctl $*"; return 1 ;;
    esac
}
export -f systemctl pid_running

# on I COMMANDS
on() {
    local home=$TEST_DIR/home$1 commands=$2
    commands=${commands//\/etc\/katena/$home/etc}
    commands=${commands//\/var\/lib\/katena/$(net_dir "$1")}
    mkdir -p "$home/etc"
    in_net "$1" unshare --uts env -C "$home" -u KUBECONFIG HOME="$home" PATH="$TEST_DIR/bin:$PATH" \
        KATENA_CONFIG="$home/etc/config.yaml" KATENA_DATA_DIR="$(net_dir "$1")" \
        bash -e -o pipefail -c "hostname ${HOSTS[$1]}; touch \"\$KATENA_CONFIG\"; $commands" </dev/null
}

# block PAGE TEXT: the first block of commands on the page that contains the text.
block() {
    awk -v text="$2" '/^ *```sh/ { inside = 1; lines = ""; next }
        inside && /^ *```/ { inside = 0; if (index(lines, text)) { printf "%s", lines; found = 1; exit } }
        inside { lines = lines $0 "\n" }
        END { if (!found) print "echo the page has no such block; false" }' "$ROOT/docs/operations/$1"
}

start() {
    on "$1" "systemctl start katena"
    net_wait_ready "$1"
}

# join I FROM [LINE]
join() {
    printf 'join: https://10.99.0.%s:6443\ntoken: %s\n%s\n' "$2" "$(on "$2" "katena token create" | tail -1)" "${3:-}" \
        >"home$1/etc/config.yaml"
    start "$1"
}

move_away() {
    on "$1" "systemctl stop katena; katena server --cleanup; rm -rf /var/lib/katena.old; mv /var/lib/katena /var/lib/katena.old"
}

# lose I HOST: the machine is gone, and an empty one with that host name takes its place.
lose() {
    net_end "$1" KILL
    move_away "$1"
    rm -rf "home$1"
    HOSTS[$1]=$2
}

add_backup() { install -D -m 600 backup.yaml "home$1/etc/config.yaml.d/backup.yaml"; }
add_image() { install -D "$ROOT/build/images/busybox.tar" "$(net_dir "$1")/images/busybox.tar"; }
voters() { on "$1" "katena node list -o json" | jq -r '[.items[] | select(.phase == "Acting" and .live) | .name] | join(" ")'; }
in_pod() { nk_inside "$1" -n shop exec "deployment/$2" -- sh -c "$3"; }

# has_data I NODE...: asked at machine I, the pods of these nodes run and find what they have written.
has_data() {
    local node
    for node in "${@:2}"; do wait_equal $PATIENCE "$node" in_pod "$1" "$node" "cat /data/file"; done
}

workload() {
    cat <<YAML
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: $1}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: $1}
spec:
  selector: {matchLabels: {app: $1}}
  template:
    metadata: {labels: {app: $1}}
    spec:
      nodeSelector: {kubernetes.io/hostname: $1}
      terminationGracePeriodSeconds: 1
      volumes: [{name: data, persistentVolumeClaim: {claimName: $1}}]
      containers:
      - {name: c, image: "katena.local/busybox:1", command: [sleep, "9999"], volumeMounts: [{name: data, mountPath: /data}]}
YAML
}

net_begin 3
mkdir bin disk
ln -s "$KATENA" bin/katena
printf 'backup: %s/disk\nbackup-key: "%s"\n' "$TEST_DIR" "$("$KATENA" backup key)" >backup.yaml
for i in 1 2 3; do
    add_backup $i
    add_image $i
    if [ $i = 1 ]; then start 1; else join $i 1; fi
done
wait_equal $PATIENCE "barn gate shed" voters 1
nk_inside 1 create namespace shop
for node in barn shed gate; do workload $node | nk_inside 1 -n shop create -f -; done
for node in barn shed gate; do wait_for $PATIENCE in_pod 1 $node "echo $node >/data/file"; done
nk_inside 1 label node barn place=north
for i in 1 2 3; do on $i "katena backup now && katena backup verify"; done

echo "== $SECONDS s: replacing a node, on a machine where the package has started a cluster"
lose 1 spare
start 1
move_away 1
add_backup 1
on 1 "$(block nodes.md --data-only | head -1)"
join 1 2 "replace: barn"
wait_equal $PATIENCE "barn gate shed" voters 2
has_data 2 barn
check_equal "$(nk_inside 2 get nodes -l place=north -o name)" node/barn
on 1 "systemctl stop katena"
start 1
wait_equal $PATIENCE "barn gate shed" voters 2

echo "== $SECONDS s: a cluster reset, on a node whose configuration has the options of its join"
lose 3 spare
on 1 "systemctl stop katena"
check_contains "$(on 2 "katena chain status --data-dir /var/lib/katena")" "head time"
on 2 "$(block disaster-recovery.md --cluster-reset)"
net_wait_ready 2
wait_equal $PATIENCE shed voters 2
has_data 2 shed

echo "== $SECONDS s: joining again, with the volumes"
move_away 1
on 1 "mkdir -m 700 /var/lib/katena; mv /var/lib/katena.old/{storage,images} /var/lib/katena"
join 1 2 "node-name: barn"
wait_equal $PATIENCE "barn shed" voters 2
has_data 2 barn
nk_inside 2 delete node gate
gates_volume=$(nk_inside 2 get pv -o json | jq -er '.items[] | select(any(.spec.nodeAffinity | ..; . == "gate")) | .metadata.name')
nk_inside 2 annotate pv "$gates_volume" katena.io/backup=false # no backup can copy it any more
on 2 "mkdir OLD; mv /var/lib/katena/chain.before-reset-1 OLD/chain; katena chain log --data-dir OLD >/dev/null"

echo "== $SECONDS s: data was deleted"
for i in 1 2; do wait_for $PATIENCE on $i "katena backup now"; done
moment=$(date -u +%FT%T.%6NZ)
nk_inside 2 delete namespace shop --timeout ${PATIENCE}s
for i in 1 2; do on $i "katena backup now"; done
on 2 "katena backup status --at $moment"
for i in 1 2; do move_away $i; done
on 2 "$(block disaster-recovery.md "restore --at" | sed "s/--at .*/--at $moment/")" | tee restored
net_wait_ready 2
on 1 "$(grep -o 'katena restore --data-only --node-name barn.*' restored)"
join 1 2 "node-name: barn"
has_data 2 barn shed

echo "== $SECONDS s: all nodes are lost"
for i in 1 2; do wait_for $PATIENCE on $i "katena backup now"; done
lose 1 first
lose 2 second
start 1
cp backup.yaml home1/
on 1 "$(block disaster-recovery.md katena.before)" | tee restored
net_wait_ready 1
wait_equal $PATIENCE barn voters 1
start 2
move_away 2
add_backup 2
on 2 "$(grep -o 'katena restore --data-only --node-name shed.*' restored)"
join 2 1 "replace: shed"
wait_equal $PATIENCE "barn shed" voters 1
has_data 1 barn shed

echo "== $SECONDS s: a node was stolen"
mkdir volumes
cp -a node[12]/storage/pvc-* volumes/
add_backup 3
on 3 "katena restore --data-only --node-name gate"
mv "$(net_dir 3)" spare
rm -r home3
HOSTS[3]=barn
add_image 3
start 3
on 1 "katena kubeconfig --remote" >home3/old.yaml
check_fails "nothing was imported" on 3 "katena import --from old.yaml --volumes-from $TEST_DIR/volumes"
cp -a spare/storage/pvc-* volumes/
on 3 "katena import --from old.yaml --volumes-from $TEST_DIR/volumes"
has_data 3 barn

echo "== $SECONDS s: a copy of the data directory"
on 3 "systemctl stop katena; katena server --cleanup; cp -a /var/lib/katena COPY; katena chain verify --data-dir COPY"
