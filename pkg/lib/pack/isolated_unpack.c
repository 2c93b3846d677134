/*
 * The parent's side of unpacking. See isolated.h. It passes the selected entries on, with the contents of
 * large files in place of their notes, so the child gets a plain pack and has nothing to ask.
 */
#include "pack/process_internal.h"

#include "base/mem.h"
#include "pack/pack_internal.h"
#include "pack/write_error.h"

#include <unistd.h>

#define FLUSH_AT ((size_t)64 * 1024)

struct relay {
    const struct pack_writing *how;
    struct pack_process *process;
    struct source from;
    struct buf out; /* not sent yet */
};

static int flush(struct relay *r, size_t from_len, struct err *err)
{
    if (r->out.len < from_len)
        return 0;
    int rc = process_check(r->process, err) ?: process_write(r->process, r->out.data, r->out.len, err);
    buf_clear(&r->out);
    return rc;
}

static int put_stored(struct relay *r, uint64_t len, uint64_t offset, const char *stored, size_t stored_len,
                      struct err *err)
{
    flow_put_number(&r->out, len);
    flow_put_number(&r->out, offset);
    flow_put_text(&r->out, stored, stored_len);
    return flush(r, FLUSH_AT, err);
}

static int put_piece(void *arg, uint64_t offset, const char *data, size_t len, struct err *err)
{
    return len ? put_stored(arg, len, offset, data, len, err) : 0;
}

static int relay_pieces(struct relay *r, struct err *err)
{
    buf_auto struct buf stored = BUF_INIT;
    uint64_t len, offset;
    int rc = 0;
    while (!rc && !(rc = flow_read_number(r->from, &len, err)) && len) {
        rc = flow_read_number(r->from, &offset, err) ?: flow_read_text(r->from, &stored, PACK_PIECE, err);
        rc = rc ?: put_stored(r, len, offset, stored.data, stored.len, err);
    }
    return rc;
}

static int relay_noted(struct relay *r, const struct entry *e, struct err *err)
{
    struct entry plain = *e;
    plain.kind = ENTRY_PLAIN;
    plain.text = (struct buf)BUF_INIT;
    entry_put(&r->out, &plain);
    int rc = r->how->get ? r->how->get(r->how->arg, &e->text, put_piece, r, err)
                         : err_set(err, ERR_CORRUPT, "its contents are not in the archive");
    if (rc && err && !r->process->broken)
        err_wrap(err, "\"%s\"", buf_str(&e->name));
    flow_put_number(&r->out, 0);
    return rc;
}

static int relay_directory(struct relay *r, const char *path, int depth, struct err *err);

static int relay_entry(struct relay *r, const struct entry *e, const char *path, int depth, struct err *err)
{
    if (e->kind == ENTRY_NOTED)
        return relay_noted(r, e, err);
    entry_put(&r->out, e);
    if (S_ISDIR(e->mode))
        return relay_directory(r, path, depth, err);
    if (!S_ISREG(e->mode) || e->kind != ENTRY_PLAIN)
        return 0;
    int rc = relay_pieces(r, err);
    flow_put_number(&r->out, 0);
    return rc;
}

static int relay_directory(struct relay *r, const char *path, int depth, struct err *err)
{
    if (depth > PACK_DEPTH_MAX)
        return err_set(err, ERR_CORRUPT, "the archive is nested too deeply");
    for (;;) {
        entry_auto struct entry e = {0};
        int rc = flush(r, FLUSH_AT, err) ?: entry_read(&e, r->from, err);
        if (rc || e.kind == ENTRY_END) {
            flow_put_number(&r->out, ENTRY_END);
            return rc;
        }
        mem_auto char *below = mem_printf("%s%s%s", path, *path ? "/" : "", buf_str(&e.name));
        rc = !r->how->selects || r->how->selects(r->how->selects_arg, below)
                 ? relay_entry(r, &e, below, depth + 1, err)
                 : pack__skip(&e, r->from, depth + 1, err);
        if (rc)
            return rc;
    }
}

static int relay_pack(struct relay *r, struct err *err)
{
    entry_auto struct entry top = {0};
    buf_puts(&r->out, PACK_MAGIC);
    int rc = pack__read_top(&top, r->from, err) ?: relay_entry(r, &top, "", 0, err);
    rc = rc ?: flush(r, 1, err) ?: process_receive(r->process, err);
    return rc || r->process->got.kind == MESSAGE_DONE ? rc : process_refuse(r->process, err);
}

/* The sync is this process's: it can take any time, and shows no progress. */
int pack_unpack_isolated(const char *folder, struct source from, const struct pack_writing *how,
                         struct err *err)
{
    process_auto struct pack_process p;
    struct relay r = {.how = how, .process = &p, .from = from};
    int rc = process_start(&p, folder, (struct process_job){.task = PROCESS_UNPACK}, how->heartbeat, err);
    if (rc)
        return rc;
    rc = relay_pack(&r, err);
    buf_free(&r.out);
    if (!rc && syncfs(p.dir) != 0)
        rc = write_error_set(err, "sync");
    if (rc && err)
        err_wrap(err, "unpack into %s", folder);
    return rc;
}
