# The checker itself: it accepts two kube-apiservers with etcd, also while one is killed, and it rejects a release whose
# servers answer from their local state.
#
# Tier: release
# Areas: consensus, api
# Tools: katena-0.10.1, kubernetes, linearizability
. "$ROOT/e2e/lib/linearizability.sh"
. "$ROOT/hack/lib/release.sh"
programs=${KUBERNETES:-$TOOLS/kubernetes/bin}
[ -x "$programs/kube-apiserver" ] || fail "name a folder with etcd and kube-apiserver in KUBERNETES"
kubernetes_pids=()
trap 'kill -KILL "${kubernetes_pids[@]}" 2>/dev/null || true; net_finish' EXIT

# apiserver_start PORT
apiserver_start() {
    "$programs/kube-apiserver" --etcd-servers http://127.0.0.1:2379 --bind-address 127.0.0.1 --secure-port "$1" \
        --cert-dir pki --client-ca-file admin.crt --service-cluster-ip-range 10.43.0.0/16 \
        --service-account-issuer https://kubernetes.default.svc --service-account-key-file admin.key \
        --service-account-signing-key-file admin.key >"api-$1.log" 2>&1 &
    kubernetes_pids+=($!)
    LINEAR_ENDPOINTS+=("https://127.0.0.1:$1")
    wait_for 300 as_admin "https://127.0.0.1:$1/"{readyz,api/v1/namespaces/default}
}
as_admin() { curl -ksf --fail-early -m 10 --cert admin.pem "$@"; }
# With one server left, the Lease has one candidate. The checker requires three holders in turn, and the last may not be acknowledged.
has_had_four_holders() { [ "$(jq -r '.object.spec.holderIdentity // empty' leases | grep . | uniq | wc -l)" -ge 4 ]; }

echo "Kubernetes"
openssl ecparam -genkey -noout -name prime256v1 -out admin.key
openssl req -x509 -key admin.key -subj /O=system:masters/CN=admin -out admin.crt
cat admin.crt admin.key >admin.pem
"$programs/etcd" --data-dir etcd >etcd.log 2>&1 &
kubernetes_pids+=($!)
apiserver_start 17444
apiserver_start 17445
cp pki/apiserver.crt ca.pem
linear_accepted "${LINEAR_ADMIN[@]}" -duration 10s

echo "Kubernetes, of which one server is killed"
curl -ksN --cert admin.pem "${LINEAR_ENDPOINTS[1]}/apis/coordination.k8s.io/v1/namespaces/kube-public/leases?watch=1" >leases &
(wait_for 120 has_had_four_holders && kill -KILL "${kubernetes_pids[2]}" && touch killed) &
killer=$!
linear_accepted "${LINEAR_ADMIN[@]}" -until killed -duration 10s -patience 15s -namespace kube-public -faults
wait $killer
kill -KILL "${kubernetes_pids[@]:0:2}"
kubernetes_pids=()

echo "a release without a read index"
KATENA=$(release_build "$RELEASE_LOCAL_READS")
net_begin 3
linear_servers 3
check_fails "is not linearizable" linear_check "${LINEAR_ADMIN[@]}" -duration 10s
