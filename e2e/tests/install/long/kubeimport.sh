# katena import from a real Kubernetes with its controllers, which has what k3s adds to it. The shop then runs here.
# The source has no kubelet, and k3s' objects are imitated there (e2e/data/k3s*.yaml).
#
# Tier: release
# Areas: install
# Tools: kubernetes
. "$ROOT/e2e/lib/netns.sh"
programs=${KUBERNETES:-$TOOLS/kubernetes/bin}
[ -x "$programs/kube-apiserver" ] || fail "name a folder with etcd, kube-apiserver and kube-controller-manager in KUBERNETES"
trap 'kill -KILL $(jobs -p) || true; net_finish' EXIT
export HELM_CACHE_HOME=$TEST_DIR/h HELM_CONFIG_HOME=$TEST_DIR/h HELM_DATA_HOME=$TEST_DIR/h
old() { "$KUBECTL" --kubeconfig k3s.yaml "$@"; }
import() { "$KATENA" import --from k3s.yaml --volumes-from storage --data-dir "$(net_dir 1)" "$@"; }

kubernetes_start() {
    openssl ecparam -genkey -noout -name prime256v1 -out admin.key
    openssl req -x509 -key admin.key -subj /O=system:masters/CN=admin -out admin.crt
    "$programs/etcd" --data-dir etcd >etcd.log 2>&1 &
    "$programs/kube-apiserver" --etcd-servers http://127.0.0.1:2379 --bind-address 127.0.0.1 --secure-port 17444 \
        --cert-dir pki --client-ca-file admin.crt --authorization-mode Node,RBAC --service-cluster-ip-range 10.43.0.0/16 \
        --service-account-issuer https://kubernetes.default.svc --service-account-key-file admin.key \
        --service-account-signing-key-file admin.key >api.log 2>&1 &
    until curl -ksf -o /dev/null https://127.0.0.1:17444/readyz; do
        pid_running $! || fail "$(tail -5 api.log)"
        sleep 0.5
    done
    old config set-cluster k3s --server https://127.0.0.1:17444 --certificate-authority pki/apiserver.crt --embed-certs
    old config set-credentials k3s --client-certificate admin.crt --client-key admin.key --embed-certs
    old config set-context k3s --cluster k3s --user k3s
    old config use-context k3s
    "$programs/kube-controller-manager" --kubeconfig k3s.yaml --secure-port 0 --leader-elect=false \
        --use-service-account-credentials --service-account-private-key-file admin.key --root-ca-file pki/apiserver.crt \
        --controllers '*,-node-lifecycle-controller' --kube-api-qps 200 >controllers.log 2>&1 &
    wait_for 120 old get serviceaccount default
}

kubernetes_start
NET_OPTIONS=()
net_begin 1
mkdir -p "$(net_dir 1)/images" chart/templates storage/pvc-0c1d_shop_data storage/shop/photos
cp "$ROOT"/build/images/busybox*.tar "$(net_dir 1)/images/"
net_node_start 1

old create -f "$ROOT/e2e/data/k3s-kinds.yaml"
old wait --for=condition=Established crd --all
sed "s|STORAGE|$TEST_DIR/storage|" "$ROOT/e2e/data/k3s.yaml" "$ROOT/e2e/data/k3s-more.yaml" | old apply --server-side -f -
printf 'apiVersion: v2\nname: prices\nversion: 0.1.0\n' >chart/Chart.yaml
printf 'apiVersion: v1\nkind: ConfigMap\nmetadata: {name: prices}\ndata: {tea: "{{ .Values.tea }}"}\n' >chart/templates/all.yaml
"$HELM" --kubeconfig k3s.yaml -n shop install prices ./chart --set tea=1
echo rows >storage/pvc-0c1d_shop_data/index.html
wait_for 120 old -n shop get pod db-0
old -n shop wait --for=condition=Complete job/done --timeout=120s
old -n shop wait '--for=jsonpath={.status.phase}=Bound' pvc/data --timeout=120s
old -n shop wait '--for=jsonpath={.data.token}' secret/robot --timeout=120s

foretold=$(import --dry-run) || fail "$foretold"
report=$(import) || fail "$report"
echo "$report"
check_equal "${foretold%$'\n'*}" "${report%$'\n'*}"
check_contains "$report" "nodes barn: apply its labels"
check_equal "$(nk 1 -n shop get middleware login -o 'jsonpath={.spec.basicAuth.secret}')" login
check_contains "$report" "helmcharts.helm.cattle.io kube-system/own: copy its archive"
check_lacks "$report" ingresses
check_equal "$(nk 1 get deployments,daemonsets,helmcharts,ingressclasses -A -o name | xargs)" "deployment.apps/web helmchart.helm.cattle.io/own"

echo "the shop runs, with its data, its accounts and its release"
nk 1 -n shop wait --for=condition=Ready pod/alone --timeout=120s
wait_equal 120 rows curl -ks -m 5 --noproxy '*' https://10.99.0.1/
nk 1 -n shop wait '--for=jsonpath={.data.token}' secret/robot --timeout=120s
token=$(nk 1 -n shop get secret robot -o 'jsonpath={.data.token}' | base64 -d)
"$HELM" --kubeconfig "$(net_config 1)" -n shop upgrade prices ./chart --set tea=2
check_equal "$(curl -ks --noproxy '*' -H "Authorization: Bearer $token" https://10.99.0.1:6443/api/v1/namespaces/shop/configmaps/prices | jq -r .data.tea)" 2
check_contains "$(import)" $'\n0 objects were imported'
