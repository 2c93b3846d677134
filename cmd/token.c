/* katena token: makes, lists and deletes the tokens with which nodes join. */
#include "commands.h"
#include "output.h"
#include "subcommand.h"

#include "base/clock.h"
#include "base/hex.h"
#include "base/mem.h"
#include "base/rand.h"
#include "base/timefmt.h"
#include "base/trim.h"
#include "codec/json.h"
#include "kubelet/node/registration.h"
#include "pki/join_secret.h"
#include "pki/server_token.h"
#include "validator/program.h"
#include "context/feature_level.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

const struct help token_help = {
    .name = "token",
    .summary = "Create, list and delete join tokens",
    .description = "Create, list and delete the tokens with which nodes join a cluster.",
    .usage = HELP_LIST({"create", "Create a token. The last line of the output is the token."},
                       {"list", "List the tokens, without their secrets."},
                       {"rotate", "Set or replace the server token, whose ID is \"server\", or with --agent "
                                  "the agent token, whose ID is \"agents\"."},
                       {"delete ID", "Delete a token. Nodes that have joined with it stay in the cluster."}),
    .options = HELP_LIST(
        {"--agent", "For create and rotate: the token admits only agents, and cannot make a server."},
        {"--node-label KEY=VALUE",
         "With --agent: a label for the agents that join with it. Can be repeated."},
        {"--node-taint KEY[=VALUE]:EFFECT", "With --agent: a taint for these agents. Can be repeated."},
        {"--ttl DURATION",
         "For create: how long the token is valid, such as 30m or 7d (default 1h). With 0 it never expires."},
        {"--single-use", "For create: let only one node join with the token."},
        {"--description TEXT", "For create: a description, which list shows."},
        {"--new-token TOKEN", "For rotate: the new secret, or - to read it from standard input (default: a "
                              "random one, which is printed)."},
        HELP_JSON, HELP_CONNECTION),
};

#define SECRETS_PATH "/api/v1/namespaces/" JOIN_TOKEN_NAMESPACE "/secrets"
#define TOKENS_PATH SECRETS_PATH "?fieldSelector=type%3D" JOIN_TOKEN_SECRET_TYPE
#define DEFAULT_TTL_US 3600000000LL
#define ASK_TIMEOUT_S 60L

enum { OPT_TTL = 256, OPT_SINGLE_USE, OPT_DESCRIPTION, OPT_NEW_TOKEN, OPT_AGENT, OPT_LABEL, OPT_TAINT };

static const struct option own_options[] = {
    {"ttl", required_argument, NULL, OPT_TTL},
    {"single-use", no_argument, NULL, OPT_SINGLE_USE},
    {"description", required_argument, NULL, OPT_DESCRIPTION},
    {"new-token", required_argument, NULL, OPT_NEW_TOKEN},
    {"agent", no_argument, NULL, OPT_AGENT},
    {"node-label", required_argument, NULL, OPT_LABEL},
    {"node-taint", required_argument, NULL, OPT_TAINT},
    {0},
};

struct arguments {
    struct remote_options remote;
    int64_t ttl_us;
    bool single_use;
    const char *description;
    const char *new_token;
    bool for_create; /* one of its options is given */
    bool agent;
    struct buf labels, taints; /* with commas */
};

static bool is_expired(const json_t *secret)
{
    mem_auto char *until = NULL;
    return join_secret_expired(secret, clock_wall_us(), &until);
}

static int check_agent_options(struct remote *remote, const struct arguments *a, struct err *err)
{
    json_auto_t *upgrade = NULL;
    if (!a->agent && (a->labels.len || a->taints.len))
        return err_set(err, ERR_INVALID, "--node-label and --node-taint require --agent");
    if (!a->agent)
        return 0;
    int code = remote_ask(remote, "GET", "/katena/v1/upgrade", NULL, ASK_TIMEOUT_S, &upgrade, err);
    int64_t level = json_int_or(json_int_or(0, upgrade, "level"), upgrade, "available");
    if (code == ERR_FORBIDDEN || level >= PROGRAM_LEVEL_AGENTS)
        return 0; /* the join checks the level, too */
    return code
               ?: err_set(err, ERR_CONFLICT, "agents require feature level %d, and " FEATURE_LEVEL_ADVICE,
                          PROGRAM_LEVEL_AGENTS);
}

/* ---- create ---- */

/* Tokens whose time is over lie about until the next one is made: an idle cluster writes nothing. */
static void delete_expired(struct remote *remote)
{
    json_auto_t *list = NULL;
    struct err err;
    size_t i;
    const json_t *secret;
    if (remote_ask(remote, "GET", TOKENS_PATH, NULL, ASK_TIMEOUT_S, &list, &err))
        return;
    json_array_foreach(json_object_get(list, "items"), i, secret)
    {
        mem_auto char *path = mem_printf(SECRETS_PATH "/%s", json_str_or_empty(secret, "metadata", "name"));
        if (is_expired(secret))
            remote_ask(remote, "DELETE", path, NULL, ASK_TIMEOUT_S, NULL, &err);
    }
}

static void print_created(const struct join_token *token, const struct arguments *a, const char *expiration,
                          const char *server)
{
    char text[JOIN_TOKEN_MAX];
    join_token_format(text, token);
    if (output_is_json()) {
        json_auto_t *result =
            json_pack("{ss ss ss ss* sb}", "id", token->id, "token", text, "server", server, "expires",
                      *expiration ? expiration : NULL, "singleUse", a->single_use);
        if (a->agent)
            json_object_set_new(result, "agent", json_true());
        output_json(result);
        return;
    }
    printf("The token %s lets %s%s%s join %s%s. Run this on the new node:\n\n", token->id,
           a->single_use ? "one " : "", a->agent ? "agent" : "node", a->single_use ? "" : "s",
           *expiration ? "until " : "at any time", expiration);
    printf("  katena %s %s --token TOKEN\n\nThe token:\n%s\n", a->agent ? "agent --server" : "server --join",
           server, text);
}

static int create_token(struct remote *remote, const void *arguments, const char *word, struct err *err)
{
    const struct arguments *a = arguments;
    struct join_token token;
    uint8_t ca_hash[JOIN_TOKEN_HASH_SIZE];
    char expiration[TIMEFMT_MAX] = "";
    json_auto_t *status = NULL;
    (void)word;
    if (a->new_token)
        return err_set(err, ERR_INVALID, "--new-token is an option of `katena token rotate`");
    int code = check_agent_options(remote, a, err)
                   ?: remote_ask(remote, "GET", "/katena/v1/status", NULL, ASK_TIMEOUT_S, &status, err);
    if (code)
        return code;
    if (!hex_decode(ca_hash, sizeof(ca_hash), json_str_or_empty(status, "caHash")))
        return err_set(err, ERR_UNAVAILABLE, "%s did not report the hash of its CA certificate",
                       remote->config.server);
    delete_expired(remote);
    join_token_make(&token, ca_hash);
    int64_t expires_s = a->ttl_us ? (clock_wall_us() + a->ttl_us) / 1000000 : 0;
    if (expires_s)
        timefmt_seconds(expiration, expires_s);
    json_auto_t *secret = join_secret_make(&token, expires_s, a->single_use, a->description);
    if (a->agent)
        join_secret_limit_to_agents(secret, a->labels.data, a->taints.data);
    code = remote_ask(remote, "POST", SECRETS_PATH, secret, ASK_TIMEOUT_S, NULL, err);
    if (!code)
        print_created(&token, a, expiration, json_str_or_empty(status, "server"));
    return code;
}

/* ---- rotate ---- */

/* The secret that --new-token names, or a random one. *secret points into text. */
static int read_new_token(const char **secret, char *text, size_t size, const struct arguments *a,
                          struct err *err)
{
    const char *given = a->new_token;
    if (!given)
        rand_suffix(text, JOIN_TOKEN_SECRET_LEN);
    else if (strcmp(given, "-") != 0)
        snprintf(text, size, "%s", given);
    else
        text[fread(text, 1, size - 1, stdin)] = '\0';
    int code =
        (a->agent ? agent_token_parse : server_token_parse)(secret, trim_next_line(&text, NULL) ?: "", err);
    if (!code && !*secret)
        code = err_set(err, ERR_INVALID, "--new-token takes a secret of your choice, and not a join token");
    return code;
}

static int store_server_token(struct remote *remote, const struct arguments *a, const char *secret,
                              struct err *err)
{
    uint8_t key[SERVER_TOKEN_KEY_SIZE];
    json_auto_t *status = NULL, *object = NULL;
    int code = remote_ask(remote, "GET", "/katena/v1/status", NULL, ASK_TIMEOUT_S, &status, err);
    if (!code && !hex_decode(key, sizeof(key), json_str_or_empty(status, "serverTokenKey")))
        code = err_set(err, ERR_UNAVAILABLE, "%s runs a release before 0.6.0, which has no server tokens",
                       remote->config.server);
    if (code || server_token_make(&object, secret, key, err))
        return err->code;
    if (a->agent)
        server_token_for_agents(object, a->labels.data, a->taints.data);
    const char *path = a->agent ? SECRETS_PATH "/" AGENT_TOKEN_NAME : SECRETS_PATH "/" SERVER_TOKEN_NAME;
    code = remote_ask(remote, "PUT", path, object, ASK_TIMEOUT_S, NULL, err);
    return code == ERR_NOT_FOUND ? remote_ask(remote, "POST", SECRETS_PATH, object, ASK_TIMEOUT_S, NULL, err)
                                 : code;
}

static int rotate_token(struct remote *remote, const void *arguments, const char *word, struct err *err)
{
    const struct arguments *a = arguments;
    char text[2 * SERVER_TOKEN_MAX];
    const char *secret;
    if (word || a->for_create)
        return err_set(err, ERR_INVALID,
                       "rotate takes only --new-token and the options for agents: the token does not expire");
    int code = read_new_token(&secret, text, sizeof(text), a, err) ?: check_agent_options(remote, a, err);
    code = code ?: store_server_token(remote, a, secret, err);
    if (code)
        return code;
    const char *shown = a->new_token ? NULL : secret;
    output_result(json_pack("{ss ss*}", "id", a->agent ? AGENT_TOKEN_ID : SERVER_TOKEN_ID, "token", shown),
                  "The %s token is set, and an earlier one admits no more nodes. Update it in the "
                  "configuration of the nodes.%s%s",
                  a->agent ? "agent" : "server", shown ? "\n\nThe token:\n" : "", shown ?: "");
    return 0;
}

/* ---- list, delete ---- */

static json_t *describe_token(const json_t *secret)
{
    static const char *const fields[][2] = {{"id", "token-id"},
                                            {"expires", "expiration"},
                                            {"usedBy", JOIN_TOKEN_USED_BY},
                                            {"nodeLabels", JOIN_TOKEN_LABELS},
                                            {"nodeTaints", JOIN_TOKEN_TAINTS},
                                            {"description", "description"}};
    json_t *token = json_object();
    for (size_t i = 0; i < sizeof(fields) / sizeof(*fields); i++) {
        mem_auto char *value = join_secret_field(secret, fields[i][1]);
        if (*value)
            json_object_set_new(token, fields[i][0], output_string(value));
    }
    mem_auto char *single = join_secret_field(secret, JOIN_TOKEN_SINGLE_USE);
    json_object_set_new(token, "singleUse", json_boolean(*single));
    json_object_set_new(token, "expired", json_boolean(is_expired(secret)));
    if (join_secret_is_for_agents(secret))
        json_object_set_new(token, "agent", json_true());
    return token;
}

static void print_token(const json_t *token)
{
    static const char *const admits[2][2] = {{"any", "one node"}, {"agents", "one agent"}};
    char age[TIMEFMT_MAX] = "never";
    int64_t until_us;
    if (timefmt_parse(json_str_or_empty(token, "expires"), &until_us))
        timefmt_age(age, (until_us - clock_wall_us()) / 1000000);
    printf("%-8s  %-9s  %-9s  %-12.12s  %s\n", json_str_or_empty(token, "id"),
           json_bool_at(token, "expired") ? "expired" : age,
           admits[json_bool_at(token, "agent")][json_bool_at(token, "singleUse")],
           json_str(token, "usedBy") ?: "-", json_str_or_empty(token, "description"));
}

static int list_tokens(struct remote *remote, const void *arguments, const char *word, struct err *err)
{
    json_auto_t *answer = NULL, *list = json_pack("{s[]}", "items");
    size_t i;
    const json_t *secret, *token;
    (void)arguments;
    (void)word;
    int code = remote_ask(remote, "GET", TOKENS_PATH, NULL, ASK_TIMEOUT_S, &answer, err);
    if (code)
        return code;
    json_array_foreach(json_object_get(answer, "items"), i, secret)
    {
        json_array_append_new(json_at(list, "items"), describe_token(secret));
    }
    if (output_is_json()) {
        output_json(list);
        return 0;
    }
    output_colored(COLOR_BOLD, "%-8s  %-9s  %-9s  %-12s  %s\n", "ID", "EXPIRES", "FOR", "USED BY KEY",
                   "DESCRIPTION");
    json_array_foreach(json_at(list, "items"), i, token) print_token(token);
    return 0;
}

static int delete_token(struct remote *remote, const void *arguments, const char *word, struct err *err)
{
    struct join_token token;
    (void)arguments;
    const char *id = word ? word : "";
    if (join_token_parse(&token, id, NULL) == 0)
        id = token.id;
    if (!join_token_id_valid(id))
        return err_set(err, ERR_INVALID, "specify the ID of a token; `katena token list` shows the IDs");
    mem_auto char *path = mem_printf(SECRETS_PATH "/" JOIN_TOKEN_NAME_PREFIX "%s", id);
    int code = remote_ask(remote, "DELETE", path, NULL, ASK_TIMEOUT_S, NULL, err);
    if (code == ERR_NOT_FOUND)
        return err_set(err, code, "there is no token %s; see katena token list", id);
    if (!code)
        output_result(json_pack("{ss sb}", "id", id, "deleted", true),
                      "The token %s is deleted. Nodes that have joined with it stay in the cluster.", id);
    return code;
}

/* ---- all of them ---- */

static int take_list(struct buf *list, const char *option, int (*check)(const char *list, struct err *err))
{
    struct err err;
    if (check(optarg, &err)) {
        output_error("%s %s", option, err.message);
        return 2;
    }
    buf_printf(list, "%s%s", list->len ? "," : "", optarg);
    return -1;
}

static int take_option(void *arguments, int option)
{
    struct arguments *a = arguments;
    a->for_create |= option < OPT_NEW_TOKEN;
    switch (option) {
    case OPT_AGENT:
        a->agent = true;
        return -1;
    case OPT_LABEL:
        return take_list(&a->labels, "--node-label", registration_check_labels);
    case OPT_TAINT:
        return take_list(&a->taints, "--node-taint", registration_check_taints);
    case OPT_NEW_TOKEN:
        a->new_token = optarg;
        return -1;
    case OPT_SINGLE_USE:
        a->single_use = true;
        return -1;
    case OPT_DESCRIPTION:
        a->description = optarg;
        return -1;
    default: /* --ttl */
        if (timefmt_duration(optarg, &a->ttl_us))
            return -1;
        output_error("--ttl takes a duration such as 1h, 30m or 7d, not \"%s\"", optarg);
        return 2;
    }
}

int cmd_token(int argc, char **argv)
{
    static const struct subcommands all = {.options = {&token_help, "", own_options, take_option},
                                           .words_max = 1,
                                           .list = {{"create", create_token},
                                                    {"rotate", rotate_token},
                                                    {"list", list_tokens},
                                                    {"delete", delete_token}}};
    struct arguments a = {.ttl_us = DEFAULT_TTL_US};
    int status = subcommand_run(&all, &a.remote, &a, argc, argv);
    buf_free(&a.labels);
    buf_free(&a.taints);
    return status;
}
