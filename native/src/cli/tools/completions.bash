# Bash inserts completions as they are, so this quotes them.
_otterkeeper() {
    local - index name before=${COMP_LINE:0:COMP_POINT-${#2}}
    set -o noglob
    _clap_complete_otterkeeper "$@"
    for index in "${!COMPREPLY[@]}"; do
        name=${COMPREPLY[index]}
        if [[ $before == *[\'\"] ]]; then
            # Within an open quote, no escape works for all of these.
            [[ $name == *[\'\"\$\`\\\!]* ]] && unset 'COMPREPLY[index]'
        elif [[ $name != -* || $name == *[^a-zA-Z0-9=-]* ]]; then
            printf -v name %q "$name"
            # Readline would end the word at these.
            [[ $name == \$\'* ]] || name=${name//:/\\:} name=${name//=/\\=}
            COMPREPLY[index]=${name/#\\\~\//\~/}
        fi
    done
    COMPREPLY=("${COMPREPLY[@]}")
}
complete -o nospace -o bashdefault -F _otterkeeper otterkeeper
