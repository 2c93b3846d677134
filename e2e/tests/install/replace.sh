# Another program takes the place of a running one: no request is refused, watches go on where they were, and no pod notices.
# What does not run does not take over, and the first release takes over without the port.
#
# Tier: full
# Areas: install, node
# Tools: katena-0.1.0
. "$ROOT/hack/lib/release.sh"
trap members_finish EXIT

# busy.py KUBECONFIG FILE MODE POD: asks until FILE is gone, never twice, and prints what failed. It writes over one connection
# (kept) or one for each request (new), or asks the kubelet (log, exec, stats). As clients do, it does not use a connection
# that the other side has ended.
cat >busy.py <<'PY'
import base64
import http.client
import json
import os
import select
import ssl
import sys

config, running, mode, pod = sys.argv[1:]
with open(config) as file:
    text = dict(line.strip().split(": ", 1) for line in file if ": " in line)
with open(f"{mode}.pem", "wb") as file:
    for name in ("client-certificate-data", "client-key-data"):
        file.write(base64.b64decode(text[name]))
context = ssl.create_default_context(cadata=base64.b64decode(text["certificate-authority-data"]).decode())
context.load_cert_chain(f"{mode}.pem")
host = text["server"].strip('"').removeprefix("https://")
connection = http.client.HTTPSConnection(host, context=context, timeout=10)
websocket = {"Connection": "Upgrade", "Upgrade": "websocket", "Sec-WebSocket-Key": "A" * 22 + "=="}
path, status, wanted = {
    "log": (f"{pod}/log", 200, b"steady"),
    "exec": (f"{pod}/exec?stdout=1&command=echo&command=steady", 101, b"steady"),
    "stats": ("/stats/summary", 200, b'"name":"busybox"'),
}.get(mode, ("/api/v1/namespaces/default/configmaps", 201, b"busy"))
count = 0
while os.path.exists(running):
    count += 1
    body = json.dumps({"metadata": {"name": f"busy-{mode}-{count}"}})
    if connection.sock and (mode != "kept" or select.select([connection.sock], [], [], 0)[0]):
        connection.close()
    try:
        if status == 201:
            connection.request("POST", path, body, {"Content-Type": "application/json"})
        else:
            connection.request("GET", path, headers=websocket if mode == "exec" else {})
        with connection.getresponse() as answer:
            got = answer.fp.readline() if answer.status == 101 else answer.read()
        if answer.status != status or wanted not in got:
            print(mode, answer.status, got[:200])
    except (OSError, http.client.HTTPException) as error:
        print(mode, count, type(error).__name__, error)
        connection.close()
PY

echo "the same program again"
k create deployment steady --image=katena.local/busybox:1 -- sh -c 'trap exit TERM; echo steady; sleep 3600 & wait' >/dev/null
k rollout status deployment/steady --timeout=60s >/dev/null
started() { k get pods -l app=steady -o 'jsonpath={.items[*].metadata.name} {.items[*].status.containerStatuses[*].containerID}'; }
before=$(started)
pid=$(node_pid)
since=$(k get configmap kube-root-ca.crt -o 'jsonpath={.metadata.resourceVersion}')
wait_equal 30 steady k logs deployment/steady
touch running
clients=()
for mode in kept new log exec stats; do
    python3 busy.py "$KUBECONFIG" running $mode "/api/v1/namespaces/$NS/pods/${before%% *}" >failed-$mode 2>&1 &
    clients+=($!)
done
ready() { grep -c "server: ready" "$E2E_DIR/katena.log"; }
for _ in 1 2 3; do
    count=$(ready)
    kill -USR2 "$pid"
    wait_equal 30 $((count + 1)) ready
done
rm running
wait "${clients[@]}"
check_no_output cat failed-*
check_equal "$(node_pid) $(started)" "$pid $before"
k create configmap later >/dev/null
check_contains "$("$KUBECTL" get --raw "/api/v1/namespaces/$NS/configmaps?watch=1&resourceVersion=$since&timeoutSeconds=1")" '"name":"later"'
k delete deployment steady >/dev/null

echo "a program that does not run, and the first release"
cp "$KATENA" katena
KATENA=$TEST_DIR/katena member_start 1
put() { cp "$1" new && mv new katena; }
printf 'broken' >broken && chmod +x broken && put broken
kill -USR2 "$(member_pid 1)"
wait_for 10 grep -q "cannot be run, so the reload is refused" "$(member_log 1)"
mk 1 create configmap one >/dev/null
put "$(release_build)"
kill -USR2 "$(member_pid 1)"
member_ready_twice() { [ "$(grep -c "server: ready" "$(member_log 1)")" = 2 ]; }
wait_for 30 member_ready_twice
mk 1 get configmap one >/dev/null
mkatena 1 upgrade status >/dev/null 2>&1 && fail "the first release does not run"
mk 1 create configmap two >/dev/null
