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
#define OF_ANOTHER_NODE 1 /* as a version */

struct session {
    struct session *next; /* an older one */
    char secret[SECRET_SIZE];
    bool link;
    int64_t since_s, until_s;
    uint64_t version; /* at which it began or ended */
    json_t *credential;
};

struct sessions {
    pthread_mutex_t lock;
    struct session *open;       /* links and sessions, the newest first */
    struct session *signed_out; /* until they expire, so that no other node brings one back */
    uint64_t version;
};

struct sessions *sessions_new(void)
{
    struct sessions *sessions = mem_zalloc(sizeof(*sessions));
    pthread_mutex_init(&sessions->lock, NULL);
    sessions->version = OF_ANOTHER_NODE;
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
    while (sessions->open)
        drop(&sessions->open);
    while (sessions->signed_out)
        drop(&sessions->signed_out);
    pthread_mutex_destroy(&sessions->lock);
    free(sessions);
}

static bool holds(const struct session *session, int64_t now_s)
{
    return now_s < session->until_s &&
           llabs(now_s - session->since_s) < (session->link ? SESSIONS_LINK_S : SESSIONS_SESSION_S);
}

static struct session **place_of(struct session **list, const char *secret)
{
    struct session **place = list;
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
static bool evict(struct session **list, bool of_anybody)
{
    json_auto_t *counts = json_object();
    struct session **victim = NULL;
    int64_t most = 0;
    for (struct session **place = list; *place; place = &(*place)->next) {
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

static bool make_room(struct session **list, const json_t *credential, int64_t now_s)
{
    const char *user = json_str_or_empty(credential, "username");
    size_t all = 0, own = 0;
    for (struct session **place = list; *place;) {
        bool is_own = !strcmp(json_str_or_empty((*place)->credential, "username"), user);
        if (!holds(*place, now_s) || (is_own && ++own >= SESSIONS_OF_USER_MAX)) {
            drop(place);
        } else {
            place = &(*place)->next;
            all++;
        }
    }
    return all < SESSIONS_MAX || evict(list, is_administrator(credential));
}

char *sessions_link(struct sessions *sessions, const json_t *credential, int64_t until_s, int64_t now_s,
                    struct err *err)
{
    char *secret = NULL;
    pthread_mutex_lock(&sessions->lock);
    if (make_room(&sessions->open, credential, now_s)) {
        struct session *session = mem_alloc(sizeof(*session));
        *session = (struct session){.next = sessions->open,
                                    .link = true,
                                    .until_s = until_s,
                                    .credential = json_deep_copy(credential)};
        sessions->open = session;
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
    struct session *session = *place_of(&sessions->open, link);
    if (session && session->link && holds(session, now_s)) {
        session->link = false;
        session->version = ++sessions->version;
        secret = draw_secret(session, now_s);
    }
    pthread_mutex_unlock(&sessions->lock);
    return secret;
}

json_t *sessions_find(struct sessions *sessions, const char *secret, bool link, int64_t now_s)
{
    pthread_mutex_lock(&sessions->lock);
    const struct session *session = *place_of(&sessions->open, secret);
    json_t *credential = session && session->link == link && holds(session, now_s)
                             ? json_deep_copy(session->credential)
                             : NULL;
    pthread_mutex_unlock(&sessions->lock);
    return credential;
}

static bool has_enough_newer(const struct session *list, const struct session *session)
{
    size_t count = 0;
    for (; list; list = list->next)
        count += list->since_s >= session->since_s &&
                 json_equal(json_at(list->credential, "username"), json_at(session->credential, "username"));
    return count >= SESSIONS_OF_USER_MAX;
}

/* Copies it to the place of its age, if the limits allow that. */
static void insert(struct session **list, const struct session *session, int64_t now_s)
{
    if (!holds(session, now_s) || has_enough_newer(*list, session) ||
        !make_room(list, session->credential, now_s))
        return;
    while (*list && (*list)->since_s > session->since_s)
        list = &(*list)->next;
    struct session *copy = mem_dup(session, sizeof(*session));
    copy->credential = json_deep_copy(session->credential);
    copy->next = *list;
    *list = copy;
}

static void sign_out(struct sessions *sessions, struct session session, int64_t now_s)
{
    json_auto_t *user = json_deep_copy(session.credential);
    struct session **place = place_of(&sessions->open, session.secret);
    json_object_del(user, "token");
    session.credential = user;
    insert(&sessions->signed_out, &session, now_s);
    if (*place)
        drop(place);
}

void sessions_end(struct sessions *sessions, const char *secret, int64_t now_s)
{
    pthread_mutex_lock(&sessions->lock);
    struct session *session = *place_of(&sessions->open, secret);
    if (session) {
        session->version = ++sessions->version;
        sign_out(sessions, *session, now_s);
    }
    pthread_mutex_unlock(&sessions->lock);
}

/* ---- replication ---- */

static void add_changes(json_t *changes, const struct session *list, bool ended, uint64_t after,
                        int64_t now_s)
{
    for (const struct session *s = list; s; s = s->next)
        if (!s->link && s->version > after && holds(s, now_s))
            json_array_append_new(changes,
                                  json_pack("{ss sI sI sb so}", "secret", s->secret, "since",
                                            (json_int_t)s->since_s, "until", (json_int_t)s->until_s, "ended",
                                            ended, "credential", json_deep_copy(s->credential)));
}

json_t *sessions_changes(struct sessions *sessions, uint64_t *version, int64_t now_s)
{
    json_t *changes = json_array();
    pthread_mutex_lock(&sessions->lock);
    add_changes(changes, sessions->signed_out, true, *version, now_s);
    add_changes(changes, sessions->open, false, *version, now_s);
    *version = sessions->version;
    pthread_mutex_unlock(&sessions->lock);
    return changes;
}

void sessions_merge(struct sessions *sessions, const json_t *change, int64_t now_s)
{
    const char *secret = json_str_or_empty(change, "secret");
    struct session session = {.since_s = json_int_or(0, change, "since"),
                              .until_s = json_int_or(0, change, "until"),
                              .version = OF_ANOTHER_NODE,
                              .credential = json_at(change, "credential")};
    if (strlen(secret) + 1 != SECRET_SIZE || session.since_s < 0 || !json_str(session.credential, "username"))
        return;
    memcpy(session.secret, secret, SECRET_SIZE);
    pthread_mutex_lock(&sessions->lock);
    bool ended = *place_of(&sessions->signed_out, secret);
    if (!ended && json_bool_at(change, "ended"))
        sign_out(sessions, session, now_s);
    else if (!ended && !*place_of(&sessions->open, secret))
        insert(&sessions->open, &session, now_s);
    pthread_mutex_unlock(&sessions->lock);
}
