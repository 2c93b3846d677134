# A restart of katena, orderly or by kill -9, never restarts a pod, and loses no answered write.
#
# Tier: ci
# Areas: pods
# Variants: agent
k create deployment steady --image=katena.local/nginx:1 --replicas=2
k rollout status deployment/steady --timeout=60s
ids() { k get pods -l app=steady -o 'jsonpath={range .items[*]}{.metadata.name} {.status.containerStatuses[0].containerID} {.status.containerStatuses[0].restartCount}{"\n"}{end}' | sort; }
before=$(ids)
for signal in TERM KILL; do
    name=before-$(echo $signal | tr A-Z a-z)
    k create configmap "$name"
    node_end $signal
    node_start
    check_equal "$(k get configmap "$name" -o name)" "configmap/$name"
    sleep 2
    check_equal "$(ids)" "$before"
done

runtime() { cat "$DATA_DIR/containerd/containerd.pid"; }
runtime_ended() { ! pid_running "$(runtime)"; }
if [ "$E2E_ROLE" = server ]; then # an agent does not need that port
    echo "a start that fails leaves no containerd that it has started"
    node_end TERM
    ended=$(runtime)
    kill "$ended"
    wait_for 60 runtime_ended
    python3 -uc 'import signal, socket, sys
held = socket.create_server(("", int(sys.argv[1])))
print("held")
signal.pause()' "$E2E_PORT" >held &
    holder=$!
    wait_for 60 grep -q held held
    check_fails "$E2E_PORT" node_exec
    check_output_differs "$ended" runtime
    runtime_ended || fail "containerd is left running"
    kill $holder
    wait $holder || true
    node_start
    check_equal "$(ids)" "$before"
fi

wait_equal 20 2 k get deployment steady -o 'jsonpath={.status.readyReplicas}'
k delete deployment steady
wait_equal 60 "" k get pods -o name
