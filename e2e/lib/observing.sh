# What the tests of ServiceObjectives and Oracles share. The web server serves the folder www, and the sensor of each node
# prints the file sensors/NODE.
. "$ROOT/e2e/lib/netns.sh"
# shellcheck disable=SC2034 # netns.sh's
NET_OPTIONS=(--disable ingress)
trap net_finish EXIT
mkdir www sensors
echo hello >www/index.html

# Both ask node $AT, or else node 1.
k() { nk "${AT:-1}" "$@"; }
katena() { "$KATENA" "$@" --data-dir "$(net_dir "${AT:-1}")"; }

# web_start NODE
web_start() {
    k apply -f - <<YAML
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      nodeSelector: {kubernetes.io/hostname: $1}
      terminationGracePeriodSeconds: 0
      volumes: [{name: www, hostPath: {path: $PWD/www}}]
      containers:
      - {name: c, image: "katena.local/busybox:1", command: [httpd, -f, -p, "8080", -h, /www], volumeMounts: [{name: www, mountPath: /www}],
         readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 1, timeoutSeconds: 10}}
YAML
    k expose deployment web --port 80 --target-port 8080
    k rollout status deployment web --timeout 180s
}

# objective NAME SPEC [OPTION...]: SPEC is an object in jq's syntax.
objective() {
    jq -n --arg name "$1" '{apiVersion: "katena.io/v1alpha1", kind: "ServiceObjective", metadata: {$name},
        spec: ({service: "web", everySeconds: 5, latencyMillis: 2500} + '"$2"')}' | k apply "${@:3}" -f -
}

# oracle NAME [OPTION...]
oracle() {
    k apply "${@:2}" -f - <<YAML
apiVersion: katena.io/v1alpha1
kind: Oracle
metadata: {name: $1}
spec:
  everySeconds: 5
  template:
    spec:
      terminationGracePeriodSeconds: 0
      volumes: [{name: sensors, hostPath: {path: $PWD/sensors}}]
      containers:
      - name: read
        image: katena.local/busybox:1
        command: [sh, -c, 'while true; do cat /sensors/\$NODE; sleep 1; done']
        env: [{name: NODE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}]
        volumeMounts: [{name: sensors, mountPath: /sensors}]
YAML
}

# sensors TEXT...: one for each node.
sensors() {
    local i
    for i in $(seq $#); do echo "${!i}" >"sensors/node$i"; done
}

field() { k get "$1" -o json | jq -r "$2"; }
condition() { field "$1" ".status.conditions[]? | select(.type == \"$2\") | \"\(.status) \(.reason) \(.message)\""; }
await_state() { wait_equal 120 "$2" field "slo/$1" .status.current; }
problems() { k get --raw /katena/v1/ui/troubles; }

# Node I signs that the web server is down, since its own firewall rejects its probes.
witness_lies() { in_net "$1" nft 'table ip liar { chain out { type filter hook output priority 0; tcp dport 8080 reject; }; }'; }
witness_is_honest() { in_net "$1" nft delete table ip liar; }

# await_probes I: until node I has probed three more times.
await_probes() {
    in_net "$1" nft 'table ip probes { chain out { type filter hook output priority -1; tcp dport 8080 tcp flags == syn counter; }; }'
    wait_for 120 has_probed "$1"
    in_net "$1" nft delete table ip probes
}
has_probed() { in_net "$1" nft list table ip probes | grep -E 'packets ([3-9]|[0-9]{2})'; }

# replicas_start: a web server on each node, which serves the folder www/NODE.
replicas_start() {
    local i
    for i in $(seq "$NET_COUNT"); do install -D www/index.html "www/node$i/index.html"; done
    k create -f - <<YAML
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      terminationGracePeriodSeconds: 0
      volumes: [{name: www, hostPath: {path: $PWD/www}}]
      containers:
      - {name: web, image: "katena.local/busybox:1", command: [httpd, -f, -p, "8080", -h, '/www/\$(NODE)'],
         env: [{name: NODE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}], volumeMounts: [{name: www, mountPath: /www}],
         readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 1, timeoutSeconds: 10}}
YAML
    k create service clusterip web --tcp 80:8080
    k rollout status daemonset web --timeout 180s
}

# certificate HOST DAYS: the Secret tls, signed by ca.crt.
certificate() {
    local key=(-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes)
    [ -f ca.crt ] || openssl req -x509 "${key[@]}" -subj /CN=ca -keyout ca.key -out ca.crt
    openssl req "${key[@]}" -subj "/CN=$1" -addext "subjectAltName=DNS:$1" -keyout tls.key |
        openssl x509 -req -CA ca.crt -CAkey ca.key -copy_extensions copy -days "$2" -out tls.crt
    k create secret generic tls --type kubernetes.io/tls --from-file tls.crt,tls.key,ca.crt --dry-run=client -o json | k apply -f -
}

# series OBJECTIVE NAME: the value of its first series katena_objective_NAME.
series() { k get --raw /metrics | grep "^katena_objective_$2{.*objective=\"$1\"" | awk 'NR == 1 {print $2}'; }
