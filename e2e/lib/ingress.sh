# What the tests of the ingress share. `address` is the node's, where ingress.mjs listens.

# middleware NAME SPEC
middleware() {
    printf -- '---\n{apiVersion: traefik.io/v1alpha1, kind: Middleware, metadata: {name: %s}, spec: %s}\n' "$1" "$2"
}

# ingress NAME SERVICE PATH [ANNOTATION...]: for the host NAME.test, or for NAME without its ending "--SUFFIX". An annotation is
# `nginx/NAME: VALUE`, or `uses: NAME...` for Middlewares of the namespace $NS.
ingress() {
    local annotation names name
    printf -- '---\napiVersion: networking.k8s.io/v1\nkind: Ingress\nmetadata:\n  name: %s\n  annotations:\n' "$1"
    for annotation in "${@:4}"; do
        if [[ $annotation = uses:* ]]; then
            read -ra names <<<"${annotation#uses:}"
            annotation='traefik.ingress.kubernetes.io/router.middlewares: '
            for name in "${names[@]}"; do annotation+="$NS-$name@kubernetescrd,"; done
        fi
        echo "    ${annotation/#nginx\//nginx.ingress.kubernetes.io/}"
    done
    cat <<YAML
spec:
  rules:
  - host: ${1%--*}.test
    http: {paths: [{path: '$3', pathType: ImplementationSpecific, backend: {service: {name: $2, port: {number: 80}}}}]}
YAML
}

# ingress_settings KUBECTL [KEY=VALUE...]: KUBECTL is one word, or a function.
ingress_settings() {
    local settings=("${@:2}")
    "$1" -n kube-system create configmap katena-ingress "${settings[@]/#/--from-literal=}" --dry-run=client -o json |
        "$1" -n kube-system apply -f - >/dev/null
}

# service NAME PORT [PROTOCOL]: leads to a port of ingress.mjs.
service() {
    cat <<YAML
---
{apiVersion: v1, kind: Service, metadata: {name: $1}, spec: {ports: [{port: 80, appProtocol: ${3:-http}}]}}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: {name: $1, labels: {kubernetes.io/service-name: $1}}
addressType: IPv4
ports: [{port: $2}]
endpoints: [{addresses: [${address:?}]}]
YAML
}

# traefik_object KIND NAME SPEC: in SPEC, <text> stands for text in backticks.
traefik_object() {
    printf -- '---\n{apiVersion: traefik.io/v1alpha1, kind: %s, metadata: {name: %s}, spec: %s}\n' "$1" "$2" "${3//[<>]/\`}"
}

# traefik_route MATCH SERVICE [MEMBERS]: an entry of spec.routes.
traefik_route() {
    echo "{match: '$1', services: [{name: $2, port: 80}], ${3:-}}"
}
