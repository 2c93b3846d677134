/* See lease_release.h. */
#include "leader_election/lease_release.h"

#include "https/pool.h"
#include "leader_election/component_internal.h"

#define PATIENCE_MS 2000

static void ignore(void *arg, struct https_answer *answer, const struct err *err)
{
    (void)arg, (void)answer, (void)err;
}

void lease_release_send(const struct buf *text)
{
    static const char *const headers[] = {"Content-Type: application/json", NULL};
    struct err err;
    json_auto_t *release = json_parse(buf_str(text), text->len, &err);
    if (!release)
        return;
    const struct https_options options = {.ca.text = json_str_or_empty(release, "ca"),
                                          .cert.text = json_str_or_empty(release, "cert"),
                                          .key.text = json_str_or_empty(release, "key")};
    buf_auto struct buf body = BUF_INIT;
    json_dump_buf(&body, json_at(release, "question"));
    struct https_pool *pool = https_pool_new();
    const char *node;
    json_t *address;
    json_object_foreach(json_at(release, "addresses"), node, address)
    {
        mem_auto char *url =
            mem_printf("https://%s%s" SERVICE_LEASE, node, json_str_or_empty(release, "path"));
        const struct https_request request = {.url = url,
                                              .address = json_or_empty_(address),
                                              .headers = headers,
                                              .body = &body,
                                              .timeout_ms = PATIENCE_MS,
                                              .answer_max = ERR_MESSAGE_MAX};
        https_pool_send(pool, &options, &request, ignore, NULL, &err);
    }
    https_pool_await_lull(pool, PATIENCE_MS * INT64_C(1000));
    https_pool_free(pool);
}
