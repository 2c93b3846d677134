/* See ownership.h. */
#include "extdns/ownership.h"

#include "base/fnv.h"
#include "base/hex.h"
#include "base/mem.h"
#include "extdns/rrset.h"
#include "object/dns_names.h"

#include <sodium.h>
#include <stdio.h>
#include <string.h>

#define PAGE_ENTRIES_MAX 90 /* by default, BIND refuses more than 100 records in an RRset */
#define NONE "-"

struct owner_tags owner_tags_of(const char *owner_id)
{
    struct owner_tags tags;
    uint8_t hash[crypto_hash_sha256_BYTES];
    crypto_hash_sha256(hash, (const uint8_t *)owner_id, strlen(owner_id));
    hex_encode(tags.marker, hash, OWNER_TAG_SIZE / 2);
    hex_encode(tags.index, hash + OWNER_TAG_SIZE / 2, OWNER_TAG_SIZE / 2);
    return tags;
}

bool published_name_is_valid(const char *name)
{
    return strlen(name) <= PUBLISHED_NAME_MAX && dns_name_is_host(strncmp(name, "*.", 2) ? name : name + 2);
}

char *marker_print(const struct marker *m)
{
    return mem_printf("\"katena=%s\" \"%s\" \"%s\" \"%s\" \"%s\"", m->owner,
                      m->of_node ? "node" : "namespace", m->holder, *m->address ? m->address : NONE,
                      *m->pinned_by ? m->pinned_by : NONE);
}

bool marker_parse(struct marker *out, const char *data)
{
    char kind[sizeof("namespace")], address[IP_TEXT_MAX];
    struct ip ip;
    *out = (struct marker){.of_node = false};
    if (sscanf(data, "\"katena=%16[0-9a-f]\" \"%9[a-z]\" \"%255[^\"]\" \"%51[^\"]\" \"%255[^\"]", out->owner,
               kind, out->holder, address, out->pinned_by) != 5)
        return false;
    out->of_node = !strcmp(kind, "node");
    if (ip_parse(&ip, address))
        ip_print(out->address, &ip);
    if (!strcmp(out->pinned_by, NONE))
        *out->pinned_by = '\0';
    mem_auto char *canonical = marker_print(out);
    return !strcmp(canonical, data);
}

char *marker_name(const char *name)
{
    return *name == '*' ? mem_printf("_katena-wildcard%s", name + 1) : mem_printf("_katena.%s", name);
}

char *name_index_page_name(const struct owner_tags *tags, const char *domain, int page)
{
    return mem_printf("_katena-%s-%x.%s", tags->index, (unsigned)page, domain);
}

void name_index_read(json_t *index, const char *domain, int page, json_t *records)
{
    set_foreach (records, data) {
        char name[TXT_STRING_SIZE];
        int end = 0;
        if (sscanf(data, "\"name=%255[^\"]\"%n", name, &end) == 1 && !data[end] &&
            published_name_is_valid(name) && dns_name_is_within(name, domain))
            json_object_set_new(index, name, json_integer(page));
    }
}

int name_index_page_for(json_t *index, const char *name)
{
    int entries[NAME_INDEX_PAGES] = {0};
    if (set_has(index, name))
        return (int)json_integer_value(json_object_get(index, name));
    set_foreach (index, other) {
        entries[json_integer_value(json_object_get(index, other))]++;
    }
    /* Nodes that add the same name at the same time should choose the same page. */
    int page = (int)(fnv64(FNV64_START, name, strlen(name)) % NAME_INDEX_PAGES);
    for (int tried = 0; tried < NAME_INDEX_PAGES && entries[page] >= PAGE_ENTRIES_MAX; tried++)
        page = (page + 1) % NAME_INDEX_PAGES;
    return page;
}
