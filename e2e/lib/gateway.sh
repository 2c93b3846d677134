# What the tests of the Gateway API share, beside ingress.sh.

# gateway NAME LISTENERS [MEMBERS OF THE SPEC]
gateway() {
    printf -- '---\n{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: %s},
 spec: {gatewayClassName: katena, listeners: [%s], %s}}\n' "$1" "$2" "${3:-}"
}

# route KIND NAME GATEWAY RULES: for the host NAME.test.
route() {
    printf -- '---\n{apiVersion: gateway.networking.k8s.io/v1, kind: %s, metadata: {name: %s},
 spec: {parentRefs: [{name: %s}], hostnames: [%s.test], rules: [%s]}}\n' "$1" "$2" "$3" "$2" "$4"
}

# to SERVICE: the member of a rule.
to() {
    echo "backendRefs: [{name: $1, port: 80}]"
}

# conditions KUBECTL KIND/NAME: all of them, of listeners and parents too, as TYPE=STATUS/REASON: MESSAGE.
conditions() {
    "$1" get "$2" -o json | jq -r '.status | .. | objects | select(.reason) | "\(.type)=\(.status)/\(.reason): \(.message)"'
}
