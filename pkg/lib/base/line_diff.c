/* See line_diff.h. The search is Myers' greedy O(ND) algorithm. */
#include "base/line_diff.h"

#include "base/mem.h"

#define CONTEXT 3L
#define EDITS_MAX 1024

struct line {
    const char *text;
    size_t len;
    bool differs;
};

struct lines {
    struct line *at;
    long count;
};

/* One more line stands at the end, which never differs. */
static struct lines split(const char *text)
{
    size_t most = 2;
    for (const char *p = text; (p = strchr(p, '\n')); p++)
        most++;
    struct lines lines = {mem_calloc(most, sizeof(struct line)), 0};
    while (*text) {
        size_t len = strcspn(text, "\n");
        lines.at[lines.count++] = (struct line){text, len, false};
        text += len + (text[len] != '\0');
    }
    return lines;
}

static bool same(const struct line *a, const struct line *b)
{
    return a->len == b->len && (!a->len || !memcmp(a->text, b->text, a->len));
}

/* How far into the old text a path of d edits gets on the diagonal k = x - y. */
static long *reach(long *table, long d, long k)
{
    return &table[d * (d + 1) / 2 + (k + d) / 2];
}

/* Whether the last edit of that path adds a line. */
static bool adds(long *table, long d, long k)
{
    return k == -d || (k != d && *reach(table, d - 1, k - 1) < *reach(table, d - 1, k + 1));
}

static void mark_path(struct lines old, struct lines now, long *table, long d, long k)
{
    for (; d > 0; d--) {
        bool added = adds(table, d, k);
        k += added ? 1 : -1;
        long x = *reach(table, d - 1, k);
        (added ? &now.at[x - k] : &old.at[x])->differs = true;
    }
}

static bool mark_shortest(struct lines old, struct lines now)
{
    long most = old.count + now.count < EDITS_MAX ? old.count + now.count : EDITS_MAX;
    mem_auto long *table = mem_calloc((size_t)((most + 1) * (most + 2) / 2), sizeof(*table));
    for (long d = 0; d <= most; d++)
        for (long k = -d; k <= d; k += 2) {
            long x = !d                  ? 0
                     : adds(table, d, k) ? *reach(table, d - 1, k + 1)
                                         : *reach(table, d - 1, k - 1) + 1;
            while (x < old.count && x - k < now.count && same(&old.at[x], &now.at[x - k]))
                x++;
            *reach(table, d, k) = x;
            if (x == old.count && x - k == now.count) {
                mark_path(old, now, table, d, k);
                return true;
            }
        }
    return false;
}

static void mark(struct lines old, struct lines now)
{
    while (old.count && now.count && same(old.at, now.at)) {
        old = (struct lines){old.at + 1, old.count - 1};
        now = (struct lines){now.at + 1, now.count - 1};
    }
    while (old.count && now.count && same(&old.at[old.count - 1], &now.at[now.count - 1])) {
        old.count--;
        now.count--;
    }
    if (old.count && now.count && mark_shortest(old, now))
        return;
    for (long i = 0; i < old.count; i++)
        old.at[i].differs = true;
    for (long i = 0; i < now.count; i++)
        now.at[i].differs = true;
}

struct cursor {
    struct lines old, now;
    long x, y;
};

/* How many equal lines follow; *last: no difference comes after them. */
static long equal_run(const struct cursor *c, bool *last)
{
    for (long n = 0;; n++) {
        *last = !c->old.at[c->x + n].differs && !c->now.at[c->y + n].differs;
        if (!*last || c->x + n == c->old.count)
            return n;
    }
}

static void put_line(struct buf *out, char sign, const struct line *line)
{
    buf_putc(out, sign);
    buf_append(out, line->text, line->len);
    buf_putc(out, '\n');
}

static void put_hunk(struct buf *out, struct cursor *c)
{
    buf_auto struct buf body = BUF_INIT;
    const long x = c->x, y = c->y;
    for (bool last = false; !last;) {
        while (c->old.at[c->x].differs)
            put_line(&body, '-', &c->old.at[c->x++]);
        while (c->now.at[c->y].differs)
            put_line(&body, '+', &c->now.at[c->y++]);
        long run = equal_run(c, &last);
        last |= run > 2 * CONTEXT;
        for (long i = 0; i < run && (!last || i < CONTEXT); i++, c->y++)
            put_line(&body, ' ', &c->old.at[c->x++]);
    }
    buf_printf(out, "@@ -%ld,%ld +%ld,%ld @@\n%s", x + (c->x > x), c->x - x, y + (c->y > y), c->y - y,
               buf_str(&body));
}

void line_diff(struct buf *out, const char *before, const char *after)
{
    struct cursor c = {split(before), split(after), 0, 0};
    bool last;
    mark(c.old, c.now);
    for (long run = equal_run(&c, &last); !last; run = equal_run(&c, &last)) {
        long skipped = run > CONTEXT ? run - CONTEXT : 0;
        c.x += skipped;
        c.y += skipped;
        put_hunk(out, &c);
    }
    free(c.old.at);
    free(c.now.at);
}
