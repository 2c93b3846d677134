/* katena image: imports, lists and removes images on all nodes, by asking each in turn. */
#include "commands.h"
#include "output.h"
#include "progress.h"
#include "runtime_tools.h"
#include "settings.h"
#include "subcommand.h"

#include "base/mem.h"
#include "cluster/nodes.h"
#include "codec/json.h"
#include "cri/archive_reader.h"
#include "cri/containerd.h"
#include "image/image_name.h"

#include <fcntl.h>
#include <unistd.h>

#define PATH "/katena/v1/images"
#define ASK_TIMEOUT_S 60
#define SHORT_ID 12

const struct help image_help = {
    .name = "image",
    .summary = "Import, list or remove container images on all nodes",
    .description = "Manage the container images of a running cluster, without a registry.",
    .usage =
        HELP_LIST({"import FILE|-",
                   "Import an archive, or standard input, on the local node, and copy its images to the "
                   "other nodes. It has the format of `docker save` or an OCI layout, and may be "
                   "compressed by gzip or zstd. This needs root."},
                  {"list", "List the images, each with the nodes that have it."},
                  {"remove IMAGE",
                   "Remove an image from the nodes. A node keeps it while a running container uses it."}),
    .options = HELP_LIST({"--node NODE", "Only this node. For import: copy the images only to this node."},
                         HELP_JSON, HELP_CONNECTION),
    .notes =
        "All pods may use an imported image. A node that lacks it fetches it from another node when a pod "
        "needs it.",
};

struct arguments {
    struct remote_options remote;
    const char *node;
};

static int take_option(void *arguments, int option)
{
    (void)option;
    ((struct arguments *)arguments)->node = optarg;
    return -1;
}

/* ---- asking the nodes ---- */

static int get_nodes(struct remote *remote, const struct arguments *a, json_t **out, struct err *err)
{
    json_auto_t *answer = NULL;
    mem_auto char *name = remote_segment(a->node ?: "");
    mem_auto char *path = mem_printf("/katena/v1/nodes%s%s", a->node ? "/" : "", name);
    int rc = remote_ask(remote, "GET", path, NULL, ASK_TIMEOUT_S, &answer, err);
    json_array_extend(json_at(answer, "items"), json_at(answer, "agents"));
    if (!rc)
        *out = a->node ? json_pack("[O]", answer) : json_incref(json_at(answer, "items"));
    return rc;
}

/* What an agent has written must not control the terminal. */
static int check_agent_text(int rc, const json_t *answer, struct err *err)
{
    buf_auto struct buf text = BUF_INIT;
    for (char *c = err->message; rc && *c; c++)
        if (*c < ' ' || *c > '~')
            *c = '?';
    if (rc || !answer)
        return rc;
    json_dump_buf(&text, answer);
    for (const char *c = buf_str(&text); *c; c++)
        if (*c < ' ' || *c > '~' || *c == '\\')
            return err_set(err, ERR_CORRUPT, "its response has characters that no image name has");
    return 0;
}

/* request NULL: list. ERR_NOT_ACCEPTABLE: the node takes no part in this. */
static int ask_node(struct remote *remote, const json_t *node, const json_t *request, json_t **out,
                    struct err *err)
{
    mem_auto char *name = remote_segment(json_str_or_empty(node, "name")),
                  *path = mem_printf(PATH "/%s", name);
    if (!nodes_is_running(node))
        return err_set(err, ERR_NOT_ACCEPTABLE, "it is unreachable");
    int rc =
        remote_ask(remote, request ? "POST" : "GET", path, request, request ? 0 : ASK_TIMEOUT_S, out, err);
    return strcmp(json_str_or_empty(node, "phase"), "Agent") ? rc
                                                             : check_agent_text(rc, out ? *out : NULL, err);
}

/* Prints what happened on a node, and adds it to the results of -o json. */
static void add_result(json_t *results, const char *image, const char *node, const char *result,
                       const char *reason)
{
    json_array_append_new(results, json_pack("{ss ss ss so*}", "image", image, "node", node, "result", result,
                                             "reason", reason ? output_string(reason) : NULL));
    progress_end();
    if (!output_is_json())
        printf("%s: %s on node %s%s%s\n", image, result, node, reason ? ": " : "", reason ?: "");
    fflush(stdout);
}

static void print_json(json_t *items)
{
    json_auto_t *list = json_pack("{sO}", "items", items);
    if (output_is_json())
        output_json(list);
}

/* ---- import ---- */

static int import_archive(const char *data_dir, const char *file, json_t *names, struct err *err)
{
    bool piped = !strcmp(file, "-");
    if (piped && isatty(STDIN_FILENO))
        return err_set(err, ERR_INVALID, "standard input is a terminal; pipe an archive into the command");
    int fd = piped ? fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 0) : open(file, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return err_set_errno(err, "cannot read %s", file);
    mem_auto char *socket = runtime_tools_socket(data_dir);
    struct archive_reader *reader = archive_reader_of_fd(fd, err);
    progress_show("Importing %s", piped ? "standard input" : file);
    int rc = reader ? containerd_import_from(socket, reader, 0, names, err) : err->code;
    archive_reader_close(reader);
    if (!rc && !json_array_size(names))
        rc = err_set(err, ERR_INVALID, "its images have no names; save them by name, not by ID");
    return rc ? err_wrap(err, "%s", piped ? "standard input" : file) : 0;
}

/* False: it failed on some node. */
static bool distribute(struct remote *remote, const json_t *nodes, const char *own, const char *written,
                       json_t *results)
{
    mem_auto char *image = image_name_full(written);
    json_auto_t *share = json_pack("{ss ss}", "action", "share", "image", written);
    json_auto_t *copy = json_pack("{ss ss ss}", "action", "copy", "image", image, "from", own);
    struct err err;
    int rc = remote_ask(remote, "POST", PATH, share, 0, NULL, &err);
    bool shared = !rc, good = shared;
    add_result(results, image, own, rc ? "failed" : "imported", rc ? err.message : NULL);
    for (size_t i = 0; shared && i < json_array_size(nodes); i++) {
        const json_t *node = json_array_get(nodes, i);
        const char *name = json_str_or_empty(node, "name");
        if (!strcmp(name, own))
            continue;
        progress_show("Copying %s to node %s", image, name);
        rc = ask_node(remote, node, copy, NULL, &err);
        good &= !rc || rc == ERR_NOT_ACCEPTABLE;
        const char *result = !rc ? "imported" : rc == ERR_NOT_ACCEPTABLE ? "skipped" : "failed";
        add_result(results, image, name, result, rc ? err.message : NULL);
    }
    return good;
}

/* Archives of newer Dockers have each name twice. */
static int import_on(struct remote *local, const struct arguments *a, const char *file, struct err *err)
{
    json_auto_t *own = NULL, *nodes = NULL, *names = json_array(), *done = json_object(),
                *results = json_array();
    int rc = remote_ask(local, "GET", PATH, NULL, ASK_TIMEOUT_S, &own, err);
    if (rc)
        return err_wrap(err, "the local node cannot import images");
    rc = get_nodes(local, a, &nodes, err) ?: import_archive(a->remote.data_dir, file, names, err);
    if (rc)
        return rc;
    bool good = true;
    for (size_t i = 0; i < json_array_size(names); i++) {
        const char *written = json_or_empty_(json_array_get(names, i));
        mem_auto char *image = image_name_full(written);
        bool only_tag = !strpbrk(written, "/:") && json_array_size(names) > 1;
        if (!only_tag && !json_object_get(done, image))
            good &= distribute(local, nodes, json_str_or_empty(own, "node"), written, results);
        json_object_set_new(done, image, json_true());
    }
    print_json(results);
    return good && json_array_size(results) ? 0 : err_set(err, ERR_INVALID, "the import is incomplete");
}

/* The archive goes straight to containerd, so it takes the local node, whatever $KUBECONFIG names. */
static int import(struct remote *remote, const void *arguments, const char *file, struct err *err)
{
    const struct arguments *a = arguments;
    const struct remote_options options = {.data_dir = a->remote.data_dir ?: settings_data_dir()};
    struct remote local;
    (void)remote;
    if (!file)
        return err_set(err, ERR_INVALID, "specify an archive, or - for standard input");
    if (a->remote.kubeconfig || remote_open_options(&local, &options, err))
        return err_set(
            err, ERR_INVALID,
            "import runs as root on a node, and takes no kubeconfig. From another machine, run: ssh "
            "NODE sudo katena image import - <FILE");
    int rc = import_on(&local, a, file, err);
    remote_close(&local);
    return rc;
}

/* ---- list ---- */

/* A row is an image under one name. Its source is "local" only if no node knows better. */
static void add_rows(json_t *rows, const json_t *answer)
{
    size_t i;
    json_t *item;
    json_array_foreach(json_at(answer, "items"), i, item)
    {
        mem_auto char *key =
            mem_printf("%s %s", json_str_or_empty(item, "name"), json_str_or_empty(item, "id"));
        if (!json_object_get(rows, key))
            json_object_set(rows, key, item);
        json_t *row = json_object_get(rows, key);
        if (!strcmp(json_str_or_empty(row, "source"), "local"))
            json_object_set(row, "source", json_at(item, "source"));
        json_array_append(json_array_ensure(row, "nodes"), json_at(answer, "node"));
    }
}

static void print_table(const json_t *items)
{
    int width = (int)strlen("IMAGE");
    size_t i;
    json_t *row;
    json_array_foreach(items, i, row)
    {
        int len = (int)strlen(json_str_or_empty(row, "name"));
        width = len > width ? len : width;
    }
    printf("%-*s   %-*s   %10s   %-8s   NODES\n", width, "IMAGE", SHORT_ID, "ID", "SIZE", "SOURCE");
    json_array_foreach(items, i, row)
    {
        const char *id = json_str_or_empty(row, "id"), *colon = strchr(id, ':');
        printf("%-*s   %-*.*s   %6.1f MiB   %-8s   ", width, json_str_or_empty(row, "name"), SHORT_ID,
               SHORT_ID, colon ? colon + 1 : id, (double)json_int_or(0, row, "sizeBytes") / (1 << 20),
               json_str_or_empty(row, "source"));
        for (size_t k = 0; k < json_array_size(json_at(row, "nodes")); k++)
            printf("%s%s", k ? "," : "", json_or_empty_(json_array_get(json_at(row, "nodes"), k)));
        putchar('\n');
    }
}

static int list(struct remote *remote, const void *arguments, const char *word, struct err *err)
{
    json_auto_t *nodes = NULL, *rows = json_object(), *items = json_array();
    size_t count;
    bool good = true;
    if (word)
        return err_set(err, ERR_INVALID, "unexpected argument \"%s\"", word);
    if (get_nodes(remote, arguments, &nodes, err))
        return err->code;
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        const json_t *node = json_array_get(nodes, i);
        json_auto_t *answer = NULL;
        int rc = ask_node(remote, node, NULL, &answer, err);
        good &= !rc || rc == ERR_NOT_ACCEPTABLE;
        if (rc)
            output_error("node %s is not listed: %s", json_str_or_empty(node, "name"), err->message);
        else
            add_rows(rows, answer);
    }
    mem_auto const char **keys = json_sorted_keys(rows, &count);
    for (size_t i = 0; i < count; i++)
        json_array_append(items, json_object_get(rows, keys[i]));
    if (output_is_json())
        print_json(items);
    else
        print_table(items);
    return good ? 0 : err_set(err, ERR_INVALID, "the list is incomplete");
}

/* ---- remove ---- */

static int remove_image(struct remote *remote, const void *arguments, const char *word, struct err *err)
{
    json_auto_t *nodes = NULL, *results = json_array();
    mem_auto char *problem = word ? image_name_problem(word) : NULL;
    if (!word || problem)
        return err_set(err, ERR_INVALID, "%s: see `katena image list`", problem ?: "specify an image");
    if (get_nodes(remote, arguments, &nodes, err))
        return err->code;
    mem_auto char *image = image_name_full(word);
    json_auto_t *request = json_pack("{ss ss}", "action", "remove", "image", image);
    bool good = true, found = false;
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        const json_t *node = json_array_get(nodes, i);
        json_auto_t *answer = NULL;
        int rc = ask_node(remote, node, request, &answer, err);
        bool skipped = rc == ERR_NOT_ACCEPTABLE && nodes_is_running(node);
        good &= !rc || skipped;
        found |= json_bool_at(answer, "removed");
        if (rc || json_bool_at(answer, "removed"))
            add_result(results, image, json_str_or_empty(node, "name"),
                       !rc       ? "removed"
                       : skipped ? "skipped"
                                 : "failed",
                       rc ? err->message : NULL);
    }
    print_json(results);
    if (!good)
        return err_set(err, ERR_CONFLICT, "some nodes may still have the image, and give it to the others");
    return found ? 0 : err_set(err, ERR_NOT_FOUND, "image %s was not found: see `katena image list`", image);
}

int cmd_image(int argc, char **argv)
{
    static const struct option own_options[] = {{"node", required_argument, NULL, 'N'}, {0}};
    static const struct subcommands all = {
        .options = {&image_help, "", own_options, take_option},
        .words_max = 1,
        .list = {{"import", import}, {"list", list}, {"remove", remove_image}},
    };
    struct arguments a = {0};
    return subcommand_run(&all, &a.remote, &a, argc, argv);
}
