# exec with a terminal, logs that follow, attach, port-forward.
#
# Tier: full
# Areas: pods
# Variants: agent, tsan
k run box --image=katena.local/busybox:1 --restart=Never --command -- sh -c 'i=0; while true; do echo line $i; i=$((i+1)); sleep 0.2; done'
k wait --for=condition=Ready pod/box --timeout=60s
# Whoever reads slowly gets all, wherever the output's end waits meanwhile. The pause spans two of kubectl's pings.
readers=()
for websockets in true false; do
    for size in 1000000 4000000 7000000 10000000; do
        for input in true false; do
            sleep 4 | # the input ends after the command
                { KUBECTL_REMOTE_COMMAND_WEBSOCKETS=$websockets k exec --stdin=$input box -- head -c $size /dev/zero || true; } |
                { sleep 12 && wc -c; } >"slow.$websockets.$input.$size" &
            readers+=($!)
        done
    done
done
# So does a client that sends more input than the command reads.
for websockets in true false; do
    { yes || true; } | { KUBECTL_REMOTE_COMMAND_WEBSOCKETS=$websockets timeout 120 "$KUBECTL" -n "$NS" exec -i box -- head -c 4000000 /dev/zero || true; } |
        { sleep 12 && wc -c; } >"slow.$websockets.endless.4000000" &
    readers+=($!)
done
# So does a client whose pings are late.
{
    "$KUBECTL" -n "$NS" exec box -- head -c 1000000 /dev/zero &
    echo $! >late.pid
} | { head -c 1 >/dev/null && wait_for 10 test -s late.pid && kill -STOP "$(<late.pid)" && sleep 10 && kill -CONT "$(<late.pid)" &&
    sleep 1 && echo $(($(wc -c) + 1)); } >slow.late.1000000 &
readers+=($!)
check_contains "$(script -qec "$KUBECTL -n $NS exec -it box -- sh -c 'tty; stty size'" /dev/null </dev/null)" "/dev/pts/"
timeout 60 "$KUBECTL" -n "$NS" logs -f box | head -n 30 >follow.txt || true
[ "$(grep -c '^line' follow.txt)" = 30 ] || fail "logs -f gave $(wc -l <follow.txt) lines"
check_equal "$(head -1 follow.txt)" "line 0"
check_contains "$(k logs box --timestamps --tail=1)" "T"
# A client that leaves the value out, and one that wants its log over a WebSocket.
check_contains "$(k get --raw "/api/v1/namespaces/$NS/pods/box/log?tailLines=1&timestamps")" "Z line "
for part in certificate key; do
    k config view --raw -o "jsonpath={.users[0].user.client-$part-data}" | base64 -d >$part.pem
done
curl -ksN --http1.1 -m 20 --cert certificate.pem --key key.pem -H 'Connection: Upgrade' -H 'Upgrade: websocket' \
    -H 'Sec-WebSocket-Version: 13' -H 'Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==' -H 'Sec-WebSocket-Protocol: binary.k8s.io' \
    -i "https://$API_ADDRESS/api/v1/namespaces/$NS/pods/box/log?tailLines=1" >log.bin
check_contains "$(tr -d '\0' <log.bin)" "101 Switching Protocols"
check_contains "$(tr -d '\0' <log.bin)" "line "
check_equal "$(k logs box --since=1s | grep -c line | awk '{print ($1 > 0 && $1 < 12)}')" 1
k exec box -- sh -c 'head -c 3000000 /dev/zero' >zeros
check_equal "$(stat -c %s zeros)" 3000000
head -c 20000000 /dev/urandom >random
# A program reads its input to the end, also when nothing is left that could write to its output; and one that does not
# want its input ends without it, and tells how.
for websockets in true false; do
    export KUBECTL_REMOTE_COMMAND_WEBSOCKETS=$websockets
    k exec -i box -- sh -c 'cat > /tmp/random' <random
    check_equal "$(k exec box -- sha256sum /tmp/random | cut -c1-64)" "$(sha256sum random | cut -c1-64)"
    for _ in 1 2 3 4; do
        status=0
        timeout 20 "$KUBECTL" -n "$NS" exec -i box -- sh -c 'head -c 3 | wc -c; exit 9' <random >some.txt 2>/dev/null || status=$?
        check_equal "$status $(cat some.txt)" "9 3"
    done
done
unset KUBECTL_REMOTE_COMMAND_WEBSOCKETS
# A session ends with its right, and the client learns that the command did not finish, by either protocol.
k create rolebinding guest --clusterrole=edit --user=guest
sessions=()
for websockets in true false; do
    KUBECTL_REMOTE_COMMAND_WEBSOCKETS=$websockets k --as=guest exec box -- sh -c 'echo begun; sleep 300' >"guest.$websockets" &
    sessions+=($!)
    wait_for 60 grep -q begun "guest.$websockets"
done
k delete rolebinding guest
for session in "${sessions[@]}"; do
    if wait "$session"; then fail "an exec that was cut off reports success"; fi
done
k cp random "box:/tmp/copied"
check_equal "$(k exec box -- sha256sum /tmp/copied | cut -c1-64)" "$(sha256sum random | cut -c1-64)"
timeout 2 "$KUBECTL" -n "$NS" attach box >attach.txt 2>/dev/null || true
check_contains "$(cat attach.txt)" "line"
check_fails "container nothere is not valid for pod box" k exec box -c nothere -- true

k run web --image=katena.local/nginx:1
k wait --for=condition=Ready pod/web --timeout=60s
k port-forward pod/web 18080:80 >forward.txt 2>&1 &
forward=$!
wait_for 10 curl -sf http://127.0.0.1:18080/
check_contains "$(curl -s http://127.0.0.1:18080/)" "Hello from a pod"
kill $forward
wait "${readers[@]}"
for file in slow.*; do check_equal "$file $(cat "$file")" "$file ${file##*.}"; done
k delete pod box web --grace-period=1

# What a short command writes is seen, although it may end before kubectl can attach to it.
for i in 1 2 3 4 5; do
    check_contains "$(k run short$i --rm -i --restart=Never --image=katena.local/busybox:1 -- echo "hello $i" 2>/dev/null)" "hello $i"
done
