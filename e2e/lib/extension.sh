# shellcheck shell=bash
# extension.py on the node's address, behind the Service "extension" of the test's namespace.

extension_start() {
    local address
    wait_for 60 k wait nodes --all --for=condition=Ready --timeout=60s
    address=$(k get nodes -o 'jsonpath={.items[0].status.addresses[?(@.type=="InternalIP")].address}')
    extension_start_at "${address%% *}" null
}

# extension_start_at ADDRESS NODE [PREFIX OF THE COMMAND...]
extension_start_at() {
    local address=$1
    rm -f "$TEST_DIR/port"
    # Go takes a key that is not for signatures, so katena does.
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=extension -addext keyUsage=keyAgreement \
        -addext "subjectAltName=DNS:extension.$NS.svc" -keyout "$TEST_DIR/tls.key" -out "$TEST_DIR/tls.crt"
    "${@:3}" python3 "$ROOT/e2e/fakes/extension.py" "$address" "$TEST_DIR" &
    extension_pid=$!
    wait_for 60 test -s "$TEST_DIR/port"
    k create -f - <<YAML
apiVersion: v1
kind: Service
metadata: {name: extension}
spec: {ports: [{name: https, port: 443}]}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: {name: extension, labels: {kubernetes.io/service-name: extension}}
addressType: IPv4
ports: [{name: https, port: $(cat "$TEST_DIR/port")}]
endpoints: [{addresses: [$address], nodeName: $2}]
YAML
}

extension_ca() {
    base64 -w0 "$TEST_DIR/tls.crt"
}

extension_stop() {
    kill "${extension_pid:-}" || true
}
