# An image that is imported on one node, by the command or through images/, reaches the pods of another. registries.yaml
# leads to a real registry with TLS and a login. An image that a pod has pulled with its own login stays private.
#
# Tier: full
# Areas: pods
# Tools: registry
. "$ROOT/e2e/lib/netns.sh"
. "$ROOT/hack/lib/image.sh"
registries=()
trap 'kill "${registries[@]}" 2>/dev/null || true; net_finish' EXIT
NET_OPTIONS=()
net_begin 2
plain=10.99.0.254:5000
secure=10.99.0.254:5001
private=10.99.0.254:5002

# registry ADDRESS MORE-OF-HTTP [LINE]: all have the same storage.
registry() {
    printf '%s\n' "version: 0.1" "storage: {filesystem: {rootdirectory: $TEST_DIR/registry}}" "http: {addr: '$1', $2}" \
        "${3:-}" >"$1.yaml"
    "$TOOLS/registry/usr/bin/docker-registry" serve "$1.yaml" >>requests 2>/dev/null &
    registries+=($!)
    wait_for 60 curl -s --noproxy '*' "http://$1/v2/"
}
# pod NAME NODE IMAGE POLICY [SECRET]
pod() {
    echo "{kind: Pod, apiVersion: v1, metadata: {name: $1}, spec: {nodeName: node$2, restartPolicy: Never, hostNetwork: true,
        imagePullSecrets: [${5:+name: $5}], containers: [{name: c, image: '$3', imagePullPolicy: $4,
        command: [cp, /word, /dev/termination-log]}]}}" | nk 1 create -f -
}
says() { nk 1 get pod "$1" -o 'jsonpath={..state.terminated.message}{..state.waiting.reason}'; }
# pack FILE IMAGE WORD
pack() {
    printf %s "$3" >rootfs/word
    image_pack "$1" "$2" rootfs sh
}
image() { "$KATENA" image --data-dir "$(net_dir 1)" "$@"; }
holders() { image list | awk -v name="$1" '$1 == name { print $5, $6 }'; }
ctr_of() { KATENA_DATA_DIR=$(net_dir "$1") "$KATENA" ctr "${@:2}"; }

cat >logins <<'END'
ann:$2b$04$aLcXhq5fwf41S3.KRVXND.gQ/lKLFn3bymNW8DcVvd6IOoITeGSdK
END
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=registry -addext subjectAltName=IP:10.99.0.254 \
    -keyout tls.key -out tls.crt 2>/dev/null
login="auth: {htpasswd: {realm: test, path: $TEST_DIR/logins}}"
registry $plain ""
registry $secure "tls: {certificate: $TEST_DIR/tls.crt, key: $TEST_DIR/tls.key}" "$login"
registry $private "" "$login"
for name in hub/web books; do python3 "$ROOT/e2e/clients/push.py" "http://$plain" $name 1 "$ROOT/build/images/busybox.tar" $name; done
mkdir rootfs etc
tar -xOf "$ROOT/build/images/busybox.tar" layer.tar | tar -x -C rootfs

echo "all mistakes of registries.yaml are listed"
echo '{mirror: {}, configs: {a.test: {tls: {ca_file: /absent}}}}' >wrong.yaml
said=$("$KATENA" check --private-registry wrong.yaml 2>&1) && fail "the file was accepted"
check_contains "$said" "wrong.yaml: mirror: unknown key"
check_contains "$said" "wrong.yaml: configs: a.test: tls: ca_file: /absent is not a readable file"

cat >etc/registries.yaml <<END
mirrors:
  shop.invalid: {endpoint: ["$secure"], rewrite: {"^team/(.*)": "hub/\$1"}}
  "$private": {endpoint: ["http://$private"]}
configs:
  "$secure": {auth: {username: ann, password: secret}, tls: {ca_file: $TEST_DIR/tls.crt}}
END
echo "disable-default-registry-endpoint: true" >etc/config.yaml
for i in 1 2; do net_node_start $i --config "$TEST_DIR/etc/config.yaml"; done
wait_equal 120 2 net_acting 2
for i in 1 2; do wait_for 120 nk 1 wait --for=condition=Ready "node/node$i"; done

echo "a mirror with TLS, a login and a rewrite; the image keeps its name"
nk 1 create secret docker-registry good --docker-server=$private --docker-username=ann --docker-password=secret
pod mirrored 1 shop.invalid/team/web:1 IfNotPresent
pod owner 1 $private/books:1 IfNotPresent good
pod waiting 2 localhost/app:1 Never
wait_equal 60 hub/web says mirrored
check_equal "$(holders shop.invalid/team/web:1)" "pulled node1"
check_output_lacks mirror.katena ctr_of 1 images ls -q
check_equal "$(stat -c %a "$(net_dir 1)/containerd/config.toml")" 600

echo "a private image does not become public, not even under another name"
wait_equal 60 books says owner
ctr_of 1 images tag $private/books:1 localhost/books:1
echo '{"action": "share", "image": "localhost/books:1"}' >share.json
check_fails "stays private" nk 1 create --raw /katena/v1/images -f share.json
pod stranger 2 $private/books:1 Never
wait_equal 60 ErrImageNeverPull says stranger
nk 1 delete pod stranger

echo "an import reaches all nodes, replaces the older image, and is removed from all"
wait_equal 60 ErrImageNeverPull says waiting
pack app.tar localhost/app:1 one
zstd -1 <app.tar | image import -
wait_equal 60 one says waiting
pack app.tar localhost/app:1 two
head -c 51200 app.tar >short.tar
check_fails truncated image import short.tar
image import app.tar
check_equal "$(holders localhost/app:1)" "imported node1,node2"
pod newer 2 localhost/app:1 Never
wait_equal 60 two says newer
image remove localhost/app:1
check_no_output holders localhost/app:1
check_fails "was not found" image remove localhost/app:1

echo "images/ is watched; a file that is still open waits, and the others are reported"
images=$(net_dir 1)/images
pack app.tar shop:2 three
gzip -1 app.tar
exec {copy}>"$images/a.tar.gz"
head -c 9999 app.tar.gz >&$copy
cp short.tar "$images/b.tar"
touch "$images/c.zip"
wait_contains 60 "c.zip is not imported" nk 1 get events -A
check_contains "$(<node1.log)" "b.tar is skipped: the file is truncated"
check_output_lacks a.tar.gz cat node1.log
tail -c +10000 app.tar.gz >&$copy
exec {copy}>&-
pod fetched 2 shop:2 Never
wait_equal 60 three says fetched
wait_contains 60 PulledFromNode nk 1 events --for pod/fetched

echo "a changed archive replaces the copy on the other node"
pack app.tar shop:2 four
before=$(ctr_of 2 images ls name==docker.io/library/shop:2)
gzip -1 <app.tar >"$images/a.tar.gz"
replaced() { [ "$(ctr_of 2 images ls name==docker.io/library/shop:2)" != "$before" ]; }
wait_for 60 replaced
wait_equal 60 "imported node1,node2" holders docker.io/library/shop:2
pod changed 2 shop:2 Never
wait_equal 60 four says changed
