/* katena completion: the scripts for the shells. They get their candidates from katena __complete. */
#include "commands.h"

#include <string.h>

const struct help completion_help = {
    .name = "completion",
    .summary = "Print a shell completion script for bash, zsh or fish",
    .description = "Print a shell completion script. It completes commands, options and their values, the "
                   "names of nodes, "
                   "namespaces and pods, and the arguments of `katena kubectl`.",
    .usage = HELP_LIST({"bash", "Load it with: source <(katena completion bash)"},
                       {"zsh", "Load it after compinit with: source <(katena completion zsh)"},
                       {"fish", "Load it with: katena completion fish | source"}),
    .notes = "The Debian package installs all three scripts.",
};

static const char bash_script[] =
    "# bash completion for katena\n"
    "_katena() {\n"
    "    local line=${COMP_LINE:0:COMP_POINT} words current candidate directive=0\n"
    "    read -ra words <<<\"$line\" # COMP_WORDS is also split at = and :\n"
    "    [[ $line != *[[:space:]] ]] || words+=('')\n"
    "    current=${words[-1]}\n"
    "    [[ $current != -*=* ]] || current=${current#*=}\n"
    "    COMPREPLY=()\n"
    "    while IFS=$'\\t' read -r candidate _; do\n"
    "        if [[ $candidate == :* ]]; then\n"
    "            directive=${candidate#:}\n"
    "        elif [[ $candidate == \"$current\"* ]]; then\n"
    "            COMPREPLY+=(\"${candidate#\"${current%\"$2\"}\"}\")\n"
    "        fi\n"
    "    done < <(\"${words[0]/#\\~\\//$HOME/}\" __complete \"${words[@]:1}\" 2>/dev/null)\n"
    "    ((!(directive & 2))) || compopt -o nospace 2>/dev/null\n"
    "    ((!(directive & 20))) || compopt +o default 2>/dev/null\n"
    "    ((!(directive & 16))) || compopt -o dirnames 2>/dev/null\n"
    "    return 0\n"
    "}\n"
    "complete -o default -F _katena katena\n";

static const char zsh_script[] =
    "#compdef katena\n"
    "_katena() {\n"
    "    local line directive=0\n"
    "    local -a candidates suffix\n"
    "    for line in ${(f)\"$(${~words[1]} __complete \"${(@Q)words[2,CURRENT]}\" 2>/dev/null)\"}; do\n"
    "        if [[ $line == :* ]]; then\n"
    "            directive=${line#:}\n"
    "        else\n"
    "            candidates+=(\"${${line//:/\\\\:}/$'\\t'/:}\")\n"
    "        fi\n"
    "    done\n"
    "    compset -P 1 '-*='\n"
    "    (( directive & 2 )) && suffix=(-S '')\n"
    "    if (( directive & 16 )); then\n"
    "        _files -/\n"
    "    elif (( $#candidates && !(directive & 8) )); then\n"
    "        _describe katena candidates \"${suffix[@]}\"\n"
    "    elif (( !(directive & 4) )); then\n"
    "        _files\n"
    "    fi\n"
    "}\n"
    "if [[ $funcstack[1] == _katena ]]; then _katena \"$@\"; else compdef _katena katena; fi\n";

static const char fish_script[] =
    "# fish completion for katena\n"
    "function __katena_complete\n"
    "    set -l words (commandline -opc)\n"
    "    set -l current (commandline -ct)\n"
    "    set -l option (string match -r -- '^-[^=]*=' \"$current\")\n"
    "    set -l value (string replace -r -- '^-[^=]*=' '' \"$current\")\n"
    "    set -l lines ($words[1] __complete $words[2..] \"$current\" 2>/dev/null)\n"
    "    set -l directive (string replace -rf '^:' '' -- $lines) 0\n"
    "    set -l candidates (string match -v -- ':*' $lines)\n"
    "    if test (math \"bitand($directive[1], 16)\") != 0\n"
    "        set candidates (__fish_complete_directories \"$value\")\n"
    "    else if test (math \"bitand($directive[1], 8)\") != 0\n"
    "        or test (count $candidates) = 0 -a (math \"bitand($directive[1], 4)\") = 0\n"
    "        set candidates (__fish_complete_path \"$value\")\n"
    "    end\n"
    "    string join \\n -- \"$option\"$candidates\n"
    "end\n"
    "complete -c katena -f -a '(__katena_complete)'\n";

int cmd_completion(int argc, char **argv)
{
    static const char *const scripts[][2] = {
        {"bash", bash_script}, {"zsh", zsh_script}, {"fish", fish_script}};
    for (size_t i = 0; argc == 2 && i < sizeof(scripts) / sizeof(*scripts); i++)
        if (!strcmp(argv[1], scripts[i][0]))
            return fputs(scripts[i][1], stdout) < 0;
    return help_exit(&completion_help, help_is_option(argv[argc - 1]));
}
