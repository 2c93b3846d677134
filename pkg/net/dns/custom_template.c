/* See custom_internal.h: CoreDNS' plugin template, for records whose actions are plain fields of the query.
 */
#include "dns/custom_internal.h"

#include "base/mem.h"
#include "codec/json.h"
#include "dns/message.h"

#include <stdio.h>

#define RECORDS_MAX 32 /* of a section */
#define RECORD_SIZE_MAX 1000
#define GROUPS_MAX 20
#define DEFAULT_TTL 3600

static const char *const section_names[TEMPLATE_SECTIONS] = {"answer", "authority", "additional"};
static const ldns_pkt_section sections[TEMPLATE_SECTIONS] = {LDNS_SECTION_ANSWER, LDNS_SECTION_AUTHORITY,
                                                             LDNS_SECTION_ADDITIONAL};

/* ---- records ---- */

/* What the actions of a record stand for. Names have their final dot. */
struct fields {
    char name[NAME_MAX_SIZE + 1], zone[NAME_MAX_SIZE + 1];
    const char *type;
    const struct pattern *pattern; /* that has matched; NULL: none */
    struct pattern_group groups[GROUPS_MAX];
};

/* Whether one of the patterns matches the name, or there are none. */
static bool match(struct fields *fields, const struct custom_template *t, const char *name)
{
    int len = snprintf(fields->name, sizeof(fields->name), "%s.", name);
    for (size_t i = 0; i < t->pattern_count && !fields->pattern; i++)
        if (pattern_find_groups(t->patterns[i], fields->groups, GROUPS_MAX, fields->name, (size_t)len))
            fields->pattern = t->patterns[i];
    return fields->pattern || !t->pattern_count;
}

static bool put_group(struct buf *out, const struct fields *fields, const char *name)
{
    int number = fields->pattern ? pattern_group_number(fields->pattern, name) : -1;
    if (number < 0 || number >= GROUPS_MAX)
        return false;
    buf_append(out, fields->name + fields->groups[number].start, fields->groups[number].len);
    return true;
}

/* action: what stands between "{{" and "}}". */
static bool put_action(struct buf *out, const struct fields *fields, const char *action)
{
    char first[64], second[8], third[8], more;
    int words = sscanf(action, "%63s %7s %7s %c", first, second, third, &more);
    if (words == 3)
        return !strcmp(first, "index") && !strcmp(second, ".Match") && put_group(out, fields, third);
    if (words != 1)
        return false;
    if (!strncmp(first, ".Group.", strlen(".Group.")))
        return put_group(out, fields, first + strlen(".Group."));
    const char *value = !strcmp(first, ".Name")    ? fields->name
                        : !strcmp(first, ".Zone")  ? fields->zone
                        : !strcmp(first, ".Type")  ? fields->type
                        : !strcmp(first, ".Class") ? "IN"
                                                   : NULL;
    if (value)
        buf_puts(out, value);
    return value != NULL;
}

static bool expand(struct buf *out, const struct fields *fields, const char *text)
{
    for (const char *start; (start = strstr(text, "{{"));) {
        const char *end = strstr(start, "}}");
        mem_auto char *action = end ? mem_strndup(start + 2, (size_t)(end - start - 2)) : NULL;
        buf_append(out, text, (size_t)(start - text));
        if (!action || !put_action(out, fields, action))
            return false;
        text = end + 2;
    }
    buf_puts(out, text);
    return true;
}

/* The caller frees it; NULL: the text is no record. */
static ldns_rr *parse_record(const char *text)
{
    ldns_rr *rr = NULL;
    return ldns_rr_new_frm_str(&rr, text, DEFAULT_TTL, NULL, NULL) == LDNS_STATUS_OK ? rr : NULL;
}

/* ---- reading ---- */

/* A record with groups can be parsed only when their values are known. */
static int check_record(const struct custom_template *t, const char *text, struct err *err)
{
    struct fields fields = {.name = "example.", .zone = "example.", .type = "A"};
    struct buf record buf_auto = BUF_INIT;
    for (size_t i = 0; i < (t->pattern_count ?: 1); i++) {
        fields.pattern = t->pattern_count ? t->patterns[i] : NULL;
        buf_clear(&record);
        if (!expand(&record, &fields, text))
            return err_set(err, ERR_INVALID,
                           "only .Name, .Zone, .Class, .Type, and .Group.NAME and index .Match N for the "
                           "groups of match, are supported between {{ and }}");
    }
    if (strstr(text, ".Group.") || strstr(text, ".Match") || strstr(text, ".Type"))
        return 0;
    ldns_rr *rr = parse_record(buf_str(&record));
    int rc =
        rr ? 0 : err_set(err, ERR_INVALID, "\"%.80s\" is not a record: expected NAME TTL IN TYPE DATA", text);
    ldns_rr_free(rr);
    return rc;
}

static int read_patterns(struct custom_reader *r, struct custom_template *t, const struct corefile_line *line,
                         struct err *err)
{
    for (size_t i = 1; i < line->count; i++) {
        struct pattern *pattern = custom_compile(r, line->words[i], err);
        if (!pattern)
            return ERR_INVALID;
        t->patterns = mem_realloc(t->patterns, (t->pattern_count + 1) * sizeof(struct pattern *));
        t->patterns[t->pattern_count++] = pattern;
    }
    return 0;
}

static int read_records(json_t *records, const struct corefile_line *line, struct err *err)
{
    for (size_t i = 1; i < line->count; i++) {
        if (json_array_size(records) == RECORDS_MAX || strlen(line->words[i]) > RECORD_SIZE_MAX)
            return err_set(err, ERR_TOO_LARGE, "a section may have %d records of %d characters", RECORDS_MAX,
                           RECORD_SIZE_MAX);
        json_array_append_new(records, json_string(line->words[i]));
    }
    return 0;
}

static int read_option(struct custom_reader *r, struct custom_template *t, const struct corefile_line *line,
                       struct err *err)
{
    const char *name = line->words[0];
    for (size_t i = 0; i < TEMPLATE_SECTIONS; i++)
        if (!strcmp(name, section_names[i]))
            return read_records(t->records[i], line, err);
    if (!strcmp(name, "match"))
        return read_patterns(r, t, line, err);
    if (!strcmp(name, "rcode")) {
        if (!message_rcode_parse(&t->rcode, corefile_word(line, 1)))
            return err_set(err, ERR_INVALID, "rcode %.80s is not known", corefile_word(line, 1));
    } else if (!strcmp(name, "fallthrough")) {
        custom_read_zones(r, t->fallthrough, line, 1);
    } else if (strcmp(name, "upstream") != 0) {
        custom_problem(r, line, "the option %.80s of template is not supported", name);
    }
    return 0;
}

/* "template CLASS TYPE [ZONE…]" */
static int parse_template(struct custom_reader *r, struct custom_template *t,
                          const struct corefile_line *line, struct err *err)
{
    t->type = ldns_get_rr_type_by_name(corefile_word(line, 2));
    if (!corefile_is_one_of(corefile_word(line, 1), " IN ANY ") || !t->type)
        return err_set(err, ERR_INVALID, "expected the class IN or ANY, and a type");
    if (line->count > 3) {
        custom_read_zones(r, t->zones, line, 3);
        if (!json_object_size(t->zones))
            return err_set(err, ERR_INVALID, "it has no valid zone");
    }
    for (const struct corefile_line *option = line->block; option; option = option->next)
        if (read_option(r, t, option, err))
            return ERR_INVALID;
    for (size_t s = 0; s < TEMPLATE_SECTIONS; s++)
        for (size_t i = 0; i < json_array_size(t->records[s]); i++)
            if (check_record(t, json_or_empty_(json_array_get(t->records[s], i)), err))
                return ERR_INVALID;
    return 0;
}

void custom_read_template(struct custom_reader *r, const struct corefile_line *line)
{
    struct custom_template **last = &custom_block(r)->templates;
    struct err err;
    if (!custom_count_rule(r, line)) {
        custom_block(r)->incomplete = true;
        return;
    }
    struct custom_template *t = mem_alloc(sizeof(*t));
    *t = (struct custom_template){.zones = json_object(),
                                  .fallthrough = json_object(),
                                  .records = {json_array(), json_array(), json_array()}};
    if (parse_template(r, t, line, &err)) {
        custom_left_out(r, line, "template is ignored: %s", err.message);
        custom_templates_free(t);
        return;
    }
    while (*last)
        last = &(*last)->next;
    *last = t;
}

void custom_templates_free(struct custom_template *first)
{
    for (struct custom_template *t; (t = first);) {
        first = t->next;
        for (size_t i = 0; i < t->pattern_count; i++)
            pattern_free(t->patterns[i]);
        for (size_t i = 0; i < TEMPLATE_SECTIONS; i++)
            json_decref(t->records[i]);
        free(t->patterns);
        json_decref(t->zones);
        json_decref(t->fallthrough);
        free(t);
    }
}

/* ---- answering ---- */

bool custom_route_templates(struct custom_route *route, const struct custom_template *first, const char *zone,
                            ldns_rr_type type)
{
    for (const struct custom_template *t = first; t; t = t->next) {
        const char *own =
            json_object_size(t->zones) ? json_object_iter_key(custom_find_zone(t->zones, route->name)) : zone;
        struct fields fields = {.pattern = NULL};
        if (!own)
            continue;
        bool matches = match(&fields, t, route->name);
        if (t->type != type && t->type != LDNS_RR_TYPE_ANY && type != LDNS_RR_TYPE_ANY) {
            route->exists |= matches && json_array_size(t->records[0]) > 0;
        } else if (matches || !custom_find_zone(t->fallthrough, route->name)) {
            route->template = matches ? t : NULL;
            route->fails = !matches;
            route->zone = own;
            return true;
        }
    }
    return false;
}

static bool add_record(ldns_pkt *reply, ldns_pkt_section section, const struct fields *fields,
                       const char *text, const ldns_rdf *owner)
{
    struct buf record buf_auto = BUF_INIT;
    ldns_rr *rr = expand(&record, fields, text) ? parse_record(buf_str(&record)) : NULL;
    if (!rr)
        return false;
    mem_auto char *name = ldns_rdf2str(ldns_rr_owner(rr));
    if (name && section == LDNS_SECTION_ANSWER && !strcasecmp(name, fields->name)) {
        ldns_rdf_deep_free(ldns_rr_owner(rr));
        ldns_rr_set_owner(rr, ldns_rdf_clone(owner));
    }
    return ldns_pkt_push_rr(reply, section, rr);
}

void custom_template_answer(ldns_pkt *reply, const struct custom_route *route, const ldns_rdf *owner)
{
    const struct custom_template *t = route->template;
    mem_auto char *type = ldns_rr_type2str(ldns_rr_get_type(message_question(reply)));
    struct fields fields = {.type = type};
    bool valid = match(&fields, t, route->name);
    snprintf(fields.zone, sizeof(fields.zone), "%s.", route->zone);
    for (size_t s = 0; s < TEMPLATE_SECTIONS; s++)
        for (size_t i = 0; valid && i < json_array_size(t->records[s]); i++)
            valid = add_record(reply, sections[s], &fields, json_or_empty_(json_array_get(t->records[s], i)),
                               owner);
    ldns_pkt_set_rcode(reply, (uint8_t)(valid ? t->rcode : LDNS_RCODE_SERVFAIL));
}
