/*
 * The files of a backup test. They are in a scratch directory, which is the working directory, and "target"
 * in it is the backup target. Calls to that can be made to fail. Link with --wrap=target_folder, and as
 * sync_record.h says.
 */
#ifndef KATENA_TEST_BACKUP_FILES_H
#define KATENA_TEST_BACKUP_FILES_H

#include "json_text.h"
#include "scratch.h"
#include "sync_record.h"

#include "backup/copy.h"
#include "backup/point.h"
#include "base/tree_remove.h"
#include "volume/volume.h"

#include <fnmatch.h>
#include <glob.h>
#include <libgen.h>

#define COUNT(array) (sizeof(array) / sizeof(*(array)))
#define BACKUP_TEST_KEY "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"

static struct scratch scratch;
static char target_path[128];
static struct backup_options options;
static struct repository vault; /* the test's own access to the backup of "node" */
static struct err error;

#define ok(call)                                      \
    do {                                              \
        if (call)                                     \
            fail_msg("%s: %s", #call, error.message); \
    } while (0)

#define assert_contains(text, part)                      \
    do {                                                 \
        if (!strstr(text, part))                         \
            fail_msg("\"%s\" lacks \"%s\"", text, part); \
    } while (0)

/* The call has to fail with a message that contains these words. */
#define refused(call, words)                   \
    do {                                       \
        assert_int_not_equal(call, 0);         \
        assert_contains(error.message, words); \
    } while (0)

/* ---- files ---- */

static inline void put_file(const char *path, const char *text)
{
    mem_auto char *parent = mem_printf("%s/%s", *path == '/' ? "" : scratch.path, path + (*path == '/'));
    ok(volume_make_dirs(dirname(parent), 0755, &error));
    ok(file_replace(path, text, strlen(text), &error));
}

static inline size_t count_files(const char *pattern)
{
    glob_t found = {0};
    size_t count = glob(pattern, 0, NULL, &found) ? 0 : found.gl_pathc;
    globfree(&found);
    return count;
}

/* Exactly one file matches the pattern, and it has this text. */
static inline void assert_file(const char *pattern, const char *text)
{
    buf_auto struct buf bytes = BUF_INIT;
    glob_t found = {0};
    if (glob(pattern, 0, NULL, &found) || found.gl_pathc != 1)
        fail_msg("%zu files match %s", found.gl_pathc, pattern);
    else
        ok(file_read(&bytes, found.gl_pathv[0], &error));
    globfree(&found);
    assert_string_equal(buf_str(&bytes), text);
}

static inline void remove_files(const char *pattern)
{
    glob_t found = {0};
    glob(pattern, 0, NULL, &found);
    for (size_t i = 0; i < found.gl_pathc; i++)
        assert_int_equal(tree_remove(found.gl_pathv[i]), 0);
    globfree(&found);
}

/* Unpacks the copy of a directory into "unpacked". */
static inline void unpack(const json_t *copy)
{
    remove_files("unpacked");
    assert_int_equal(mkdir("unpacked", 0700), 0);
    ok(copy_folder_back(&vault, copy, "unpacked", &error));
}

/* ---- a target that fails ---- */

struct target_fault {
    const char *call, *pattern; /* "put" and "node/points/?*" */
};
static const struct target_fault *_Atomic target_fault;
static atomic_bool target_is_slow; /* those calls take a second instead */
static atomic_int slow_calls;

#define TARGET_FAILURE "the target does not respond"

struct faulty_target {
    struct target target, *real;
};

/* NULL: the call fails. */
static inline struct target *faulty_pass(struct target *target, const char *call, const char *name,
                                         struct err *err)
{
    const struct target_fault *fault = target_fault;
    bool matches = fault && !strcmp(fault->call, call) && !fnmatch(fault->pattern, name, 0);
    if (matches && target_is_slow) {
        slow_calls++;
        sleep(1);
    } else if (matches) {
        err_set(err, ERR_UNAVAILABLE, TARGET_FAILURE);
        return NULL;
    }
    return ((struct faulty_target *)target)->real;
}

static inline int faulty_put(struct target *target, const char *name, const struct buf *bytes,
                             struct err *err)
{
    struct target *real = faulty_pass(target, "put", name, err);
    return real ? real->put(real, name, bytes, err) : ERR_UNAVAILABLE;
}

static inline int faulty_get(struct target *target, const char *name, struct buf *out, struct err *err)
{
    struct target *real = faulty_pass(target, "get", name, err);
    return real ? real->get(real, name, out, err) : ERR_UNAVAILABLE;
}

static inline int faulty_remove(struct target *target, const char *name, struct err *err)
{
    struct target *real = faulty_pass(target, "remove", name, err);
    return real ? real->remove(real, name, err) : ERR_UNAVAILABLE;
}

static inline int faulty_list(struct target *target, const char *folder, json_t *names, struct err *err)
{
    struct target *real = faulty_pass(target, "list", folder, err);
    return real ? real->list(real, folder, names, err) : ERR_UNAVAILABLE;
}

static inline void faulty_close(struct target *target)
{
    struct target *real = ((struct faulty_target *)target)->real;
    real->close(real);
    free(target);
}

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker's names */
typeof(target_folder) __real_target_folder, __wrap_target_folder;

struct target *__wrap_target_folder(const char *path, void (*progress)(void))
{
    struct faulty_target *faulty = mem_alloc(sizeof(*faulty));
    *faulty =
        (struct faulty_target){{faulty_put, faulty_get, faulty_remove, faulty_list, faulty_close, NULL, NULL},
                               __real_target_folder(path, progress)};
    return &faulty->target;
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

/* ---- around each case ---- */

static inline int backup_files_open(void **state)
{
    (void)state;
    scratch_make_in_memory(&scratch);
    snprintf(target_path, sizeof(target_path), "%s/target", scratch.path);
    options = (struct backup_options){.target = target_path, .key = BACKUP_TEST_KEY};
    ok(backup_options_check(&options, &error));
    repository_open(&vault, &options, "node", NULL);
    return chdir(scratch.path) || mkdir(target_path, 0700);
}

static inline int backup_files_close(void **state)
{
    (void)state;
    target_fault = NULL;
    sync_watch(NULL);
    repository_close(&vault);
    scratch_remove(&scratch);
    return chdir("/");
}

#endif
