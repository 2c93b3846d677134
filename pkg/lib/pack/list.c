/* Reads the entries of a pack without unpacking them. */
#include "pack/pack_internal.h"

#include "base/mem.h"

struct listing {
    struct source from;
    pack_list_fn fn; /* may be NULL */
    void *arg;
};

static int skip_pieces(struct source from, struct err *err)
{
    buf_auto struct buf stored = BUF_INIT;
    for (;;) {
        uint64_t len, offset;
        int rc = flow_read_number(from, &len, err);
        if (!rc && len)
            rc = flow_read_number(from, &offset, err) ?: flow_read_text(from, &stored, PACK_PIECE, err);
        if (rc || !len)
            return rc;
    }
}

static int list_contents(const struct listing *l, const struct entry *own, const char *own_path, int depth,
                         struct err *err)
{
    if (!S_ISDIR(own->mode))
        return S_ISREG(own->mode) && own->kind == ENTRY_PLAIN ? skip_pieces(l->from, err) : 0;
    if (depth > PACK_DEPTH_MAX)
        return err_set(err, ERR_CORRUPT, "the archive is nested too deeply");
    for (;;) {
        entry_auto struct entry e = {0};
        int rc = entry_read(&e, l->from, err);
        if (rc || e.kind == ENTRY_END)
            return rc;
        mem_auto char *path = mem_printf("%s%s%s", own_path, *own_path ? "/" : "", buf_str(&e.name));
        const struct pack_listed listed = {.path = path,
                                           .first_name = e.kind == ENTRY_LINKED ? buf_str(&e.text) : NULL,
                                           .mode = (mode_t)e.mode,
                                           .size = S_ISREG(e.mode) ? e.size : 0,
                                           .modified_s = (int64_t)e.seconds};
        if (l->fn)
            l->fn(l->arg, &listed);
        rc = list_contents(l, &e, path, depth + 1, err);
        if (rc)
            return rc;
    }
}

int pack__skip(const struct entry *e, struct source from, int depth, struct err *err)
{
    return list_contents(&(struct listing){.from = from}, e, "", depth, err);
}

int pack_list(struct source from, pack_list_fn fn, void *arg, struct err *err)
{
    entry_auto struct entry top = {0};
    return pack__read_top(&top, from, err)
               ?: list_contents(&(struct listing){from, fn, arg}, &top, "", 0, err);
}
