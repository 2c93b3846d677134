# What the tests of `katena undo` share. Sourced by them.

undo() { "$KATENA" undo --yes "$@"; }
now() { date -u +%FT%T.%6NZ; }

# field OBJECT JSONPATH: in the test's namespace.
field() { k get "$1" -o "jsonpath=$2"; }

# last_change: the ID of the caller's last change.
last_change() { "$KATENA" undo --dry-run --timeout 0 -o json | jq -r .change.transaction || true; }

token_config() { "$KUBECTL" config view --raw -o json | jq --arg token "$1" '.users[].user = {$token}'; }

# user_config NAME ROLE: writes NAME.conf for a service account that has this ClusterRole in the test's namespace.
user_config() {
    "$KUBECTL" -n default create serviceaccount "$NS-$1"
    k create rolebinding "$1" --clusterrole "$2" --serviceaccount "default:$NS-$1"
    token_config "$("$KUBECTL" -n default create token "$NS-$1")" >"$1.conf"
}

# database [FIELD OF ITS SPEC]: prints a StatefulSet `db` with PostgreSQL, and its password.
database() {
    cat <<YAML
---
{apiVersion: v1, kind: Secret, metadata: {name: db}, stringData: {password: marzipan}}
---
{apiVersion: v1, kind: Service, metadata: {name: db}, spec: {selector: {app: db}, ports: [{port: 5432}]}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  ${1:-}
  selector: {matchLabels: {app: db}}
  volumeClaimTemplates: [{metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 128Mi}}}}]
  template:
    metadata: {labels: {app: db}}
    spec:
      securityContext: {runAsUser: 65534}
      containers:
      - name: postgres
        image: katena.local/postgres:1
        env: [{name: PGPASSWORD, valueFrom: {secretKeyRef: {name: db, key: password}}}]
        command:
        - sh
        - -ec
        - |
          echo "\$PGPASSWORD" >/tmp/password
          [ -e /data/pg ] || { initdb -N --wal-segsize 1 --pwfile /tmp/password /data/pg; echo host all all all md5 >>/data/pg/pg_hba.conf; }
          exec postgres -D /data/pg -k /tmp -h '*' -B 8MB
        volumeMounts: [{name: data, mountPath: /data}]
YAML
}

# sql STATEMENT: through the Service, with the password.
sql() { k exec db-0 -- psql -Atq "host=$(field service/db '{.spec.clusterIP}') dbname=postgres connect_timeout=3" -c "$1"; }
