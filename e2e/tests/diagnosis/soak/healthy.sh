# `katena diagnose` names nothing in a cluster with stock settings and ordinary activity. The default duration leaves
# time for the start within the limit of e2e/run; for a full hour: HEALTHY_SECONDS=3600 E2E_LIMIT=4200
#
# Tier: release
# Areas: diagnosis
# shellcheck disable=SC2016 # the containers expand these
. "$ROOT/e2e/lib/netns.sh"
. "$ROOT/e2e/lib/diagnose.sh"
NET_OPTIONS=()
trap net_finish EXIT
net_begin 2
net_cluster_start
KUBECONFIG=$(net_config 1)
k create namespace "$NS"
end=$((SECONDS + ${HEALTHY_SECONDS:-3300}))

install() {
    k create configmap settings --from-literal=DB_HOST=db
    certificate 90 | k apply -f -
    k apply -f - <<'YAML'
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 10Mi}}}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: db}
spec:
  podSelector: {matchLabels: {app: db}}
  ingress: [{from: [{podSelector: {matchLabels: {app: web}}}], ports: [{port: 8080}]}]
YAML
    APP_EDIT='.volumes = [{name: "data", persistentVolumeClaim: {claimName: "data"}}] | C.volumeMounts = [{name: "data", mountPath: "/data"}]' app 'sleep 25' db
    APP_EDIT='C.envFrom = [{configMapRef: {name: "settings"}}] | C.resources.limits = {cpu: "200m", memory: "64Mi"} |
        .initContainers = [{name: "migrate", image: C.image, command: ["sleep", "12"]}]' app '(while sleep 5; do wget -qO- "http://$DB_HOST/"; done) &'
    k create ingress web --rule "$NS.example/*=web:80,tls=tls"
    k create cronjob report --image katena.local/busybox:1 --schedule '* * * * *' -- sleep 5
}

# step NUMBER
step() {
    case $(($1 % 8)) in
    0) k set env deployment/web "RELEASE=$1" ;;
    1) k scale deployment web --replicas 3 ;;
    2) k create job "once-$1" --image katena.local/busybox:1 -- sleep 3 ;;
    3) k patch configmap settings -p "{\"data\": {\"ROUND\": \"$1\"}}" && k rollout restart deployment/db ;;
    4) k drain node2 --pod-selector app=web && k uncordon node2 ;;
    5) k scale deployment web --replicas 1 && k delete pods -l app=db ;;
    6) app : preview && k delete deployment,service preview ;;
    7) k create namespace "trial-$1" && NS=trial-$1 app && k delete namespace "trial-$1" ;;
    esac
}

(
    install
    for ((n = 0; SECONDS < end; n++)); do
        step $n
        sleep 20
    done
) >activity.log 2>&1 &
activity=$!

for ((runs = 0; SECONDS < end; runs++)); do
    shown=$("$KATENA" diagnose --kubeconfig "$(net_config $((runs % 2 + 1)))")
    [[ $shown = "No problems found."* ]] || fail "$shown"$'\n'"$(tail -5 activity.log)"
    sleep 4
done
wait $activity || fail "the activity has failed: $(tail activity.log)"
echo "$runs diagnoses have named nothing" | tee count.log

echo "a fault is still found"
jane set image deployment/web app=katena.local/busybox:typo
wait_contains 120 "cannot pull the image" first_line
