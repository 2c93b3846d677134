/* See table.h. */
#include "proxy/table.h"

#include "base/hex.h"
#include "base/mem.h"
#include "codec/json.h"

#include <sodium.h>
#include <stdarg.h>
#include <stdio.h>

#define HASH_SIZE 12
#define COMMAND_MAX 8192

/* Users choose the texts, and must not be able to meet the name of another namespace's. */
void table_name(char out[TABLE_NAME_MAX], const char *kind, const char *format, ...)
{
    uint8_t hash[crypto_generichash_BYTES_MIN];
    char digits[2 * HASH_SIZE + 1];
    va_list args;
    va_start(args, format);
    json_auto_t *text = json_vsprintf(format, args);
    va_end(args);
    crypto_generichash(hash, sizeof(hash), (const uint8_t *)json_or_empty_(text), json_string_length(text),
                       NULL, 0);
    hex_encode(digits, hash, HASH_SIZE);
    snprintf(out, TABLE_NAME_MAX, "%.16s-%s", kind, digits);
}

void table_chain(json_t *table, const char *chain, const char *hook)
{
    mem_auto char *key = mem_printf("chain %s", chain);
    json_object_set_new(table, key,
                        hook ? json_sprintf("{ type %s; policy accept; }\n", hook) : json_string("\n"));
}

void table_rule(json_t *table, const char *chain, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    json_auto_t *rule = json_vsprintf(format, args);
    va_end(args);
    mem_auto char *key = mem_printf("chain %s", chain);
    const char *before = json_str(table, key);
    json_object_set_new(table, key, json_sprintf("%s%s\n", before ? before : "\n", json_or_empty_(rule)));
}

size_t table_rule_count(const char *chain)
{
    size_t count = 0;
    for (const char *end = strchr(chain, '\n'); end && end[1]; end = strchr(end + 1, '\n'))
        count += end[1] != '\n';
    return count;
}

void table_set(json_t *table, const char *set, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    json_t *type = json_vsprintf(format, args);
    va_end(args);
    mem_auto char *key = mem_printf("%s %s", strchr(json_or_empty_(type), ':') ? "map" : "set", set);
    json_object_set_new(table, key, type);
}

bool table_has_set(const json_t *table, const char *set)
{
    mem_auto char *key = mem_printf("set %s", set);
    return json_object_get(table, key) != NULL;
}

void table_element(json_t *table, const char *set, const char *chain, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    json_auto_t *element = json_vsprintf(format, args);
    va_end(args);
    mem_auto char *key = mem_printf("element %s %s", set, json_or_empty_(element));
    json_object_set_new(table, key, chain ? json_sprintf(" : goto %s", chain) : json_string(""));
}

void table_found(json_t *before, const char *kind, const char *name)
{
    mem_auto char *key = mem_printf("%s %s", kind, name);
    json_object_set_new(before, key, json_null());
}

/* ---- differences ---- */

/* Nothing is named before it is there, and nothing goes while it is named. */
enum step { MAKE, EMPTY, FILL, REMOVE_SETS, REMOVE_CHAINS, STEPS };

/* One member of the table that differs; NULL: it is not there. */
struct change {
    const char *table, *name;
    const json_t *before;
    const char *now;
};

static void change_chain(struct buf steps[STEPS], const struct change *c)
{
    if (c->before)
        buf_printf(&steps[EMPTY], "flush chain %s %s\n", c->table, c->name);
    if (!c->now) {
        buf_printf(&steps[REMOVE_CHAINS], "delete chain %s %s\n", c->table, c->name);
        return;
    }
    int len = (int)strcspn(c->now, "\n");
    if (!json_is_string(c->before))
        buf_printf(&steps[MAKE], "add chain %s %s %.*s\n", c->table, c->name, len, c->now);
    for (const char *rule = c->now + len + 1; *rule; rule += len + 1) {
        len = (int)strcspn(rule, "\n");
        buf_printf(&steps[FILL], "add rule %s %s %.*s\n", c->table, c->name, len, rule);
    }
}

static void change_set(struct buf steps[STEPS], const struct change *c, const char *kind)
{
    if (!c->now)
        buf_printf(&steps[REMOVE_SETS], "delete %s %s %s\n", kind, c->table, c->name);
    else if (!c->before)
        buf_printf(&steps[MAKE], "add %s %s %s { type %s; }\n", kind, c->table, c->name, c->now);
    else if (!strstr(c->now, "dynamic"))
        buf_printf(&steps[EMPTY], "flush %s %s %s\n", kind, c->table, c->name);
}

/* libnftables keeps all commands in memory, at more than a kilobyte each: so an element joins the command
 * before it where that begins the same. *start: where that one is. */
static void put_element(struct buf *out, size_t *start, const char *verb, const struct change *c,
                        const char *value)
{
    static const char end[] = " }\n";
    int len = (int)strcspn(c->name, " ");
    mem_auto char *head = mem_printf("%s element %s %.*s {", verb, c->table, len, c->name);
    const char *last = buf_str(out) + *start;
    if (!strncmp(last, head, strlen(head)) && out->len - *start < COMMAND_MAX && !strchr(last, '\n')[1]) {
        out->len -= strlen(end);
        buf_putc(out, ',');
    } else {
        *start = out->len;
        buf_puts(out, head);
    }
    buf_printf(out, "%s%s%s", c->name + len, value, end);
}

static void change_element(struct buf steps[STEPS], size_t starts[STEPS], const struct change *c)
{
    if (c->before)
        put_element(&steps[EMPTY], &starts[EMPTY], "delete", c, "");
    if (c->now)
        put_element(&steps[FILL], &starts[FILL], "add", c, c->now);
}

static void change(struct buf steps[STEPS], size_t starts[STEPS], const char *table, const char *key,
                   const json_t *before, const json_t *now)
{
    const struct change c = {table, key + strcspn(key, " ") + 1, before, json_string_value(now)};
    if (*key == 'c')
        change_chain(steps, &c);
    else if (*key == 'e')
        change_element(steps, starts, &c);
    else
        change_set(steps, &c, *key == 'm' ? "map" : "set");
}

void table_changes(struct buf *out, const char *name, json_t *before, json_t *now)
{
    struct buf steps[STEPS] = {BUF_INIT};
    size_t starts[STEPS] = {0};
    const char *key;
    json_t *value;
    if (!before) /* adding first makes deleting work when there is none */
        buf_printf(out, "add table %s\ndelete table %s\nadd table %s\n", name, name, name);
    json_object_foreach(before, key, value)
    {
        if (!json_object_get(now, key))
            change(steps, starts, name, key, value, NULL);
    }
    json_object_foreach(now, key, value)
    {
        const json_t *old = json_object_get(before, key);
        if (!json_equal(old, value))
            change(steps, starts, name, key, old, value);
    }
    for (size_t i = 0; i < STEPS; i++) {
        buf_puts(out, buf_str(&steps[i]));
        buf_free(&steps[i]);
    }
}
