# A shop's only box is lost while its database writes. An empty one gets objects, data and images from a real S3 server.
#
# Tier: release
# Areas: backup, volumes
# Tools: rclone, smtp
. "$ROOT/e2e/lib/netns.sh"
. "$ROOT/hack/lib/image.sh"
rclone=${RCLONE:-$TOOLS/rclone/bin/rclone}
[ -x "$rclone" ] || fail "there is no S3 server: name an rclone of 1.65 or later in RCLONE"
trap 'kill $(jobs -p) || true; net_finish' EXIT
NET_OPTIONS=()
net_begin 1

start_s3() {
    net_enter 1
    "${ENTER[@]}" "$rclone" serve s3 buckets --config /dev/null --cache-dir s3-cache --addr 127.0.0.1:9000 --auth-key shop,opensesame \
        --cert s3.crt --key s3.key >>s3.log 2>&1 &
    s3=$!
    wait_for 60 in_net 1 curl -ks https://127.0.0.1:9000/
}
katena() { in_net 1 "$KATENA" "$@" --data-dir "$(net_dir 1)"; }
sql() { nk 1 exec db -- sqlite3 -cmd '.timeout 60000' /data/shop.db "$1"; }
lose() {
    net_end 1 KILL
    katena server --cleanup
    rm -rf --one-file-system "$(net_dir 1)"
}

export no_proxy=127.0.0.1,10.99.0.1 KATENA_CONFIG=$TEST_DIR/config.yaml
cat >"$KATENA_CONFIG" <<YAML
backup: s3://shops/high-street
backup-key: "$("$KATENA" backup key)"
backup-s3-endpoint: https://127.0.0.1:9000
backup-s3-ca: $PWD/s3.crt
backup-s3-access-key: shop
backup-s3-secret-key: opensesame
alerts: http://127.0.0.1:19080/
alerts-after: 1s
YAML
for name in s3 other; do
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj "/CN=$name" -addext subjectAltName=IP:127.0.0.1 \
        -keyout "$name.key" -out "$name.crt" 2>/dev/null
done
mkdir -p buckets/shops rootfs "$(net_dir 1)/images"
start_s3
"${ENTER[@]}" /usr/bin/python3 "$ROOT/e2e/fakes/receiver.py" 19080 19025 &
tar -xOf "$ROOT/build/images/busybox.tar" layer.tar | tar -xC rootfs
{ command -v sqlite3 && ldd "$(command -v sqlite3)" | grep -o '/[^ ]*'; } | xargs cp -L --parents -t rootfs
image_pack "$(net_dir 1)/images/sqlite.tar" katena.local/sqlite:1 rootfs /bin/sh
net_spawn 1
net_wait_ready 1

# Each sale is one transaction over two databases on two volumes. Five files grow in step all the time.
nk 1 apply -f - <<'YAML'
apiVersion: v1
kind: List
items:
- {apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}
- {apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: till}, spec: {storageClassName: kept, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}
- {apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: dump}, spec: {storageClassName: limited, accessModes: [ReadWriteOnce], resources: {requests: {storage: 16Mi}}}}
- {apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: limited}, provisioner: rancher.io/local-path, volumeBindingMode: WaitForFirstConsumer, parameters: {sizeLimit: Always}}
- apiVersion: v1
  kind: Pod
  metadata: {name: db}
  spec:
    containers:
    - name: c
      image: katena.local/sqlite:1
      command:
      - sh
      - -c
      - |
        mkfifo /tmp/never
        while read -t 0.002 x || true; do
          [ ! -e /tmp/open ] || for file in /data/a /data/b /data/y /data/z /till/a; do echo >>$file.ticks; done
        done <>/tmp/never &
        while sleep 0.2; do
          [ ! -e /tmp/open ] || sqlite3 /data/shop.db "attach '/till/till.db' as t; begin;
            insert into sales(item) values (hex(randomblob(99))); update till set sold = sold + 1; commit"
        done
      volumeMounts: [{name: data, mountPath: /data}, {name: till, mountPath: /till}]
    volumes: [{name: data, persistentVolumeClaim: {claimName: data}}, {name: till, persistentVolumeClaim: {claimName: till}}]
- apiVersion: v1
  kind: Pod
  metadata: {name: dumps}
  spec:
    containers:
    - name: c
      image: katena.local/sqlite:1
      command: [sleep, "9999"]
      env: [{name: KATENA_BACKUP_COMMAND, value: '[ ! -e /tmp/broken ] && echo dumped >/dump/file'}]
      volumeMounts: [{name: dump, mountPath: /dump}]
    volumes: [{name: dump, persistentVolumeClaim: {claimName: dump}}]
YAML
nk 1 wait --for=condition=Ready pod/db pod/dumps --timeout=180s
sql "attach '/till/till.db' as t; create table sales(id integer primary key, item); create table t.till(sold);
     insert into sales(item) select hex(randomblob(99)) from generate_series(1, 20000); insert into till values (20000)"
nk 1 exec db -- touch /tmp/open
wait_equal 60 1 sql "select count(*) > 20000 from sales"
katena backup now

echo "what fails is told"
check_fails SignatureDoesNotMatch katena backup status --backup-s3-secret-key wrong
check_fails certificate katena backup status --backup-s3-ca "$PWD/other.crt"
nk 1 exec dumps -- touch /tmp/broken
check_fails "KATENA_BACKUP_COMMAND of pod default/dumps" katena backup now
nk 1 exec dumps -- rm /tmp/broken
kill "$s3"
wait "$s3" || true
nk 1 create configmap meanwhile
check_fails "connection refused" katena backup now
nk 1 wait --for=condition=BackupLate node/node1
told() { jq -r '.alerts[] | select(.reason == "BackupLate") | .status' posts | tail -1; }
wait_equal 120 firing told
(mkdir -p buckets/shops/high-street/node1/runs && cd "$_" && seq -f '00-%g' 1100 | xargs touch) # lists have pages
start_s3

sold=$(sql "select count(*) from sales")
katena backup now
wait_equal 120 resolved told
moment=$(date -u +%FT%T.%6NZ)
rows=$(sql "select * from sales where id <= $sold" | sha256sum)
sql "delete from sales"
katena backup now
check_contains "$(katena backup verify)" "volumes 3, images 1"

echo "a restore that is broken off starts no node, and is repeated"
lose
mv buckets/shops/high-street/node1/chunks chunks
check_fails "is missing" katena restore --backup "$TEST_DIR/buckets/shops/high-street"
check_fails "is not finished" katena server
mv chunks buckets/shops/high-street/node1/
mkdir "$(net_dir 1)/restored.json.new" # in the way of its last step
check_fails restored.json katena restore --at "$moment"
rmdir "$(net_dir 1)/restored.json.new"
arrived=$(stat -c %z "$(net_dir 1)"/storage/*_data/shop.db "$(net_dir 1)"/images/restored-*)
katena restore --at "$moment"
check_equal "$(stat -c %z "$(net_dir 1)"/storage/*_data/shop.db "$(net_dir 1)"/images/restored-*)" "$arrived"
ticks=$(stat -c %s "$(net_dir 1)"/storage/*/*.ticks | sort -n | xargs)
[ $((${ticks##* } - ${ticks%% *})) -le 1 ] || fail "the files are not of one moment: $ticks"
check_equal "$(cat "$(net_dir 1)"/storage/*_dump/file)" dumped
net_spawn 1
net_wait_ready 1
wait_equal 180 ok sql "pragma integrity_check"
check_equal "$(sql "select * from sales where id <= $sold" | sha256sum)" "$rows"
check_equal "$(sql "attach '/till/till.db' as t; select count(*) - (select sold from till) from sales")" 0
nk 1 get configmap meanwhile

echo "what is older than backup-keep goes"
oldest() { katena backup status | awk '/oldest restore point/ {print $1}'; }
starts() { grep -c "server: ready" node1.log; }
echo "backup-keep: 1s" >>"$KATENA_CONFIG"
until [[ $(oldest) > $moment ]]; do
    count=$(starts)
    [ "$count" -lt 20 ] || fail "nothing is pruned"
    kill -USR2 "$(net_pid 1)"
    wait_equal 60 $((count + 1)) starts
    katena backup now
done
katena backup verify

echo "volumes are copied unasked, as often as it is set"
echo "backup-data-every: 2s" >>"$KATENA_CONFIG"
count=$(starts)
kill -USR2 "$(net_pid 1)"
wait_equal 60 $((count + 1)) starts
has_copy_since() { [[ $(katena backup status | awk '/volume of .*dump/ {print $1}') > $1 ]]; }
wait_for 60 nk 1 exec dumps -- sh -c "echo unasked >/dump/note"
for _ in 1 2; do wait_for 120 has_copy_since "$(date -u +%FT%T.%6NZ)"; done
net_end 1 TERM

echo "the data alone, for a node that joins"
lose
katena restore --data-only
check_equal "$(sqlite3 "$(net_dir 1)"/storage/*_data/shop.db "select * from sales where id <= $sold" | sha256sum)" "$rows"
check_equal "$(cat "$(net_dir 1)"/storage/*_dump/note)" unasked
check_contains "$(find "$(net_dir 1)/storage" -name till.db)" /from-backup/
[ ! -e "$(net_dir 1)/pki" ] || fail "the keys have come along"
katena server --cleanup
