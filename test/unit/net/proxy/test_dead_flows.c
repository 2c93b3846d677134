/* Connections whose endpoints go silent, and the way to the API, by real packets. The sweeps' time is
 * virtual. */
#include "fake_client.h"
#include "hosts_fixture.h"

#include "proxy/nft.h"
#include "proxy/probes.h"

#define PORT 8080
#define API_PORT 6443
#define SERVICE_IP by_family("10.43.0.7", "fd00:43::7")
#define API_IP by_family("10.43.0.1", "fd00:43::1")

static struct fake_client *api;
static int64_t now_us;
static bool api_ready;

static void put_service(const char *name, const char *ip, const char *port)
{
    hosts_note(proxy_model_service,
               jq("{'metadata':{'namespace':'default','name':'%s'},'spec':{'clusterIP':'%s',"
                  "'ports':[{'name':'https',%s}]}}",
                  name, ip, port),
               false);
}

/* One slice for each endpoint. */
static void put_endpoint(const char *service, enum host host, int port, bool gone)
{
    hosts_note(
        proxy_model_slice,
        jq("{'metadata':{'namespace':'default','name':'%s-%d','labels':{'kubernetes.io/service-name':'%s'}},"
           "'ports':[{'name':'https','port':%d}],'endpoints':[{'addresses':['%s']}]}",
           service, host, service, port, host_ip(host)),
        gone);
    hosts_apply();
}

struct connection {
    int client, server;
};

static struct connection connect_to(enum host from, const char *ip, int port, int listener)
{
    struct connection c = {.client = host_socket(from, SOCK_STREAM, ip, port)};
    assert_true(hosts_ready(listener, POLLIN, true));
    c.server = accept(listener, NULL, NULL);
    assert_true(hosts_ready(c.client, POLLOUT, true));
    return c;
}

static void end(struct connection c)
{
    const struct linger at_once = {.l_onoff = 1};
    setsockopt(c.client, SOL_SOCKET, SO_LINGER, &at_once, sizeof(at_once));
    setsockopt(c.server, SOL_SOCKET, SO_LINGER, &at_once, sizeof(at_once));
    close(c.client);
    close(c.server);
}

static void assert_goes_on(struct connection c)
{
    char byte;
    assert_int_equal(send(c.server, "1", 1, MSG_NOSIGNAL), 1);
    assert_true(hosts_ready(c.client, POLLIN, true));
    assert_int_equal(recv(c.client, &byte, 1, 0), 1);
}

/* Of a client that only waits. */
static void assert_reset(struct connection c)
{
    char byte;
    assert_true(hosts_ready(c.client, POLLIN, true));
    assert_int_equal(recv(c.client, &byte, 1, 0), -1);
    assert_int_equal(errno, ECONNRESET);
}

static void silence(enum host host, bool silent)
{
    host_enter(host);
    net_run(silent ? "nft 'table inet silence { chain in { type filter hook prerouting priority -400; "
                     "meta l4proto tcp drop; }; }'"
                   : "nft delete table inet silence");
}

/* NODE_A's sweeps, for as long as an answer and a whole probe take. */
static void sweep(void)
{
    int64_t end_us = now_us + 2 * PROBES_AGAIN_US;
    host_enter(NODE_A);
    for (int64_t due_us = now_us; due_us < end_us; poll(NULL, 0, HOSTS_SILENCE_MS)) {
        kernel_plan_sweep(hosts.kernels[NODE_A], &hosts.models[NODE_A]);
        due_us = kernel_sweep(hosts.kernels[NODE_A], due_us);
    }
    now_us = end_us;
}

static void reset_when_left_and_silent(void)
{
    int listener = host_socket(B1, SOCK_STREAM, NULL, PORT);
    put_service("web", SERVICE_IP, "'port':80,'nodePort':30080");
    put_endpoint("web", B1, PORT, false);
    const struct connection all[] = {connect_to(A1, SERVICE_IP, 80, listener),
                                     connect_to(NODE_A, SERVICE_IP, 80, listener),
                                     connect_to(CLIENT, host_ip(NODE_A), 30080, listener)};
    const struct connection direct = connect_to(A1, host_ip(B1), PORT, listener);

    silence(NODE_B, true); /* but it is still an endpoint */
    sweep();
    silence(NODE_B, false);
    put_endpoint("web", B1, PORT, true); /* but its host answers, without any katena there */
    sweep();
    hosts_stop();
    hosts_apply();
    sweep();
    for (size_t i = 0; i < sizeof(all) / sizeof(*all); i++)
        assert_goes_on(all[i]);

    silence(NODE_B, true);
    sweep();
    for (size_t i = 0; i < sizeof(all) / sizeof(*all); i++)
        assert_reset(all[i]);
    silence(NODE_B, false);
    assert_goes_on(direct);
    for (size_t i = 0; i < sizeof(all) / sizeof(*all); i++)
        end(all[i]);
    end(direct);
    close(listener);
}

/* An endpoint that is on no node, behind a firewall that leaves only its own port open. */
static void endpoints_outside_are_their_own_hosts(void)
{
    int listener = host_socket(CLIENT, SOCK_STREAM, NULL, PORT);
    put_service("web", SERVICE_IP, "'port':80");
    put_endpoint("web", CLIENT, PORT, false);
    const struct connection c = connect_to(A1, SERVICE_IP, 80, listener);
    host_enter(CLIENT);
    net_run(
        "nft 'table inet wall { chain in { type filter hook input priority 0; tcp dport != 8080 drop; }; }'");
    put_endpoint("web", CLIENT, PORT, true);
    sweep();
    assert_goes_on(c);
    silence(CLIENT, true);
    sweep();
    assert_reset(c);
    silence(CLIENT, false);
    net_run("nft delete table inet wall");
    end(c);
    close(listener);
}

static bool is_api_ready(void *arg)
{
    (void)arg;
    return api_ready;
}

static void put_api(void)
{
    put_service("kubernetes", API_IP, "'port':443");
    put_endpoint("kubernetes", NODE_A, API_PORT, false);
    put_endpoint("kubernetes", NODE_B, API_PORT, false);
}

static void assert_api_at(int listener)
{
    for (int i = 0; i < 8; i++) {
        end(connect_to(A1, API_IP, 443, listener));
        end(connect_to(NODE_A, API_IP, 443, listener));
    }
}

/* Their sum, at NODE_A. */
static int64_t table_handles(void)
{
    struct err err;
    json_auto_t *tables = NULL;
    int64_t sum = 0;
    host_enter(NODE_A);
    assert_int_equal(nft_list(&tables, "list tables", &err), 0);
    for (size_t i = 0; i < json_array_size(tables); i++)
        sum += json_int_or(0, json_array_get(tables, i), "table", "handle");
    return sum;
}

static void own_api_while_it_is_ready(void)
{
    int own = host_socket(NODE_A, SOCK_STREAM, NULL, API_PORT),
        other = host_socket(NODE_B, SOCK_STREAM, NULL, API_PORT);
    hosts.options[NODE_A].api_ready = is_api_ready;
    put_api();
    assert_api_at(own);
    for (int ready = 0; ready <= 1; ready++) {
        api_ready = ready;
        assert_true(kernel_is_outdated(hosts.kernels[NODE_A]));
        kernel_survey(hosts.kernels[NODE_A]);
        hosts_apply();
        assert_api_at(ready ? own : other);
    }
    for (enum host first = NODE_A; first <= A1; first += A1) {
        close(own); /* katena is killed, and its rules stay */
        hosts_stop();
        end(connect_to(first, API_IP, 443, other));
        assert_api_at(other);
        own = host_socket(NODE_A, SOCK_STREAM, NULL, API_PORT);
        int64_t tables = table_handles();
        hosts_apply();
        assert_int_equal(table_handles(), tables); /* they were changed in place */
        assert_api_at(own);
    }
    close(own);
    close(other);
}

static void api_flows_end_with_their_node(void)
{
    int own = host_socket(NODE_A, SOCK_STREAM, NULL, API_PORT),
        other = host_socket(NODE_B, SOCK_STREAM, NULL, API_PORT);
    put_api();
    const struct connection here = connect_to(A1, API_IP, 443, own);
    put_endpoint("kubernetes", NODE_A, API_PORT,
                 true); /* as on a branch from the other side of a partition */
    for (int left = 0; left <= 1; left++) {
        const struct connection there = connect_to(A1, API_IP, 443, other);
        sweep();
        assert_goes_on(there);
        while (hosts_ready(other, POLLIN, false)) /* a probe */
            close(accept(other, NULL, NULL));
        if (left)
            put_endpoint("kubernetes", NODE_B, API_PORT, true);
        else
            silence(NODE_B, true);
        sweep();
        assert_reset(there);
        if (!left)
            silence(NODE_B, false);
        end(there);
    }
    assert_goes_on(here);
    end(here);
    close(own);
    close(other);
}

static void run(void **state)
{
    if (!hosts.namespaces[B1] && !hosts_make())
        skip();
    api = fake_client_new();
    for (enum ip_family family = IP_V4; family <= IP_V6; family++) {
        print_message("%s\n", ip_family_name(family));
        hosts_begin(family, &api->base);
        for (int n = 0; n < HOSTS_NODES; n++)
            hosts.options[n].api_port = API_PORT;
        ((void (*)(void)) * state)();
        hosts_end();
    }
    fake_client_free(api);
}

#define CASE(test)                                                       \
    {                                                                    \
        .name = #test, .test_func = run, .initial_state = (void *)(test) \
    }

static const struct CMUnitTest tests[] = {
    CASE(reset_when_left_and_silent),
    CASE(endpoints_outside_are_their_own_hosts),
    CASE(own_api_while_it_is_ready),
    CASE(api_flows_end_with_their_node),
};
UNIT_MAIN(tests)
