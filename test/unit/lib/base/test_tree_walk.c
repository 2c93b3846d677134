/* Trees as containers can make them: deeper than any path, and changing while they are read. */
#include "unit.h"
#include "scratch.h"

#include "base/tree_remove.h"
#include "base/tree_walk.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/resource.h>

#define DEPTH 3000

/* Each level has a file and an empty directory on either side of the way down, and a link to the top. */
static int make_tree(const struct scratch *dir, int depth)
{
    int top = open(dir->path, O_RDONLY | O_CLOEXEC), at = dup(top);
    for (int i = 0; i < depth; i++) {
        assert_int_equal(mknodat(at, "a", S_IFREG | 0600, 0) | mkdirat(at, "b", 0700) |
                             mkdirat(at, "down", 0700) | mkdirat(at, "y", 0700) |
                             mknodat(at, "z", S_IFREG | 0600, 0) | symlinkat(dir->path, at, "link"),
                         0);
        int below = openat(at, "down", O_RDONLY | O_CLOEXEC);
        close(at);
        at = below;
    }
    close(at);
    return top;
}

static enum tree_step count_entry(void *count, int dir, const char *name, const struct stat *st)
{
    (void)dir, (void)name, (void)st;
    ++*(int *)count;
    return TREE_GO_ON;
}

static void test_each_entry_once_at_any_depth(void **state)
{
    (void)state;
    struct scratch dir;
    struct rlimit before;
    int count = 0;
    scratch_make(&dir);
    int top = make_tree(&dir, DEPTH);
    getrlimit(RLIMIT_NOFILE, &before);
    setrlimit(RLIMIT_NOFILE, &(struct rlimit){64, before.rlim_max});
    bool whole = tree_walk(top, count_entry, &count);
    setrlimit(RLIMIT_NOFILE, &before);
    assert_true(whole);
    assert_int_equal(count, 6 * DEPTH);
    close(top);
    assert_int_equal(tree_remove(dir.path), 0);
}

struct escape {
    const char *target;
    int levels;
    bool saw_outside;
};

/* Deep down, the directory that the walk is in is moved out of the tree. */
static enum tree_step move_away(void *arg, int dir, const char *name, const struct stat *st)
{
    struct escape *e = arg;
    (void)st;
    e->saw_outside |= !strncmp(name, "outside", 7);
    if (!strcmp(name, "down") && ++e->levels == 50)
        assert_int_equal(renameat(dir, "../down", AT_FDCWD, e->target), 0);
    return TREE_GO_ON;
}

static void test_a_moved_directory_leads_nowhere_else(void **state)
{
    (void)state;
    struct scratch dir, other;
    scratch_make(&dir);
    scratch_make(&other);
    for (char name[] = "outside-a"; name[8] <= 'z'; name[8]++)
        assert_int_equal(mkdir(scratch_file(&other, name), 0700), 0);
    int top = make_tree(&dir, 60);
    struct escape escape = {.target = scratch_file(&other, "moved")};
    assert_false(tree_walk(top, move_away, &escape));
    assert_int_equal(errno, EAGAIN);
    assert_false(escape.saw_outside);
    close(top);
    assert_int_equal(tree_remove(dir.path) | tree_remove(other.path), 0);
}

static void test_a_removal_with_a_bound(void **state)
{
    (void)state;
    struct scratch dir;
    scratch_make(&dir);
    int top = make_tree(&dir, 100);
    assert_int_equal(tree_remove_at(top, "down", 50), -1);
    assert_int_equal(errno, EAGAIN);
    assert_int_equal(tree_remove_at(top, "down", 1000), 0);
    assert_int_equal(faccessat(top, "down", F_OK, 0), -1);
    close(top);
    assert_int_equal(tree_remove(dir.path), 0);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_each_entry_once_at_any_depth),
    cmocka_unit_test(test_a_moved_directory_leads_nowhere_else),
    cmocka_unit_test(test_a_removal_with_a_bound),
};
UNIT_MAIN(tests)
