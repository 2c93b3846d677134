/* MergeReports in the chain. They are numbered, so that of two nodes that create one at the same time one
 * fails, and finds the other's at its next try. */
#include "merge/report/report_internal.h"

#include "base/log.h"
#include "base/mem.h"
#include "client/kube.h"
#include "request/local.h"

#define NAME_PREFIX "merge-"
#define REPORTS_MAX 50
#define REPORTS_AGE_US (7 * 24 * 3600 * INT64_C(1000000))

const struct client_resource report_resource = {"katena.io", "v1alpha1", "mergereports"};

static int64_t number_of(const json_t *report)
{
    const char *name = kube_name(report);
    size_t len = strlen(NAME_PREFIX);
    int64_t number = strncmp(name, NAME_PREFIX, len) != 0 ? 0 : strtoll(name + len, NULL, 10);
    return number < INT64_MAX ? number : 0;
}

static json_t *pick_outline(void *arg, json_t *report)
{
    (void)arg;
    return json_pack("{s{ss} ss ss}", "metadata", "name", kube_name(report), "start",
                     json_str_or_empty(report, "start"), "end", json_str_or_empty(report, "end"));
}

/* Makes room for one more. */
static void trim(struct client *client, const json_t *all, int64_t next, int64_t now_us)
{
    for (size_t i = 0; i < json_array_size(all); i++) {
        const json_t *report = json_array_get(all, i);
        struct err err;
        if (number_of(report) <= next - REPORTS_MAX ||
            kube_time(json_str_or_empty(report, "end")) < now_us - REPORTS_AGE_US)
            client_delete(client, &report_resource, NULL, kube_name(report), NULL, &err);
    }
}

static int create_next(struct client *client, const json_t *all, const json_t *addition, const char *node,
                       int64_t now_us, struct err *err)
{
    int64_t next = 1;
    for (size_t i = 0; i < json_array_size(all); i++)
        if (number_of(json_array_get(all, i)) >= next)
            next = number_of(json_array_get(all, i)) + 1;
    json_auto_t *report =
        json_pack("{s{so}}", "metadata", "name", json_sprintf(NAME_PREFIX "%lld", (long long)next));
    report_join(report, addition, node);
    int rc = client_create(client, &report_resource, NULL, report, NULL, err);
    if (rc)
        return rc;
    log_info("replay", "a partition was merged; `katena chain merges %s` shows the report",
             kube_name(report));
    trim(client, all, next, now_us);
    return 0;
}

static int update(struct client *client, const char *name, const json_t *addition, const char *node,
                  struct err *err)
{
    json_auto_t *before = NULL;
    int rc = client_get_lean(client, &report_resource, NULL, name, &before, err);
    if (rc)
        return rc;
    json_auto_t *report = json_deep_copy(before);
    report_join(report, addition, node);
    if (!kube_equal(report, before))
        rc = client_update(client, &report_resource, NULL, report, NULL, err);
    if (!rc)
        log_info("replay", "a partition was merged; `katena chain merges %s` shows the report", name);
    return rc;
}

static int store(struct client *client, const json_t *addition, const char *node, bool create, int64_t now_us,
                 struct err *err)
{
    json_auto_t *all = NULL;
    int rc = client_list_picked(client, &report_resource, pick_outline, NULL, &all, err);
    if (rc)
        return rc;
    for (size_t i = 0; i < json_array_size(all); i++)
        if (report_is_same_merge(json_array_get(all, i), addition))
            return update(client, kube_name(json_array_get(all, i)), addition, node, err);
    return create ? create_next(client, all, addition, node, now_us, err)
                  : err_set(err, ERR_NOT_FOUND, "the merge has no report");
}

int report_store(struct api_server *server, const json_t *addition, const char *node, bool create,
                 struct err *err)
{
    static const char *const groups[] = {"system:masters"};
    struct client *client = api_local_client(server, "system:apiserver", groups, 1);
    int rc = store(client, addition, node, create, ledger_clock_us(server->ledger), err);
    api_local_client_free(client);
    return rc;
}
