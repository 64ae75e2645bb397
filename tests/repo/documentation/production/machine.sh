#!/bin/bash
# Stands in for ssh, scp and systemctl. A machine is a folder named after its address, below $MACHINES.
set -eu
here() { sed "s#/etc/otterkeeper#$MACHINES/$HOST/etc#g; s#/var/lib/otterkeeper#$MACHINES/$HOST/var#g"; }

case "${0##*/} $*" in
scp*)
    target=${*: -1}
    HOST=${target#root@}
    HOST=${HOST%%:*}
    cp "${@:1:$#-1}" "$(here <<<"${target#*:}")"
    ;;
ssh*/install-member)
    export HOST=${1#root@}
    mkdir -p "$MACHINES/$HOST/etc"
    sh -c "$(here <"$INSTALL_MEMBER" | sed 's/ -g otterkeeper//')"
    ;;
ssh*)
    HOST=${1#root@} "${@:2}"
    ;;
"systemctl enable otterkeeper") ;;
"systemctl restart otterkeeper")
    cd "$MACHINES/$HOST"
    here <etc/otterkeeper.toml >settings.toml
    # A loaded machine can stall a server for longer than the default timeout.
    env -i "$(command -v otterkeeper)" serve --config settings.toml --election-min-ms 1500 >log 2>&1 </dev/null &
    echo $! >pid
    ;;
"systemctl reload otterkeeper")
    cd "$MACHINES/$HOST"
    reloads() { grep -c 'the certificates have changed' log || true; }
    before=$(reloads)
    kill -HUP "$(cat pid)"
    # Nobody types the next command as fast as a script does.
    for _ in $(seq 100); do
        [ "$(reloads)" = "$before" ] || break
        sleep 0.1
    done
    ;;
*)
    echo "unexpected: $0 $*" >&2
    exit 1
    ;;
esac
