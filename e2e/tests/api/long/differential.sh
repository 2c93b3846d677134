# katena and kube-apiserver, with the same flags and without controllers, judge the same requests alike: see
# differential.py. COUNT and SEED choose others.
#
# Tier: release
# Areas: api
# Tools: kubernetes
reference=${KUBERNETES:-$TOOLS/kubernetes/bin}
[ -x "$reference/kube-apiserver" ] || skip "it needs kube-apiserver and etcd"
finish() {
    # shellcheck disable=SC2046 # a word for each process
    kill -KILL $(jobs -p) || true
    [ -e differences.jsonl ] || tail -n 5 ./*.log
    [ -z "${KEEP_LOGS:-}" ] || cp differences.jsonl "$KEEP_LOGS"
}
trap finish EXIT
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout key -out crt -subj /O=system:masters/CN=admin \
    -addext subjectAltName=IP:127.0.0.1 2>/dev/null
ask() { curl -sf --cacert crt --cert crt --key key -H 'Content-Type: application/json' "https://127.0.0.1:$1" "${@:2}"; }
# start PROGRAMS PORT [FLAG...]
start() {
    local etcd=http://127.0.0.1:$(($2 + 1))
    "$1/etcd" "--data-dir=$PWD/data$2" "--listen-client-urls=$etcd" "--advertise-client-urls=$etcd" \
        "--listen-peer-urls=http://127.0.0.1:$(($2 + 2))" &>"etcd$2.log" &
    wait_for 60 curl -sf "$etcd/health"
    "$1/kube-apiserver" "--etcd-servers=$etcd" --bind-address=127.0.0.1 "--secure-port=$2" --tls-cert-file=crt \
        --tls-private-key-file=key --client-ca-file=crt --authorization-mode=RBAC --allow-privileged=true \
        --service-account-issuer=https://issuer.example --service-account-signing-key-file=key --service-account-key-file=crt \
        --service-cluster-ip-range=10.0.0.0/16 --disable-admission-plugins=ServiceAccount "${@:3}" &>"api$2.log" &
    wait_for 300 ask "$2/readyz"
    jq .definition "$ROOT/e2e/data/differential-custom.json" | ask "$2/apis/apiextensions.k8s.io/v1/customresourcedefinitions" -d @- >/dev/null
    wait_for 60 eval "ask $2/openapi/v2 | grep -c com.example.v1.Widget"
}
ours=$((E2E_PORT + 40)) theirs=$((E2E_PORT + 44))
start "$("$KATENA" envtest assets)" $ours
# These are off in the reference's release, and on in the one that katena serves.
gates=(MaxUnavailableStatefulSet HostnameOverride ContainerRestartRules ImageVolume EnvFiles RelaxedServiceNameValidation
    StrictIPCIDRValidation HPAConfigurableTolerance HPAScaleToZero DRAConsumableCapacity DRADeviceBindingConditions
    DRAExtendedResource DRADeviceTaints DRAPartitionableDevices ClusterTrustBundle ClusterTrustBundleProjection PodCertificateRequest
    MutableCSINodeAllocatableCount DeploymentReplicaSetTerminatingReplicas SELinuxMount)
start "$reference" $theirs --advertise-address=192.0.2.1 --endpoint-reconciler-type=none "--feature-gates=$(printf '%s=true,' "${gates[@]}")"
"$ROOT/e2e/clients/differential.py" $ours $theirs "${COUNT:-20000}" "${SEED:-1}"
