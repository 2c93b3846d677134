/* What katena get and katena diff share: their question to a node, and objects as YAML. */
#ifndef KATENA_CMD_HISTORY_PAST_H
#define KATENA_CMD_HISTORY_PAST_H

#include "remote.h"

struct past_question {
    struct remote_options remote;
    const char *namespace, *resource, *name; /* NULL: not given */
    struct buf url;                          /* the path, with the command's own parameters */
    bool has_time;
};

/* These return -1 to go on, or the exit status after printing an error. */
int past_take_time(struct past_question *question, const char *parameter, const char *text);
/* Nothing, KIND, KIND/NAME or KIND NAME. It splits the word in place. */
int past_take_words(struct past_question *question, int count, char **words);

/* The answer, the caller's; NULL after printing an error. A named object is looked for in the namespace of
 * the current context, unless the question has one. */
json_t *past_ask(struct past_question *question);

/* Appends an object with sorted members, as kubectl prints it; nothing for null. */
void past_yaml(struct buf *out, json_t *object);

/* The exit status: 1, after printing an error, if some output was lost. */
int past_flush(void);

#endif
