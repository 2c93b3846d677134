# The property test of `katena undo`: after the undo of a mistake on a running application, the answers are at once those from
# before. All of these mistakes can be undone; long/undo-recovery has those for which the command has to say why not.
# shellcheck disable=SC2016 # the containers expand these
. "$ROOT/e2e/lib/undo.sh"

MISTAKES=(image command env config secret file optional account autoscaler limits quota scale deletion selector backend policy cordon)
EVENTS=(none pod pods container)

# server KIND NAME SCRIPT EDIT: a workload with its Service. It answers with what SCRIPT printed at the start, and with the present
# contents of /live. EDIT is a jq filter, in which P is the pod spec and C the container.
server() {
    local script="mkdir -p /www/cgi-bin; { $3; } >/start"'
        printf "#!/bin/sh\necho; cat /start /live/*" >/www/cgi-bin/page; chmod +x /www/cgi-bin/page
        trap exit TERM; httpd -f -p 8080 -h /www & wait'
    jq -n --arg kind "$1" --arg name "$2" --arg script "$script" 'def P: .spec.template.spec; def C: P.containers[0];
        {apiVersion: "v1", kind: "Service", metadata: {$name}, spec: {selector: {app: $name}, ports: [{port: 8080}]}},
        ({apiVersion: "apps/v1", $kind, metadata: {$name}, spec: {selector: {matchLabels: {app: $name}}, template: {
            metadata: {labels: {app: $name}}, spec: {terminationGracePeriodSeconds: 1, containers: [{name: "c",
                image: "katena.local/busybox:1", imagePullPolicy: "Never", command: ["sh", "-ec", $script],
                readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 1}}]}}}} | '"$4)" | k apply -f -
    k rollout status "$1/$2" --timeout 180s
}

page() { curl -fsS -m 20 --noproxy '*' "http://$1:8080/cgi-bin/page"; }
service_page() { page "$(field "service/$1" '{.spec.clusterIP}')"; }
pods() { k get pods -l app=web -o json | jq -r ".items[] | select(.metadata.deletionTimestamp | not) | $1"; }

# install KIND: `web` reads its settings in every way, and does not start without `db`.
install() {
    WEB=${1,,}/web
    k create configmap settings --from-literal MODE=good --from-literal file=good
    k create configmap extra --from-literal EXTRA=good
    k create secret generic login --from-literal password=good
    k create serviceaccount web
    server Deployment db 'echo rows' .
    server "$1" web 'echo $MODE $EXTRA $PASSWORD $OWN $LIMIT; cat /file; timeout 3 wget -qO- db:8080/cgi-bin/page' '
        if .kind == "DaemonSet" then . else .spec.replicas = 2 end | P.serviceAccountName = "web"
        | P.volumes = [{name: "v", configMap: {name: "settings", items: [{key: "file", path: "file"}]}}]
        | C.volumeMounts = [{name: "v", mountPath: "/live"}, {name: "v", mountPath: "/file", subPath: "file"}]
        | C.envFrom = [{configMapRef: {name: "extra", optional: true}}]
        | C.env = [{name: "MODE", valueFrom: {configMapKeyRef: {name: "settings", key: "MODE"}}},
            {name: "PASSWORD", valueFrom: {secretKeyRef: {name: "login", key: "password"}}},
            {name: "LIMIT", valueFrom: {resourceFieldRef: {resource: "limits.memory"}}}]'
    wait_for 60 service_page web
}

# Of the Services, of each pod, and of the API to each pod's token.
answers() {
    local name address
    service_page web
    service_page db
    pods '"\(.metadata.name) \(.status.podIP)"' | while read -r name address; do
        page "$address"
        k exec "$name" -- cat /var/run/secrets/kubernetes.io/serviceaccount/token | jq -R '{spec: {token: .}}' |
            k create --raw /apis/authentication.k8s.io/v1/tokenreviews -f - | jq .status.authenticated
    done
}

create() { printf '%s\n' "apiVersion: $1" "kind: $2" "metadata: {name: wrong}" "spec: $3" | k create -f -; }

make_mistake() {
    case $WEB:$1 in
    *:image) k set image "$WEB" c=katena.local/busybox:typo ;;
    *:command) k patch "$WEB" -p 'spec: {template: {spec: {containers: [{name: c, command: ["false"]}]}}}' ;;
    *:env) k set env "$WEB" OWN=wrong ;;
    *:config) k patch configmap settings -p 'data: {MODE: wrong}' ;;
    *:secret) k patch secret login -p 'stringData: {password: wrong}' ;;
    *:file) k patch configmap settings -p 'data: {file: wrong}' ;;
    *:optional) k delete configmap extra ;;
    *:account) k delete serviceaccount web ;;
    daemonset/*:autoscaler | daemonset/*:scale) k patch "$WEB" -p 'spec: {template: {spec: {nodeSelector: {disk: none}}}}' ;;
    *:autoscaler) k autoscale "$WEB" --max 1 && wait_equal 90 1 field "$WEB" '{.spec.replicas}' ;;
    *:scale) k scale "$WEB" --replicas 0 ;;
    *:limits) create v1 LimitRange '{limits: [{type: Container, default: {memory: 50Mi}}]}' ;;
    *:quota) k create quota wrong --hard pods=0 ;;
    *:deletion) k delete "$WEB" service/web secret/login ;;
    *:selector) k set selector service db app=typo ;;
    *:backend) k delete deployment db ;;
    *:policy) create networking.k8s.io/v1 NetworkPolicy '{podSelector: {}, policyTypes: [Ingress, Egress]}' ;;
    *:cordon) k cordon "$(pods .spec.nodeName | sort -u)" ;;
    esac
}

# What happens before the mistake is noticed. The mistake may have left no pod or container for it.
cause_event() {
    local first
    first=$(pods .metadata.name | sed -n 1p)
    case ${first:+$1} in
    pod) k delete pod "$first" --ignore-not-found ;;
    pods) k delete pods -l app=web --ignore-not-found ;;
    container) k exec "$first" -- kill 1 || true ;;
    esac
}

starting_pods() { pods 'select(.spec.nodeName and (.status.containerStatuses[0] | .state == null or .state.waiting.reason == "ContainerCreating"))'; }

# try MISTAKE EVENT: undoes it by its ID or by the time, as $RANDOM decides.
try() {
    local before after target=(--namespace "$NS" --to "$(now)")
    echo "$WEB: mistake $1, event $2 (at $SECONDS s)"
    before=$(answers)
    make_mistake "$1"
    if ((RANDOM % 3)) || [ "$1" = cordon ]; then target=("$(last_change)"); fi
    cause_event "$2"
    wait_equal 120 "" starting_pods
    undo "${target[@]}"
    after=$(answers 2>&1) || true
    check_equal "$after" "$before"
}

# try_each KIND: every mistake once, with random events.
try_each() {
    local i first
    echo "seed ${SEED:=$RANDOM}"
    RANDOM=$SEED first=$RANDOM
    install "$1"
    for i in "${!MISTAKES[@]}"; do try "${MISTAKES[(first + i) % ${#MISTAKES[@]}]}" "${EVENTS[RANDOM % ${#EVENTS[@]}]}"; done
}
