/* See image_plan.h. */
#include "image/image_plan.h"

#include "codec/json.h"

static bool says(const json_t *pull, const char *member, const char *text)
{
    return !strcmp(json_str_or_empty(pull, member), text);
}

static bool lists(const json_t *texts, const char *text)
{
    for (size_t i = 0; i < json_array_size(texts); i++)
        if (!strcmp(json_or_empty_(json_array_get(texts, i)), text))
            return true;
    return false;
}

bool image_pull_permits(const json_t *pull, const json_t *proofs)
{
    const json_t *good = json_object_get(pull, "proofs");
    for (size_t i = 0; i < json_array_size(proofs); i++)
        if (lists(good, json_or_empty_(json_array_get(proofs, i))))
            return true;
    return lists(good, IMAGE_ANYBODY);
}

/* What no pull has brought was put here by the node's owner. */
bool image_pulls_permit(const json_t *pulls, const struct image_use *use, const json_t *proofs)
{
    bool pulled = false;
    size_t i;
    json_t *pull;
    json_array_foreach(pulls, i, pull)
    {
        pulled |= says(pull, "id", "") && says(pull, "name", use->name);
        if (!says(pull, "id", use->id) || (use->tagged && !says(pull, "repository", use->repository)))
            continue;
        if (json_bool_at(pull, "unasked") || image_pull_permits(pull, proofs))
            return true;
        pulled = true;
    }
    return !pulled;
}

/* Takes it out; the caller's. */
static json_t *take(json_t *pulls, const char *name, const char *id)
{
    size_t i;
    json_t *pull;
    json_array_foreach(pulls, i, pull)
    {
        if (!says(pull, "name", name) || !says(pull, "id", id))
            continue;
        json_incref(pull);
        json_array_remove(pulls, i);
        return pull;
    }
    return NULL;
}

void image_pulls_forget_begun(json_t *pulls, const char *name)
{
    json_decref(take(pulls, name, ""));
}

void image_pulls_add(json_t *pulls, const json_t *pull)
{
    json_auto_t *old = take(pulls, json_str_or_empty(pull, "name"), json_str_or_empty(pull, "id"));
    json_t *made = json_deep_copy(pull), *proofs = json_array_ensure(made, "proofs"), *proof;
    size_t i;
    json_array_foreach(json_object_get(old, "proofs"), i, proof)
    {
        if (json_array_size(proofs) < IMAGE_PROOFS_MAX && !lists(proofs, json_or_empty_(proof)))
            json_array_append(proofs, proof);
    }
    if (!json_object_get(made, "import") && json_object_get(old, "import"))
        json_object_set(made, "import", json_object_get(old, "import"));
    json_array_append_new(pulls, made);
}

static bool is_named(const json_t *pull, const char *name)
{
    const char *at = strchr(name, '@'), *repository = json_str_or_empty(pull, "repository");
    if (!at)
        return says(pull, "name", name);
    return says(pull, "digest", at + 1) && strlen(repository) == (size_t)(at - name) &&
           !strncmp(repository, name, strlen(repository));
}

const json_t *image_pulls_find(const json_t *pulls, const char *name)
{
    for (size_t i = json_array_size(pulls); i-- > 0;) {
        const json_t *pull = json_array_get(pulls, i);
        if (!says(pull, "id", "") && is_named(pull, name))
            return pull;
    }
    return NULL;
}

/* Each has a space, which the name of an image cannot bring into the message. */
bool image_registry_is_away(const char *message)
{
    static const char *const signs[] = {"failed to do request",
                                        "dial tcp",
                                        "i/o timeout",
                                        "TLS handshake timeout",
                                        "connection reset",
                                        "429 Too Many Requests",
                                        "500 Internal Server Error",
                                        "502 Bad Gateway",
                                        "503 Service",
                                        "504 Gateway",
                                        IMAGE_NO_ENDPOINT};
    for (size_t i = 0; i < sizeof(signs) / sizeof(*signs); i++)
        if (strstr(message, signs[i]))
            return true;
    return false;
}

bool image_registry_is_local(const char *repository)
{
    return !strncmp(repository, "127.", 4) || !strncmp(repository, "localhost:", 10) ||
           !strncmp(repository, "localhost/", 10);
}
