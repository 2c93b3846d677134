# CertificateSigningRequests: a user gets a certificate by approval, a kubelet by a bootstrap token, and nobody more.
#
# Tier: full
# Areas: security
trap members_finish EXIT
member_start 1
openssl ecparam -name prime256v1 -genkey -noout -out key
outsider() { "$KUBECTL" --kubeconfig /dev/null -s "https://127.0.0.1:$MEMBER_PORT" --insecure-skip-tls-verify "$@"; }
# holder NAME ARGS: kubectl with the certificate of a request
holder() { outsider --client-certificate "$1.crt" --client-key key "${@:2}"; }
# request NAME SIGNER SUBJECT KUBECTL...
request() {
    "${@:4}" create --validate=false -f - <<EOF
apiVersion: certificates.k8s.io/v1
kind: CertificateSigningRequest
metadata: {name: $1}
spec:
  signerName: kubernetes.io/$2
  username: system:node:guest
  usages: [digital signature, client auth]
  request: $(openssl req -new -key key -subj "$3" | base64 -w0)
EOF
}
fetch() {
    mk 1 wait --for=jsonpath='{.status.certificate}' "csr/$1" --timeout=60s
    mk 1 get csr "$1" -o 'jsonpath={.status.certificate}' | base64 -d >"$1.crt"
}

check_fails "system:masters group is not allowed" request root kube-apiserver-client /CN=x/O=system:masters mk 1
request jane kube-apiserver-client /CN=jane/O=dev,ops mk 1
request boss kube-apiserver-client /CN=boss mk 1
mk 1 create clusterrolebinding boss --clusterrole=cluster-admin --user=boss
mk 1 create clusterrole clerk --verb=get,update,patch --resource=csr,csr/approval,csr/status
mk 1 create clusterrolebinding clerk --clusterrole=clerk --user=clerk
check_fails "user not permitted to approve" mk 1 certificate approve jane --as clerk
approved='{"status":{"conditions":[{"type":"Approved","status":"True"}]}}'
check_fails "user not permitted to sign" mk 1 patch csr jane --subresource=status -p "$approved" --as clerk
check_fails "may not add a condition" mk 1 patch csr jane --subresource=status -p "$approved"
mk 1 create clusterrolebinding approver --user=clerk --clusterrole=system:certificates.k8s.io:kube-apiserver-client-approver
check_fails "its subject may allow nodes to join" mk 1 certificate approve boss --as clerk
mk 1 certificate approve jane --as clerk
fetch jane
check_equal "$(holder jane auth whoami -o 'jsonpath={.status.userInfo.username} {.status.userInfo.groups[0]}')" "jane dev,ops"
mk 1 patch csr jane --subresource=status -p "$approved"
check_equal "$(mk 1 get csr jane -o 'jsonpath={.status.conditions[0].reason}')" KubectlApprove
check_contains "$(openssl x509 -in jane.crt -noout -purpose)" "SSL server : No"
at() { date -d "$(openssl x509 -in jane.crt -noout "$1" | cut -d= -f2)" +%s; }
check_equal $(($(at -enddate) - $(at -startdate))) $((365 * 86400 + 300))

mk 1 -n kube-system create secret generic bootstrap-token-abc123 --type=bootstrap.kubernetes.io/token \
    --from-literal={token-id=abc123,token-secret=0123456789abcdef,usage-bootstrap-authentication=true}
for role in system:node-bootstrapper system:certificates.k8s.io:certificatesigningrequests:nodeclient; do
    mk 1 create clusterrolebinding "$role" --clusterrole="$role" --group=system:bootstrappers
done
token=--token=abc123.0123456789abcdef
check_fails "logged in" outsider --token=abc123.0123456789abcdee get --raw /api
request member kube-apiserver-client-kubelet /CN=system:node:member-1/O=system:nodes outsider $token
request guest kube-apiserver-client-kubelet /CN=system:node:guest/O=system:nodes outsider $token
mk 1 wait --for=condition=Failed csr/member --timeout=60s
fetch guest
check_contains "$(mk 1 get csr guest)" system:bootstrap:abc123

# The kubelet reaches its node, and what its pods need.
register() {
    printf 'apiVersion: v1\nkind: Node\nmetadata: {name: %s}\nstatus: {allocatable: {pods: 9}}' "$1" |
        holder guest create --validate=false -f -
}
check_fails "named after another node" register other
register guest
check_fails "is not allowed to modify" holder guest label node guest node-restriction.kubernetes.io/trusted=yes
mk 1 create secret generic needed
check_fails "no relationship" holder guest get secret needed
mk 1 run own --image=x --overrides='{"spec":{"nodeName":"guest","imagePullSecrets":[{"name":"needed"}],
    "resourceClaims":[{"name":"c","resourceClaimTemplateName":"c"}],
    "volumes":[{"name":"v","persistentVolumeClaim":{"claimName":"data"}},{"name":"w","persistentVolumeClaim":{"claimName":"disk"}},
    {"name":"x","csi":{"driver":"other.example","volumeAttributes":{"secretName":"attach"}}}]}}'
mk 1 create -f - <<<'apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data}
spec: {storageClassName: "", accessModes: [ReadWriteOnce], resources: {requests: {storage: 1}}}'
holder guest patch pvc data --subresource=status -p '{"status":{"capacity":{"storage":"2"}}}'
check_fails "other than status.capacity" holder guest patch pvc data --subresource=status -p '{"status":{"phase":"Lost"}}'
holder guest get secret needed
check_fails "no relationship" holder guest get secrets
check_fails "no relationship" holder guest get pods
check_contains "$(holder guest get pods --field-selector spec.nodeName=guest)" own
check_fails "spec.nodeName is another node" holder guest run spy --image=x --overrides='{"spec":{"nodeName":"member-1"}}'
mk 1 label pod own app=x --dry-run=client -o json | grep -v resourceVersion >labelled
check_fails "not allowed to modify app" holder guest replace --raw /api/v1/namespaces/default/pods/own/status -f labelled
mk 1 patch pod own --dry-run=client -o json -p '{"status":{"resourceClaimStatuses":[{"name":"c","resourceClaimName":"foreign"}]}}' |
    grep -v resourceVersion >claiming
check_fails "modify resourceClaimStatuses" holder guest replace --raw /api/v1/namespaces/default/pods/own/status -f claiming
check_fails "modify configSource" holder guest patch node guest \
    -p '{"spec":{"configSource":{"configMap":{"name":"a","namespace":"b","kubeletConfigKey":"c"}}}}'

# Of a volume it gets what mounting takes.
mk 1 create -f - <<EOF
{"apiVersion": "storage.k8s.io/v1", "kind": "CSIDriver", "metadata": {"name": "disk.example"},
 "spec": {"attachRequired": false, "tokenRequests": [{"audience": "disks"}]}}
{"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": "disk"}, "spec": {"capacity": {"storage": "1"},
 "accessModes": ["ReadWriteOnce"], "claimRef": {"namespace": "default", "name": "disk"},
 "csi": {"driver": "disk.example", "volumeHandle": "1", "nodeStageSecretRef": {"namespace": "default", "name": "stage"},
  "controllerPublishSecretRef": {"namespace": "default", "name": "attach"}}}}
{"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "disk"}, "spec": {"volumeName": "disk",
 "storageClassName": "", "accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1"}}}}
EOF
check_fails NotFound holder guest get secret stage
for foreign in secret/attach volumeattachment/foreign volumeattachments resourceslices endpoints; do
    check_fails "no relationship" holder guest get $foreign
done
holder guest get runtimeclasses
holder guest get resourceslices --field-selector spec.nodeName=guest

# Tokens are for its pods, and for the audiences that those ask for.
bound=(default --bound-object-kind Pod --bound-object-name own)
check_fails "not bound to a pod" holder guest create token default
check_fails "without a uid" holder guest create token "${bound[@]}"
bound+=(--bound-object-uid "$(mk 1 get pod own -o 'jsonpath={.metadata.uid}')")
wait_for 60 holder guest create token "${bound[@]}"
holder guest create token "${bound[@]}" --audience disks
check_fails "not found in pod spec" holder guest create token "${bound[@]}" --audience vault
check_fails "0 or 1 audiences" holder guest create token "${bound[@]}" --audience disks --audience vault
request again kube-apiserver-client-kubelet /CN=system:node:guest/O=system:nodes holder guest
check_fails "with CN=system:node:guest" request foreign kube-apiserver-client-kubelet /CN=system:node:other/O=system:nodes holder guest

# mirror MORE-OF-ITS-OWNER [MORE-OF-ITS-SPEC]
mirror() {
    holder guest run mirror --image=x --annotations=kubernetes.io/config.mirror=x --overrides='{"metadata":{"ownerReferences":
        [{"apiVersion":"v1","kind":"Node","name":"guest","controller":true,'"$1"'}]},"spec":{"nodeName":"guest"'"${2:-}"'}}'
}
uid="\"uid\":\"$(mk 1 get node guest -o 'jsonpath={.metadata.uid}')\""
check_fails "a different uid" mirror '"uid":"1"'
check_fails blockOwnerDeletion mirror "$uid"',"blockOwnerDeletion":true'
check_fails "reference resourceclaims" mirror "$uid" ',"resourceClaims":[{"name":"c","resourceClaimName":"c"}]'
check_fails "reference csidrivers" mirror "$uid" ',"volumes":[{"name":"v","csi":{"driver":"disk.example"}}]'
check_fails "reference serviceaccounts" mirror "$uid" ',"volumes":[{"name":"v","projected":{"sources":[{"serviceAccountToken":{"path":"t"}}]}}]'
mirror "$uid"
evict() { holder guest create --raw "/api/v1/namespaces/default/pods/$1/eviction" -f - <<<'{"apiVersion":"policy/v1","kind":"Eviction"}'; }
evict mirror

# No role lets it write what is another node's.
mk 1 create clusterrolebinding all --clusterrole=cluster-admin --user=system:node:guest
mk 1 run foreign --image=x
check_fails "spec.nodeName is another node" holder guest delete pod foreign
check_fails "spec.nodeName is another node" evict foreign
mk 1 create -f - <<<'{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "foreign"}}'
check_fails "named after another node" holder guest delete node foreign
check_fails "update their status" holder guest label pod own app=x
holder guest delete pod own --wait=false
