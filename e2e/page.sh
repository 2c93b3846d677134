# For the tests of the page.

# browse SCENE: plays a scene of page.py, signed in as the user of $KUBECONFIG.
browse() {
    NS=$NS KUBECTL=$KUBECTL HOME=$TEST_DIR /usr/bin/python3 -B "$ROOT/e2e/page.py" "$1" "$("$KATENA" ui)"
}

# pods_make COUNT: at member 1, for no scheduler.
pods_make() {
    wait_for 60 mk 1 get serviceaccount default
    mk 1 create rolebinding "maker-$1" --clusterrole=edit --serviceaccount=default:default
    curl -kf --no-progress-meter --parallel --parallel-max 16 -H "Authorization: Bearer $(mk 1 create token default)" \
        --json '{"metadata": {"generateName": "pod-"}, "spec": {"schedulerName": "none", "containers": [{"name": "c", "image": "i"}]}}' \
        "https://127.0.0.1:$MEMBER_PORT/api/v1/namespaces/default/pods?pretty=false&n=[1-$1]" >/dev/null
}
