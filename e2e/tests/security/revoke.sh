# A revoked client certificate opens nothing: no open connection, watch or session. The administrator's is replaced.
#
# Tier: ci
# Areas: security
# Variants: tsan
trap members_finish EXIT
member_start 1 --write-kubeconfig "$PWD/copy"
url=https://127.0.0.1:$MEMBER_PORT
as() { "$KUBECTL" --kubeconfig "$@"; }
ui() { curl -ks -X "${3:-GET}" -H "Authorization: Bearer $1" "$url/katena/v1/ui/$2"; }
sign_in() { ui "$("$KATENA" ui --kubeconfig "$1" | cut -d'#' -f2)" session POST | jq -er .secret; }
mkatena 1 kubeconfig --user jane --group system:masters >lost
mkatena 1 kubeconfig --user jane >other
awk '/client-certificate-data/ { print $2 }' lost | base64 -d >lost.crt
awk '/client-key-data/ { print $2 }' lost | base64 -d >lost.key
serial=$(openssl x509 -noout -serial -in lost.crt | cut -d= -f2)

echo "what is refused"
check_fails forbidden "$KATENA" certificate revoke lost --kubeconfig other
check_fails forbidden "$KATENA" certificate list-revoked --kubeconfig other
check_fails "32 hexadecimal digits" mkatena 1 certificate revoke 12ab
check_fails "neither a PEM certificate" mkatena 1 certificate revoke lost.key
check_fails "not issued by a CA" mkatena 1 certificate revoke "$ROOT/test/fuzz/corpus/fuzz_pki_client_cert/pem"
check_fails rotate-ca mkatena 1 certificate revoke "$(member_dir 1)/pki/ca.crt"
check_fails "certificate of a server" mkatena 1 certificate revoke "$(member_dir 1)/pki/peer.crt"

echo "a user's certificate"
session=$(sign_in lost)
other_session=$(sign_in other)
as lost create configmap before
watch() {
    curl -ksN "${@:2}" "$url/api/v1/configmaps?watch=1" >"$1" || true
    touch "$1.ended"
}
watch direct --cert lost.crt --key lost.key &
watch impersonated --cert lost.crt --key lost.key -H 'Impersonate-User: x' -H 'Impersonate-Group: system:masters' &
watch session -H "Authorization: Bearer $session" &
for file in direct impersonated session; do wait_for 60 grep -q '"before"' $file; done
check_equal "$(python3 "$ROOT/e2e/clients/revoke.py" 127.0.0.1 "$MEMBER_PORT" lost.crt lost.key \
    "$KATENA" certificate revoke lost --data-dir "$(member_dir 1)")" "200 401"
mk 1 create configmap after
for file in direct impersonated session; do
    wait_for 60 test -e $file.ended
    check_output_lacks '"after"' cat $file
done
check_equal "$(ui "$session" self | jq -r .reason) $(ui "$other_session" self | jq -r .user)" "Unauthorized jane"
as other get --raw /api
mkatena 1 certificate revoke "$serial"
check_equal "$(mkatena 1 certificate list-revoked | awk 'NR > 1 { print $1, $2, $5 }')" "${serial,,} jane system:admin"

echo "the chain has the serial number of a write, and undo does not take a revocation back"
tx() { mk 1 get --raw "/katena/v1/tx?$1" | jq -r .transaction; }
check_contains "$(mkatena 1 chain show "$(tx 'resource=configmaps&namespace=default&name=before')")" "${serial,,}"
if mkatena 1 undo --yes "$(tx "group=katena.io&resource=revocations&name=${serial,,}")"; then fail "it was undone"; fi

echo "the administrator's"
cp copy admin
mkatena 1 certificate revoke admin
wait_for 60 as copy get --raw /api
member_end 1 KILL
member_start 1
mk 1 get --raw /api
for file in admin lost; do check_fails "logged in" as $file get --raw /api; done
