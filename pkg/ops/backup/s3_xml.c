/* See s3_xml.h, and target.h for lists. */
#include "backup/s3_xml.h"

#include "backup/target.h"
#include "base/mem.h"
#include "base/timefmt.h"
#include "codec/json.h"

#include <string.h>

static char *unescaped(const char *text, const char *end)
{
    static const char *const entities[][2] = {{"&amp;", "&"},   {"&lt;", "<"},   {"&gt;", ">"},
                                              {"&quot;", "\""}, {"&#34;", "\""}, {"&apos;", "'"},
                                              {"&#39;", "'"}};
    const size_t count = sizeof(entities) / sizeof(*entities);
    struct buf out = BUF_INIT;
    while (text < end) {
        size_t i = *text == '&' ? 0 : count;
        while (i < count && strncmp(text, entities[i][0], strlen(entities[i][0])) != 0)
            i++;
        buf_append(&out, i < count ? entities[i][1] : text, 1);
        text += i < count ? strlen(entities[i][0]) : 1;
    }
    return buf_steal(&out) ?: mem_strdup("");
}

/* Where the content of the next element of that name begins; NULL: there is none. */
static const char *find_element(const char *xml, const char *name)
{
    mem_auto char *tag = mem_printf("<%s>", name);
    const char *start = strstr(xml, tag);
    return start ? start + strlen(tag) : NULL;
}

char *s3_xml_element(const char *xml, const char *name)
{
    const char *start = find_element(xml, name);
    return start ? unescaped(start, strchrnul(start, '<')) : NULL;
}

static bool is_truncated(const char *xml)
{
    return strstr(xml, "<IsTruncated>true<");
}

/* ---- ListObjectsV2 ---- */

static void add_names(const char *xml, const char *tag, const char *prefix, json_t *names)
{
    size_t len = strlen(prefix);
    while ((xml = find_element(xml, tag))) {
        mem_auto char *key = unescaped(xml, strchrnul(xml, '<'));
        if (!strncmp(key, prefix, len) && key[len] && !strchr("./", key[len]))
            json_object_setn_new(names, key + len, strcspn(key + len, "/"), json_true());
    }
}

bool target_s3_read_list(const char *xml, const char *prefix, json_t *names, char **next)
{
    *next = is_truncated(xml) ? s3_xml_element(xml, "NextContinuationToken") : NULL;
    add_names(xml, "Key", prefix, names);
    add_names(xml, "Prefix", prefix, names);
    return strstr(xml, "</ListBucketResult>") && (!is_truncated(xml) || *next);
}

/* ---- ListObjectVersions ---- */

struct versions {
    const char *prefix;
    int64_t before_us;
    json_t *earlier; /* {KEY: [VERSION ID]} */
    json_t *settled; /* by key, where the latest version is old enough: its id if it is a marker, else null */
};

/* No key of a backup has other characters, or a segment that begins with a dot. */
static bool is_ours(const char *key, const char *prefix)
{
    return !strncmp(key, prefix, strlen(prefix)) && !key[strspn(key, BACKUP_S3_PATH)] && !strstr(key, "/.");
}

static void add_version(struct versions *v, const char *entry, bool marker)
{
    mem_auto char *key = s3_xml_element(entry, "Key"), *id = s3_xml_element(entry, "VersionId");
    mem_auto char *time = s3_xml_element(entry, "LastModified");
    int64_t time_us;
    if (!key || !id || !*id || !is_ours(key, v->prefix))
        return;
    if (strstr(entry, "<IsLatest>false<"))
        json_array_append_new(json_array_ensure(v->earlier, key), json_string(id));
    else if (strstr(entry, "<IsLatest>true<") && time && timefmt_parse(time, &time_us) &&
             time_us < v->before_us)
        json_object_set_new(v->settled, key, marker ? json_string(id) : json_null());
}

static void add_versions(struct versions *v, const char *xml, bool markers)
{
    const char *name = markers ? "DeleteMarker" : "Version", *end;
    mem_auto char *closing = mem_printf("</%s>", name);
    for (; (xml = find_element(xml, name)) && (end = strstr(xml, closing)); xml = end) {
        mem_auto char *entry = mem_strndup(xml, (size_t)(end - xml));
        add_version(v, entry, markers);
    }
}

json_t *s3_xml_stale_versions(const char *xml, const char *prefix, int64_t before_us, char **next)
{
    json_auto_t *earlier = json_object(), *settled = json_object();
    struct versions v = {prefix, before_us, earlier, settled};
    const char *key;
    json_t *marker;
    *next = is_truncated(xml) ? s3_xml_element(xml, "NextKeyMarker") : NULL;
    if (!strstr(xml, "</ListVersionsResult>") || (is_truncated(xml) && !*next))
        return NULL;
    add_versions(&v, xml, false);
    add_versions(&v, xml, true);
    json_t *stale = json_object();
    json_object_foreach(settled, key, marker)
    {
        json_object_set(stale, key, json_object_get(earlier, key));
        /* Without its marker, a version on the next page would be the current one again. */
        if (json_is_string(marker) && !(*next && !strcmp(key, *next)))
            json_array_append(json_array_ensure(stale, key), marker);
    }
    return stale;
}
