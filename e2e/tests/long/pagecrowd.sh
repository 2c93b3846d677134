# The page with 10,000 pods, which no scheduler looks at.
. "$ROOT/e2e/page.sh"
trap members_finish EXIT
member_start 1
wait_for 60 mk 1 get serviceaccount default
mk 1 create rolebinding maker --clusterrole=edit --serviceaccount=default:default
curl -kf --no-progress-meter --parallel --parallel-max 16 -H "Authorization: Bearer $(mk 1 create token default)" \
    --json '{"metadata": {"generateName": "pod-"}, "spec": {"schedulerName": "none", "containers": [{"name": "c", "image": "i"}]}}' \
    "https://127.0.0.1:$MEMBER_PORT/api/v1/namespaces/default/pods?pretty=false&n=[1-9999]" >/dev/null
mk 1 run the-last --image=i
KUBECONFIG=$(member_dir 1)/kubeconfig NS=default browse crowd
