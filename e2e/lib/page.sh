# For the tests of the page.

# Chromium aborts its requests whenever a pod's interface appears in its network (ERR_NETWORK_CHANGED). This writes the
# script $1, which starts it in a network namespace of its own. The namespace lasts until browse ends.
browser_isolate() {
    ip netns add browser
    ip link add browser up type veth peer name eth0 netns browser
    ip addr add 198.19.255.1/30 dev browser
    printf '%s\n' 'link set eth0 addrgenmode none' 'link set eth0 up' 'addr add 198.19.255.2/30 dev eth0' \
        'route add 192.0.2.1 via 198.19.255.1' | ip -n browser -batch -
    printf '#!/bin/sh\nexec nsenter --net=/run/netns/browser chromium-headless-shell "$@"\n' >"$1"
    chmod +x "$1"
}

# browse SCENE: plays a scene of page.py, signed in as the user of $KUBECONFIG.
browse() {
    local link chromium="" rc=0
    link=$("$KATENA" ui)
    if [[ $link == https://192.0.2.1:* ]]; then
        chromium=$TEST_DIR/chromium-headless-shell
        browser_isolate "$chromium"
    fi
    CHROMIUM=$chromium NS=$NS KUBECTL=$KUBECTL HOME=$TEST_DIR /usr/bin/python3 -B "$ROOT/e2e/browser/page.py" "$1" "$link" || rc=$?
    [ -z "$chromium" ] || { ip link delete browser && ip netns delete browser; }
    return $rc
}

# pods_make COUNT: at member 1, for no scheduler.
pods_make() {
    wait_for 60 mk 1 get serviceaccount default
    mk 1 create rolebinding "maker-$1" --clusterrole=edit --serviceaccount=default:default
    curl -kf --no-progress-meter --parallel --parallel-max 16 -H "Authorization: Bearer $(mk 1 create token default)" \
        --json '{"metadata": {"generateName": "pod-"}, "spec": {"schedulerName": "none", "containers": [{"name": "c", "image": "i"}]}}' \
        "https://127.0.0.1:$MEMBER_PORT/api/v1/namespaces/default/pods?pretty=false&n=[1-$1]" >/dev/null
}
