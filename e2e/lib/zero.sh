# What the tests of scale to zero share. All use the cluster and the namespace of `k`.
. "$ROOT/hack/lib/image.sh"

# who_install DATA_DIR...: gives these nodes the image of who.c.
who_install() {
    local dir
    mkdir who
    tar -xOf "$ROOT/build/images/busybox.tar" layer.tar | tar -C who -x
    gcc -static -o who/bin/who-server "$ROOT/e2e/fakes/who.c"
    image_pack who.tar katena.local/who:1 who /bin/sh
    for dir in "$@"; do install -D who.tar "$dir/who.tar" && mkdir -p "$dir/images" && mv "$dir/who.tar" "$dir/images/"; done
}

# workload NAME [FILTER], service NAME WORKLOAD [FILTER]: print a manifest. The filter is jq's.
workload() {
    jq -n --arg name "$1" '{apiVersion: "apps/v1", kind: "Deployment", metadata: {name: $name, annotations: {"katena.io/idle-after": "2s"}},
        spec: {selector: {matchLabels: {app: $name}}, template: {metadata: {labels: {app: $name}}, spec: {containers: [
            {name: "c", image: "katena.local/who:1", command: ["who-server", "300"], ports: [{name: "http", containerPort: 8080}]}]}}}} |'"${2:-.}"
}
service() {
    jq -n --arg name "$1" --arg app "$2" '{apiVersion: "v1", kind: "Service", metadata: {name: $name},
        spec: {selector: {app: $app}, ports: [{name: "http", port: 80, targetPort: "http"}]}} |'"${3:-.}"
}

cluster_ip() { k get service "$1" -o 'jsonpath={.spec.clusterIP}'; }
pods_of() { k get pods -l "app=$1" -o "jsonpath={.items[*]${2:-.metadata.name}}"; }
sleep_reason() { k get "$1" -o 'jsonpath={.status.conditions[?(@.type=="Asleep")].reason}'; }

# falls_asleep KIND/NAME: waits until it has no pod.
falls_asleep() {
    k wait --for=condition=Asleep --timeout=180s "$1" >/dev/null
    wait_equal 120 "" pods_of "${1#*/}"
}

# One attempt, so a refused connection fails.
FETCH=(curl -gf --no-progress-meter -m 100 --noproxy '*')
fetch() { "${FETCH[@]}" "$@"; }

# hundred HOST [OPTION...]: how many of 100 simultaneous connections are answered.
hundred() {
    fetch --parallel --parallel-immediate --parallel-max 100 --no-globoff -o /dev/null -w '%{http_code}\n' "${@:2}" "http://$1/?[1-100]" | grep -cx 200
}

# ask_on FD: one request on an open connection.
ask_on() {
    echo >&"$1"
    timeout 100 head -4 <&"$1" | tail -1
}

# problems REASON: how many the health checks report.
problems() { k get --raw '/metrics?troubles=true' | sed -n "s/^katena_troubles{reason=\"$1\"} //p"; }
