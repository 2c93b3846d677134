"""Compares katena's ingress with Traefik: traefik.py KUBECTL NAMESPACE.

Each round applies random IngressRoutes, IngressRouteTCPs and Ingresses, and sends the same requests to both. Each route sets a header,
so the response shows which one has served it, and with which path. Whatever katena serves, Traefik has to serve in the same way.
katena may refuse more only for the reasons in `explain`, which docs/networking/ingress-routes.md lists.
"""

import collections
import http.client
import json
import os
import random
import socket
import ssl
import subprocess
import sys
import time
from typing import NamedTuple

KUBECTL, NAMESPACE = sys.argv[1:]
KATENA, TRAEFIK = (80, 443), (8000, 8443)
ROUTES, INGRESSES, STREAMS, REQUESTS = 10, 3, 3, 250
ANNOTATION = "traefik.ingress.kubernetes.io/router."
TLS = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
TLS.check_hostname = False
TLS.verify_mode = ssl.CERT_NONE

HOSTS = ["a.test", "b.test", "c.shop.test"]
PATHS = ["/", "/api", "/api/v1", "/admin", "/admin/users"]
HOST_MATCHERS = [f"Host(`{host}`)" for host in HOSTS * 3] + [
    "Host(`A.test`)", 'host("b.test")', "(Host(`a.test`) || Host(`b.test`))", "Host(`*.shop.test`)", r"HostRegexp(`^[ab]\.test$`)",
    "HostRegexp(`shop`)", "!Host(`a.test`)",
]
MATCHERS = [f"{name}(`{path}`)" for name in ("Path", "PathPrefix", "PathPrefix") for path in [*PATHS, "/api/"]] + [
    "PathPrefix(`/.`)", r"PathRegexp(`\.php$`)", "PathRegexp(`^/api/v[0-9]+`)", "PathRegexp(`^/apis?$`)", "Method(`GET`)", "Method(`post`)",
    "Header(`X-Team`, `red`)", "Header(`x-team`, `red, blue`)", "HeaderRegexp(`X-Team`, `^bl`)", "Query(`v`, `1`)", "Query(`v`, `a b`)",
    "Query(`debug`)", "QueryRegexp(`v`, `^[0-9]+$`)", "QueryRegexp(`v`, `^$`)", "ClientIP(`127.0.0.2`)", "ClientIP(`127.0.0.0/31`)",
    "ClientIP(`::/0`)",
]
V2_RULES = ["Host(`a.test`, `b.test`) && PathPrefix(`/api`, `/admin`)", "HostRegexp(`{name:[a-z]+}.shop.test`)",
            "Host(`a.test`) && Path(`/api/{version}`)", "Headers(`X-Team`, `red`)", "Host(`b.test`) && Query(`v=1`)"]
INVALID_RULES = ["Host(`a.test`", "Host('a.test')", "Host(`a.test`) && PathPrefix(`api`)", "Host(`a.test`)\n&& Method(`GET`)", "hOst(`a.test`)",
                 "Host(`a.test`) & Path(`/`)", "Host(`a.test`) || Header(`X-Team`, ``)", "Host()"]
MIDDLEWARES = {
    "office": {"ipAllowList": {"sourceRange": ["127.0.0.2/32"]}},
    "login": {"basicAuth": {"secret": "users"}},
    "prefix": {"addPrefix": {"prefix": "/app"}},
    "strip": {"stripPrefix": {"prefixes": ["/api"]}},
    "https": {"redirectScheme": {"scheme": "https"}},
    "chain": {"chain": {"middlewares": [{"name": "office"}, {"name": "prefix"}]}},
}
APP = {"name": "app", "port": 80}
SECURE = {"name": "secure", "port": 80, "scheme": "https"}
TRANSPORTS = {
    "verified": {"serverName": "pod.test", "rootCAs": [{"secret": "pods"}]},
    "unverified": {"insecureSkipVerify": True},
    "other-name": {"serverName": "other.test", "rootCAs": [{"secret": "pods"}]},
    "other-ca": {"serverName": "pod.test", "rootCAs": [{"secret": "clients"}]},
    "no-name": {"rootCAs": [{"secret": "pods"}]},
    "no-ca": {"serverName": "pod.test"},
}
SERVICES = [[APP], [APP], [{"name": "app", "port": "web"}], [{"name": "weighted", "kind": "TraefikService"}], [{**APP, "weight": 0}],
            *([{**SECURE, "serversTransport": name}] for name in ("verified", "unverified"))]
UNTRUSTED = [[SECURE], *([{**SECURE, "serversTransport": name}] for name in ("other-name", "other-ca", "no-name", "no-ca"))]
STREAM_HOSTS = ["db.stream", "mq.stream"]
BROKEN = [{"middlewares": [{"name": "gone"}]}, {"services": [{"name": "gone", "port": 80}]}, {"services": [{**APP, "namespace": "default"}]},
          {"middlewares": [{"name": f"{NAMESPACE}-prefix@kubernetescrd"}]}, {"match": V2_RULES[0], "syntax": "v3"}, {"kind": "Other"},
          {"middlewares": [{"name": "foreign"}]}, {"services": [{**APP, "serversTransport": "gone"}]}]

LONG_PATH = "/" + "a." * 15000 + "php"
PLAIN_PATHS = [*PATHS, "/apis", "/api/v2/x", "/admin.php", "/.git", "/other"]
ODD_PATHS = ["/api/", "/admin/", "/ADMIN", "//admin", "/./admin", "/%61dmin", "/x/../admin", "/admin%2Fusers", "/admin;a", "/x.ph%70", LONG_PATH]
QUERIES = ["", "", "", "?v=1", "?v=%31", "?v=a+b", "?v=", "?debug", "?debug=1", "?x=1;v=1", "?vv=1", "?V=1"]
ODD_QUERIES = ["?v=x&v=1", "?%76=1", "?v", "?v=%zz&v=1"]
TEAMS = [[], [], ["red"], ["RED"], ["blue"], ["red, blue"], ["green", "red"], ["", "red"], ["x" * 45000, "red"], ["green", "blue"]]


class Request(NamedTuple):
    host: str
    path: str = "/"
    query: str = ""
    secure: bool = False
    method: str = "GET"
    teams: tuple = ()
    source: str = "127.0.0.1"
    login: bool = False


def custom(kind, name, spec):
    return {"apiVersion": "traefik.io/v1alpha1", "kind": kind, "metadata": {"name": name}, "spec": spec}


def ingress(name, host, path, path_type, annotations):
    rule = {"path": path, "pathType": path_type, "backend": {"service": {"name": "app", "port": {"number": 80}}}}
    return {"apiVersion": "networking.k8s.io/v1", "kind": "Ingress", "metadata": {"name": name, "annotations": annotations},
            "spec": {"rules": [{"host": host, "http": {"paths": [rule]}}]}}


def apply(objects):
    text = json.dumps({"apiVersion": "v1", "kind": "List", "items": objects})
    subprocess.run([KUBECTL, "-n", NAMESPACE, "apply", "--server-side", "-f", "-"], input=text, text=True, check=True, stdout=subprocess.DEVNULL)


def fixtures():
    tags = {f"tag{i}": {"headers": {"customRequestHeaders": {"X-Route": str(i)}}} for i in range(ROUTES + INGRESSES)}
    return [*(custom("Middleware", name, spec) for name, spec in (MIDDLEWARES | tags).items()),
            *(custom("ServersTransport", name, spec) for name, spec in TRANSPORTS.items()),
            custom("Middleware", "foreign", {"chain": {"middlewares": [{"name": f"{NAMESPACE}-prefix@kubernetescrd"}]}}),
            custom("TraefikService", "weighted", {"weighted": {"services": [{**APP, "weight": 3}, {"name": "app", "port": "web"}]}}),
            custom("TLSOption", "mutual", {"clientAuth": {"secretNames": ["clients"], "clientAuthType": "RequireAndVerifyClientCert"}}),
            custom("IngressRoute", "mutual", {"tls": {"options": {"name": "mutual"}}, "routes": [{"match": "Host(`mutual.test`)", "services": [APP]}]})]


def expression(depth):
    negation = "!" if random.random() < 0.15 else ""
    if not depth or random.random() < 0.6:
        return negation + random.choice(MATCHERS)
    return f"{negation}({expression(depth - 1)} {random.choice(['&&', '||'])} {expression(depth - 1)})"


def middlewares(number):
    return [f"tag{number}", *random.sample(sorted(MIDDLEWARES), random.choice([0, 0, 1, 2]))]


def unused_priority(taken):
    """Traefik leaves ties open, so there are none."""
    priority = random.choice([p for p in range(-5, 100) if p and p not in taken])
    taken.add(priority)
    return priority


def random_route(number, taken, broken):
    host, rest = random.choice(HOST_MATCHERS), expression(2)
    route = {"match": random.choice([host, rest, f"{rest} &&\n{host}", *[f"{host} && {rest}"] * 6]), "services": random.choice(SERVICES),
             "middlewares": [{"name": name} for name in middlewares(number)]}
    route |= random.choices([{}, {"match": random.choice(V2_RULES), "syntax": "v2"}, {"match": random.choice(INVALID_RULES)}], [15, 1, 1])[0]
    route |= random.choice(BROKEN) if broken else {}
    if len(route["match"]) in taken or random.random() < 0.3:
        route["priority"] = unused_priority(taken)
    taken.add(len(route["match"]))
    where = random.choice([{}, {}, {}, {"tls": {}}, {"entryPoints": ["web"]}, {"entryPoints": ["websecure", "other"]},
                           {"entryPoints": ["web", "websecure"], "tls": {}}, {"entryPoints": ["other"]}])
    return custom("IngressRoute", f"r{number}", {"routes": [route], **where})


def random_ingress(number, taken):
    """An Exact path always has a priority, since without one it wins by the specification of Ingress, but not in Traefik."""
    host, path, exact = random.choice(HOSTS), random.choice(PATHS), random.random() < 0.2
    annotations = {ANNOTATION + "middlewares": ",".join(f"{NAMESPACE}-{name}@kubernetescrd" for name in middlewares(number))}
    length = len(f"Host(`{host}`) && PathPrefix(`{path}`)")
    if exact or length in taken or random.random() < 0.3:
        annotations[ANNOTATION + "priority"] = str(unused_priority(taken))
    taken.add(length)
    return ingress(f"r{number}", host, path, "Exact" if exact else "ImplementationSpecific", annotations)


def random_stream(number, taken):
    """A request is answered only if TLS ends exactly once, which shows the route that has won."""
    hosts = random.sample(STREAM_HOSTS, random.randint(1, 2))
    route = {"match": " || ".join(f"HostSNI(`{host}`)" for host in hosts), "priority": unused_priority(taken)}
    passthrough, service = random.choice([(True, "secure"), (False, "app"), (False, "secure")])
    return custom("IngressRouteTCP", f"r{number}", {"entryPoints": [random.choice(["websecure", "websecure", "other"])],
                  "tls": {"passthrough": passthrough}, "routes": [{**route, "services": [{"name": service, "port": 80}]}]})


def untrusted_route():
    return custom("IngressRoute", "untrusted", {"routes": [{"match": "Host(`untrusted.test`)", "priority": 1000, "services": random.choice(UNTRUSTED)}]})


def random_request():
    def pick(plain, odd):
        return random.choice(odd if random.random() < 0.15 else plain)

    path = pick(PLAIN_PATHS, ODD_PATHS)
    return Request(pick(HOSTS, ["A.TEST", "d.c.shop.test", "other.test", "mutual.test"]), path, pick(QUERIES, ODD_QUERIES), random.random() < 0.3,
                   random.choice(["GET", "POST"]), () if path == LONG_PATH else tuple(random.choice(TEAMS)),
                   random.choice(["127.0.0.1", "127.0.0.2"]), random.random() < 0.5)


def send(ports, request):
    """The status, which is 0 without a response; and the route and URL that the pod has seen."""
    connection = http.client.HTTPConnection(request.host)
    try:
        connection.sock = socket.create_connection(("127.0.0.1", ports[request.secure]), 60, (request.source, 0))
        connection.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if request.secure:
            connection.sock = TLS.wrap_socket(connection.sock, server_hostname=request.host)
        connection.putrequest(request.method, request.path + request.query)
        for team in request.teams:
            connection.putheader("X-Team", team)
        if request.login:
            connection.putheader("Authorization", "Basic YW5uOnNlY3JldA==")
        connection.endheaders()
        response = connection.getresponse()
        seen = json.load(response) if response.status == 200 else {"headers": {}, "url": ""}
        return response.status, seen["headers"].get("x-route"), seen["url"].split("?")[0]
    except (OSError, http.client.HTTPException):
        return 0, None, ""
    finally:
        connection.close()


def settle(number):
    """Objects of one kind arrive in order, so all have arrived when the last of each kind is served."""
    hosts = f"route{number}.test", f"ingress{number}.test"
    route = {"match": f"Host(`{hosts[0]}`)", "priority": 10000, "services": [APP]}
    stream = {**route, "match": f"HostSNI(`last{number}.stream`)"}
    apply([custom("IngressRoute", "last", {"routes": [route]}), ingress("last", hosts[1], "/", "Prefix", {ANNOTATION + "priority": "10000"}),
           custom("IngressRouteTCP", "last", {"entryPoints": ["websecure"], "tls": {}, "routes": [stream]})])
    requests = [*map(Request, hosts), Request(f"last{number}.stream", secure=True)]
    deadline = time.monotonic() + 120
    while any(send(ports, request) != (200, None, "/") for ports in (KATENA, TRAEFIK) for request in requests):
        if time.monotonic() > deadline:
            sys.exit(f"the routes of round {number} are not served")
        time.sleep(0.1)


def explain(request, ours, theirs, objects, broken):
    """Why the responses may differ; None: they may not."""
    status, odd = ours[0], request.path in ODD_PATHS
    reasons = {
        f"equal, status {status}": ours == theirs,
        "same route, but the pod gets the path as it was sent": odd and ours[:2] == theirs[:2],
        "same route, but a stripped path keeps its slash": ours == (*theirs[:2], "/app/") and theirs[2] == "/app",
        "refused for the spelling or length of its path": odd and status in (400, 414, 503),
        "refused for a missing final slash": status == 503 and f"Path(`{request.path}/`)" in str(objects),
        "refused for a repeated or encoded name": status == 400 and (len(request.teams) > 1 or request.query in ODD_QUERIES),
        "blocked by a route that Traefik drops": status == 503 and broken,
        "503 instead of 500 for an untrusted pod": request.host == "untrusted.test" and (status, theirs[0]) == (503, 500),
        "refused after the handshake, not in it": not theirs[0] and request.host == "mutual.test" and status >= 400,
    }
    return next((reason for reason, holds in reasons.items() if holds), None)


def run_round(number, counts):
    taken = {len("Host(`mutual.test`)")}
    broken = number % 5 == 4
    objects = [random_route(i, taken, broken and not i) for i in range(ROUTES)] + [random_ingress(ROUTES + i, taken) for i in range(INGRESSES)]
    objects += [untrusted_route(), *(random_stream(i, taken) for i in range(STREAMS))]
    apply(objects)
    settle(number)
    fixed = [Request("untrusted.test"), *(Request(host, secure=True) for host in STREAM_HOSTS)]
    for request in fixed + [random_request() for _ in range(REQUESTS)]:
        ours, theirs = send(KATENA, request), send(TRAEFIK, request)
        reason = explain(request, ours, theirs, objects, broken)
        if not reason:
            print(*(json.dumps([item["metadata"], item["spec"]]) for item in objects), sep="\n")
            sys.exit(f"VIOLATED: round {number}: katena {ours!s:.80}, Traefik {theirs!s:.80}: {[str(part)[:40] for part in request]}")
        counts[reason] += 1


def main():
    seed = int(os.environ.get("SEED") or random.randrange(1 << 30))
    print("seed", seed)
    random.seed(seed)
    counts = collections.Counter()
    apply(fixtures())
    for number in range(int(os.environ.get("ROUNDS", "20"))):
        run_round(number, counts)
    for reason, count in sorted(counts.items()):
        print(f"{count:6} {reason}")
    if not all(counts[f"equal, status {status}"] for status in (200, 401, 403, 404)):
        sys.exit("the requests have not covered all common responses")


main()
