# The node's own containerd: what it gives to containers, what it imports, and when it is restarted or ended.
#
# Tier: full
# Areas: pods
# Variants: agent
. "$ROOT/hack/lib/image.sh"
wait_for 60 node_started
images=$DATA_DIR/images
proxy_port=$((E2E_PORT + 41))
python3 -u -c 'import socket, sys
server = socket.create_server(("127.0.0.1", int(sys.argv[1])))
while True:
    with server.accept()[0] as client:
        print(client.recv(999).split(b"\r\n")[0].decode())
        client.sendall(b"HTTP/1.1 502 Bad Gateway\r\n\r\n")' $proxy_port >proxied &
proxy=$!
trap 'kill $proxy; rm -rf "$images"/app* "$DATA_DIR/registries"' EXIT
containerd_pid() { cat "$DATA_DIR/containerd/containerd.pid"; }
restart() {
    ! node_running || node_end TERM
    node_start
    wait_for 60 node_started
}
# pack VERSION: an archive with an old date, of an image that prints the version.
pack() {
    echo "$1" >rootfs/version
    image_pack app.tar katena.local/app:1 rootfs cat /version
    gzip -1f app.tar
    touch -d 2020-01-01 app.tar.gz
    cp -p app.tar.gz "$images/"
}
expect_version() {
    k run "v$1" --image=katena.local/app:1 --image-pull-policy=Never --restart=Never
    wait_equal 60 "$1" k logs "v$1"
}
imports() { grep -c "imported $images/app.tar.gz" "$E2E_DIR/katena.log"; }

echo "a container without root listens on port 80, and may ping"
k run web --image=katena.local/busybox:1 --overrides='{"spec": {"securityContext": {"runAsUser": 1000}}}' \
    -- sh -c 'httpd -p 80 -h / && cat /proc/sys/net/ipv4/ping_group_range && exec sleep 1000'
wait_equal 60 $'0\t2147483647' k logs web
container=$(k get pod web -o 'jsonpath={.status.containerStatuses[0].containerID}')

echo "compressed archives are imported, and what is skipped is logged"
mkdir rootfs
tar -xOf "$ROOT/build/images/busybox.tar" layer.tar | tar -x -C rootfs
pack 1
touch "$images/app.tar.xz"
before=$(containerd_pid)
restart
check_equal "$(containerd_pid)" "$before"
expect_version 1
check_contains "$(<"$E2E_DIR/katena.log")" "$images/app.tar.xz is not imported"

echo "other contents are imported whatever their date; a proxy and a mistake in hosts.toml are noticed"
pack 2
mkdir -p "$DATA_DIR/registries/registry.invalid"
printf '[host."http://127.0.0.1:1"]\n  capabilities = [pull]\n' >"$DATA_DIR/registries/registry.invalid/hosts.toml"
mistake="registry.invalid/hosts.toml: line 2: a value is expected"
HTTPS_PROXY=http://127.0.0.1:$proxy_port https_proxy='' NO_PROXY=${API_ADDRESS%:*} no_proxy=${API_ADDRESS%:*} restart
check_contains "$(<"$E2E_DIR/katena.log")" "$mistake"
check_contains "$("$KATENA" check --data-dir "$DATA_DIR")" "$mistake"
k run puller --image=registry.invalid/shop:1
expect_version 2
wait_contains 60 "CONNECT registry.invalid:443" cat proxied
wait_contains 60 "$mistake" k events --for pod/puller
k delete pod puller --force --grace-period=0

echo "a start that fails ends containerd, unless containers run"
if [ ! -e /sys/fs/selinux/enforce ]; then
    node_end TERM
    echo "selinux: true" >"$E2E_DIR/config.yaml"
    check_fails SELinux node_exec
    : >"$E2E_DIR/config.yaml"
    pid_running "$(containerd_pid)" || fail "containerd was ended under its containers"
    check_fails SELinux "$KATENA" server --selinux --data-dir "$TEST_DIR/other" --https-listen-port $((E2E_PORT + 2)) \
        --peer-port $((E2E_PORT + 3)) --cluster-cidr 10.144.0.0/16 --service-cidr 10.145.0.0/16
    [ -s other/containerd/config.toml ] || fail "the start failed before it came to containerd"
    check_output_lacks "$TEST_DIR/other/containerd" ps -eww -o args=
    check_output_lacks "$TEST_DIR/other/containerd" cat /proc/self/mounts
    "$KATENA" server --cleanup --data-dir "$TEST_DIR/other"
fi

echo "the same contents are not imported again, and no container was restarted"
touch "$images/app.tar.gz"
restart
check_equal "$(imports)" 2
check_equal "$(k get pod web -o 'jsonpath={.status.containerStatuses[0].containerID} {.status.phase}')" "$container Running"
k delete pod web --force --grace-period=0
