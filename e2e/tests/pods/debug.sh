# kubectl debug: a container is added to a running pod, sees its processes, and is attached to; the pod goes on.
#
# Tier: full
# Areas: pods
# Variants: agent
k run box --image=katena.local/busybox:1 --command -- sh -c 'trap exit TERM; while :; do sleep 1; done'
k wait --for=condition=Ready pod/box --timeout=60s
id=$(k get pod box -o 'jsonpath={.status.containerStatuses[0].containerID}')
k debug box --image=katena.local/busybox:1 --target=box -c look -- sh -c 'ps; hostname'
ended() {
    k get pod box -o 'jsonpath={.status.ephemeralContainerStatuses[?(@.name=="look")].state.terminated.reason}'
}
wait_equal 30 Completed ended
check_contains "$(k logs box -c look)" "trap exit TERM"
check_contains "$(k logs box -c look)" box
mkfifo input
k debug box -i -q --image=katena.local/busybox:1 -- sh <input >output.txt 2>/dev/null &
shell=$!
exec 9>input
echo 'echo from $(hostname); exit 3' >&9
wait_for 30 grep -q "from box" output.txt
wait $shell || true
exec 9>&-
check_equal "$(k get pod box --no-headers | awk '{print $2, $3, $4}')" "1/1 Running 0"
check_equal "$(k get pod box -o 'jsonpath={.status.containerStatuses[0].containerID}')" "$id"
check_contains "$(k describe pod box)" "Ephemeral Containers:"
check_fails "Not found: \"nobody\"" k debug box --image=katena.local/busybox:1 --target=nobody -- true
check_fails "may not change fields" k patch pod box -p '{"spec": {"ephemeralContainers": [{"name": "late", "image": "x"}]}}'
check_fails "may not be changed" k patch pod box --subresource=ephemeralcontainers \
    -p '{"spec": {"ephemeralContainers": [{"name": "look", "image": "y"}]}}'
k delete pod box --grace-period=1

echo "a volume keeps only those containers waiting that have it"
k create -f - <<<'---
{apiVersion: v1, kind: Pod, metadata: {name: spare}, spec: {terminationGracePeriodSeconds: 0, volumes: [{name: v, secret: {secretName: late}}],
 containers: [{name: c, image: "katena.local/busybox:1", command: [sleep, "1000"]}]}}'
k wait pod/spare --for condition=Ready --timeout 60s
echo '{"volumeMounts": [{"name": "v", "mountPath": "/v"}]}' >mounts.json
k debug spare --profile general --custom mounts.json --image katena.local/busybox:1 --container reader -- cat /v/word
wait_contains 60 'MountVolume.SetUp failed for volume "v"' k events --for pod/spare
k create secret generic late --from-literal word=here
wait_equal 60 here k logs spare -c reader
