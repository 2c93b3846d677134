/* See sessions.h. */
#include "sessions/sessions.h"

#include "base/hex.h"
#include "base/mem.h"
#include "codec/json.h"
#include "context/tenant.h"

#include <pthread.h>
#include <string.h>

#define OF_ANOTHER_NODE 1 /* as a version */

struct session {
    struct session *next; /* an older one */
    uint8_t id[SESSION_ID_SIZE];
    char secret[SESSION_SECRET_SIZE]; /* only for nodes of 0.6.0, which know no ids; "": not known */
    bool link, restored;
    int64_t since_s, until_s;
    uint64_t version;   /* at which it began or ended */
    json_t *credential; /* encrypted */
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

static struct session **place_of(struct session **list, const uint8_t id[SESSION_ID_SIZE])
{
    while (*list && memcmp((*list)->id, id, SESSION_ID_SIZE) != 0)
        list = &(*list)->next;
    return list;
}

static struct session *find_open(struct sessions *sessions, const char *secret)
{
    uint8_t id[SESSION_ID_SIZE];
    session_secret_id(id, secret);
    return *place_of(&sessions->open, id);
}

static char *draw_secret(struct session *session, const json_t *credential, int64_t now_s)
{
    session_secret_draw(session->secret);
    session_secret_id(session->id, session->secret);
    json_decref(session->credential);
    session->credential = session_secret_encrypt(credential, session->secret);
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
        *session = (struct session){.next = sessions->open, .link = true, .until_s = until_s};
        sessions->open = session;
        secret = draw_secret(session, credential, now_s);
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
    struct session *session = find_open(sessions, link);
    if (session && session->link && holds(session, now_s)) {
        json_auto_t *credential = session_secret_decrypt(session->credential, link);
        session->link = false;
        session->version = ++sessions->version;
        secret = draw_secret(session, credential, now_s);
    }
    pthread_mutex_unlock(&sessions->lock);
    return secret;
}

json_t *sessions_find(struct sessions *sessions, const char *secret, bool link, int64_t now_s)
{
    pthread_mutex_lock(&sessions->lock);
    const struct session *session = find_open(sessions, secret);
    json_t *credential = session && session->link == link && holds(session, now_s)
                             ? session_secret_decrypt(session->credential, secret)
                             : NULL;
    pthread_mutex_unlock(&sessions->lock);
    return credential;
}

static bool is_of_same_user(const struct session *a, const struct session *b)
{
    return json_equal(json_at(a->credential, "username"), json_at(b->credential, "username"));
}

static bool has_enough_newer(const struct session *list, const struct session *session)
{
    size_t count = 0;
    for (; list; list = list->next)
        count += list->since_s >= session->since_s && is_of_same_user(list, session);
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

/* Only a user's newest sign-outs are kept. Any older session could be a forgotten one, so it counts as ended.
 */
static void sign_out(struct sessions *sessions, struct session session, int64_t now_s)
{
    json_auto_t *user = json_deep_copy(session.credential);
    json_object_del(user, "encryptedToken");
    session.credential = user;
    insert(&sessions->signed_out, &session, now_s);
    for (struct session **place = &sessions->open; *place;) {
        if (!memcmp((*place)->id, session.id, SESSION_ID_SIZE) ||
            (is_of_same_user(*place, &session) && has_enough_newer(sessions->signed_out, *place)))
            drop(place);
        else
            place = &(*place)->next;
    }
}

void sessions_end(struct sessions *sessions, const char *secret, int64_t now_s)
{
    pthread_mutex_lock(&sessions->lock);
    struct session *session = find_open(sessions, secret);
    if (session) {
        snprintf(session->secret, sizeof(session->secret), "%s", secret);
        session->version = ++sessions->version;
        sign_out(sessions, *session, now_s);
    }
    pthread_mutex_unlock(&sessions->lock);
}

/* ---- replication and storage ---- */

/* An item has either the secret and the token, or neither. */
static void add_items(json_t *items, const struct session *list, bool ended, bool with_secrets,
                      uint64_t after, int64_t now_s)
{
    for (const struct session *s = list; s; s = s->next) {
        if (s->link || s->version <= after || !holds(s, now_s))
            continue;
        const char *secret = with_secrets && *s->secret ? s->secret : NULL;
        json_t *credential =
            secret ? session_secret_decrypt(s->credential, secret) : json_deep_copy(s->credential);
        char id[2 * SESSION_ID_SIZE + 1];
        hex_encode(id, s->id, SESSION_ID_SIZE);
        json_array_append_new(items, json_pack("{ss ss* sI sI sb so}", "id", id, "secret", secret, "since",
                                               (json_int_t)s->since_s, "until", (json_int_t)s->until_s,
                                               "ended", ended, "credential", credential));
    }
}

json_t *sessions_changes(struct sessions *sessions, uint64_t *version, int64_t now_s)
{
    json_t *changes = json_array();
    pthread_mutex_lock(&sessions->lock);
    add_items(changes, sessions->signed_out, true, true, *version, now_s);
    add_items(changes, sessions->open, false, true, *version, now_s);
    *version = sessions->version;
    pthread_mutex_unlock(&sessions->lock);
    return changes;
}

json_t *sessions_export(struct sessions *sessions, bool only_sign_outs, int64_t now_s)
{
    json_t *items = json_array();
    pthread_mutex_lock(&sessions->lock);
    add_items(items, sessions->signed_out, true, false, 0, now_s);
    if (!only_sign_outs)
        add_items(items, sessions->open, false, false, 0, now_s);
    pthread_mutex_unlock(&sessions->lock);
    return items;
}

/* On success out->credential is the caller's. */
static bool read_item(struct session *out, const json_t *item)
{
    const char *secret = json_str_or_empty(item, "secret");
    const json_t *credential = json_at(item, "credential");
    *out = (struct session){.since_s = json_int_or(0, item, "since"),
                            .until_s = json_int_or(0, item, "until"),
                            .version = OF_ANOTHER_NODE};
    if (out->since_s < 0 || !json_str(credential, "username"))
        return false;
    if (strlen(secret) + 1 == SESSION_SECRET_SIZE) {
        memcpy(out->secret, secret, SESSION_SECRET_SIZE);
        session_secret_id(out->id, secret);
        out->credential = session_secret_encrypt(credential, secret);
    } else if (hex_decode(out->id, SESSION_ID_SIZE, json_str_or_empty(item, "id"))) {
        out->credential = json_deep_copy(credential);
    }
    return out->credential;
}

static bool merge(struct sessions *sessions, const json_t *item, bool restored, int64_t now_s)
{
    struct session session;
    if (!read_item(&session, item))
        return false;
    session.restored = restored;
    pthread_mutex_lock(&sessions->lock);
    struct session *known_end = *place_of(&sessions->signed_out, session.id);
    bool ended = json_bool_at(item, "ended"), missed = known_end && !ended;
    if (missed) {
        known_end->version = ++sessions->version;
        if (*session.secret)
            memcpy(known_end->secret, session.secret, SESSION_SECRET_SIZE);
    } else if (ended && !known_end) {
        sign_out(sessions, session, now_s);
    } else if (!ended && !*place_of(&sessions->open, session.id) &&
               !has_enough_newer(sessions->signed_out, &session)) {
        insert(&sessions->open, &session, now_s);
    }
    pthread_mutex_unlock(&sessions->lock);
    json_decref(session.credential);
    return missed;
}

bool sessions_merge(struct sessions *sessions, const json_t *change, int64_t now_s)
{
    return merge(sessions, change, false, now_s);
}

void sessions_restore(struct sessions *sessions, const json_t *items, int64_t now_s)
{
    for (size_t i = json_array_size(items); i-- > 0;) /* the oldest first, which keeps their order */
        merge(sessions, json_array_get(items, i), true, now_s);
}

bool sessions_is_restored(struct sessions *sessions, const char *secret)
{
    pthread_mutex_lock(&sessions->lock);
    const struct session *session = find_open(sessions, secret);
    bool restored = session && session->restored;
    pthread_mutex_unlock(&sessions->lock);
    return restored;
}
