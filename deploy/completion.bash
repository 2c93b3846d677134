# Completion of katena for bash. It reads the program's own --help, so it knows what the program knows.

_katena_words() {
    local program=${COMP_WORDS[0]} command=${COMP_WORDS[1]}
    if [ "$COMP_CWORD" = 1 ]; then
        "$program" --help | sed -n '/^Commands:/,/^$/s/^  \([a-z-]*\) .*/\1/p'
    elif [ "$command" = kubectl ]; then
        "$program" kubectl __completeNoDesc "${COMP_WORDS[@]:2:COMP_CWORD-1}" | grep -v '^:'
    elif [[ $1 == -* ]]; then
        "$program" "${command/check/server}" --help | sed -n 's/^  *\(-., \)\?\(--[a-z-]*\).*/\2/p'
    elif [ "$COMP_CWORD" = 2 ]; then
        "$program" "$command" --help | sed -n 's/^  katena [a-z]* \([a-z][a-z-]*\).*/\1/p'
    fi
}

_katena() {
    local word
    COMPREPLY=()
    while read -r word; do
        [[ $word != "$2"* ]] || COMPREPLY+=("$word")
    done < <(_katena_words "$2" 2>/dev/null)
}

complete -o default -F _katena katena
