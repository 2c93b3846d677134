# More changes than the exposure report lists do not hide an earlier object that still exists.
#
# Tier: long
# Areas: security
trap members_finish EXIT
echo 'churn,churn,churn,system:masters' >tokens
member_start 1 --kube-apiserver-arg "token-auth-file=$PWD/tokens"
since=$(date -u +%FT%T.%6NZ)
for name in planted gone; do mk 1 create secret generic $name; done
mk 1 delete secret gone
server=$(mk 1 config view -o 'jsonpath={..server}')
curl -sk --noproxy '*' --parallel --parallel-max 16 --oauth2-bearer churn --json '{"metadata": {"generateName": "churn-"}}' \
    "$server/api/v1/namespaces/default/secrets?fieldManager=[1-20100]" >/dev/null
mkatena 1 node exposure member-1 --since "$since" -o json >report
check_contains "$(jq .warnings report)" "too many secrets"
check_equal "$(jq -r '.changes[].name | select(. == "planted" or . == "gone")' report)" planted
