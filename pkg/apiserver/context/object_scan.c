/*
 * Scans an object's canonical text without parsing it. The text is our own (object_bytes.c): compact, valid
 * JSON. The scanner stays within bounds even if it is not.
 */
#include "context/call.h"

#include "base/find.h"

struct scan {
    const char *at, *end;
};

static void skip_string(struct scan *s)
{
    const char *first = ++s->at, *quote;
    while (s->at < s->end && (quote = memchr(s->at, '"', (size_t)(s->end - s->at)))) {
        const char *escapes = quote;
        while (escapes > first && escapes[-1] == '\\')
            escapes--;
        s->at = quote + 1;
        if ((quote - escapes) % 2 == 0)
            return;
    }
    s->at = s->end + 1;
}

/* Past one value of any kind. */
static void skip_value(struct scan *s)
{
    int depth = 0;
    do {
        if (s->at >= s->end)
            return;
        switch (*s->at) {
        case '"':
            skip_string(s);
            break;
        case '{':
        case '[':
            depth++;
            s->at++;
            break;
        case '}':
        case ']':
            depth--;
            s->at++;
            break;
        default:
            s->at++;
        }
        /* A number or a word ends where the next value or the end begins. */
    } while (depth > 0 || (s->at < s->end && !strchr(",}]", *s->at)));
}

/* From the '{' of an object to the value of a member; false (at behind the object) when it has none. */
static bool find_member(struct scan *s, const char *name)
{
    size_t len = strlen(name);
    for (s->at++; s->at < s->end && *s->at == '"'; s->at += s->at < s->end && *s->at == ',') {
        const char *key = s->at + 1;
        skip_string(s);
        bool found = (size_t)(s->at - key) == len + 1 && !memcmp(key, name, len);
        s->at++; /* the colon */
        if (found)
            return s->at < s->end;
        skip_value(s);
    }
    return false;
}

json_t *object_labels(const struct buf *text)
{
    struct scan s = {buf_str(text), buf_str(text) + text->len};
    if (!text->len || *s.at != '{' || !find_member(&s, "metadata") || *s.at != '{' ||
        !find_member(&s, "labels"))
        return NULL;
    const char *start = s.at;
    skip_value(&s);
    return s.at <= s.end ? json_parse_stored(start, (size_t)(s.at - start), NULL) : NULL;
}

static const char *find_text(const char *text, size_t len, const char *part)
{
    return find_bytes(text, len, part, strlen(part));
}

const char *object_labels_text(const char *text, size_t *len)
{
    /* The object's own come first, and no label has a brace. */
    const char *begin = find_text(text, *len, "\"labels\":{");
    const char *end = begin ? memchr(begin, '}', (size_t)(text + *len - begin)) : NULL;
    *len = end ? (size_t)(end - begin) : 0;
    return end ? begin : NULL;
}

bool object_labels_spell(const char *text, size_t len, const char *part)
{
    const char *labels = object_labels_text(text, &len);
    return labels && find_text(labels, len, part);
}

bool object_is_tied(const char *text, size_t len)
{
    /* Both come before it, where no label or annotation has a list for its value. */
    const char *end = find_text(text, len, "\"managedFields\":[");
    if (end)
        len = (size_t)(end - text);
    return find_text(text, len, "\"ownerReferences\":") || find_text(text, len, "\"deletionTimestamp\":");
}

bool object_is_named(const char *text, size_t len, const char *name)
{
    struct scan s = {text, text + len};
    if (!len || *text != '{' || !find_member(&s, "metadata") || *s.at != '{' || !find_member(&s, "name") ||
        *s.at != '"')
        return false;
    const char *start = s.at + 1;
    skip_string(&s);
    size_t found = (size_t)(s.at - 1 - start), wanted = strlen(name);
    return memchr(start, '\\', found) || (found == wanted && !memcmp(start, name, wanted));
}
