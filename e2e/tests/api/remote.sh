# The commands heed what a kubeconfig says, tell another cluster from katena, and keep a name a name in a URL.
#
# Tier: full
# Areas: api
trap 'members_finish; kill "${other:-}" 2>/dev/null || true' EXIT
member_start 1
usual=$KUBECONFIG
export KUBECONFIG='' HOME=$TEST_DIR no_proxy='*'
mkdir .kube
configure() { cp "$(member_dir 1)/kubeconfig" .kube/config && "$KUBECTL" config "$@" >/dev/null; }

# At one port a proxy that leads to the node, whatever it is asked for; at the next a server that knows no path.
/usr/bin/python3 - "$MEMBER_PORT" "$(member_dir 1)/pki" <<'PY' 2>other.log &
import http.server, select, socket, ssl, sys, threading
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_error(404)
    def do_CONNECT(self):
        node = socket.create_connection(("127.0.0.1", int(sys.argv[1])))
        self.send_response(200)
        self.end_headers()
        while data := (ready := select.select([node, self.connection], [], [])[0][0]).recv(65536):
            (self.connection if ready is node else node).sendall(data)
proxy, other = (http.server.ThreadingHTTPServer(("127.0.0.1", port), Handler) for port in (13128, 13129))
context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
context.load_cert_chain(sys.argv[2] + "/serving.crt", sys.argv[2] + "/serving.key")
other.socket = context.wrap_socket(other.socket, server_side=True)
threading.Thread(target=proxy.serve_forever).start()
other.serve_forever()
PY
other=$!
wait_for 30 curl -ks https://127.0.0.1:13129/

echo "another cluster"
configure set-cluster katena --server https://127.0.0.1:13129
for command in "token list" "node list" "chain log" "upgrade status" ui capacity "move pod"; do
    read -ra words <<<"$command"
    check_fails "$HOME/.kube/config points to https://127.0.0.1:13129, which is not a katena cluster" "$KATENA" "${words[@]}"
done
check_fails "add --data-dir" "$KATENA" token create

echo "a proxy, and another name in the certificate"
configure set-cluster katena --server https://127.0.0.77:1 --proxy-url http://127.0.0.1:13128
check_fails certificate "$KATENA" node list
configure set-cluster katena --server https://127.0.0.77:1 --proxy-url http://127.0.0.1:13128 --tls-server-name kubernetes
check_contains "$("$KATENA" node list)" member-1
check_contains "$(cat other.log)" "CONNECT 127.0.0.77:1"

echo "the context's namespace"
mk 1 -n kube-public create configmap here
configure set-context --current --namespace kube-public
"$KATENA" wait configmap/here

configure set-credentials katena --token wrong
"$KUBECTL" config unset users.katena.client-certificate-data
"$KUBECTL" config unset users.katena.client-key-data
check_fails Unauthorized "$KATENA" node list
KUBECONFIG=$usual

echo "names"
check_fails 'member-1?force=true' mkatena 1 node remove 'member-1?force=true'
check_fails 'a#b' mkatena 1 move pod -n 'a#b'

echo "a new cluster is advised nothing that cannot be undone, and without a key takes no update"
check_output_lacks "upgrade finish" mkatena 1 upgrade status
install -D /dev/stdin "release/katena-$(dpkg --print-architecture)" <<<binary
"$KATENA" release key key
"$KATENA" release sign key 99.0 release
check_fails "has no release-key" mkatena 1 upgrade start release
