/* See past.h. */
#include "past.h"

#include "output.h"
#include "progress.h"

#include "base/clock.h"
#include "base/mem.h"
#include "base/timefmt.h"
#include "base/timeparse.h"
#include "codec/json.h"
#include "codec/yaml.h"

#define TIMEOUT_MS (600L * 1000)

int past_take_time(struct past_question *question, const char *parameter, const char *text)
{
    struct err err;
    int64_t time_us = 0;
    char when[TIMEFMT_MAX];
    if (question->has_time || timeparse(text, clock_wall_us(), &time_us, &err)) {
        output_error("--%s: %s", parameter, question->has_time ? "give only one time" : err.message);
        return 2;
    }
    timefmt_micro(when, time_us);
    https_url_add(&question->url, parameter, when);
    question->has_time = true;
    return -1;
}

int past_take_words(struct past_question *question, int count, char **words)
{
    char *slash = count ? strchr(words[0], '/') : NULL;
    if (slash)
        *slash = '\0';
    question->resource = count ? words[0] : NULL;
    question->name = slash ? slash + 1 : count > 1 ? words[1] : NULL;
    if (count > (slash ? 1 : 2) || (count && !*words[0]) || (question->name && !*question->name)) {
        output_error("specify one object, such as deploy/web or deployments.apps web");
        return 2;
    }
    return -1;
}

static json_t *ask(struct remote *remote, struct past_question *question, struct err *err)
{
    https_answer_auto struct https_answer answer = {0};
    if (question->resource)
        https_url_add(&question->url, "resource", question->resource);
    if (question->name)
        https_url_add(&question->url, "name", question->name);
    if (question->name || question->namespace)
        https_url_add(&question->url, "namespace", remote_namespace(remote, question->namespace));
    progress_show("Reading the history");
    int rc = remote_do(remote, (struct https_request){.url = question->url.data, .timeout_ms = TIMEOUT_MS},
                       &answer, err);
    progress_end();
    if (rc && (strstr(err->message, "could not find the requested resource") ||
               strstr(err->message, "cannot get path")))
        err_set(err, rc, "this command needs a node of release 0.7.0 or later");
    return rc ? NULL : json_parse_stored(buf_str(&answer.body), answer.body.len, err);
}

json_t *past_ask(struct past_question *question)
{
    struct remote remote;
    struct err err;
    json_t *answer =
        remote_open_options(&remote, &question->remote, &err) ? NULL : ask(&remote, question, &err);
    remote_close(&remote);
    if (!answer)
        output_error("%s", err.message);
    return answer;
}

static json_t *sorted(json_t *value)
{
    if (json_is_array(value)) {
        json_t *list = json_array();
        for (size_t i = 0; i < json_array_size(value); i++)
            json_array_append_new(list, sorted(json_array_get(value, i)));
        return list;
    }
    if (!json_is_object(value))
        return json_incref(value);
    size_t count;
    mem_auto const char **names = json_sorted_keys(value, &count);
    json_t *object = json_object();
    for (size_t i = 0; i < count; i++)
        json_object_set_new(object, names[i], sorted(json_object_get(value, names[i])));
    return object;
}

void past_yaml(struct buf *out, json_t *object)
{
    json_auto_t *ordered = sorted(object);
    if (json_is_object(ordered))
        yaml_dump(out, ordered);
}

int past_flush(void)
{
    if (!fflush(stdout) && !ferror(stdout))
        return 0;
    output_error("cannot write to standard output");
    return 1;
}
