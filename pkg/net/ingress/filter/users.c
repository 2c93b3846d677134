/* See users.h. haproxy has one thread, so a hash may take a quarter of a second at most. */
#include "ingress/filter/users.h"

#include "base/buf.h"
#include "base/mem.h"
#include "base/trim.h"
#include "codec/base64.h"
#include "codec/json.h"

#include <fnmatch.h>

#define SALT_CHARACTERS "./abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
#define TEXT_MAX 256 /* of a user, and of a hash */
#define CRYPT_MAX_US 250000
#define BCRYPT_ROUND_US 60
#define SHA_CRYPT_ROUNDS 5000 /* unless the hash says otherwise; each takes about a microsecond */

static bool matches(const char *text, const char *pattern)
{
    return !fnmatch(pattern, text, 0);
}

int64_t ingress_crypt_us(const char *hash)
{
    if (hash[strspn(hash, SALT_CHARACTERS "$=")])
        return 0;
    if (matches(hash, "$2[aby]$[01][0-9]$*") && strlen(hash) == 60 && strrchr(hash, '$') == hash + 6)
        return (int64_t)BCRYPT_ROUND_US << strtol(hash + 4, NULL, 10);
    if (matches(hash, "$[56]$rounds=[1-9]*$*$*"))
        return strtoll(hash + strlen("$5$rounds="), NULL, 10);
    return matches(hash, "$[56]$*$*") && !strchr(hash, '=') ? SHA_CRYPT_ROUNDS : 0;
}

static bool is_supported(const char *hash)
{
    static const char *const in_lua[] = {"$apr1$*$?*", "$1$*$?*", "{SHA}?*", "{SSHA}?*",
                                         (INGRESS_PLAIN_PASSWORD "?*")};
    for (size_t i = 0; i < sizeof(in_lua) / sizeof(*in_lua); i++)
        if (matches(hash, in_lua[i]))
            return true;
    return ingress_crypt_us(hash) > 0 && ingress_crypt_us(hash) <= CRYPT_MAX_US;
}

static int add_user(json_t *users, const char *user, const char *hash, struct err *err)
{
    const size_t number = json_object_size(users) + 1;
    if (number > INGRESS_USERS_MAX)
        return err_set(err, ERR_TOO_LARGE, "it has more than %d users", INGRESS_USERS_MAX);
    if (!*user || strlen(user) > TEXT_MAX || strlen(hash) > TEXT_MAX || !is_supported(hash) ||
        (!json_object_get(users, user) && json_object_set_new(users, user, json_string(hash))))
        return err_set(err, ERR_INVALID,
                       "user %zu has no name, or no password hash of htpasswd. bcrypt may have a cost of 12",
                       number);
    return 0;
}

/* The caller frees it. */
static char *decoded(const json_t *value)
{
    buf_auto struct buf text = BUF_INIT;
    base64_decode(&text, json_or_empty_(value));
    return mem_strdup(strlen(buf_str(&text)) == text.len ? buf_str(&text) : "");
}

/* Lines of USER:HASH, optionally with :COMMENT. */
static int add_file(json_t *users, char *text, struct err *err)
{
    int rc = 0;
    for (char *line; !rc && (line = trim_next_line(&text, NULL));) {
        const char *user = strsep(&line, ":");
        if (*user != '#')
            rc = add_user(users, user, strsep(&line, ":") ?: "", err);
    }
    return rc;
}

static int add_all(json_t *users, const json_t *secret, struct err *err)
{
    json_t *data = json_at(secret, "data"), *value;
    const char *key;
    if (!strcmp(json_str_or_empty(secret, "type"), "kubernetes.io/basic-auth")) {
        mem_auto char *user = decoded(json_at(data, "username")), *plain = decoded(json_at(data, "password"));
        mem_auto char *hash = mem_printf(INGRESS_PLAIN_PASSWORD "%s", plain);
        return add_user(users, user, hash, err);
    }
    const json_t *only = json_object_size(data) == 1 ? json_object_iter_value(json_object_iter(data)) : NULL;
    mem_auto char *file = decoded(only ?: json_at(data, "auth") ?: json_at(data, "users"));
    if (strchr(file, ':'))
        return add_file(users, file, err);
    json_object_foreach(data, key, value)
    {
        mem_auto char *hash = decoded(value);
        if (add_user(users, key, trim(hash), err))
            return err->code;
    }
    return 0;
}

json_t *ingress_users_of(const json_t *secret, struct err *err)
{
    json_auto_t *users = json_object();
    if (add_all(users, secret, err))
        return NULL;
    if (!json_object_size(users))
        err_set(err, ERR_INVALID, "it has no users");
    return json_object_size(users) ? json_incref(users) : NULL;
}
