# The flags of k3s' hardening guide take effect, and so do the other implemented ones and a KubeletConfiguration.
#
# Tier: full
# Areas: security
pod() { k run "$1" --image katena.local/busybox:1 --restart Never "${@:2}"; }
admitted() { pod p --dry-run=server "$@"; }
pod older --command -- sleep 3000
k wait --for=condition=Ready pod/older --timeout=120s

cat >admission.yaml <<'YAML'
apiVersion: apiserver.config.k8s.io/v1
kind: AdmissionConfiguration
plugins:
- name: PodSecurity
  configuration:
    apiVersion: pod-security.admission.config.k8s.io/v1beta1
    kind: PodSecurityConfiguration
    defaults: {enforce: baseline, warn: restricted, warn-version: latest}
    exemptions: {usernames: [trusted], runtimeClasses: [], namespaces: [kube-system]}
- {name: EventRateLimit, path: events.yaml}
YAML
echo '{kind: Configuration, limits: [{type: User, qps: 1, burst: 5}]}' >events.yaml
echo '{apiVersion: audit.k8s.io/v1, kind: Policy, rules: [{level: Metadata}]}' >audit.yaml
kubelet_config() { echo "{apiVersion: kubelet.config.k8s.io/v1beta1, kind: KubeletConfiguration, $1}"; }
mkdir kubelet.d
kubelet_config "maxPods: 60, podPidsLimit: 20, systemReserved: {memory: 100Mi}, cpuManagerPolicy: static" >kubelet.yaml
kubelet_config "maxPods: 70, podPidsLimit: 30, systemReserved: {cpu: 1m}, seccompDefault: true" >kubelet.d/10-site.conf
node_configure "secrets-encryption: true
node-label: [first=1]
kube-apiserver-arg:
- enable-admission-plugins=NodeRestriction,EventRateLimit,DenyServiceExternalIPs
- admission-control-config-file=$PWD/admission.yaml
- audit-log-path=$PWD/logs/api/audit.log
- audit-policy-file=$PWD/audit.yaml
- service-account-extend-token-expiration=false
- service-account-max-token-expiration=2h
- service-account-issuer=https://shop.example
kube-controller-manager-arg: [terminated-pod-gc-threshold=1]
kubelet-arg:
- max-pods=80
- node-labels=second=2
- config-dir=$PWD/kubelet.d
- config=$PWD/kubelet.yaml
- streaming-connection-idle-timeout=5m
- tls-cipher-suites=TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384,TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384"
check_contains "$(grep 'is ignored' "$E2E_DIR/katena.log")" "kubelet.yaml: cpuManagerPolicy is ignored"
check_equal "$(grep -o '[^ ]* is ignored' "$E2E_DIR/katena.log" | sort -u | wc -l)" 1

echo "flags override drop-ins, and these the file"
node() { k get nodes -o json | jq -r ".items[0] | $1"; }
wait_equal 60 "80 1 2" node '"\(.status.capacity.pods) \(.metadata.labels.first) \(.metadata.labels.second)"'
check_equal "$(node '[.status.capacity, .status.allocatable | .memory[:-2] | tonumber] | .[0] - .[1]')" 102400

echo "a new pod has a limit of processes and a seccomp profile, and an older one runs on"
# shellcheck disable=SC2016 # of the pod's shell
pod newer --command -- sh -c 'grep Seccomp: /proc/self/status; for i in $(seq 40); do sleep 100 & echo "started $i"; done'
wait_contains 120 "can't fork" k logs newer
check_contains "$(k logs newer)" $'Seccomp:\t2'
check_contains "$(k logs newer)" "started 25"
check_output_lacks "started 30" k logs newer
check_contains "$(k exec older -- grep Seccomp: /proc/self/status)" $'\t0'

echo "only the newest of the ended pods is kept"
pod last --command -- true
k wait --for=delete pod/newer --timeout=120s

echo "Pod Security"
check_fails 'violates PodSecurity "baseline:latest"' admitted --privileged
check_contains "$(admitted 2>&1)" 'would violate PodSecurity "restricted:latest"'
admitted --privileged -n kube-system
admitted --privileged --as trusted --as-group system:masters
k label namespace "$NS" pod-security.kubernetes.io/enforce=privileged
admitted --privileged

echo "Events"
events() { for i in $(seq "$2"); do echo "---
{apiVersion: v1, kind: Event, metadata: {name: $1$i}, involvedObject: {namespace: $NS}}"; done | k --as "$1" --as-group system:masters create -f -; }
check_fails "limit reached on type User for key noisy" events noisy 200
events quiet 5

echo "Services and tokens"
check_fails DenyServiceExternalIPs k create -f - <<<'{apiVersion: v1, kind: Service, metadata: {name: s},
    spec: {ports: [{port: 80}], externalIPs: [192.0.2.1]}}'
token=$(k create token default --duration 100h)
claims() { jq -Rr 'split(".")[1] | gsub("-"; "+") | gsub("_"; "/") | @base64d | fromjson | "\(.iss) \(.exp - .iat)"' <<<"$1"; }
check_equal "$(claims "$token")" "https://shop.example 7200"
check_equal "$(claims "$(k create token default --duration 3607s --bound-object-kind Pod --bound-object-name older)")" \
    "https://shop.example 3607"
review() { k create -o 'jsonpath={.status.authenticated}' -f - <<<"{apiVersion: authentication.k8s.io/v1, kind: TokenReview, spec: {token: $1}}"; }
check_equal "$(review "$token")" true
check_equal "$(review "$(k exec older -- cat /var/run/secrets/kubernetes.io/serviceaccount/token)")" true
test -s logs/api/audit.log

echo "cipher suites"
server=$(k config view --minify -o 'jsonpath={..server}')
handshake() { openssl s_client -connect "$1" -tls1_2 -cipher "ECDHE-ECDSA-$2" </dev/null; }
for address in "${server#https://}" "127.0.0.1:$(node .status.daemonEndpoints.kubeletEndpoint.Port)"; do
    check_contains "$(handshake "$address" AES256-GCM-SHA384 2>&1)" "Cipher is ECDHE-ECDSA-AES256"
    check_fails "Cipher is (NONE)" handshake "$address" AES128-GCM-SHA256
done

echo "images are always pulled"
node_configure "kube-apiserver-arg: [enable-admission-plugins=AlwaysPullImages]"
check_equal "$(admitted --image-pull-policy Never -o 'jsonpath={..imagePullPolicy}')" Always
check_fails "may not change" k set image pod/older older=other:1
k label pod older still=changeable
node_configure
