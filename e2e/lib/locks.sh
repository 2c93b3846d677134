# For the tests of locks: three users with keys, and manifests.
export XDG_CONFIG_HOME=$TEST_DIR/config
exec </dev/null
ANA=$("$KATENA" key create ana) BOB=$("$KATENA" key create bob) EVA=$("$KATENA" key create eva)
export ANA BOB EVA

# prices VALUE [NAME]
prices() { echo "{apiVersion: v1, kind: ConfigMap, metadata: {name: ${2:-prices}}, data: {tea: '$1'}}"; }
till() { echo "{apiVersion: v1, kind: Secret, metadata: {name: till}, stringData: {pin: '$1'}}"; }
field() { mk "$1" get "$2" -o "jsonpath={$3}"; }
pin() { field "$1" secret/till .data.pin | base64 -d; }

# pending COMMAND...: it needs more signatures. Prints the file.
pending() {
    local status=0 result
    result=$("$@" -o json) || status=$?
    check_equal "$status" 3
    jq -r '.items[0].path' <<<"$result"
}
