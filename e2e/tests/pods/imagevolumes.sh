# The files of an image as a volume: pulled as the pod says, never written to, the same for all of the pod's life, and
# gone with it.
#
# Tier: full
# Areas: pods
# Tools: registry
# Variants: agent
wait_for 60 node_started
socket=$(sed -n 's/^ *address = "\(.*\.sock\)"$/\1/p' "$DATA_DIR/containerd/config.toml" | head -1)
runtime() { ctr --address "$socket" --namespace k8s.io "$@"; }
# More layers than the kernel takes by their paths.
python3 - <<'P'
import hashlib, io, json, platform, tarfile
def archive(files):
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w") as tar:
        for name, data in files.items():
            entry = tarfile.TarInfo(name)
            entry.size = len(data)
            tar.addfile(entry, io.BytesIO(data))
    return out.getvalue()
layers = {f"{i}.tar": archive({f"parts/{i}": b"", "top": b"%d" % i}) for i in range(48)}
config = {"os": "linux", "architecture": {"x86_64": "amd64", "aarch64": "arm64"}[platform.machine()],
          "rootfs": {"type": "layers", "diff_ids": ["sha256:" + hashlib.sha256(data).hexdigest() for data in layers.values()]}}
manifest = [{"Config": "config.json", "RepoTags": ["katena.local/layers:1"], "Layers": list(layers)}]
open("layers.tar", "wb").write(archive({**layers, "config.json": json.dumps(config).encode(), "manifest.json": json.dumps(manifest).encode()}))
P
registry=127.0.0.1:$((E2E_PORT + 40))
python3 "$ROOT/e2e/fakes/registry.py" "${registry#*:}" layers.tar ann secret &
server=$!
trap 'kill $server' EXIT
wait_for 10 curl -s "http://$registry/v2/"

# pod NAME IMAGE PART [SPEC]
pod() {
    cat <<Y
---
{apiVersion: v1, kind: Pod, metadata: {name: $1}, spec: {volumes: [{name: v, image: {reference: $2}}],
  containers: [{name: c, image: "katena.local/busybox:1", command: [sh, -c, 'trap exit TERM; sleep 1000 & wait'],
    volumeMounts: [{name: v, mountPath: /v}, {name: v, mountPath: /part, subPath: $3}]}], ${4:-}}}
Y
}
waits() { k get pod "$1" -o 'jsonpath={..state.waiting.reason} {..state.waiting.message}' | grep -F "$2"; }
k create secret docker-registry login --docker-server="$registry" --docker-username=ann --docker-password=secret
k create -f - <<Y
$(pod stranger "'$registry/private/layers:1'" parts)
$(pod amiss "'katena.local/nginx:1'" absent)
$(pod one "'katena.local/nginx:1'" etc/nginx)
Y
wait_for 60 waits stranger "ImagePullBackOff Back-off pulling image \"$registry/private/layers:1\""
wait_for 60 waits amiss 'subPath "absent": No such file'
k delete pod stranger amiss
pod many "'$registry/private/layers:1'" parts 'imagePullSecrets: [{name: login}]' | k create -f -
k wait --for condition=Ready --timeout 120s pod one many
check_equal "$(k exec one -- ls /part /v/absent 2>/dev/null | xargs)" "/part: mime.types nginx.conf"
check_fails "Read-only file system" k exec one -- touch /v/file
files() { k exec many -- sh -c 'cat /v/top; echo; ls /part | wc -l' | xargs; }
check_equal "$(files)" "47 48"

echo "a container that starts again has them though image and registry are gone"
k delete secret login
mapfile -t names < <(runtime images ls | awk -v digest="$(runtime images ls | awk '/layers:1/ {print $3}')" '$3 == digest {print $1}')
runtime images rm --sync "${names[@]}"
k exec many -- kill 1 || true
wait_equal 60 "1 true" k get pod many -o 'jsonpath={..restartCount} {..ready}'
check_equal "$(files)" "47 48"
views() { runtime snapshots ls | grep -c "katena-volume-\($uids\)" || true; }
uids=$(k get pods -o 'jsonpath={.items[0].metadata.uid}\|{.items[1].metadata.uid}')
check_equal "$(views)" 2
k delete pod one many
check_equal "$(views)" 0
