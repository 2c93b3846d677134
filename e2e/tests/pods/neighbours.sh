# Nodes that want an image at once fetch it once, as counted by a real registry. One more starts it while the registry
# is down. A private image is only for pods with its login, wherever it is.
#
# Tier: full
# Areas: pods
# Tools: registry
. "$ROOT/e2e/lib/netns.sh"
boxes=${BOXES:-2}
late=$((boxes + 1))
registries=()
trap 'kill "${registries[@]}" 2>/dev/null || true; net_finish' EXIT
NET_OPTIONS=()
net_begin $late
public=10.99.0.254:5000
private=10.99.0.254:5001

# registry ADDRESS [LINE]: both have the same storage.
registry() {
    printf '%s\n' "version: 0.1" "storage: {filesystem: {rootdirectory: $TEST_DIR/registry}}" "http: {addr: '$1'}" \
        "${2:-}" >"$1.yaml"
    "$TOOLS/registry/usr/bin/docker-registry" serve "$1.yaml" >>requests 2>/dev/null &
    registries+=($!)
    wait_for 60 curl -s --noproxy '*' "http://$1/v2/"
    for i in $(seq $late); do
        mkdir -p "$(net_dir "$i")/registries/$1"
        printf 'server = "http://%s"\n[host]\n' "$1" >"$(net_dir "$i")/registries/$1/hosts.toml"
    done
}
push() { python3 "$ROOT/e2e/clients/push.py" "http://$public" "$1" 1 "$ROOT/build/images/busybox.tar" "$2"; }
fetched() { grep -c "\"GET /v2/$1/.* 200 " requests; }
# pod NAME NODE IMAGE [SECRET [POLICY]]
pod() {
    echo "--- "$'\n'"kind: Pod"$'\n'"apiVersion: v1"$'\n'"metadata: {name: $1}"
    echo "spec: {nodeName: node$2, restartPolicy: Never, hostNetwork: true, imagePullSecrets: [${4:+name: $4}],"
    echo "  containers: [{name: c, image: '$3', imagePullPolicy: ${5:-IfNotPresent}, command: [cp, /word, /dev/termination-log]}]}"
}
# says POD: its word, or why it has none.
says() {
    nk 1 get pod "$1" -o 'jsonpath={..state.terminated.message}{..state.waiting.reason}' | sed s/ErrImagePull/ImagePullBackOff/
}
told() { nk 1 events --for "pod/$1" | grep -q "$2"; }

cat >logins <<'END'
ann:$2b$04$aLcXhq5fwf41S3.KRVXND.gQ/lKLFn3bymNW8DcVvd6IOoITeGSdK
END
registry $public
registry $private "auth: {htpasswd: {realm: test, path: $TEST_DIR/logins}}"
push web one
push books hush
for i in $(seq $late); do net_node_start "$i"; done
wait_equal 120 $late net_acting $late
for i in $(seq $late); do wait_for 120 nk 1 wait --for=condition=Ready "node/node$i"; done
nk 1 create secret docker-registry good --docker-server=$private --docker-username=ann --docker-password=secret
nk 1 create secret docker-registry bad --docker-server=$private --docker-username=ann --docker-password=guess

echo "index, manifest, configuration and two layers come once"
for i in $(seq "$boxes"); do pod "first$i" "$i" $public/web:1; done | nk 1 create -f -
for i in $(seq "$boxes"); do wait_equal 120 one says "first$i"; done
check_equal "$(fetched web)" 5

echo "the tag moves on, and what is new comes once"
push web two
{
    for i in $(seq "$boxes"); do pod "second$i" "$i" $public/web:1 "" Always; done
    pod owner 1 $private/books:1 good
} | nk 1 create -f -
for i in $(seq "$boxes"); do wait_equal 120 two says "second$i"; done
check_equal "$(fetched web)" 9
wait_equal 60 hush says owner

echo "a private image is not for strangers, on its node or another"
{ pod beside 1 $private/books:1; pod guess 2 $private/books:1 bad; } | nk 1 create -f -
for name in beside guess; do wait_equal 60 ImagePullBackOff says $name; done
check_fails "for the nodes of the cluster" nk 1 create --raw /katena/v1/neighbours/image-blobs -f logins

echo "the line is down"
kill "${registries[@]}"
wait "${registries[@]}" || true
{
    pod late $late $public/web:1
    pod friend $late $private/books:1 good
    pod thief 2 $private/books:1 bad
} | nk 1 create -f -
wait_equal 60 two says late
wait_for 30 told late "RegistryUnreachable.*Using image \"$public/web:1\", which node node"
wait_equal 60 hush says friend
wait_equal 60 ImagePullBackOff says thief
pod after $late $private/books:1 "" Never | nk 1 create -f -
wait_equal 60 ErrImageNeverPull says after
check_no_output ls "$(net_dir $late)/blobs"
