/* The parent's side of packing and walking. See isolated.h and walk.h. */
#include "pack/process_internal.h"
#include "pack/pack_internal.h"
#include "pack/walk.h"

#include <sys/param.h>

static int check_flag(void *stopping, struct err *err)
{
    return *(const atomic_bool *)stopping ? err_set(err, ERR_UNAVAILABLE, "the node is stopping") : 0;
}

struct pack_heartbeat pack_heartbeat_of_flag(const atomic_bool *stopping)
{
    return (struct pack_heartbeat){check_flag, (void *)(uintptr_t)stopping};
}

/* ---- files ---- */

static bool is_piece_of(const struct message *got, uint64_t from, uint64_t to)
{
    return got->kind == MESSAGE_PIECE && got->a >= from && got->a < to && got->a % PACK_PIECE == 0 &&
           got->len == MIN(to - got->a, PACK_PIECE);
}

int pack_file_read(const struct pack_file *file, uint64_t from, uint64_t to, pack_piece_fn fn, void *arg,
                   struct err *err)
{
    struct pack_process *p = file->process;
    int rc = process_send(p, (struct message){.kind = MESSAGE_READ, .a = from, .b = to}, NULL, err);
    while (!rc && !(rc = process_receive(p, err)) && p->got.kind != MESSAGE_RESULT) {
        rc = is_piece_of(&p->got, from, to) ? fn(arg, p->got.a, p->body.data, p->body.len, err)
                                            : process_refuse(p, err);
        from = p->got.a + PACK_PIECE;
    }
    p->broken |= rc != 0;
    return rc;
}

int pack_file_write_back(const struct pack_file *file, bool *written, struct err *err)
{
    struct pack_process *p = file->process;
    int rc =
        process_send(p, (struct message){.kind = MESSAGE_WRITE_BACK}, NULL, err) ?: process_receive(p, err);
    *written = !rc && p->got.a;
    return rc || p->got.kind == MESSAGE_RESULT ? rc : process_refuse(p, err);
}

int pack_file_check(const struct pack_file *file, struct err *err)
{
    return process_check(file->process, err);
}

/* From the message at hand. False: that describes no file. */
static bool parse_file(struct pack_process *p, struct pack_file *file)
{
    *file = (struct pack_file){.fd = -1, .process = p};
    if (p->got.kind != MESSAGE_FILE || p->body.len < sizeof(file->st))
        return false;
    memcpy(&file->st, p->body.data, sizeof(file->st));
    return file->st.st_size >= 0 && file->st.st_blocks >= 0 && file->st.st_blocks <= INT64_MAX / S_BLKSIZE;
}

/* ---- packing ---- */

static int take_large(struct pack_process *p, const struct pack_reading *how, struct err *err)
{
    buf_auto struct buf note = BUF_INIT;
    flow_auto_fd int fd = p->passed;
    struct pack_file file;
    p->passed = -1;
    if (!how->put || !parse_file(p, &file) || !S_ISREG(file.st.st_mode))
        return process_refuse(p, err);
    file.fd = fd;
    int rc = how->put(how->arg, &file, &note, err);
    if (rc || note.len > PACK_NOTE_MAX)
        return rc ?: err_set(err, ERR_TOO_LARGE, "a file of the volume is too large");
    return process_send(p, (struct message){.kind = MESSAGE_NEXT, .len = (uint32_t)note.len}, note.data, err);
}

int pack_isolated(const char *folder, struct sink to, const struct pack_reading *how, struct err *err)
{
    const struct process_job job = {.task = PROCESS_PACK,
                                    .compress = how->compress,
                                    .has_large = how->put != NULL,
                                    .large_from = how->large_from,
                                    .wants_descriptors = how->wants_descriptors,
                                    .still_since_us = how->still_since_us};
    process_auto struct pack_process p;
    int rc = process_start(&p, folder, job, how->heartbeat, err);
    while (!rc && !(rc = process_receive(&p, err)) && p.got.kind != MESSAGE_DONE)
        rc = p.got.kind == MESSAGE_DATA ? to.write(to.arg, p.body.data, p.body.len, err)
                                        : take_large(&p, how, err);
    if (!rc && how->slack)
        *how->slack = p.got.b & (INT64_MAX >> 8);
    return rc;
}

/* ---- walking ---- */

static int take_visit(struct pack_process *p, pack_visit_fn fn, void *arg, struct err *err)
{
    buf_auto struct buf texts = BUF_INIT;
    struct pack_visit visit;
    if (!parse_file(p, &visit.file))
        return process_refuse(p, err);
    buf_append(&texts, p->body.data + sizeof(struct stat), p->body.len - sizeof(struct stat));
    if (!p->got.a || p->got.a >= texts.len || strlen(texts.data) != p->got.a)
        return process_refuse(p, err);
    visit.path = texts.data;
    visit.target = texts.data + p->got.a + 1;
    int rc = fn(arg, &visit, err);
    if (rc || !S_ISREG(visit.file.st.st_mode))
        return rc;
    return process_send(p, (struct message){.kind = MESSAGE_NEXT}, NULL, err);
}

int pack_walk(const char *folder, struct pack_heartbeat heartbeat, pack_visit_fn fn, void *arg,
              struct err *err)
{
    process_auto struct pack_process p;
    int rc = process_start(&p, folder, (struct process_job){.task = PROCESS_WALK}, heartbeat, err);
    while (!rc && !(rc = process_receive(&p, err)) && p.got.kind != MESSAGE_DONE)
        rc = take_visit(&p, fn, arg, err);
    return rc;
}

int pack_visit_pieces(const struct pack_visit *entry, pack_piece_fn fn, void *arg, struct err *err)
{
    return pack_file_read(&entry->file, 0, (uint64_t)entry->file.st.st_size, fn, arg, err);
}
