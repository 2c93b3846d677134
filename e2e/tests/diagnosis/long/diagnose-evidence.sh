# Manifests that never worked, on an agent and the second of two servers: a finding has to name the object or field.
# What is healthy has none. FAULTS="verb subpath" runs only those.
#
# Tier: long
# Areas: diagnosis
# Tools: gateway-api
# shellcheck disable=SC2016 # the containers expand these
. "$ROOT/e2e/lib/agents.sh"
. "$ROOT/e2e/lib/diagnose.sh"
echo "nameserver 10.99.0.254" >resolv.conf # a closed port of this test
NET_OPTIONS=(--resolv-conf "$PWD/resolv.conf")
trap net_finish EXIT
net_begin 3
NET_COUNT=2 net_cluster_start
net_agent_start 3 "${NET_OPTIONS[@]}"
KUBECONFIG=$(net_config 1)
k create namespace "$NS" # run_test deletes it
k apply --server-side -f "$TOOLS/gateway-api/gateway-api.yaml" >/dev/null

# pod SCRIPT [EDIT]: the pod `main`, on the agent. EDIT is as APP_EDIT.
pod() {
    jq -n --arg script "$1" 'def C: .containers[0];
        def mount(path; source): .volumes += [{name: "v"} + source] | C.volumeMounts += [{name: "v", mountPath: path}];
        {apiVersion: "v1", kind: "Pod", metadata: {name: "main", labels: {app: "main"}}, spec: ({nodeName: "node3", terminationGracePeriodSeconds: 1,
         containers: [{name: "app", image: "katena.local/busybox:1", command: ["sh", "-c", $script]}]} | '"${2:-.}"')}' | k create -f -
}
client() { pod 'while sleep 3; do timeout 4 wget -qO /dev/null "$URL"; done' "C.env = [{name: \"URL\", value: \"$1\"}] | ${2:-.}"; }
api_client() { pod "while :; do /kubectl get --raw $1 >/dev/null; sleep 8; done" "mount(\"/kubectl\"; {hostPath: {path: \"$(realpath "$KUBECTL")\"}}) | ${2:-.}"; }
object() { printf '%s\n' "apiVersion: $1" "kind: $2" "metadata: {name: $3}" "$4" | k create -f -; }
settings() { k create configmap settings --from-literal=app.conf=true; }
expect() { echo "$1" >"$NS.wanted"; }

# define GROUP KIND
define() {
    object apiextensions.k8s.io/v1 CustomResourceDefinition "${2,,}s.$1" "spec: {group: $1, scope: Namespaced,
        names: {kind: $2, plural: ${2,,}s}, versions: [{name: v1alpha1, served: true, storage: true,
        schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]}"
}
define example.com Service
wait_for 90 k get gatewayclass katena
wait_equal 60 "No problems found." "$KATENA" diagnose

# ---- references, conditions and Events ----

fault_custom() {
    object example.com/v1alpha1 Service one 'spec: {login: {secretRef: {name: gone}}}
status: {conditions: [{type: Ready, status: "False", message: cannot read gone}]}'
    expect 'Service.example.com custom/one .* spec.login.secretRef'
}
fault_condition() {
    object example.com/v1alpha1 Service one 'status: {conditions: [{type: Ready, status: "False", message: the licence has expired}]}'
    expect 'Ready=False: the licence'
}
fault_listener() {
    object gateway.networking.k8s.io/v1 Gateway front 'spec: {gatewayClassName: katena, listeners: [{name: http, port: 80, protocol: HTTP}]}'
    object gateway.networking.k8s.io/v1 HTTPRoute shop 'spec: {parentRefs: [{name: front, sectionName: web}]}'
    expect 'Accepted=False: NoMatchingParent'
}
fault_middleware() {
    app
    k create ingress web --rule "$NS.example/*=web:80" --annotation "traefik.ingress.kubernetes.io/router.middlewares=$NS-auth@kubernetescrd"
    expect 'middleware-auth'
}
fault_conflict() {
    app
    k expose deployment web --name other --port 8080
    k create ingress one --rule "$NS.example/*=web:80"
    k create ingress two --rule "$NS.example/*=other:8080"
    expect 'Event Conflict'
}
fault_webhook() {
    object admissionregistration.k8s.io/v1 ValidatingWebhookConfiguration old "webhooks: [{name: old.example.com, sideEffects: None,
        admissionReviewVersions: [v1], clientConfig: {service: {namespace: default, name: gone}},
        namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: $NS}},
        rules: [{apiGroups: [''], apiVersions: [v1], operations: [CREATE], resources: [secrets]}]}]"
    expect 'Service default/gone does not exist'
}
fault_directory() {
    settings
    pod 'cat /app.conf && sleep 999' 'mount("/app.conf"; {configMap: {name: "settings"}})'
    expect 'volumeMounts\[v\].subPath'
}
fault_router() {
    app
    object traefik.io/v1alpha1 IngressRoute web 'spec: {routes: [{kind: Rule, match: "Host(`router.example`)", services: [{name: web, port: 8080}]}]}'
    expect 'IngressRoute .* has no port 8080'
}
fault_autoscaler() {
    app
    k autoscale deployment web --max 2
    expect 'missing request'
}
fault_volume() {
    object v1 PersistentVolume small 'spec: {storageClassName: manual, accessModes: [ReadWriteOnce], capacity: {storage: 1Mi}, hostPath: {path: /unused}}'
    object v1 PersistentVolumeClaim data 'spec: {storageClassName: manual, accessModes: [ReadWriteOnce], resources: {requests: {storage: 2Mi}}}'
    expect 'PersistentVolume small .*capacity'
}
fault_subpath() {
    settings
    pod 'cat /app.conf && sleep 999' 'mount("/app.conf"; {configMap: {name: "settings"}}) | C.volumeMounts[0].subPath = "app.cfg"'
    expect 'has no key app.cfg'
}
fault_trash() {
    local spec='spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 32Mi}}}'
    object v1 PersistentVolumeClaim 'data, annotations: {volume.kubernetes.io/selected-node: node3}' "$spec"
    k wait --for 'jsonpath={.status.phase}=Bound' pvc/data --timeout 120s
    k delete pvc data
    object v1 PersistentVolumeClaim data "$spec"
    expect 'katena volume trash restore pvc-'
}

# ---- hops ----

fault_name() {
    k create secret generic address --from-literal=URL=http://db/
    pod 'while sleep 2; do wget -q "$URL" 2>/dev/null; done' 'C.envFrom = [{secretRef: {name: "address"}}]'
    expect 'cannot resolve db.* Service name/db does not exist'
}
fault_domain() {
    app
    client "http://web.$NS.svc.cluster.lan/" '.nodeName = "node2"'
    expect "cluster's domain"
}
fault_resolver() {
    app
    client http://web/ '.dnsPolicy = "Default"'
    expect 'dnsPolicy Default'
}
fault_port() {
    app
    client http://web:8080/
    expect 'env\[URL\]'
}
fault_policy() {
    object networking.k8s.io/v1 NetworkPolicy web 'spec: {podSelector: {}, ingress: [{from: [{podSelector: {}}], ports: [{port: 80}]}]}'
    app
    client http://web/
    expect 'spec.ingress\[0\].ports'
}
fault_egress() {
    object networking.k8s.io/v1 NetworkPolicy closed 'spec: {podSelector: {}, policyTypes: [Egress]}'
    api_client /version
    expect 'egress/closed blocks .* 6443'
}

# ---- the API ----

fault_verb() {
    k create role reader --verb get --resource pods
    k create rolebinding reader --role reader --serviceaccount "$NS:default"
    api_client "/api/v1/namespaces/$NS/pods"
    expect 'rules\[0\].verbs of Role verb/reader'
}
fault_token() {
    pod 'cat /var/run/secrets/kubernetes.io/serviceaccount/token' '.automountServiceAccountToken = false'
    expect automountServiceAccountToken
}

# ---- logs ----

fault_mode() {
    settings
    pod : 'mount("/conf"; {configMap: {name: "settings"}}) | C.command = ["/conf/app.conf"]'
    expect defaultMode
}
fault_crlf() {
    k create configmap script --from-literal start=$'#!/bin/sh\r\nsleep 999\r\n'
    pod : 'mount("/script"; {configMap: {name: "script", defaultMode: 493}}) | C.command = ["/script/start"]'
    expect 'script start .*CRLF'
}
fault_user() {
    pod 'mkdir /cache && sleep 999' '.securityContext.runAsUser = 1000'
    expect securityContext.runAsUser
}
fault_twice() {
    pod 'httpd -f -p 8080' '.containers += [C | .name = "second"]'
    expect 'share their ports'
}
fault_localhost() {
    client http://localhost:5432/
    expect 'connects to localhost'
}
fault_sidecar() {
    pod 'sleep 999' '.restartPolicy = "Never" | .containers += [C | .name = "work" | .command = ["true"]]'
    expect 'app keeps running'
}

healthy() {
    app 'sleep 12' db
    app '(while sleep 1; do echo "INFO 0 errors, 2 timed out"; echo "ERROR no such user"; nslookup db >/dev/null; done) &'
    client "http://db.$NS.svc.cluster.local/"
    k create job once --image katena.local/busybox:1 -- true
    k create cronjob report --image katena.local/busybox:1 --schedule '* * * * *' -- true
    k create poddisruptionbudget web --selector app=web --max-unavailable 1
    k create ingress web --rule "$NS.example/*=web:80"
    object gateway.networking.k8s.io/v1 Gateway front 'spec: {gatewayClassName: katena, listeners: [{name: http, port: 8088, protocol: HTTP}]}'
    object gateway.networking.k8s.io/v1 HTTPRoute shop 'spec: {parentRefs: [{name: front}], rules: [{backendRefs: [{name: web, port: 80}]}]}'
    k rollout restart deployment/db
}

is_named() { diagnose | tee "$NS.out" | grep -vE '^ *(Output|Note):' | grep -E -f "$NS.wanted" >/dev/null; }

healthy
read -ra left <<<"${FAULTS:-$(compgen -A function fault_ | cut -d_ -f2 | xargs)}"
for fault in "${left[@]}"; do
    k create namespace "$fault"
    NS=$fault "fault_$fault"
done
for ((deadline = SECONDS + 150; ${#left[@]} && SECONDS < deadline; )); do
    check_equal "$(first_line)" "No problems found."
    for i in "${!left[@]}"; do
        if NS=${left[i]} is_named; then unset 'left[i]'; fi
    done
    sleep 5
done
tail -n 20 ./*.out
check_equal "${left[*]}" ""

[ -z "${FAULTS:-}" ] || exit 0
echo "what is recorded of a pod needs the right to its logs, and the trash the right to list it"
"$KATENA" kubeconfig --data-dir "$(net_dir 1)" --user guest >guest.yaml
k create clusterrole guest --verb list --resource pods,services,persistentvolumeclaims
k create clusterrolebinding guest --clusterrole guest --user guest
for fault in name verb custom trash; do
    NS=$fault wait_equal 30 "No problems found." first_line --kubeconfig guest.yaml
done
check_contains "$(diagnose --kubeconfig guest.yaml)" "may not get pods/log"

echo "a finding ends with its fault"
k -n verb create rolebinding view --clusterrole view --serviceaccount verb:default
NS=verb wait_equal 30 "No problems found." first_line
"$KATENA" volume trash purge trash/data
NS=trash wait_equal 30 "No problems found." first_line
