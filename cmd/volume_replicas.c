/* katena agent replicas: lists and extracts the replicas on this host's disk. */
#include "commands.h"
#include "output.h"
#include "settings.h"
#include "volume.h"

#include "base/mem.h"
#include "codec/json.h"
#include "replication/replica_records.h"

#include <unistd.h>

static void list(const char *data_dir)
{
    json_auto_t *all = json_pack("{so}", "items", replica_records_list(data_dir));
    json_auto_t *rows = json_pack("[[ssss]]", "NAMESPACE", "CLAIM", "COPIED", "VOLUME");
    const json_t *item;
    size_t i;
    json_array_foreach(json_at(all, "items"), i, item)
    {
        json_array_append_new(rows, json_pack("[oooo]", volume_text_cell(json_str(item, "namespace")),
                                              volume_text_cell(json_str(item, "claim")),
                                              volume_text_cell(json_str(item, "time")),
                                              volume_text_cell(json_str(item, "volume"))));
    }
    if (output_is_json())
        output_json(all);
    else
        volume_print_table(rows);
}

static int extract(const char *data_dir, const char *volume, const char *directory)
{
    struct err err;
    if (replica_records_extract(data_dir, volume, directory, &err)) {
        output_error("%s", err.message);
        return 1;
    }
    mem_auto char *data = mem_printf("%s/data", directory);
    output_result(json_pack("{ss so}", "volume", volume, "path", output_string(data)),
                  "the files of %s are in %s", volume, data);
    return 0;
}

int volume_agent_replicas(int argc, char **argv)
{
    static const struct option known[] = {
        {"data-dir", required_argument, NULL, 'd'}, {"help", no_argument, NULL, 'h'}, {0}};
    const char *data_dir = NULL;
    int exit_status = output_take_format(&argc, argv), letter;
    if (exit_status >= 0)
        return exit_status;
    while ((letter = getopt_long(argc, argv, "d:h", known, NULL)) == 'd')
        data_dir = settings_path_argument(optarg);
    if (letter != -1 || (argc != optind && argc != optind + 2))
        return help_exit(&agent_help, letter == 'h');
    data_dir = data_dir ?: settings_data_dir();
    mem_auto char *uplink = mem_printf("%s/uplink", data_dir);
    if (access(uplink, R_OK) != 0) {
        output_error("%s is not the data directory of an agent, or you are not root", data_dir);
        return 1;
    }
    if (optind < argc)
        return extract(data_dir, argv[optind], argv[optind + 1]);
    list(data_dir);
    return 0;
}
