# For the tests of `katena diagnose`. All functions work in the namespace $NS.

# app [SCRIPT [NAME]]: a Deployment with a Service on port 80. SCRIPT runs before the server, which listens on 8080.
# APP_EDIT is a jq filter for its pod spec, in which C is the container.
app() {
    jq -n --arg script "${1:-:}" --arg name "${2:-web}" 'def C: .containers[0];
        {apiVersion: "apps/v1", kind: "Deployment", metadata: {name: $name}, spec: {
            selector: {matchLabels: {app: $name}},
            template: {metadata: {labels: {app: $name}}, spec: ({terminationGracePeriodSeconds: 1, containers: [{
                name: "app", image: "katena.local/busybox:1",
                command: ["sh", "-c", "\($script)\nmkdir -p /tmp/www; echo ok >/tmp/www/index.html; exec httpd -f -p 8080 -h /tmp/www"],
                readinessProbe: {httpGet: {path: "/", port: 8080}, periodSeconds: 3, timeoutSeconds: 20}
            }]} | '"${APP_EDIT:-.}"')}}},
        {apiVersion: "v1", kind: "Service", metadata: {name: $name}, spec: {selector: {app: $name}, ports: [{port: 80, targetPort: 8080}]}}' |
        k apply -f -
    k rollout status "deployment/${2:-web}" --timeout 300s
}

# Jane makes the mistakes. Bob's changes are harmless.
jane() { k --as jane --as-group system:masters "$@"; }
bob() { k --as bob --as-group system:masters "$@"; }

diagnose() { "$KATENA" diagnose -n "$NS" "$@"; }
first_line() { diagnose "$@" | sed -n 1p; }

# certificate DAYS: the Secret `tls` as a manifest, with a certificate for $NS.example that expires in so many days.
certificate() {
    openssl req -new -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout "$NS.key" -subj "/CN=$NS.example" \
        -addext "subjectAltName=DNS:$NS.example" -out "$NS.csr" 2>/dev/null
    openssl x509 -req -in "$NS.csr" -key "$NS.key" -copy_extensions copy -days "$1" -out "$NS.crt" 2>/dev/null
    k create secret tls tls --cert "$NS.crt" --key "$NS.key" --dry-run=client -o json
}
