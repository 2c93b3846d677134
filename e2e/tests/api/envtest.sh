# katena envtest: its stand-ins, started as envtest starts them, by a user who is not root.
#
# Tier: full
# Areas: api
home=$(mktemp -d "/tmp/katena envtest's.XXXXXX")
pids=()
trap 'kill -KILL "${pids[@]}" 2>/dev/null || true; rm -rf "$home"' EXIT
cp "$KATENA" "$home/katena"
chown nobody "$home"
cd "$home" || exit
user=(setpriv --reuid nobody --regid nogroup --clear-groups)

assets=$("${user[@]}" ./katena envtest bin/assets)
check_equal "$assets" "$(pwd -P)/bin/assets"
mkdir "$TEST_DIR/path" real
ln -s "$KUBECTL" "$TEST_DIR/path/kubectl"
check_equal "$(PATH=$TEST_DIR/path ./katena envtest bin/assets -o json | jq .kubectl)" true
cp /bin/true real/etcd
check_fails "katena did not write it" ./katena envtest real
check_output_lacks --insecure-port "$assets/kube-apiserver" --help

# certificate NAME SUBJECT [OPTION...]
certificate() {
    "${user[@]}" openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout "$1.key" -out "$1.crt" -subj "$2" "${@:3}"
}
certificate apiserver /CN=localhost -addext subjectAltName=IP:127.0.0.1
certificate signer /CN=signer
certificate clients /CN=clients
certificate admin /CN=admin/O=system:masters -CA clients.crt -CAkey clients.key
certificate ada /CN=ada -CA clients.crt -CAkey clients.key

# Environment I has these two ports.
etcd_url() { echo "http://127.0.0.1:$((E2E_PORT + 40 + 2 * $1))"; }
api_port() { echo $((E2E_PORT + 41 + 2 * $1)); }
# etcd I; apiserver I [FLAG...]: the calling shell becomes the stand-in.
etcd() { exec "${user[@]}" "$assets/etcd" "--listen-client-urls=$(etcd_url "$1")" "--data-dir=$home/k8s_test_framework_$1"; }
apiserver() {
    exec "${user[@]}" "$assets/kube-apiserver" --allow-privileged=true --authorization-mode=RBAC --bind-address=127.0.0.1 \
        "--cert-dir=$home" --client-ca-file=clients.crt --disable-admission-plugins=ServiceAccount "--etcd-servers=$(etcd_url "$1")" \
        "--secure-port=$(api_port "$1")" --service-account-issuer=https://issuer.example/ --service-account-key-file=signer.crt \
        --service-account-signing-key-file=signer.key --service-cluster-ip-range=10.0.0.0/24 "${@:2}"
}
await_api() { wait_for 60 curl -sf --cacert apiserver.crt "https://127.0.0.1:$(api_port "$1")/healthz"; }
# as USER I ARGS
as() {
    "$assets/kubectl" --kubeconfig /dev/null -s "https://127.0.0.1:$(api_port "$2")" --certificate-authority apiserver.crt \
        --client-certificate "$1.crt" --client-key "$1.key" "${@:3}"
}

etcd 1 &
pids+=($!)
wait_for 60 curl -sf "$(etcd_url 1)/health"
apiserver 1 &
api=$!
pids+=("$api")
# The second is started by a test that will be killed.
(
    etcd 2 &
    wait_for 60 curl -sf "$(etcd_url 2)/health"
    KATENA_ENVTEST_CONTROLLERS=gc,deployment apiserver 2 &
    jobs -p >children
    wait
) &
tester=$!
pids+=("$tester")
await_api 1
await_api 2
mapfile -t children <children
pids+=("${children[@]}")

for i in 1 2; do as admin $i create deployment web --image=web; done
wait_contains 60 replicaset as admin 2 get replicasets -o name
as admin 2 delete deployment web
wait_equal 60 "" as admin 2 get replicasets -o name
check_equal "$(as admin 1 get replicasets,services,serviceaccounts,storageclasses,nodes -A -o name)" service/kubernetes
check_no_output as admin 1 run web --image=web -o jsonpath='{.spec.volumes}{.spec.serviceAccountName}'
check_fails 'User "ada" cannot list' as ada 1 get pods
check_equal "$(ss -Hltunp | grep -c "pid=$api,")" 1
python3 "$ROOT/e2e/clients/watch_order.py" "$(api_port 1)" admin.crt admin.key

refused() { (apiserver "$@"); }
check_fails "--feature-gates: CoordinatedLeaderElection is always off" refused 1 --feature-gates=CoordinatedLeaderElection=true
KATENA_ENVTEST_IGNORE_FLAGS=feature-gates check_fails "another kube-apiserver uses" refused 1 --feature-gates=CoordinatedLeaderElection=true
# Where envtest discards the output, the test's own has the reason.
silent() (
    "$assets/kube-apiserver" --request-timeout=1s &>/dev/null &
    wait $!
)
check_fails "--request-timeout: katena does not support it" silent

# The objects outlast the API server, as they would in etcd.
kill -KILL "$api"
wait "$api" || true
check_fails "only with the key that signs them" refused 1 --service-account-key-file=ada.crt
check_fails "do not belong together" refused 1 --tls-cert-file=apiserver.crt --tls-private-key-file=ada.key
"${user[@]}" openssl genpkey -algorithm ed25519 -out other.key
check_fails "only with ES256" refused 1 --service-account-signing-key-file=other.key
apiserver 1 --authorization-mode=AlwaysAllow &
api=$!
pids+=("$api")
await_api 1
check_equal "$(as ada 1 get deployments -o name)" deployment.apps/web
kill -TERM "$api"
wait "$api"
apiserver 1 &
api=$!
pids+=("$api")
await_api 1
wait_contains 60 Forbidden eval "as ada 1 get deployments || true"
kill -TERM "$api"
wait "$api"
kill -TERM "${pids[0]}"
wait "${pids[0]}"

kill -KILL "$tester"
for pid in "${children[@]}"; do wait_equal 60 ended eval "pid_running $pid || echo ended"; done
check_equal "$(echo k8s_test_framework_*)" k8s_test_framework_1
cd "$TEST_DIR" || exit
