/* See http_grant.h. */
#include "http/http_grant.h"

#include "base/clock.h"
#include "base/mem.h"
#include "http/http_barrier.h"
#include "ledger/readiness.h"
#include "object/selector/selector.h"
#include "pki/rotation.h"

#define RECHECK_US 500000 /* bounds the work while pods are deleted all the time */
#define WATCHES_US 5000000

struct http_grant {
    struct api_http *http;
    json_t *claims; /* of a service account token or a certificate; may be NULL */
    struct api_identity user, impersonator;
    struct rbac_attributes *rights;
    size_t right_count;
    bool is_watch;
    json_t *texts; /* owns the strings of rights, but for their users and groups */

    /* Guarded by http->lock. */
    struct http_grant *prev, *next;
    int fd; /* of the connection; -1: the request has ended */
    unsigned references;

    pthread_mutex_t lock;       /* guards the rest; not taken under http->lock */
    struct rbac_policy *policy; /* by which the rights were checked last; a reference */
    uint64_t revocations;       /* http->revocations when the claims were */
    bool revoked;
};

/* ---- checking ---- */

static bool has_rights(const struct http_grant *grant, const struct rbac_policy *policy)
{
    for (size_t i = 0; i < grant->right_count; i++)
        if (!rbac_allows(policy, &grant->rights[i], NULL))
            return false;
    return true;
}

/* grant->lock is held. In the middle of a switch of branches the state lacks what is about to come back. */
static void check(struct http_grant *grant)
{
    struct api_server *server = grant->http->server;
    uint64_t branch = ledger_branch(server->ledger), revocations = atomic_load(&grant->http->revocations);
    struct rbac_policy *policy = ledger_policy(server->ledger);
    bool holds =
        (policy == grant->policy || has_rights(grant, policy)) &&
        (!grant->claims || revocations == grant->revocations || authn_still_bound(server, grant->claims));
    if (branch % 2 || branch != ledger_branch(server->ledger)) {
        rbac_policy_release(policy);
        return;
    }
    rbac_policy_release(grant->policy);
    grant->policy = policy;
    grant->revocations = revocations;
    grant->revoked = !holds;
}

bool http_grant_holds(struct http_grant *grant)
{
    if (!grant)
        return true;
    pthread_mutex_lock(&grant->lock);
    if (!grant->revoked)
        check(grant);
    bool holds = !grant->revoked && !pki_is_retired(grant->http->server->pki);
    pthread_mutex_unlock(&grant->lock);
    return holds;
}

/* http->lock is held. */
static void release(struct http_grant *grant)
{
    if (--grant->references)
        return;
    rbac_policy_release(grant->policy);
    pthread_mutex_destroy(&grant->lock);
    api_identity_free(&grant->user);
    api_identity_free(&grant->impersonator);
    json_decref(grant->claims);
    json_decref(grant->texts);
    free(grant->rights);
    free(grant);
}

/* Twice, since the ledger publishes a block's policy only after it has told of the block. The lock is held.
 */
static void schedule_recheck(struct api_http *http)
{
    if (!http->grants)
        return;
    http->recheck_twice = true;
    if (http->recheck_us)
        return;
    http->recheck_us = clock_mono_us() + RECHECK_US;
    http_poller_until(http, http->recheck_us);
}

void http_grants_on_revocation(void *arg)
{
    struct api_http *http = arg;
    atomic_fetch_add(&http->revocations, 1);
    pthread_mutex_lock(&http->lock);
    schedule_recheck(http);
    pthread_mutex_unlock(&http->lock);
}

/* This takes a timer, because a ledger whose disk hangs sends no event. The lock is held. */
static void schedule_watches(struct api_http *http)
{
    if (http->watches_us || ledger_is_sole_member(http->server->ledger))
        return;
    http->watches_us = clock_mono_us() + WATCHES_US;
    http_poller_until(http, http->watches_us);
}

void http_grants_on_ledger_event(void *arg, enum ledger_event event)
{
    struct api_http *http = arg;
    if (event != LEDGER_EVENT_MEMBERS)
        return;
    pthread_mutex_lock(&http->lock);
    if (http->grants)
        schedule_watches(http);
    pthread_mutex_unlock(&http->lock);
}

static void check_watches(struct api_http *http)
{
    bool is_left_behind = ledger_is_left_behind(http->server->ledger);
    http->watches_us = 0;
    for (const struct http_grant *grant = http->grants; grant; grant = grant->next) {
        if (grant->is_watch && is_left_behind)
            http_stream_end_on(http, grant->fd);
        else if (grant->is_watch)
            schedule_watches(http);
    }
}

void http_grants_recheck(struct api_http *http, int64_t now_us)
{
    if (http->watches_us && http->watches_us <= now_us)
        check_watches(http);
    if (!http->recheck_us || http->recheck_us > now_us)
        return;
    http->recheck_us = http->recheck_twice ? now_us + 2 * (int64_t)RECHECK_US : 0;
    http->recheck_twice = false;
    size_t count = 0;
    for (const struct http_grant *grant = http->grants; grant; grant = grant->next)
        count++;
    struct http_grant **all = mem_calloc(count + 1, sizeof(struct http_grant *)), **at = all;
    for (struct http_grant *grant = http->grants; grant; grant = grant->next) {
        grant->references++;
        *at++ = grant;
    }
    for (at = all; *at; at++) {
        pthread_mutex_unlock(&http->lock);
        bool holds = http_grant_holds(*at);
        pthread_mutex_lock(&http->lock);
        if (!holds && (*at)->fd >= 0)
            http_stream_end_on(http, (*at)->fd);
        release(*at);
    }
    free(all);
}

/* ---- beginning and end ---- */

static const char *keep(struct http_grant *grant, const char *text)
{
    json_t *copy = json_string_nocheck(text);
    json_array_append_new(grant->texts, copy);
    return json_string_value(copy);
}

static void add_right(struct http_grant *grant, const struct api_identity *of,
                      const struct rbac_attributes *right)
{
    const struct api_user user = api_identity_user(of);
    grant->rights = mem_reallocarray(grant->rights, grant->right_count + 1, sizeof(*right));
    grant->rights[grant->right_count++] =
        (struct rbac_attributes){.user = user.name,
                                 .groups = user.groups,
                                 .group_count = user.group_count,
                                 .verb = keep(grant, right->verb),
                                 .group = keep(grant, right->group),
                                 .resource = keep(grant, right->resource),
                                 .subresource = keep(grant, right->subresource),
                                 .namespace = keep(grant, right->namespace),
                                 .name = keep(grant, right->name)};
}

static int add_impersonation_right(void *arg, const struct rbac_attributes *right)
{
    struct http_grant *grant = arg;
    add_right(grant, &grant->impersonator, right);
    return 0;
}

/* What RBAC looks at. */
static void copy_subject(struct api_identity *out, const struct api_identity *in)
{
    out->name = mem_strdup(in->name);
    for (size_t i = 0; i < in->group_count; i++)
        api_identity_add_group(out, in->groups[i]);
}

static void enlist(struct http_request *request, struct http_grant *grant)
{
    struct api_http *http = request->http;
    request->grant = grant;
    pthread_mutex_lock(&http->lock);
    grant->next = http->grants;
    if (grant->next)
        grant->next->prev = grant;
    http->grants = grant;
    if (request->revocations != atomic_load(&http->revocations))
        schedule_recheck(http);
    if (grant->is_watch)
        schedule_watches(http);
    pthread_mutex_unlock(&http->lock);
}

void http_grant_begin_with(struct http_request *request, const struct rbac_attributes *rights, size_t count)
{
    struct http_grant *grant = mem_alloc(sizeof(*grant));
    *grant = (struct http_grant){.http = request->http,
                                 .claims = json_incref(request->who->claims),
                                 .is_watch = http_is_own_watch(request),
                                 .texts = json_array(),
                                 .fd = request->connection->fd,
                                 .references = 1,
                                 .revocations = request->revocations};
    pthread_mutex_init(&grant->lock, NULL);
    copy_subject(&grant->user, request->who);
    for (size_t i = 0; i < count; i++)
        add_right(grant, &grant->user, &rights[i]);
    if (request->impersonator.name) {
        copy_subject(&grant->impersonator, &request->impersonator);
        authn_impersonation_rights(&request->as, add_impersonation_right, grant);
    }
    enlist(request, grant);
}

char *http_selected_name(const char *field_selector, const struct schema_kind *kind)
{
    static const struct schema_kind any = {0};
    struct selector *fields = NULL;
    struct err err;
    bool parsed = field_selector && !selector_parse_fields(&fields, field_selector, kind ?: &any, &err);
    char *name = mem_strdup((parsed ? selector_requires(fields, "metadata.name") : NULL) ?: "");
    selector_free(fields);
    return name;
}

void http_grant_begin(struct http_request *request)
{
    if (request->route.what != ROUTE_RESOURCE)
        return;
    struct rbac_attributes rights[2];
    rights[0] = http_attributes(request);
    mem_auto char *selected = http_selected_name(request->query.field_selector, request->kind);
    if (!*rights[0].name)
        rights[0].name = selected;
    /* exec, attach and port-forward take `create`, also where a WebSocket begins them with GET. */
    rights[1] = rights[0];
    rights[1].verb = "create";
    bool connects = http_pod_handles(request) && strcmp(request->route.subresource, "log") != 0;
    http_grant_begin_with(request, rights, connects ? 2 : 1);
}

void http_grant_end(struct http_request *request)
{
    struct api_http *http = request->http;
    struct http_grant *grant = request->grant;
    if (!grant)
        return;
    pthread_mutex_lock(&http->lock);
    if (grant->prev)
        grant->prev->next = grant->next;
    else
        http->grants = grant->next;
    if (grant->next)
        grant->next->prev = grant->prev;
    grant->fd = -1;
    release(grant);
    pthread_mutex_unlock(&http->lock);
    request->grant = NULL;
}
