/* See custom.h: reads the keys of the ConfigMap and their server blocks. */
#include "dns/custom_internal.h"

#include "base/mem.h"
#include "codec/json.h"
#include "codec/utf8.h"

#include <stdarg.h>
#include <stdio.h>

#define PATTERNS_MAX 64
#define BYTES_MAX (1 << 20) /* that are parsed: a key may be named many times */

void custom_problem(struct custom_reader *r, const struct corefile_line *line, const char *format, ...)
{
    json_t *problems = r->custom->problems;
    struct buf message buf_auto = BUF_INIT;
    char text[512];
    if (json_array_size(problems) >= CUSTOM_PROBLEMS_MAX) {
        if (json_array_size(problems) == CUSTOM_PROBLEMS_MAX)
            json_array_append_new(problems, json_string("there are more problems, which are not reported"));
        return;
    }
    va_list args;
    va_start(args, format);
    vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    buf_puts(&message, r->key);
    if (line)
        buf_printf(&message, ", line %d", line->number);
    buf_puts(&message, ": ");
    utf8_append_mended(&message, text, strlen(text));
    json_note(problems, message.data, message.len);
}

bool custom_count_rule(struct custom_reader *r, const struct corefile_line *line)
{
    if (r->rules++ == CUSTOM_RULES_MAX)
        custom_problem(r, line, "there are more than %d zones and rules; the rest is ignored",
                       CUSTOM_RULES_MAX);
    return r->rules <= CUSTOM_RULES_MAX;
}

void custom_read_zones(struct custom_reader *r, json_t *zones, const struct corefile_line *line, size_t first)
{
    char zone[NAME_MAX_SIZE];
    if (first >= line->count)
        json_object_set_new(zones, "", json_true());
    for (size_t i = first; i < line->count; i++) {
        if (!name_parse_zone(zone, line->words[i]))
            custom_problem(r, line, "%.80s is ignored: it is not a zone", line->words[i]);
        else if (custom_count_rule(r, line))
            json_object_set_new(zones, zone, json_true());
    }
}

/* Each query is matched against each of them, so their number and size are limited. */
struct pattern *custom_compile(struct custom_reader *r, const char *source, struct err *err)
{
    if (r->patterns++ >= PATTERNS_MAX) {
        err_set(err, ERR_TOO_MANY, "there are more than %d regular expressions", PATTERNS_MAX);
        return NULL;
    }
    struct pattern *pattern = pattern_compile_small(source, strlen(source), err);
    if (!pattern || pattern_size(pattern) <= CUSTOM_PATTERN_SIZE_MAX)
        return pattern;
    pattern_free(pattern);
    err_set(err, ERR_TOO_LARGE, "its regular expression is too large");
    return NULL;
}

struct corefile_line *custom_parse_key(struct custom_reader *r, const char *key)
{
    json_t *text = json_object_get(r->data, key);
    const char *outer = r->key;
    struct corefile_line *lines = NULL;
    struct err err;
    r->bytes += json_string_length(text);
    int rc = r->bytes > BYTES_MAX ? err_set(&err, ERR_TOO_LARGE, "the configuration is larger than 1 MiB")
             : json_has_nul(text) ? err_set(&err, ERR_INVALID, "it contains a NUL character")
                                  : corefile_parse(&lines, json_or_empty_(text), &err);
    if (rc) {
        r->key = key;
        custom_problem(r, NULL, "this version of the key is ignored: %s", err.message);
        r->key = outer;
        text = r->previous && r->bytes <= BYTES_MAX ? json_object_get(r->previous->texts, key) : NULL;
        r->bytes += json_string_length(text);
        corefile_parse(&lines, json_or_empty_(text), &err);
    }
    json_object_set_new(r->custom->texts, key, json_string(json_or_empty_(text)));
    return lines;
}

/* ---- server blocks ---- */

static size_t add_block(struct custom *c)
{
    c->blocks = mem_realloc(c->blocks, (c->block_count + 1) * sizeof(*c->blocks));
    c->blocks[c->block_count] = (struct block){.hosts = json_object(),
                                               .hosts_zones = json_object(),
                                               .hosts_fallthrough = json_object(),
                                               .log_zones = json_object()};
    return c->block_count++;
}

/* "dns://example.com:53," and the like. False: it is not a zone that pods can ask for. */
static bool parse_zone_key(char zone[NAME_MAX_SIZE], const char *word)
{
    mem_auto char *text = mem_strdup(word + (strncmp(word, "dns://", 6) != 0 ? 0 : 6));
    size_t len = strlen(text);
    if (len && text[len - 1] == ',')
        text[--len] = '\0';
    if (len > 3 && !strcmp(text + len - 3, ":53"))
        text[len - 3] = '\0';
    return name_parse_zone(zone, text);
}

static bool has_plugin(const struct corefile_line *server, const char *name)
{
    for (const struct corefile_line *line = server->block; line; line = line->next)
        if (!strcmp(line->words[0], name))
            return true;
    return false;
}

static void read_plugins(struct custom_reader *r, size_t block, const struct corefile_line *lines)
{
    r->block = block;
    for (; lines; lines = lines->next)
        custom_read_plugin(r, lines);
}

/* The root is the default block's. */
static void read_server(struct custom_reader *r, const struct corefile_line *server)
{
    char zone[NAME_MAX_SIZE];
    size_t block = 0;
    bool root = false;
    if (!server->has_block || has_plugin(server, "view")) {
        custom_problem(r, server, "%.80s is ignored: %s", server->words[0],
                       server->has_block ? "views are not supported"
                                         : "expected zones and a block in braces");
        return;
    }
    for (size_t i = 0; i < server->count; i++) {
        if (!parse_zone_key(zone, server->words[i])) {
            custom_problem(r, server, "%.80s is ignored: expected a zone, with port 53 or none",
                           server->words[i]);
        } else if (!*zone) {
            root = true;
        } else if (json_object_get(r->custom->zones, zone)) {
            custom_problem(r, server, "the zone %s is ignored here, because an earlier block has it", zone);
        } else if (custom_count_rule(r, server)) {
            block = block ?: add_block(r->custom);
            json_set_int(r->custom->zones, zone, (int64_t)block);
        }
    }
    if (block)
        read_plugins(r, block, server->block);
    if (root)
        read_plugins(r, 0, server->block);
}

/* ---- keys ---- */

static bool ends_with(const char *text, const char *end)
{
    return strlen(text) >= strlen(end) && !strcmp(text + strlen(text) - strlen(end), end);
}

static void read_key(struct custom_reader *r)
{
    bool servers = ends_with(r->key, ".server");
    if (!servers && !ends_with(r->key, ".override"))
        return;
    struct corefile_line *lines = custom_parse_key(r, r->key);
    for (const struct corefile_line *line = lines; servers && line; line = line->next)
        read_server(r, line);
    if (!servers)
        read_plugins(r, 0, lines);
    corefile_free(lines);
}

struct custom *custom_read(const json_t *configmap, const char *address, const struct custom *previous)
{
    struct custom *c = mem_zalloc(sizeof(*c));
    *c = (struct custom){.zones = json_object(), .texts = json_object(), .problems = json_array()};
    struct custom_reader r = {
        .custom = c, .previous = previous, .data = json_at(configmap, "data"), .address = address};
    size_t count = 0;
    mem_auto const char **keys = r.data ? json_sorted_keys(r.data, &count) : NULL;
    const json_t *value;
    add_block(c);
    for (size_t i = 0; i < count; i++) {
        r.key = keys[i];
        read_key(&r);
    }
    for (size_t i = 0; i < count; i++) {
        r.key = keys[i];
        if (!json_object_get(c->texts, r.key))
            custom_problem(&r, NULL, "the key is ignored: its name does not end in .server or .override");
    }
    json_object_foreach(json_at(configmap, "binaryData"), r.key, value)
        custom_problem(&r, NULL, "the key is ignored, because it is in binaryData");
    return c;
}

static void block_free(struct block *b)
{
    for (size_t i = 0; i < b->rewrite_count; i++) {
        free(b->rewrites[i].from);
        free(b->rewrites[i].to);
        pattern_free(b->rewrites[i].pattern);
    }
    for (size_t i = 0; i < b->forward_count; i++) {
        free(b->forwards[i].zone);
        free(b->forwards[i].servers);
        json_decref(b->forwards[i].except);
    }
    free(b->rewrites);
    free(b->forwards);
    custom_templates_free(b->templates);
    json_decref(b->hosts);
    json_decref(b->hosts_zones);
    json_decref(b->hosts_fallthrough);
    json_decref(b->log_zones);
}

void custom_free(struct custom *c)
{
    if (!c)
        return;
    for (size_t i = 0; i < c->block_count; i++)
        block_free(&c->blocks[i]);
    free(c->blocks);
    json_decref(c->zones);
    json_decref(c->texts);
    json_decref(c->problems);
    free(c);
}

json_t *custom_problems(const struct custom *c)
{
    return c->problems;
}
