# A new cluster has Traefik's kinds from its first request on, unless its ingress is disabled. A deleted one stays deleted.
#
# Tier: full
# Areas: ingress
trap members_finish EXIT
definitions() { mk "$1" get customresourcedefinitions -o name | grep -c traefik.io || true; }
member_start 1
mk 1 create -f - <<<$'---\n{apiVersion: traefik.io/v1alpha1, kind: IngressRoute, metadata: {name: a}, spec: {routes: []}}'
check_equal "$(definitions 1)" 10
mk 1 delete customresourcedefinition ingressrouteudps.traefik.io
member_end 1 TERM
member_start 1
check_equal "$(definitions 1)" 9

member_start 2 --disable traefik
check_equal "$(definitions 2)" 0
