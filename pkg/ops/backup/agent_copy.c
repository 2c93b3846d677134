/* See agent_copy.h. */
#include "backup/agent_copy.h"

#include "backup/copy.h"
#include "backup/relay.h"
#include "base/clock.h"
#include "base/hex.h"
#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"

#define FILE_BYTES 4096 /* what a target may take for a chunk, beyond its length */
#define CHUNK_BYTES_MAX \
    ((size_t)16 << 20) /* the largest is the list of a file's chunks: this is for 400 GB */
#define INDEX_BYTES_MAX ((size_t)16 << 20) /* 150,000 large files */
#define RESULT_BYTES_MAX ((size_t)1 << 20)

/* ---- receiving ---- */

static int store(struct chunks *to, const struct buf *chunk, int64_t *allowance, struct err *err)
{
    struct target *target = to->vault->target;
    if (target->check_reserve && target->check_reserve(target, err))
        return err->code;
    *allowance -= (int64_t)chunk->len + FILE_BYTES;
    if (*allowance < 0)
        return err_set(err, ERR_TOO_MANY,
                       "it has sent more than its volumes' sizes allow for a day. Raise the sizes of its "
                       "claims, or check whether it was stolen");
    return chunks_put(to, buf_str(chunk), chunk->len, err);
}

static int receive(struct peer_rpc_call *call, struct backup_grant *grant, struct chunks *to,
                   int64_t *allowance, json_t **result, struct err *err)
{
    const struct source from = peer_rpc_source(call);
    buf_auto struct buf text = BUF_INIT;
    uint64_t follows;
    int rc;
    while (!(rc = flow_read_number(from, &follows, err)) && follows == AGENT_COPY_CHUNK) {
        if (flow_read_text(from, &text, CHUNK_BYTES_MAX, err))
            return err->code;
        pthread_mutex_lock(&grant->lock);
        rc = store(to, &text, allowance, err);
        pthread_mutex_unlock(&grant->lock);
        if (rc)
            return rc;
    }
    if (rc || flow_read_text(from, &text, RESULT_BYTES_MAX, err) || peer_rpc_finish(call, err))
        return err->code;
    *result = json_parse_without_nul(buf_str(&text), text.len, err);
    return *result ? 0 : err->code;
}

static int ask(const struct backup_setup *setup, struct chunks *to, const json_t *order, int64_t *allowance,
               json_t **result, struct err *err)
{
    struct backup_grant grant = {
        .agent = kube_name(json_at(order, "node")), .vault = to->vault, .chunks = to->stored};
    json_auto_t *question = json_pack("{ss}", "action", "copy");
    struct peer_rpc_call *call = NULL;
    char key[2 * BACKUP_KEY_SIZE + 1];
    hex_encode(key, to->vault->chunk_key, BACKUP_KEY_SIZE);
    json_set_str(question, "key", key);
    json_object_update(question, (json_t *)order);
    backup_grant_open(setup->relay, &grant, question);
    int rc = backup_ask_agent(setup->rpc, grant.agent, question, &call, err);
    if (!rc) {
        peer_rpc_set_deadline(call, to->deadline_us);
        rc = receive(call, &grant, to, allowance, result, err);
    }
    peer_rpc_hang_up(call);
    backup_grant_close(setup->relay, &grant);
    return rc;
}

/* ---- checking ---- */

static int foreign(struct err *err)
{
    return err_set(err, ERR_INVALID, "its copy refers to data that it has not sent");
}

/* Also appends the stream's bytes to index, unless that is NULL. */
static int check_stream(const struct chunks *own, const char *stream, struct buf *index, struct err *err)
{
    chunk_reader_auto struct chunk_reader reader = {0};
    char name[CHUNK_NAME_MAX];
    if (clock_mono_us() > own->deadline_us)
        return err_set(err, ERR_TIMEOUT, "it timed out");
    int rc =
        json_object_get(own->stored, stream) ? chunks_open(&reader, own->vault, stream, err) : foreign(err);
    for (size_t at = 0; !rc && at + CHUNK_ID_SIZE <= reader.ids.len; at += CHUNK_ID_SIZE) {
        hex_encode(name, (const uint8_t *)reader.ids.data + at, CHUNK_ID_SIZE);
        if (!json_object_get(own->stored, name))
            return foreign(err);
        if (!index || (rc = chunks_next(&reader, err)))
            continue;
        buf_append(index, buf_str(&reader.chunk), reader.chunk.len);
        if (index->len > INDEX_BYTES_MAX || !reader.chunk.len)
            return err_set(err, ERR_TOO_LARGE, "it has too many large files");
    }
    return rc;
}

/* The files of a copy that was checked before, as members of a new object. */
static json_t *checked_files(const struct chunks *own, const json_t *before)
{
    json_auto_t *index = NULL;
    json_t *files = json_object(), *file;
    const char *stamp;
    if (before)
        copy_folder_index(own->vault, before, &index, &(struct err){0});
    json_object_foreach(index, stamp, file) json_object_set_new(files, json_or_empty_(file), json_true());
    return files;
}

static int check_copy(const struct chunks *own, const json_t *copy, const json_t *before, struct err *err)
{
    buf_auto struct buf text = BUF_INIT;
    const char *stamp;
    json_t *file;
    if (check_stream(own, json_str_or_empty(copy, "pack"), NULL, err) ||
        check_stream(own, json_str_or_empty(copy, "index"), &text, err))
        return err->code;
    json_auto_t *index = json_parse_without_nul(buf_str(&text), text.len, NULL),
                *checked = checked_files(own, before);
    int rc = json_is_object(index) ? 0 : foreign(err);
    json_object_foreach(index, stamp, file)
    {
        const char *note = json_or_empty_(file);
        mem_auto char *stream = mem_strndup(note, strcspn(note, " "));
        if (!rc && !json_object_get(checked, note))
            rc = check_stream(own, stream, NULL, err);
    }
    return rc;
}

/* Of what the agent says, only the two streams count. */
static int accept_copy(const struct chunks *own, const json_t *order, const json_t *volume,
                       const json_t *sent, json_t *copies, struct err *err)
{
    const json_t *before = json_at(order, "before", kube_name(volume)),
                 *claim = json_at(volume, "spec", "claimRef");
    bool same = json_equal(json_at(sent, "pack"), json_at(before, "pack"));
    if (!(same && json_equal(json_at(sent, "index"), json_at(before, "index"))) &&
        check_copy(own, sent, before, err))
        return err->code;
    json_object_set_new(
        copies, kube_name(volume),
        json_pack("{sO sO sI ss++ ss}", "pack", json_at(sent, "pack"), "index", json_at(sent, "index"),
                  "time", (json_int_t)(same ? json_int_or(0, before, "time") : clock_wall_us()), "claim",
                  json_str_or_empty(claim, "namespace"), "/", json_str_or_empty(claim, "name"), "agent",
                  kube_name(json_at(order, "node"))));
    if (json_is_true(json_at(sent, "commandFailed")))
        json_object_set_new(json_at(copies, kube_name(volume)), "commandFailed", json_true());
    return 0;
}

/* Terminals show it. */
static json_t *problem_text(const char *agent, const char *text)
{
    mem_auto char *plain = mem_printf("agent %s: %.300s", agent, text);
    for (char *c = plain; *c; c++)
        *c = *c < ' ' || *c > '~' ? '?' : *c;
    return json_string(plain);
}

json_t *agent_copy(const struct backup_setup *setup, struct chunks *to, const json_t *order,
                   int64_t *allowance)
{
    struct err err;
    const char *agent = kube_name(json_at(order, "node"));
    json_auto_t *sent = NULL, *copies = json_object(), *problems = json_object();
    const json_t *volume;
    size_t i;
    int rc = ask(setup, to, order, allowance, &sent, &err);
    const char *failure = rc ? err.message : json_str(sent, "failure");
    json_t *first = failure ? problem_text(agent, failure) : NULL;
    json_array_foreach(json_at(order, "volumes"), i, volume)
    {
        const char *name = kube_name(volume), *problem = rc ? failure : json_str(sent, "problems", name);
        struct err why;
        if (!problem && accept_copy(to, order, volume, json_at(sent, "volumes", name), copies, &why)) {
            problem = why.message;
            first = first ?: problem_text(agent, problem);
        }
        if (problem)
            json_object_set_new(problems, name, problem_text(agent, problem));
    }
    return json_pack("{sO sO so*}", "volumes", copies, "problems", problems, "failure", first);
}
