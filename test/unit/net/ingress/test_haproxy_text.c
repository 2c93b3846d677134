/* The real haproxy accepts the configuration, whatever users write: a refusal would block their objects. */
#include "ingress_text.h"
#include "seed.h"
#include "unit.h"

#include "base/file.h"
#include "base/subprocess.h"
#include "base/tree_remove.h"

#define RANDOM_TEXTS "40" /* or as many as INGRESS_TEXTS says */

static const char *const pieces[] = {
    "a", "if", "unless", "-",          "-f", "-m", "{",       "}",     " ",        "\t",     "\n", "\"",
    "'", "\\", "\\x",    "#",          "$",  "$1", "${HOME}", "$host", "%",        "%[src]", "%T", "(",
    ")", "[",  "]",      ",",          ".",  ".*", "|",       "||",    "!",        "*",      "?",  "/",
    ":", ";",  "=",      "10.0.0.0/8", "1",  "1m", "ü",       "attr",  "password",
};

static size_t check(const char *program, const char *text)
{
    char dir[] = "/tmp/katena-haproxy-XXXXXX";
    size_t served;
    json_auto_t *value = json_string(text), *files = ingress_files_with_text(value, &served);
    const char *const argv[] = {program, "-c", "-f", HAPROXY_CONFIG, NULL}, *name;
    const json_t *content;
    struct err err;
    assert_non_null(mkdtemp(dir));
    json_object_foreach(files, name, content)
    {
        mem_auto char *path = mem_printf("%s/%s", dir, name);
        assert_int_equal(file_replace(path, json_string_value(content), json_string_length(content), &err),
                         0);
    }
    int rc = subprocess_run(&(struct subprocess_call){.argv = argv, .dir = dir, .timeout_us = 120000000},
                            NULL, &err);
    tree_remove(dir);
    if (rc)
        fail_msg("with the text <%s>: %s", text, err.message);
    return served;
}

static void test_any_text_gives_a_valid_configuration(void **state)
{
    const size_t count = sizeof(pieces) / sizeof(*pieces);
    const long texts = strtol(getenv("INGRESS_TEXTS") ?: RANDOM_TEXTS, NULL, 10);
    mem_auto char *program = subprocess_find("haproxy");
    unsigned seed = seed_draw();
    (void)state;
    if (!program)
        skip();
    assert_in_range(check(program, "a"), 32, SIZE_MAX);
    check(program, "");
    for (size_t i = 0; i < count; i++)
        check(program, pieces[i]);
    for (long i = 0; i < texts; i++) {
        buf_auto struct buf text = BUF_INIT;
        for (int left = 2 + (rand_r(&seed) % 4); left; left--)
            buf_puts(&text, pieces[(size_t)rand_r(&seed) % count]);
        check(program, text.data);
    }
}

static const struct CMUnitTest tests[] = {cmocka_unit_test(test_any_text_gives_a_valid_configuration)};
UNIT_MAIN(tests)
