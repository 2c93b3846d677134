# While a server's control plane hangs, or is dead and cannot start, probes run, containers restart with their current
# Secrets, and names resolve, also after the DNS server has died. A pod that loses its sandbox runs in a new one, unless a
# NetworkPolicy selects it. The control plane is started again, and then learns what has happened. No other container restarts.
#
# Tier: full
# Areas: node, pods
expect_crashes
squatter=
finish() {
    [ -z "$squatter" ] || kill "$squatter" 2>/dev/null || true
    kill -CONT "$(node_pid)"
}
trap finish EXIT
child() { pgrep -P "$(node_pid)" -x "katena-$1"; }
children() { pgrep -P "$1" -x "$2" || [ $? = 1 ]; }
# The process that holds the namespaces of a pod.
sandbox_of() {
    local network pid
    network=$(k exec "$1" -- readlink /proc/self/ns/net)
    for pid in $(pgrep -x pause); do [ "$(readlink "/proc/$pid/ns/net")" != "$network" ] || echo "$pid"; done
}
ready_count() { grep -c "server: ready" "$E2E_DIR/katena.log"; }
restarts() { k get pods -o 'jsonpath={range .items[*]}{.metadata.name}={.status.containerStatuses[0].restartCount} {end}'; }

k create secret generic password --from-literal value=first
k create service clusterip db --tcp 5432
db=$(k get service db -o 'jsonpath={.spec.clusterIP}')
# Each start of a container appends what it was given, and what the Service's name resolves to.
k create -f - <<<'{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: guarded},
    spec: {podSelector: {matchLabels: {name: guarded}}}}'
for name in hang crash steady guarded; do
    mkdir "$name"
    k create -f - <<YAML
apiVersion: v1
kind: Pod
metadata: {name: $name, labels: {name: $name}}
spec:
  terminationGracePeriodSeconds: 0
  volumes: [{name: v, hostPath: {path: $TEST_DIR/$name}}]
  containers:
    - name: c
      image: katena.local/busybox:1
      command:
        - sh
        - -c
        - |
          rm -f /v/sick
          until address=\$(nslookup -type=a db.$NS.svc.cluster.local | grep -oF "\$DB_SERVICE_HOST"); do sleep 1; done
          echo "\$PASSWORD \$address" >>/v/starts
          exec sleep 9999
      env:
        - {name: PASSWORD, valueFrom: {secretKeyRef: {name: password, key: value}}}
        - {name: ABSENT, valueFrom: {configMapKeyRef: {name: absent, key: value, optional: true}}}
      volumeMounts: [{name: v, mountPath: /v}]
      livenessProbe: {exec: {command: [test, "!", -e, /v/sick]}, periodSeconds: 1, failureThreshold: 1, timeoutSeconds: 30}
YAML
done
for name in hang crash steady guarded; do wait_equal 120 "first $db" cat "$name/starts"; done

echo "after a reload the kubelet has read nothing that the pods refer to"
node_configure
k patch secret password -p '{"stringData": {"value": "second"}}'
kubelet=$(child kubelet)

echo "a control plane that hangs"
before=$(ready_count)
control=$(child control)
kill -STOP "$control"
touch hang/sick
wait_equal 120 "second $db" tail -1 hang/starts
wait_equal 120 $((before + 1)) ready_count
check_contains "$(<"$E2E_DIR/katena.log")" "the control plane hangs"
wait_equal 60 "crash=0 guarded=0 hang=1 steady=0 " restarts

echo "one that has crashed, and cannot start while its port is taken"
k patch secret password -p '{"stringData": {"value": "third"}}'
control=$(child control)
dns=$(pgrep -P "$control" -x katena-dns)
sandboxes=("$(sandbox_of crash)" "$(sandbox_of guarded)")
kill -STOP "$(node_pid)"
kill -KILL "$control"
wait_for 30 eval "! pid_running $control"
python3 -c 'import socket, sys, time; s = socket.create_server(("", int(sys.argv[1]))); time.sleep(600)' "$E2E_PORT" &
squatter=$!
wait_for 30 eval "! port_free $E2E_PORT"
kill -CONT "$(node_pid)"
wait_for 60 grep -q "the control plane has failed with status 1" "$E2E_DIR/katena.log"
touch crash/sick
wait_equal 120 "third $db" tail -1 crash/starts

echo "meanwhile the DNS server dies"
kill -KILL "$dns"
wait_for 30 eval "! pid_running $dns"
touch crash/sick
wait_equal 60 3 grep -c . crash/starts

echo "and two pods lose their sandboxes"
kill -KILL "${sandboxes[@]}"
wait_equal 60 4 grep -c . crash/starts
wait_for 60 grep -q "guarded.*a NetworkPolicy selects the pod" "$E2E_DIR/katena.log"
check_equal "$(grep -c . guarded/starts)" 1
kill "$squatter"
wait_equal 120 $((before + 2)) ready_count
wait_equal 60 "crash=3 guarded=1 hang=1 steady=0 " restarts
wait_equal 60 "third $db" tail -1 guarded/starts
check_no_output children "$kubelet" katena-dns
check_equal "$(child kubelet)" "$kubelet"
check_equal "$(k exec steady -- cat /v/starts)" "first $db"
k delete pod hang crash guarded --timeout 60s

echo "a kubelet that has crashed"
kill -KILL "$kubelet"
wait_equal 120 $((before + 3)) ready_count
k run later --image katena.local/busybox:1 -- sleep 9999
k wait --for condition=Ready pod/later --timeout 120s
check_equal "$(restarts)" "later=0 steady=0 "

echo "a stop does not wait for a control plane that is away"
kill -STOP "$(node_pid)"
kill -KILL "$(child control)"
kill -TERM "$(node_pid)"
node_end CONT
node_start
check_equal "$(restarts)" "later=0 steady=0 "
