# Users from a token file and from an OpenID Connect provider, and what the audit log says of them.
#
# Tier: full
# Areas: security, api
issuer=https://127.0.0.1:18444/moved/files # its configuration and its keys are behind a redirect
url64() { basenc --base64url -w0 | tr -d =; }
# As Go does, katena takes a certificate that is not for signatures, and whose issuer is not in the bundle.
openssl req -x509 -newkey ed25519 -nodes -subj /CN=issuer -keyout issuer.key -out issuer.crt
openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=provider -addext subjectAltName=IP:127.0.0.1 -keyout key -out cert \
    -addext keyUsage=keyEncipherment -CA issuer.crt -CAkey issuer.key
modulus=$(openssl rsa -in key -noout -modulus | cut -d= -f2 | basenc --base16 -d | url64)
echo "{\"issuer\":\"$issuer\",\"jwks_uri\":\"$issuer/keys\"}" >openid-configuration
echo "{\"keys\":[{\"kty\":\"RSA\",\"kid\":\"1\",\"e\":\"AQAB\",\"n\":\"$modulus\"}]}" >keys
python3 "$ROOT/e2e/fakes/backend.py" 127.0.0.1 18444 cert key >said &
provider=$!
ln -s cert tls.crt
ln -s key tls.key
python3 "$ROOT/e2e/fakes/extension.py" 127.0.0.1 . &
webhook=$!
trap 'kill $provider $webhook || true; members_finish' EXIT
# id_token CLAIMS [ALGORITHM]
id_token() {
    local text
    text=$(printf '{"alg":"%s","kid":"1"}' "${2:-RS256}" | url64).$(printf '{"iss":"%s",%s}' $issuer "$1" | url64)
    echo "$text.$(printf %s "$text" | openssl dgst -sha256 -sign key | url64)"
}
by() { "$KUBECTL" --kubeconfig /dev/null -s "https://127.0.0.1:$MEMBER_PORT" --insecure-skip-tls-verify --token "$@"; }
who() { by "$1" auth whoami -o 'jsonpath={.status.userInfo.username} {.status.userInfo.groups[*]}'; }

echo 'opensesame,ali,7,"ops,system:masters"' >tokens
cat >policy <<EOF
apiVersion: audit.k8s.io/v1
kind: Policy
omitStages: [RequestReceived]
rules:
  - {level: RequestResponse, resources: [{resources: [configmaps]}]}
  - {level: None, namespaces: [kube-public]}
  - {level: Request, resources: [{resources: [services], resourceNames: [sought]}, {resources: [pods/eviction]}]}
  - {level: Metadata}
EOF
options=(--kube-apiserver-arg={token-auth-file=tokens,audit-policy-file=policy,audit-log-path=audit.log}
    --kube-apiserver-arg=oidc-{issuer-url=$issuer,client-id=katena,ca-file=cert,username-claim=email}
    --kube-apiserver-arg=oidc-{groups-claim=teams,groups-prefix=oidc:,signing-algs=RS256,signing-algs=ES256})
check_fails "etcd-servers cannot be used" "$KATENA" server --data-dir never --control-plane-only --kube-apiserver-arg etcd-servers=x

echo "the check before a reload finds what the API server would refuse"
try_flags() { "$KATENA" takes-port --data-dir never "${@/#/--kube-apiserver-arg=}"; }
check_fails token-auth-file try_flags token-auth-file=missing
check_fails "requires both" try_flags oidc-client-id=katena
check_fails "has no certificate" try_flags oidc-{issuer-url="$issuer",client-id=katena,ca-file=tokens}
check_fails "not a plain https URL" try_flags oidc-{issuer-url="$issuer",client-id=katena} service-account-issuer="$issuer"
check_fails tokens try_flags audit-{policy-file=tokens,log-path=-}
check_fails "takes a number" try_flags audit-{policy-file=policy,log-path=-,log-maxage=1d}
check_fails "cannot be a file" try_flags audit-{policy-file=policy,log-path=.}

echo "as in Kubernetes, an audit log without a policy does not prevent the start"
member_start 1 --kube-apiserver-arg audit-log-path=audit.log
check_contains "$(<"$(member_log 1)")" "there is no audit log"
member_end 1 TERM

wait_for 60 grep -q listening said
member_start 1 "${options[@]}"

check_equal "$(who opensesame)" "ali ops system:masters system:authenticated"
claims='"email":"eve@example.com","teams":["dev"],"aud":["katena"],"exp":4000000000'
good=$(id_token "$claims")
other=$(id_token "${claims/eve/bob}")
wait_equal 60 "eve@example.com oidc:dev system:authenticated" who "$good"
for bad in opensesam "${other%.*}.${good##*.}" "$(id_token "${claims/katena/other}")" "$(id_token "${claims/4000/1000}")" \
    "$(id_token "$claims"',"email_verified":false')" "$(id_token "$claims" none)"; do
    check_fails "logged in" by "$bad" get --raw /api
done
check_equal "$(who "$(id_token "$claims,\"nbf\":$(($(date +%s) + 290))")")" "eve@example.com oidc:dev system:authenticated"
for more in "\"nbf\":$(($(date +%s) + 900))" '"nbf":"4000000000"' '"iat":"today"' '"sub":1'; do
    check_fails "logged in" by "$(id_token "$claims,$more")" get --raw /api
done
check_fails "logged in" by "$(id_token "${claims/\"dev\"/7}")" get --raw /api
check_contains "$(by "$(id_token "${claims/4000000000/\"4000000000\"}"',"jti":"j"')" auth whoami)" JTI=j

# Certificates that an operator has made with the cluster's CA.
# certified SUBJECT [OPTION OF OPENSSL...]
certified() {
    openssl req -x509 -key key -subj "$1" -CA "$(member_dir 1)/pki/ca.crt" -CAkey "$(member_dir 1)/pki/ca.key" -out user.crt "${@:2}"
    by "" --client-certificate user.crt --client-key key auth whoami \
        -o 'jsonpath={.status.userInfo.username}|{.status.userInfo.uid}|{.status.userInfo.groups[*]}'
}
check_equal "$(certified '/CN=first/CN=Doe, "J"/O=R\+D' -addext keyUsage=keyEncipherment)" 'Doe, "J"||R+D system:authenticated'
check_equal "$(certified /CN=jo/1.3.6.1.4.1.57683.2=7 -config <(printf 'oid_section=o\n[o]\nid=1.3.6.1.4.1.57683.2'))" 'jo|7|system:authenticated'
check_fails "selfsubjectreviews API is not enabled in the cluster or you do not have permission" certified /CN=jo/O=system:unauthenticated

wait_for 60 test -s port
by opensesame create -f - <<EOF
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata: {name: sign}
webhooks:
- name: sign.example.com
  clientConfig: {url: "https://127.0.0.1:$(cat port)/sign", caBundle: $(base64 -w0 cert)}
  rules: [{operations: [CREATE], apiGroups: [""], apiVersions: [v1], resources: [configmaps, secrets]}]
  matchConditions: [{name: ali, expression: "request.userInfo.username == 'ali'"}]
  timeoutSeconds: 30
  sideEffects: None
  admissionReviewVersions: [v1]
EOF
by opensesame create configmap shown --from-literal=colour=green
by opensesame create secret generic hidden --from-literal=password=x
by opensesame label namespace default pod-security.kubernetes.io/audit=baseline
by opensesame run mighty --image=x --privileged
check_fails Forbidden by opensesame get pod none --as bob
check_fails "is invalid" by opensesame create -f - <<<'{"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "hollow"}}'
by opensesame get endpoints kubernetes
by opensesame create serviceaccount robot
by opensesame create token robot >/dev/null
by opensesame get namespace kube-public kube-system
by opensesame get services --field-selector metadata.name=sought
check_fails "cannot impersonate" by "$good" get --raw /version?in=disguise --as ali
by opensesame create configmap brief
by opensesame get configmap brief -o json | by opensesame replace -f -
# send METHOD PATH BYTES: in protobuf, as client-go does.
send() {
    printf 'k8s\0%b' "$3" | curl -skf -X "$1" -H 'Authorization: Bearer opensesame' --data-binary @- \
        -H 'Content-Type: application/vnd.kubernetes.protobuf' "https://127.0.0.1:$MEMBER_PORT/api/v1/namespaces/default/$2"
}
send DELETE configmaps/brief '\n\x13\n\x02v1\x12\x0dDeleteOptions\x12\x02\x08\x07'
by opensesame run leaving --image=x
send POST pods/leaving/eviction '\n\x15\n\x09policy/v1\x12\x08Eviction\x12\x0b\n\x09\n\x07leaving'

# The provider is out of reach at the next start.
kill $provider
member_end 1 TERM
member_start 1 "${options[@]}"
check_contains "$(who "$other")" bob@example.com

python3 - <<'EOF'
import json
events = [json.loads(line) for line in open("audit.log")]
about = {event.get("objectRef", {}).get("name"): event for event in events}
shown, hidden, refused = about["shown"], about["hidden"], about["none"]
assert {event["stage"] for event in events} == {"ResponseComplete"}
assert shown["requestObject"]["data"] == shown["responseObject"]["data"] == {"colour": "green"}, shown
assert shown["verb"] == "create" and shown["sourceIPs"] == ["127.0.0.1"] and shown["annotations"]["katena.io/tx"], shown
assert hidden["responseStatus"]["code"] == 201 and "password" not in str(hidden), hidden
assert (refused["user"]["username"], refused["impersonatedUser"]["username"]) == ("ali", "bob"), refused
assert refused["annotations"]["authorization.k8s.io/decision"] == "forbid", refused
assert "privileged" in about["mighty"]["annotations"]["pod-security.kubernetes.io/audit-violations"]
assert about["hollow"]["responseStatus"]["code"] == 422
assert about["kubernetes"]["annotations"]["k8s.io/deprecated"] == "true"
assert about["robot"]["annotations"]["authentication.kubernetes.io/issued-credential-id"].startswith("JTI=")
patch = "patch.webhook.admission.k8s.io/round_0_index_0"
assert "ali" in shown["annotations"][patch] and patch not in hidden["annotations"], (shown, hidden)
assert '"mutated":true' in hidden["annotations"]["mutation.webhook.admission.k8s.io/round_0_index_0"], hidden
assert "kube-public" not in about and about["kube-system"]["objectRef"]["namespace"] == "kube-system"
assert (about["sought"]["verb"], about["sought"]["level"]) == ("list", "Request")
assert about["sought"]["annotations"]["authorization.k8s.io/reason"] == ""
(disguised,) = (event for event in events if "in=disguise" in event["requestURI"])
assert "authorization.k8s.io/decision" not in disguised.get("annotations", {}), disguised
brief = {event["verb"]: event for event in events if event.get("objectRef", {}).get("name") == "brief"}
uid = brief["create"]["responseObject"]["metadata"]["uid"]
assert brief["create"]["requestObject"]["kind"] == "ConfigMap" and brief["update"]["objectRef"]["uid"] == uid, brief
assert brief["delete"]["requestObject"]["gracePeriodSeconds"] == 7, brief
assert brief["delete"]["responseStatus"]["details"]["uid"] == uid and "kind" not in refused["responseStatus"], brief
assert about["leaving"]["requestObject"]["kind"] == "Eviction", about["leaving"]
assert any(event.get("responseStatus", {}).get("code") == 401 for event in events)
EOF
