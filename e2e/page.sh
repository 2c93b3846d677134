# For the tests of the page.

# browse SCENE: plays a scene of page.py, signed in as the user of $KUBECONFIG.
browse() {
    NS=$NS KUBECTL=$KUBECTL HOME=$TEST_DIR /usr/bin/python3 -B "$ROOT/e2e/page.py" "$1" "$("$KATENA" ui)"
}
