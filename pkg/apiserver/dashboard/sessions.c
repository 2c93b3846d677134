/* See sessions.h. */
#include "dashboard/sessions.h"

#include "base/hex.h"
#include "base/mem.h"
#include "base/rand.h"
#include "codec/json.h"
#include "context/tenant.h"

#include <pthread.h>
#include <sodium.h>

#define RANDOM_BYTES 16
#define SECRET_SIZE (sizeof(SESSIONS_PREFIX) + (size_t)2 * RANDOM_BYTES)

struct session {
    struct session *next; /* an older one */
    char secret[SECRET_SIZE];
    bool link;
    int64_t since_s, until_s;
    json_t *credential;
};

struct sessions {
    pthread_mutex_t lock;
    struct session *newest;
};

struct sessions *sessions_new(void)
{
    struct sessions *sessions = mem_zalloc(sizeof(*sessions));
    pthread_mutex_init(&sessions->lock, NULL);
    return sessions;
}

static void drop(struct session **place)
{
    struct session *session = *place;
    *place = session->next;
    json_decref(session->credential);
    free(session);
}

void sessions_free(struct sessions *sessions)
{
    while (sessions->newest)
        drop(&sessions->newest);
    pthread_mutex_destroy(&sessions->lock);
    free(sessions);
}

static bool holds(const struct session *session, int64_t now_s)
{
    return now_s < session->until_s &&
           llabs(now_s - session->since_s) < (session->link ? SESSIONS_LINK_S : SESSIONS_SESSION_S);
}

static struct session **place_of(struct sessions *sessions, const char *secret)
{
    struct session **place = &sessions->newest;
    bool fits = strlen(secret) + 1 == SECRET_SIZE;
    while (*place && (!fits || sodium_memcmp((*place)->secret, secret, SECRET_SIZE) != 0))
        place = &(*place)->next;
    return place;
}

static char *draw_secret(struct session *session, int64_t now_s)
{
    uint8_t bytes[RANDOM_BYTES];
    rand_bytes(bytes, sizeof(bytes));
    hex_encode(stpcpy(session->secret, SESSIONS_PREFIX), bytes, sizeof(bytes));
    session->since_s = now_s;
    return mem_strdup(session->secret);
}

static bool is_administrator(const json_t *credential)
{
    const json_t *groups = json_object_get(credential, "groups");
    for (size_t i = 0; i < json_array_size(groups); i++)
        if (!strcmp(json_or_empty_(json_array_get(groups, i)), "system:masters"))
            return true;
    return false;
}

/* Ends the oldest session of the tenant that has the most. Those of users count only with `of_anybody`. */
static bool evict(struct sessions *sessions, bool of_anybody)
{
    json_auto_t *counts = json_object();
    struct session **victim = NULL;
    int64_t most = 0;
    for (struct session **place = &sessions->newest; *place; place = &(*place)->next) {
        const char *user = json_str_or_empty((*place)->credential, "username");
        if (!of_anybody && !tenant_is_namespace(user))
            continue;
        mem_auto char *tenant = tenant_of(user);
        int64_t count = json_int_or(0, counts, tenant) + 1;
        json_object_set_new_nocheck(counts, tenant, json_integer(count));
        if (count >= most) {
            most = count;
            victim = place;
        }
    }
    if (victim)
        drop(victim);
    return victim != NULL;
}

static bool make_room(struct sessions *sessions, const json_t *credential, int64_t now_s)
{
    const char *user = json_str_or_empty(credential, "username");
    size_t all = 0, own = 0;
    for (struct session **place = &sessions->newest; *place;) {
        bool is_own = !strcmp(json_str_or_empty((*place)->credential, "username"), user);
        if (!holds(*place, now_s) || (is_own && ++own >= SESSIONS_OF_USER_MAX)) {
            drop(place);
        } else {
            place = &(*place)->next;
            all++;
        }
    }
    return all < SESSIONS_MAX || evict(sessions, is_administrator(credential));
}

char *sessions_link(struct sessions *sessions, const json_t *credential, int64_t until_s, int64_t now_s,
                    struct err *err)
{
    char *secret = NULL;
    pthread_mutex_lock(&sessions->lock);
    if (make_room(sessions, credential, now_s)) {
        struct session *session = mem_alloc(sizeof(*session));
        *session = (struct session){.next = sessions->newest,
                                    .link = true,
                                    .until_s = until_s,
                                    .credential = json_deep_copy(credential)};
        sessions->newest = session;
        secret = draw_secret(session, now_s);
    } else {
        err_set(err, ERR_TOO_MANY,
                "this node already has %d dashboard sessions: use another node, or try again later",
                SESSIONS_MAX);
    }
    pthread_mutex_unlock(&sessions->lock);
    return secret;
}

char *sessions_begin(struct sessions *sessions, const char *link, int64_t now_s)
{
    char *secret = NULL;
    pthread_mutex_lock(&sessions->lock);
    struct session *session = *place_of(sessions, link);
    if (session && session->link && holds(session, now_s)) {
        session->link = false;
        secret = draw_secret(session, now_s);
    }
    pthread_mutex_unlock(&sessions->lock);
    return secret;
}

json_t *sessions_find(struct sessions *sessions, const char *secret, bool link, int64_t now_s)
{
    pthread_mutex_lock(&sessions->lock);
    const struct session *session = *place_of(sessions, secret);
    json_t *credential = session && session->link == link && holds(session, now_s)
                             ? json_deep_copy(session->credential)
                             : NULL;
    pthread_mutex_unlock(&sessions->lock);
    return credential;
}

void sessions_end(struct sessions *sessions, const char *secret)
{
    pthread_mutex_lock(&sessions->lock);
    struct session **place = place_of(sessions, secret);
    if (*place)
        drop(place);
    pthread_mutex_unlock(&sessions->lock);
}
