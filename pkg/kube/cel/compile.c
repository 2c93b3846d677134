/* The compiler driver: units, the order of the passes, and error formatting; see compile_internal.h. */
#include "cel/compile_internal.h"

#include "base/mem.h"
#include "codec/utf8.h"
#include "pattern/pattern.h"

#include <assert.h>
#include <inttypes.h>

#define CHARACTERS_MAX 100000
#define LINE_SHOWN_MAX 800

struct cel_unit *cel_unit_new(void)
{
    return mem_zalloc(sizeof(struct cel_unit));
}

void cel_unit_free(struct cel_unit *unit)
{
    if (!unit)
        return;
    for (struct cel__kept_pattern *kept = unit->patterns; kept; kept = kept->next)
        pattern_free(kept->pattern);
    cel_run_clear(&unit->kept);
    free(unit);
}

void *cel_unit_alloc(struct cel_unit *unit, size_t size)
{
    return cel__alloc(&unit->kept, size);
}

const char *cel_unit_strdup(struct cel_unit *unit, const char *text)
{
    return cel__dup(&unit->kept, text, strlen(text));
}

void cel__report(struct cel__compiler *c, size_t at, const char *format, ...)
{
    if (c->fault_count == CEL__FAULTS_MAX)
        cel__cancel(c->run, NULL);
    va_list args;
    va_start(args, format);
    const char *text = cel__vprintf(c->run, format, args);
    va_end(args);
    size_t i = c->fault_count++;
    for (; i && c->faults[i - 1].at > at; i--)
        c->faults[i] = c->faults[i - 1];
    c->faults[i] = (struct cel__fault){at, text};
}

/* The place, the text, the line, and a mark below it. Marks below characters beyond ASCII are wide. */
static void show_fault(struct buf *out, struct cel__compiler *c, const struct cel__fault *fault)
{
    const char *line = c->source, *place = c->source + fault->at;
    size_t number = 1;
    for (const char *end; (end = memchr(line, '\n', place - line)); line = end + 1)
        number++;
    buf_printf(out, "ERROR: <input>:%zu:%" PRIu64 ": %s", number,
               cel__size(c->run, cel__string(line, place - line)) + 1, fault->text);
    size_t len = strcspn(line, "\n");
    if (len > LINE_SHOWN_MAX || line + len < place)
        return;
    buf_puts(out, "\n | ");
    for (size_t i = 0; i < len; i++)
        buf_putc(out, line[i] == '\t' ? ' ' : line[i]);
    buf_puts(out, "\n | ");
    for (; line < place; line++)
        if ((*line & 0xc0) != 0x80)
            buf_puts(out, *line & 0x80 ? "\uff0e" : ".");
    buf_puts(out, *place & 0x80 ? "\uff3e" : "^");
}

static void explain(struct cel__compiler *c, struct err *err)
{
    if (c->unit->kept._why) {
        err_set(err, ERR_INVALID, "program instantiation failed: %s", c->unit->kept._why);
        return;
    }
    struct buf text buf_auto = BUF_INIT;
    buf_puts(&text, "compilation failed: ");
    if (!c->fault_count)
        buf_printf(&text, "ERROR: <input>:-1:0: %s", c->run->_why);
    for (size_t i = 0; i < c->fault_count; i++) {
        buf_puts(&text, i ? "\n" : "");
        show_fault(&text, c, &c->faults[i]);
    }
    cel__refusal(err, buf_str(&text));
}

int cel__refusal(struct err *err, const char *text)
{
    return err_set(err, ERR_INVALID, "%.*s", (int)cel_shorten(cel__str(text), ERR_MESSAGE_MAX - 1).len, text);
}

static const struct cel_program *run_passes(struct cel__compiler *c)
{
    if (!utf8_is_valid(c->source, c->len))
        cel__cancel(c->run, "expression is not valid UTF-8");
    uint64_t size = cel__size(c->run, cel__string(c->source, c->len));
    if (size > CHARACTERS_MAX)
        cel__cancel(c->run,
                    cel__printf(c->run,
                                "expression code point size exceeds limit: size: %" PRIu64 ", limit %d", size,
                                CHARACTERS_MAX));
    c->source = cel__dup(c->run, c->source, c->len);

    struct cel__node *root = cel__parse(c);
    cel__check(c, root);
    if (!c->fault_count)
        cel__check_literals(c, root);
    if (c->fault_count)
        return NULL;
    c->program.estimate = cel__estimate(c, root);
    c->program.type = cel__resolve(&c->unit->kept, root->type, true);
    c->program._root = cel__plan(c, root);
    return cel__dup(&c->unit->kept, &c->program, sizeof(c->program));
}

static const struct cel_program *try_passes(struct cel__compiler *c, jmp_buf *cancel)
{
    if (setjmp(*cancel))
        return NULL;
    return run_passes(c);
}

const struct cel_program *cel_compile(struct cel_unit *unit, const struct cel_env *env, const char *source,
                                      size_t len, struct err *err)
{
    assert(env->count <= 32);
    struct cel__compiler c = {.unit = unit, .run = &unit->scratch, .env = env, .source = source, .len = len};
    jmp_buf cancel;
    unit->kept._why = NULL;
    unit->kept._depth = 0;
    unit->kept._cancel = unit->scratch._cancel = &cancel;
    const struct cel_program *program = try_passes(&c, &cancel);
    unit->kept._cancel = unit->scratch._cancel = NULL;
    if (!program)
        explain(&c, err);
    cel_run_clear(&unit->scratch);
    return program;
}
