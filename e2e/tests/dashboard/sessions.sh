# Dashboard sessions outlast the restart of the only node and of all nodes, and no restart undoes a sign-out.
#
# Tier: full
# Areas: dashboard, security
trap members_finish EXIT
# as MEMBER TOKEN VIEW [METHOD]
as() { curl -ks -X "${4:-GET}" -H "Authorization: Bearer $2" "$(mk "$1" config view -o 'jsonpath={..server}')/katena/v1/ui/$3"; }
begin() { as 1 "$1" session POST | jq -er .secret; }
sign_in() { begin "$(mkatena 1 ui | cut -d'#' -f2)"; }
# The first answer that is not "try again".
who() {
    local answer _
    for _ in $(seq 600); do
        answer=$(as "$1" "$2" self | jq -r '.user // .reason')
        [ "$answer" = TooManyRequests ] || break
        sleep 0.1
    done
    echo "$answer"
}

member_start 1
mk 1 create serviceaccount guest
token=$(mk 1 create token guest)
guest=$(begin "$(as 1 "$token" link POST | jq -r .secret)")
admin=$(sign_in)
ended=$(sign_in)
as 1 "$ended" session DELETE
member_end 1 KILL
check_no_match -rlF -e "${admin##*-}" -e "${guest##*-}" -e "${token##*.}" "$(member_dir 1)"
member_start 1
check_equal "$(who 1 "$admin") $(who 1 "$guest") $(who 1 "$ended")" "system:admin system:serviceaccount:default:guest Unauthorized"

echo "a node that was down at a sign-out"
member_join 2 1
wait_for 60 grep -q system:serviceaccount "$(member_dir 2)/sessions.json"
check_equal "$(who 2 "$admin")" system:admin
member_end 2 KILL
as 1 "$admin" session DELETE
member_end 1 KILL
member_start 1
member_start 2
for i in 2 1; do
    check_equal "$(who $i "$admin") $(who $i "$guest")" "Unauthorized system:serviceaccount:default:guest"
done

echo "the token behind a restored session is still checked"
mk 1 delete serviceaccount guest
check_equal "$(who 1 "$guest")" Unauthorized
