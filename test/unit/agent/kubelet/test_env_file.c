/* Files of variables: their form, and what a container may have put in their place. */
#include "unit.h"

#include "base/mem.h"
#include "base/tree_remove.h"
#include "kubelet/container/env_file.h"

#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

static void test_lines(void **state)
{
    (void)state;
    static const struct {
        const char *text, *value, *fault;
    } cases[] = {
        {"", "", NULL},
        {"K='v'", "v", NULL},
        {"# K='no'\n\n  KK='no'\r\n\tK='a \"$b\\' # why\nK='later'", "a \"$b\\", NULL},
        {"A='x\nK=y'\nK='1\n2'\n", "1\n2", NULL},
        {"A= 'x\nK= 'v'\nK='later'", "", NULL},
        {"K='v'\nnonsense", "v", NULL},
        {"\nK", "", "line 2 does not begin with NAME="},
        {"K ='v'", "", "line 1 does not begin with NAME="},
        {"='v'", "", "line 1 does not begin with NAME="},
        {"K=v", "", "line 1 has no value between single quotes"},
        {"K=", "", "line 1 has no value between single quotes"},
        {"K='v", "", "line 1 has no value between single quotes"},
        {"K='a\nb' c", "", "line 2 has text after its value"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        buf_auto struct buf value = BUF_INIT;
        struct err err = {0};
        assert_int_equal(env_file_find(&value, cases[i].text, "K", &err), cases[i].fault ? ERR_INVALID : 0);
        assert_string_equal(buf_str(&value), cases[i].value);
        assert_non_null(strstr(err.message, cases[i].fault ? cases[i].fault : ""));
    }
}

static void test_only_plain_files_of_the_volume_are_read(void **state)
{
    (void)state;
    char top[] = "/tmp/katena-env-XXXXXX";
    assert_non_null(mkdtemp(top));
    mem_auto char *volume = mem_printf("%s/volume", top), *outside = mem_printf("%s/file", top);
    int dir = open(top, O_PATH | O_CLOEXEC), fd = openat(dir, "file", O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    assert_int_equal(write(fd, "K='v'", 5), 5);
    assert_int_equal(mkdir(volume, 0700), 0);
    assert_int_equal(symlinkat(outside, dir, "volume/absolute"), 0);
    assert_int_equal(symlinkat("../file", dir, "volume/up"), 0);
    assert_int_equal(mkfifoat(dir, "volume/pipe", 0600), 0);
    buf_auto struct buf value = BUF_INIT;
    struct err err;
    assert_int_equal(env_file_read(&value, volume, "absolute", "K", &err), ERR_NOT_FOUND);
    assert_int_equal(env_file_read(&value, volume, "up", "K", &err), ERR_NOT_FOUND);
    assert_int_equal(env_file_read(&value, volume, "pipe", "K", &err), ERR_INVALID);
    assert_int_equal(env_file_read(&value, top, "volume/up", "K", &err), 0);
    assert_string_equal(buf_str(&value), "v");
    assert_int_equal(write(fd, "\nN='a\0b'", 8), 8);
    buf_clear(&value);
    assert_int_equal(env_file_read(&value, top, "file", "N", &err), ERR_INVALID);
    assert_string_equal(err.message, "couldn't parse env file: line 2 has a NUL byte");
    assert_int_equal(env_file_read(&value, top, "file", "K", &err), 0);
    assert_int_equal(ftruncate(fd, 2 << 20), 0);
    assert_int_equal(env_file_read(&value, top, "file", "K", &err), ERR_INVALID);
    close(fd);
    close(dir);
    assert_int_equal(tree_remove(top), 0);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_lines),
    cmocka_unit_test(test_only_plain_files_of_the_volume_are_read),
};

UNIT_MAIN(tests)
