# Flux, from its own manifests, deploys a commit on an isolated node once its ServiceAccounts have the label, and not before.
#
# Tier: release
# Areas: partitions, api
# Tools: flux
. "$ROOT/e2e/lib/netns.sh"
. "$ROOT/e2e/lib/replacing.sh"
CONTROLLERS=(source-controller kustomize-controller)
katena_at() { in_net "$1" "$KATENA" "${@:2}" --data-dir "$(net_dir "$1")"; }
labelled() { katena_at 3 partition status -o json | jq '.accounts | length'; }
# field I KIND[/NAME] PATH: in Flux's namespace.
field() { nk "$1" -n flux-system get "$2" -o "jsonpath={$3}"; }
fetched() { field "$1" gitrepository/web .status.artifact.revision; }
applied() { field "$1" kustomization/web .status.lastAppliedRevision; }
revision() { echo "main@sha1:$(git -C web rev-parse HEAD)"; }
leaders() { field "$1" leases '.items[*].spec.holderIdentity'; }
renewed_after() { [[ $(field 3 "lease/$1-leader-election" .spec.renewTime) > $2 ]]; }
served() { in_net "$1" curl -sf -m 2 --noproxy '*' http://10.43.0.80/; }
# web_pod I VERSION
web_pod() { nk "$1" get pods -l "version=$2" -o 'jsonpath={.items[*].status.containerStatuses[0].containerID}'; }

# flux_deploy CONTROLLER: on node3. The module's manifests use the account "default"; Flux's installer gives each its own.
flux_deploy() {
    cp -r --no-preserve mode "$REPLACEMENTS/$1/config" "$1"
    cat >"$1/kustomization.yaml" <<Y
namespace: flux-system
resources: [crd, rbac, manager]
images: [{name: fluxcd/$1, newName: katena.local/$1, newTag: "1"}]
patches:
- target: {kind: .*RoleBinding}
  patch: '[{"op": "replace", "path": "/subjects", "value": [{"kind": "ServiceAccount", "name": "$1", "namespace": "flux-system"}]}]'
- patch: |
    {apiVersion: apps/v1, kind: Deployment, metadata: {name: $1},
     spec: {template: {spec: {serviceAccountName: $1, nodeSelector: {kubernetes.io/hostname: node3}}}}}
Y
    nk 1 -n flux-system create serviceaccount "$1"
    nk 1 apply --server-side -k "$1"
}

# At the gateway, which both sides reach. Flux needs Git's smart protocol.
git_serve() {
    git init -q -b main web
    mkdir -p www/cgi-bin
    printf '#!/bin/sh\nGIT_PROJECT_ROOT=%s GIT_HTTP_EXPORT_ALL=1 exec git http-backend\n' "$PWD" >www/cgi-bin/git
    chmod +x www/cgi-bin/git
    busybox httpd -f -p 10.99.0.254:8080 -h www &
    GIT_SERVER=$!
    trap 'replacing_finish $?; kill "$GIT_SERVER"' EXIT
}

# commit VERSION: of a web server that answers with it.
commit() {
    cat >web/web.yaml <<Y
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web, version: $1}}
    spec:
      nodeSelector: {kubernetes.io/hostname: node3}
      terminationGracePeriodSeconds: 1
      containers:
      - {name: c, image: katena.local/busybox:1, command: [sh, -c, 'echo $1 >/www/index.html; exec httpd -f -h /www']}
---
{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {clusterIP: 10.43.0.80, selector: {app: web}, ports: [{port: 80}]}}
Y
    git -C web add web.yaml
    git -C web -c user.name=test -c user.email=test@example.org commit -qm "$1"
}

# deployed VERSION: on node3, and Flux has seen it become healthy.
deployed() {
    wait_equal 300 "$1" served 3
    wait_equal 120 "$(revision)" applied 3
}

isolate() {
    wait_for 120 net_agree
    net_cut "1 2" 3
    wait_equal 120 minority net_side 3
}

replacing_begin 3
for name in "${CONTROLLERS[@]}"; do ln -s "$ROOT/build/images/replacements/$name.tar" "$(net_dir 3)/images/"; done
replacing_start
wait_equal 180 3 net_acting 1
git_serve
commit first
nk 1 create namespace flux-system
for name in "${CONTROLLERS[@]}"; do flux_deploy "$name"; done
nk 1 -n flux-system rollout status deployment --timeout 10m
nk 1 -n flux-system create -f - <<'Y'
{apiVersion: source.toolkit.fluxcd.io/v1, kind: GitRepository, metadata: {name: web},
 spec: {url: "http://10.99.0.254:8080/cgi-bin/git/web", ref: {branch: main}, interval: 5s}}
---
{apiVersion: kustomize.toolkit.fluxcd.io/v1, kind: Kustomization, metadata: {name: web},
 spec: {sourceRef: {kind: GitRepository, name: web}, targetNamespace: default, prune: true, wait: true,
        interval: 10m, retryInterval: 5s, timeout: 2m}}
Y
deployed first

echo "without the label a commit waits for the heal"
before=$(revision)
isolate
commit refused
for name in "${CONTROLLERS[@]}"; do
    wait_contains 120 "flux-system/$name is refused by node node3" katena_at 3 diagnose
    wait_contains 180 "leader election lost" nk 3 -n flux-system logs "deployment/$name" --previous
done
check_equal "$(fetched 3)" "$before"
check_equal "$(served 3)" first
net_heal
deployed refused

echo "with the label it is deployed on the isolated node"
nk 1 -n flux-system label serviceaccount "${CONTROLLERS[@]}" katena.io/partition-policy=Available
wait_equal 60 2 labelled
before=$(revision)
elected=$(leaders 3)
isolate
cut=$(date -u +%FT%T.%6NZ)
commit isolated
deployed isolated
for name in "${CONTROLLERS[@]}"; do wait_for 60 renewed_after "$name" "$cut"; done
container=$(web_pod 3 isolated)
check_contains "$container" containerd://
check_equal "$(applied 1)" "$before"
check_equal "$(net_side 3)" minority

echo "after the heal all servers show it, and the same leaders deploy the next commit"
net_heal
for i in 1 2 3; do
    wait_equal 120 "$(revision)" applied "$i"
    wait_equal 120 "$container" web_pod "$i" isolated
done
wait_equal 120 isolated served 1
commit healed
deployed healed
check_equal "$(leaders 1)" "$elected"
