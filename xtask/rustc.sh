#!/bin/sh
# Runs the compiler for `cargo xtask test`. Cargo optimises a package's unit tests like its library.
# For these two, that takes longer than it saves.
case " $* " in
*" --crate-name otterkeeper_node "*" --test "* | *" --crate-name otterkeeper_protocol "*" --test "*)
    exec "$@" -Copt-level=0
    ;;
esac
exec "$@"
