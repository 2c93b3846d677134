/* See health.h. */
#include "proxy/health.h"

#include "base/mem.h"
#include "codec/json.h"

#include <microhttpd.h>
#include <stdatomic.h>
#include <string.h>

#define CONNECTIONS_MAX 64U
#define TIMEOUT_S 5U
#define THREAD_STACK ((size_t)256 * 1024)

struct health {
    struct health *next;
    struct MHD_Daemon *daemon;
    char *service; /* "ns/name" */
    int port;
    atomic_int endpoints;
};

/* A pod with both families is in two slices, and one that moves between slices as well. */
static int count_endpoints(json_t *slices, const char *node_name)
{
    json_auto_t *found = json_pack("[{}{}]");
    json_t *slice, *endpoint;
    const char *key;
    size_t i;
    json_object_foreach(slices, key, slice)
    {
        json_array_foreach(json_at(slice, "endpoints"), i, endpoint)
        {
            const char *ip = json_str_or_empty(endpoint, "ip");
            if (json_bool_at(endpoint, "ready") && !strcmp(json_str_or_empty(endpoint, "node"), node_name))
                json_object_set_new(json_array_get(found, ip_family_of(ip)), ip, json_true());
        }
    }
    size_t four = json_object_size(json_array_get(found, IP_V4)),
           six = json_object_size(json_array_get(found, IP_V6));
    return (int)(four > six ? four : six);
}

json_t *health_plan(const struct proxy_model *m, const char *node_name)
{
    json_t *plan = json_object(), *service;
    const char *name;
    json_object_foreach(m->services, name, service)
    {
        int port = (int)json_int_or(0, service, "health");
        if (port && !json_at(m->refused, name))
            json_object_set_new(plan, name,
                                json_pack("{si si}", "port", port, "endpoints",
                                          count_endpoints(json_at(m->slices, name), node_name)));
    }
    return plan;
}

static enum MHD_Result answer(void *arg, struct MHD_Connection *connection, const char *url,
                              const char *method, const char *version, const char *upload,
                              size_t *upload_size, void **state)
{
    (void)url, (void)method, (void)version, (void)upload, (void)upload_size, (void)state;
    struct health *h = arg;
    int count = atomic_load(&h->endpoints), slash = (int)strcspn(h->service, "/");
    json_auto_t *body = json_pack("{s{ss# ss} si sb}", "service", "namespace", h->service, slash, "name",
                                  h->service + slash + 1, "localEndpoints", count, "serviceProxyHealthy", 1);
    mem_auto char *weight = mem_printf("%d", count);
    struct buf text buf_auto = BUF_INIT;
    json_dump_buf(&text, body);
    struct MHD_Response *response =
        MHD_create_response_from_buffer(text.len, text.data, MHD_RESPMEM_MUST_COPY);
    if (!response)
        return MHD_NO;
    MHD_add_response_header(response, "Content-Type", "application/json");
    MHD_add_response_header(response, "X-Load-Balancing-Endpoint-Weight", weight);
    enum MHD_Result result =
        MHD_queue_response(connection, count ? MHD_HTTP_OK : MHD_HTTP_SERVICE_UNAVAILABLE, response);
    MHD_destroy_response(response);
    return result;
}

static void close_unwanted(struct health **list, const json_t *plan)
{
    while (*list) {
        struct health *h = *list;
        if (json_int_or(0, plan, h->service, "port") == h->port) {
            list = &h->next;
            continue;
        }
        *list = h->next;
        if (h->daemon)
            MHD_stop_daemon(h->daemon);
        free(h->service);
        free(h);
    }
}

static struct health *find_or_add(struct health **list, const char *service)
{
    while (*list && strcmp((*list)->service, service) != 0)
        list = &(*list)->next;
    if (!*list) {
        *list = mem_zalloc(sizeof(**list));
        (*list)->service = mem_strdup(service);
    }
    return *list;
}

int health_apply(struct health **list, json_t *plan, bool six, struct err *err)
{
    unsigned flags = MHD_USE_POLL_INTERNAL_THREAD | MHD_USE_ITC | (six ? MHD_USE_DUAL_STACK : 0);
    const char *service;
    json_t *wanted;
    int rc = 0;
    close_unwanted(list, plan);
    json_object_foreach(plan, service, wanted)
    {
        struct health *h = find_or_add(list, service);
        h->port = (int)json_int_or(0, wanted, "port");
        atomic_store(&h->endpoints, (int)json_int_or(0, wanted, "endpoints"));
        if (!h->daemon)
            h->daemon =
                MHD_start_daemon(flags, (uint16_t)h->port, NULL, NULL, answer, h, MHD_OPTION_CONNECTION_LIMIT,
                                 CONNECTIONS_MAX, MHD_OPTION_CONNECTION_TIMEOUT, TIMEOUT_S,
                                 MHD_OPTION_THREAD_STACK_SIZE, THREAD_STACK, MHD_OPTION_END);
        if (!h->daemon)
            rc = err_set(err, ERR_IO, "cannot listen at port %d, the healthCheckNodePort of the Service %s",
                         h->port, service);
    }
    return rc;
}
