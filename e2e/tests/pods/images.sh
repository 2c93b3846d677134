# Images are pulled from registries, with the credentials of the pod or of its service account; what cannot be pulled
# says why.
#
# Tier: full
# Areas: pods
# Tools: registry
# Variants: agent
registry=127.0.0.1:$((E2E_PORT + 40))
python3 "$ROOT/e2e/fakes/registry.py" "${registry#*:}" "$DATA_DIR/images/busybox.tar" ann secret &
server=$!
trap 'kill $server' EXIT
wait_for 10 curl -s "http://$registry/v2/"

# waits POD: the reason why its container does not run.
waits() {
    k get pod "$1" -o 'jsonpath={.status.containerStatuses[0].state.waiting.reason}'
}
run() {
    k run "$1" --image="$2" --restart=Never "${@:3}" --command -- sleep 300
}

run public "$registry/public/busybox:1"
k wait --for=condition=Ready pod/public --timeout=60s
wait_contains 30 Started k events --for pod/public
events=$(k events --for pod/public)
check_contains "$events" "Pulling image \"$registry/public/busybox:1\""
check_contains "$events" "Successfully pulled image \"$registry/public/busybox:1\" in "
check_contains "$events" "Image size: "
named() { k get nodes -o 'jsonpath={.items[0].status.images[*].names[*]}' | grep "$1"; }
wait_for 30 named "$registry/public/busybox:1"

run stranger "$registry/private/busybox:1"
wait_equal 30 ImagePullBackOff waits stranger
wait_contains 30 "Failed to pull image \"$registry/private/busybox:1\": " k events --for pod/stranger
wait_contains 60 ImagePullBackOff k get pod stranger # it alternates with ErrImagePull

k create secret docker-registry login --docker-server="$registry" --docker-username=ann --docker-password=secret
run friend "$registry/private/busybox:1" --overrides='{"spec": {"imagePullSecrets": [{"name": "login"}, {"name": "gone"}]}}'
k wait --for=condition=Ready pod/friend --timeout=60s
wait_contains 30 "Unable to retrieve some image pull secrets (gone); attempting to pull the image may not succeed." k events --for pod/friend

k patch serviceaccount default -p '{"imagePullSecrets": [{"name": "login"}]}'
run member "$registry/private/busybox:2"
k wait --for=condition=Ready pod/member --timeout=60s

# A mirror stands in for a registry that is not there.
mkdir -p "$DATA_DIR/registries/registry.invalid"
printf '[host."http://%s"]\n  capabilities = ["pull", "resolve"]\n' "$registry" >"$DATA_DIR/registries/registry.invalid/hosts.toml"
run mirrored registry.invalid/public/busybox:3
k wait --for=condition=Ready pod/mirrored --timeout=60s
rm -r "$DATA_DIR/registries"

printf '{apiVersion: v1, kind: Pod, metadata: {name: typo}, spec: {containers: [{name: typo, image: Busybox}]}}' | k apply -f -
wait_equal 30 InvalidImageName waits typo
check_contains "$(k get pod typo)" "InvalidImageName"
k delete pod public stranger friend member mirrored typo --force --grace-period=0
