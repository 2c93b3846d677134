/*
 * The source node sends the state that it saves; move_internal.h describes the protocol. These threads have
 * access only to the record.
 */
#include "migration/move_internal.h"

#include "blob/peer_rpc.h"
#include "cri/checkpoint_restore.h"
#include "pack/pack.h"

#include <fcntl.h>
#include <unistd.h>

#define LOOK_US INT64_C(3000) /* at the files that grow, while the pod stands still */

static const struct pack_options compressed = {.compress = true};

static int taken_back(struct err *err)
{
    return err_set(err, ERR_GONE, "the source has cancelled the migration");
}

/* The pod may go on meanwhile, and change its files. Then it is never given, and they are of no use. */
int move_answer_folders(void *moves, const json_t *question, struct sink answer, struct err *err)
{
    json_auto_t *record = move_record_get(moves, json_str_or_empty(question, "uid"));
    const json_t *folders = json_at(record, "folders");
    struct move_side own = move_side_of(record), asked = move_side_of(question);
    if ((own.state != MOVE_SAVED && own.state != MOVE_AHEAD) || own.state != asked.state ||
        own.attempt != asked.attempt)
        return taken_back(err);
    int rc = 0;
    for (size_t i = 0; !rc && i < json_array_size(folders); i++)
        rc = pack_folder(json_string_value(json_array_get(folders, i)), answer, &compressed, err);
    return rc;
}

/* ---- while it is saved ---- */

struct stream {
    struct moves *moves;
    const char *uid;
    int64_t attempt;
    struct sink to;
    json_t *record;
    json_t *sent; /* a member for each file that has gone whole, by its mark */
    int64_t began_us, spoke_us;
};

/* The file of a container that is being written; they are written one after the other. */
struct tail {
    const char *container;
    uint64_t number, sent;
    int fd; /* -1: not found yet */
};

static bool is_saved(const struct stream *s)
{
    return move_side_of(s->record).state == MOVE_SAVED;
}

static int begin_part(struct stream *s, enum move_part part, const struct tail *tail, struct err *err)
{
    buf_auto struct buf head = BUF_INIT;
    flow_put_number(&head, part);
    if (tail) {
        flow_put_text(&head, tail->container, strlen(tail->container));
        flow_put_number(&head, tail->number);
    }
    s->spoke_us = clock_mono_us();
    return s->to.write(s->to.arg, head.data, head.len, err);
}

static int await_news(struct stream *s, int64_t wait_us, struct err *err)
{
    json_t *next = move_record_next(s->moves, s->uid, s->record, wait_us);
    json_decref(s->record);
    s->record = next;
    struct move_side own = move_side_of(next);
    if (own.attempt != s->attempt || (own.state != MOVE_SAVING && own.state != MOVE_SAVED))
        return taken_back(err);
    return clock_mono_us() - s->spoke_us < MOVE_SECOND ? 0 : begin_part(s, MOVE_PART_NONE, NULL, err);
}

/* A save that is made anew has other files under the same names. */
static char *mark_of(const struct stat *st)
{
    return mem_printf("%jx.%jx.%jx", (uintmax_t)st->st_dev, (uintmax_t)st->st_ino, (uintmax_t)st->st_size);
}

static bool was_sent(void *sent, const struct stat *st)
{
    mem_auto char *mark = mark_of(st);
    return json_object_get(sent, mark);
}

static int open_growing(const struct stream *s, const char *container, uint64_t number)
{
    const char *folder = json_str(s->record, "growing", number ? "memory" : "layers");
    if (!folder)
        return -1;
    mem_auto char *path = mem_printf("%s/%s", folder, container);
    mem_auto char *first = number ? criu_pages(path, number) : mem_printf("%s" MOVE_UNFINISHED, path);
    int fd = open(first, O_RDONLY | O_CLOEXEC);
    return fd >= 0 || number ? fd : open(path, O_RDONLY | O_CLOEXEC);
}

static int send_growth(struct stream *s, struct tail *tail, bool whole, struct err *err)
{
    struct stat st;
    if (tail->fd < 0)
        tail->fd = open_growing(s, tail->container, tail->number);
    if (tail->fd < 0 || fstat(tail->fd, &st) != 0)
        return 0;
    uint64_t from = tail->sent;
    tail->sent = whole ? (uint64_t)st.st_size : (uint64_t)st.st_size / PACK_PIECE * PACK_PIECE;
    if (tail->sent <= from && !whole)
        return 0;
    mem_auto char *mark = mark_of(&st);
    if (whole)
        json_object_set_new(s->sent, mark, json_true());
    return begin_part(s, MOVE_PART_GROWTH, tail, err) ?: pack_range(tail->fd, from, tail->sent, s->to, err);
}

static int follow(struct stream *s, struct tail *tail, struct err *err)
{
    for (;;) {
        int next = open_growing(s, tail->container, tail->number + 1);
        int rc = send_growth(s, tail, next >= 0 || is_saved(s), err);
        if (next < 0)
            return rc;
        flow_close(&tail->fd);
        *tail = (struct tail){tail->container, tail->number + 1, 0, next};
        if (rc)
            return rc;
    }
}

/* *saved_us: when the save was seen to be over. */
static int follow_all(struct stream *s, int64_t *saved_us, struct err *err)
{
    json_auto_t *containers = json_incref(json_at(s->record, "containers"));
    size_t count;
    mem_auto const char **names = json_sorted_keys(containers, &count);
    mem_auto struct tail *tails = mem_calloc(count + 1, sizeof(*tails));
    for (size_t i = 0; i < count; i++)
        tails[i] = (struct tail){.container = names[i], .fd = -1};
    int rc = 0;
    for (int64_t wait_us = 0; !rc && !*saved_us; wait_us = LOOK_US) {
        rc = await_news(s, is_saved(s) ? 0 : wait_us, err);
        *saved_us = is_saved(s) ? json_int_or(1, s->record, "saved") : 0;
        for (size_t i = 0; !rc && i < count; i++)
            rc = follow(s, &tails[i], err);
    }
    for (size_t i = 0; i < count; i++)
        flow_close(&tails[i].fd);
    return rc;
}

static int send_folders(struct stream *s, bool growing, struct err *err)
{
    const json_t *folders = json_at(s->record, "folders");
    const struct pack_options options = {
        .compress = true, .leaves_out = growing ? was_sent : NULL, .leaves_out_arg = s->sent};
    int rc = 0;
    for (size_t i = 0; !rc && i < json_array_size(folders); i++) {
        const char *folder = json_string_value(json_array_get(folders, i));
        if (move_grows(json_at(s->record, "growing"), folder) == growing)
            rc = pack_folder(folder, s->to, &options, err);
    }
    return rc;
}

static int send_all(struct stream *s, struct err *err)
{
    int64_t saved_us = 0;
    int rc = await_news(s, 0, err);
    while (!rc && !json_at(s->record, "growing"))
        rc = await_news(s, MOVE_SECOND, err);
    rc = rc ?: begin_part(s, MOVE_PART_STILL, NULL, err) ?: send_folders(s, false, err);
    rc = rc ?: follow_all(s, &saved_us, err);
    if (rc)
        return rc;
    json_set_int(s->record, "now", clock_wall_us());
    json_set_int(s->record, "overlap", saved_us > s->began_us ? saved_us - s->began_us : 0);
    rc = begin_part(s, MOVE_PART_REST, NULL, err) ?: peer_rpc_write_json(s->to, s->record, err);
    return rc ?: send_folders(s, true, err);
}

int move_answer_stream(void *moves, const json_t *question, struct sink answer, struct err *err)
{
    int64_t now_us = clock_mono_us();
    struct stream s = {.moves = moves,
                       .uid = json_str_or_empty(question, "uid"),
                       .attempt = move_side_of(question).attempt,
                       .to = answer,
                       .sent = json_object(),
                       .began_us = now_us,
                       .spoke_us = now_us};
    int rc = send_all(&s, err);
    json_decref(s.record);
    json_decref(s.sent);
    return rc;
}
