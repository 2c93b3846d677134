# The report on a stolen server, and the backup: it stops, and resumes only with a new key.
#
# Tier: full
# Areas: security
trap members_finish EXIT
mkdir old new
old=(--backup "$PWD/old" --backup-key "$("$KATENA" backup key)")
member_start 1 "${old[@]}"
member_join 2 1
mkatena 1 upgrade finish
for name in kept gone; do mk 1 create secret generic $name --from-literal=value=$name; done
mk 1 delete secret gone
for name in calm altered; do mk 1 create deployment $name --image=web --replicas=0; done
for name in calm altered; do mk 1 rollout status deployment $name; done

since=$(date -u +%FT%T.%6NZ)
member_join 3 1
mk 2 create --as system:kube-controller-manager --as-group system:masters -f - <<YAML
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: "back\e[2Kdoor", creationTimestamp: "2020-01-01T00:00:00Z"}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: cluster-admin}
YAML
mk 1 set image deployment/altered web=miner
mk 1 patch deployment calm --subresource=status --type=merge -p '{"status": {"collisionCount": 1}}'
mk 1 run brief --image=miner
mk 1 delete pod brief
serial=5e0c41d7a9b3f2688c1d04e7b95a3f10
check_contains "$(mkatena 1 certificate revoke $serial 2>&1)" "cannot check"

mkatena 1 kubeconfig --user=monitor >monitor
mk 1 create clusterrole urls --verb=get --non-resource-url='*'
mk 1 create clusterrolebinding urls --clusterrole=urls --user=monitor
check_fails "list all resources" "$KATENA" node exposure member-2 --kubeconfig monitor
check_fails "--since" mkatena 1 node remove member-2 --compromised --since tomorrow
check_fails "--compromised" mkatena 1 node remove member-2 --since 1h
check_contains "$(mkatena 1 node exposure nobody)" 'has a node "nobody"'

mkatena 1 backup now
mkatena 1 node remove member-2 --compromised --since "$since" | tee report
for part in default/kept "default/gone (deleted)" backup-s3-secret-key; do check_contains "$(<report)" "$part"; done
grep 'added .* validators member-3' report
grep 'added .* clusterrolebindings back\\u001b\[2Kdoor, at member-2' report
grep 'changed .* deployments default/altered' report
grep 'added .* pods default/brief (deleted)' report
grep "added .* revocations $serial" report
for part in default/calm "secrets default/kept" Warning; do check_output_lacks "$part" cat report; done

failure() { ! "$@"; }
wait_contains 60 "backups have stopped" failure mkatena 1 backup now
new=(--backup "$PWD/new" --backup-key "$(mkatena 1 backup key)")
member_end 1 TERM
member_start 1 "${new[@]}"
wait_for 60 mkatena 1 backup now
mkatena 4 restore --node-name member-1 "${old[@]}"
cmp "$(member_dir 4)/pki/ca.key" "$(member_dir 2)/pki/ca.key"
cmp "$(member_dir 4)/pki/seal.key" "$(member_dir 2)/pki/seal.key"
