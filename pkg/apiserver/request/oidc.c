/* See oidc.h. */
#include "request/oidc.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "codec/json.h"
#include "context/profile.h"
#include "https/pool.h"
#include "pki/jwt.h"

#define REDIRECTS_MAX 10
#define FETCH_MS 10000
#define ANSWER_MAX (1u << 20)
#define PAUSE_US 10000000LL /* between two fetches: anybody can make up a token that asks for one */
#define KEYS_GOOD_US 3600000000LL
#define SKEW_S 300

/* The document is borrowed; NULL when it is no JSON. */
typedef void (*document_fn)(struct oidc *o, json_t *document);

struct oidc {
    struct oidc_options options; /* with defaults */
    char *prefix;                /* of users' names */
    char *path;                  /* of the kept keys */
    struct buf ca;
    struct https_pool *pool;
    struct {
        document_fn done;
        unsigned redirects;
        char url[256]; /* for the log */
    } fetch;           /* of who has set `fetching` */
    pthread_mutex_t lock;
    json_t *keys; /* a JWK set, and its "issuer"; never changed */
    bool fetching;
    int64_t pause_until_us, good_until_us;
};

/* ---- the provider's keys ---- */

/* keys NULL: it has failed. */
static void end_fetch(struct oidc *o, json_t *keys, const char *why)
{
    if (!keys)
        log_warn("oidc", "no keys from %s: %s", o->options.issuer_url, why);
    pthread_mutex_lock(&o->lock);
    o->fetching = false;
    o->pause_until_us = clock_mono_us() + PAUSE_US;
    if (keys) {
        json_decref(o->keys);
        o->keys = json_incref(keys);
        o->good_until_us = clock_mono_us() + KEYS_GOOD_US;
    }
    pthread_mutex_unlock(&o->lock);
}

static void on_answer(void *arg, struct https_answer *answer, const struct err *err);

static void send_request(struct oidc *o, const char *url)
{
    struct https_options options = {.trust = HTTPS_TRUST_AS_GO, .ca.text = o->ca.data, .by_proxy = true};
    struct https_request request = {.url = url, .timeout_ms = FETCH_MS, .answer_max = ANSWER_MAX};
    struct err err;
    snprintf(o->fetch.url, sizeof(o->fetch.url), "%s", url);
    if (https_pool_send(o->pool, &options, &request, on_answer, o, &err))
        end_fetch(o, NULL, err.message);
}

/* Redirects are followed, to HTTPS only. */
static void on_answer(void *arg, struct https_answer *answer, const struct err *err)
{
    struct oidc *o = arg;
    if (!err->code && answer->status == 200) {
        json_auto_t *document = json_parse(buf_str(&answer->body), answer->body.len, NULL);
        o->fetch.done(o, document);
    } else if (!err->code && answer->location && o->fetch.redirects++ < REDIRECTS_MAX) {
        send_request(o, answer->location);
    } else {
        mem_auto char *why = err->code
                                 ? mem_printf("%s: %s", o->fetch.url, err->message)
                                 : mem_printf("%s responded with status %d%s", o->fetch.url, answer->status,
                                              answer->location ? ", after too many redirects" : "");
        end_fetch(o, NULL, why);
    }
}

static void fetch(struct oidc *o, const char *url, document_fn done)
{
    o->fetch.done = done;
    o->fetch.redirects = 0;
    send_request(o, url);
}

static void on_keys(struct oidc *o, json_t *keys)
{
    buf_auto struct buf text = BUF_INIT;
    struct err failure;
    if (!json_is_array(json_object_get(keys, "keys"))) {
        end_fetch(o, NULL, "its jwks_uri does not return a key set");
        return;
    }
    json_set_str(keys, "issuer", o->options.issuer_url);
    json_dump_buf(&text, keys);
    /* Only who fetches changes o->keys. */
    if (!json_equal(keys, o->keys) && file_replace(o->path, text.data, text.len, &failure))
        log_warn("oidc", "%s", failure.message);
    end_fetch(o, keys, "");
}

static void on_configuration(struct oidc *o, json_t *configuration)
{
    if (!strcmp(json_str_or_empty(configuration, "issuer"), o->options.issuer_url))
        fetch(o, json_str_or_empty(configuration, "jwks_uri"), on_keys);
    else
        end_fetch(o, NULL, "it has no discovery document that names it as issuer");
}

/* Whether keys are being fetched now. */
static bool refresh(struct oidc *o, bool lacking)
{
    const char *issuer = o->options.issuer_url;
    int64_t now_us = clock_mono_us();
    pthread_mutex_lock(&o->lock);
    bool begins = !o->fetching && now_us >= o->pause_until_us && (lacking || now_us >= o->good_until_us);
    bool fetching = o->fetching |= begins;
    pthread_mutex_unlock(&o->lock);
    if (begins) {
        mem_auto char *url = mem_printf("%s%s.well-known/openid-configuration", issuer,
                                        issuer[strlen(issuer) - 1] == '/' ? "" : "/");
        fetch(o, url, on_configuration);
    }
    return fetching;
}

static int verify(struct oidc *o, const char *token, struct err *err)
{
    pthread_mutex_lock(&o->lock);
    json_auto_t *keys = json_incref(o->keys);
    bool fetching = o->fetching;
    pthread_mutex_unlock(&o->lock);
    int rc = jwt_verify(token, keys, o->options.signing_algs, err);
    fetching |= refresh(o, rc == ERR_NOT_FOUND);
    if (rc == ERR_NOT_FOUND && fetching)
        return err_set(err, ERR_TOO_MANY,
                       "the keys of the token's issuer are being fetched, please try again");
    return rc ? err->code = ERR_UNAUTHORIZED : 0;
}

/* ---- claims ---- */

/* A claim that is one value or a list, as a list; the caller's. */
static json_t *listed(const json_t *claims, const char *name)
{
    json_t *value = name ? json_object_get(claims, name) : NULL;
    return json_is_array(value) ? json_incref(value) : json_pack("[s*]", json_string_value(value));
}

/* Whether a claim is absent, or one text, or with many a list of texts. */
static bool is_text(const json_t *claims, const char *name, bool many)
{
    const json_t *value = name ? json_object_get(claims, name) : NULL;
    for (size_t i = 0; i < json_array_size(value); i++)
        if (!json_is_string(json_array_get(value, i)))
            return false;
    return !value || json_is_null(value) || json_is_string(value) || (many && json_is_array(value));
}

/* Some providers put it in quotes. An absent one is 0. False: it is no number. */
static bool read_time(double *out, const json_t *claims, const char *name)
{
    const json_t *value = json_object_get(claims, name);
    json_auto_t *quoted =
        json_is_string(value) ? json_loads(json_string_value(value), JSON_DECODE_ANY, NULL) : NULL;
    *out = json_number_value(quoted ?: value);
    return !value || json_is_null(value) || json_is_number(quoted ?: value);
}

static bool has_required(const struct oidc *o, const json_t *claims)
{
    mem_auto char *copy = mem_strdup(o->options.required_claims);
    for (char *rest = copy, *value; (value = strsep(&rest, ","));) {
        const char *found = json_str(claims, strsep(&value, "="));
        if (!value || !found || strcmp(found, value) != 0)
            return false;
    }
    return true;
}

/* NULL: they hold. */
static const char *find_fault(const struct oidc *o, const json_t *claims, int64_t now_s)
{
    json_auto_t *audiences = listed(claims, "aud");
    const json_t *verified = json_object_get(claims, "email_verified");
    bool for_us = false;
    double end_s, begin_s, issued_s;
    if (!read_time(&end_s, claims, "exp") || !read_time(&begin_s, claims, "nbf") ||
        !read_time(&issued_s, claims, "iat") || !is_text(claims, "aud", true) ||
        !is_text(claims, "sub", false) || !is_text(claims, "nonce", false) ||
        !is_text(claims, o->options.groups_claim, true))
        return "has a claim of the wrong type";
    for (size_t i = 0; i < json_array_size(audiences); i++)
        for_us |= !strcmp(json_or_empty_(json_array_get(audiences, i)), o->options.client_id);
    if (!for_us)
        return "is for another client";
    if (end_s <= (double)now_s)
        return "has expired";
    if (begin_s > (double)(now_s + SKEW_S))
        return "is not valid yet";
    if (!*json_str_or_empty(claims, o->options.username_claim))
        return "names no user";
    if (!strcmp(o->options.username_claim, "email") && verified && !json_is_true(verified))
        return "has an email that is not verified";
    return has_required(o, claims) ? NULL : "lacks a required claim";
}

int oidc_identify(struct oidc *o, const char *token, int64_t now_s, struct api_identity *out, struct err *err)
{
    json_auto_t *claims = o ? jwt_claims(token) : NULL;
    if (!claims || strcmp(json_str_or_empty(claims, "iss"), o->options.issuer_url) != 0)
        return ERR_NOT_FOUND;
    const char *fault = find_fault(o, claims, now_s);
    int rc = fault ? err_set(err, ERR_UNAUTHORIZED, "the ID token %s", fault) : verify(o, token, err);
    if (rc)
        return rc;
    json_auto_t *groups = listed(claims, o->options.groups_claim);
    *out = (struct api_identity){
        .name = mem_printf("%s%s", o->prefix, json_str_or_empty(claims, o->options.username_claim)),
        .uid = mem_strdup("")};
    for (size_t i = 0; i < json_array_size(groups); i++) {
        mem_auto char *group =
            mem_printf("%s%s", o->options.groups_prefix ?: "", json_or_empty_(json_array_get(groups, i)));
        if (json_string_length(json_array_get(groups, i)))
            api_identity_add_group(out, group);
    }
    api_identity_add_token_id(out, claims);
    return 0;
}

/* ---- start and end ---- */

static bool is_configured(const struct oidc_options *options)
{
    static const struct oidc_options none;
    return memcmp(options, &none, sizeof(none)) != 0;
}

static int read_ca(struct buf *out, const char *path, struct err *err)
{
    if (path && file_read(out, path, err))
        return err_wrap(err, "oidc-ca-file");
    if (path && !strstr(buf_str(out), "-----BEGIN CERTIFICATE-----"))
        return err_set(err, ERR_BAD_REQUEST, "oidc-ca-file: %s has no certificate", path);
    return 0;
}

static int check_options(const struct oidc_options *options, struct err *err)
{
    if (!options->issuer_url || !options->client_id || !*options->client_id)
        return err_set(err, ERR_BAD_REQUEST,
                       "OpenID Connect requires both oidc-issuer-url and oidc-client-id");
    if (strncmp(options->issuer_url, "https://", 8) != 0 || strpbrk(options->issuer_url, "?#@") ||
        api_profile_has_issuer(options->issuer_url))
        return err_set(err, ERR_BAD_REQUEST, "oidc-issuer-url: %s is not a plain https URL of a provider",
                       options->issuer_url);
    if (options->signing_algs && !jwt_knows(options->signing_algs))
        return err_set(err, ERR_BAD_REQUEST,
                       "oidc-signing-algs: the supported algorithms are RS, PS and ES with 256, 384 or 512");
    if (options->required_claims && !strchr(options->required_claims, '='))
        return err_set(err, ERR_BAD_REQUEST, "oidc-required-claim takes NAME=VALUE");
    return 0;
}

int oidc_check(const struct oidc_options *options, struct err *err)
{
    buf_auto struct buf ca = BUF_INIT;
    if (!is_configured(options))
        return 0;
    return check_options(options, err) ?: read_ca(&ca, options->ca_file, err);
}

static char *prefix_of(const struct oidc_options *options)
{
    const char *given = options->username_prefix;
    if (given && *given)
        return mem_strdup(strcmp(given, "-") ? given : "");
    return strcmp(options->username_claim, "email") ? mem_printf("%s#", options->issuer_url) : mem_strdup("");
}

int oidc_new(struct oidc **out, const struct oidc_options *options, const char *data_dir, struct err *err)
{
    if (!is_configured(options))
        return 0;
    if (check_options(options, err))
        return err->code;
    struct oidc *o = *out = mem_alloc(sizeof(*o));
    *o = (struct oidc){
        .options = *options, .path = mem_printf("%s/pki/oidc-keys.json", data_dir), .pool = https_pool_new()};
    pthread_mutex_init(&o->lock, NULL);
    o->options.username_claim = options->username_claim ?: "sub";
    o->options.signing_algs = options->signing_algs ?: "RS256";
    o->prefix = prefix_of(&o->options);
    if (read_ca(&o->ca, options->ca_file, err))
        return err->code;
    json_auto_t *kept = json_load_file(o->path, 0, NULL);
    if (json_is_object(kept) && !strcmp(json_str_or_empty(kept, "issuer"), options->issuer_url))
        o->keys = json_incref(kept);
    refresh(o, true);
    return 0;
}

void oidc_free(struct oidc *o)
{
    if (!o)
        return;
    https_pool_free(o->pool);
    pthread_mutex_destroy(&o->lock);
    json_decref(o->keys);
    buf_free(&o->ca);
    free(o->prefix);
    free(o->path);
    free(o);
}
